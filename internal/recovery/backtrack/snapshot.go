package backtrack

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/msgid"
)

// snapshots holds the schedule of the task's snapshots. Snapshots run as a wave against the stream (C3): a task without
// unstable output starts it, and every other takes its own when all its targets have reported the wave, so that nearly all
// its outputs are stable and need not be stored.
type snapshots struct {
	recovery.Snapshots
	wave    uint64
	urge    urge
	ackedAt recovery.Tick // when a durable snapshot was last reported to the sources

	// The current snapshot, or the last one:
	urged        bool // a source has asked for it
	forwarded    bool // and the targets were urged to cover it
	capturedWave uint64
	capturedLast uint64 // the number of the newest entry of the determinant log that it covers
}

// considerSnapshot takes a snapshot if one is due and may be taken now: not while the operator runs, and not
// while recorded determinants are repeated (C1), nor on trial (P1).
func (m *machine) considerSnapshot() {
	s := &m.snap
	if m.stage == recovery.StageRunning || m.stage == recovery.StageFailed || m.replaying() || m.trial.on() {
		return
	}
	if s.Phase() != recovery.NoSnapshot {
		m.considerUpload()
		return
	}
	if at := m.snapshotAt(); at == 0 || m.now < at {
		return
	}
	s.urged, s.forwarded = m.forgetUrge(), false
	if !s.Dirty() {
		m.passWave()
		return
	}
	s.Begin(m.do)
}

// snapshotAt returns the moment from which a snapshot is due; 0: never, in the present state.
func (m *machine) snapshotAt() recovery.Tick {
	s := &m.snap
	if at, forced := s.Forced(m.now, m.stage.Finished()); forced {
		return at
	}
	drain := recovery.DrainAt(&s.Snapshots, m.in, func(in *input) bool { return in.ready.Len() > 0 }) // C6
	return recovery.Sooner(drain, m.waveAt())
}

// waveAt returns the moment from which the wave, an urge or a waiting frame makes a snapshot due; 0: never.
func (m *machine) waveAt() recovery.Tick {
	s := &m.snap
	switch {
	case m.cfg.Pessimism != recovery.Optimistic && m.gated():
		return max(1, m.now)
	case !s.Dirty() && (len(m.in) == 0 || s.urge.inputs == 0 && m.standings.unstable == 0 && !m.holdsInput()): // nobody waits for a wave
		return 0
	}
	settled, fresh := m.standings.unstable == 0, m.standings.unheard == 0
	switch {
	case s.urge.inputs > 0:
		return m.urgedAt()
	case settled, fresh && (s.urged || m.thrifty()): // that wave was the answer to its own urge, or the next is far
		return s.After(m.cfg.SnapshotEvery)
	case fresh:
		return m.soonest()
	}
	return s.After(3 * m.cfg.SnapshotEvery)
}

// holdsInput reports whether tuples have come that the operator has yet to take.
func (m *machine) holdsInput() bool {
	return !recovery.All(m.in, func(in *input) bool { return in.consumed == in.accepted })
}

// soonest returns the moment after the least pause between two snapshots, however much they are urged: longer with many inputs, since each
// snapshot is reported on all of them.
func (m *machine) soonest() recovery.Tick {
	return max(m.snap.Soon(m.cfg.SnapshotEvery), m.snap.After(min(m.cfg.SnapshotEvery, recovery.Crowd(len(m.in))/8)))
}

// snapshotWake returns when a snapshot may become due, or may be uploaded, without an event.
func (m *machine) snapshotWake() recovery.Tick {
	due := recovery.Tick(0)
	if !m.replaying() && !m.trial.on() {
		due = m.snapshotAt()
	}
	return m.snap.Wake(m.now, due, m.uploadAt())
}

// onFrozen notes the positions that the snapshot covers. It may be uploaded some time later.
func (m *machine) onFrozen() {
	if m.snap.Phase() == recovery.SnapshotFreezing {
		m.freeze()
		m.considerUpload()
	}
}

