package task

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/task/inflight"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/topology"
)

var errEnough = errors.New("the operator takes no more entries")

// importStart gives the operator its share of Config.Start. Each incarnation reads the same entries in
// the same order, so it reaches the same state and emits the same.
func (d *savepoints) importStart() error {
	op := d.portable()
	steps, err := d.declared(op)
	if err != nil {
		return bolt.Permanent(err)
	}
	from := d.cfg.Start
	heads, err := from.Heads(d.ctx)
	if err != nil {
		return unreadable(err)
	}
	// Each task refuses what Compare would of its own steps, and state that no step of the plan claims.
	choices := from.Choices.Recalling(heads, steps)
	if err := savepoint.Compare(heads, steps, choices).Err(); err != nil {
		return bolt.Permanent(err)
	}
	in := savepoint.NewIntake(steps, choices)
	r := from.Reader(append(in.Steps(), savepoint.FlightLane))
	land := &landing{savepoints: d, cargo: inflight.Cargo{}}
	var unread, refused error
	r.OnHead = func(m *savepoint.Manifest) error {
		op.Recall(m, &choices)
		return nil
	}
	ctx, breakOff := context.WithCancelCause(d.ctx)
	defer breakOff(nil)
	held := map[string]int{}
	err = op.Import(ctx, func(yield func(savepoint.Entry) bool) {
		r.OnEntry = func(e *savepoint.Entry) error {
			switch was := e.Step; {
			case was == savepoint.FlightLane:
				return land.cargo.Add(e)
			case !in.Take(e):
				return nil
			case inflight.IsClock(e.Table, e.Scope):
				by, _ := msgid.ParseAlias(r.Task)
				land.clocks = append(land.clocks, heldClock{e.Clone(), was, by.Index})
				return nil
			}
			if e.Gone {
				held[e.Step]--
			} else if e.Scope != savepoint.OfStep && !e.Revises {
				held[e.Step]++
			}
			if !yield(*e) {
				return errEnough
			}
			return nil
		}
		if unread = r.Read(d.ctx, from.Blocks); unread == nil { // the ends may list more than the heads
			changes := savepoint.Compare(&r.Manifest, steps, choices)
			if changes.Err() == nil { // only the ends tell whether a step is too large for a dormant copy
				changes = savepoint.Compare(&r.Manifest, steps, from.Choices.Recalling(&r.Manifest, steps))
			}
			refused = errors.Join(changes.Err(), land.plan(&r.Manifest, choices))
		}
		if unread == nil && refused == nil && !slices.ContainsFunc(land.clocks, func(c heldClock) bool { return !yield(c.Entry) }) {
			refused = land.send(false) // before all that the import emits
		}
		if err := cmp.Or(unread, refused); err != nil {
			breakOff(err)
		}
	}, choices, d.outputs.main)
	switch {
	case refused != nil:
		return bolt.Permanent(refused)
	case unread != nil && unread != errEnough:
		return unreadable(unread)
	case err == nil:
		err = cmp.Or(land.send(true), d.outputs.err)
		for _, s := range steps {
			if was := r.Manifest.Step(choices.Was(s.Name)); was != nil && !s.Unseen && err == nil {
				op.Inherit(was, &s.Step)
				err = d.inherit(was, s.Name, held[s.Name])
			}
		}
	}
	if err == nil {
		err = unreadable(d.importRemains(&r.Manifest, steps, choices))
	}
	if err == nil && choices.Restore && d.op.spout != nil {
		err = op.PassGone(d.ctx, r.Manifest.Step(choices.Was(steps[0].Name)) != nil, d.cfg.OnGone)
	}
	if bolt.IsOutage(err) {
		return err
	}
	return bolt.Permanent(err)
}

// unreadable classifies the error of a read of Config.Start, which may be nil.
func unreadable(err error) error {
	if err == nil {
		return nil
	}
	err = fmt.Errorf("read the state to begin with: %w", err)
	if errors.Is(err, savepoint.ErrDamaged) || errors.Is(err, savepoint.ErrBroken) {
		return bolt.Permanent(err)
	}
	return bolt.Outage(err)
}

// declared returns the task's own steps, and the outline of all others.
func (d *savepoints) declared(own *operator.Instance) ([]savepoint.Declared, error) {
	all, err := own.Declare()
	for _, op := range d.cfg.Plan.Operators {
		if op == d.cfg.Task.Operator {
			continue
		}
		for _, s := range d.declareOther(op) {
			s.Unseen, s.Ignored = true, true
			all = append(all, s)
		}
	}
	return all, err
}

// declareOther returns the outline of an operator. A mirror also needs the types of the step before it:
// they decide whether the writes in flight arrive.
func (d *savepoints) declareOther(op *topology.Operator) []savepoint.Declared {
	outline, own := declare(op, nil), d.cfg.Task.Operator
	feeds := slices.ContainsFunc(own.Inputs, func(e *topology.Edge) bool { return e.From == op })
	if !feeds || !slices.ContainsFunc(outline, inflight.Mirrors) {
		return outline
	}
	return declare(op, rehearsalOf(d.cfg.Plan, op, new(savepoint.Manifest)))
}

// inherit takes over what describe has noted of a step. Held is how many entries it had, beside its
// settings and its time.
func (d *savepoints) inherit(was *savepoint.Step, name string, held int) error {
	if was.Finished && was.Role == "" && held > 0 && !slices.Contains(d.cfg.Start.Choices.Keep, was.Name) {
		return fmt.Errorf("step %q has emitted its final results, since its input had ended, and would emit them again: accept that with --keep-state %s, or give its state up with --drop-state %[2]s", name, was.Name)
	}
	if d.cfg.Task.Alias.Index == 0 && was.Staleness() != "" {
		d.warn(name, was.Staleness())
	}
	if d.cfg.Task.Alias.Index == 0 && d.cfg.Lost == (Lost{}) { // else an earlier incarnation has
		d.lost.Dead, d.lost.Dropped = d.lost.Dead+was.Dead, d.lost.Dropped+was.Dropped
	}
	return nil
}
