package operator

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"math/bits"
	"reflect"
	"slices"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/stored/meaning"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/state"
	"github.com/askback/askback/tuple"
)

// An Entry is one item of a step's state, in a form that does not depend on the task that has it:
// it has no slots and no entry numbers.
type Entry struct {
	Step  string
	Table string // which part of the step's state it belongs to
	Scope Scope
	Hash  uint64  // by which the values of the key are routed
	Key   []byte  // as KeyBy encodes it
	Notes []int64 // what the step keeps beside the value: times and flags
	Value []byte  // as a snapshot encodes it; empty if the table has no values
	Form  string  // the name that a snapshot stores with such values: it tells a changed type how to read them
}

// A Scope tells which tasks import an entry.
type Scope uint8

const (
	// OfKey is for the task that gets the values of the key.
	OfKey Scope = iota
	// OfStep is for every task, such as event time. A task merges those of all that have exported.
	OfStep
	// OfAny is for one task, whichever. That of the key is taken.
	OfAny
	// OfTask cannot be divided by key. Hash is the index of its task, plus 2³² times their number.
	OfTask
)

// For reports whether task i of n imports the entry. It fails for one that n tasks cannot have.
func (e *Entry) For(i, n int) (bool, error) {
	switch {
	case e.Scope == OfKey || e.Scope == OfAny:
		return owner(e.Hash, n) == i, nil
	case e.Scope == OfTask && int(e.Hash>>32) != n:
		return false, fmt.Errorf("step %q: %s is not divided by the keys of the step's inputs: give the step as many tasks as before (%d)", e.Step, e.Table, e.Hash>>32)
	}
	return e.Scope == OfStep || int(uint32(e.Hash)) == i, nil
}

// owner returns the task of a hash, as topology.Router does.
func owner(hash uint64, tasks int) int {
	task, _ := bits.Mul64(hash, uint64(tasks))
	return int(task)
}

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

// Export yields the state of one of the operator's steps. It is called between calls, and changes no
// result. The position of a source is no part of it. Yield may keep the entry.
func (x *Instance) Export(name string, yield func(Entry)) error {
	i := slices.IndexFunc(x.steps, func(s *step) bool { return s.Name == name })
	if i < 0 {
		return fmt.Errorf("operator %q has no step %q", x.steps[0].Name, name)
	}
	s, task := x.steps[i], x.task.Task()
	switch _, commits := s.User.(bolt.Committer); {
	case x.rules != rules.Latest:
		return fmt.Errorf("step %q has the state of an earlier release: drain the topology with this release first", name)
	case commits:
		return fmt.Errorf("step %q cannot export its state: its snapshot holds effects that only its own task can commit", name)
	case s.raw:
		return fmt.Errorf("step %q cannot export its state: it uses package state: keep its state in a stream.State, or in a snapshot", name)
	}
	x.err, x.exported = nil, true
	for _, t := range x.tables(s) {
		form, err := t.form()
		t.Export(func(key []byte, v Ref, notes ...int64) {
			e := Entry{Step: name, Table: t.Name, Scope: t.Scope, Hash: tuple.Hash(key), Key: slices.Clone(key), Notes: slices.Clone(notes)}
			// A key that is not routed here shows that the state goes by other keys than the input.
			if t.Scope == OfTask || t.Scope == OfKey && owner(e.Hash, task.Parallel) != int(task.Alias.Index) {
				e.Scope, e.Hash = OfTask, uint64(task.Parallel)<<32|uint64(task.Alias.Index)
			}
			if form != nil && err == nil {
				e.Form = form.form
				e.Value, err = form.write(nil, pointer(v))
			}
			if err == nil {
				yield(e)
			}
		})
		if err = cmp.Or(err, x.err); err != nil {
			return fmt.Errorf("step %q: %s: %w", name, t.Name, err)
		}
	}
	return nil
}

// Import gives a task that is prepared, and has no state, its share of what all tasks of the same
// steps have exported. It passes over the entries of other tasks and of other operators' steps. It
// may emit, as a call of the task does.
func (x *Instance) Import(ctx context.Context, entries iter.Seq[Entry], out tuple.Emitter) error {
	switch {
	case x.rules != rules.Latest:
		return fmt.Errorf("operator %q has the log of an earlier release: import into a new one", x.steps[0].Name)
	case x.ctx != nil || x.exported || x.task.State().Len() > 0: // its indexes would not know the entries
		return fmt.Errorf("operator %q has begun, or has state: import right after it is prepared", x.steps[0].Name)
	}
	x.begin(ctx, out)
	type importer struct {
		Table
		form *Map
	}
	steps := make(map[string]map[string]importer)
	for _, s := range x.steps {
		steps[s.Name] = make(map[string]importer)
		for _, t := range x.tables(s) {
			form, err := t.form()
			if err != nil {
				return fmt.Errorf("step %q: %s: %w", s.Name, t.Name, err)
			}
			steps[s.Name][t.Name] = importer{t, form}
		}
	}
	task := x.task.Task()
	for e := range entries {
		if steps[e.Step] == nil {
			continue
		}
		t := steps[e.Step][e.Table]
		if t.Import == nil || len(e.Notes) != t.Notes {
			return fmt.Errorf("step %q has no place for its exported %s: declare it as it was", e.Step, e.Table)
		}
		if own, err := e.For(int(task.Alias.Index), task.Parallel); err != nil {
			return err
		} else if !own {
			continue
		}
		var v Ref
		if t.form != nil {
			v = Ref(reflect.New(t.Type).UnsafePointer())
			if err := t.form.read(e.Form, e.Value, pointer(v)); err != nil {
				return fmt.Errorf("step %q: %s: %w", e.Step, e.Table, err)
			}
		}
		if t.Import(e.Key, v, e.Notes); x.err != nil {
			return x.err
		}
	}
	for _, s := range x.steps {
		if s.Imported != nil && x.err == nil {
			s.Imported()
		}
	}
	return x.err
}

// form returns an empty map that has the encoding of the table's values; nil if it has none.
func (t *Table) form() (*Map, error) {
	if t.Type == nil {
		return nil, nil
	}
	return OpenMap(state.NewStore(), "form", t.Type)
}

// tables returns those of a step. The first has the settings that the plan's version has too, since
// the others mean nothing without them. The snapshot of a user's processor or writer is the last.
func (x *Instance) tables(s *step) (all []Table) {
	steps := x.op.Meaning().Steps
	if i := slices.IndexFunc(steps, func(m meaning.Step) bool { return m.Name == s.Name }); i >= 0 {
		settings := fmt.Sprintf("%+v", steps[i])
		all = append(all, Table{Name: "step.settings", Scope: OfStep,
			Export: func(yield func([]byte, Ref, ...int64)) { yield([]byte(settings), nil) },
			Import: func(was []byte, _ Ref, _ []int64) {
				if string(was) != settings {
					x.setErr(fmt.Errorf("step %q was exported with other settings: declare it as it was, %s", s.Name, was))
				}
			},
		})
	}
	all = append(all, s.tables...)
	if own, saves := s.User.(bolt.Snapshotter); saves {
		t := Table{Name: "Snapshot()", Scope: OfTask, Type: bytesType} // no state can have that name
		t.Export = func(yield func([]byte, Ref, ...int64)) {
			data, err := own.Snapshot()
			if x.setErr(err); err == nil {
				yield(nil, RefTo(&data))
			}
		}
		t.Import = func(_ []byte, v Ref, _ []int64) { x.setErr(own.Restore(*As[[]byte](v))) }
		all = append(all, t)
	}
	return all
}
