package shape

import (
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"unsafe"
)

// A Conversion is a function of the user's from one type to another.
type Conversion struct {
	Old, New reflect.Type
	Do       func(from, to unsafe.Pointer) error
}

// A Target is what stored values are to be read into.
type Target struct {
	Type        reflect.Type
	ShapeOf     func(reflect.Type) *Shape // as the encoding of the stored values sees a type
	Conversions []Conversion
	Drops       func(path string) bool // reports whether the user gives up a field that cannot be kept
	// Follows tells that the values follow a table elsewhere, whose columns come to allow NULL or are dropped.
	// A part may then become a pointer or cease to be one, and a field may go unless another has come.
	Follows bool
}

// A Fit tells what becomes of the values of a form in a target. Paths are the names of fields as users know them,
// such as ".Order.Price"; "" is the whole value.
type Fit struct {
	Added, Dropped []string    // paths
	Widened        []Misfit    // numbers that fit all the same
	Narrowed       []Misfit    // numbers that fit if their values do, as after the rollback of a widening
	Renamed        [][2]string // the old and new paths of fields that only their stored tags identify
	Converted      []Conversion
	Followed       bool     // some part fits only by Target.Follows
	Misfits        []Misfit // if there are any, no value can be read

	form Form
	set  setter
}

// A Misfit is a part of the stored values that has no place.
type Misfit struct {
	Path      string
	Was, Now  *Shape      // Now is nil if the field is gone
	Alike     *Conversion // would apply to its own results, since Was is the shape of both its types
	Droppable bool
}

// A setter sets the zero value at p to a decoded one.
type setter func(v any, p unsafe.Pointer) error

// Fit matches the form to a target. Without a conversion only those changes fit that lose nothing.
func (f Form) Fit(to Target) *Fit {
	fit := &Fit{form: f}
	fit.set = matcher{Target: to, fit: fit}.match(f.Shape, to.ShapeOf(to.Type), "")
	gone := func(path string) bool {
		return slices.ContainsFunc(fit.Misfits, func(m Misfit) bool { return m.Path == path && m.Now == nil })
	}
	if !to.Follows || len(fit.Misfits) == 0 || len(fit.Added) > 0 { // a new field may be an old one, renamed
		return fit
	}
	without, drops := &Fit{form: f, Followed: true}, to.Drops
	to.Drops = func(path string) bool { return gone(path) || drops(path) }
	without.set = matcher{Target: to, fit: without}.match(f.Shape, to.ShapeOf(to.Type), "")
	return without
}

// Read reads a stored value into the zero value at p, and shares nothing with src.
func (f *Fit) Read(src []byte, p unsafe.Pointer) error {
	v, err := f.form.decode(src)
	if err != nil {
		return err
	}
	return f.set(v, p)
}

type matcher struct {
	Target
	fit   *Fit
	inKey bool // of a map: without one of their fields, keys would fall together
	toOld bool // the values are read for a conversion, whose Old may be the user's copy of a struct of ours
}

func (m matcher) match(was, now *Shape, path string) setter {
	if set := m.convert(was, now, path, len(m.Conversions)); set != nil {
		return set
	}
	t := now.Type
	switch a, b := numbers[was.Kind], numbers[now.Kind]; {
	case a.within(b):
		if a != b {
			m.fit.Widened = append(m.fit.Widened, Misfit{Path: path, Was: was, Now: now})
		}
		return setLeaf(t)
	case b.within(a):
		m.fit.Narrowed = append(m.fit.Narrowed, Misfit{Path: path, Was: was, Now: now})
		return setNarrowed(t, path)
	case m.Follows && !m.inKey && now.Kind == Pointer && was.Kind != Pointer && !m.Drops(path):
		m.fit.Followed = true
		m.fit.Widened = append(m.fit.Widened, Misfit{Path: path, Was: was, Now: now})
		return setBehindPointer(t, m.match(was, now.Elem, path))
	case m.Follows && !m.inKey && was.Kind == Pointer && now.Kind != Pointer:
		m.fit.Followed = true
		m.fit.Narrowed = append(m.fit.Narrowed, Misfit{Path: path, Was: was, Now: now})
		return setUnlessNil(t, path, m.match(was.Elem, now, path))
	case was.Kind != now.Kind || was.Len != now.Len || !m.toOld && !slices.Equal(ours(was), ours(now)):
		m.misfit(Misfit{Path: path, Was: was, Now: now})
		return nil
	case was.Kind == Struct:
		return m.matchStruct(was, now, path)
	case was.Kind == List || was.Kind == Array:
		return setElements(t, m.match(was.Elem, now.Elem, path))
	case was.Kind == Map:
		ofKey := m
		ofKey.inKey = true
		return setMap(t, ofKey.match(was.Key, now.Key, path), m.match(was.Elem, now.Elem, path))
	case was.Kind == Pointer:
		return setPointer(t, m.match(was.Elem, now.Elem, path))
	case was.Kind.opaque():
		return func(v any, p unsafe.Pointer) error { return now.Read(v.(raw), p) }
	}
	return setLeaf(t)
}

