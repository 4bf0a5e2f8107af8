package operator

import (
	"fmt"
	"reflect"
	"slices"
	"unsafe"

	"github.com/askback/askback/internal/codec/shape"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/stored/meaning"
	"github.com/askback/askback/state"
)

// An importer reads the values of one table.
type importer struct {
	Table
	arrival
	step  *step
	form  *valueForm
	value reflect.Value // takes that of each entry in turn

	stored string // the form of the last entry
	reader func(src []byte, v unsafe.Pointer) error
}

// read returns the value of an entry, until the next call.
func (t *importer) read(e *Entry, choices *savepoint.Choices) (_ Ref, err error) {
	if t.reader == nil || e.Form != t.stored {
		if t.reader, err = t.readerOf(e.Form, choices); err != nil {
			return nil, err
		}
		t.stored = e.Form
	}
	t.value.SetZero()
	v := t.value.Addr().UnsafePointer()
	return Ref(v), t.reader(e.Value, v)
}

// readerOf returns the function that reads values of a form: that of a restore if the form is the table's own, or no shape.
func (t *importer) readerOf(text string, choices *savepoint.Choices) (func([]byte, unsafe.Pointer) error, error) {
	if stored, ok := shape.Parse(text); ok {
		s := savepoint.Step{Name: t.step.Name}
		if t.step.Combines {
			s.Settings.Kind = meaning.Combine
		}
		switch fit := t.step.fit(&t.Table, stored.Tagged(t.step.tags[t.Name]), choices.DropsField(&s, t.Name)); {
		case len(fit.Misfits) > 0:
			return nil, fmt.Errorf("%w: %v%s cannot take what is stored as %.200v", state.ErrKind, t.Type, fit.Misfits[0].Path, fit.Misfits[0].Was)
		case text != t.form.form || len(fit.Renamed) > 0:
			return fit.Read, nil
		}
	}
	if text == t.form.form {
		text = t.form.empty.ValueKind()
	}
	return func(src []byte, v unsafe.Pointer) error { return t.form.empty.ReadValue(text, src, v) }, nil
}

// An Absorber takes the values that were combined for a step, when the program combines no more.
type Absorber struct {
	States *Type
	Take   func(key []byte, at int64, state Ref) // is called after Part.Imported

	waiting []func()
}

// imports returns the tables that a step can import.
func (x *Instance) imports(s *step) []Table {
	all, a := x.tables(s), s.Absorber
	all = append(all, x.fieldsTable(s))
	if s.Leftover != nil {
		all = append(all, *s.Leftover)
	}
	if a == nil {
		return all
	}
	return append(all, Table{Name: savepoint.Combined, Scope: OfAny, Type: a.States.Type, Notes: 1, Import: func(key []byte, v Ref, notes []int64) {
		key, at, own := slices.Clone(key), notes[0], a.States.Make()
		a.States.Set(own, v)
		a.waiting = append(a.waiting, func() { a.Take(key, at, own) })
	}})
}

// absorb gives a step what has waited for its own state.
func (s *step) absorb() {
	if a := s.Absorber; a != nil {
		for _, take := range a.waiting {
			take()
		}
		a.waiting = nil
	}
}
