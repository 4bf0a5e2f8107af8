package backtrack

import (
	"fmt"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/msgid"
)

// A trial is the start of a program that may be another than the one that wrote the log. Until every task has proved that it repeats what
// the others' logs hold of it, no task writes to its log, and none does more than the proofs need (P1 to P4).
//
//	a ──► b ──► c      c's snapshot holds b>c#9, so b must emit that again, for which it needs tuples of a.
//	└───► d            If b then diverges, a, which was right by d's snapshot, has stored and shown nothing.
//
// The zero trial is none.
type trial struct {
	number uint64
	fresh  bool // the operator has got a determinant that is in no record
}

func (t *trial) on() bool { return t.number != 0 }

// stamp makes a signal one of the trial. There are no waves in a trial, so its number takes their place.
func (t *trial) stamp(sig *channel.Signal) {
	if t.on() {
		sig.Flags, sig.Wave = sig.Flags|channel.Trial, t.number
	}
}

// hears reports whether a signal counts (P2). Another program may still run, or be on a trial of its own: what its tasks hold in memory is
// neither to be compared with, nor to be added to.
func (t *trial) hears(sig *channel.Signal) bool {
	return !t.on() || sig.Flags&channel.Trial != 0 && sig.Wave == t.number
}

// takes reports whether a frame counts (P2): its source has spoken in this trial.
func (t *trial) takes(in *input, f *channel.Frame) bool {
	return !t.on() || in.Answered && f.Incarnation <= in.Source
}

// needed reports whether a proof needs another run of the operator (P3).
func (m *machine) needed() bool { return m.inDebt() && !m.recordEnds() }

// recordEnds reports whether the operator has repeated all runs whose output can have been released: its next one would have to be
// recorded first.
func (m *machine) recordEnds() bool {
	return m.Pessimism != recovery.Optimistic || (m.determinants.reads || m.logged.complete) && !m.replaying() ||
		m.determinants.turns && !m.replaying() && !m.InputsEnded()
}

// exhausted reports whether the operator can repeat no more.
func (m *machine) exhausted() bool {
	dry := len(m.in) == 1 && !m.determinants.turns && m.in[0].dry() && !m.InputsEnded()
	return m.Stage.Finished() || m.recordEnds() || dry
}

// dry reports whether an input has been consumed as far as its source can repeat it.
func (in *input) dry() bool { return in.limited && in.Consumed >= in.limit }

// emitted returns how far the operator has emitted, open frames included.
func (m *machine) emitted(out *output) msgid.Seq {
	if m.Emitted == nil {
		return out.Emitted
	}
	return m.Emitted(int(out.Index))
}

// noteFresh notes how far the outputs follow from the record, when the operator goes beyond it. A call that fails takes its output
// back, so that may be less than at the request before.
func (m *machine) noteFresh() {
	for o := range m.out {
		if out := &m.out[o]; !m.trial.fresh || m.emitted(out) < out.sure {
			out.sure = m.emitted(out)
		}
	}
	m.trial.fresh = true
}

// gateOf returns the gate of a frame that is sealed now.
func (m *machine) gateOf(out *output, f *channel.Frame) uint64 {
	if m.logsAhead() {
		m.logged.waiting += f.Len()
		return untilStored
	}
	if m.trial.on() && f.Last() <= out.sure {
		return m.determinants.durable
	}
	return m.determinants.last
}

// releaseSure releases the front of a gated frame, as far as it follows from the record. The earlier incarnation cut its frames elsewhere and
// may have released that much, so a proof may need it; and the gate stays shut until the trial is over.
func (m *machine) releaseSure(out *output, r *recovery.Retained) {
	if out.sure < r.Frame.First || out.sure <= out.Released || r.Offset >= out.Credit+uint64(m.Window) {
		return
	}
	if f, err := r.Frame.Cut(r.Frame.First, out.sure); err == nil {
		m.release(out, f)
	}
}

