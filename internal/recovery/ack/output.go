package ack

import (
	"math"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/msgid"
)

// An output is the source's end of a channel. It retains every frame until a snapshot of the target covers it (A4).
//
//	#1 … stable ├── consumed ──┤── sent ──┤ emitted
//
// Invariant: stable <= emitted, and consumed <= sent <= emitted once the channel is open.
type output struct {
	recovery.Outlet
	begun  msgid.Seq         // emitted in the snapshot from which this incarnation was restored
	writer msgid.Incarnation // the incarnation that took that snapshot
	sent   msgid.Seq         // in flight, or acknowledged
	resent msgid.Seq         // the last that was sent on the replay subject
	cut    place
	lent   []piece // in flight, in buffers of the machine's own

	at    recovery.Tick // when to send again, to mark or to greet; 0: never
	delay recovery.Tick
}

// A piece is a part of a frame, in a buffer that is used again when it is acknowledged.
type piece struct {
	last msgid.Seq
	raw  []byte
}

// onSealed retains a new frame, and sends as many as the window allows.
func (m *Machine) onSealed(out *output, f channel.Frame) {
	m.Emit(&out.Outlet, f)
	m.Retain(&out.Outlet, f, 0)
	m.pump(out)
}

// pump sends tuples in order, as far as the window reaches (A1), and no more than a window of bytes. Tuples that were sent
// before go on the replay subject; new ones wait until those have been acknowledged, since they might overtake them.
func (m *Machine) pump(out *output) {
	if !out.Open || m.holding && m.Bug != EarlyEnd {
		return
	}
	most := m.limit(out)
	for before := out.sent; out.sent < most; before = out.sent {
		again := out.sent < out.Released
		switch {
		case again:
			most = min(most, out.Released)
		case out.Consumed < out.resent:
			return
		}
		if r := out.Retained.At(out.Retained.Find(out.sent + 1)); r.Offset >= out.Credit+uint64(m.Window) {
			return
		}
		f, err := m.next(out, most)
		if err != nil {
			m.Fail(err)
			return
		}
		out.sent = f.Last()
		if before == out.Consumed {
			m.arm(out)
		}
		if again {
			out.resent = out.sent
			m.Account.Counters.Resent += uint64(f.Count)
			m.Do.Add(recovery.Action{Kind: recovery.Resend, Output: out.Index, Frame: f})
			continue
		}
		out.Released = out.sent
		m.Do.Add(recovery.Action{Kind: recovery.Publish, Output: out.Index, Frame: f})
	}
}

// limit returns the last tuple that may be sent: not beyond the window, and no end mark before the last snapshot is
// durable (A7).
func (m *Machine) limit(out *output) msgid.Seq {
	last := out.Emitted
	if m.Stage.Finished() && !m.Snap.Final() && m.Bug != EarlyEnd {
		last--
	}
	return min(last, out.Consumed+msgid.Seq(m.AckWindow))
}

// onPosition: the target reports its position, in the numbers of one incarnation of this task.
func (m *Machine) onPosition(out *output, sig *channel.Signal) {
	if !m.admitTarget(out, sig) {
		return
	}
	switch {
	case sig.For != m.Incarnation && out.Open: // it was sent before the two agreed
	case sig.For != m.Incarnation:
		// Not limited by the position that the target reports, which may be out of date when it receives this.
		m.signalTarget(out, channel.Signal{Kind: channel.Mark, Flags: channel.Greet, For: sig.Incarnation, Seq: m.common(out, sig.For)})
	case sig.Have > out.Emitted: // A8: this task's log has lost an incarnation, and gave its number to this one
		m.Fail(&recovery.WentBackError{Channel: out.Port.ID, Restored: out.Emitted, Stable: sig.Have, Source: true})
	case sig.Consumed > sig.Have || sig.Seq > sig.Consumed:
		m.Account.Counters.Rejected++
	default:
		m.onAgreed(out, sig)
	}
}