// considerUpload uploads a frozen snapshot when the targets have made all stable that was emitted by then: it need not hold
// any frame. At full load the frames on their way are a quarter of the traffic, and writing them to the log cost more than
// all other work of recovery.
func (m *machine) considerUpload() {
	switch s := &m.snap; {
	case s.Phase() != recovery.SnapshotFrozen:
	case m.now >= m.uploadAt() || m.standings.uncovered == 0:
		s.Upload(m.do)
	case !s.forwarded && (s.urged || s.urge.inputs > 0 || m.spares()):
		m.forwardUrge()
	}
}

// uploadAt returns the moment from which a frozen snapshot is uploaded in any case.
func (m *machine) uploadAt() recovery.Tick {
	if m.cfg.Pessimism != recovery.Optimistic {
		return m.now // frames wait for it
	}
	if m.spares() { // it would hold many frames, and queues are long
		return m.snap.UploadAt(4 * m.cfg.SnapshotEvery)
	}
	if len(m.in) == 0 && m.snap.urged { // the ACKs come through the whole graph, and no source waits for this snapshot
		return m.snap.UploadAt(2 * m.cfg.SnapshotEvery)
	}
	return m.snap.UploadAt(m.cfg.SnapshotEvery)
}

// freeze notes the present positions: the snapshot covers all tuples consumed and emitted so far.
func (m *machine) freeze() {
	s := &m.snap
	s.Note(m.now, m.stage.Finished())
	m.determinants.mergeable = false
	m.nextWave()
	s.capturedWave, s.capturedLast = s.wave, m.determinants.last
	for i := range m.in {
		in := &m.in[i]
		in.capturing, in.capturingSum, in.capturingEnd = in.consumed, in.sum, in.ended
		if m.cfg.Bug == earlyAck {
			in.stable = in.consumed
		}
	}
	for o := range m.out {
		out := &m.out[o]
		out.captured, out.capturedSum = out.emitted, out.sum
	}
	m.recountAll()
}

// passWave reports a wave to the sources without a snapshot, since there is no change to store.
func (m *machine) passWave() {
	m.snap.Skip(m.now)
	m.nextWave()
	m.ackAll()
}

func (m *machine) nextWave() {
	m.snap.wave++
	for o := range m.out {
		m.out[o].fresh = false
	}
	m.recountAll()
}

// onUploaded: the snapshot is durable. Entries of the determinant log up to it need no other record, and sources may
// trim (C2).
func (m *machine) onUploaded() {
	s := &m.snap
	if !s.Uploaded(m.now) {
		return
	}
	m.status.Counters.Snapshots++
	m.determinants.covered(s.capturedLast)
	for i := range m.in {
		m.in[i].stable = m.in[i].capturing
	}
	if m.cfg.Pessimism == recovery.Optimistic || s.Final() || s.Draining() || m.now > s.ackedAt {
		s.ackedAt = m.now
		m.ackAll()
	}
	for o := range m.out {
		m.out[o].saved = m.out[o].captured
		m.pump(&m.out[o])
	}
	m.checkDone()
	m.considerSnapshot()
}

// onLogLost: records in flight are gone with the log. A full snapshot replaces them all; no frame is released until it is
// durable. Determinants that were being repeated are repeated first.
func (m *machine) onLogLost() {
	m.snap.LogLost()
	m.determinants.inFlight = false
	m.determinants.drop(len(m.determinants.pending))
	m.considerSnapshot()
}

const (
	snapshotVersion = stored.Backtrack
	snapshotOrdered = 2 // from this version on a snapshot has the determinants that no record holds
)

