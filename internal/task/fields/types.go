package fields

import (
	"encoding"
	"reflect"
	"slices"
	"strings"
	"sync"
	"unsafe"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/tuple"
)

// A class tells how the values of a type are saved.
type class uint8

const (
	handleClass  class = iota // not at all
	lockClass                 // sync.Mutex and sync.RWMutex
	tupleClass                // not at all, and it is an error to keep one
	syncMapClass              // not at all, and it is an error to change one

	scalarClass // booleans, numbers and strings
	formClass   // by package codec
	atomicClass // the numbers and the boolean of sync/atomic
	onceClass   // sync.Once

	structClass
	listClass // slices and arrays
	mapClass
	pointerClass
	interfaceClass
	cellClass  // atomic.Pointer and atomic.Value, as what they hold
	fixedClass // functions, errors and regular expressions, which are replaced whole; see fixed.go
)

// An info describes a type.
type info struct {
	reflect.Type
	class     class
	members   []member // of a struct
	key, elem *info
	form      *codec.Whole
}

// A member is a field of a struct.
type member struct {
	*info
	name      string
	folded    string // the name in lower case
	offset    uintptr
	transient bool
}

func (t *info) isLeaf() bool { return scalarClass <= t.class && t.class <= onceClass }

// of returns the member of an addressable struct, also if it is not exported.
func (m *member) of(v reflect.Value) reflect.Value {
	return reflect.NewAt(m.Type, unsafe.Add(address(v), m.offset)).Elem()
}

func address(v reflect.Value) unsafe.Pointer { return unsafe.Pointer(v.UnsafeAddr()) }

// addressable returns a shallow copy of a value.
func addressable(v reflect.Value) reflect.Value {
	own := reflect.New(v.Type()).Elem()
	own.Set(v)
	return own
}

// A catalog classifies the types that one bolt refers to.
type catalog struct {
	home  string // the repository of the bolt's type
	infos map[reflect.Type]*info
}

func newCatalog(user any) *catalog {
	return &catalog{home: repository(packageOf(user)), infos: map[reflect.Type]*info{}}
}

func (c *catalog) info(t reflect.Type) *info {
	if known := c.infos[t]; known != nil {
		return known
	}
	x := &info{Type: t}
	c.infos[t] = x
	x.class, x.form = c.classify(t)
	switch x.class {
	case structClass:
		for f := range t.Fields() {
			transient := f.Tag.Get("askback") == "transient" || f.Name == "_"
			m := member{c.info(f.Type), f.Name, strings.ToLower(f.Name), f.Offset, transient}
			x.members = append(x.members, m)
		}
	case mapClass, listClass, pointerClass:
		if x.class == mapClass {
			x.key = c.info(t.Key())
		}
		x.elem = c.info(t.Elem())
		if x.elem.class == handleClass || x.key != nil && x.key.class == handleClass {
			x.class = handleClass
		}
	case cellClass:
		x.elem = c.info(heldBy(t))
		if x.elem.class == handleClass {
			x.class = handleClass
		}
	}
	return x
}

var classes = map[reflect.Type]class{
	reflect.TypeFor[sync.Mutex]():   lockClass,
	reflect.TypeFor[sync.RWMutex](): lockClass,
	reflect.TypeFor[sync.Once]():    onceClass,
	reflect.TypeFor[sync.Map]():     syncMapClass,
	reflect.TypeFor[tuple.Tuple]():  tupleClass,
}

func (c *catalog) classify(t reflect.Type) (class, *codec.Whole) {
	if known, ok := classes[t]; ok {
		return known, nil
	}
	if c.hasForm(t) {
		if form, err := codec.WholeFor(t); err == nil {
			return formClass, form
		}
	}
	if isFixed(t) {
		return fixedClass, nil
	}
	switch t.Kind() {
	case reflect.Chan, reflect.Func, reflect.UnsafePointer, reflect.Uintptr:
		return handleClass, nil
	case reflect.Struct:
		return c.classifyStruct(t), nil
	case reflect.Slice, reflect.Array:
		return listClass, nil
	case reflect.Map:
		return mapClass, nil
	case reflect.Pointer:
		if runsGoroutine(t) || strings.HasPrefix(t.Elem().Name(), "_Ctype_") {
			return handleClass, nil
		}
		return pointerClass, nil
	case reflect.Interface:
		if !c.mayHoldData(t) {
			return handleClass, nil
		}
		return interfaceClass, nil
	}
	return scalarClass, nil
}

