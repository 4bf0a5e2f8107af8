package fields

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"reflect"
	"slices"

	"github.com/askback/askback/tuple"
)

// Save returns what has changed since the baseline, and the names of the user's fields that have; nil if nothing has.
// The error names a field that has changed and cannot be saved.
func (s *Set) Save() (data []byte, names []string, err error) {
	s.lock()
	defer s.unlock()
	known := &layout{outer: map[reference]bool{}, replaced: map[*node]bool{}, linked: map[reference]string{}}
	for {
		d := &differ{encoder: newEncoder(s, known), stayed: map[reference]*node{}, placed: map[reference]*node{}}
		if !d.diff(s.root, s.rootInfo, s.baseline) || d.err != nil {
			return nil, nil, d.err
		}
		data = d.finish()
		if d.err != nil {
			return nil, nil, d.err
		}
		if !d.learn() {
			return data, d.names, nil
		}
	}
}

// A layout is what earlier passes of one Save have learnt of pointers into other blocks.
type layout struct {
	inside   map[reference]interior
	outer    map[reference]bool   // the blocks that they lead into, and the slices that are in two places
	replaced map[*node]bool       // the references that are written whole, and not as a patch
	linked   map[reference]string // the paths of the slices that have stayed in their places, and are in another too
}

// A differ writes the patch of a value against its node. Each of its methods reports whether there is one, and
// otherwise writes nothing.
type differ struct {
	*encoder
	names   []string
	stayed  map[reference]*node // the blocks of the baseline that are still in their places
	placed  map[reference]*node // the blocks that are in a place of the baseline
	aliases []*node             // those that have kept their addresses
	moved   []move
	scratch []byte
}

// learn reports whether the pass has taken a pointer for something that it is not, so that another pass is needed.
func (d *differ) learn() (again bool) {
	replace := func(n *node) {
		again = again || !d.replaced[n]
		d.replaced[n] = true
	}
	if d.inside == nil && d.pointers {
		d.inside = interiors(d.blocks)
		for _, in := range d.inside {
			d.outer[in.block] = true
		}
		again = len(d.inside) > 0
	}
	for ref, n := range d.placed {
		// A restore moves a slice that has another length, and pointers into it would be left behind.
		if _, inside := d.inside[ref]; inside || d.outer[ref] && ref.len != n.ref.len {
			replace(n)
		}
	}
	for _, n := range d.aliases {
		if d.stayed[n.block] == nil {
			replace(n)
		}
	}
	return d.learnMoves() || again
}

// A move is a slice in the place of the baseline that another one had.
type move struct {
	ref reference
	to  *node
}

// learnMoves finds the slices that are in two places, such as the current slot of a window, or that have left one of
// two. A restore would make two copies of the first, and would write the patch of the second into both places.
func (d *differ) learnMoves() (again bool) {
	for ref, path := range d.linked {
		if path != "" && d.stayed[ref] == nil { // what held the slice is written whole now
			d.linked[ref] = ""
			again = true
		}
	}
	if len(d.moved) == 0 {
		return again
	}
	uses := map[reference]int{}
	for _, m := range d.moved {
		uses[m.ref] = 0
		if m.to.len == 0 {
			uses[m.ref] = -1 // it was noted both when it was placed and when it was written
		}
	}
	for _, ref := range d.blocks {
		if n, moved := uses[ref]; moved {
			uses[ref] = n + 1
		}
	}
	for _, m := range d.moved {
		_, tried := d.linked[m.ref]
		switch home := d.stayed[m.ref]; {
		case home != nil && !tried:
			d.linked[m.ref] = home.path
			again = true
		case uses[m.ref] > 1, m.ref.len == m.to.len && d.stayed[m.to.ref] != nil:
			d.outer[m.ref], d.replaced[m.to] = true, true
			again = true
		}
	}
	return again
}

func (d *differ) diff(v reflect.Value, t *info, n *node) bool {
	switch {
	case t.class == lockClass, d.err != nil:
		return false
	case t.class == handleClass:
		d.checkWriter(v)
		return false
	case t.class == fixedClass:
		return d.fixed(v, t, n)
	case t.class == cellClass:
		return d.cell(load(v, t), t.elem, n.parts[0])
	case t.class == tupleClass:
		return !v.IsZero() && d.replace(v, t)
	case t.class == syncMapClass:
		d.checkSyncMap(v, n)
		return false
	case t.class == structClass:
		return d.members(v, t, n)
	case t.class == interfaceClass:
		return d.dynamic(v, t, n)
	case t.Kind() == reflect.Array && t.class == listClass:
		return d.elements(v, t, n)
	case t.isLeaf() && !n.isShared():
		return d.leaf(v, t, n)
	}
	return d.reference(v, t, n)
}

