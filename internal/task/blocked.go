package task

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/codec/loan"
	"github.com/askback/askback/internal/operator/usercode"
	"github.com/askback/askback/internal/recovery"
)

// A task does nothing else while its spout is in Next: what was emitted is not sent, no ASK is answered, and no drain
// ends. So another goroutine looks at the spouts and readers of users, and fails the task of one that waits for input.

// IdleRemedy is the remedy for a Next that blocks.
const IdleRemedy = "a spout or reader must not wait in Next: when it has no input, return spout.ErrIdle"

// A call is found at so many looks before it counts as blocked. One that has never asked for the end of its context
// is more likely to be slow than to wait.
const (
	blockedLooks = 10
	slowLooks    = 60
)

// A blockWatch is what the looks at a spout have found.
type blockWatch struct {
	ctx   *heededContext // nil: the spout is not watched
	steps []*loan.Guard  // of the emitters that lead to fused steps, whose time is not the spout's
	call  uint64         // that the last look has found; see source.nexts
	looks int            // at that call
}

// A heededContext notes whether somebody has asked for its end.
type heededContext struct {
	context.Context
	heeded atomic.Bool
}

// Done implements context.Context.
func (c *heededContext) Done() <-chan struct{} {
	if !c.heeded.Load() {
		c.heeded.Store(true)
	}
	return c.Context.Done()
}

// watchSpout prepares the looks, if the operator has a spout or a reader of the user's.
func (d *source) watchSpout() {
	d.nextCtx = d.ctx
	if d.op.spout == nil || !d.cfg.Rules.RefusesRisks() {
		return
	}
	for _, p := range usercode.Parts("", d.op.spout) {
		if g := loan.Of(p.Value); g != nil {
			d.blocked.steps = append(d.blocked.steps, g)
		}
		if usercode.IsSource(p.Value) {
			d.blocked.ctx = &heededContext{Context: d.ctx}
			d.nextCtx = d.blocked.ctx
		}
	}
}

// MayBlock reports whether the task needs calls of Blocked.
func (c *Core) MayBlock() bool { return c.source.blocked.ctx != nil }

// Blocked looks at the spout, and returns an error if that has been in one call for too long while tuples or a drain
// wait. One other goroutine calls it, on the interval every. It counts looks, so a paused process does not fail.
func (c *Core) Blocked(every time.Duration) error {
	w := &c.source.blocked
	if recovery.ActionKind(c.call.method.Load()) != recovery.Poll {
		return nil
	}
	c.Yield() // a poll of many slow calls ends, and their tuples leave
	call, inSpout, emitted := c.source.peek()
	if call != w.call {
		w.call, w.looks = call, 0
	}
	if !inSpout {
		return nil
	}
	w.looks++
	limit := slowLooks
	if w.ctx.heeded.Load() {
		limit = blockedLooks
	}
	if w.looks < limit || !emitted && !c.phase.drainOrdered() {
		return nil
	}
	return bolt.Permanent(fmt.Errorf("operator %q has been in Next for %v, which holds back its tuples, its snapshots "+
		"and any drain: %s, and do slow reads in a goroutine of your own",
		c.cfg.Task.Operator.Name, time.Duration(w.looks)*every, IdleRemedy))
}

// peek reads plain words that the task's goroutine writes for each tuple, where atomic ones would cost too much. A
// stale one delays the verdict by a look: they do not change while the spout is blocked.
//
//go:norace
func (d *source) peek() (call uint64, inSpout, emitted bool) {
	inSpout = d.nexts%2 == 1
	for _, g := range d.blocked.steps {
		inSpout = inSpout && !g.Busy && !g.Lender.Shut
		emitted = emitted || g.Used
	}
	for _, s := range d.outputs.streams {
		emitted = emitted || s.rows > 0
	}
	return d.nexts, inSpout, emitted
}
