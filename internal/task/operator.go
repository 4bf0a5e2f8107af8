package task

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/task/unsaved"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/state"
	"github.com/askback/askback/topology"
)

// A System bolt is one that a strategy has added to the topology. Join is called before Prepare, with the plan and the
// strategy's settings. It returns the interval of the bolt's Tick in milliseconds; 0: never.
type System interface {
	Join(plan *topology.Plan, settings recovery.Config) recovery.Tick
}

// makeOperator makes the bolt or the spout, and has it prepare itself.
func (c *Core) makeOperator() error {
	op := c.cfg.Task.Operator
	if op.Tick > 0 {
		c.tickEvery = max(1, recovery.Tick(op.Tick.Milliseconds()))
	}
	if op.Spout != nil {
		c.spout = op.Spout.New()
		if s, ok := c.spout.(spout.Opener); ok {
			if err := s.Open(taskContext{c}); err != nil {
				return err
			}
		}
		c.watchFields()
		return nil
	}
	c.bolt = op.Bolt()
	if c.bolt == nil {
		return fmt.Errorf("the factory of operator %q returned nil", op.Name)
	}
	if err := c.mute(); err != nil {
		return err
	}
	if b, ok := c.bolt.(System); ok && op.System {
		c.tickEvery = b.Join(c.cfg.Plan, c.cfg.Settings.Defaulted())
	}
	if b, ok := c.bolt.(bolt.Preparer); ok {
		if err := b.Prepare(taskContext{c}); err != nil {
			return err
		}
	}
	c.watchFields()
	return nil
}

// watchFields begins to watch the fields of a bolt, or of those steps of an operator, that keep neither keyed state nor a
// snapshot.
func (c *Core) watchFields() {
	if c.cfg.OnUnsaved == nil || c.cfg.Task.Operator.System {
		return
	}
	watch := func(step string, op any) {
		if w := unsaved.New(step, op); w != nil {
			c.watches = append(c.watches, w)
		}
	}
	if b, ok := c.Operator().(unsaved.Parts); ok {
		b.Unsaved(watch)
	} else if c.spout != nil {
		return // its position is its state
	} else if _, ok := c.bolt.(bolt.Snapshotter); !ok && !c.store.Used() {
		watch("", c.bolt)
	}
}

// findUnsaved reports the fields that have changed between snapshots.
func (c *Core) findUnsaved() {
	for _, w := range c.watches {
		for _, f := range w.Look() {
			c.cfg.OnUnsaved(f)
		}
	}
}

// taskContext is the bolt.Context of a core.
type taskContext struct{ c *Core }

func (x taskContext) Task() bolt.Task {
	t := x.c.cfg.Task
	return bolt.Task{
		Topology: x.c.cfg.Instance, Job: x.c.cfg.Job, Alias: t.Alias, Parallel: t.Operator.Parallel, Strategy: x.c.cfg.Plan.Strategy, Incarnation: x.c.incarnation, Run: x.c.run,
		Drained: x.c.followsDrain(), Rules: int(x.c.cfg.Rules),
	}
}

// Restored reports, while the operator is prepared, whether the task goes on from a snapshot or a savepoint.
func (x taskContext) Restored() bool { return x.c.chain > 0 || x.c.cfg.Start != nil }

// Warn implements gather.Warner. The first task speaks for all of its operator.
func (x taskContext) Warn(step, text string) {
	switch cfg := &x.c.cfg; {
	case cfg.Task.Alias.Index != 0:
	case cfg.OnWarning != nil:
		cfg.OnWarning(step, text)
	default:
		cfg.Log.Warn(step + ": " + text)
	}
}

// LargeState returns that of the Config: steps store their indexes of time from about that size on.
func (x taskContext) LargeState() int { return x.c.cfg.LargeState }

func (x taskContext) State() *state.Store { return x.c.store }

func (x taskContext) Now() time.Time {
	fresh := uint64(x.c.cfg.Now().UnixNano())
	return time.Unix(0, int64(x.c.recorded(recovery.DeterminantTime, fresh)))
}

func (x taskContext) Rand() uint64 { return x.c.recorded(recovery.DeterminantRand, x.c.cfg.Rand()) }

func systemRand() uint64 { return rand.Uint64() }