func (d *differ) replace(v reflect.Value, t *info) bool {
	d.value(v, t)
	return true
}

// keepIf takes back all from start on, unless there is a change.
func (d *differ) keepIf(changed bool, start int) bool {
	if !changed {
		d.out = d.out[:start]
	}
	return changed
}

func (d *differ) leaf(v reflect.Value, t *info, n *node) bool {
	start := len(d.out)
	d.value(v, t)
	return d.keepIf(!bytes.Equal(d.out[start:], n.leaf), start)
}

// reference compares a pointer, a map or a slice.
func (d *differ) reference(v reflect.Value, t *info, n *node) bool {
	ref := referenceOf(v)
	_, anchored := d.anchors[ref]
	switch {
	case d.replaced[n]:
		return d.replace(v, t)
	case n.isShared():
		d.checkCaptured(v, n)
		return ref != n.ref && d.replace(v, t)
	case n.role == aliasRole && ref == n.ref:
		d.aliases = append(d.aliases, n)
		return false
	case n.role == aliasRole, anchored, ref != n.ref && d.linked[ref] != "":
		return d.replace(v, t)
	case t.class == listClass:
		if ref != n.ref && ref.size() > 0 {
			d.moved = append(d.moved, move{ref, n})
		}
		d.place(ref, n)
		return d.elements(v, t, n)
	case ref.at == nil || n.ref.at == nil:
		return ref != n.ref && d.replace(v, t)
	case target(v) == nil:
		return false
	case d.placed[ref] != nil:
		return d.replace(v, t)
	}
	d.place(ref, n)
	if t.class == mapClass {
		return d.entries(v, t, n)
	}
	start := len(d.out)
	d.out = append(d.out, patchTarget)
	return d.keepIf(d.diff(v.Elem(), t.elem, n.parts[0]), start)
}

// place notes that a block is in the place of a node. A restore finds it there.
func (d *differ) place(ref reference, n *node) {
	if ref.at == nil {
		return
	}
	d.placed[ref] = n
	if ref == n.ref {
		d.stayed[ref] = n
	}
	if n.ref.at != nil {
		d.places[ref] = n.path
	}
	if ref.typ.Kind() != reflect.Map {
		d.blocks = append(d.blocks, ref)
	}
}

func (d *differ) dynamic(v reflect.Value, t *info, n *node) bool {
	if v.IsNil() {
		return n.dynamic != nil && n.dynamic.class != handleClass && d.replace(v, t)
	}
	now := d.info(v.Elem().Type())
	if now != n.dynamic {
		return now.class != handleClass && d.replace(v, t)
	}
	start := len(d.out)
	d.out = append(d.out, patchTyped)
	d.number(d.typeShape(now.Type))
	return d.keepIf(d.diff(addressable(v.Elem()), now, n.parts[0]), start)
}

func (d *differ) members(v reflect.Value, t *info, n *node) (changed bool) {
	start := len(d.out)
	d.out = append(d.out, patchStruct)
	d.number(d.structShape(t))
	opened := openedLate(v, t, n)
	for i, m := range t.members {
		// A Once that has opened a handle must run again.
		if m.transient || m.class == onceClass && opened != "" {
			continue
		}
		head := len(d.out)
		d.number(i + 1)
		d.out = append(d.out, 0, 0, 0, 0)
		body := len(d.out)
		d.at.push(m.name)
		d.checkQueue(v, t, n, i)
		if d.keepIf(d.diff(m.of(v), m.info, n.parts[i]), head) {
			changed = true
			binary.LittleEndian.PutUint32(d.out[body-4:], uint32(len(d.out)-body))
			d.checkLate(v, t, n, i, opened)
			if len(d.at) == 1 {
				d.names = append(d.names, m.name)
			}
		}
		d.at.pop()
	}
	d.number(0)
	return d.keepIf(changed, start)
}

// passing are the handles that a call sets again whenever it needs them.
var passing = []reflect.Type{reflect.TypeFor[context.Context](), reflect.TypeFor[tuple.Emitter]()}

