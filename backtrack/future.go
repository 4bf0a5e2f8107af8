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
	if l.takeFuture(future) || l.takeVerdict(future) {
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

// verdicts are the recorded ones of a restored spout. It may never come to some of them again: their read was not
// recorded, or the program has changed. So they are no part of the record that it must repeat.
type verdicts struct {
	left    map[uint64]int // how often each is recorded
	covered bool           // a snapshot was frozen since the restore, so the next restore may not find them
}

// setVerdictsAside takes the verdicts out of the record of a spout.
func (l *determinantLog) setVerdictsAside() {
	l.verdicts.left = map[uint64]int{}
	for _, e := range l.replay {
		if e.isFuture() {
			l.verdicts.left[e.value]++
		}
	}
	l.replay = slices.DeleteFunc(l.replay, entry.isFuture)
}

// takeVerdict is takeFuture for a spout. It records again what a snapshot has covered.
func (l *determinantLog) takeVerdict(e entry) bool {
	left := l.verdicts.left
	if left[e.value] == 0 {
		return false
	}
	left[e.value]--
	if left[e.value] == 0 {
		delete(left, e.value)
	}
	if l.verdicts.covered {
		l.add(e)
	}
	return true
}

// needsVerdicts reports whether a target may have output that follows from a verdict which is left. A snapshot would
// take that from the next incarnation. A spout that logs ahead releases nothing without one.
func (m *machine) needsVerdicts() bool {
	if len(m.determinants.verdicts.left) == 0 || m.LogAhead {
		return false
	}
	repeated := func(out *output) bool { return out.Open && out.seen() <= out.Emitted }
	return m.standings.owed > 0 || !recovery.All(m.out, repeated)
}
