package backtrack

import (
	"fmt"
	"slices"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/recovery/bugs"
	"github.com/askback/askback/msgid"
)

// A machine is the backtrack protocol of one task.
type machine struct {
	recovery.Backup
	pace recovery.Pace

	in           []input
	out          []output
	standings    standings // of out
	determinants determinantLog
	snap         snapshots
	trial        trial
	logged       logAhead
	shown        shown
	notes        notes
	prepared     prepared

	served       *input // the operator's last frame came from it
	debt         debt
	parked       bool          // see park.go
	suspended    bool          // see recovery.Suspended; until the run ends
	standIn      bool          // see recovery.StandIn
	ahead        bool          // the operator has been ahead of an input; see short
	urgeAt       recovery.Tick // no output is urged for it before
	sparesUntil  recovery.Tick // see spares
	pressedUntil recovery.Tick // a source has reported that it is; see pressed
	due          recovery.Tick // no channel has work of its own before; 0: none has any
	current      bool          // Account is that after the last step
}

// New makes the machine of a task that has the given history. It is a recovery.Factory, and its
// machines are recovery.Recorders.
//
// Only the runtime calls New. The types of its parameters are internal, and may change in any release.
func New(cfg recovery.Config, history recovery.History) (recovery.Machine, error) {
	m := &machine{trial: trial{number: cfg.Trial}}
	m.in, m.out = recovery.Init[input, output](&m.Core, cfg, history.Incarnation)
	m.Turns.Active = recovery.NewActive(len(m.in))
	interleaves := len(m.in) > 1 || m.Timers
	m.determinants.turns = m.Pessimism == recovery.Optimistic && interleaves && cfg.Bug != bugs.NoDeterminants
	if err := m.restore(history); err != nil {
		return nil, fmt.Errorf("backtrack: restore %v: %w", cfg.Self, err)
	}
	m.recountAll()
	m.Summary(recovery.NoOutput) // from now on positions enter the account as they change
	m.startGrants()
	return m, nil
}

// Step implements recovery.Machine.
func (m *machine) Step(ev recovery.Event, do *recovery.Actions) {
	if m.Stage == recovery.StageFailed {
		return
	}
	m.Do, m.current = do, false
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
		if m.Spout {
			m.checkReads()
		}
		m.onSealed(&m.out[ev.Output], ev.Frame)
		if m.Spout { // a quiescent one is not polled again
			m.checkCaughtUp()
		}
	case recovery.ReadAsked:
		m.onReadAsked(ev.Value != recovery.SomeReads)
	case recovery.ReadRepeated:
		m.onReadRepeated()
	case recovery.ReadMade:
		m.onReadMade(ev.Reason)
	case recovery.DeterminantRequested:
		m.onDeterminant(entry{kind: kindOf(ev.Determinant), input: ev.Input, value: ev.Value, reason: ev.Reason})
	case recovery.EndOfInput:
		m.in[ev.Input].Ended = true
	case recovery.Consumed:
		m.onConsumed()
	case recovery.Suspended:
		m.suspended = true
		m.watchDebt()
	case recovery.TimerDue:
		m.onTimerDue(ev.Value)
	case recovery.Ended:
		m.onEnded()
	case recovery.Idle:
		m.onIdle()
	case recovery.Appended:
		m.onAppended()
	case recovery.Frozen:
		m.logged.position = int(ev.Value)
		m.onFrozen()
	case recovery.Uploaded:
		m.onUploaded()
	case recovery.LogLost:
		m.onLogLost()
	case recovery.Passed:
		m.onPassed()
	case recovery.Anchor:
		m.Snap.Anchor()
		m.considerSnapshot()
	case recovery.Voided, recovery.SinkDue:
		if !m.Stage.Finished() { // no snapshot follows the last one
			m.Snap.Change()
			m.considerSnapshot()
		}
	case recovery.StandIn:
		m.standIn = true
	case recovery.Drain:
		m.onDrain(ev.Value)
	case recovery.Written:
		m.onWritten(&m.in[ev.Input], msgid.Seq(ev.Value))
	case recovery.Shown:
		m.onShown(ev.Value)
	case recovery.SnapshotAwaited:
		m.onSnapshotAwaited()
	case recovery.Noted:
		m.onNoted(ev.Reason)
	}
	m.Do = nil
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
	m.CheckDone()
}

