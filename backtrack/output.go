package backtrack

import (
	"fmt"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/recovery/bugs"
	"github.com/askback/askback/msgid"
)

// An output is the source's end of a channel. It retains every frame until an ACK makes it stable (S1).
//
//	#1 … stable ├── retained: released ──┤── gated or without credit ──┤ emitted
//
// Invariant: stable <= emitted and stable <= released. A restored source may learn that its earlier incarnation released
// more than it has regenerated yet; then released is above emitted, and frames that it regenerates up to there are retained
// and not sent (R4).
type output struct {
	recovery.Outlet     // each retained frame has a gate: it may go when that is durable (D2)
	sent            int // as many of them, the oldest, are released

	verified     bool         // the target has answered this incarnation, and its position was compared or will be
	have         msgid.Seq    // the target's position, which this incarnation has not regenerated yet; 0: none
	haveSum      uint32       // running checksum at have, as the target reported it
	targetInDebt bool         // the target is in replay debt; see inDebt
	wanted       msgid.Ranges // asked for, and not resent yet

	markAt     recovery.Tick // when the high-water mark is repeated; 0: never
	markDelay  recovery.Tick
	releasedAt recovery.Tick // of the last frame
	beat       recovery.Tick // the pause before that, if it was short
	urgeAt     recovery.Tick // no urge for its own retention goes before
	urgedTo    msgid.Seq     // the end of the last frame that has carried an urge
	wave       uint64
	standing   standing

	parking

	sure msgid.Seq // on trial, after a fresh determinant: up to here the output follows from the record
	told bool      // on trial: the target was told since its last ACK that no more can be repeated
}

// onSealed retains a new frame, and releases all releasable ones.
func (m *machine) onSealed(out *output, f channel.Frame) {
	defer m.recount(out)
	m.Emit(&out.Outlet, f)
	m.Account.Outputs[out.Index] = recovery.Position{Seq: out.Emitted, Sum: out.Sum}
	if out.have != 0 && out.have <= out.Emitted {
		m.verify(out, f)
	}
	if out.Consumed >= f.Last() {
		out.Credit = out.Retained.End() + uint64(f.Len())
	}
	if f.Last() <= out.Stable { // regenerated, and the target will not need it again
		out.Retained.Skip(f)
		m.Do.Add(recovery.Action{Kind: recovery.Free, Output: out.Index, Frame: f})
		return
	}
	m.urgeBy(out, &f)
	m.Retain(&out.Outlet, f, m.gateOf(out, &f))
	m.determinants.sealed = min(m.determinants.sealed+f.Len(), m.Window)
	if m.trial.on() {
		m.checkRunaway()
	}
	m.pump(out)
	m.appendDeterminants(false)
	m.urgeTargets()
}

// pump releases all releasable frames in order, then answers the ASK.
func (m *machine) pump(out *output) {
	if !out.Open || m.Stage == recovery.StageFailed { // frames that have diverged would fail the target too
		return
	}
	for out.sent < out.Retained.Len() {
		r := out.Retained.At(out.sent)
		if r.Gate > m.determinants.durable && m.Bug != bugs.EarlyRelease { // D2
			m.releaseSure(out, r)
			break
		}
		if r.Frame.Last() > out.Released {
			if r.Offset >= out.Credit+uint64(m.Window) && !m.absorbs(out) && m.Bug != bugs.NoCredit {
				break
			}
			m.release(out, r.Frame)
		}
		out.sent++
	}
	if len(out.wanted) > 0 {
		m.resend(out)
	}
}

func (m *machine) release(out *output, f channel.Frame) {
	out.Released = f.Last()
	if gap := m.Now - out.releasedAt; gap > 0 { // a channel with a steady beat is not quiet between two frames
		if out.beat = 0; gap <= 4*m.MarkEvery && out.releasedAt != 0 {
			out.beat = gap
		}
	}
	out.releasedAt, out.markDelay = m.Now, m.MarkEvery+out.beat
	m.markLater(out)
	m.Do.Add(recovery.Action{Kind: recovery.Publish, Output: out.Index, Frame: f})
}

// onHello: the target was restored, at a position (R3). It is answered with the high-water mark, in order with the data:
// tuples that the target does not have when the mark arrives are missing.
func (m *machine) onHello(out *output, sig *channel.Signal) {
	if !m.admitTarget(out, sig, sig.Seq) {
		return
	}
	m.verifyTarget(out, sig)
	if !out.Open {
		m.openAt(out, max(sig.Have, sig.Seq))
	}
	m.signalTarget(out, channel.Signal{Kind: channel.Mark, Seq: out.Released, For: sig.Incarnation})
	if m.Snap.Phase() == recovery.SnapshotFrozen && m.snap.forwarded {
		m.forwardTo(out) // its predecessor may have taken the urge with it
	}
	m.pump(out)
}

