package operator

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/stored/meaning"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/tuple"
)

// Describe returns the steps of a task that is prepared, each after those that it reads.
func (x *Instance) Describe() (all []savepoint.Step, err error) {
	settings := x.op.Meaning().Steps
	for _, s := range x.steps {
		d := savepoint.Step{Name: s.Name, Role: s.role(), Tasks: x.task.Task().Parallel}
		if i := slices.IndexFunc(settings, func(m meaning.Step) bool { return m.Name == s.Name }); i >= 0 {
			d.Settings = settings[i]
		}
		for _, t := range x.tables(s) {
			form, err := t.form()
			if err != nil {
				return nil, fmt.Errorf("step %q: %s: %w", s.Name, t.Name, err)
			}
			table := savepoint.Table{Name: t.Name, Scope: t.Scope}
			if form != nil {
				table.Form = form.form
			}
			d.Tables = append(d.Tables, table)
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

// HasSink reports whether one of the steps has effects outside.
func (x *Instance) HasSink() bool {
	return slices.ContainsFunc(x.steps, func(s *step) bool { return s.Sink })
}

// Export yields the state of one of the operator's steps. It is called between calls, and changes no
// result. Yield may keep the entry.
func (x *Instance) Export(name string, yield func(Entry)) error {
	i := slices.IndexFunc(x.steps, func(s *step) bool { return s.Name == name })
	if i < 0 {
		return fmt.Errorf("operator %q has no step %q", x.steps[0].Name, name)
	}
	s, task := x.steps[i], x.task.Task()
	switch _, commits := s.User.(bolt.Committer); {
	case x.rules != rules.Latest:
		return fmt.Errorf("step %q has the state of an earlier release: drain the topology with this release first", name)
	case commits && s.carrier() == nil:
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
			if t.Scope == OfTask || t.Scope == OfKey && savepoint.Owner(e.Hash, task.Parallel) != int(task.Alias.Index) {
				e.Scope, e.Hash = OfTask, savepoint.TaskHash(task.Alias.Index, task.Parallel)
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

// tables returns those of a step. The first has the settings that the plan's version has too, since
// the others mean nothing without them. The last has what user code keeps by itself.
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
	return append(append(all, s.tables...), x.own(s)...)
}
