package recovery

import (
	"encoding/binary"
	"slices"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/msgid"
)

// A Backup is the core of a strategy with upstream backup: each task takes snapshots of its own,
// and a source retains a frame until a durable snapshot of its target covers it.
type Backup struct {
	Core
	Snap Snapshots
	// Renumbers is set if a restored source may give its tuples other numbers. A snapshot then
	// names the incarnation that has counted each input.
	Renumbers bool
}

// Objection returns the answer to a target whose signal must not count, or a signal of no kind. An
// incarnation that was superseded gets a Mark, and one whose log went back to restored a Refuse.
func (b *Backup) Objection(out *Outlet, sig *channel.Signal, restored msgid.Seq) channel.Signal {
	if highest := max(out.Target, out.StableInc); sig.Incarnation < highest {
		b.Account.Counters.Rejected++
		// The sender learns from this that it was believed dead, or that its log has forgotten
		// incarnations; to the highest one it is a mark like any other.
		return channel.Signal{Kind: channel.Mark, Seq: out.Released, For: highest}
	}
	// A newer incarnation's snapshot covers what was stable before. An answer to this incarnation
	// covers what was stable when this began, even if the target's count of incarnations went back.
	if restored < out.Stable && sig.Incarnation > out.StableInc || restored < out.floor && sig.For == b.Incarnation {
		return channel.Signal{Kind: channel.Refuse, For: sig.Incarnation, Seq: out.Stable, Have: restored}
	}
	return channel.Signal{}
}

// OnRefuse stops a task whose log is older than the position that it has reported as stable.
func (b *Backup) OnRefuse(in *Inlet, sig *channel.Signal) {
	if sig.Incarnation < in.Source || sig.For != b.Incarnation {
		b.Account.Counters.Rejected++
		return
	}
	b.Fail(&WentBackError{Channel: in.Port.ID, Restored: sig.Have, Stable: sig.Seq})
}

// CheckDone makes the task done once its outputs are safe with its targets, and its end is durable.
func (b *Backup) CheckDone() {
	CheckDone(&b.Stage, b.Do, b.Snap.Final(), b.outlets, func(out **Outlet) bool { return (*out).Stable >= (*out).Emitted })
}

// CheckCaughtUp closes the account of a recovery: the task has consumed all that its sources had
// released when they answered its hello, and a spout has emitted all that its targets have.
func (b *Backup) CheckCaughtUp() {
	if r := &b.Account.Recovery; r.Open() {
		behind := slices.ContainsFunc(b.inlets, func(in *Inlet) bool { return !in.Answered || in.Consumed < in.Goal })
		r.CaughtUp = !behind && !(b.Spout && slices.ContainsFunc(b.outlets, (*Outlet).mayOwe))
	}
}

// mayOwe reports whether the target has, or may have, more than this incarnation has emitted.
func (out *Outlet) mayOwe() bool { return !out.Open || out.Emitted < out.Released }

// Covered reports whether durable snapshots, the task's own and its targets', cover all that the
// operator has done, and it is not about to finish.
func (b *Backup) Covered() bool {
	return !b.Snap.dirty && b.Snap.phase == NoSnapshot && b.Stage.Rests(b.InputsEnded()) &&
		!slices.ContainsFunc(b.outlets, func(out *Outlet) bool { return out.mayOwe() || out.Stable < out.Emitted })
}

// SnapshotAt returns the moment from which a snapshot is due, by the rules of Snapshots or else by
// the strategy's own; 0: never, in the present state.
func (b *Backup) SnapshotAt(own Tick) Tick {
	s := &b.Snap
	if at, forced := s.Forced(b.Now, b.Stage.Finished()); forced {
		return at
	}
	if s.draining && s.dirty && !slices.ContainsFunc(b.inlets, func(in *Inlet) bool { return in.Ready.Len() > 0 }) {
		return Sooner(own, s.After(max(drainPause, Crowd(len(b.inlets))/4)))
	}
	return own
}

