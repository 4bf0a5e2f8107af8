package backtrack

import (
	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/recovery/bugs"
	"github.com/askback/askback/msgid"
)

// An input is the target's end of a channel. Replayed frames do not raise Proven.
type input struct {
	recovery.Inlet
	acceptedSum uint32

	asked      msgid.Ranges // holes asked for and not yet filled
	askAt      recovery.Tick
	askDelay   recovery.Tick
	askWait    recovery.Tick // the delay of an ASK that no tick has followed yet; see ask
	helloDelay recovery.Tick
	knownTo    msgid.Incarnation // of the source, which has answered a hello; see unknown

	recorded   msgid.Seq // recorded turns go up to here: the credit that a replaying task grants
	written    msgid.Seq // the operator has written up to here outside; see short
	urged      bool      // its source has urged since the last snapshot began
	urgedTo    msgid.Seq // for a snapshot up to here, which is not consumed yet; 0: none
	overflowed bool      // a frame was dropped since the last ASK

	toldStable         msgid.Seq // by the last ACK
	toldHave, toldNeed msgid.Seq // see parkFlags

	limited bool // on trial: its source can repeat the channel only up to limit
	limit   msgid.Seq
}

// quiet reports whether the input need not be in recovery.Active.
func (in *input) quiet() bool {
	return in.Ready.Len() == 0 && in.Ahead.Len() == 0 && len(in.asked) == 0
}

// hello reports to the source where this incarnation was restored (R3). It is repeated much sooner than an ASK: the answer is
// only a mark, and the first one may be lost between NATS servers that do not know the subscription yet.
// When a wide job starts, all its channels do this at once, and answers take longer.
func (m *machine) hello(in *input) {
	in.helloDelay = max(in.helloDelay, m.RetryEvery/16)
	if m.Incarnation == 1 {
		in.helloDelay = max(in.helloDelay, min(m.RetryMax, recovery.Crowd(len(m.in))/4))
	}
	in.HelloAt = max(1, m.Now+in.helloDelay) // 0 would be never
	m.dueAt(in.HelloAt)
	in.helloDelay = recovery.Backoff(in.helloDelay, 0, m.RetryMax)
	m.signalSource(in, channel.Signal{Kind: channel.Hello, Seq: in.Stable, Have: in.Accepted, Sum: in.acceptedSum})
}

// onFrame takes a frame that was received, on the data or on the replay subject.
func (m *machine) onFrame(in *input, f channel.Frame, replay bool) {
	if f.Incarnation < in.Source && m.Bug != bugs.NoFence { // T4: a paused old incarnation may still send
		m.Account.Counters.Rejected += uint64(f.Count)
		return
	}
	if !m.trial.takes(in, &f) { // it is asked for, if its source is of this trial
		return
	}
	m.heardFrom(in, f.Incarnation)
	m.Turns.Active.Add(in.Index)
	if replay {
		m.Account.CountReplayed(uint64(f.Count))
	} else {
		in.Proven = max(in.Proven, f.Last())
	}
	switch {
	case f.Last() <= in.Accepted: // T1
		m.Account.CountDuplicates(uint64(f.Count))
		if m.Bug == bugs.DuplicateAccepted {
			in.Ready.Push(f)
		}
	case f.First > in.Accepted+1: // T2
		m.keepAhead(in, f)
	case in.Queued()+min(f.Len(), m.MostQueued()) > 2*m.MostQueued() && !m.parked: // K3
		// Frames that fill a hole are taken up to twice the bound of those above it. A frame of any length must fit in the end.
		// This may be a paused incarnation that receives the frames for which its successor gives credit.
		m.overflow(in)
	default:
		m.accept(in, f)
		m.acceptAhead(in)
	}
	m.askForHoles(in)
	if len(in.asked) > 0 && in.asked[0].First <= in.Accepted {
		in.asked = in.asked.Minus(msgid.Ranges{seqRange(1, in.Accepted)})
	}
}

// accept puts a frame that continues the channel into the ready queue. Its history must be the one consumed (T5).
func (m *machine) accept(in *input, f channel.Frame) {
	if f.First <= in.Accepted && !m.Account.Trim(&f, in.Accepted) { // T1: it straddles
		return
	}
	if f.Before != in.acceptedSum && m.Bug != bugs.ChecksumIgnored { // T5
		m.Fail(&recovery.DivergedError{
			ID:   msgid.ID{Channel: in.Port.ID, Seq: f.First},
			Want: in.acceptedSum, Got: f.Before,
		})
		return
	}
	in.acceptedSum = f.After
	in.askDelay = 0
	m.shown.renew(m.Now)
	m.Accept(&in.Inlet, f)
	if f.Flags&frameUrges != 0 {
		m.takeUrge(in, f.Last(), f.Flags&frameFull != 0)
	}
}

// acceptAhead accepts the frames that waited above a hole that is filled now.
func (m *machine) acceptAhead(in *input) {
	for m.Stage != recovery.StageFailed {
		f, ok := in.Ahead.Take(in.Accepted)
		if !ok {
			return
		}
		if f.Last() <= in.Accepted {
			m.Account.CountDuplicates(uint64(f.Count))
			continue
		}
		m.accept(in, f)
	}
}

// overflow: a frame was dropped, since the queue is full. It is asked for again later, like one that was lost on the way.
func (m *machine) overflow(in *input) {
	m.Account.Counters.Overflow++
	in.overflowed = true
	m.dueAt(m.Now + 1)
}

