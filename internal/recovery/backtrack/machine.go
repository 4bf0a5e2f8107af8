package backtrack

import (
	"fmt"
	"slices"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/msgid"
)

// A machine is the backtrack protocol of one task.
type machine struct {
	cfg  recovery.Config
	now  recovery.Tick
	pace recovery.Pace
	do   *recovery.Actions // where the running step puts its actions

	in           []input
	out          []output
	standings    standings // of out
	determinants determinantLog
	snap         snapshots
	trial        trial

	stage         recovery.Stage
	turns         recovery.Turns
	served        *input // the operator's last frame came from it
	debt          debt
	ahead         bool          // the operator has been ahead of an input; see short
	retainedBytes int           // of all frames kept for resending
	urgeAt        recovery.Tick // no output is urged for it before
	sparesUntil   recovery.Tick // see spares
	pressedUntil  recovery.Tick // a source has reported that it is; see pressed
	due           recovery.Tick // no channel has work of its own before; 0: none has any
	status        recovery.Status
	current       bool // status is that after the last step
}

// New makes the machine of a task that has the given history. It is a recovery.Factory, and its
// machines are recovery.Recorders.
func New(cfg recovery.Config, history recovery.History) (recovery.Machine, error) {
	m := &machine{cfg: cfg.Defaulted(), trial: trial{number: cfg.Trial}}
	m.turns.Held, m.turns.Lagging = cfg.Held, cfg.Lagging
	m.cfg.Incarnation = history.Incarnation
	m.in = make([]input, len(cfg.Inputs))
	for i := range m.in {
		m.in[i].index, m.in[i].port = recovery.Input(i), cfg.Inputs[i]
	}
	m.out = make([]output, len(cfg.Outputs))
	for o := range m.out {
		m.out[o].index, m.out[o].port = recovery.Output(o), cfg.Outputs[o]
	}
	m.determinants.turns = m.cfg.Pessimism == recovery.Optimistic && (len(m.in) > 1 || m.cfg.Timers) && cfg.Bug != noDeterminants
	if err := m.restore(history); err != nil {
		return nil, fmt.Errorf("backtrack: restore %v: %w", cfg.Self, err)
	}
	m.recountAll()
	m.status = recovery.NewStatus(&m.cfg)
	for i := range m.in {
		m.status.Inputs[i] = recovery.Position{Seq: m.in[i].consumed, Sum: m.in[i].sum}
	}
	for o := range m.out {
		m.status.Outputs[o] = recovery.Position{Seq: m.out[o].emitted, Sum: m.out[o].sum}
	}
	return m, nil
}

// Step implements recovery.Machine.
func (m *machine) Step(ev recovery.Event, do *recovery.Actions) {
	if m.stage == recovery.StageFailed {
		return
	}
	m.do, m.current = do, false
	switch ev.Kind {
	case recovery.Started:
		m.onStarted()
	case recovery.Ticked:
		m.pace = ev.Pace
		m.onTick(ev.Now)
	case recovery.FrameReceived:
		m.onFrame(&m.in[ev.Input], ev.Frame, ev.Replay)
	case recovery.SignalReceived:
		m.onSignal(&ev)
	case recovery.Ready:
		m.onReady()
	case recovery.Sealed:
		if m.cfg.Spout {
			m.checkReads()
		}
		m.onSealed(&m.out[ev.Output], ev.Frame)
		if m.cfg.Spout { // a quiescent one is not polled again
			m.checkCaughtUp()
		}
	case recovery.ReadAsked:
		m.onReadAsked()
	case recovery.ReadRepeated:
		m.onReadRepeated()
	case recovery.ReadMade:
		m.onReadMade(ev.Reason)
	case recovery.DeterminantRequested:
		m.onDeterminant(entry{kind: kindOf(ev.Determinant), input: ev.Input, value: ev.Value, reason: ev.Reason})
	case recovery.EndOfInput:
		m.in[ev.Input].ended = true
	case recovery.Consumed:
		m.onConsumed()
	case recovery.TimerDue:
		m.onTimerDue(ev.Value)
	case recovery.Ended:
		m.onEnded()
	case recovery.Idle:
		m.onIdle()
	case recovery.Appended:
		m.onAppended()
	case recovery.Frozen:
		m.onFrozen()
	case recovery.Uploaded:
		m.onUploaded()
	case recovery.LogLost:
		m.onLogLost()
	case recovery.Passed:
		m.onPassed()
	case recovery.Anchor:
		m.snap.Anchor()
		m.considerSnapshot()
	case recovery.Drain:
		m.snap.Drain(ev.Value != 0)
		m.considerSnapshot()
	case recovery.Written:
		m.onWritten(&m.in[ev.Input], msgid.Seq(ev.Value))
	}
	m.do = nil
}

