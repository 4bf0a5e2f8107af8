package barrier

import (
	"encoding/binary"
	"fmt"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/msgid"
)

// captured is the machine's part of the newest snapshot.
type captured struct {
	wave      wave
	ended     bool
	positions []byte // of all channels, encoded
}

// considerSnapshot takes a snapshot when a barrier goes through the task: at once in a task without inputs (B1), and in any
// other when it is next on all of them (B2).
func (m *Task) considerSnapshot() {
	running := m.Stage == recovery.StageRunning || m.Stage == recovery.StageFailed
	if !m.joined || running || m.snapshot != recovery.NoSnapshot {
		return
	}
	due := len(m.in) == 0 && m.begun > m.passed
	for i := range m.in {
		due = m.aligned(&m.in[i])
		if due == (m.Bug == NoAlignment) {
			break
		}
	}
	if due {
		m.snapshot = recovery.SnapshotFreezing
		// The newest snapshot may have to be passed over for the one before, so each stands alone.
		m.Do.Add(recovery.Action{Kind: recovery.Freeze, Full: true})
	}
}

// onFrozen uploads the snapshot. A sink commits only when all tasks have the checkpoint (B6).
func (m *Task) onFrozen() {
	m.freeze()
	m.snapshot = recovery.SnapshotUploading
	m.Do.Add(recovery.Action{Kind: recovery.Upload, Tentative: m.Bug != EarlyCommit})
}

// freeze lets the barrier through: all that was emitted so far is before it, and the frames to come are behind it.
func (m *Task) freeze() {
	m.forwarding = true
	m.passed++
	m.uncommitted, m.dirty = m.uncommitted || m.dirty, false
	m.drain.uncommitted, m.drain.ran = m.drain.uncommitted || m.drain.ran, false
	c := &m.captured
	*c = captured{m.passed, m.Stage.Finished(), c.positions[:0]}
	for i := range m.in {
		in := &m.in[i]
		c.positions = recovery.AppendBool(appendPosition(c.positions, in.Port.Number, in.Consumed, in.Sum), in.Ended)
	}
	for o := range m.out {
		out := &m.out[o]
		c.positions = appendPosition(c.positions, out.Port.Number, out.Emitted, out.Sum)
		out.barrier, out.stand = m.passed, out.Emitted
	}
}

func (m *Task) onUploaded() {
	if m.snapshot == recovery.NoSnapshot {
		return
	}
	m.snapshot = recovery.NoSnapshot
	m.stored = m.captured.wave
	m.Account.Counters.Snapshots++
	m.report()
	m.considerSnapshot()
}

const (
	snapshotVersion = stored.Barrier
	ofTask          = 0
	ofCoordinator   = 1
)

var errSnapshot = fmt.Errorf("barrier: snapshot: %w", checkpoint.ErrDamaged)

// Capture implements recovery.Machine. It is always full.
func (m *Task) Capture(dst []byte, _ bool) []byte {
	if m.snapshot == recovery.SnapshotFreezing {
		m.freeze() // the caller captures at once
	}
	m.snapshot = recovery.SnapshotCaptured
	c := &m.captured
	dst = append(dst, snapshotVersion, ofTask)
	dst = binary.LittleEndian.AppendUint64(dst, uint64(c.wave))
	dst = recovery.AppendBool(dst, c.ended)
	return append(dst, c.positions...)
}

// restore brings a task to the positions of a snapshot.
func (m *Task) restore(snapshot []byte) error {
	d := recovery.Decode(snapshot)
	if !begins(d, ofTask) {
		return fmt.Errorf("%w: it is not a task's, or of another version", errSnapshot)
	}
	m.base = wave(d.LittleEndian(8))
	m.stored, m.committed = m.base, m.base
	if m.captured.ended = d.Bool(); m.captured.ended {
		m.Stage.Finish()
	}
	for i := range m.in {
		in := &m.in[i]
		p := position(d, in.Port.Number)
		in.Consumed, in.Sum, in.Accepted, in.Proven = p.Seq, p.Sum, p.Seq, p.Seq
		in.Ended = d.Bool()
	}
	for o := range m.out {
		out := &m.out[o]
		p := position(d, out.Port.Number)
		out.Emitted, out.Sum, out.Released, out.Consumed = p.Seq, p.Sum, p.Seq, p.Seq
	}
	if !d.Done() {
		return fmt.Errorf("%w: its channels are not those of %v", errSnapshot, m.Self)
	}
	return nil
}

// waveIn returns the checkpoint that a task's snapshot belongs to.
func waveIn(snapshot []byte) (wave, error) {
	d := recovery.Decode(snapshot)
	ok := begins(d, ofTask)
	w := wave(d.LittleEndian(8))
	if !ok || d.Bad {
		return 0, errSnapshot
	}
	return w, nil
}

// A decision is the content of the coordinator's log.
type decision struct {
	epoch     uint32 // the newest one that it has opened
	committed wave
	final     bool // all operators had finished by then
}

func (x decision) append(dst []byte) []byte {
	dst = append(dst, snapshotVersion, ofCoordinator)
	dst = binary.LittleEndian.AppendUint32(dst, x.epoch)
	dst = binary.LittleEndian.AppendUint64(dst, uint64(x.committed))
	return recovery.AppendBool(dst, x.final)
}

func decodeDecision(snapshot []byte) (x decision, err error) {
	d := recovery.Decode(snapshot)
	ok := begins(d, ofCoordinator)
	x.epoch, x.committed, x.final = d.Uint32(), wave(d.LittleEndian(8)), d.Bool()
	if !ok || !d.Done() {
		return decision{}, fmt.Errorf("%w: it is not the coordinator's, or of another version", errSnapshot)
	}
	return x, nil
}

func appendPosition(dst []byte, number uint32, seq msgid.Seq, sum uint32) []byte {
	dst = binary.LittleEndian.AppendUint32(dst, number)
	dst = binary.LittleEndian.AppendUint64(dst, uint64(seq))
	return binary.LittleEndian.AppendUint32(dst, sum)
}

// begins reads the beginning of a snapshot, and reports whether this build reads it, and it is of that role.
func begins(d *recovery.Decoder, role byte) bool {
	version, of := d.Byte(), d.Byte()
	return !d.Bad && version == snapshotVersion && of == role
}

func position(d *recovery.Decoder, number uint32) recovery.Position {
	if d.Uint32() != number {
		d.Fail()
	}
	return recovery.Position{Seq: msgid.Seq(d.LittleEndian(8)), Sum: d.Uint32()}
}