// keepAhead keeps a frame above a hole.
func (m *machine) keepAhead(in *input, f channel.Frame) {
	switch {
	case in.Ahead.Has(&f):
		m.Account.CountDuplicates(uint64(f.Count))
	case in.Queued()+f.Len() > m.MostQueued():
		m.overflow(in)
	default:
		in.Ahead.Add(f)
	}
}

// inputWake returns the next moment at which tickInput has work; 0: never.
func (m *machine) inputWake(in *input) (at recovery.Tick) {
	if len(in.asked) > 0 {
		at = in.askAt
	}
	if !in.Answered || m.unknown(in) {
		at = recovery.Sooner(at, in.HelloAt)
	}
	if in.overflowed {
		at = m.Now + 1
	}
	return at
}

// tickInput repeats a hello without answer, and an ASK without effect, with growing delay (T2).
func (m *machine) tickInput(in *input) {
	if in.askWait != 0 {
		in.askAt, in.askWait = m.Now-1+in.askWait, 0 // the ASK went in the millisecond before
	}
	if (!in.Answered || m.unknown(in)) && m.Now >= in.HelloAt {
		m.hello(in)
	}
	if in.overflowed && (in.ReadyBytes < m.HardBound || m.parked) { // frames above a hole make no room before it is filled
		in.overflowed = false
		m.askForHoles(in)
	}
	m.askAgain(in)
}

// onMark: the source has released the channel up to a position. The mark comes in order with the data, so tuples that have
// not arrived by now are lost (T3). With a greeting, a new incarnation of the source reports how far it has regenerated,
// and asks for this task's position.
func (m *machine) onMark(in *input, sig *channel.Signal) {
	if sig.Incarnation < in.Source && m.Bug != bugs.NoFence { // T4
		m.Account.Counters.Rejected++
		return
	}
	m.heardFrom(in, sig.Incarnation)
	if sig.Flags&channel.Greet != 0 {
		// The source will publish all tuples above this task's position in order: earlier ASKs are void.
		m.forgetMissed(in, in.Holes().Intersect(in.asked))
		in.asked, in.askDelay = nil, 0
		in.Proven = in.Accepted
		if !in.Answered {
			in.Answered, in.Goal = true, in.Accepted
		}
		m.checkCaughtUp()
		if m.ack(in); m.unknown(in) {
			m.hello(in)
		}
		return
	}
	if sig.For == m.Incarnation {
		in.knownTo = sig.Incarnation
	}
	if sig.For == m.Incarnation && !in.Answered {
		in.Answered, in.Goal = true, sig.Seq
	}
	if sig.Flags&channel.Ended != 0 {
		in.limited, in.limit = true, sig.Seq
	}
	urges := sig.Flags&channel.Urge != 0
	if urges {
		m.takeUrge(in, sig.Have, sig.Flags&channel.Full != 0)
	}
	in.Proven = max(in.Proven, sig.Seq)
	m.askForHoles(in)
	m.checkCaughtUp()
	if sig.For == 0 && !urges { // the ACK of the next snapshot answers an urge
		m.ack(in)
	}
}

// ack reports to the source the positions that are stable, received without a hole, and consumed. While recorded turns are
// repeated the task grants credit up to the end of the record: it consumed that much before, so it cannot be flooded, and
// a source must not wait for credit on one channel while this task waits for another.
func (m *machine) ack(in *input) {
	in.Unacked, in.toldStable = 0, in.Stable
	var flags channel.SignalFlags
	if m.debt.reported && !(m.trial.on() && m.determinants.turns) { // on trial the credit says exactly what the record needs
		flags = channel.ReplayDebt
	}
	if flags |= m.parkFlags(in); m.thrifty() {
		flags |= channel.Full
	}
	consumed := max(in.Consumed, in.recorded)
	if !m.trial.on() {
		consumed = max(consumed, in.written)
	}
	m.signalSource(in, channel.Signal{
		Kind: channel.Ack, Flags: flags, For: in.Source,
		Seq: in.Stable, Have: in.Accepted, Sum: in.acceptedSum, Consumed: consumed, Wave: m.snap.wave,
		Ranges: m.grant(in, consumed),
	})
}

func (m *machine) ackAll() {
	for i := range m.in {
		m.ack(&m.in[i])
	}
}

// ackWave reports a wave to the sources that wait for one. The source of a quiet channel has been told that all is
// stable. If that ACK was lost, it repeats its mark (S3); a drain does not wait for that.
func (m *machine) ackWave() {
	for i := range m.in {
		if in := &m.in[i]; in.toldStable < max(in.Accepted, in.Proven) || m.Snap.Draining() || m.Snap.Final() {
			m.ack(in)
		}
	}
}

// pop takes the next frame; of a frame with more tuples than most, the first ones.
func (in *input) pop(most uint64) channel.Frame {
	f := *in.Ready.Front()
	if uint64(f.Count) > most {
		// Both cuts succeed, or the frame's items do not add up; then it is delivered whole, and the task
		// reports the damage.
		first, err1 := f.Cut(f.First, f.First+msgid.Seq(most)-1)
		rest, err2 := f.Cut(f.First+msgid.Seq(most), f.Last())
		if err1 == nil && err2 == nil {
			*in.Ready.Front() = rest
			in.ReadyBytes -= f.Len() - rest.Len()
			return first
		}
	}
	return in.Pop()
}