// within reports whether b holds all numbers of a.
func (a number) within(b number) bool {
	return a.class != 0 && (a.class == b.class && a.bits <= b.bits || a.class == 'u' && b.class == 'i' && a.bits < b.bits)
}

func (m matcher) misfit(f Misfit) {
	f.Droppable = f.Path != "" && !m.inKey
	m.fit.Misfits = append(m.fit.Misfits, f)
}

// ours returns the names of the fields that are ours. If they differ, the step has another aggregation.
func ours(s *Shape) (names []string) {
	for _, f := range s.Fields {
		if f.Ours {
			names = append(names, f.Name)
		}
	}
	return names
}

// convert returns the setter of a chain of at most so many conversions from what is stored; nil if there is none.
func (m matcher) convert(was, now *Shape, path string, most int) setter {
	for _, c := range m.Conversions {
		move, reaches := m.reach(c.New, now)
		if !reaches || most == 0 {
			continue
		}
		var set setter
		switch old, same := m.ShapeOf(c.Old), was.Equal(now) && slices.Equal(ours(was), ours(now)); {
		case was.Equal(old):
			if same {
				m.misfit(Misfit{Path: path, Was: was, Now: now, Alike: &c})
			}
			set = matcher{Target: Target{Drops: m.Drops}, fit: m.fit, inKey: m.inKey, toOld: true}.match(was, old, path)
		case !same:
			set = m.convert(was, old, path, most-1)
		}
		if set != nil {
			m.fit.Converted = append(m.fit.Converted, c)
			return c.movedBy(move, now.Type).after(set)
		}
	}
	return nil
}

// after returns the setter that converts what another one has read.
func (c Conversion) after(read setter) setter {
	return func(v any, p unsafe.Pointer) (err error) {
		old := reflect.New(c.Old).UnsafePointer()
		if err := read(v, old); err != nil {
			return err
		}
		defer func() {
			if r := recover(); r != nil {
				err = fmt.Errorf("panic: %v", r)
			}
			if err != nil {
				err = fmt.Errorf("convert %v to %v: %w", c.Old, c.New, err)
			}
		}()
		return c.Do(old, p)
	}
}

func (m matcher) matchStruct(was, now *Shape, path string) setter {
	sets, offsets := make([]setter, len(was.Fields)), make([]uintptr, len(was.Fields))
	byName, named := places(was, now, false)
	place, tagged := places(was, now, true)
	if tagged < named { // the tags were removed or changed, and the names have stayed
		place = byName
	}
	for i, f := range was.Fields {
		at, before := path+"."+f.Name, *m.fit
		if f.Ours {
			at = path
		}
		if j := place[i]; j >= 0 {
			if j != byName[i] {
				m.fit.Renamed = append(m.fit.Renamed, [2]string{at, path + "." + now.Fields[j].Name})
			}
			sets[i], offsets[i] = m.match(f.Shape, now.Fields[j].Shape, at), now.Fields[j].Offset
		} else if f.Name != "_" {
			m.misfit(Misfit{Path: at, Was: f.Shape})
		}
		if len(m.fit.Misfits)+len(m.fit.Narrowed) > len(before.Misfits)+len(before.Narrowed) && !f.Ours && !m.inKey && m.Drops(at) {
			*m.fit, sets[i] = before, nil
			m.fit.Dropped = append(m.fit.Dropped, at)
		}
	}
	for j, f := range now.Fields {
		if !slices.Contains(place, j) && f.Name != "_" {
			m.fit.Added = append(m.fit.Added, path+"."+f.Name)
		}
	}
	return func(v any, p unsafe.Pointer) error {
		for i, part := range v.([]any) {
			if sets[i] == nil {
				continue
			}
			if err := sets[i](part, unsafe.Add(p, offsets[i])); err != nil {
				return err
			}
		}
		return nil
	}
}