// onStarted opens every channel from both ends: a target reports where it was restored (R3), a source asks its target for
// its position. No frame is published before the target has answered, so a start loses none.
func (m *machine) onStarted() {
	for i := range m.in {
		m.hello(&m.in[i])
	}
	for o := range m.out {
		m.greet(&m.out[o])
	}
	m.checkDone()
}

func (m *machine) onTick(now recovery.Tick) {
	m.now = now
	if m.due != 0 && now >= m.due {
		m.tickChannels()
	}
	m.tickDebt()
	m.appendDeterminants(false)
	m.considerSnapshot()
}

// tickChannels does the work that is due on each channel. There may be thousands, and a tick comes each millisecond, so the machine
// looks at them no sooner than the first has work.
func (m *machine) tickChannels() {
	m.due = 0
	for i := range m.in {
		m.tickInput(&m.in[i])
		m.dueAt(m.in[i].wake(m.now))
	}
	for o := range m.out {
		m.tickOutput(&m.out[o])
		m.dueAt(m.out[o].markAt)
	}
	if m.atHardBound() {
		m.urgeTargets()
	}
}

// dueAt notes that a channel has work at a moment; 0: never.
func (m *machine) dueAt(at recovery.Tick) { m.due = recovery.Sooner(m.due, at) }

// onSignal hands each signal to the side that it concerns: marks and refusals come from sources, the rest from targets.
func (m *machine) onSignal(ev *recovery.Event) {
	sig := &ev.Signal
	if sig.For > m.cfg.Incarnation && m.cfg.Bug != noFence {
		// The answer is for a successor: this task was believed dead. The log would report that at the next append; until
		// then the task would mistake its successor's work for its own.
		m.stage.Fail(m.do, &checkpoint.FencedError{Alias: m.cfg.Self, Mine: m.cfg.Incarnation, By: sig.For})
		return
	}
	if !m.trial.hears(sig) {
		return
	}
	switch sig.Kind {
	case channel.Mark:
		m.onMark(&m.in[ev.Input], sig)
	case channel.Refuse:
		m.onRefuse(&m.in[ev.Input], sig)
	case channel.Hello:
		m.onHello(&m.out[ev.Output], sig)
	case channel.Ack:
		m.onAck(&m.out[ev.Output], sig)
	case channel.Ask:
		m.onAsk(&m.out[ev.Output], sig)
	}
	if !recovery.FromSource(sig.Kind) {
		m.recount(&m.out[ev.Output])
	}
	m.watchDebt()
	m.considerSnapshot()
}

// onReady lets the task run its operator, if there is input for it and room for its output.
func (m *machine) onReady() {
	switch {
	case m.stage != recovery.StageWaiting || m.blocked() != recovery.NoOutput:
	case m.trial.on() && !m.needed():
	case m.snap.Adrift() && !m.trial.on(): // a trial stores nothing, and shows nothing new
	case m.cfg.Pessimism == recovery.PerTuple && m.gated():
		// One tuple, one record: the next waits until the effects of this one are durable.
	case m.cfg.Spout:
		if !m.halted() {
			m.determinants.polled = true
			m.run(recovery.Action{Kind: recovery.Poll})
		}
	case m.replaying() && m.determinants.turns:
		m.repeat()
	case m.inputsEnded():
		m.finish()
	default:
		if in := recovery.Next(&m.turns, m.in, func(in *input) bool { return in.ready.Len() > 0 && m.deliverable(in) > 0 }); in != nil {
			m.deliver(in, in.pop(m.deliverable(in)))
		}
	}
}

// deliverable returns how many tuples of an input's next frame may be delivered now. No snapshot is taken within a delivery, so
// none includes a tuple for which the operator would wait: the output before it would wait too (L1).
func (m *machine) deliverable(in *input) uint64 {
	most := min(m.batch(), m.left(in))
	if f := in.ready.Front(); m.cfg.Runnable != nil {
		most = min(most, m.cfg.Runnable(in.index, f.First, f.Last()))
	}
	return most
}

// batch returns the largest number of tuples to deliver at once.
func (m *machine) batch() uint64 {
	if m.cfg.Pessimism == recovery.PerTuple {
		return 1
	}
	return 1 << 62
}

// deliver hands a frame to the operator, and records that it was this input's turn (D1).
func (m *machine) deliver(in *input, f channel.Frame) {
	in.consumed, in.sum = f.Last(), f.After
	m.status.Inputs[in.index] = recovery.Position{Seq: in.consumed, Sum: in.sum}
	in.unacked += int(in.port.Load(uint64(f.Len()), f.First-1, f.Last(), m.cfg.Window))
	m.snap.urge.reach(in)
	m.served = in
	m.status.Counters.Consumed += uint64(f.Count)
	if m.determinants.turns && !m.replaying() {
		m.determinants.turn(in.index, uint64(f.Count))
	}
	m.run(recovery.Action{Kind: recovery.Deliver, Input: in.index, Frame: f, GivenUp: m.determinants.givenUp(in.index, f)})
}

