package task

import (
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
	steps, err := op.Describe()
	if err != nil {
		return bolt.Permanent(err)
	}
	from, names := c.cfg.Start, map[string]string{}
	r := savepoint.Reader{Steps: []string{}}
	for _, s := range steps {
		if was := from.Choices.Was(s.Name); was != "" {
			r.Steps, names[was] = append(r.Steps, was), s.Name
		}
	}
	var unread error
	held := map[string]int{}
	err = op.Import(c.ctx, func(yield func(savepoint.Entry) bool) {
		r.OnEntry = func(e *savepoint.Entry) error {
			if e.Gone {
				held[e.Step]--
			} else if e.Scope != savepoint.OfStep && !e.Revises {
				held[e.Step]++
			}
			if e.Step = names[e.Step]; !yield(*e) {
				return errEnough
			}
			return nil
		}
		unread = r.Read(c.ctx, from.Blocks)
	}, from.Choices, c.outputs.main)
	switch {
	case unread != nil && unread != errEnough:
		if err = fmt.Errorf("read the state to begin with: %w", unread); !errors.Is(err, savepoint.ErrDamaged) && !errors.Is(err, savepoint.ErrBroken) {
			return bolt.Outage(err)
		}
	case err == nil:
		err = c.outputs.err
		for _, name := range r.Steps {
			if was := r.Manifest.Step(name); was != nil && err == nil {
				err = c.inherit(was, names[name], held[name])
			}
		}
	}
	if bolt.IsOutage(err) {
		return err
	}
	return bolt.Permanent(err)
}