// setNarrowed returns the setter that fails for a number which t cannot hold.
func setNarrowed(t reflect.Type, path string) setter {
	return func(v any, p unsafe.Pointer) error {
		if v == nil {
			return nil
		}
		was := reflect.ValueOf(v)
		now := was.Convert(t)
		if !now.Convert(was.Type()).Equal(was) && !(was.CanFloat() && math.IsNaN(was.Float())) {
			return fmt.Errorf("the stored value%s is %v, which does not fit %v: keep the wider type, or convert it with stream.Convert", path, v, t)
		}
		reflect.NewAt(t, p).Elem().Set(now)
		return nil
	}
}

func setLeaf(t reflect.Type) setter {
	return func(v any, p unsafe.Pointer) error {
		switch to := reflect.NewAt(t, p).Elem(); v := v.(type) {
		case []byte:
			to.SetBytes(v)
		case nil:
		default:
			to.Set(reflect.ValueOf(v).Convert(t))
		}
		return nil
	}
}

func setElements(t reflect.Type, elem setter) setter {
	size := t.Elem().Size()
	return func(v any, p unsafe.Pointer) error {
		parts, some := v.([]any)
		if some && t.Kind() == reflect.Slice {
			s := reflect.MakeSlice(t, len(parts), len(parts))
			reflect.NewAt(t, p).Elem().Set(s)
			p = s.UnsafePointer()
		}
		for i, part := range parts {
			if err := elem(part, unsafe.Add(p, uintptr(i)*size)); err != nil {
				return err
			}
		}
		return nil
	}
}

func setMap(t reflect.Type, key, elem setter) setter {
	return func(v any, p unsafe.Pointer) error {
		parts, some := v.([]any)
		if !some {
			return nil
		}
		all := reflect.MakeMapWithSize(t, len(parts)/2)
		reflect.NewAt(t, p).Elem().Set(all)
		for pair := range slices.Chunk(parts, 2) {
			k, e := reflect.New(t.Key()), reflect.New(t.Elem())
			if err := errors.Join(key(pair[0], k.UnsafePointer()), elem(pair[1], e.UnsafePointer())); err != nil {
				return err
			}
			if all.MapIndex(k.Elem()).IsValid() {
				return fmt.Errorf("two keys of a %v have become one: convert the whole map", t)
			}
			all.SetMapIndex(k.Elem(), e.Elem())
		}
		return nil
	}
}

func setPointer(t reflect.Type, elem setter) setter {
	set := setBehindPointer(t, elem)
	return func(v any, p unsafe.Pointer) error {
		if v == nil {
			return nil
		}
		return set(v, p)
	}
}

func setBehindPointer(t reflect.Type, elem setter) setter {
	return func(v any, p unsafe.Pointer) error {
		at := reflect.New(t.Elem()).UnsafePointer()
		*(*unsafe.Pointer)(p) = at
		return elem(v, at)
	}
}

// setUnlessNil returns the setter of a t from what a pointer has pointed to.
func setUnlessNil(t reflect.Type, path string, elem setter) setter {
	return func(v any, p unsafe.Pointer) error {
		if v == nil {
			return fmt.Errorf("the stored value%s is nil, which does not fit %v: "+
				"keep the pointer, or convert it with stream.Convert", path, t)
		}
		return elem(v, p)
	}
}