// hasForm reports whether package codec writes a type. The user's own types are written field by field even if they
// can marshal themselves, since they may hold settings. A hash cannot unmarshal itself into its zero value.
func (c *catalog) hasForm(t reflect.Type) bool {
	switch pkg := t.PkgPath(); {
	case codec.IsRegistered(t), codec.IsMessage(t):
		return true
	case t.Kind() != reflect.Struct, c.isOwn(pkg), !codec.HasForm(t), within(pkg, "hash", "crypto", "regexp"):
		return false
	}
	binary := reflect.PointerTo(t).Implements(reflect.TypeFor[encoding.BinaryMarshaler]())
	return binary || isData(t, map[reflect.Type]bool{})
}

func (c *catalog) classifyStruct(t reflect.Type) class {
	switch pkg := t.PkgPath(); {
	case pkg == "sync/atomic" && slices.Contains([]string{"Bool", "Int32", "Int64", "Uint32", "Uint64"}, t.Name()):
		return atomicClass
	case pkg == "sync/atomic" && (t.Name() == "Value" || strings.HasPrefix(t.Name(), "Pointer[")):
		return cellClass
	case within(pkg, "math/rand") && (t.Name() == "Rand" || t.Name() == "Zipf"):
		return structClass
	case c.isOwn(pkg), showsAll(t), isData(t, map[reflect.Type]bool{}):
		return structClass
	}
	return handleClass
}

// showsAll reports whether all fields of a struct are exported.
func showsAll(t reflect.Type) bool {
	for f := range t.Fields() {
		if !f.IsExported() {
			return false
		}
	}
	return true
}

// isData reports whether a type of another module holds nothing but data, as a list, a buffer or a sketch does. A
// client or a logger has a lock, a channel or an interface somewhere.
func isData(t reflect.Type, seen map[reflect.Type]bool) bool {
	pkg := t.PkgPath()
	switch {
	case seen[t], t.Kind() == reflect.Struct && pkg == "time" && t.Name() == "Time":
		return true
	case within(pkg, "sync", "regexp", "reflect", "weak", "unique", "runtime", "internal"):
		return false
	case t.Kind() == reflect.Struct && (pkg == "time" || isLibrary(pkg) && !showsAll(t)):
		return false
	}
	seen[t] = true
	switch t.Kind() {
	case reflect.Chan, reflect.UnsafePointer, reflect.Uintptr:
		return false
	case reflect.Interface:
		return t.NumMethod() == 0
	case reflect.Map:
		return isData(t.Key(), seen) && isData(t.Elem(), seen)
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return isData(t.Elem(), seen)
	case reflect.Struct:
		for f := range t.Fields() {
			if !isData(f.Type, seen) {
				return false
			}
		}
	}
	return true
}

// mayHoldData reports whether the value in an interface decides what becomes of it. An io.Writer is a handle even if it
// holds a buffer.
func (c *catalog) mayHoldData(t reflect.Type) bool {
	isBolt := t.Implements(reflect.TypeFor[bolt.Bolt]())
	pkg := t.PkgPath()
	return t.NumMethod() == 0 || isBolt || c.isOwn(pkg) || within(pkg, "hash", "math/rand", "container", "sort")
}

// runsGoroutine reports whether a pointer leads to a client or a worker, whose fields belong to a goroutine of its own:
// a struct with a channel and a method that ends it.
func runsGoroutine(t reflect.Type) bool {
	if t.Elem().Kind() != reflect.Struct || t.Implements(reflect.TypeFor[bolt.Bolt]()) {
		return false
	}
	ends := t.Implements(reflect.TypeFor[interface{ Close() error }]()) ||
		t.Implements(reflect.TypeFor[interface{ Close() }]()) || t.Implements(reflect.TypeFor[interface{ Stop() }]())
	for f := range t.Elem().Fields() {
		if f.Type.Kind() == reflect.Chan {
			return ends
		}
	}
	return false
}