// Capture implements recovery.Machine (C1). It holds the machine's positions at the last Frozen (or now, if there was
// none), and the frames up to then that are not stable yet: a full capture all of them, an increment, like one of
// keyed state (C4), those since the snapshot before. The reader drops those that have become stable. It also holds the
// determinants that it covers and no record has (D5).
func (m *machine) Capture(dst []byte, full bool) []byte {
	s := &m.snap
	if !s.Phase().Noted() {
		m.freeze()
	}
	s.Captured()
	m.current = false
	size := mostHeader + mostPort*(len(m.in)+len(m.out))
	for o := range m.out {
		size += m.out[o].retained.Size(m.out[o].capture(full))
	}
	dst = slices.Grow(dst, size)
	dst = append(dst, snapshotVersion)
	dst = binary.AppendUvarint(dst, s.capturedWave)
	dst = binary.AppendUvarint(dst, s.capturedLast)
	dst = recovery.AppendBool(dst, s.Closing())
	if m.cfg.Bug == orderForgotten {
		dst = append(dst, 0)
	} else {
		dst = m.determinants.appendCovered(dst, s.capturedLast)
	}
	dst = binary.AppendUvarint(dst, uint64(len(m.in)))
	for i := range m.in {
		in := &m.in[i]
		dst = binary.AppendUvarint(dst, uint64(in.port.Number))
		dst = binary.AppendUvarint(dst, uint64(in.capturing))
		dst = binary.LittleEndian.AppendUint32(dst, in.capturingSum)
		dst = recovery.AppendBool(dst, in.capturingEnd)
	}
	dst = binary.AppendUvarint(dst, uint64(len(m.out)))
	for o := range m.out {
		out := &m.out[o]
		dst = binary.AppendUvarint(dst, uint64(out.port.Number))
		dst = binary.AppendUvarint(dst, uint64(out.captured))
		dst = binary.LittleEndian.AppendUint32(dst, out.capturedSum)
		dst = binary.AppendUvarint(dst, uint64(min(out.stable, out.captured)))
		dst = binary.AppendUvarint(dst, uint64(out.stableInc))
		from, to := out.capture(full)
		dst = out.retained.Append(dst, from, to)
	}
	return dst
}

// The most bytes of a snapshot's head, and of what it has of a channel beside frames.
const (
	mostHeader = 64
	mostPort   = 5 * binary.MaxVarintLen64
)

// capture returns which retained frames the current snapshot holds.
func (out *output) capture(full bool) (from, to int) {
	to = out.retained.Find(out.captured + 1)
	if !full {
		from = min(to, out.retained.Find(out.saved+1))
	}
	return from, to
}

var errSnapshot = fmt.Errorf("backtrack: snapshot: %w", checkpoint.ErrDamaged)

// apply reads the result of a Capture into a machine that is being restored, and adds the frames to those of each output.
func (m *machine) apply(part []byte, frames [][]channel.Frame, full bool) error {
	d := recovery.Decode(part)
	head, err := decodeHead(d)
	if err != nil {
		return err
	}
	m.snap.wave, m.determinants.last = head.wave, head.last
	if head.closing {
		m.stage.Finish()
	}
	d.Ports("inputs", len(m.in))
	for i := range m.in {
		in := &m.in[i]
		d.Port(in.port)
		in.consumed = msgid.Seq(d.Uvarint())
		in.sum = d.Uint32()
		in.ended = d.Bool()
	}
	d.Ports("outputs", len(m.out))
	for o := range m.out {
		if full {
			frames[o] = nil
		}
		out := &m.out[o]
		d.Port(out.port)
		out.emitted, out.sum = msgid.Seq(d.Uvarint()), d.Uint32()
		out.stable, out.stableInc = msgid.Seq(d.Uvarint()), msgid.Incarnation(d.Uvarint())
		frames[o] = append(frames[o], d.Frames(out.port, m.cfg.Plan)...)
	}
	if err := d.Err(); err != nil {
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
}

func decodeHead(d *recovery.Decoder) (h snapshotHead, err error) {
	v := d.Byte()
	if v == 0 || v > snapshotVersion {
		return h, fmt.Errorf("%w: version %d, this build reads up to %d", errSnapshot, v, snapshotVersion)
	}
	h.wave, h.last, h.closing = d.Uvarint(), d.Uvarint(), d.Bool()
	if v >= snapshotOrdered {
		h.record = d.Bytes(d.Uvarint())
	}
	return h, nil
}
