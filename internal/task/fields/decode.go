package fields

import (
	"errors"
	"fmt"
	"reflect"
	"regexp"

	"github.com/askback/askback/internal/stored"
)

// A decoder reads the values that an encoder has written.
type decoder struct {
	*Set
	stored.Reader
	at   trail
	err  error
	size int // of all the data, which bounds each length in it

	shapes  [][]string
	bodies  map[uint64][]byte        // of the objects, by id
	places  map[uint64]string        // the paths of those that the baseline has
	made    map[uint64]reflect.Value // the pointers, maps and slices
	pending []unread

	patterns map[string]*regexp.Regexp // by their texts
	spared   uint64                    // the bytes of unused capacity that slices have got

	outdated map[string]string // by the name of a field: the changed setting that its saved values were made from
}

// An unread is an object that is made and still empty.
type unread struct {
	id    uint64
	field string
}

// newDecoder returns a decoder at the beginning of the patch.
func newDecoder(s *Set, data []byte) (*decoder, error) {
	d := &decoder{
		Set: s, size: len(data),
		bodies: map[uint64][]byte{}, places: map[uint64]string{}, made: map[uint64]reflect.Value{},
		patterns: map[string]*regexp.Regexp{}, outdated: map[string]string{},
	}
	r := stored.Reader{B: data}
	for n := r.Uvarint(); n > 0 && !r.Bad; n-- {
		var shape []string
		for texts := r.Uvarint(); texts > 0 && !r.Bad; texts-- {
			shape = append(shape, string(r.Text()))
		}
		d.shapes = append(d.shapes, shape)
	}
	for n := r.Uvarint(); n > 0 && !r.Bad; n-- {
		id := r.Uvarint()
		d.places[id] = string(r.Text())
	}
	d.readSettings(&r)
	d.B = r.Text()
	for len(r.B) > 0 {
		id := r.Uvarint()
		d.bodies[id] = r.B
		skipValue(&r)
	}
	if r.Bad {
		return nil, ErrDamaged
	}
	return d, nil
}

func (d *decoder) failed() bool { return d.err != nil || d.Bad }

func (d *decoder) fail(err error) {
	if !d.failed() {
		d.err = d.problem(d.at, err)
	}
}

func (d *decoder) shape() []string {
	i := d.Uvarint()
	if i >= uint64(len(d.shapes)) {
		d.Fail()
		return nil
	}
	return d.shapes[i]
}

func (d *decoder) length() int {
	n := d.Uvarint()
	if n > uint64(d.size) {
		d.Fail()
		return 0
	}
	return int(n)
}

// readObjects fills the objects that values have referred to, and those that these refer to.
func (d *decoder) readObjects() {
	for i := 0; i < len(d.pending) && !d.failed(); i++ {
		next := d.pending[i]
		v := d.made[next.id]
		t := d.info(v.Type())
		d.B, d.at = d.bodies[next.id], d.at[:0]
		if next.field != "" {
			d.at.push(next.field)
		}
		if t.class == pointerClass {
			d.value(v.Elem(), t.elem)
		} else {
			d.entries(v, t)
		}
	}
}

func (d *decoder) entries(v reflect.Value, t *info) {
	if d.Byte() != tagList || d.Uvarint() != 0 {
		d.fail(errMisfit)
		return
	}
	key, value := reflect.New(t.key.Type).Elem(), reflect.New(t.elem.Type).Elem()
	for n := d.length() / 2; n > 0 && d.key(key, t); n-- {
		value.SetZero()
		d.value(value, t.elem)
		v.SetMapIndex(key, value)
	}
}

// key reads a key of a map, and reports whether it could.
func (d *decoder) key(key reflect.Value, t *info) bool {
	key.SetZero()
	d.value(key, t.key)
	if t.key.class != scalarClass && !key.Comparable() {
		d.fail(errMisfit)
	}
	return !d.failed()
}

// value replaces an addressable value.
func (d *decoder) value(v reflect.Value, t *info) {
	if d.failed() {
		return
	}
	if t.class == cellClass {
		d.cell(v, t, d.value)
		return
	}
	switch tag := d.Byte(); {
	case tag == tagAnchor:
		d.set(v, d.fromBaseline(string(d.Text())))
	case t.isLeaf():
		if err := readLeaf(&d.Reader, tag, v, t); err != nil {
			d.fail(err)
		}
	case tag == tagZero:
		v.SetZero()
	case tag == tagString && t.Type == regexpType:
		d.pattern(v)
	case tag == tagSpare && t.class == listClass:
		d.spare(v, t)
	case tag == tagStruct && t.class == structClass:
		d.structure(v, t)
	case tag == tagBytes && t.class == listClass && t.holdsBytes():
		text := d.Text()
		if d.resize(v, 0, len(text)) {
			copy(v.Bytes(), text)
		}
	case tag == tagList && t.class == listClass:
		d.list(v, t)
	case tag == tagObject && (t.class == pointerClass || t.class == mapClass):
		d.set(v, d.object(d.Uvarint(), t, 0))
	case tag == tagInside && t.class == pointerClass:
		d.interior(v)
	case tag == tagTyped && t.class == interfaceClass:
		d.typed(v)
	default:
		d.fail(errMisfit)
	}
}

