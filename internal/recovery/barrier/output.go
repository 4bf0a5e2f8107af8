package barrier

import (
	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/msgid"
)

// An output is the source's end of a channel.
//
//	     consumed      released          emitted
//	#1 … ───┤  in flight  ├── unsent ──────┤
//	        └────────── retained ──────────┘
//
// It retains the frames that the target has not consumed, to resend them if they are lost. Tuples that the target has
// consumed, and then loses with its state, come again from the checkpoint that all go back to.
type output struct {
	recovery.Outlet     // it is open when its Target has sent a signal in this epoch
	next            int // of the retained frames: the first unsent

	barrier wave      // the newest one emitted
	stand   msgid.Seq // the last item before it
	known   wave      // the newest one that the target has confirmed

	markAt recovery.Tick
	delay  recovery.Tick
}

// settled reports whether the target has all frames and has confirmed the newest barrier.
func (out *output) settled() bool {
	return out.Open && out.Consumed >= out.Released && out.known >= out.barrier
}

// mark reports to the target how far the channel was sent, and the position of the newest barrier.
func (m *Task) mark(out *output, answer msgid.Incarnation) {
	out.delay = recovery.Backoff(out.delay, m.MarkEvery, m.MarkMax)
	out.markAt = m.Now + out.delay
	m.signalTarget(out, channel.Signal{
		Kind: channel.Mark, For: answer, Seq: out.Released, Have: out.stand, Wave: uint64(out.barrier),
	})
}

// forward sends the marks of a barrier that has gone through the task. It is the end of every step, since a snapshot
// may be captured between steps.
func (m *Task) forward() {
	if !m.forwarding || m.Stage == recovery.StageFailed {
		return
	}
	m.forwarding = false
	for o := range m.out {
		if out := &m.out[o]; out != m.control {
			out.delay = 0
			m.mark(out, 0)
		}
	}
}

func (m *Task) tickOutput(out *output) {
	if out != m.control && !out.settled() && m.Now >= out.markAt {
		m.mark(out, 0)
	}
}

// onSealed retains a frame, and sends it if credit allows. No frame goes to the coordinator: the only item on that channel
// is the end mark, and the report holds that the task has ended.
func (m *Task) onSealed(out *output, f channel.Frame) {
	m.dirty = true
	m.Emit(&out.Outlet, f)
	if out == m.control {
		m.Do.Add(recovery.Action{Kind: recovery.Free, Output: out.Index, Frame: f})
		return
	}
	if n := out.barrier.number(); n > 0 {
		f.Flags = channel.Flags(n) // B3
		f.WriteHeader()
	}
	m.Retain(&out.Outlet, f, 0)
	m.pump(out)
}

// pump sends frames as far as credit allows.
func (m *Task) pump(out *output) {
	for r := &out.Retained; out.Open && out.next < r.Len() && r.At(out.next).Offset < r.At(0).Offset+uint64(m.Window); out.next++ {
		f := r.At(out.next).Frame
		out.Released = f.Last()
		out.delay = 0
		out.markAt = m.Now + m.MarkEvery
		m.Do.Add(recovery.Action{Kind: recovery.Publish, Output: out.Index, Frame: f})
	}
}

// onPosition: the target greets this task in this epoch, or reports its position.
func (m *Task) onPosition(out *output, sig *channel.Signal) {
	if sig.Incarnation < out.Target {
		m.Account.Counters.Rejected++
		return
	}
	if sig.Kind == channel.Hello {
		if !out.Open && sig.Consumed != out.Consumed {
			m.Fail(&recovery.WentBackError{Channel: out.Port.ID, Restored: sig.Consumed, Stable: out.Consumed})
			return
		}
		m.mark(out, sig.Incarnation)
	}
	out.Target, out.Open = sig.Incarnation, true
	out.known = max(out.known, wave(sig.Wave))
	m.trim(out, sig.Consumed)
	m.pump(out)
}

// trim frees the frames that the target has consumed.
func (m *Task) trim(out *output, consumed msgid.Seq) {
	if consumed > out.Consumed {
		out.Consumed = consumed
		out.next -= m.Free(&out.Outlet, min(consumed, out.Released))
	}
}

// onAsk resends the frames that the target has not received.
func (m *Task) onAsk(out *output, sig *channel.Signal) {
	if sig.Incarnation != out.Target {
		m.Account.Counters.Rejected++
		return
	}
	ranges := sig.Ranges
	for k := range out.next {
		f := out.Retained.At(k).Frame
		for len(ranges) > 0 && ranges[0].Last < f.First {
			ranges = ranges[1:]
		}
		if len(ranges) > 0 && ranges[0].First <= f.Last() {
			m.Account.Counters.Resent += uint64(f.Count)
			m.Do.Add(recovery.Action{Kind: recovery.Resend, Output: out.Index, Frame: f})
		}
	}
}

// blocked returns the output that keeps the task from consuming: one without credit, or, at the hard bound, the one
// that retains most; NoOutput if there is none.
func (m *Task) blocked() recovery.Output {
	return recovery.Blocked(m.out, m.Window, m.HardBound, func(out *output) (ahead, retained uint64) {
		n := out.Retained.Bytes()
		return out.Port.Load(n, out.Consumed, out.Emitted, m.Window), n
	})
}
