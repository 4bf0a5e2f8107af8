package fields

import (
	"encoding/binary"
	"errors"
	"fmt"
	"reflect"

	"github.com/askback/askback/internal/stored"
)

var (
	errTuple = errors.New("holds a tuple.Tuple, and a tuple is valid only during the call: " +
		"keep the values that you read from it")
	errSyncMap = errors.New("is a sync.Map, which cannot be saved: " +
		"one goroutine owns a task, so use a plain map; " + orTag)
)

const orTag = "if the field may be lost, tag it `askback:\"transient\"`"

// An encoder writes the values that the baseline has no place for. It writes what pointers and maps refer to after the
// patch, so a long list needs no deep recursion.
type encoder struct {
	*Set
	*layout
	out []byte
	at  trail
	err error

	shapes   [][]string
	byType   map[shapeKey]int
	ids      map[reference]int
	objects  []object             // by id - 1
	places   map[reference]string // the paths of the blocks that are in a place of the baseline
	blocks   []reference          // of all pointers and slices
	kinds    map[kind]common      // see settings.go
	pointers bool                 // a pointer was written
}

type shapeKey struct {
	typ    reflect.Type
	fields bool
}

// An object is what a pointer or a map refers to, or a slice that a pointer leads into.
type object struct {
	ref   reference
	value reflect.Value // not valid until the encoder meets the pointer or the map itself
	field string        // the user's field that led to it
	done  bool
}

func newEncoder(s *Set, known *layout) *encoder {
	return &encoder{
		Set: s, layout: known, byType: map[shapeKey]int{}, ids: map[reference]int{}, places: map[reference]string{},
		kinds: map[kind]common{},
	}
}

func (e *encoder) fail(err error) {
	if e.err == nil {
		e.err = e.problem(e.at, err)
	}
}

func (e *encoder) failLeaf(err error) { e.fail(fmt.Errorf("cannot be saved: %w; %s", err, orTag)) }

func (e *encoder) number(n int) { e.out = binary.AppendUvarint(e.out, uint64(n)) }

// finish writes the objects, and returns all parts in their order.
func (e *encoder) finish() []byte {
	patch := e.out
	e.out = nil
	for more := true; more; {
		more = false
		for i := 0; i < len(e.objects) && e.err == nil; i++ {
			more = e.writeObject(i) || more
		}
	}
	data := binary.AppendUvarint(nil, uint64(len(e.shapes)))
	for _, shape := range e.shapes {
		data = binary.AppendUvarint(data, uint64(len(shape)))
		for _, text := range shape {
			data = stored.AppendText(data, text)
		}
	}
	var anchors []byte
	count := 0
	for i, o := range e.objects {
		if path, ok := e.places[o.ref]; ok {
			anchors = stored.AppendText(binary.AppendUvarint(anchors, uint64(i+1)), path)
			count++
		}
	}
	data = append(binary.AppendUvarint(data, uint64(count)), anchors...)
	data = e.appendSettings(data)
	return append(stored.AppendText(data, patch), e.out...)
}

// writeObject reports whether an object was still to be written.
func (e *encoder) writeObject(i int) bool {
	o := e.objects[i]
	if _, placed := e.places[o.ref]; placed || o.done || !o.value.IsValid() {
		return false
	}
	e.objects[i].done = true
	e.at = e.at[:0]
	if o.field != "" {
		e.at.push(o.field)
	}
	e.number(i + 1)
	t := e.info(o.ref.typ)
	if t.class == pointerClass {
		e.blocks = append(e.blocks, o.ref)
		e.value(o.value.Elem(), t.elem)
		return true
	}
	e.out = append(e.out, tagList, 0)
	e.number(2 * o.value.Len())
	key, value := reflect.New(t.key.Type).Elem(), reflect.New(t.elem.Type).Elem()
	for entries := o.value.MapRange(); entries.Next(); {
		key.SetIterKey(entries)
		value.SetIterValue(entries)
		e.value(key, t.key)
		e.value(value, t.elem)
	}
	return true
}

// value writes an addressable value.
func (e *encoder) value(v reflect.Value, t *info) {
	if e.err != nil || e.anchor(v, t) {
		return
	}
	switch {
	case t.isLeaf():
		out, err := appendLeaf(e.out, v, t)
		if err != nil {
			e.failLeaf(err)
			return
		}
		e.out = out
	case t.class == structClass:
		e.structure(v, t)
	case t.class == cellClass:
		e.value(load(v, t), t.elem)
	case t.class == syncMapClass && len(entriesOf(v)) > 0:
		e.fail(errSyncMap)
	case t.PkgPath() == "sync", v.IsZero():
		e.out = append(e.out, tagZero)
	case t.class == tupleClass:
		e.fail(errTuple)
	case t.class == handleClass:
		e.fail(fmt.Errorf("has changed, and holds a %v, which cannot be saved: "+
			"keep that in a field of its own, or be a bolt.Snapshotter; %s", t.Type, orTag))
	case t.class == fixedClass:
		e.pattern(v, t)
	case t.class == listClass:
		e.spare(v)
		e.list(v, t, e.noteSlice(v, t))
	case t.class == interfaceClass:
		e.typed(v.Elem())
	default:
		e.object(v, t)
	}
}

