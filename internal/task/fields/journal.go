package fields

import (
	"bytes"
	"cmp"
	"reflect"
	"slices"
	"unsafe"

	"github.com/askback/askback/internal/stored"
)

// A Journal takes back what a failed call has done to the fields. It copies them before each call, into memory that it
// reuses, as long as they are small. It writes only what the call has changed.
type Journal struct {
	set     *Set
	copies  []*copied
	used    int
	work    int
	seen    map[reference]bool
	entries reflect.MapIter
	scratch []byte
	field   string // the user's field that is being copied
	undone  string // see Undone
}

// maxWork is how many values a Journal copies. Beyond that it gives up for good.
const maxWork = 512

// A copied is one value before the call.
type copied struct {
	kind     copyKind
	field    string
	info     *info
	at       reflect.Value
	leaf     []byte
	was      reflect.Value // a reference; or a slice with the elements of a list or the values of a map
	keys     reflect.Value // of a map
	elements int
}

type copyKind uint8

const (
	ofLeaf copyKind = iota
	ofReference
	ofCell
	ofElements
	ofEntries
)

// Journal returns a journal of the fields.
func (s *Set) Journal() *Journal { return &Journal{set: s, seen: map[reference]bool{}} }

// Begin precedes a call.
func (j *Journal) Begin() {
	if j.work > maxWork {
		return
	}
	j.set.lock()
	defer j.set.unlock()
	j.used, j.work, j.field, j.undone = 0, 0, "", ""
	clear(j.seen)
	j.content(j.set.root, j.set.rootInfo)
}

// Undo follows a call that has failed. It reports whether the fields are certainly as before.
func (j *Journal) Undo() bool {
	if j.work > maxWork { // a large table that never changes needs no undo
		data, _, err := j.set.Save()
		return data == nil && err == nil
	}
	j.set.lock()
	defer j.set.unlock()
	undone := true
	for _, c := range slices.Backward(j.copies[:j.used]) {
		if !j.unchanged(c) {
			j.undone = c.field
			undone = c.undo() && undone
		}
	}
	return undone
}

// Undone returns the name of a field that Undo has changed since Begin; "" if there is none.
func (j *Journal) Undone() string { return j.undone }

// next returns room for a copy. That of the last call fits, unless the fields have another form now.
func (j *Journal) next(kind copyKind, v reflect.Value, t *info) *copied {
	if j.used == len(j.copies) {
		j.copies = append(j.copies, new(copied))
	}
	c := j.copies[j.used]
	j.used++
	if c.kind != kind || c.info != t {
		*c = copied{kind: kind, info: t, leaf: c.leaf}
	}
	c.at, c.field = v, j.field
	return c
}

// spend reports whether n more values may be copied.
func (j *Journal) spend(n int) bool {
	j.work += n
	return j.work <= maxWork
}

// note copies an addressable value, and all that it refers to.
func (j *Journal) note(v reflect.Value, t *info) {
	switch {
	case t.class < scalarClass, !j.spend(1):
	case t.isLeaf():
		if !j.set.shared[target(v)] {
			c := j.next(ofLeaf, v, t)
			c.leaf, _ = appendLeaf(c.leaf[:0], v, t) // undo reports the error
		}
	case t.class == structClass:
		j.members(v, t)
	case t.Kind() == reflect.Array:
		j.elements(v, t)
	case t.class == cellClass:
		c := j.next(ofCell, v, t)
		if !c.was.IsValid() {
			c.was = reflect.New(t.elem.Type).Elem()
		}
		loadInto(c.was, v)
		j.content(c.was, t.elem)
	default:
		c := j.next(ofReference, v, t)
		if !c.was.IsValid() {
			c.was = reflect.New(t.Type).Elem()
		}
		c.was.Set(v)
		j.content(c.was, t)
	}
}

func (j *Journal) members(v reflect.Value, t *info) {
	outer := j.field
	for i := range t.members {
		if m := &t.members[i]; !m.transient {
			j.field = cmp.Or(outer, m.name)
			j.note(m.of(v), m.info)
		}
	}
	j.field = outer
}

