package backtrack

import (
	"encoding/binary"
	"fmt"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/recovery/bugs"
	"github.com/askback/askback/internal/stored"
)

// snapshots holds the schedule of the task's snapshots. Snapshots run as a wave against the stream (C3): a task without
// unstable output starts it, and every other takes its own when all its targets have reported the wave, so that nearly all
// its outputs are stable and need not be stored.
type snapshots struct {
	wave    uint64
	urge    urge
	ackedAt recovery.Tick // when a durable snapshot was last reported to the sources
	awaited bool          // a reader waits for the next one
	hurried bool          // a reader waits for the current one, or for the next

	// The current snapshot, or the last one:
	urged        bool // a source has asked for it
	forwarded    bool // and the targets were urged to cover it
	capturedWave uint64
	capturedLast uint64 // the number of the newest entry of the determinant log that it covers
	unrepeated   []byte // those of them that a parked task has not repeated (K4)
}

// considerSnapshot takes a snapshot if one is due and may be taken now: not while the operator runs, and not
// while recorded determinants are repeated (C1), nor on trial (P1).
func (m *machine) considerSnapshot() {
	s := &m.snap
	if m.suspended && m.Stage == recovery.StageRunning { // one that was frozen before the run goes its way
		m.considerUpload()
		return
	}
	if m.Stage == recovery.StageRunning || m.Stage == recovery.StageFailed || m.repeating() || m.trial.on() || m.standIn {
		return
	}
	if m.Snap.Phase() != recovery.NoSnapshot {
		m.considerUpload()
		return
	}
	if m.needsVerdicts() {
		return
	}
	if at := m.SnapshotAt(recovery.Sooner(m.waveAt(), m.aheadAt())); at == 0 || m.Now < at {
		return
	}
	s.urged, s.forwarded = m.forgetUrge(), false
	if !m.Snap.Dirty() && m.aheadAt() == 0 {
		m.passWave()
		return
	}
	if m.Snap.Begin(m.Do); m.LogAhead {
		m.beginAhead(&m.Do.List[len(m.Do.List)-1])
	}
}

// waveAt returns the moment from which the wave, an urge or a waiting frame makes a snapshot due; 0: never.
func (m *machine) waveAt() recovery.Tick {
	s := &m.snap
	switch {
	case m.Pessimism != recovery.Optimistic && m.gated():
		return max(1, m.Now)
	case s.awaited && m.Pessimism != recovery.Optimistic:
		return max(1, m.Now)
	case s.awaited:
		return m.Snap.Soon(min(m.SnapshotEvery, 1000))
	case m.parked && m.Snap.Dirty() && !m.obliged():
		return m.Snap.After(1)
	case !m.Snap.Dirty() && (len(m.in) == 0 || s.urge.inputs == 0 && m.standings.unstable == 0 && !m.holdsInput()): // nobody waits for a wave
		return 0
	}
	settled, fresh := m.standings.unstable == 0, m.standings.unheard == 0
	switch {
	case s.urge.inputs > 0:
		return m.urgedAt()
	case settled, fresh && (s.urged || m.thrifty()): // that wave was the answer to its own urge, or the next is far
		return m.Snap.After(m.SnapshotEvery)
	case fresh:
		return m.soonest()
	}
	return m.Snap.After(3 * m.SnapshotEvery)
}

// holdsInput reports whether tuples have come that the operator has yet to take.
func (m *machine) holdsInput() bool {
	return !recovery.All(m.in, func(in *input) bool { return in.Consumed == in.Accepted })
}

// soonest returns the moment after the least pause between two snapshots, however much they are urged: longer with many inputs, since each
// snapshot is reported on all of them.
func (m *machine) soonest() recovery.Tick {
	return max(m.Snap.Soon(m.SnapshotEvery), m.Snap.After(min(m.SnapshotEvery, recovery.Crowd(len(m.in))/8)))
}

