package fields

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
)

// ErrDamaged occurs when bytes are not a result of Save.
var ErrDamaged = errors.New("the saved fields cannot be read")

// Restore applies a result of Save to the baseline, which another program may have made. The error names a field that
// cannot take what was saved of it.
func (s *Set) Restore(data []byte) error {
	s.lock()
	defer s.unlock()
	d, err := newDecoder(s, data)
	if err != nil {
		return err
	}
	d.checkSetting("")
	d.patch(s.root, s.rootInfo)
	d.readObjects()
	if d.Bad {
		return ErrDamaged
	}
	return d.err
}

// patch applies a patch to an addressable value.
func (d *decoder) patch(v reflect.Value, t *info) {
	if d.failed() || len(d.B) == 0 || d.B[0] < patchStruct {
		d.value(v, t)
		return
	}
	if t.class == cellClass {
		d.cell(v, t, d.patch)
		return
	}
	if d.shared[target(v)] { // the earlier incarnation could not tell yet
		skipPatch(&d.Reader)
		return
	}
	switch tag := d.Byte(); {
	case tag == patchStruct && t.class == structClass:
		d.patchMembers(v, t)
	case tag == patchTarget && t.class == pointerClass && !v.IsNil():
		d.patch(v.Elem(), t.elem)
	case tag == patchTyped && t.class == interfaceClass && !v.IsNil():
		d.patchDynamic(v)
	case tag == patchEntries && t.class == mapClass:
		d.patchEntries(v, t)
	case tag == patchItems && t.class == listClass:
		d.patchItems(v, t)
	case tag == patchAll && t.class == listClass:
		d.checkLength(v)
		d.value(v, t)
	case tag == patchAppend && t.class == listClass && t.Kind() == reflect.Slice:
		more := reflect.New(t.Type).Elem()
		d.value(more, t)
		v.Set(reflect.AppendSlice(resized(v, v.Len(), v.Cap()), more))
	default:
		d.fail(errMisfit)
	}
}

func (d *decoder) patchMembers(v reflect.Value, t *info) {
	names := d.shape()
	for i := d.Uvarint(); i > 0 && !d.failed(); i = d.Uvarint() {
		body := d.Bytes(d.LittleEndian(4))
		if d.Bad || i > uint64(len(names)) {
			d.Fail()
			return
		}
		rest := d.B
		d.at.push(names[i-1])
		if m := d.member(t, names, names[i-1]); m != nil {
			d.B = body
			d.patch(m.of(v), m.info)
		}
		d.at.pop()
		d.B = rest
	}
}

// member returns the field that takes a saved one; nil if its value is given up. Names are all fields that the struct
// had. A field that is gone is given up, unless the struct has gained one: then it may only have a new name.
func (d *decoder) member(t *info, names []string, name string) *member {
	if i := slices.IndexFunc(t.members, func(m member) bool { return m.name == name }); i >= 0 {
		if t.members[i].transient {
			return nil
		}
		d.checkSetting(name)
		return &t.members[i]
	}
	for _, m := range t.members {
		if !m.transient && !slices.Contains(names, m.name) {
			d.fail(fmt.Errorf("was saved and is gone, while the field %s is new", m.name))
		}
	}
	return nil
}

func (d *decoder) patchDynamic(v reflect.Value) {
	held := addressable(v.Elem())
	if name := d.shape(); len(name) == 0 || name[0] != nameOf(held.Type()) {
		d.fail(errMisfit)
		return
	}
	d.patch(held, d.info(held.Type()))
	v.Set(held)
}

func (d *decoder) patchEntries(v reflect.Value, t *info) {
	if v.IsNil() {
		v.Set(reflect.MakeMap(t.Type))
	}
	key, value := reflect.New(t.key.Type).Elem(), reflect.New(t.elem.Type).Elem()
	for change := d.Byte(); change != 0 && !d.failed(); change = d.Byte() {
		if !d.key(key, t) {
			return
		}
		value.SetZero()
		switch was := v.MapIndex(key); {
		case change == entryDelete:
			v.SetMapIndex(key, reflect.Value{})
			continue
		case change == entryPatch && was.IsValid():
			value.Set(was)
		case change == entryPatch && len(d.B) > 0 && d.B[0] >= patchStruct: // the program has given up the entry
			skipPatch(&d.Reader)
			continue
		}
		d.patch(value, t.elem)
		v.SetMapIndex(key, value)
	}
}

// checkLength reads the length that a list had after Prepare. It is a setting, such as the slots of a window, and
// the elements mean something else under another one.
func (d *decoder) checkLength(v reflect.Value) {
	if was := d.Uvarint(); was != uint64(v.Len()) {
		d.fail(fmt.Errorf("began with %d elements when it was saved, and begins with %d now", was, v.Len()))
	}
}

func (d *decoder) patchItems(v reflect.Value, t *info) {
	d.checkLength(v)
	was, now := v.Len(), d.Uvarint()
	switch {
	case d.failed():
		return
	case now > uint64(was+len(d.B)), now != uint64(was) && t.Kind() == reflect.Array:
		d.Fail()
		return
	case now != uint64(was):
		v.Set(resized(v, int(now), v.Cap()))
	}
	for i := d.Uvarint(); i > 0 && !d.failed(); i = d.Uvarint() {
		if i > now {
			d.Fail()
			return
		}
		d.patch(v.Index(int(i-1)), t.elem)
	}
	for i := was; i < v.Len(); i++ {
		d.value(v.Index(i), t.elem)
	}
}
