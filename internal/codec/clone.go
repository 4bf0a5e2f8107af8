package codec

import (
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"
	"unsafe"
)

// Cloner returns the function that replaces all that the value at p refers to by copies, so that no change of the
// original shows in it. It returns nil for a type that an assignment copies. The function is for one goroutine.
//
// It takes any type, and follows cycles. It does not copy a field with the tag `askback:"-"`, nor what is a resource
// and no data: a function, a channel, a struct with one of these or with a lock behind a pointer, and an opaque pointer
// in an interface, such as most errors.
func Cloner(t reflect.Type) func(p unsafe.Pointer) { return new(cloner).root(t) }

// StateCloner is Cloner for a value of keyed state. It also copies the fields with that tag which a snapshot stores.
func StateCloner(t reflect.Type) func(p unsafe.Pointer) { return (&cloner{state: true}).root(t) }

// A clone replaces what the value at p refers to by copies.
type clone = func(p unsafe.Pointer)

// A cloner derives the clones of one type and its parts, and holds the memory that they share.
type cloner struct {
	state  bool
	known  map[reflect.Type]*clone
	copies map[reference]reflect.Value // made for the present value, so that a cycle ends
	spare  []byte                      // room for short byte slices, which is never used twice
}

// A reference identifies a slice, a map or a pointer.
type reference struct {
	typ reflect.Type
	to  unsafe.Pointer
	len int
}

// Short byte slices share blocks of memory, so that a copy is no allocation.
const (
	cloneBlock = 8 << 10
	shortBytes = cloneBlock / 8
)

func (c *cloner) root(t reflect.Type) clone {
	c.known, c.copies = map[reflect.Type]*clone{}, map[reference]reflect.Value{}
	f := c.of(t)
	if f == nil {
		return nil
	}
	return func(p unsafe.Pointer) {
		f(p)
		clear(c.copies)
	}
}

func (c *cloner) of(t reflect.Type) clone {
	if !IsMutable(t) || isConstant(t) {
		return nil
	}
	if f, known := c.known[t]; known {
		if f == nil {
			return nil
		}
		return func(p unsafe.Pointer) { // in a type that contains itself it is not derived yet
			if *f != nil {
				(*f)(p)
			}
		}
	}
	f := new(clone)
	c.known[t] = f
	*f = c.derive(t)
	if *f == nil {
		c.known[t] = nil
	}
	return *f
}

func (c *cloner) derive(t reflect.Type) clone {
	switch kind := t.Kind(); {
	case isResource(pointee(t)) && hasForm(pointee(t)):
		return cloneByForm(t)
	case kind == reflect.Pointer && isResource(t.Elem()):
		return nil
	case kind == reflect.Interface:
		return c.dynamic(t)
	case kind == reflect.Struct:
		return eachField(t, c.field)
	case kind == reflect.Slice && t.Elem().Kind() == reflect.Uint8:
		return c.bytes
	}
	elem := c.of(t.Elem())
	switch {
	case t.Kind() != reflect.Array:
		return func(p unsafe.Pointer) { c.refer(reflect.NewAt(t, p).Elem(), elem) }
	case elem == nil:
		return nil
	}
	return func(p unsafe.Pointer) { cloneEach(p, t.Len(), t.Elem().Size(), elem) }
}

func (c *cloner) field(f reflect.StructField) clone {
	if f.Tag.Get("askback") != "-" || c.state && isKept(f.Type) {
		return c.of(f.Type)
	}
	if f.Type.Kind() == reflect.Pointer {
		return nil
	}
	return Detacher(f.Type) // a view of a frame must not outlive its call
}

// isKept reports whether state stores a field of a type in spite of the tag `askback:"-"`.
func isKept(t reflect.Type) bool {
	k := &keeper{msgpack: true}
	k.static = true
	_, err := k.whole(t)
	return err == nil
}

func (c *cloner) bytes(p unsafe.Pointer) {
	b := (*[]byte)(p)
	n := len(*b)
	if c.state || n == 0 || n > shortBytes { // state would keep a whole block for one slice
		*b = slices.Clone(*b)
		return
	}
	if n > len(c.spare) {
		c.spare = make([]byte, cloneBlock)
	}
	copy(c.spare, *b)
	*b, c.spare = c.spare[:n:n], c.spare[n:]
}

