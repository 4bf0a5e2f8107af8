package core

import (
	"slices"
	"time"

	"github.com/askback/askback/internal/base/numeral"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/schedule"
	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/msgid"
)

// A planned move takes two writes:
//
//	begun   Record.Move, and Placement.Incoming: the next workers follow the tasks, which go on working
//	done    all of these tasks are in their next workers
//
// If a next worker is lost in between, Move stays without Incoming, and the move is planned anew.

// Bounds of a planned move. When its time is over the tasks move all the same, and load the rest in their new place.
const (
	moveLag   = 2 * time.Second // of a standby that counts as caught up
	moveStall = time.Minute     // in which no standby is loading
	moveLimit = time.Hour
)

// moveTimes are those of a planned move, by this leader's clock.
type moveTimes struct{ began, progress time.Time }

// pinned reports whether the tasks of a topology must stay where they are just now.
func pinned(r *cluster.Record) bool {
	h := r.Handover
	return r.Status == cluster.Killing || h != nil && h.Step != cluster.Resuming && h.Step != lifecycle.Starting
}

// incoming returns how many tasks are about to move.
func (t *topology) incoming() (n int) {
	for p := range t.all {
		n += len(p.Incoming)
	}
	return n
}

// planMoves begins the move of one topology that has tasks on a drained host, or whose move was cancelled.
func (c *Core) planMoves(now time.Time, lost losses) []Write {
	for _, t := range c.inOrder() {
		if pinned(t.record) || t.incoming() > 0 {
			continue
		}
		why, plan := cluster.MoveDrainHost, c.evacuated
		if t.record.Move == cluster.MoveRebalance {
			why, plan = cluster.MoveRebalance, c.rebalanced
		}
		w, lack := plan(now, t.record, lost)
		if w != nil {
			return []Write{*c.startMove(now, t, w, why)}
		}
		if t.record.Move != "" {
			w = t.write(t.change())
			if w.Record.Move = ""; lack != "" {
				w = t.write(w.Record, cluster.Event{At: wall(now), Kind: cluster.Refused, Text: shorten("the move is given up: " + lack)})
			}
			return []Write{*w}
		}
	}
	return nil
}

// startMove takes a write that moves tasks at once, and returns one that has standbys load their
// state first. It returns the former if no state moves, or if the standbys cannot be made.
func (c *Core) startMove(now time.Time, t *topology, direct *Write, why cluster.Move) *Write {
	target := layout(slices.Clone(direct.Record.Placement))
	target.cancelMove()
	direct.Record.Placement, direct.Record.Move = target.tidy(), ""
	if unfollowable(t.record) != "" || t.unplaced() > 0 {
		return direct
	}
	l, next := t.layout(), layout(direct.Record.Placement).homes()
	l.cancelMove()
	moving, stateful := 0, false
	for p, w := range t.placed {
		if _, lost := c.lost(now, p, w); lost {
			return direct
		}
		for _, alias := range p.Tasks {
			if at, ok := next[alias]; ok && at != slot(p) {
				to := l.at(at)
				to.Incoming = plus(to.Incoming, alias)
				moving, stateful = moving+1, stateful || t.logs(alias) && w.mayKeepState(alias)
			}
		}
	}
	if !stateful {
		return direct
	}
	u := c.usage(t, l)
	for i := range l {
		switch h := c.hosts[l[i].Supervisor]; {
		case len(l[i].Incoming) == 0:
		case h.barred():
			return t.write(direct.Record, append(direct.Events, assigned(now, "the tasks move without standbys: supervisor %s is drained or removed", l[i].Supervisor))...)
		case !u.fits(h, schedule.Resources{}):
			return t.write(direct.Record, append(direct.Events, assigned(now, "the tasks move without standbys: supervisor %s has no room for them", h.Name))...)
		}
	}
	r, _ := t.rearranged(l)
	r.Workers, r.Move = direct.Record.Workers, why
	return t.write(r, assigned(now, "%s: standbys load the state of %s that will move", why, numeral.Plural(moving, "task")))
}

// logs reports whether a task has a log that a standby can follow.
func (t *topology) logs(alias msgid.Alias) bool {
	o := t.record.Spec.Operator(alias.Operator)
	return o != nil && o.Log
}

// mayKeepState is false for a task that is known to have no state.
func (w *worker) mayKeepState(alias msgid.Alias) bool {
	return w.heartbeat == nil || !slices.ContainsFunc(w.heartbeat.Tasks, func(its status.Task) bool {
		return its.Alias == alias && its.State == status.Running && its.KeepsState == status.Stateless
	})
}

// awaited returns how many standbys a move waits for, their bytes to read, and whether any is loading.
func (c *Core) awaited(now time.Time, t *topology) (n int, behind int64, loading bool) {
	for p, w := range t.all {
		for _, alias := range p.Incoming {
			s, ok := c.report(w, alias)
			if t.logs(alias) && (!s.Ready || s.Lag > moveLag) {
				n, behind = n+1, behind+s.Behind
				loading = loading || ok && !s.Ready && s.Error == "" && c.workerProblem(now, p, w) == nil
			}
		}
	}
	return n, behind, loading
}

// advanceMove ends a planned move if it is time.
func (c *Core) advanceMove(now time.Time, t *topology) *Write {
	r := t.record
	if r.Move == "" || t.incoming() == 0 || pinned(r) {
		return nil
	}
	awaited, _, loading := c.awaited(now, t)
	if loading {
		t.move.progress = now
	}
	if awaited > 0 && now.Sub(t.move.progress) < moveStall && now.Sub(t.move.began) < moveLimit {
		return nil
	}
	l := t.layout()
	homes, why := l.homes(), moved(now, r.Move)
	for p := range t.all {
		for _, alias := range p.Incoming {
			if h := c.hosts[p.Supervisor]; h.barred() || !c.up(h) {
				return nil // it comes back, or the move is planned anew
			}
			l.move(&r.Spec, alias, homes[alias], slot(p), why, !c.hosts[homes[alias].Supervisor].barred())
		}
	}
	next, _ := t.rearranged(l)
	next.Move = ""
	text := describePlacement(next.Placement)
	if awaited > 0 {
		text += "; " + numeral.Plural(awaited, "standby") + " had not caught up"
	}
	return t.write(next, assigned(now, "%s: %s", why.Cause, text))
}

// moved returns why tasks have left their worker in a planned move.
func moved(now time.Time, m cluster.Move) *cluster.Loss {
	why := &cluster.Loss{Cause: "rebalanced", LastSeen: wall(now), DetectedAt: wall(now)}
	if m == cluster.MoveDrainHost {
		why.Cause = "moved off a drained host"
	}
	return why
}