// finish lets the operator finish. It may need determinants like any other run, but no entry begins it in the log: it comes
// last, when all inputs have ended.
func (m *machine) finish() { m.run(recovery.Action{Kind: recovery.Finish}) }

// run lets the operator run. A pessimistic task numbers each run, since a run's outputs wait for the record of its
// effects.
func (m *machine) run(a recovery.Action) {
	m.stage.Run(m.do, a)
	m.snap.Change()
	if m.cfg.Pessimism != recovery.Optimistic {
		m.determinants.last++
	}
}

func (m *machine) onConsumed() {
	m.stage.Consumed()
	if in := m.served; in != nil && in.unacked >= m.cfg.Window/3 {
		m.ack(in)
	}
	m.debt.reportAt = 0 // it gets input
	m.watchDebt()
	m.checkCaughtUp()
	m.considerSnapshot()
}

// onEnded: the operator will emit no more. The task's last snapshot is taken at once, so that its sources may end.
func (m *machine) onEnded() {
	m.stage.Finish()
	m.snap.Change()
	if m.replaying() {
		m.failReplay(fewerDeterminants)
		return
	}
	m.verifyEnd()
	m.considerSnapshot()
}

func (m *machine) onIdle() {
	if m.trial.on() {
		m.tryProof()
	}
	m.appendDeterminants(true)
	m.considerSnapshot()
}

func (m *machine) inputsEnded() bool {
	return recovery.InputsEnded(m.in, func(in *input) bool { return in.ended })
}

// checkDone: the task is done once all its outputs are safe with its targets, and its own end is durable.
func (m *machine) checkDone() {
	recovery.CheckDone(&m.stage, m.do, m.snap.Final(), m.out, func(out *output) bool { return out.stable >= out.emitted })
}

// checkCaughtUp closes the account of a recovery: the task has consumed, in the recorded turns and then freely, all that
// its sources had released when they answered its hello.
func (m *machine) checkCaughtUp() {
	if !m.status.Recovery.Open() || m.replaying() || m.trial.on() {
		return
	}
	for i := range m.in {
		if in := &m.in[i]; !in.answered || in.consumed < in.goal {
			return
		}
	}
	if m.cfg.Spout {
		for o := range m.out {
			if out := &m.out[o]; !out.open || out.emitted < out.released {
				return
			}
		}
	}
	m.status.Recovery.CaughtUp = true
}

// failReplay stops the task: its operator is not deterministic.
func (m *machine) failReplay(what string) {
	m.stage.Fail(m.do, &recovery.ReplayError{Alias: m.cfg.Self, What: what})
}

// signalSource sends a signal to the source of a channel.
func (m *machine) signalSource(in *input, sig channel.Signal) {
	m.trial.stamp(&sig)
	m.do.Add(m.cfg.ToSource(in.index, sig))
}

// signalTarget sends a signal to the target of a channel.
func (m *machine) signalTarget(out *output, sig channel.Signal) {
	m.trial.stamp(&sig)
	m.do.Add(m.cfg.ToTarget(out.index, sig))
}

// Status implements recovery.Machine. It looks at every channel, and callers ask for it several times between two steps.
func (m *machine) Status() *recovery.Status {
	s := &m.status
	if m.current {
		return s
	}
	m.current = true
	s.Replaying = m.replaying()
	s.Blocked = m.blocked()
	s.ReplayDebt = m.inDebt()
	s.Behind = m.status.Recovery.Open() && slices.ContainsFunc(m.out, func(out output) bool { return out.open && out.emitted < out.released })
	s.Starved = m.starved()
	s.Unlogged = m.unlogged(s.Blocked)
	s.Finished = m.stage.Finished()
	s.Clean = m.clean()
	s.Unproven = m.unproven()
	s.Retained = m.retainedBytes
	s.Wake = m.wake()
	s.Queued, s.Waiting = 0, 0
	for i := range m.in {
		in := &m.in[i]
		if len(in.asked) > 0 {
			s.Waiting += in.holes().Intersect(in.asked).Count()
		}
		s.Queued += in.queued()
	}
	return s
}

// wake returns the earliest moment with work that no event announces.
func (m *machine) wake() recovery.Tick {
	at := recovery.Sooner(m.due, recovery.Sooner(m.debt.reportAt, m.snapshotWake()))
	switch {
	case m.determinants.inFlight || m.trial.on():
	case m.determinants.many():
		at = recovery.Sooner(at, m.now+1)
	case m.gated():
		at = recovery.Sooner(at, max(m.now+1, m.appendAt(false)))
	}
	return at
}

func seqRange(first, last msgid.Seq) msgid.Range { return msgid.Range{First: first, Last: last} }