// onAgreed takes the position of a target that follows this incarnation.
func (m *Machine) onAgreed(out *output, sig *channel.Signal) {
	if !out.Open {
		out.Open = true
		out.Released = max(out.Released, sig.Have)
		m.rewind(out, max(sig.Have, out.Stable))
		out.SetConsumed(max(sig.Consumed, out.Stable))
		m.arm(out)
		m.CheckCaughtUp()
	} else if sig.Consumed > out.Consumed {
		out.SetConsumed(sig.Consumed)
		out.sent = max(out.sent, out.Consumed)
		m.takeBack(out)
		m.arm(out)
	}
	if sig.Kind == channel.Hello {
		m.signalTarget(out, channel.Signal{Kind: channel.Mark, For: sig.Incarnation, Seq: out.Released})
	}
	if out.StableInc = sig.Incarnation; sig.Seq > out.Stable {
		m.trim(out, sig.Seq)
	} else if m.Bug == EarlyTrim {
		m.trim(out, max(out.Stable, sig.Consumed))
	}
	m.pump(out)
	m.CheckDone()
}

// admitTarget checks the incarnation of the target (A5), and that its log has not gone back (A8). A new incarnation makes
// only this channel begin anew. admitTarget reports whether the signal counts.
func (m *Machine) admitTarget(out *output, sig *channel.Signal) bool {
	if answer := m.Objection(&out.Outlet, sig, min(sig.Seq, m.common(out, sig.For))); answer.Kind != 0 {
		m.signalTarget(out, answer)
		return false
	}
	if sig.Incarnation > out.Target {
		out.Target, out.Open = sig.Incarnation, false
		out.delay, out.at = m.MarkEvery, m.Now+m.MarkEvery // it is greeted if its next answer is lost
	}
	return true
}

// common returns up to where an incarnation of this task has the numbers of this one (A6): two have the same up to the
// snapshot with which the later began. With incarnations before the one that took this snapshot, only
// the stable position is known to be common.
func (m *Machine) common(out *output, as msgid.Incarnation) msgid.Seq {
	switch {
	case as == m.Incarnation:
		return math.MaxUint64
	case as >= out.writer:
		return out.begun
	}
	return out.Stable
}

// rewind makes the next tuple to be sent the one after s.
func (m *Machine) rewind(out *output, s msgid.Seq) {
	out.sent = s
	m.takeBack(out)
}

// trim drops the frames that a durable snapshot of the target covers (A4).
func (m *Machine) trim(out *output, stable msgid.Seq) {
	out.Stable, out.Fresh = stable, true
	m.Free(&out.Outlet, stable)
}

// greet asks the target for its position.
func (m *Machine) greet(out *output) {
	out.delay = recovery.Backoff(out.delay, m.MarkEvery, m.MarkMax)
	out.at = m.Now + out.delay
	m.signalTarget(out, channel.Signal{Kind: channel.Mark, Flags: channel.Greet, Seq: out.Emitted})
}

// arm sets the time at which an open channel is checked again, with the shortest delay.
func (m *Machine) arm(out *output) {
	switch {
	case out.Consumed < out.sent:
		out.delay = m.RetryEvery
	case out.Stable < out.Released:
		out.delay = m.MarkEvery
	default:
		out.at = 0
		return
	}
	out.at = m.Now + out.delay
}

// tickOutput sends again the tuples that were not acknowledged in time (A2). When all are, and some are not stable, it asks
// the target now and then, since an ACK may be lost.
func (m *Machine) tickOutput(out *output) {
	if out.at == 0 || m.Now < out.at {
		return
	}
	switch {
	case !out.Open:
		m.greet(out)
	case out.Consumed < out.sent && m.Bug != NoResend:
		delay := recovery.Backoff(out.delay, m.RetryEvery, m.RetryMax)
		m.rewind(out, out.Consumed)
		m.pump(out)
		out.delay, out.at = delay, m.Now+delay
	case out.Stable < out.Released:
		out.delay = recovery.Backoff(out.delay, m.MarkEvery, m.MarkMax)
		out.at = m.Now + out.delay
		m.mark(out)
	default:
		out.at = 0
	}
}

// mark asks the target for an ACK, and for a snapshot if much is retained.
func (m *Machine) mark(out *output) {
	sig := channel.Signal{Kind: channel.Mark, Seq: out.Released}
	if m.RetainedBytes >= m.SoftBound {
		sig.Flags |= channel.Urge
	}
	m.signalTarget(out, sig)
}
