package operator

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/stored/meaning"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/state"
)

// Bolt returns one task of the operator. It has the optional interfaces that its sinks have, since
// the runtime derives from them the state that a task keeps.
func (o *Operator) Bolt() bolt.Bolt {
	x := o.newInstance()
	b := x.saving(x.steps)
	if _, saves := b.(bolt.Snapshotter); !saves && x.steps[0].Bolt != nil {
		return x.steps[0].Bolt(x)
	}
	return b
}

// Prepare implements bolt.Preparer.
func (x *Instance) Prepare(ctx bolt.Context) error {
	x.task, x.rules = ctx, rules.Rules(ctx.Task().Rules)
	x.mute()
	if err := x.steer(ctx); err != nil {
		return err
	}
	for _, e := range x.emits {
		if err := e.follow(x.rules); err != nil {
			return err
		}
	}
	for _, p := range x.steps {
		if p.Prepare != nil {
			if err := x.prepare(p); err != nil {
				return x.named(p, err)
			}
		}
		if w, ok := p.Writer.(bolt.Preparer); ok {
			if err := w.Prepare(Host{x, p}.ForUser()); err != nil {
				return x.named(p, err)
			}
		}
	}
	return nil
}

// Unsaved calls yield for the processor or writer of each step that has no snapshot of its own.
func (x *Instance) Unsaved(yield func(step string, part any)) {
	for _, p := range x.steps {
		_, saved := p.User.(bolt.Snapshotter)
		if p.User != nil && !saved {
			yield(p.Name, p.User)
		}
	}
}

// named adds a step's name to an error, where an operator has several.
func (x *Instance) named(p *step, err error) error {
	if len(x.steps) == 1 {
		return err
	}
	return fmt.Errorf("step %q: %w", p.Name, err)
}

// Tick implements bolt.Ticker: one step after another, each before those that read it.
func (x *Instance) Tick(ctx context.Context, now time.Time, out bolt.Emitter) error {
	x.begin(ctx, out)
	for _, p := range x.steps {
		if !p.Ticks {
			continue
		}
		x.at = &place{step: p.Name}
		if p.Clocked {
			p.Advance(now.UnixNano())
			x.lead(p, now)
		}
		if p.Tick != nil && x.err == nil {
			p.Tick(now)
		}
		if w, ok := p.Writer.(bolt.Ticker); ok && x.err == nil {
			if err := w.Tick(ctx, now, nil); err != nil {
				return x.named(p, err)
			}
		}
	}
	return x.err
}

// TickAtEnd implements contract.EndTicker, for the writers and processors.
func (x *Instance) TickAtEnd(now time.Time) { x.lastTick = now }

// Finish implements bolt.Finisher.
func (x *Instance) Finish(ctx context.Context, out bolt.Emitter) error {
	x.begin(ctx, out)
	for _, p := range x.steps {
		x.at = &place{step: p.Name}
		if p.LastTick && !x.lastTick.IsZero() {
			p.Tick(x.lastTick)
		}
		if p.Finish != nil {
			p.Finish()
		}
		if w, ok := p.Writer.(bolt.Ticker); ok && p.Ticks && !x.lastTick.IsZero() && x.err == nil {
			if err := w.Tick(ctx, x.lastTick, nil); err != nil {
				return x.named(p, err)
			}
		}
		if w, ok := p.Writer.(bolt.Finisher); ok && x.err == nil {
			if err := w.Finish(ctx, nil); err != nil {
				return x.named(p, err)
			}
		}
		if x.err != nil {
			return x.err
		}
	}
	return nil
}

// Verify implements bolt.Verifier.
func (x *Instance) Verify(s bolt.Strategy) error {
	errs := []error{x.op.verify(s)}
	for _, p := range x.steps {
		if w, ok := p.Writer.(bolt.Verifier); ok {
			if err := w.Verify(s); err != nil {
				errs = append(errs, x.named(p, err))
			}
		} else if _, ids := p.Writer.(Identifier); ids && s.Name != "" && !s.KeepsIDs() {
			errs = append(errs, x.named(p, fmt.Errorf("strategy %q: %w", s.Name, bolt.ErrIdentifier)))
		}
	}
	return errors.Join(errs...)
}

// Close implements io.Closer.
func (x *Instance) Close() error {
	var errs []error
	for _, p := range x.steps {
		if c, ok := p.Writer.(io.Closer); ok {
			errs = append(errs, c.Close())
		}
	}
	return errors.Join(errs...)
}

// Meaning implements meaning.Describer.
func (x *Instance) Meaning() *meaning.Operator { return x.op.Meaning() }

// A stepContext is the context of a step: that of the operator, with the step's own name. So outside names, such as those
// of files, stay the same under any fusion.
type stepContext struct {
	bolt.Context
	step *step
	// A processor or writer has it. The maps that this opens in the store by itself are told from
	// those of the step; see rawTables.
	user bool
}

func (c stepContext) Task() bolt.Task {
	t := c.Context.Task()
	t.Alias = msgid.Alias{Operator: c.step.Name, Index: t.Alias.Index}
	return t
}

// State returns the step's own part of the task's keyed state, so names of maps need be unique within the step only.
func (c stepContext) State() *state.Store {
	if !c.user {
		return c.Context.State().Within(c.step.Name)
	}
	if c.step.raw == nil {
		c.step.raw = (*state.Store)((*keyed.Store)(c.Context.State()).Within(c.step.Name).ForUser())
	}
	return c.step.raw
}