// snapshotWake returns when a snapshot may become due, or may be uploaded, without an event.
func (m *machine) snapshotWake() recovery.Tick {
	due := recovery.Tick(0)
	if !m.repeating() && !m.trial.on() && !m.standIn && !m.suspended && !m.needsVerdicts() {
		due = m.SnapshotAt(recovery.Sooner(m.waveAt(), m.aheadAt()))
	}
	return m.Snap.Wake(m.Now, due, m.uploadAt())
}

// onSnapshotAwaited hurries the snapshot that covers the present state.
func (m *machine) onSnapshotAwaited() {
	m.snap.hurried = true
	m.snap.awaited = m.Snap.Dirty()
	m.considerSnapshot()
}

// onFrozen notes the positions that the snapshot covers. It may be uploaded some time later.
func (m *machine) onFrozen() {
	if m.Snap.Phase() == recovery.SnapshotFreezing {
		m.determinants.verdicts.covered = true
		m.freeze()
		m.considerUpload()
	}
}

// considerUpload uploads a frozen snapshot when the targets have made all stable that was emitted by then: it need not hold
// any frame. At full load the frames on their way are a quarter of the traffic, and writing them to the log cost more than
// all other work of recovery.
func (m *machine) considerUpload() {
	switch s := &m.snap; {
	case m.Snap.Phase() != recovery.SnapshotFrozen:
	case m.Now >= m.uploadAt() || m.standings.uncovered == 0:
		m.Snap.Upload(m.Do)
	case !s.forwarded && m.forwards():
		m.forwardUrge()
	}
}

// uploadWaits reports whether a frozen snapshot may wait for the targets. It may not if frames or readers wait for it.
func (m *machine) uploadWaits() bool {
	return m.Pessimism == recovery.Optimistic && !m.LogAhead && !m.snap.hurried
}

// uploadAt returns the moment from which a frozen snapshot is uploaded in any case.
func (m *machine) uploadAt() recovery.Tick {
	if !m.uploadWaits() {
		return m.Now
	}
	if m.spares() { // it would hold many frames, and queues are long
		return m.Snap.UploadAt(4 * m.SnapshotEvery)
	}
	if len(m.in) == 0 && m.snap.urged { // the ACKs come through the whole graph, and no source waits for this snapshot
		return m.Snap.UploadAt(2 * m.SnapshotEvery)
	}
	return m.Snap.UploadAt(m.SnapshotEvery)
}

// freeze notes the present positions: the snapshot covers all tuples consumed and emitted so far.
func (m *machine) freeze() {
	m.Freeze()
	m.determinants.mergeable = false
	m.notes.frozen = len(m.notes.pending)
	m.nextWave()
	m.snap.capturedWave, m.snap.capturedLast = m.snap.wave, m.determinants.last
	m.snap.unrepeated, m.snap.awaited = nil, false
	if entries := m.unrepeated(); len(entries) > 0 {
		m.snap.unrepeated = encodeDeterminants(m.determinants.last, entries)
	}
	if m.LogAhead {
		m.freezeAhead()
	}
	if m.Bug == bugs.EarlyAck {
		for i := range m.in {
			m.in[i].Stable = m.in[i].Consumed
		}
	}
}

// passWave reports a wave to the sources without a snapshot, since there is no change to store.
func (m *machine) passWave() {
	m.Snap.Skip(m.Now)
	m.nextWave()
	m.ackWave()
}

func (m *machine) nextWave() {
	m.snap.wave++
	for o := range m.out {
		m.out[o].Fresh = false
	}
	m.recountAll()
}

