package fields

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"sync"
	"unsafe"
)

// A node is a value as the factory and Prepare have left it. Its place is its path from the bolt: names of fields,
// indexes and keys. A pointer that is replaced later keeps its place, so a setting behind it stays a setting.
type node struct {
	ref  reference // of a pointer, a map, a slice or a handle
	path string    // of such a node
	role role

	leaf    []byte        // of a leaf, or of the elements of a list of leaves
	len     int           // of a list, a channel, or a map that the factory has captured
	parts   []*node       // of a struct, of another list, or the one of a pointer, an interface or a cell
	entries map[any]*node // of a map
	stored  map[any]any   // of a sync.Map
	code    uintptr       // of the first function that Save has met where the baseline has none
	dynamic *info         // of an interface
	claim   *claim        // nil unless the task has claimed the memory
	block   reference     // of an alias
}

// A role tells what the baseline knows of the memory that a node refers to.
type role uint8

const (
	ownRole    role = iota // its content, if there is any
	sharedRole             // nothing
	aliasRole              // that it is, or lies in, the block of another node
)

func (n *node) isShared() bool {
	return n.role == sharedRole || n.claim != nil && n.claim.shared.Load()
}

// A recorder makes the nodes of a baseline.
type recorder struct {
	*Set
	inside map[reference]interior
	seen   map[reference]bool
	blocks []reference
	nested int // in how many lists and maps the value is. Those may be large, so nothing in them is claimed or locked
}

// record makes the baseline. Only a first pass can tell which pointers lead into other blocks.
func (s *Set) record() {
	first := s.recordWith(nil)
	if inside := interiors(first.blocks); len(inside) > 0 {
		s.recordWith(inside)
	}
}

func (s *Set) recordWith(inside map[reference]interior) *recorder {
	s.paths, s.anchors, s.locks = map[string]reflect.Value{}, map[reference]string{}, nil
	s.settings, s.buffers = map[string]setting{}, map[unsafe.Pointer]bool{}
	defer s.unlock()
	r := &recorder{Set: s, inside: inside, seen: map[reference]bool{}}
	s.baseline = r.node(s.root, s.rootInfo, "")
	return r
}

func (r *recorder) node(v reflect.Value, t *info, path string) *node {
	n := new(node)
	if t.class != interfaceClass {
		n.ref = referenceOf(v)
	}
	if n.ref.at != nil && !r.enter(n, v, t, path) {
		return n
	}
	switch t.class {
	case scalarClass, formClass, atomicClass, onceClass:
		n.leaf, _ = appendLeaf(nil, v, t) // Save reports the error
	case syncMapClass:
		n.stored = entriesOf(v)
	case cellClass:
		n.parts = []*node{r.node(load(v, t), t.elem, path+"^")}
	case structClass:
		r.noteBuffer(v)
		r.members(n, v, t, path)
	case listClass:
		r.elements(n, v, t, path)
	case mapClass:
		r.entries(n, v, t, path)
	case pointerClass:
		if !v.IsNil() {
			n.parts = []*node{r.node(v.Elem(), t.elem, path+"*")}
		}
	case interfaceClass:
		if !v.IsNil() {
			n.dynamic = r.info(v.Elem().Type())
			n.parts = []*node{r.node(addressable(v.Elem()), n.dynamic, path+"!")}
		}
	}
	return n
}

// enter notes a reference, and reports whether the memory behind it is to be recorded.
func (r *recorder) enter(n *node, v reflect.Value, t *info, path string) bool {
	n.path = path
	r.paths[path] = addressable(v)
	if t.class == handleClass || t.class == fixedClass || r.isShared(n, v) {
		n.role, n.len = sharedRole, sizeOf(v)
		if _, known := r.anchors[n.ref]; !known {
			r.anchors[n.ref] = path
		}
		return false
	}
	if in, ok := r.inside[n.ref]; ok {
		n.role, n.block = aliasRole, in.block
		return false
	}
	if t.class != listClass && target(v) != nil && r.seen[n.ref] {
		n.role, n.block = aliasRole, n.ref
		return false
	}
	r.seen[n.ref] = true
	if t.class == listClass || t.class == pointerClass {
		r.blocks = append(r.blocks, n.ref)
	}
	return true
}

// isShared claims the memory behind a reference, and reports whether others have it too.
func (r *recorder) isShared(n *node, v reflect.Value) bool {
	at := target(v)
	if at != nil && !r.shared[at] && r.nested == 0 && v.Kind() != reflect.Slice {
		n.claim = claimFor(r.owner, at)
		r.shared[at] = n.claim.shared.Load()
	}
	return r.shared[at]
}

func (r *recorder) members(n *node, v reflect.Value, t *info, path string) {
	for _, m := range t.members {
		if r.nested == 0 && !m.transient {
			r.hold(m.of(v), m.info)
		}
	}
	n.parts = make([]*node, len(t.members))
	for i, m := range t.members {
		if m.transient {
			continue
		}
		place := path + "." + m.name
		n.parts[i] = r.node(m.of(v), m.info, place)
		if r.nested == 0 && m.class == scalarClass {
			r.settings[place] = newSetting(m.name, m.of(v), n.parts[i].leaf)
		}
	}
}

// hold locks a field, if it is a mutex of the task's own or points to one.
func (r *recorder) hold(v reflect.Value, t *info) {
	switch {
	case t.class == lockClass:
		v = v.Addr()
	case t.class != pointerClass || t.elem.class != lockClass || v.IsNil() || r.isShared(new(node), v):
		return
	}
	if l := v.Interface().(sync.Locker); !slices.Contains(r.locks, l) {
		l.Lock()
		r.locks = append(r.locks, l)
	}
}

func (r *recorder) elements(n *node, v reflect.Value, t *info, path string) {
	n.len = v.Len()
	if t.elem.isLeaf() {
		n.leaf, _ = appendLeaves(nil, v, t)
		return
	}
	r.nested++
	for i := range n.len {
		n.parts = append(n.parts, r.node(v.Index(i), t.elem, path+"["+strconv.Itoa(i)+"]"))
	}
	r.nested--
}

func (r *recorder) entries(n *node, v reflect.Value, t *info, path string) {
	n.entries = make(map[any]*node, v.Len())
	r.nested++
	for entries := v.MapRange(); entries.Next(); {
		key, place := entries.Key().Interface(), ""
		if t.elem.class != scalarClass {
			place = fmt.Sprintf("%s[%#v]", path, key)
		}
		if t.key.class == fixedClass { // a patch refers to such a key by its path
			r.node(addressable(entries.Key()), t.key, fmt.Sprintf("%s{%v}", path, key))
		}
		n.entries[key] = r.node(addressable(entries.Value()), t.elem, place)
	}
	r.nested--
}