// tryProof is the work of an idle task on trial. A program that emits less than the log holds shows no other checksum, so here each task finds out, or
// tells its targets, that no more will come (P4).
func (m *machine) tryProof() {
	if m.Stage == recovery.StageRunning && !m.suspended {
		return
	}
	for i := range m.in {
		if in := &m.in[i]; in.Unacked > 0 {
			m.ack(in) // its source goes on only when all is consumed, and more is needed
		}
	}
	exhausted := !m.suspended && m.exhausted()
	if in := m.shortOfRecord(); in != recovery.NoInput {
		m.Fail(&recovery.ReplayError{
			Alias: m.Self, Source: m.in[in].Port.ID.Source.Operator,
			What: fmt.Sprintf("%v had fewer tuples than are recorded", m.in[in].Port.ID),
		})
		return
	} else if exhausted && m.replaying() {
		m.failReplay(fewerDeterminants)
		return
	}
	for o := range m.out {
		out := &m.out[o]
		limit := out.sure
		if !m.trial.fresh {
			limit = m.emitted(out)
		}
		if exhausted && out.have > m.emitted(out) {
			m.diverge(out, out.Emitted, out.Sum)
			return
		}
		wanted := out.targetInDebt || out.Consumed > limit
		if (exhausted || m.trial.fresh) && wanted && out.Open && !out.told && out.Released >= limit {
			out.told = true
			m.signalTarget(out, channel.Signal{Kind: channel.Mark, Flags: channel.Ended, Seq: out.Released, For: out.Target})
		}
	}
}

// leastRunaway is how many bytes a task on trial may retain in any case; the earlier program may have had a higher bound.
const leastRunaway = 256 << 20

// checkRunaway stops an operator that emits on and on, and never what a proof waits for. The right one retains about what it did before.
func (m *machine) checkRunaway() {
	if m.RetainedBytes > max(4*m.HardBound, leastRunaway) {
		m.failReplay(fmt.Sprintf("it emitted %d MiB and did not come to where it had been", m.RetainedBytes>>20))
	}
}

// lastRunLacks returns the input of a suspended last turn and where that turn ends, if not all of it has come.
// Otherwise it returns nil.
// Such a task repeats no more, but is not proven before its source has shown that the rest exists.
func (m *machine) lastRunLacks() (*input, msgid.Seq) {
	if !m.inLastRun() {
		return nil, 0
	}
	e := m.determinants.replay[0]
	in := &m.in[e.input]
	if end := in.Consumed + msgid.Seq(e.value); in.Accepted < end {
		return in, end
	}
	return nil, 0
}

// shortOfRecord returns an input whose source cannot repeat it as far as the record needs, or NoInput.
func (m *machine) shortOfRecord() recovery.Input {
	if in := m.starved(); in != recovery.NoInput && m.in[in].dry() {
		return in
	}
	if in, end := m.lastRunLacks(); in != nil && in.limited && in.limit < end {
		return in.Index
	}
	return recovery.NoInput
}

// unproven reports whether a task on trial has yet to repeat its record, or what a target holds of it.
func (m *machine) unproven() bool {
	proven := func(out *output) bool { return out.verified && out.have == 0 }
	if !m.trial.on() {
		return false
	}
	lacking, _ := m.lastRunLacks()
	return !recovery.All(m.out, proven) || m.repeating() || lacking != nil || m.Stage == recovery.StageFailed
}

// onPassed ends the trial. Peers may have learnt of that sooner, and were not heard since, so every channel is brought up to date.
func (m *machine) onPassed() {
	if !m.trial.on() {
		return
	}
	m.trial, m.debt = trial{}, debt{}
	m.recordPrepared()
	m.ackAll()
	for o := range m.out {
		out := &m.out[o]
		if out.sure = 0; out.Open {
			m.mark(out, channel.Signal{})
		}
	}
	m.recountAll()
	m.approachShown()
	m.watchDebt()
	m.checkCaughtUp()
	m.appendDeterminants(true)
	m.appendNotes()
	m.considerSnapshot()
}
