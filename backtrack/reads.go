package backtrack

import (
	"slices"

	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/recovery/bugs"
)

// A spout with partitions takes their records as they arrive, so its output does not follow from its
// position. It records each choice as a read (D6), which only the spout itself understands:
//
//	restored ── ReadAsked ─► the next recorded read ── the spout does it again ── ReadRepeated ─┐
//	               ▲ └─► none: go on ── ReadMade, ReadMade …                                    │
//	               └────────────────────────────────────────────────────────────────────────────┘
//
// A read stays in the record until it is repeated whole, so no snapshot is taken within one (C1).

var readKind = kindOf(recovery.DeterminantRead)

// nextRead returns the place of the next read in the record; -1 if there is none.
func (l *determinantLog) nextRead() int {
	return slices.IndexFunc(l.replay, func(e entry) bool { return e.kind == readKind })
}

// onReadAsked answers with the next recorded read. A task on trial may make no new one (P3). Always reports
// whether the spout records a read for all of its output.
func (m *machine) onReadAsked(always bool) {
	l := &m.determinants
	l.asked, l.reads = true, always
	if k := l.nextRead(); k >= 0 {
		m.Do.Add(recovery.Action{Kind: recovery.ReturnRead, Read: l.replay[k].reason})
		return
	}
	if m.trial.on() {
		m.Do.Add(recovery.Action{Kind: recovery.ReturnRead})
	}
}

func (m *machine) onReadRepeated() {
	l := &m.determinants
	if k := l.nextRead(); k >= 0 {
		copy(l.replay[1:], l.replay[:k])
		l.replay = l.replay[1:]
	}
}

func (m *machine) onReadMade(read string) {
	if m.Pessimism == recovery.Optimistic && m.Bug != bugs.NoReads {
		m.determinants.add(entry{kind: readKind, reason: read})
	}
}

// checkReads fails a spout that emits without asking for the reads of its predecessor. It would
// repeat its record for ever, and never take a snapshot. What it emits before its first poll is of an import.
func (m *machine) checkReads() {
	if l := &m.determinants; l.polled && !l.asked && l.nextRead() >= 0 {
		m.failReplay("its source has no partitions, and the recorded one had")
	}
}
