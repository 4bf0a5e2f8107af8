package backtrack

import "github.com/askback/askback/internal/recovery"

// The cost of a write sets its pace (D7, C8). The caller measures it: see recovery.Pace.

// appendAt returns the moment from which determinants are appended for frames that wait. A quarter
// of a window does not wait for the pace, or the task would soon be out of credit.
func (m *machine) appendAt(idle bool) recovery.Tick {
	l := &m.determinants
	switch {
	case l.sealed >= m.Window/4:
	case m.pace.Append > 0 && l.appendedAt != 0 && m.standings.full == 0 && !m.Snap.Draining():
		return m.pace.After(l.appendedAt)
	case !idle:
		return l.appendedAt + 1
	}
	return l.appendedAt
}

// pressed reports whether this task has no time to spare, or one before it: they may share their processors.
func (m *machine) pressed() bool { return m.pace.Pressed || m.Now < m.pressedUntil }

// thrifty reports whether tuples would wait for a snapshot of this task, or for one that it needs of a target.
func (m *machine) thrifty() bool { return m.pace.Costly && m.pressed() || m.spares() }

// spares reports whether a target has said that it is thrifty.
func (m *machine) spares() bool { return m.Now < m.sparesUntil }

// reportEnds returns until when a neighbour's report of its load holds. One that goes idle does not take it back.
func (m *machine) reportEnds() recovery.Tick { return m.Now + 2*m.SnapshotEvery }

// nextUrge returns the moment from which an output may be urged for the frames that it retains. A
// thrifty target is left alone for most of an interval: not for all, since its own wave would then
// come first, which frees frames one hop at a time.
func (m *machine) nextUrge(out *output) recovery.Tick {
	if m.spares() && m.RetainedBytes < m.HardBound/2 && m.Snap.Phase() != recovery.SnapshotFrozen {
		return out.urgeAt + 5*m.urgeEvery()
	}
	return out.urgeAt
}
