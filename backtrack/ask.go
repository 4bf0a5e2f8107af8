package backtrack

import (
	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/msgid"
)

// Both ends of an ASK. The target asks for a hole; the source answers from the frames that it
// retains:
//
//	target                                      source
//	askForHoles, askAgain ──── ASK #10-19 ────► onAsk: notes the ranges as wanted
//	onFrame ◄──── #10-19, on replay ─────────── resend: sends them, as credit allows

// askForHoles asks for the tuples that are proven lost and were not asked for yet, all of them in one ASK (T2, T3).
func (m *machine) askForHoles(in *input) {
	if in.Accepted >= in.Proven || m.Stage == recovery.StageFailed {
		return
	}
	fresh := in.Holes().Minus(in.asked)
	if fresh.Empty() || in.overflowed {
		return
	}
	n := fresh.Count()
	m.Account.Counters.Missed += n
	if rec := &m.Account.Recovery; rec.Open() {
		rec.Missed += n
		for _, r := range fresh {
			rec.Asked.Add(in.Port.ID, r)
		}
	}
	in.asked = in.asked.Union(fresh)
	m.Turns.Active.Add(in.Index)
	m.ask(in, fresh)
}

// ask sends an ASK, and sets the time at which tuples still missing are asked for again.
// The delay counts from the next tick. Now is that of the last one, and a task that was busy or had
// no processor since would find the delay over at once, and have all tuples resent twice.
func (m *machine) ask(in *input, what msgid.Ranges) {
	if len(what) > channel.MaxRanges {
		what = what[:channel.MaxRanges] // the rest when these are filled, or at the next repetition
	}
	in.askDelay = max(in.askDelay, m.RetryEvery)
	in.askAt, in.askWait = m.Now+in.askDelay, in.askDelay
	m.dueAt(m.Now + 1)
	in.askDelay = recovery.Backoff(in.askDelay, 0, m.RetryMax)
	m.Account.Counters.Asks++
	m.signalSource(in, channel.Signal{Kind: channel.Ask, Seq: in.Stable, Ranges: what})
}

// askAgain repeats an ASK that had no effect, for the tuples that are still missing (T2).
func (m *machine) askAgain(in *input) {
	if len(in.asked) == 0 || m.Now < in.askAt {
		return
	}
	if in.askDelay == 0 { // a frame came since: wait once more
		in.askDelay = m.RetryEvery
		in.askAt = m.Now + in.askDelay
		return
	}
	if still := in.Holes().Intersect(in.asked); !still.Empty() {
		m.ask(in, still)
	} else {
		in.asked = nil
	}
}

// forgetMissed drops the pending ASKs: the source has died, and its successor sends those tuples in order.
func (m *machine) forgetMissed(in *input, vain msgid.Ranges) {
	m.Account.Counters.Missed -= vain.Count()
	if rec := &m.Account.Recovery; rec.Open() {
		var set msgid.Set
		for _, r := range vain.Intersect(rec.Asked.Of(in.Port.ID)) {
			set.Add(in.Port.ID, r)
		}
		rec.Asked = rec.Asked.Minus(set)
		rec.Missed -= set.Count()
	}
}

// onAsk takes the ranges that the target asks for: the released part, as far as no ACK has overtaken it (S2, S4).
func (m *machine) onAsk(out *output, sig *channel.Signal) {
	if !m.admitTarget(out, sig, sig.Seq) {
		return
	}
	if !out.Open {
		return // once the target has reported its position, the rest goes out in order
	}
	for _, r := range sig.Ranges {
		r.First, r.Last = max(r.First, out.Stable+1), min(r.Last, out.Released)
		if r.First <= r.Last {
			out.wanted.Add(r)
		}
	}
	m.pump(out)
}

// resend answers an ASK with exactly the tuples that it names, as far as they are released, and no further above the
// target's consumed position than its window: the target is not flooded, and live traffic flows between (S2).
func (m *machine) resend(out *output) {
	for len(out.wanted) > 0 {
		want := out.wanted[0]
		k := out.Retained.Find(want.First)
		if k >= out.sent {
			if k == out.Retained.Len() || want.First > out.sure {
				return // not regenerated yet
			}
			want.Last = min(want.Last, out.sure) // see releaseSure
		}
		r := out.Retained.At(k)
		if want.First < r.Frame.First { // below the retained frames: overtaken by an ACK
			out.wanted.Remove(seqRange(want.First, r.Frame.First-1))
			continue
		}
		if r.Offset >= out.Credit+uint64(m.Window) && !m.absorbs(out) {
			return
		}
		f := r.Frame
		part := seqRange(max(want.First, f.First), min(want.Last, f.Last()))
		out.wanted.Remove(part)
		if part.First > f.First || part.Last < f.Last() {
			cut, err := f.Cut(part.First, part.Last)
			if err != nil {
				continue // its items do not add up: the target would reject it anyway
			}
			f = cut
		}
		m.Account.Counters.Resent += uint64(f.Count)
		m.Do.Add(recovery.Action{Kind: recovery.Resend, Output: out.Index, Frame: f})
	}
}