// admitTarget checks the incarnation of the target (T4), and begins flow control anew for one that was restored at a
// position. It reports whether the signal counts.
func (m *machine) admitTarget(out *output, sig *channel.Signal, restored msgid.Seq) bool {
	answer := m.Objection(&out.Outlet, sig, restored) // T4, S4
	if answer.Kind == channel.Mark && m.Bug != bugs.NoFence || answer.Kind == channel.Refuse && m.Bug != bugs.NoRefusal {
		m.signalTarget(out, answer)
		return false
	}
	if sig.Incarnation > out.Target { // R5: only this channel's flow control begins anew
		out.Target = sig.Incarnation
		out.wanted, out.parking = nil, parking{}
		out.SetConsumed(restored)
	}
	return true
}

// verifyTarget takes the position that the target reports, the first time it answers this incarnation. Up to there the
// target must have the same tuples as this task has emitted or will have regenerated (T5). The target itself would find a
// difference only in the next frame, and there may be none. On trial any report will do, since the target's log stands still.
func (m *machine) verifyTarget(out *output, sig *channel.Signal) {
	if out.verified || sig.For != m.Incarnation && !m.trial.on() {
		return
	}
	out.verified = true
	out.have, out.haveSum = sig.Have, sig.Sum
	if out.have > out.Emitted {
		m.verifyEnd()
	} else if k := out.Retained.Find(out.have); k < out.Retained.Len() && out.Retained.At(k).Frame.First <= out.have {
		m.verify(out, out.Retained.At(k).Frame)
	} else {
		out.have = 0 // it is stable
	}
}

// verify compares the target's position with the frame in which it lies.
func (m *machine) verify(out *output, f channel.Frame) {
	if out.have < f.Last() {
		cut, err := f.Cut(f.First, out.have)
		if err != nil {
			m.Fail(fmt.Errorf("backtrack: compare emitted tuples with those of %v: %w", out.Port.ID, err))
			return
		}
		f = cut
	}
	if f.After != out.haveSum && m.Bug != bugs.ChecksumIgnored {
		m.diverge(out, out.have, f.After)
	}
	out.have = 0
}

// verifyEnd: a task that has finished, and has not regenerated all that its targets have, is not deterministic (T5).
func (m *machine) verifyEnd() {
	for o := range m.out {
		if out := &m.out[o]; m.Stage.Finished() && out.have > out.Emitted && m.Bug != bugs.ChecksumIgnored {
			m.diverge(out, out.Emitted, out.Sum)
		}
	}
}

// diverge fails: up to a position, the target has other tuples than this task has emitted.
func (m *machine) diverge(out *output, at msgid.Seq, sum uint32) {
	m.Fail(&recovery.DivergedError{ID: msgid.ID{Channel: out.Port.ID, Seq: at + 1}, Want: out.haveSum, Got: sum})
}

// openAt begins to publish: the target has all up to a position, and the rest goes out in order.
func (m *machine) openAt(out *output, have msgid.Seq) {
	out.Open = true
	out.Released = max(have, out.Stable)
	out.markDelay = m.MarkEvery
	m.markLater(out)
	m.checkCaughtUp()
}

// onAck trims the stable frames (S1), and takes credit.
func (m *machine) onAck(out *output, sig *channel.Signal) {
	if !m.admitTarget(out, sig, sig.Seq) {
		return
	}
	m.verifyTarget(out, sig)
	if !out.Open && sig.For == m.Incarnation {
		m.openAt(out, sig.Have)
		out.SetConsumed(sig.Consumed)
	}
	m.takeGrant(out, sig)
	if sig.Consumed > out.Consumed {
		out.SetConsumed(sig.Consumed)
		out.markDelay = m.MarkEvery
	}
	if sig.Seq > out.Stable {
		out.StableInc, out.urgeAt = sig.Incarnation, m.Now+m.urgeEvery()
		m.trim(out, sig.Seq)
	} else if sig.Seq == out.Stable {
		out.StableInc = sig.Incarnation
	}
	if sig.Wave != out.wave {
		out.wave, out.Fresh = sig.Wave, true
	}
	out.targetInDebt, out.told = sig.Flags&channel.ReplayDebt != 0, false
	if out.noteParking(sig); sig.Flags&channel.Full != 0 {
		m.sparesUntil = m.reportEnds()
	}
	// S3: if no frame is missing, a mark can only make up for a lost ACK, or correct a late one.
	if out.Open && (out.markAt != 0 && sig.Have >= out.Released || out.markAt == 0 && out.targetInDebt) {
		out.markDelay = m.MarkMax
		m.markLater(out)
	}
	m.pump(out)
	m.CheckDone()
}

// trim drops the frames that a durable snapshot of the target covers, and none above them (S1).
func (m *machine) trim(out *output, stable msgid.Seq) {
	if m.Bug == bugs.EarlyTrim {
		stable++
	}
	out.Stable = stable
	out.Released = max(out.Released, stable)
	out.sent = max(0, out.sent-m.Free(&out.Outlet, stable))
	out.wanted = out.wanted.Minus(msgid.Ranges{seqRange(1, stable)})
	if out.Open && stable >= out.Emitted && stable >= out.Released {
		out.markAt = 0 // no frame is left to be asked for; but a target that has not answered is greeted again
	}
}

