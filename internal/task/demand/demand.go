// Package demand tells the tasks of tables which of them wait for the end of a round.
//
// A watermark closes each round, and passes through every step of every view. Most rounds change few
// views, and to wake a task costs far more than the watermark does. So a frame that has only such
// watermarks rests in its sender, until a task behind it gets a change (docs/design/tables.md).
//
// This decides only when frames are sealed. Their items, and so all state and results, stay the same.
package demand

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/askback/askback/internal/stored/meaning"
	"github.com/askback/askback/topology"
)

// warm is for how much of the rounds' time a task is taken to wait after a change. It spares a view
// that changes often the waking of its senders.
const warm = int64(time.Second)

// A Demand is that of all tasks of a plan, which run in one process. Any goroutine may call its methods.
type Demand struct {
	tasks []task // by number
}

type task struct {
	rests bool         // watermarks on their way to it may
	until atomic.Int64 // it waits for the rounds up to this stamp
	wake  atomic.Value // a func()
}

// Steps are those with state of each operator.
type Steps map[*topology.Operator][]meaning.Step

// Of returns the demand of a plan; nil if no watermark of it may rest.
func Of(plan *topology.Plan, steps Steps) *Demand {
	d := &Demand{tasks: make([]task, len(plan.Tasks))}
	known, some := map[*topology.Operator]bool{}, false
	for i, t := range plan.Tasks {
		d.tasks[i].rests = steps.rests(t.Operator, known)
		some = some || d.tasks[i].rests
	}
	if !some {
		return nil
	}
	return d
}

// rests reports whether an operator, and all behind it, have nothing to do at a round without changes.
func (s Steps) rests(o *topology.Operator, known map[*topology.Operator]bool) bool {
	if all, is := known[o]; is {
		return all
	}
	known[o] = false
	all := s.hasRows(o) || s.takesResults(o)
	for _, out := range o.Streams {
		for _, e := range out.Edges {
			all = all && s.rests(e.To, known)
		}
	}
	known[o] = all
	return all
}

// hasRows reports whether the only step with state of an operator is one of a table.
func (s Steps) hasRows(o *topology.Operator) bool {
	steps := s[o]
	return len(steps) == 1 && steps[0].Kind.HasRows()
}

// takesResults reports whether an operator is a sink that reads only the outputs of tables.
func (s Steps) takesResults(o *topology.Operator) bool {
	computes := func(step meaning.Step) bool { return step.Kind != meaning.Sink }
	other := func(e *topology.Edge) bool { return !s.hasRows(e.From) }
	return len(o.Inputs) > 0 && o.Tasks[0].Sink() &&
		!slices.ContainsFunc(o.Inputs, other) && !slices.ContainsFunc(s[o], computes)
}

// Join sets the function that has a task look at its resting frames. It must not block.
func (d *Demand) Join(t *topology.Task, wake func()) { d.tasks[t.Number].wake.Store(wake) }

// Waits reports whether a task needs the watermark of a round now.
func (d *Demand) Waits(t *topology.Task, stamp int64) bool {
	of := &d.tasks[t.Number]
	return !of.rests || stamp <= of.until.Load()
}

// Changed notes that a task was sent changes of a round. Then it needs the round's watermark from
// each of its senders, and these need it from theirs.
func (d *Demand) Changed(t *topology.Task, stamp int64) {
	if !d.Waits(t, stamp) {
		d.raise(t, stamp+warm)
	}
}

func (d *Demand) raise(t *topology.Task, until int64) {
	of := &d.tasks[t.Number]
	for {
		was := of.until.Load()
		if !of.rests || was >= until {
			return
		}
		if of.until.CompareAndSwap(was, until) {
			break
		}
	}
	for _, in := range t.In {
		d.raise(in.Source, until)
		if wake, joined := d.tasks[in.Source.Number].wake.Load().(func()); joined {
			wake()
		}
	}
}