func (m *machine) onTick(now recovery.Tick) {
	m.Now = now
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
		m.dueAt(m.inputWake(&m.in[i]))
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
	if sig.For > m.Incarnation && m.Bug != bugs.NoFence {
		// The answer is for a successor: this task was believed dead. The log would report that at the next append; until
		// then the task would mistake its successor's work for its own.
		m.Fail(&checkpoint.FencedError{Alias: m.Self, Mine: m.Incarnation, By: sig.For})
		return
	}
	if !m.trial.hears(sig) {
		return
	}
	switch sig.Kind {
	case channel.Mark:
		m.onMark(&m.in[ev.Input], sig)
	case channel.Refuse:
		m.OnRefuse(&m.in[ev.Input].Inlet, sig)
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
	case m.Stage != recovery.StageWaiting || m.blocked() != recovery.NoOutput:
	case m.trial.on() && !m.needed():
	case m.Snap.Adrift() && !m.trial.on(): // a trial stores nothing, and shows nothing new
	case m.Pessimism == recovery.PerTuple && m.gated():
		// One tuple, one record: the next waits until the effects of this one are durable.
	case m.parked:
		m.runParked()
	case m.Spout:
		if !m.halted() {
			m.determinants.polled = true
			m.run(recovery.Action{Kind: recovery.Poll})
		}
	case m.replaying() && m.determinants.turns:
		m.repeat()
	case m.InputsEnded():
		m.finish()
	default:
		if in := recovery.Next(&m.Turns, m.in, func(in *input) bool { return in.Ready.Len() > 0 && m.deliverable(in) > 0 }); in != nil {
			m.deliver(in, in.pop(m.deliverable(in)))
		}
	}
}

// deliverable returns how many tuples of an input's next frame may be delivered now. No snapshot is taken within a delivery, so
// none includes a tuple for which the operator would wait: the output before it would wait too (L1).
func (m *machine) deliverable(in *input) uint64 {
	most := min(m.batch(), m.left(in))
	if m.Flow != nil {
		most = min(most, m.Flow.Portion(in.Index))
	}
	if f := in.Ready.Front(); m.Runnable != nil {
		most = min(most, m.Runnable(in.Index, f.First, f.Last()))
	}
	return most
}

// batch returns the largest number of tuples to deliver at once.
func (m *machine) batch() uint64 {
	if m.Pessimism == recovery.PerTuple {
		return 1
	}
	return 1 << 62
}

// deliver hands a frame to the operator, and records that it was this input's turn (D1).
func (m *machine) deliver(in *input, f channel.Frame) {
	m.shown.from, m.shown.earlier = in.Consumed, m.served
	delivery := m.Consume(&in.Inlet, f)
	m.Account.Inputs[in.Index] = recovery.Position{Seq: in.Consumed, Sum: in.Sum}
	m.snap.urge.reach(in)
	m.served = in
	if m.determinants.turns && !m.replaying() {
		m.determinants.turn(in.Index, uint64(f.Count))
	}
	delivery.GivenUp = m.determinants.givenUp(in.Index, f)
	m.run(delivery)
}

// finish lets the operator finish. It may need determinants like any other run, but no entry begins it in the log: it comes
// last, when all inputs have ended.
func (m *machine) finish() { m.run(recovery.Action{Kind: recovery.Finish}) }

// run lets the operator run. A pessimistic task numbers each run, since a run's outputs wait for the record of its
// effects.
func (m *machine) run(a recovery.Action) {
	m.Stage.Run(m.Do, a)
	m.Snap.Change()
	if m.Pessimism != recovery.Optimistic {
		m.determinants.last++
	}
}

