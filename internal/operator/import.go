package operator

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"reflect"
	"slices"

	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/tuple"
)

// Import gives a task that is prepared, and has no state, its share of what all tasks of the same
// steps have exported. It passes over the entries of other tasks and of other operators' steps. It
// may emit, as a call of the task does. It keeps nothing of an entry. Whether the entries mean to its
// steps what they meant is for savepoint.Compare to tell.
func (x *Instance) Import(ctx context.Context, entries iter.Seq[Entry], choices savepoint.Choices, out tuple.Emitter) error {
	switch {
	case !x.rules.HasSavepoints():
		return fmt.Errorf("operator %q has a log in an earlier format: import into a new one", x.steps[0].Name)
	case x.ctx != nil || x.exported || x.hasEntries(): // its indexes would not know the entries
		return fmt.Errorf("operator %q has begun, or has state: import right after it is prepared", x.steps[0].Name)
	}
	x.begin(ctx, out)
	x.choices = choices
	steps := make(map[string]map[string]*importer)
	for _, s := range x.steps {
		if s.muted != nil {
			continue
		}
		if s.index != nil {
			s.index.Import()
		}
		steps[s.Name] = make(map[string]*importer)
		for _, t := range x.imports(s) {
			form, err := t.form()
			if err != nil && s.Leftover != nil && t.Name == s.Leftover.Name { // no such values were ever held
				continue
			}
			if err != nil {
				return fmt.Errorf("step %q: %s: %w", s.Name, t.Name, err)
			}
			in := &importer{Table: t, step: s, form: form}
			if form != nil {
				in.value = reflect.New(t.Type).Elem()
			}
			steps[s.Name][t.Name] = in
		}
	}
	task := x.task.Task()
	var t *importer // of the entry before: most have the same
	var step string
	for e := range entries {
		if t == nil || e.Table != t.Name || e.Step != step {
			if steps[e.Step] == nil {
				continue
			}
			step, t = e.Step, steps[e.Step][e.Table]
		}
		if t == nil || len(e.Notes) != t.Notes || e.Gone && t.Remove == nil {
			return fmt.Errorf("step %q has no place for its exported %s: declare it as it was", e.Step, e.Table)
		}
		t.see(&e, task.Parallel)
		if own, err := e.For(int(task.Alias.Index), task.Parallel); err != nil {
			return err
		} else if !own {
			continue
		}
		switch t.enter(&e); {
		case e.Gone:
			t.Remove(e.Key, e.Notes)
		case t.form == nil:
			t.Import(e.Key, nil, e.Notes)
		default:
			v, err := t.read(&e, &choices)
			if err != nil {
				return fmt.Errorf("step %q: %s: %w", e.Step, e.Table, err)
			}
			t.Import(e.Key, v, e.Notes)
		}
		if x.setErr(t.leave(&e)); x.err != nil {
			return x.err
		}
	}
	if err := context.Cause(ctx); err != nil { // the entries have broken off
		return err
	}
	for _, s := range x.steps {
		for _, name := range slices.Sorted(maps.Keys(steps[s.Name])) {
			x.setErr(steps[s.Name][name].end())
		}
		for _, t := range s.tables {
			if t.Done != nil {
				t.Done()
			}
		}
	}
	for _, s := range x.steps {
		if x.err == nil {
			x.enter(s)
		}
		if s.Imported != nil && x.err == nil {
			s.Imported()
		}
		if x.err == nil {
			s.absorb()
		}
	}
	return x.err
}
