package executor

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/task/migrate"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/topology"
)

// errRules is the end of an incarnation by SetRules.
var errRules error = restart("the rules of this release hold from here on")

// A restart is a kill for a reason.
type restart string

func (r restart) Error() string { return string(r) }
func (r restart) Unwrap() error { return ErrKilled }

// Poke makes the task look at Config.Orders at once, even if it sleeps or polls a slow spout.
func (e *Executor) Poke() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.park()
	if in := e.current; in != nil {
		in.core.Yield()
		in.inbox.wake()
	}
}

// SetRules restores the task under other rules. The topology must be drained. No incarnation under
// the former rules takes up new work after the call.
func (e *Executor) SetRules(to rules.Rules) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.rules == to {
		return
	}
	e.rules, e.info.Quiesced = to, 0
	if e.rested != 0 && e.rests == e.rested+1 { // it has stood still since a drain, so the next one follows that too
		e.rested++
	}
	if in := e.current; in != nil {
		in.kill(errRules)
		e.setState(status.Restarting)
	}
}

// Stands returns where the task stands still for a number of Orders.Quiesce, as a lifecycle.Look has it.
func (i *Info) Stands(number uint64) uint64 {
	switch {
	case number == 0:
	case i.State == status.Complete:
		return lifecycle.Ended
	case i.Quiesced == number && i.State != status.Restarting && i.State != status.Failed:
		return i.QuiescePositions
	}
	return 0
}

// Rests returns the incarnation that stands still, if it reports task.Core.Rests; else 0.
func (e *Executor) Rests() msgid.Incarnation {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.rests
}

// Moving describes why a task does not stand still, for one whose Stands is 0, and whether the reason is its own.
func (e *Executor) Moving() (why string, own bool) {
	i := e.Info()
	if p := i.Problem; p.Hinders() {
		return p.Text, p.WaitsFor == nil
	}
	if c := e.Calling(); c.Method != "" {
		return fmt.Sprintf("task %v is in a call of %s", i.Alias, c.Method) + c.remedy(), true
	}
	return fmt.Sprintf("task %v is %v, with %d bytes to process and %d that its targets have yet to make durable", i.Alias, i.State, i.Queued, i.Retained), false
}

// publishOrders notes what the task has done of its orders: whether it stands still, which trial
// it has proven, and how it stands on probation. The caller holds mu.
func (e *Executor) publishOrders(in *incarnation, proven uint64) {
	i := &e.info
	number, positions, holders := i.Quiesced, i.QuiescePositions, i.Holders
	i.Quiesced, i.Holders, e.rests = 0, nil, 0
	if now, is := in.core.Quiesced(); is && !in.killed.Load() {
		i.Quiesced, i.QuiescePositions, i.Holders = now, migrate.Positions(in.core.Status()), in.core.Holders()
		i.Unsure = !e.rules.RoutesTuplesBySinkKey() && e.opt.Config.Plan.Strategy.KeepsIDs() &&
			in.core.UnsureOfWritten() && rerouted(e.opt.Config.Task.Operator, e.rules, map[*topology.Operator]bool{})
		if in.core.Rests() {
			e.rests = i.Incarnation
		}
	}
	probationNews := e.publishProbation(in)
	proven = cmp.Or(proven, i.Proven) // a proof outlives the incarnation
	news := i.Quiesced != 0 && (i.Quiesced != number || i.QuiescePositions != positions || !maps.EqualFunc(i.Holders, holders, slices.Equal)) ||
		proven != i.Proven || probationNews
	i.Proven = proven
	if news {
		e.opt.OnChange()
		e.opt.OnReport()
	}
}

// publishProbation notes how the task stands on probation, and reports whether that is news. The caller holds mu.
func (e *Executor) publishProbation(in *incarnation) bool {
	i := &e.info
	on, eager, first, feeds := i.Probation, i.Eager, i.FirstTuple, len(i.Feeds)
	in.core.ReportProbation(&i.Task)
	return i.Probation && (!on || i.Eager != eager || i.FirstTuple != first || len(i.Feeds) != feeds)
}

// longRead is how long a call of a source must take to count as work on its first record.
const longRead = 500 * time.Millisecond

// readsFirst reports whether the steps that are fused with a source on probation are busy with their first
// record. The task cannot say so itself: it learns of a record only when the call has returned.
func (e *Executor) readsFirst(i *Info) bool {
	op := e.opt.Config.Task.Operator
	if !i.Probation || op.Spout == nil || len(i.Feeds) > 0 || !strings.HasPrefix(op.Note, "fused: ") {
		return false
	}
	call := e.Calling()
	return call.Method != "" && call.For >= longRead
}

// rerouted reports whether the latest rules send values over other channels than r on their way to an operator.
func rerouted(o *topology.Operator, r rules.Rules, seen map[*topology.Operator]bool) bool {
	seen[o] = true
	return slices.ContainsFunc(o.Inputs, func(e *topology.Edge) bool {
		sender := e.From.Tasks[0].Alias
		changes := r.ShufflesForwardEdges() || e.Aim(sender, int(r)) == nil && e.Aim(sender, int(rules.Latest)) != nil
		return changes && e.Routing() != "" && o.Parallel > 1 || !seen[e.From] && rerouted(e.From, r, seen)
	})
}
