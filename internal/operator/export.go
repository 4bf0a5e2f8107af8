package operator

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/savepoint"
)

// Describe returns the steps of a task that is prepared, each after those that it reads.
func (x *Instance) Describe() (all []savepoint.Step, err error) {
	for i, outline := range x.Outline(x.task.Task().Parallel) {
		s, d := x.steps[i], outline.Step
		tables := x.tables(s)
		for k, t := range append(tables, s.views...) {
			form, err := t.form()
			if err != nil {
				return nil, fmt.Errorf("step %q: %s: %w", s.Name, t.Name, err)
			}
			table := savepoint.Table{Name: t.Name, Scope: t.Scope, Identity: t.Identity, Key: t.Key, Timers: t.Timers}
			table.Use = t.uses()
			if t.Name == savepoint.Fields {
				table.Fields = s.fields.Names
			}
			if form != nil {
				table.Form, table.Tags = form.form, form.tags
			}
			if k < len(tables) {
				d.Tables = append(d.Tables, table)
			} else {
				d.Views = append(d.Views, table)
			}
		}
		s.describeSink(&d)
		if len(d.Tables) > 0 {
			d.Meaning.Samples = s.samples()
		}
		all = append(all, d)
	}
	return all, nil
}

func (s *step) role() savepoint.Role {
	switch {
	case s.Source != nil:
		return savepoint.Source
	case s.Sink:
		return savepoint.Sink
	}
	return ""
}

// Finishes reports whether a step may emit when its input ends.
func (x *Instance) Finishes(name string) bool {
	return slices.ContainsFunc(x.steps, func(s *step) bool {
		_, own := s.User.(bolt.Finisher)
		return s.Name == name && (own || s.Finish != nil)
	})
}

// HasSink reports whether one of the steps has effects outside.
func (x *Instance) HasSink() bool {
	return slices.ContainsFunc(x.steps, func(s *step) bool { return s.Sink })
}

// WritesAtOnce reports whether a step is a sink whose effects do not wait for a snapshot.
func (x *Instance) WritesAtOnce() bool {
	return slices.ContainsFunc(x.steps, func(s *step) bool {
		if !s.Sink {
			return false
		}
		_, commits := s.User.(bolt.Committer)
		return !commits
	})
}

// Export yields the state of one of the operator's steps. It is called between calls, and changes no
// result. Yield may keep the entry.
func (x *Instance) Export(name string, yield func(Entry)) error {
	s, err := x.readable(name)
	if err != nil {
		return err
	}
	for _, t := range x.tables(s) {
		if err := x.outlet(s, t, func(e *Entry) { yield(e.Clone()) }).all(); err != nil {
			return err
		}
	}
	return nil
}

// readable returns the step of a name, if its tables hold its state.
func (x *Instance) readable(name string) (*step, error) {
	i := slices.IndexFunc(x.steps, func(s *step) bool { return s.Name == name })
	switch {
	case i < 0:
		return nil, fmt.Errorf("operator %q has no step %q", x.steps[0].Name, name)
	case !x.rules.HasSavepoints():
		return nil, fmt.Errorf("step %q has state in an earlier format: drain the topology first", name)
	}
	return x.steps[i], nil
}

// An outlet makes the entries of a table, one at a time in the same memory.
type outlet struct {
	Table
	x           *Instance
	yield       func(*Entry)
	values      *valueForm // has their encoding; nil if there are none
	task, tasks int
	entry       Entry
	home        keyed.Home // of the next entry
	notes       []int64
	err         error
}

func (x *Instance) outlet(s *step, t Table, yield func(*Entry)) *outlet {
	x.err, x.exported = nil, true
	o := &outlet{Table: t, x: x, yield: yield, entry: Entry{Step: s.Name, Table: t.Name}, notes: make([]int64, t.Notes)}
	o.task, o.tasks = Host{x, s}.Place()
	if o.values, o.err = t.form(); o.values != nil {
		o.entry.Form = o.values.form
	}
	if t.first != nil {
		t.first()
	}
	o.err = cmp.Or(o.err, x.err)
	return o
}

// put yields an entry. V is nil for one that is gone.
func (o *outlet) put(key []byte, v Ref, notes ...int64) {
	e := &o.entry
	e.Key, e.Notes, e.Value = key, notes, e.Value[:0]
	o.place(e)
	if o.values != nil && o.err == nil && !e.Gone {
		e.Value, o.err = o.values.empty.WriteValue(e.Value, pointer(v))
	}
	if o.err == nil {
		o.yield(e)
	}
}

func (o *outlet) row(r Row) {
	o.home = o.homeOf(r)
	if o.Each != nil {
		o.Each(r, o.put)
		return
	}
	key, v := o.Split(r, o.notes)
	if v != nil || o.values == nil {
		o.put(key, v, o.notes...)
	}
}

// all yields all entries.
func (o *outlet) all() error {
	switch {
	case o.err != nil:
	case o.Rows == nil:
		o.Export(o.put)
		o.err = cmp.Or(o.err, o.x.err)
	default:
		for r := o.Rows.From(0); r.Value != nil && o.err == nil; r = o.Rows.From(r.Number + 1) {
			o.row(r)
		}
		o.listBulk(0, math.MaxInt)
	}
	return o.failure()
}

func (o *outlet) failure() error {
	if o.err != nil {
		return fmt.Errorf("step %q: %s: %w", o.entry.Step, o.Name, o.err)
	}
	return nil
}

// tables returns those of a step. The last have what user code keeps by itself.
func (x *Instance) tables(s *step) []Table {
	all := slices.Concat(s.tables, x.own(s))
	for i, t := range all {
		if t.Homes != nil {
			t.Homes.Caller().Restored()
		}
		if t.strays() {
			all[i].Scope = OfTask
		}
	}
	return all
}
