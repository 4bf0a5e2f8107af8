package backtrack

import (
	"slices"

	"github.com/askback/askback/internal/recovery"
)

// A timestamp that is ahead of the clock moves no watermark. A replay has a later clock, so it must be told which
// timestamps those were. They are the only determinant that the steps of a spout request. A task whose timestamps are
// all plausible records nothing.

var futureKind = kindOf(recovery.DeterminantFuture)

func (e entry) isFuture() bool { return e.kind == futureKind }

// judgeTimestamp returns the recorded verdict on a timestamp, or else the fresh one.
func (m *machine) judgeTimestamp(fresh entry) uint64 {
	l, future := &m.determinants, fresh
	future.value |= recovery.InFuture
	if l.takeFuture(future) {
		return future.value
	}
	switch {
	case fresh != future || m.Pessimism != recovery.Optimistic:
	case l.lacks(fresh): // the run was recorded whole, so it has accepted the timestamp
		return fresh.value &^ recovery.InFuture
	default:
		if m.trial.on() {
			m.noteFresh()
		}
		l.add(fresh)
	}
	return fresh.value
}

// takeFuture takes an entry out of the run that is being repeated, and reports whether it was there.
func (l *determinantLog) takeFuture(e entry) bool {
	if l.futures == 0 {
		return false
	}
	k := slices.Index(l.replay[:l.run()], e)
	if k < 0 {
		return false
	}
	copy(l.replay[1:], l.replay[:k])
	l.replay = l.replay[1:]
	l.futures--
	return true
}

// dropFutures drops the verdicts that a spout has not come to again, since their read was not recorded or its input
// has ended. No released frame depends on them. A snapshot follows at once, so that no later replay finds them.
func (m *machine) dropFutures() {
	l := &m.determinants
	if !m.Spout || l.futures == 0 {
		return
	}
	l.replay, l.futures = slices.DeleteFunc(l.replay, entry.isFuture), 0
	m.Snap.Anchor()
}
