package stream_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

// checkEnriched runs bids against a table of asks, and compares with a plain program that knows all versions. It returns how many values were late.
func checkEnriched(t testing.TB, h *streamtest.Harness, seed uint64, n int, outer bool, expire time.Duration) (late int) {
	t.Helper()
	bids, asks := market(seed, n)
	left, right := streamtest.In[Bid](h, "bids"), streamtest.In[Ask](h, "asks")
	timedBids := stream.AssignTime(left.Stream(), "bid-time", Bid.time, outOfOrder)
	timedAsks := stream.AssignTime(right.Stream(), "ask-time", Ask.time, outOfOrder)
	both := stream.Enrich(stream.KeyBy(timedBids, Bid.item), stream.KeyBy(timedAsks, Ask.item))
	if expire > 0 {
		both = both.Expire(expire)
	}
	kind := both.Inner
	if outer {
		kind = both.Left
	}
	pairs := kind("enrich").Parallel(2)
	out := streamtest.Out(h, "out", pairs)
	lateBids, lateAsks := streamtest.Out(h, "late-bids", stream.LateLeft(pairs)), streamtest.Out(h, "late-asks", stream.LateRight(pairs))
	windows := stream.Window(stream.KeyBy(pairs, func(p stream.Pair[Bid, Ask]) string { return p.Left.Item }), stream.Tumbling(time.Millisecond)).Count("windows")
	latePairs := streamtest.Out(h, "late-pairs", stream.Late[stream.Pair[Bid, Ask]](windows))
	left.Send(bids...)
	right.Send(asks...)
	h.Finish()

	if n := len(latePairs.Values()); n > 0 {
		t.Errorf("seed %d: %d pairs came late, such as %s", seed, n, pairText(t, latePairs.Values()[0]))
	}
	lateLeft, lateRight, got := map[int]bool{}, map[int]bool{}, map[int]stream.Pair[Bid, Ask]{}
	for _, b := range lateBids.Values() {
		lateLeft[b.N] = true
	}
	for _, a := range lateAsks.Values() {
		lateRight[a.N] = true
	}
	for _, p := range out.Values() {
		if _, twice := got[p.Left.N]; twice || !p.HasLeft || !p.At.Equal(p.Left.At) {
			t.Errorf("seed %d: %s: want each bid once, at its time", seed, pairText(t, p))
		}
		got[p.Left.N] = p
	}
	// A late version counts for the bids from some time on, so of each item those are the last.
	since := map[int]time.Time{} // the first bid that has met a late ask
	for _, p := range got {
		if at := since[p.Right.N]; p.HasRight && lateRight[p.Right.N] && (at.IsZero() || p.At.Before(at)) {
			since[p.Right.N] = p.At
		}
	}
	for _, b := range bids {
		p, ok := got[b.N]
		if lateLeft[b.N] {
			if ok {
				t.Errorf("seed %d: bid %d was late, and joined", seed, b.N)
			}
			continue
		}
		best := -1
		for i, a := range asks {
			from, met := since[a.N]
			if a.Item == b.Item && !a.At.After(b.At) && (!lateRight[a.N] || met && !b.At.Before(from)) && (best < 0 || !a.At.Before(asks[best].At)) {
				best = i
			}
		}
		if best >= 0 && expire > 0 && b.At.Sub(asks[best].At) > expire {
			best = -1
		}
		switch {
		case best < 0 && (ok != outer || p.HasRight), best >= 0 && (!p.HasRight || p.Right.N != asks[best].N):
			t.Errorf("seed %d: bid %d came %v, with %v, ask %d; want ask %d", seed, b.N, ok, p.HasRight, p.Right.N, best)
		}
	}
	return len(lateLeft) + len(lateRight)
}

// A value meets the version that was valid at its time, in any order of input.
func TestEnrich(t *testing.T) {
	for _, expire := range []time.Duration{0, 1500 * time.Millisecond} {
		for _, outer := range []bool{false, true} {
			t.Run(fmt.Sprintf("expire=%v/outer=%v", expire, outer), func(t *testing.T) {
				late := 0
				for seed := range nightly.Seeds[uint64](40, 40) {
					late += checkEnriched(t, streamtest.New(t), seed, 60, outer, expire)
				}
				if late < 10 {
					t.Errorf("%d late values test little", late)
				}
			})
		}
	}
}

func TestEnrichKilledEverywhere(t *testing.T) {
	streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) { checkEnriched(t, h, 1, 20, true, 3*time.Second) })
}

func TestEnrichUnderKills(t *testing.T) {
	seeds := nightly.Seeds[uint64](66, 200)
	for seed := range seeds {
		for _, s := range []strategy.Strategy{strategy.Backtrack, strategy.Barrier} {
			r := rand.New(rand.NewPCG(seed, 3))
			h := streamtest.New(t, streamtest.WithStrategy(s))
			for range 1 + r.IntN(4) {
				h.KillAt(r.IntN(400), []string{"bids", "asks", "enrich", "out"}[r.IntN(4)])
			}
			checkEnriched(t, h, seed, 40, seed%2 == 0, time.Duration(seed%3)*time.Second)
			if t.Failed() {
				t.Fatalf("%v, seed %d", s, seed)
			}
		}
	}
}

// A late version counts for the values that were not there yet.
func TestLateVersion(t *testing.T) {
	h := streamtest.New(t)
	left, right := streamtest.In[Bid](h, "bids"), streamtest.In[Ask](h, "asks")
	pairs := stream.Enrich(
		stream.KeyBy(stream.AssignTime(left.Stream(), "bid-time", Bid.time, 0), Bid.item),
		stream.KeyBy(stream.AssignTime(right.Stream(), "ask-time", Ask.time, 0), Ask.item)).DropLate().Left("enrich")
	out := streamtest.Out(h, "out", pairs)
	at := func(seconds int) time.Time { return time.Date(2026, 1, 1, 0, 0, seconds, 0, time.UTC) }
	left.Send(Bid{1, "a", at(5)}, Bid{2, "b", at(10)})
	right.Send(Ask{Item: "c", At: at(9)}, Ask{Item: "b", At: at(10), N: 1})
	h.Settle() // event time is 10 s
	right.Send(Ask{Item: "a", At: at(4), N: 2}, Ask{Item: "a", At: at(3), N: 3})
	h.Settle()
	left.Send(Bid{3, "a", at(11)})
	h.Finish()
	for i, want := range []int{0, 1, 2} {
		if got := out.Values(); len(got) != 3 || got[i].Left.N != i+1 || got[i].Right.N != want {
			t.Errorf("pair %d of %+v: want bid %d with ask %d", i, got, i+1, want)
		}
	}
}
