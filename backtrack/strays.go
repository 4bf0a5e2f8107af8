package backtrack

import (
	"cmp"
	"math"
	"slices"

	"github.com/askback/askback/internal/recovery"
)

// A tuple may be given up only when its turn is repeated: the program has changed, or the fault is
// new. Its entry is then a stray at the end of the log, behind later turns. The next incarnation
// must find it in the tuple's own turn, or it would be left over.
//
// The record does not say which tuple drew a time or a random number. If the stray's did, the next
// incarnation gives that value to a later tuple, and may fail as not deterministic. The risk ends
// with the next snapshot.

// placeStrays moves each stray of the record to its turn, as near to the beginning as the order of
// tuples allows: see determinantLog.next.
func (m *machine) placeStrays() {
	l := &m.determinants
	switch {
	case l.givenUps == 0:
	case l.replay[0].kind.begins():
		l.replay = m.inTurns(l.replay)
	case !l.turns && len(m.in) == 1: // the record is of one endless turn
		l.replay = m.inTurns(slices.Insert(l.replay, 0, entry{kind: turn, value: math.MaxInt64}))[1:]
	}
}

// inTurns reorders a record that begins with a turn or a timer.
func (m *machine) inTurns(record []entry) []entry {
	type account struct {
		passed, end    uint64 // entries in their place lie above the one; the last turn ends at the other
		placed, strays []entry
	}
	of, running := make([]account, len(m.in)), recovery.NoInput
	rewind := func() {
		for i := range of {
			of[i].end = uint64(m.in[i].Consumed)
			slices.SortStableFunc(of[i].strays, func(a, b entry) int { return cmp.Compare(a.value, b.value) })
		}
	}
	rewind()
	var rest []entry
	for _, e := range record {
		switch a := &of[e.input]; {
		case e.kind == turn:
			running, a.passed, a.end = e.input, a.end, a.end+e.value
		case e.kind == timer:
			running = recovery.NoInput
		case e.kind != givenUpKind:
		case e.value <= a.passed || e.input != running && e.value <= a.end:
			a.strays = append(a.strays, e)
			continue
		default:
			a.passed, a.placed = e.value, append(a.placed, e)
		}
		rest = append(rest, e)
	}
	rewind()
	record = record[:0]
	for _, e := range rest {
		record = append(record, e)
		a := &of[e.input]
		switch e.kind {
		case turn:
			a.end += e.value
		case givenUpKind:
			a.placed = a.placed[1:]
		default:
			continue
		}
		for len(a.strays) > 0 && a.strays[0].value <= a.end && (len(a.placed) == 0 || a.strays[0].value < a.placed[0].value) {
			record, a.strays = append(record, a.strays[0]), a.strays[1:]
		}
	}
	return record
}