// onUploaded: the snapshot is durable. Entries of the determinant log up to it need no other record, and sources may
// trim (C2).
func (m *machine) onUploaded() {
	s := &m.snap
	if !m.Uploaded() {
		return
	}
	s.hurried = s.awaited
	if m.determinants.covered(s.capturedLast); m.LogAhead {
		m.storedAhead()
	}
	if m.Pessimism == recovery.Optimistic || m.Snap.Final() || m.Snap.Draining() || m.Now > s.ackedAt {
		s.ackedAt = m.Now
		m.ackWave()
	}
	for o := range m.out {
		m.pump(&m.out[o])
	}
	m.CheckDone()
	m.considerSnapshot()
}

// onLogLost: records in flight are gone with the log. A full snapshot replaces them all; no frame is released until it is
// durable. Determinants that were being repeated are repeated first.
func (m *machine) onLogLost() {
	m.Snap.LogLost()
	m.determinants.inFlight = false
	m.determinants.drop(len(m.determinants.pending))
	m.considerSnapshot()
}

const (
	snapshotVersion = stored.Backtrack
	snapshotOrdered = 2 // from this version on a snapshot has the determinants that no record holds
	snapshotParked  = 3 // and those that are yet to be repeated; it is written only if there are any
)

// Capture implements recovery.Machine (C1). It holds the machine's positions at the last Frozen (or now, if there was
// none), and the frames up to then that are not stable yet: a full capture all of them, an increment, like one of
// keyed state (C4), those since the snapshot before. The reader drops those that have become stable. It also holds the
// determinants that it covers and no record has (D5).
func (m *machine) Capture(dst []byte, full bool) []byte {
	s := &m.snap
	if !m.Snap.Phase().Noted() {
		m.freeze()
	}
	m.Snap.Captured()
	m.notes.drop(m.notes.frozen)
	m.current = false
	if s.unrepeated == nil {
		dst = append(dst, snapshotOrdered)
	} else {
		dst = stored.AppendText(append(dst, snapshotParked), s.unrepeated)
	}
	dst = binary.AppendUvarint(dst, s.capturedWave)
	dst = binary.AppendUvarint(dst, s.capturedLast)
	dst = recovery.AppendBool(dst, m.Snap.Closing())
	if m.Bug == bugs.OrderForgotten {
		dst = append(dst, 0)
	} else {
		dst = m.determinants.appendCovered(dst, s.capturedLast)
	}
	return m.AppendChannels(dst, full)
}

var errSnapshot = fmt.Errorf("backtrack: snapshot: %w", checkpoint.ErrDamaged)

// apply reads the result of a Capture into a machine that is being restored, and adds the frames to those of each output.
func (m *machine) apply(part []byte, frames [][]channel.Frame) error {
	d := recovery.Decode(part)
	head, err := decodeHead(d)
	if err != nil {
		return err
	}
	m.snap.wave, m.determinants.last = head.wave, head.last
	if m.determinants.replay = nil; head.unrepeated != nil {
		if _, m.determinants.replay, err = decodeDeterminants(head.unrepeated, len(m.in)); err != nil {
			return err
		}
	}
	if head.closing {
		m.Stage.Finish()
	}
	if err := m.ReadChannels(d, frames); err != nil {
		return fmt.Errorf("%w: %w", errSnapshot, err)
	}
	return nil
}

// A snapshotHead is the first part of a snapshot.
type snapshotHead struct {
	wave    uint64
	last    uint64 // the number of the newest determinant that it covers
	closing bool
	record  []byte // the determinants that it covers and no record has, encoded like one; empty: none

	unrepeated []byte // see snapshots
}

func decodeHead(d *recovery.Decoder) (h snapshotHead, err error) {
	v := d.Byte()
	if v == 0 || v > snapshotVersion {
		return h, fmt.Errorf("%w: version %d, this build reads up to %d", errSnapshot, v, snapshotVersion)
	}
	if v >= snapshotParked {
		h.unrepeated = d.Bytes(d.Uvarint())
	}
	h.wave, h.last, h.closing = d.Uvarint(), d.Uvarint(), d.Bool()
	if v >= snapshotOrdered {
		h.record = d.Bytes(d.Uvarint())
	}
	return h, nil
}
