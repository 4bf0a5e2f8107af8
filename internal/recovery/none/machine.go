package none

import (
	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/transport"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/tuple"
)

// A Machine is the strategy of one task. New is the only way in.
type Machine struct {
	recovery.Core
	in  []input
	out []output
}

// An input is the target's end of a channel.
type input struct {
	recovery.Inlet
	known bool // the channel's position: a restarted task takes it from the first frame or mark
	delay recovery.Tick
}

// An output is the source's end of a channel.
type output struct {
	recovery.Outlet          // it retains only the frames without credit
	flight          []flight // sent and not consumed
	inFlight        int      // bytes in flight
	markAt          recovery.Tick
	delay           recovery.Tick
}

type flight struct {
	last  msgid.Seq
	bytes int
}

// New makes the machine of a task. It is a recovery.Factory; of the history only the incarnation counts.
func New(cfg recovery.Config, h recovery.History) (recovery.Machine, error) {
	m := new(Machine)
	m.in, m.out = recovery.Init[input, output](&m.Core, cfg, h.Incarnation)
	for i := range m.in {
		m.in[i].known = h.Incarnation <= 1
	}
	return m, nil
}

// Step implements recovery.Machine.
func (m *Machine) Step(ev recovery.Event, do *recovery.Actions) {
	m.Do = do
	switch ev.Kind {
	case recovery.Started:
		for i := range m.in {
			m.signalSource(&m.in[i], channel.Signal{Kind: channel.Hello})
		}
		m.onTick(0)
	case recovery.Ticked:
		m.onTick(ev.Now)
	case recovery.FrameReceived:
		m.onFrame(&m.in[ev.Input], ev.Frame)
	case recovery.SignalReceived:
		m.onSignal(&ev)
	case recovery.Ready:
		m.onReady()
	case recovery.Sealed:
		m.onSealed(&m.out[ev.Output], ev.Frame)
	case recovery.DeterminantRequested:
		m.Do.Add(recovery.Action{Kind: recovery.ReturnDeterminant, Value: ev.Value})
	case recovery.EndOfInput:
		m.in[ev.Input].Ended = true
	case recovery.Consumed:
		m.onConsumed()
	case recovery.TimerDue:
		if m.Stage == recovery.StageWaiting && !m.InputsEnded() && m.blocked() == recovery.NoOutput {
			m.Stage.Run(m.Do, recovery.Action{Kind: recovery.RunTimer, Value: ev.Value})
		}
	case recovery.Ended:
		m.Stage.Finish()
		for i := range m.in {
			m.ack(&m.in[i])
		}
		m.checkDone()
	}
	m.Do = nil
}

// Capture implements recovery.Machine. It is never called: this strategy takes no snapshots.
func (m *Machine) Capture(dst []byte, _ bool) []byte { return dst }

func (m *Machine) onTick(now recovery.Tick) {
	m.Now = now
	for i := range m.in {
		if in := &m.in[i]; !in.known && now >= in.HelloAt {
			in.delay = recovery.Backoff(in.delay, m.RetryEvery/2, m.RetryMax)
			in.HelloAt = now + in.delay
			m.signalSource(&m.in[i], channel.Signal{Kind: channel.Hello})
		}
	}
	for o := range m.out {
		out := &m.out[o]
		if out.Open && out.Consumed >= out.Released {
			out.delay = 0
			continue
		}
		if now >= out.markAt {
			out.delay = recovery.Backoff(out.delay, m.MarkEvery, m.MarkMax)
			out.markAt = now + out.delay
			m.mark(out, 0)
		}
	}
}

// mark reports to the target how far the channel is released, in order with the data. On a channel that is not open yet it
// asks for an answer.
func (m *Machine) mark(out *output, answer msgid.Incarnation) {
	sig := channel.Signal{Kind: channel.Mark, Seq: out.Released, For: answer}
	if !out.Open {
		sig.Flags |= channel.Greet
	}
	if m.Stage.Finished() && out.Released == out.Emitted {
		sig.Flags |= channel.Ended
	}
	m.Do.Add(m.ToTarget(out.Index, sig))
}

func (m *Machine) onFrame(in *input, f channel.Frame) {
	if f.Incarnation < in.Source {
		m.Account.Counters.Rejected += uint64(f.Count)
		return
	}
	if f.Incarnation > in.Source {
		m.newSource(in, f.Incarnation)
	}
	if !in.known {
		in.known, in.Accepted, in.Consumed = true, f.First-1, f.First-1
	}
	switch {
	case f.Last() <= in.Accepted:
		m.Account.Counters.Duplicates += uint64(f.Count)
		return
	case f.First <= in.Accepted:
		cut, err := f.Cut(in.Accepted+1, f.Last())
		if err != nil {
			m.Account.Counters.Rejected += uint64(f.Count)
			return
		}
		f = cut
	default:
		m.Account.Counters.Lost += uint64(f.First - in.Accepted - 1)
	}
	if m.Stage.Finished() {
		in.Accepted, in.Consumed = f.Last(), f.Last()
		return
	}
	m.Accept(&in.Inlet, f)
}

// newSource begins a channel anew: a restarted source numbers from 1 again.
func (m *Machine) newSource(in *input, inc msgid.Incarnation) {
	if in.Source != 0 {
		in.known, in.Accepted, in.Consumed = true, 0, 0
	}
	in.Source = inc
}

func (m *Machine) onSignal(ev *recovery.Event) {
	sig := &ev.Signal
	switch sig.Kind {
	case channel.Mark:
		m.onMark(&m.in[ev.Input], sig)
	case channel.Hello, channel.Ack:
		m.onPosition(&m.out[ev.Output], sig)
	}
}