// refer makes a slice, a map or a pointer refer to a copy. Elem is the clone of its elements, and may be nil.
func (c *cloner) refer(v reflect.Value, elem clone) {
	if v.IsNil() {
		return
	}
	t := v.Type()
	id := reference{typ: t, to: v.UnsafePointer()}
	if t.Kind() == reflect.Slice {
		id.len = v.Len()
	}
	if elem != nil {
		if own, copied := c.copies[id]; copied {
			v.Set(own)
			return
		}
	}
	var own reflect.Value
	switch t.Kind() {
	case reflect.Pointer:
		own = reflect.New(t.Elem())
		own.Elem().Set(v.Elem())
	case reflect.Slice:
		own = reflect.MakeSlice(t, v.Len(), v.Len())
		reflect.Copy(own, v)
	default:
		own = reflect.MakeMapWithSize(t, v.Len())
	}
	if elem != nil {
		c.copies[id] = own
	}
	switch {
	case t.Kind() == reflect.Map:
		cloneEntries(own, v, elem)
	case elem == nil:
	case t.Kind() == reflect.Slice:
		cloneEach(own.UnsafePointer(), own.Len(), t.Elem().Size(), elem)
	default:
		elem(own.UnsafePointer())
	}
	v.Set(own)
}

func cloneEach(first unsafe.Pointer, n int, size uintptr, elem clone) {
	for i := range uintptr(n) {
		elem(unsafe.Add(first, i*size))
	}
}

func cloneEntries(to, from reflect.Value, elem clone) {
	key, value := reflect.New(from.Type().Key()).Elem(), reflect.New(from.Type().Elem())
	for entries := from.MapRange(); entries.Next(); {
		key.SetIterKey(entries)
		value.Elem().SetIterValue(entries)
		if elem != nil {
			elem(value.UnsafePointer())
		}
		to.SetMapIndex(key, value.Elem())
	}
}

func (c *cloner) dynamic(t reflect.Type) clone {
	clones := map[reflect.Type]clone{}
	return func(p unsafe.Pointer) {
		v := reflect.NewAt(t, p).Elem()
		if v.IsNil() {
			return
		}
		held := v.Elem().Type()
		f, known := clones[held]
		if !known {
			if !isOpaque(held) {
				f = c.of(held)
			}
			clones[held] = f
		}
		if f != nil {
			own := reflect.New(held)
			own.Elem().Set(v.Elem())
			f(own.UnsafePointer())
			v.Set(own.Elem())
		}
	}
}

// cloneByForm writes and reads a value. One that this fails for stays as it is, and fails its snapshot.
func cloneByForm(t reflect.Type) clone {
	w, err := WholeFor(t)
	if err != nil {
		return nil
	}
	return func(p unsafe.Pointer) {
		own := reflect.New(t)
		if b, err := w.Append(nil, p); err == nil && w.Decode(b, own.UnsafePointer()) == nil {
			reflect.NewAt(t, p).Elem().Set(own.Elem())
		}
	}
}

// IsMutable reports whether values of a type refer to other memory, except that of strings and times.
func IsMutable(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Slice, reflect.Map, reflect.Pointer, reflect.Interface:
		return true
	}
	return !isTime(t) && t.PkgPath() != "unique" && slices.ContainsFunc(partsOfType(t), IsMutable)
}

// RefersToBytesOnly reports whether all that a value of a type can change through is of type []byte.
func RefersToBytesOnly(t reflect.Type) bool {
	switch kind := t.Kind(); {
	case !IsMutable(t) || isConstant(t):
		return true
	case kind == reflect.Struct || kind == reflect.Array:
		return !slices.ContainsFunc(partsOfType(t), func(part reflect.Type) bool { return !RefersToBytesOnly(part) })
	}
	return t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Uint8
}

// isConstant reports whether a type of a library refers to memory that its users cannot change.
func isConstant(t reflect.Type) bool {
	of := pointee(t).PkgPath()
	return t == decimalType || t == reflect.TypeFor[*time.Location]() || t == reflect.TypeFor[*regexp.Regexp]() ||
		of == "reflect" || strings.HasPrefix(of, "internal/")
}

// isResource reports whether a value of a type holds a lock, a channel or a function, as a client or a file does. A
// struct that leaves such a field out by a tag is data.
func isResource(t reflect.Type) bool {
	switch kind := t.Kind(); {
	case t.Size() == 0: // such as the marker in a Protobuf message
		return false
	case t.PkgPath() == "sync" || t.PkgPath() == "sync/atomic":
		return true
	case kind == reflect.Array:
		return isResource(t.Elem())
	case kind == reflect.Struct:
		return slices.ContainsFunc(slices.Collect(t.Fields()), func(f reflect.StructField) bool {
			return f.Tag.Get("askback") != "-" && f.Tag.Get("msgpack") != "-" && isResource(f.Type)
		})
	}
	return t.Kind() == reflect.Chan || t.Kind() == reflect.Func
}

// isOpaque reports whether a type is a pointer to a struct that shows nothing of itself. In an interface such a
// pointer may be compared, as io.EOF is.
func isOpaque(t reflect.Type) bool {
	return t.Kind() == reflect.Pointer && t.Elem().Kind() == reflect.Struct && !hasForm(t.Elem()) &&
		!slices.ContainsFunc(reflect.VisibleFields(t.Elem()), reflect.StructField.IsExported)
}