// Freeze notes the present positions: the snapshot covers all tuples consumed and emitted so far.
func (b *Backup) Freeze() {
	b.Snap.Note(b.Now, b.Stage.Finished())
	for _, in := range b.inlets {
		in.Capturing, in.capturingSum, in.CapturingEnd = in.Consumed, in.Sum, in.Ended
	}
	for _, out := range b.outlets {
		out.Captured, out.capturedSum, out.Fresh = out.Emitted, out.Sum, false
	}
}

// Uploaded makes the frozen positions stable. It reports false if the log was lost meanwhile.
func (b *Backup) Uploaded() bool {
	if !b.Snap.Uploaded(b.Now) {
		return false
	}
	b.Account.Counters.Snapshots++
	for _, in := range b.inlets {
		in.Stable = in.Capturing
	}
	for _, out := range b.outlets {
		out.saved = out.Captured
	}
	return true
}

// AppendChannels appends the frozen positions, and the frames up to them that are not stable: all,
// or for an increment those since the snapshot before.
func (b *Backup) AppendChannels(dst []byte, full bool) []byte {
	const mostPort = 5 * binary.MaxVarintLen64 // bytes of a channel, beside its frames
	size := mostPort * (1 + len(b.inlets) + len(b.outlets))
	for _, out := range b.outlets {
		size += out.Retained.Size(out.capture(full))
	}
	dst = binary.AppendUvarint(slices.Grow(dst, size), uint64(len(b.inlets)))
	for _, in := range b.inlets {
		dst = binary.AppendUvarint(dst, uint64(in.Port.Number))
		if b.Renumbers {
			dst = binary.AppendUvarint(dst, uint64(in.Source))
		}
		dst = binary.AppendUvarint(dst, uint64(in.Capturing))
		dst = binary.LittleEndian.AppendUint32(dst, in.capturingSum)
		dst = AppendBool(dst, in.CapturingEnd)
	}
	dst = binary.AppendUvarint(dst, uint64(len(b.outlets)))
	for _, out := range b.outlets {
		dst = binary.AppendUvarint(dst, uint64(out.Port.Number))
		dst = binary.AppendUvarint(dst, uint64(out.Captured))
		dst = binary.LittleEndian.AppendUint32(dst, out.capturedSum)
		dst = binary.AppendUvarint(dst, uint64(min(out.Stable, out.Captured)))
		dst = binary.AppendUvarint(dst, uint64(out.StableInc))
		from, to := out.capture(full)
		dst = out.Retained.Append(dst, from, to)
	}
	return dst
}

// capture returns which retained frames the current snapshot holds.
func (out *Outlet) capture(full bool) (from, to int) {
	to = out.Retained.Find(out.Captured + 1)
	if !full {
		from = min(to, out.Retained.Find(out.saved+1))
	}
	return from, to
}

// ReadChannels brings the channels to the positions of a result of AppendChannels, which must be
// the rest of the record. It adds the frames to those of each output.
func (b *Backup) ReadChannels(d *Decoder, frames [][]channel.Frame) error {
	d.Ports("inputs", len(b.inlets))
	for _, in := range b.inlets {
		if d.Port(in.Port); b.Renumbers {
			in.Source = msgid.Incarnation(d.Uvarint())
		}
		in.Consumed, in.Sum, in.Ended = msgid.Seq(d.Uvarint()), d.Uint32(), d.Bool()
		in.Accepted, in.Proven, in.Stable, in.Capturing = in.Consumed, in.Consumed, in.Consumed, in.Consumed
	}
	d.Ports("outputs", len(b.outlets))
	for o, out := range b.outlets {
		d.Port(out.Port)
		out.Emitted, out.Sum = msgid.Seq(d.Uvarint()), d.Uint32()
		out.Stable, out.StableInc = msgid.Seq(d.Uvarint()), msgid.Incarnation(d.Uvarint())
		out.Consumed, out.floor, out.saved = out.Stable, out.Stable, out.Emitted
		frames[o] = append(frames[o], d.Frames(out.Port, b.Plan)...)
	}
	return d.Err()
}
