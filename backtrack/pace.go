package backtrack

import "github.com/askback/askback/internal/recovery"

// The cost of a write sets its pace (D7, C8). The caller measures it: see recovery.Pace.

// appendAt returns the moment from which determinants are appended for frames that wait. A quarter
// of a window does not wait for the pace, or the task would soon be out of credit.
func (m *machine) appendAt(idle bool) recovery.Tick {
	l, pause := &m.determinants, m.pace.Append
	if l.sealed >= m.cfg.Window/4 {
		return l.appendedAt
	}
	if l.appendedAt == 0 || m.standings.full > 0 || m.snap.Draining() {
		pause = 0
	}
	if !idle {
		pause = max(1, pause)
	}
	return l.appendedAt + pause
}

// thrifty reports whether a snapshot of this task is costly, or one that it would wait for.
func (m *machine) thrifty() bool { return m.pace.Thrifty || m.standings.thrifty > 0 }

// nextUrge returns the moment from which an output may be urged for the frames that it retains. A
// thrifty target is left alone for most of an interval: not for all, since its own wave would then
// come first, which frees frames one hop at a time.
func (m *machine) nextUrge(out *output) recovery.Tick {
	if m.standings.thrifty > 0 && m.retainedBytes < m.cfg.HardBound/2 {
		return out.urgeAt + 7*m.urgeEvery()
	}
	return out.urgeAt
}
