package backtrack

import (
	"cmp"
	"math"

	"github.com/askback/askback/internal/recovery"
)

// A spout whose input may vanish logs ahead (D8): a frame is released when a durable snapshot holds
// it, with the position behind it. Restored, the spout has all that its targets can ask for.
//
//	read ─► fused steps ─► frames ── snapshot: position, reads, new frames ──► released
//
// Its reads are never appended alone, or a restore would have to repeat them. The snapshots are
// ordinary ones, so a program may begin or cease to log ahead at any start.
type logAhead struct {
	// complete: nothing was released beyond the newest snapshot, so a trial needs no input. Such a
	// snapshot is stored with wave 0, which no other has. A spout reports its waves to nobody.
	complete bool

	position int // bytes that the last snapshot had beside frames; see recovery.LargePosition
	waiting  int // bytes of the frames that were sealed since
	frozenAt recovery.Tick

	// The increments since the last full snapshot.
	increments, chainBytes int
	fullAt                 recovery.Tick
}

const (
	untilStored = math.MaxUint64 // the gate of a frame that waits for a snapshot

	// A position has all partitions, and may be far larger than the frames that wait. A task then
	// encodes no more than so many bytes of positions a millisecond.
	positionRate = 256
	// A restore asks the log for each increment.
	maxIncrements = 256
	// What an increment is taken to hold of a large position. The task knows, and may make it a full one.
	smallDelta = 1 << 10
)

// logsAhead reports whether new frames wait for a snapshot. None is taken on trial, or while the
// record of a program that did not log ahead is repeated.
func (m *machine) logsAhead() bool { return m.LogAhead && !m.replaying() && !m.trial.on() }

// restoreAhead ends a restore. A spout that logs ahead no more stores that before it reads on.
func (m *machine) restoreAhead(h *recovery.History) {
	if m.Until != nil || len(h.Later) > 0 || m.replaying() { // for a debugger, or after an earlier release has read on
		return
	}
	m.logged.complete = m.Spout && len(h.Chain) > 0 && m.snap.wave == 0 && len(m.determinants.verdicts.left) == 0
	if m.logged.complete && !m.LogAhead && !m.Stage.Finished() {
		m.Snap.Anchor()
	}
}

// aheadAt returns the moment from which a snapshot is due for what the spout has read; 0: never.
func (m *machine) aheadAt() recovery.Tick {
	a := &m.logged
	pause := min(max(m.pace.Append, recovery.Tick(1+a.position/positionRate)), m.SnapshotEvery)
	switch {
	case !m.LogAhead:
		return 0
	case a.waiting >= max(m.Window/4, a.position), m.determinants.many(), a.waiting > 0 && m.standings.full > 0:
		return max(1, m.Now)
	case a.waiting > 0:
		return a.frozenAt + min(pause, cmp.Or(m.MaxLinger, pause))
	case len(m.determinants.pending) > 0: // the steps have dropped or combined the records
		return a.frozenAt + max(pause, m.urgeEvery())
	}
	return 0
}

// beginAhead makes the snapshot of a Freeze a full one, if that is due. A full one has all retained
// frames again, but only it lets the log drop those before.
func (m *machine) beginAhead(freeze *recovery.Action) {
	a := &m.logged
	a.increments++
	again, once := a.position, 0
	if a.position > recovery.LargePosition {
		again, once = smallDelta, a.position
	}
	a.chainBytes += a.waiting + again
	// A short chain takes little room, and can wait for a moment when few frames are retained.
	worth := max(2*m.RetainedBytes, min(16*m.RetainedBytes, m.Window))
	old := m.Now >= a.fullAt+m.SnapshotEvery/2 && a.chainBytes >= worth+once
	if freeze.Full || old || a.chainBytes >= m.HardBound || a.increments >= maxIncrements {
		freeze.Full, a.increments, a.chainBytes, a.fullAt = true, 0, 0, m.Now
	}
}

// freezeAhead is a part of freeze.
func (m *machine) freezeAhead() {
	a := &m.logged
	a.waiting, a.frozenAt = 0, m.Now
	// An incarnation that did not log ahead may have released more than this one has emitted.
	if a.complete = a.complete || !m.Account.Recovery.Open() && !m.inDebt(); a.complete {
		m.snap.capturedWave = 0
	}
}

// storedAhead opens the gates of the frames in a snapshot that is durable.
func (m *machine) storedAhead() {
	for o := range m.out {
		out := &m.out[o]
		for k := out.Retained.Find(out.Captured+1) - 1; k >= out.sent; k-- {
			out.Retained.At(k).Gate = 0
		}
	}
}
