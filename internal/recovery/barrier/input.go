package barrier

import (
	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/msgid"
)

// An input is the target's end of a channel. Its Source is the one that has sent a signal in this epoch.
type input struct {
	recovery.Inlet

	barrier wave      // the newest one known on this channel
	stand   msgid.Seq // the last item before it

	asked msgid.Seq // the ASK that is on its way goes up to here
	askAt recovery.Tick
	delay recovery.Tick
}

// hello sends the first signal of this task to its source in this epoch.
func (m *Task) hello(in *input) {
	in.delay = recovery.Backoff(in.delay, m.RetryEvery/2, m.RetryMax)
	in.HelloAt = m.Now + in.delay
	m.signalPosition(in, channel.Signal{Kind: channel.Hello, Seq: in.Consumed})
}

// ack reports to the source the positions that have arrived and are consumed, and the newest barrier that this task knows.
func (m *Task) ack(in *input) {
	in.Unacked = 0
	m.signalPosition(in, channel.Signal{Kind: channel.Ack, For: in.Source})
}

// signalPosition sends a signal to the source, with the positions of this end.
func (m *Task) signalPosition(in *input, sig channel.Signal) {
	sig.Wave, sig.Have, sig.Consumed = uint64(in.barrier), in.Accepted, in.Consumed
	m.Do.Add(m.ToSource(in.Index, sig))
}

// aligned reports whether a barrier is next on the input (B2).
func (m *Task) aligned(in *input) bool { return in.barrier > m.passed && in.Consumed >= in.stand }

// onFrame takes a frame that came in. Only the incarnation that is in this epoch may send (E3).
func (m *Task) onFrame(in *input, f channel.Frame, replay bool) {
	if !m.joined || f.Incarnation != in.Source && m.Bug != MixedEpochs {
		m.Account.Counters.Rejected += uint64(f.Count)
		return
	}
	if replay {
		m.Account.Counters.Replayed += uint64(f.Count)
	}
	in.Proven = max(in.Proven, f.Last())
	switch {
	case f.First <= in.Accepted: // frames of one incarnation never overlap in part
		m.Account.Counters.Duplicates += uint64(f.Count)
	case f.First == in.Accepted+1:
		m.accept(in, f)
		for {
			f, ok := in.Ahead.Take(in.Accepted)
			if !ok {
				break
			}
			if f.First <= in.Accepted {
				m.Account.Counters.Duplicates += uint64(f.Count)
				continue
			}
			m.accept(in, f)
		}
	case in.Ahead.Has(&f):
		m.Account.Counters.Duplicates += uint64(f.Count)
	default: // credit bounds how many there are
		in.Ahead.Add(f)
	}
	m.askForHoles(in)
}

// accept queues the next frame. Its flags name the barrier after which it was emitted, so that a barrier is known before a
// tuple behind it is consumed, even if its mark is lost (B3).
func (m *Task) accept(in *input, f channel.Frame) {
	if byte(f.Flags)-byte(in.barrier.number()) == 1 {
		in.barrier++
		in.stand = f.First - 1
	}
	m.Accept(&in.Inlet, f)
}

// onMark: the source is in this epoch, has sent up to one position, and the newest barrier is at another.
func (m *Task) onMark(in *input, sig *channel.Signal) {
	switch {
	case sig.Incarnation < in.Source:
		m.Account.Counters.Rejected++
		return
	case sig.Incarnation > in.Source:
		in.Source = sig.Incarnation
		m.caughtUp()
	}
	in.Proven = max(in.Proven, sig.Seq)
	if wave(sig.Wave) == in.barrier+1 {
		in.barrier, in.stand = wave(sig.Wave), sig.Have
	}
	m.askForHoles(in)
	m.ack(in)
	m.considerSnapshot()
}

// askForHoles asks for lost tuples once; tickInput asks again for those that do not come. Within an epoch the source has
// them, since it retains all that was not consumed.
func (m *Task) askForHoles(in *input) {
	if in.Accepted >= in.asked {
		in.asked, in.delay = 0, 0
	}
	if in.Accepted < in.Proven && in.asked == 0 {
		m.ask(in)
	}
}

func (m *Task) ask(in *input) {
	holes := in.Holes()
	if in.asked == 0 {
		m.Account.Counters.Missed += holes.Count()
	}
	in.asked = in.Proven
	in.delay = recovery.Backoff(in.delay, m.RetryEvery, m.RetryMax)
	in.askAt = m.Now + in.delay
	m.Account.Counters.Asks++
	m.signalPosition(in, channel.Signal{Kind: channel.Ask, Ranges: holes[:min(len(holes), channel.MaxRanges)]})
}

func (m *Task) tickInput(in *input) {
	if in.Source == 0 && m.Now >= in.HelloAt {
		m.hello(in)
	}
	if in.Accepted < in.Proven && m.Now >= in.askAt {
		m.ask(in)
	}
}