// content copies what a pointer, a map, a slice or an interface refers to.
func (j *Journal) content(v reflect.Value, t *info) {
	switch {
	case t.class == fixedClass, t.isLeaf(), v.IsNil(), j.set.shared[target(v)]:
	case t.class == listClass:
		j.elements(v, t)
	case t.class == interfaceClass:
		j.dynamic(v.Elem())
	case j.seen[referenceOf(v)]:
	case t.class == mapClass:
		j.seen[referenceOf(v)] = true
		j.mapEntries(v, t)
	default:
		j.seen[referenceOf(v)] = true
		j.note(v.Elem(), t.elem)
	}
}

// dynamic copies what the value in an interface refers to. The value itself cannot change.
func (j *Journal) dynamic(v reflect.Value) {
	switch t := j.set.info(v.Type()); {
	case t.class == pointerClass, t.class == mapClass:
		j.content(v, t)
	case t.class == structClass, t.class == listClass:
		j.note(addressable(v), t)
	}
}

func (j *Journal) elements(v reflect.Value, t *info) {
	if t.elem.class != scalarClass {
		for i := 0; i < v.Len() && j.work <= maxWork; i++ {
			j.note(v.Index(i), t.elem)
		}
		return
	}
	if j.spend(v.Len() * int(t.elem.Size()) / 64) {
		c := j.next(ofElements, v, t)
		c.was, c.elements = room(c.was, t.elem, v.Len()), v.Len()
		reflect.Copy(c.was, v)
	}
}

func (j *Journal) mapEntries(v reflect.Value, t *info) {
	n := v.Len()
	if !j.spend(n) {
		return
	}
	c := j.next(ofEntries, v, t)
	c.keys, c.was, c.elements = room(c.keys, t.key, n), room(c.was, t.elem, n), n
	j.entries.Reset(v)
	for i := 0; i < n && j.entries.Next(); i++ {
		c.keys.Index(i).SetIterKey(&j.entries)
		c.was.Index(i).SetIterValue(&j.entries)
	}
	for i := 0; i < n && t.elem.class != scalarClass; i++ {
		j.note(c.was.Index(i), t.elem)
	}
}

// room returns a slice of at least n elements: the given one, if that has them.
func room(slice reflect.Value, elem *info, n int) reflect.Value {
	if slice.IsValid() && slice.Len() >= n {
		return slice
	}
	return reflect.MakeSlice(reflect.SliceOf(elem.Type), 2*n, 2*n)
}

func (j *Journal) unchanged(c *copied) bool {
	switch c.kind {
	case ofLeaf:
		now, err := appendLeaf(j.scratch[:0], c.at, c.info)
		j.scratch = now
		return err == nil && bytes.Equal(now, c.leaf)
	case ofReference:
		return identical(c.at, c.was)
	case ofCell:
		return identical(load(c.at, c.info), c.was)
	case ofElements:
		for i := range c.elements {
			if !identical(c.at.Index(i), c.was.Index(i)) {
				return false
			}
		}
		return true
	}
	for i := range c.elements {
		if now := c.at.MapIndex(c.keys.Index(i)); !now.IsValid() || !identical(addressable(now), c.was.Index(i)) {
			return false
		}
	}
	return c.at.Len() == c.elements
}

// undo reports whether it could restore the value.
func (c *copied) undo() bool {
	switch c.kind {
	case ofLeaf:
		r := stored.Reader{B: c.leaf}
		return readLeaf(&r, r.Byte(), c.at, c.info) == nil && r.Done()
	case ofReference:
		c.at.Set(c.was)
	case ofCell:
		store(c.at, c.was)
	case ofElements:
		reflect.Copy(c.at, c.was.Slice(0, c.elements))
	case ofEntries:
		c.at.Clear()
		for i := range c.elements {
			c.at.SetMapIndex(c.keys.Index(i), c.was.Index(i))
		}
	}
	return true
}

// identical reports whether two addressable values have the same bytes in memory.
func identical(a, b reflect.Value) bool {
	size := a.Type().Size()
	return bytes.Equal(unsafe.Slice((*byte)(address(a)), size), unsafe.Slice((*byte)(address(b)), size))
}