func (m *machine) onConsumed() {
	m.Stage.Consumed()
	m.suspended = false
	if in := m.served; in != nil && in.Unacked >= m.Window/3 {
		m.ack(in)
	}
	m.debt.reportAt = 0 // it gets input
	m.approachShown()
	m.watchDebt()
	m.checkCaughtUp()
	m.considerSnapshot()
}

// onEnded: the operator will emit no more. The task's last snapshot is taken at once, so that its sources may end.
func (m *machine) onEnded() {
	m.Stage.Finish()
	m.suspended = false
	m.Snap.Change()
	if m.replaying() {
		m.failReplay(fewerDeterminants)
		return
	}
	m.verifyEnd()
	m.considerSnapshot()
}

func (m *machine) onIdle() {
	m.tellSources()
	if m.trial.on() {
		m.tryProof()
	}
	m.appendDeterminants(true)
	m.considerSnapshot()
}

// checkCaughtUp closes the account of a recovery, but not within the recorded turns or on trial.
func (m *machine) checkCaughtUp() {
	if !m.replaying() && !m.trial.on() {
		m.CheckCaughtUp()
	}
}

// failReplay stops the task: its operator is not deterministic.
func (m *machine) failReplay(what string) {
	m.Fail(&recovery.ReplayError{Alias: m.Self, What: what})
}

// signalSource sends a signal to the source of a channel.
func (m *machine) signalSource(in *input, sig channel.Signal) {
	m.trial.stamp(&sig)
	m.Do.Add(m.ToSource(in.Index, sig))
}

// signalTarget sends a signal to the target of a channel.
func (m *machine) signalTarget(out *output, sig channel.Signal) {
	m.trial.stamp(&sig)
	m.Do.Add(m.ToTarget(out.Index, sig))
}

// Status implements recovery.Machine. It looks at every active input, and callers ask for it several times
// between two steps.
func (m *machine) Status() *recovery.Status {
	s := &m.Account
	if m.current {
		return s
	}
	m.current = true
	s.Replaying = m.replaying()
	s.Blocked = m.blocked()
	s.Patient = m.Pessimism == recovery.Optimistic && !m.Snap.Lost() // else frames wait for a snapshot
	s.ReplayDebt = m.inDebt()
	s.Behind = m.Account.Recovery.Open() && slices.ContainsFunc(m.out, func(out output) bool { return out.Open && out.Emitted < out.Released })
	s.Starved = m.starved()
	s.Unlogged = m.unlogged(s.Blocked)
	s.Finished = m.Stage.Finished()
	s.Clean = m.clean()
	s.Unproven = m.unproven()
	s.Retained = m.RetainedBytes
	s.Wake = m.wake()
	s.Queued, s.Waiting, s.Unconsumed, s.Holders = 0, 0, nil, m.holders()
	s.Seen = m.appendSeen(s.Seen[:0])
	for i := range m.Turns.Active.All() {
		in := &m.in[i]
		if len(in.asked) > 0 {
			s.Waiting += in.Holes().Intersect(in.asked).Count()
		}
		s.Queued += in.Queued()
		if in.quiet() {
			m.Turns.Active.Remove(i)
		}
	}
	for i := 0; m.parked && i < len(m.in); i++ {
		s.Unconsumed = append(s.Unconsumed, m.in[i].Ready.All())
	}
	return s
}

// wake returns the earliest moment with work that no event announces.
func (m *machine) wake() recovery.Tick {
	at := recovery.Sooner(m.due, recovery.Sooner(m.debt.reportAt, m.snapshotWake()))
	switch {
	case m.determinants.inFlight || m.trial.on() || m.logsAhead():
	case m.determinants.many():
		at = recovery.Sooner(at, m.Now+1)
	case m.gated():
		at = recovery.Sooner(at, max(m.Now+1, m.appendAt(false)))
	}
	return at
}

func seqRange(first, last msgid.Seq) msgid.Range { return msgid.Range{First: first, Last: last} }
