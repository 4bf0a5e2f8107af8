package task

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/tuple"
)

// A portable operator exports and imports its state step by step, as an operator.Instance does.
type portable interface {
	Describe() ([]savepoint.Step, error)
	Declare() ([]savepoint.Declared, error)
	Finishes(step string) bool
	Export(step string, yield func(savepoint.Entry)) error
	Import(ctx context.Context, entries iter.Seq[savepoint.Entry], choices savepoint.Choices, out tuple.Emitter) error
}

var errEnough = errors.New("the operator takes no more entries")

// importStart gives the operator its share of Config.Start. Each incarnation reads the same entries in
// the same order, so it reaches the same state and emits the same.
func (c *Core) importStart() error {
	op, err := c.portable()
	if err != nil {
		return bolt.Permanent(err)
	}
	steps, err := c.declared(op)
	if err != nil {
		return bolt.Permanent(err)
	}
	from := c.cfg.Start
	in := savepoint.NewIntake(steps, from.Choices)
	r := savepoint.Reader{Steps: in.Steps()}
	// Each task refuses what Compare would of its own steps, and state that no step of the plan claims.
	var heads savepoint.Manifest
	var unread, refused error
	r.OnHead = func(m *savepoint.Manifest) error {
		if heads.Add(m); !r.Begun() { // it reads on, to tell all that it refuses at once
			refused = cmp.Or(refused, savepoint.Refusals(m, steps, from.Choices))
			return nil
		}
		refused = cmp.Or(savepoint.Compare(&heads, steps, from.Choices).Err(), refused)
		return refused
	}
	ctx, breakOff := context.WithCancelCause(c.ctx)
	defer breakOff(nil)
	held := map[string]int{}
	err = op.Import(ctx, func(yield func(savepoint.Entry) bool) {
		r.OnEntry = func(e *savepoint.Entry) error {
			if refused != nil || !in.Take(e) {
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
		if unread = r.Read(c.ctx, from.Blocks); unread == nil { // the ends may list more than the heads
			refused = savepoint.Compare(&r.Manifest, steps, from.Choices).Err()
		}
		if err := cmp.Or(unread, refused); err != nil {
			breakOff(err)
		}
	}, from.Choices, c.outputs.main)
	switch {
	case refused != nil:
		return bolt.Permanent(refused)
	case unread != nil && unread != errEnough:
		if err = fmt.Errorf("read the state to begin with: %w", unread); !errors.Is(err, savepoint.ErrDamaged) && !errors.Is(err, savepoint.ErrBroken) {
			return bolt.Outage(err)
		}
	case err == nil:
		err = c.outputs.err
		for _, s := range steps {
			if was := r.Manifest.Step(from.Choices.Was(s.Name)); was != nil && !s.Unseen && err == nil {
				err = c.inherit(was, s.Name, held[s.Name])
			}
		}
	}
	if bolt.IsOutage(err) {
		return err
	}
	return bolt.Permanent(err)
}