// onMark: tuples that have not come by now are lost, since a mark comes in order with the data.
func (m *Machine) onMark(in *input, sig *channel.Signal) {
	if sig.Incarnation < in.Source {
		m.Account.Counters.Rejected++
		return
	}
	if sig.Incarnation > in.Source {
		m.newSource(in, sig.Incarnation)
	}
	if in.known && sig.Seq > in.Accepted {
		m.Account.Counters.Lost += uint64(sig.Seq - in.Accepted)
	}
	skipped := !in.known || sig.Seq > in.Accepted
	in.known = true
	in.Accepted = max(in.Accepted, sig.Seq)
	if in.Ready.Len() == 0 && (m.Stage != recovery.StageRunning || skipped) {
		in.Consumed = in.Accepted
	}
	if sig.Flags&channel.Ended != 0 && skipped && !in.Ended && !m.Stage.Finished() {
		// The end mark is among the lost items; it is known to be the last.
		b := transport.NewBuilder(m.Plan, sig.Channel, sig.Incarnation, in.Accepted, 0, 64)
		b.Append(tuple.AppendEnd(nil))
		in.Push(b.Seal())
	}
	m.ack(in)
}

// onPosition: the target greets this task, or reports its consumed position.
func (m *Machine) onPosition(out *output, sig *channel.Signal) {
	if sig.Incarnation < out.Target || sig.Kind == channel.Ack && sig.For != m.Incarnation {
		m.Account.Counters.Rejected++
		return
	}
	if sig.Incarnation > out.Target { // frames on their way to the last one are lost
		out.Target, out.flight, out.inFlight = sig.Incarnation, nil, 0
	}
	out.Open = true
	if sig.Kind == channel.Hello {
		m.mark(out, sig.Incarnation)
	}
	out.Consumed = max(out.Consumed, sig.Consumed)
	for len(out.flight) > 0 && out.flight[0].last <= out.Consumed {
		out.inFlight -= out.flight[0].bytes
		out.flight = out.flight[1:]
	}
	m.pump(out)
	m.checkDone()
}

func (m *Machine) onSealed(out *output, f channel.Frame) {
	m.Emit(&out.Outlet, f)
	m.Retain(&out.Outlet, f, 0)
	m.pump(out)
}

func (m *Machine) pump(out *output) {
	for out.Open && out.Retained.Len() > 0 && out.inFlight < m.Window {
		f := out.Retained.At(0).Frame
		out.inFlight += f.Len()
		out.flight = append(out.flight, flight{f.Last(), f.Len()})
		out.Released = f.Last()
		out.delay = 0
		out.markAt = m.Now + m.MarkEvery
		m.Do.Add(recovery.Action{Kind: recovery.Publish, Output: out.Index, Frame: f})
		m.Free(&out.Outlet, f.Last())
	}
}

func (m *Machine) blocked() recovery.Output {
	return recovery.Blocked(m.out, m.Window, 1, func(out *output) (ahead, retained uint64) {
		return out.Retained.Bytes() + uint64(out.inFlight), 0 // no frame is kept for resending
	})
}

func (m *Machine) onReady() {
	switch {
	case m.Stage != recovery.StageWaiting:
	case m.Spout && m.deliver(): // answers of the tasks for which the spout waits: they come before its bounds
	case m.blocked() != recovery.NoOutput:
	case m.Spout:
		m.Stage.Run(m.Do, recovery.Action{Kind: recovery.Poll})
	case m.InputsEnded():
		m.Stage.Run(m.Do, recovery.Action{Kind: recovery.Finish})
	default:
		m.deliver()
	}
}

// deliver delivers the oldest frame of the next ready input, round robin. It reports whether there is one.
func (m *Machine) deliver() bool {
	in := recovery.Next(&m.Turns, m.in, func(in *input) bool { return in.Ready.Len() > 0 })
	if in == nil {
		return false
	}
	f := in.Pop()
	if f.Incarnation == in.Source { // else it has other numbers
		in.Consumed = f.Last()
	}
	in.Unacked += f.Len()
	m.Account.Counters.Consumed += uint64(f.Count)
	m.Stage.Run(m.Do, recovery.Action{Kind: recovery.Deliver, Input: in.Index, Frame: f})
	return true
}

func (m *Machine) onConsumed() {
	m.Stage.Consumed()
	for i := range m.in {
		if m.in[i].Unacked >= m.Window/3 {
			m.ack(&m.in[i])
		}
	}
}

func (m *Machine) ack(in *input) {
	in.Unacked = 0
	if m.Stage.Finished() {
		in.Consumed = in.Accepted
	}
	m.signalSource(in, channel.Signal{Kind: channel.Ack, For: in.Source, Have: in.Accepted, Consumed: in.Consumed})
}

// signalSource sends a signal to the source of a channel.
func (m *Machine) signalSource(in *input, sig channel.Signal) {
	m.Do.Add(m.ToSource(in.Index, sig))
}

// checkDone: the task is done once its targets have consumed all its outputs.
func (m *Machine) checkDone() {
	recovery.CheckDone(&m.Stage, m.Do, true, m.out, func(out *output) bool { return out.Consumed >= out.Emitted })
}

// Status implements recovery.Machine.
func (m *Machine) Status() *recovery.Status {
	s := m.Summary(m.blocked())
	s.Patient = true
	known := true
	for i := range m.in {
		if !m.in[i].known {
			known = false
			m.WakeAt(m.in[i].HelloAt)
		}
	}
	for o := range m.out {
		out := &m.out[o]
		if !out.Open || out.Consumed < out.Released {
			m.WakeAt(out.markAt)
		}
	}
	s.Recovery.CaughtUp = s.Recovery.Restored && known
	return s
}