// openedLate returns the name of a handle in a struct that was nil after Prepare and is set now; "" if there is none.
func openedLate(v reflect.Value, t *info, n *node) string {
	for i, m := range t.members {
		if m.transient || m.class != handleClass || n.parts[i].ref.at != nil || slices.Contains(passing, m.Type) {
			continue
		}
		opens := m.Kind() != reflect.Func && m.Kind() != reflect.Slice && m.Kind() != reflect.Map
		if opens && referenceOf(m.of(v)).at != nil {
			return m.name
		}
	}
	return ""
}

// checkLate refuses a changed field that the code which has opened a handle may have set too. A restored flag or map
// would keep that code from running, and if it ran again it would empty the map.
func (d *differ) checkLate(v reflect.Value, t *info, n *node, i int, opened string) {
	if opened == "" {
		return
	}
	m := t.members[i]
	isFlag := m.Kind() == reflect.Bool && m.of(v).Bool()
	isMade := (m.class == mapClass || m.class == pointerClass) && n.parts[i].ref.at == nil
	if isFlag || isMade {
		d.fail(fmt.Errorf("was set after Prepare, and so was the field %s, which cannot be saved with it: "+
			"set %[1]s in Prepare or Open, or tag both `askback:\"transient\"`", opened))
	}
}

func (d *differ) elements(v reflect.Value, t *info, n *node) bool {
	switch {
	case n.len == 0:
		return v.Len() > 0 && d.replace(v, t)
	case t.elem.isLeaf():
		return d.leaves(v, t, n)
	}
	start, changed := len(d.out), v.Len() != n.len
	d.out = append(d.out, patchItems)
	d.number(n.len)
	d.number(v.Len())
	for i := range min(n.len, v.Len()) {
		head := len(d.out)
		d.number(i + 1)
		changed = d.keepIf(d.diff(v.Index(i), t.elem, n.parts[i]), head) || changed
	}
	d.number(0)
	for i := n.len; i < v.Len(); i++ {
		d.value(v.Index(i), t.elem)
	}
	return d.keepIf(changed, start)
}

// leaves compares a list of leaves that was not empty.
func (d *differ) leaves(v reflect.Value, t *info, n *node) bool {
	now, err := appendLeaves(d.scratch[:0], v, t)
	d.scratch = now
	switch {
	case err != nil:
		d.failLeaf(err)
	case bytes.Equal(now, n.leaf):
		return false
	case bytes.HasPrefix(now, n.leaf):
		d.out = append(d.out, patchAppend)
		d.list(v.Slice(n.len, v.Len()), t, 0)
	default:
		d.out = append(d.out, patchAll)
		d.number(n.len)
		d.list(v, t, 0)
	}
	return true
}

func (d *differ) entries(v reflect.Value, t *info, n *node) bool {
	start, found := len(d.out), 0
	d.out = append(d.out, patchEntries)
	key, value := reflect.New(t.key.Type).Elem(), reflect.New(t.elem.Type).Elem()
	for entries := v.MapRange(); entries.Next() && d.err == nil; {
		key.SetIterKey(entries)
		value.SetIterValue(entries)
		var was *node
		if len(n.entries) > 0 {
			was = n.entries[key.Interface()]
		}
		if was != nil {
			found++
		}
		d.entry(key, value, t, was)
	}
	if found < len(n.entries) {
		d.deletions(v, t, n)
	}
	changed := len(d.out) > start+1
	d.number(0)
	return d.keepIf(changed, start)
}

// entry writes an entry of a map, unless it equals its node. That is nil for a new key.
func (d *differ) entry(key, value reflect.Value, t *info, was *node) {
	start := len(d.out)
	if was == nil {
		d.out = append(d.out, entryPut)
		d.value(key, t.key)
		d.value(value, t.elem)
		return
	}
	d.out = append(d.out, entryPatch)
	d.value(key, t.key)
	d.keepIf(d.diff(value, t.elem, was), start)
}

func (d *differ) deletions(v reflect.Value, t *info, n *node) {
	key := reflect.New(t.key.Type).Elem()
	for was := range n.entries {
		key.SetZero()
		if was != nil {
			key.Set(reflect.ValueOf(was))
		}
		if !v.MapIndex(key).IsValid() {
			d.out = append(d.out, entryDelete)
			d.value(key, t.key)
		}
	}
}
