package operator

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/askback/askback/internal/codec/shape"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/stored/meaning"
)

// A described is what a snapshot tells of one step, so that a restore can check and convert what a
// start from a savepoint would. The plan's version covers the step's settings.
type described struct {
	Name    string            `json:"name"`
	Tables  []savepoint.Table `json:"tables"`
	Kinds   map[string]string `json:"kinds"` // by table, the name that its map stores with the values
	Meaning savepoint.Meaning `json:"meaning,omitzero"`
}

// describable reports whether a step may have values of the user's types in its state.
func describable(s meaning.Step) bool {
	return s.Kind != "" && s.Kind != meaning.Sink && s.Kind != meaning.AssignTime
}

// Description returns what a snapshot tells of the steps; nil if they keep no values.
func (x *Instance) Description() ([]byte, error) {
	kept := 1 // only samples change it
	for _, s := range x.steps {
		for _, p := range s.samplers {
			kept += len(p.fresh.Values)
		}
	}
	if kept == x.describedAt {
		return x.description, nil
	}
	steps, err := x.Describe()
	var all []described
	for i, d := range steps {
		d.Tables = slices.DeleteFunc(d.Tables, func(t savepoint.Table) bool { return t.Name == savepoint.Fields })
		if !describable(d.Settings) || len(d.Tables) == 0 {
			continue
		}
		kinds := map[string]string{}
		for _, t := range x.tables(x.steps[i]) {
			if t.Rows != nil {
				kinds[t.Name] = t.Rows.ValueKind()
			}
		}
		all = append(all, described{d.Name, d.Tables, kinds, d.Meaning})
	}
	if err == nil && all != nil {
		x.description, err = json.Marshal(all)
	}
	x.describedAt = kept
	return x.description, err
}

// Recall takes what the steps need of the description of their earlier state: the samples that
// still have their keys, and which stored field is which. It is called before the entries come.
func (x *Instance) Recall(was *savepoint.Manifest, choices *savepoint.Choices) {
	for _, s := range x.steps {
		for _, old := range was.Steps {
			if !choices.Inherits(s.Name, s.Combines, &old) {
				continue
			}
			if s.tags == nil {
				s.tags = map[string][]string{}
			}
			for _, t := range old.Tables {
				s.tags[t.Name] = t.Tags
			}
			otherKeys := func(of savepoint.Samples) bool { return s.judge(of) == savepoint.OtherKeys }
			s.rerouted = s.rerouted || len(old.Meaning.Regrouped(&s.Meaning)) > 0 || slices.ContainsFunc(old.Meaning.Samples, otherKeys)
			for _, p := range s.samplers {
				for _, samples := range old.Meaning.Samples {
					if samples.Port == p.Port {
						p.judge(samples, func(v Ref) { p.keep(&p.inherited, v) })
					}
				}
			}
		}
	}
}

// A Resumption is the restore of a snapshot that another program may have written.
type Resumption struct {
	Changes  savepoint.Changes
	Retyped  bool // some values have another form now
	Converts bool // some are converted while they are read

	undo, adapt []func()
}

// Resume compares the steps with a Description. Unless the changes hold a refusal, the maps then
// convert what they read, until Loaded. Keep is Choices.Keep. InFiles tells that the state is large.
func (x *Instance) Resume(description []byte, keep []string, inFiles bool) (*Resumption, error) {
	var all []described
	if err := json.Unmarshal(description, &all); err != nil {
		return nil, err
	}
	steps, err := x.Declare()
	if err != nil {
		return nil, err
	}
	r := new(Resumption)
	for _, d := range all {
		i := slices.IndexFunc(steps, func(s savepoint.Declared) bool { return s.Name == d.Name })
		if i < 0 {
			return nil, ErrSnapshot
		}
		s, old := x.steps[i], steps[i].Step
		old.Tables, old.Meaning = d.Tables, d.Meaning
		was, choices := &savepoint.Manifest{Steps: []savepoint.Step{old}}, savepoint.Choices{Keep: keep}
		changes := savepoint.CompareSome(was, steps, choices)
		if slices.ContainsFunc(changes, savepoint.Change.RefusesKeys) {
			s.disputed = d.Meaning.Samples
		}
		r.Changes = append(r.Changes, changes...)
		x.Recall(was, &choices)
		for _, t := range x.tables(s) {
			if s.rerouted && t.tracked() {
				r.adapt = append(r.adapt, t.Homes.Forget)
			}
			if stored := old.Table(t.Name); stored != nil {
				r.Retyped = r.Retyped || stored.Form != steps[i].Table(t.Name).Form
				r.convert(s, &t, stored, d.Kinds[t.Name], inFiles)
			} else if old.Settings.Kind == meaning.Process { // a State may have gained an expiry
				r.adapt = append(r.adapt, s.Imported)
			}
		}
	}
	for i, c := range r.Changes {
		if c.Action == savepoint.Removed { // a restore cannot leave a map out
			r.Changes[i].Action, r.Changes[i].Detail = savepoint.Refused, "to remove the expiry of a State needs a savepoint"
		}
	}
	for _, s := range x.steps {
		for _, t := range x.tables(s) { // which has begun their tracking
			if t.Homes != nil {
				t.Homes.Caller().Restoring()
				r.undo = append(r.undo, t.Homes.Caller().Restored)
			}
		}
	}
	return r, nil
}

// convert has the map of a table read the stored values by a shape.Fit, where it would not do the
// same by itself. It does know added and reordered fields, and integers of another width.
func (r *Resumption) convert(s *step, t *Table, stored *savepoint.Table, kind string, inFiles bool) {
	form, ok := shape.Parse(stored.Form)
	if !ok || t.Type == nil {
		return
	}
	fit := s.fit(t, form.Tagged(stored.Tags), func(string) bool { return false })
	needed := len(fit.Converted)+len(fit.Renamed) > 0
	switch {
	case len(fit.Misfits) > 0, !needed && (inFiles || len(fit.Widened)+len(fit.Narrowed) == 0):
	case t.Rows != nil && t.Rows.Converts(t.Type):
		r.Converts, r.undo = true, append(r.undo, t.Rows.Convert(kind, fit.Read))
	case needed:
		r.Changes = append(r.Changes, savepoint.Change{Step: s.Name, Action: savepoint.Refused,
			Detail: fmt.Sprintf("the values of %q must be converted, which for sessions, Combine and state on disk needs a savepoint", t.Name)})
	}
}

// Loaded is called when the keyed state is read.
func (r *Resumption) Loaded() {
	for _, undo := range r.undo {
		undo()
	}
	for _, adapt := range r.adapt {
		adapt()
	}
}