// set assigns a value, if it is valid and has the right type.
func (d *decoder) set(v, to reflect.Value) {
	if !to.IsValid() || !to.Type().AssignableTo(v.Type()) {
		d.fail(errMisfit)
		return
	}
	v.Set(to)
}

var errUnanchored = errors.New("refers to a value that the factory or Prepare had set, and does not set now")

func (d *decoder) fromBaseline(path string) reflect.Value {
	v, ok := d.paths[path]
	if !ok {
		d.fail(errUnanchored)
	}
	return v
}

func (d *decoder) structure(v reflect.Value, t *info) {
	names := d.shape()
	if d.length() != len(names) {
		d.Fail()
		return
	}
	for _, name := range names {
		d.at.push(name)
		if m := d.member(t, names, name); m != nil {
			d.value(m.of(v), m.info)
		} else {
			skipValue(&d.Reader)
		}
		d.at.pop()
	}
}

func (d *decoder) list(v reflect.Value, t *info) {
	id, n := d.Uvarint(), d.length()
	if !d.resize(v, id, n) {
		return
	}
	for i := range n {
		d.value(v.Index(i), t.elem)
	}
}

// maxSpare bounds the bytes of unused capacity that one restore makes. Slices that were cut from one large array each
// have the rest of it as their capacity.
const maxSpare = 32 << 20

// spare reads a slice with unused capacity. A capacity that the baseline gives it is a setting, and stays.
func (d *decoder) spare(v reflect.Value, t *info) {
	spare, given := d.Uvarint(), v.Cap() > 0
	isOwn := len(d.B) > 1 && (d.B[0] == tagBytes || d.B[0] == tagList && d.B[1] == 0) // a list with an id must not move
	d.value(v, t)
	size := spare * uint64(t.elem.Size())
	if given || !isOwn || d.failed() || spare > maxSpare || d.spared+size > maxSpare || t.Kind() != reflect.Slice {
		return
	}
	d.spared += size
	v.Set(resized(v, v.Len(), v.Len()+int(spare)))
}

// resized returns a copy of a slice with n elements, and at least the given capacity.
func resized(v reflect.Value, n, capacity int) reflect.Value {
	other := reflect.MakeSlice(v.Type(), n, max(n, capacity))
	reflect.Copy(other, v)
	return other
}

// resize gives a list n elements, and reports whether it could. A slice keeps its memory if it has that length already.
// Else it keeps its capacity, which may be a setting.
func (d *decoder) resize(v reflect.Value, id uint64, n int) bool {
	switch {
	case v.Kind() == reflect.Array:
	case id != 0:
		d.set(v, d.object(id, d.info(v.Type()), n))
	case v.Len() != n || v.IsNil() || d.shared[target(v)]:
		v.Set(reflect.MakeSlice(v.Type(), n, max(n, v.Cap())))
	}
	if v.Len() != n {
		d.fail(errMisfit)
	}
	return !d.failed()
}

// object returns the pointer, the map or the slice of an id. N is the length of a slice.
func (d *decoder) object(id uint64, t *info, n int) reflect.Value {
	if v, ok := d.made[id]; ok {
		return v
	}
	if path, ok := d.places[id]; ok {
		return d.fromBaseline(path)
	}
	var v reflect.Value
	switch {
	case t.class == listClass && t.Kind() == reflect.Slice:
		d.made[id] = reflect.MakeSlice(t.Type, n, n)
		return d.made[id]
	case t.class == mapClass:
		v = reflect.MakeMap(t.Type)
	case t.class == pointerClass:
		v = reflect.New(t.elem.Type).Convert(t.Type)
	default:
		return v
	}
	next := unread{id: id}
	if len(d.at) > 0 {
		next.field = d.at[0]
	}
	d.made[id], d.pending = v, append(d.pending, next)
	return v
}

// interior reads a pointer into another block.
func (d *decoder) interior(v reflect.Value) {
	t := d.namedType()
	id, n, steps := d.Uvarint(), d.length(), d.shape()
	if d.failed() {
		return
	}
	d.set(v, follow(d.object(id, t, n), steps))
}

func (d *decoder) typed(v reflect.Value) {
	t := d.namedType()
	if d.failed() {
		return
	}
	held := reflect.New(t.Type).Elem()
	d.value(held, t)
	d.set(v, held)
}

func (d *decoder) namedType() *info {
	shape := d.shape()
	if len(shape) != 2 {
		d.Fail()
		return nil
	}
	t := typeNamed(shape[0], shape[1])
	if t == nil {
		d.fail(fmt.Errorf("held a %s, and the program has no such type", shape[0]))
		return nil
	}
	return d.info(t)
}
