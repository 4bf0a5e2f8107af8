package ack

import (
	"encoding/binary"
	"fmt"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/msgid"
)

// considerSnapshot takes a snapshot if one is due and may be taken now: not while the operator runs.
func (m *Machine) considerSnapshot() {
	if m.Stage == recovery.StageRunning || m.Stage == recovery.StageFailed {
		return
	}
	if m.Snap.Phase() != recovery.NoSnapshot {
		m.considerUpload()
		return
	}
	if at := m.SnapshotAt(m.intervalAt()); at == 0 || m.Now < at {
		return
	}
	m.urged = false
	m.Snap.Begin(m.Do)
}

// intervalAt returns the moment from which the interval or an urge makes a snapshot due; 0: never.
// Sinks take one on an interval, every other task when its targets have reported that more is
// stable: then the frames that it retains, and has to store, are few.
func (m *Machine) intervalAt() recovery.Tick {
	switch {
	case !m.Snap.Dirty():
		return 0
	case m.urged:
		return m.Snap.Soon(m.SnapshotEvery)
	}
	settled, fresh := true, true
	for o := range m.out {
		if out := &m.out[o]; out.Stable < out.Emitted {
			settled = false
			fresh = fresh && out.Fresh
		}
	}
	switch {
	case settled:
		return m.Snap.After(m.SnapshotEvery)
	case fresh:
		return m.Snap.After(max(1, m.SnapshotEvery/2))
	}
	return m.Snap.After(3 * m.SnapshotEvery)
}

// onFrozen notes the positions that the snapshot covers. It may be uploaded some time later.
func (m *Machine) onFrozen() {
	if m.Snap.Phase() == recovery.SnapshotFreezing {
		m.Freeze()
		m.considerUpload()
	}
}

// considerUpload uploads a frozen snapshot when it need not hold any frame, since the targets have made all stable that
// was emitted by then, or after a while.
func (m *Machine) considerUpload() {
	if m.Snap.Phase() == recovery.SnapshotFrozen && (m.Now >= m.Snap.UploadAt(m.SnapshotEvery) || m.capturedStable()) {
		m.Snap.Upload(m.Do)
	}
}

func (m *Machine) capturedStable() bool {
	return recovery.All(m.out, func(out *output) bool { return out.Stable >= out.Captured })
}

// onUploaded: the snapshot is durable. Sources may free the frames that it covers, and after the last one the end marks go.
func (m *Machine) onUploaded() {
	if !m.Uploaded() {
		return
	}
	m.ackAll()
	if m.Snap.Final() {
		for o := range m.out {
			m.pump(&m.out[o])
		}
	}
	m.CheckDone()
	m.considerSnapshot()
}

const snapshotVersion = stored.Ack

// Capture implements recovery.Machine. It holds the machine's positions at the last Frozen (or now, if there was none), and
// the frames up to then that are not stable yet. An increment would be hardly smaller, so each snapshot is full.
//
// A source that was restored since then may have made the machine step back; so the positions of inputs are the
// lower ones, in the source's present numbers.
func (m *Machine) Capture(dst []byte, _ bool) []byte {
	if !m.Snap.Phase().Noted() {
		m.Freeze()
	}
	m.Snap.Captured()
	dst = append(dst, snapshotVersion)
	dst = binary.AppendUvarint(dst, uint64(m.Incarnation))
	dst = recovery.AppendBool(dst, m.Snap.Closing())
	return m.AppendChannels(dst, true)
}

var errSnapshot = fmt.Errorf("ack: snapshot: %w", checkpoint.ErrDamaged)

// restore brings the machine to the newest snapshot, if there is one.
func (m *Machine) restore(h recovery.History) error {
	if len(h.Chain) == 0 {
		return nil
	}
	d := recovery.Decode(h.Chain[len(h.Chain)-1])
	if v := d.Byte(); v != snapshotVersion {
		return fmt.Errorf("%w: version %d, this build reads %d", errSnapshot, v, snapshotVersion)
	}
	writer := msgid.Incarnation(d.Uvarint())
	if d.Bool() {
		m.Stage.Finish()
	}
	m.Snap.Restore(true, m.Stage.Finished())
	frames := make([][]channel.Frame, len(m.out))
	if err := m.ReadChannels(d, frames); err != nil {
		return fmt.Errorf("%w: %w", errSnapshot, err)
	}
	for i := range m.in {
		m.in[i].began = m.in[i].Consumed
	}
	for o := range m.out {
		out := &m.out[o]
		out.writer, out.begun, out.sent = writer, out.Emitted, out.Stable
		if err := out.Retained.Restore(frames[o], out.Port, m.Incarnation, out.Stable, out.Emitted); err != nil {
			return fmt.Errorf("%w: %w", errSnapshot, err)
		}
		m.RetainedBytes += int(out.Retained.Bytes())
	}
	return nil
}
