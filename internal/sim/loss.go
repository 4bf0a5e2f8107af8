package sim

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/checkpoint/memlog"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/topology"
)

// A memory is the oracle's account of what the log has forgotten of a task. It decides which refusals the lost records
// justify:
//
//	whole ── records that a restore needs are lost ──► short ── restored ──► whole, and the task has forgotten
//	  ▲                                                  │
//	  └───── the living task has stored all it knows ────┘
//
// The next incarnation of a task whose log is short may refuse to begin. If it begins, it is another task than the one that
// its peers know: from then on it, and those that it sends to, may find that out and refuse.
type memory struct {
	short    bool // the log lacks records that a restore needs
	forgot   bool // an incarnation was restored without such records
	damaged  bool // a record was damaged, perhaps one of a snapshot that is not complete yet
	spoilt   bool // a file was damaged
	newest   msgid.Incarnation
	again    bool           // the log has lost an incarnation, and given its number to another
	replaced checkpoint.Pos // the snapshot with which the living task has made up for the last loss; 0: there was no loss
}

// A past is what a task would be restored from.
type past struct {
	history *checkpoint.History
	err     error
}

// past reads the log of a task, without faults and without letting late appends arrive.
func (w *World) past(t *topology.Task) past {
	h, err := checkpoint.Peek(context.Background(), w.logOf(t), t.Alias, checkpoint.Options{})
	return past{h, err}
}

// logOf returns a copy of the log of one task at this moment.
func (w *World) logOf(t *topology.Task) checkpoint.Log {
	return memlog.Of(map[msgid.Alias][]checkpoint.Entry{t.Alias: w.store.Entries(t.Alias)}, checkpoint.End)
}

// same reports whether a task would be restored to the same state from both.
func (p past) same(q past) bool {
	return p.err == nil && q.err == nil && slices.EqualFunc(p.history.Chain, q.history.Chain, bytes.Equal) &&
		slices.EqualFunc(p.history.Determinants, q.history.Determinants, bytes.Equal)
}

// lose has the log lose records while its tasks live, and takes account of the tasks that need them.
func (w *World) lose(what string, fault func() string) {
	before := make([]past, len(w.slots))
	for i, s := range w.slots {
		before[i] = w.past(s.task)
	}
	note := fault()
	w.result.Losses++
	w.damaged = true
	for i, s := range w.slots {
		if !before[i].same(w.past(s.task)) {
			w.memory[i].short = true
			note += " " + s.task.Alias.String()
		}
	}
	w.event(what, msgid.Alias{}, 0, note)
	if w.has(Again) && w.chance(2) {
		w.againAt = w.step + 1 + uint64(w.rand.IntN(80))
	}
}

func (w *World) vanish() {
	w.lose("vanish", func() string {
		w.store.Vanish()
		return "the log is gone:"
	})
}

func (w *World) regress() {
	w.lose("regress", func() string {
		n := w.store.Regress(1 + w.rand.IntN(w.scenario.Settings.SyncLag+1))
		return fmt.Sprintf("the log loses %d records while its tasks live:", n)
	})
}

// loseAgain has the log lose records while tasks recover from such a loss.
func (w *World) loseAgain() {
	if w.has(Vanish) && (!w.has(Regress) || w.chance(3)) {
		w.vanish()
	} else {
		w.regress()
	}
}

// forgotten takes account of a power cut: the log has gone back to an earlier moment, which may lie between a loss and the
// snapshot that made up for it, or to a damaged record.
func (w *World) forgotten() {
	end := checkpoint.Pos(0)
	for _, s := range w.slots {
		if e := w.store.Entries(s.task.Alias); len(e) > 0 {
			end = max(end, e[len(e)-1].Pos)
		}
	}
	for i := range w.memory {
		if m := &w.memory[i]; m.replaced > end || m.damaged {
			m.short = true
		}
	}
}

// stored takes account of a snapshot that is in the log.
func (w *World) stored(in *instance) {
	m := &w.memory[in.task.Number]
	if !m.short && !m.damaged {
		return
	}
	p := w.past(in.task)
	short := p.err != nil || len(p.history.Chain) == 0 || !bytes.Equal(p.history.Chain[len(p.history.Chain)-1], bytes.Join(in.storing.parts, nil))
	if now := w.slots[in.task.Number].current; now != in && (now != nil || in.inc < m.newest) {
		short = short || m.short // this one was superseded: its snapshot makes up for no loss of its successor, which may be taken for dead too
	}
	m.short, m.replaced = short, w.store.end
}

// restored takes account of an incarnation that has been restored from its log.
func (w *World) restored(t *topology.Task, as msgid.Incarnation) {
	m := &w.memory[t.Number]
	if m.short {
		m.short, m.forgot = false, true
	}
	m.again = m.again || as <= m.newest
	m.newest = max(m.newest, as)
}

// justified reports whether the loss of records justifies that a task refuses to continue.
func (w *World) justified(t *topology.Task, err error) bool {
	var back *recovery.WentBackError
	var diverged *recovery.DivergedError
	var replay *recovery.ReplayError
	m := &w.memory[t.Number]
	switch {
	case errors.As(err, &back) && back.Source:
		source := w.plan.Task(back.Channel.Source)
		return w.inherits(source) || w.memory[source.Number].again && w.strategy.String() == "ack" // rule A8
	case errors.As(err, &back):
		return w.memory[w.plan.Task(back.Channel.Target).Number].forgot
	case errors.As(err, &diverged):
		return w.inherits(w.plan.Task(diverged.ID.Channel.Source))
	case errors.As(err, &replay):
		return w.inherits(t)
	case errors.Is(err, checkpoint.ErrDamaged), errors.Is(err, checkpoint.ErrWentBack), errors.Is(err, errStagedLost), errors.Is(err, errVisible):
		return m.short || m.forgot || m.spoilt && errors.Is(err, checkpoint.ErrDamaged)
	}
	return false
}

// inherits reports whether a task, or one that it gets tuples from, has forgotten what others know of it.
func (w *World) inherits(t *topology.Task) bool {
	return w.memory[t.Number].forgot || slices.ContainsFunc(t.In, func(ch *topology.Channel) bool { return w.inherits(ch.Source) })
}
