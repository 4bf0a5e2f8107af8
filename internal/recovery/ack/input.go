package ack

import (
	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/msgid"
)

// An input is the target's end of a channel. All its positions are numbers of one incarnation of the source.
type input struct {
	recovery.Inlet
	began      msgid.Seq // the position of this incarnation when it followed the source
	helloDelay recovery.Tick
}

// hello reports to the source where this incarnation was restored.
func (m *Machine) hello(in *input) {
	in.helloDelay = recovery.Backoff(in.helloDelay, m.RetryEvery/2, m.RetryMax)
	in.HelloAt = m.Now + max(1, in.helloDelay)
	m.report(in, channel.Hello)
}

// ack reports to the source the positions that are consumed and stable.
func (m *Machine) ack(in *input) { m.report(in, channel.Ack) }

// report sends the positions of this end, and the incarnation of the source that counted them.
func (m *Machine) report(in *input, kind channel.SignalKind) {
	m.Do.Add(m.ToSource(in.Index, channel.Signal{Kind: kind, For: in.Source, Seq: in.Stable, Have: in.Accepted, Consumed: in.Consumed}))
}

func (m *Machine) ackAll() {
	for i := range m.in {
		m.ack(&m.in[i])
	}
}

// onFrame takes the next tuples of the channel (A3).
func (m *Machine) onFrame(in *input, f channel.Frame, replay bool) {
	if f.Incarnation < in.Source { // A5: a paused old incarnation may still send
		m.Account.Counters.Rejected += uint64(f.Count)
		return
	}
	if f.Incarnation > in.Source { // it was sent to an earlier incarnation of this task, which followed that one
		m.ack(in)
		return
	}
	if replay {
		m.Account.CountReplayed(uint64(f.Count))
	}
	switch {
	case f.Last() <= in.Accepted:
		m.Account.CountDuplicates(uint64(f.Count))
		m.ack(in)
		return
	case f.First > in.Accepted+1:
		return // it is sent again, after the missing ones
	case in.ReadyBytes > 0 && in.ReadyBytes+f.Len() > m.MostQueued():
		m.Account.Counters.Overflow++ // it is sent again
		return
	case f.First <= in.Accepted && !m.Account.Trim(&f, in.Accepted):
		return
	}
	m.Accept(&in.Inlet, f)
}

// onMark: the source asks for this task's position, or reports the position to continue from.
func (m *Machine) onMark(in *input, sig *channel.Signal) {
	if sig.Incarnation < in.Source { // A5
		m.Account.Counters.Rejected++
		return
	}
	if sig.Flags&channel.Urge != 0 {
		m.urged = true
	}
	mine := sig.For == m.Incarnation
	switch {
	case mine && sig.Flags&channel.Greet != 0:
		if sig.Incarnation > in.Source {
			m.follow(in, sig.Incarnation, sig.Seq)
		}
		if !in.Answered { // it has yet to report how far it has sent
			m.hello(in)
			return
		}
	case mine && sig.Incarnation == in.Source:
		m.answered(in, sig.Seq)
		return
	}
	m.ack(in)
}

// answered: the source agrees with this task's position, and had sent up to another one.
func (m *Machine) answered(in *input, sent msgid.Seq) {
	if in.Answered {
		return
	}
	in.Answered, in.Goal = true, sent
	if sent > in.began { // some of it may have come already: the replay subject is faster
		missed := uint64(sent - in.began)
		m.Account.Counters.Missed += missed
		if m.Account.Recovery.Restored {
			m.Account.Recovery.Missed += missed
		}
	}
	m.CheckCaughtUp()
}

// follow switches to a new incarnation of the source, which shares the numbers of the last one up to a position (A6).
// Tuples above it come again, perhaps under other numbers.
func (m *Machine) follow(in *input, source msgid.Incarnation, common msgid.Seq) {
	if m.Stage.Finished() && common < in.Consumed {
		m.Fail(&recovery.WentBackError{Channel: in.Port.ID, Restored: common, Stable: in.Consumed, Source: true})
		return
	}
	in.Source = source
	if m.Bug == NoStepBack {
		common = in.Accepted
	}
	if common < in.Accepted {
		in.cutAbove(common)
	}
	if common < in.Consumed {
		in.Consumed, in.Ended = common, false
	}
	if common < in.Capturing {
		in.Capturing, in.CapturingEnd = common, false
	}
	in.Accepted = min(in.Accepted, common)
	in.Stable = min(in.Stable, common)
	in.Goal, in.began = min(in.Goal, common), in.Accepted
}

// cutAbove drops the tuples above a position from the ready queue.
func (in *input) cutAbove(s msgid.Seq) {
	for in.Ready.Len() > 0 {
		last := in.Ready.Back()
		if last.Last() <= s {
			return
		}
		in.ReadyBytes -= last.Len()
		if last.First <= s {
			if f, err := last.Cut(last.First, s); err == nil {
				*last = f
				in.ReadyBytes += f.Len()
				return
			}
			in.Accepted = last.First - 1 // its items do not add up to its count: as good as lost
		}
		in.Ready.Drop()
	}
}