// anchor writes a reference to a handle, shared memory or a linked slice of the baseline, and reports whether the value
// is one.
func (e *encoder) anchor(v reflect.Value, t *info) bool {
	if t.class == scalarClass || t.class == structClass {
		return false
	}
	path, ok := e.anchors[referenceOf(v)]
	if !ok {
		path = e.linked[referenceOf(v)]
		ok = path != ""
	}
	if ok {
		e.out = stored.AppendText(append(e.out, tagAnchor), path)
	}
	return ok
}

func (e *encoder) structure(v reflect.Value, t *info) {
	e.out = append(e.out, tagStruct)
	e.number(e.structShape(t))
	e.number(len(t.members))
	for _, m := range t.members {
		if m.transient {
			e.out = append(e.out, tagZero)
			continue
		}
		e.at.push(m.name)
		start := len(e.out)
		e.value(m.of(v), m.info)
		if m.class == scalarClass && e.given[m.folded] {
			e.noteCopy(m.info, e.out[start:])
		}
		e.at.pop()
	}
}

// noteSlice returns the id of a slice that a pointer leads into, and 0 for any other list.
func (e *encoder) noteSlice(v reflect.Value, t *info) (id int) {
	if v.Kind() != reflect.Slice {
		return 0
	}
	e.noteSize(v, t)
	ref := referenceOf(v)
	e.blocks = append(e.blocks, ref)
	if !e.outer[ref] {
		return 0
	}
	return e.id(ref)
}

// spare writes the unused capacity of a slice, since code may flush a batch when that is used up.
func (e *encoder) spare(v reflect.Value) {
	if spare := v.Cap() - v.Len(); spare > 0 {
		e.out = append(e.out, tagSpare)
		e.number(spare)
	}
}

func (e *encoder) list(v reflect.Value, t *info, id int) {
	if t.holdsBytes() && id == 0 {
		e.out = stored.AppendText(append(e.out, tagBytes), v.Bytes())
		return
	}
	e.out = append(e.out, tagList)
	e.number(id)
	e.number(v.Len())
	for i := range v.Len() {
		e.value(v.Index(i), t.elem)
	}
}

// typed writes what an interface holds.
func (e *encoder) typed(v reflect.Value) {
	t := e.info(v.Type())
	e.out = append(e.out, tagTyped)
	e.number(e.namedShape(t.Type))
	e.value(addressable(v), t)
}

// object writes a pointer or a map.
func (e *encoder) object(v reflect.Value, t *info) {
	ref := referenceOf(v)
	e.pointers = e.pointers || t.class == pointerClass
	if in, ok := e.inside[ref]; ok {
		e.out = append(e.out, tagInside)
		e.number(e.namedShape(in.block.typ))
		e.number(e.id(in.block))
		e.number(in.block.len)
		e.number(e.shape(in.steps))
		return
	}
	id := e.id(ref)
	if o := &e.objects[id-1]; !o.value.IsValid() {
		o.value = reflect.ValueOf(v.Interface())
		if len(e.at) > 0 {
			o.field = e.at[0]
		}
	}
	e.out = append(e.out, tagObject)
	e.number(id)
}

func (e *encoder) id(ref reference) int {
	if e.ids[ref] == 0 {
		e.objects = append(e.objects, object{ref: ref})
		e.ids[ref] = len(e.objects)
	}
	return e.ids[ref]
}

func (e *encoder) shape(texts []string) int {
	e.shapes = append(e.shapes, texts)
	return len(e.shapes) - 1
}

func (e *encoder) structShape(t *info) int {
	key := shapeKey{t.Type, true}
	if _, known := e.byType[key]; !known {
		var names []string
		for _, m := range t.members {
			names = append(names, m.name)
		}
		e.byType[key] = e.shape(names)
	}
	return e.byType[key]
}

func (e *encoder) typeShape(t reflect.Type) int {
	key := shapeKey{typ: t}
	if _, known := e.byType[key]; !known {
		e.byType[key] = e.shape([]string{nameOf(t), outlineOf(t)})
	}
	return e.byType[key]
}

// namedShape is typeShape for a type that a restore must find by its name.
func (e *encoder) namedShape(t reflect.Type) int {
	i := e.typeShape(t)
	if typeNamed(e.shapes[i][0], e.shapes[i][1]) != t {
		e.fail(fmt.Errorf("holds a %v, which a restore could not find by its name: "+
			"declare that type outside of any function; %s", t, orTag))
	}
	return i
}
