package operator

import (
	"errors"
	"fmt"
	"slices"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/codec/shape"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/stored/meaning"
	"github.com/askback/askback/internal/stored/rules"
)

// Outline returns the steps of an operator with so many tasks, as far as they are known without Prepare.
func (x *Instance) Outline(tasks int) (all []savepoint.Declared) {
	settings := x.op.Meaning().Steps
	for _, s := range x.steps {
		d := savepoint.Step{Name: s.Name, Role: s.role(), Tasks: tasks, Semantics: x.semantics, Meaning: s.Meaning}
		d.Position = s.Position
		if i := slices.IndexFunc(settings, func(m meaning.Step) bool { return m.Name == s.Name }); i >= 0 {
			d.Settings = settings[i]
		}
		_, copies := s.Source.(Copier)
		d.Cache = copies || d.Settings.Cache
		all = append(all, savepoint.Declared{Step: d, Unseen: true})
	}
	return all
}

// Declare returns the steps of a task that is prepared, for savepoint.Compare.
func (x *Instance) Declare() (all []savepoint.Declared, err error) {
	steps, err := x.Describe()
	for i, d := range steps {
		s := x.steps[i]
		all = append(all, savepoint.Declared{Step: d, Unseen: s.muted != nil, Ignored: s.muted != nil, Fit: func(table string, stored shape.Form, drops func(string) bool) *shape.Fit {
			for _, t := range x.imports(s) {
				if t.Name == table && t.Type != nil {
					return s.fit(&t, stored, drops)
				}
			}
			return nil
		}})
		if all[i].Clocks = s.Clocks; s.samplers != nil {
			all[i].Keys = s.judge
		}
	}
	return all, err
}

// Rehearse is Declare for an instance that will never run. It prepares the steps, but no reader and no writer. So of
// user code only the method Open of a processor is called. The caller closes the instance.
func (x *Instance) Rehearse(ctx bolt.Context) []savepoint.Declared {
	x.task, x.rules = ctx, rules.Latest
	errs := make([]error, len(x.steps))
	for i, s := range x.steps {
		errs[i] = x.rehearse(s)
	}
	all, err := x.Declare()
	if err != nil {
		all = x.Outline(ctx.Task().Parallel)
	}
	for i := range all {
		_, all[i].Unprepared = x.steps[i].Writer.(bolt.Preparer)
		all[i].Err = errors.Join(errs[i], err)
	}
	return all
}

func (x *Instance) rehearse(s *step) (err error) {
	if s.Prepare == nil || s.role() != "" {
		return nil
	}
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("panic: %v", r)
		}
	}()
	return x.prepare(s)
}

func (s *step) fit(t *Table, stored shape.Form, drops func(path string) bool) *shape.Fit {
	return stored.Fit(shape.Target{
		Type: t.Type, ShapeOf: codec.Shapes(stored.Encoding, t.Type),
		Conversions: s.Conversions, Drops: drops, Follows: t.Follows,
	})
}