// greet asks the target for its position, since this incarnation of its source is new. The answer opens the channel.
func (m *machine) greet(out *output) {
	out.markDelay = max(out.markDelay, m.MarkEvery)
	m.markLater(out)
	out.markDelay = recovery.Backoff(out.markDelay, 0, m.MarkMax)
	m.signalTarget(out, channel.Signal{Kind: channel.Mark, Flags: channel.Greet, Seq: out.Emitted})
}

// mark reports to the target, in order with the data, how far the channel is released (S3).
func (m *machine) mark(out *output, sig channel.Signal) {
	if m.Bug == bugs.NoMark {
		return
	}
	if m.Stage.Finished() && out.Released >= out.Emitted {
		sig.Flags |= channel.Ended
	}
	sig.Kind, sig.Seq = channel.Mark, out.Released
	m.signalTarget(out, sig)
}

// markLater has the mark of a channel repeated after its present delay.
func (m *machine) markLater(out *output) {
	out.markAt = m.Now + out.markDelay
	m.dueAt(out.markAt)
}

// tickOutput repeats the mark of a quiet channel that has released but unstable frames, with growing delay (S3).
func (m *machine) tickOutput(out *output) {
	if out.markAt == 0 || m.Now < out.markAt {
		return
	}
	switch {
	case !out.Open:
		m.greet(out)
	case out.Stable >= out.Released && !out.targetInDebt:
		out.markAt = 0
	default:
		m.markLater(out)
		out.markDelay = recovery.Backoff(out.markDelay, 0, m.MarkMax)
		m.mark(out, channel.Signal{})
	}
}

// A debt is the tuples that a target, or a target of that, has consumed before and this task has not regenerated yet.
type debt struct {
	reported bool          // the sources know of it
	reportAt recovery.Tick // when it is reported, and reported again; 0: there is none
}

// inDebt reports whether a target waits for tuples that it, or a target of its, has consumed before: while it repeats
// recorded turns it can consume no others, so no bound may keep this task from regenerating them. Frames are cut in other
// places than the first time, and other frames are retained, so windows and bounds that sufficed then may not now: this
// task could wait for the credit of one target, which waits for the turn of another, which waits for this task. The output
// beyond the bounds is bounded by the output before the failure.
//
// On trial, or without its log, a task owes the rest of its record too. Frames with a fresh determinant then wait for
// the end of that record, so they must not keep the task from it.
func (m *machine) inDebt() bool {
	return m.standings.owed > 0 || (m.trial.on() || m.Snap.Lost()) && m.repeating()
}

// watchDebt updates whether this task is in debt. A replay of the record counts as a debt: it cannot stop halfway either.
// The sources get a report if this task receives no input for a while, so in an ordinary recovery there is none. On trial they get it at once, since they
// wait for it (P3); but a task that records turns needs no input beyond its record.
func (m *machine) watchDebt() {
	switch in := m.repeating() || m.short() || m.owesReaders() || m.inDebt() && !(m.trial.on() && m.recordEnds()); {
	case !in && m.debt.reported:
		m.debt = debt{}
		m.ackAll()
	case !in:
		m.debt.reportAt = 0
	case m.trial.on() && !m.debt.reported:
		m.reportDebt()
	case m.debt.reportAt == 0 && m.Snap.Draining():
		// A quiescent spout reads only a little for each report. No ACK of a snapshot carries one,
		// since a sink stores none before its debt is paid.
		m.debt.reportAt = m.Now + 1
	case m.debt.reportAt == 0:
		m.debt.reportAt = m.Now + m.RetryEvery
	}
}

// tickDebt reports the debt to the sources, again and again, since an ACK may be lost.
func (m *machine) tickDebt() {
	if m.debt.reportAt != 0 || m.parked || m.standings.absorbing > 0 { // a seal may have paid it, and no ACK need follow
		m.watchDebt()
	}
	if m.debt.reportAt != 0 && m.Now >= m.debt.reportAt {
		m.reportDebt()
	}
}

func (m *machine) reportDebt() {
	m.debt = debt{reported: true, reportAt: m.Now + m.RetryEvery}
	m.ackAll()
}

// load returns how much of its window an output has used, in bytes or by its items (L2).
func (m *machine) load(out *output) uint64 {
	if m.absorbs(out) {
		return 0
	}
	return out.Port.Load(out.Retained.End()-out.Credit, out.Consumed, out.Emitted, m.Window)
}

// blocked returns the output that keeps the task from consuming: one without credit, or, at the hard bound of
// retention, the one that retains most. It returns NoOutput if there is none, or if the task is in debt.
func (m *machine) blocked() recovery.Output {
	if m.standings.full == 0 && !m.atHardBound() || m.inDebt() {
		return recovery.NoOutput
	}
	return recovery.Blocked(m.out, m.Window, m.HardBound, func(out *output) (ahead, retained uint64) {
		if m.Bug != bugs.NoCredit {
			ahead = m.load(out)
		}
		if m.absorbs(out) {
			return 0, 0
		}
		return ahead, out.Retained.Bytes()
	})
}
