package operator

import (
	"reflect"

	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/state"
)

// An Entry is one item of a step's exported state, and its Scope tells which tasks import it.
type (
	Entry = savepoint.Entry
	Scope = savepoint.Scope
)

// The scopes.
const (
	OfKey  = savepoint.OfKey
	OfStep = savepoint.OfStep
	OfAny  = savepoint.OfAny
	OfTask = savepoint.OfTask
)

// A Table is one part of a step's state, as the step exports and imports it.
type Table struct {
	Name  string
	Scope Scope
	Type  reflect.Type // of the values; nil if there are none
	Notes int          // how many an entry has

	// Export yields the entries. Importing them in that order restores the order of the state.
	Export func(yield func(key []byte, v Ref, notes ...int64))
	// Import adds an entry to the keyed state. The step builds its indexes as after a restore.
	Import func(key []byte, v Ref, notes []int64)
}

// ByKey returns the table of a map whose keys are those that the step's values are routed by.
func ByKey[V any](name string, m *state.Map[string, V]) Table {
	return Table{Name: name, Type: reflect.TypeFor[V](),
		Export: func(yield func([]byte, Ref, ...int64)) {
			for n, key, v := m.From(0); v != nil; n, key, v = m.From(n + 1) {
				yield([]byte(key), RefTo(v))
			}
		},
		Import: func(key []byte, v Ref, _ []int64) { *m.At(key) = *As[V](v) },
	}
}

// ByKey is the function ByKey for a Map.
func (m *Map) ByKey(name string) Table {
	t := ByKey(name, m.Map)
	t.Type, t.Import = m.typ, func(key []byte, v Ref, _ []int64) { reflected(m.typ, m.At(key)).Set(reflected(m.typ, v)) }
	return t
}

// After returns the table with a function that runs before each export.
func (t Table) After(first func()) Table {
	export := t.Export
	t.Export = func(yield func([]byte, Ref, ...int64)) {
		first()
		export(yield)
	}
	return t
}

// Number returns the table of a number that each task of a step has. Take gets those of all tasks.
func Number(name string, get func() int64, take func(int64)) Table {
	return Table{Name: name, Scope: OfStep, Notes: 1,
		Export: func(yield func([]byte, Ref, ...int64)) { yield(nil, nil, get()) },
		Import: func(_ []byte, _ Ref, notes []int64) { take(notes[0]) },
	}
}

// Greatest returns the table of a map of numbers that each task of a step has. A task imports the
// greatest of each: a task that CloseIdle or its clock has moved further has closed what was before.
// But "late" is a count, and one task gets the sum.
func (h Host) Greatest(name string, m *state.Map[string, int64]) Table {
	return Table{Name: name, Scope: OfStep, Notes: 1,
		Export: func(yield func([]byte, Ref, ...int64)) {
			for key, n := range m.All() {
				yield([]byte(key), nil, n)
			}
		},
		Import: func(key []byte, _ Ref, notes []int64) {
			switch was, ok := m.Peek(key); {
			case string(key) != "late":
				if !ok || notes[0] > was {
					*m.At(key) = notes[0]
				}
			case h.x.task.Task().Alias.Index == 0:
				*m.At(key) += notes[0]
			}
		},
	}
}

// Flag returns a truth value as a note.
func Flag(b bool) int64 {
	if b {
		return 1
	}
	return 0
}

// form returns an empty map that has the encoding of the table's values; nil if it has none.
func (t *Table) form() (*Map, error) {
	if t.Type == nil {
		return nil, nil
	}
	return OpenMap(state.NewStore(), "form", t.Type)
}
