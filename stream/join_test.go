package stream_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/stream/streamtest"
)

// A Bid and an Ask are the two sides of the joins under test. Each value has a number of its own.
type Bid struct {
	N    int
	Item string
	At   time.Time
}

type Ask struct {
	Item string
	At   time.Time
	N    int
	Note *string // some values refer to others
}

func (b Bid) item() string    { return b.Item }
func (b Bid) time() time.Time { return b.At }
func (a Ask) item() string    { return a.Item }
func (a Ask) time() time.Time { return a.At }

// outOfOrder is how late the values of a market may be; some are later.
const outOfOrder = 2 * time.Second

// market returns n values of each side over half a minute.
func market(seed uint64, n int) (bids []Bid, asks []Ask) {
	r := rand.New(rand.NewPCG(seed, 5))
	begin := time.Date(2026, 1, 2, 3, 4, 0, 0, time.UTC)
	at := func(i int) time.Time {
		t := begin.Add(time.Duration(i) * 30 * time.Second / time.Duration(n)).Add(-time.Duration(r.IntN(21)) * outOfOrder / 20)
		if r.IntN(8) == 0 {
			t = t.Add(-time.Duration(r.IntN(15)) * time.Second)
		}
		return t
	}
	for i := range n {
		bids = append(bids, Bid{N: i, Item: fmt.Sprint("item", r.IntN(3)), At: at(i)})
		note := fmt.Sprint("note", i)
		asks = append(asks, Ask{N: i, Item: fmt.Sprint("item", r.IntN(3)), At: at(i), Note: &note})
	}
	return bids, asks
}

// pairText identifies a pair by the numbers of its values, with its time.
func pairText(t testing.TB, p stream.Pair[Bid, Ask]) string {
	text := p.At.Format("04:05.000000000")
	if p.HasLeft {
		text += fmt.Sprint(" bid ", p.Left.N)
		if p.Left.At.Location() != time.UTC {
			t.Errorf("the time of bid %d is in the zone %v", p.Left.N, p.Left.At.Location())
		}
	} else if p.Left != (Bid{}) {
		t.Errorf("%+v has a left value", p)
	}
	if p.HasRight {
		text += fmt.Sprint(" ask ", p.Right.N)
		if p.Right.Note == nil || *p.Right.Note != fmt.Sprint("note", p.Right.N) {
			t.Errorf("ask %d has the note of another one", p.Right.N)
		}
	} else if p.Right != (Ask{}) {
		t.Errorf("%+v has a right value", p)
	}
	return text
}

// A joinCase is a join with the same as a plain program, which sees all values at once.
type joinCase struct {
	name  string
	join  func(bids stream.Keyed[string, Bid], asks stream.Keyed[string, Ask]) stream.Stream[stream.Pair[Bid, Ask]]
	plain func(bids []Bid, asks []Ask) []string
}

func joined(within stream.Interval) func(stream.Keyed[string, Bid], stream.Keyed[string, Ask]) stream.Joined[string, Bid, Ask] {
	return func(bids stream.Keyed[string, Bid], asks stream.Keyed[string, Ask]) stream.Joined[string, Bid, Ask] {
		return stream.Join(bids, asks, within)
	}
}

// plainJoin joins by comparing each bid with each ask.
func plainJoin(left, right bool, meet func(bid, ask time.Time) (at time.Time, ok bool), alone func(at time.Time, left bool) time.Time) func([]Bid, []Ask) []string {
	return func(bids []Bid, asks []Ask) (all []string) {
		paired := map[int]bool{}
		for _, b := range bids {
			some := false
			for _, a := range asks {
				if at, ok := meet(b.At, a.At); ok && a.Item == b.Item {
					some, paired[a.N] = true, true
					all = append(all, fmt.Sprintf("%s bid %d ask %d", at.Format("04:05.000000000"), b.N, a.N))
				}
			}
			if left && !some {
				all = append(all, fmt.Sprintf("%s bid %d", alone(b.At, true).Format("04:05.000000000"), b.N))
			}
		}
		for _, a := range asks {
			if right && !paired[a.N] {
				all = append(all, fmt.Sprintf("%s ask %d", alone(a.At, false).Format("04:05.000000000"), a.N))
			}
		}
		return all
	}
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

func joinCases() (cases []joinCase) {
	type join = stream.Joined[string, Bid, Ask]
	kinds := []struct {
		name        string
		left, right bool
		of          func(join, string) stream.Stream[stream.Pair[Bid, Ask]]
	}{{"inner", false, false, join.Inner}, {"left", true, false, join.Left}, {"right", false, true, join.Right}, {"full", true, true, join.Full}}
	add := func(name string, within stream.Interval, meet func(bid, ask time.Time) (time.Time, bool), alone func(time.Time, bool) time.Time) {
		for _, k := range kinds {
			cases = append(cases, joinCase{name + "/" + k.name, func(bids stream.Keyed[string, Bid], asks stream.Keyed[string, Ask]) stream.Stream[stream.Pair[Bid, Ask]] {
				return k.of(joined(within)(bids, asks), "join")
			}, plainJoin(k.left, k.right, meet, alone)})
		}
	}
	for _, b := range [][2]time.Duration{{0, 3 * time.Second}, {-2 * time.Second, time.Second}, {time.Second, 4 * time.Second}, {-5 * time.Second, -time.Second / 2}, {0, 0}} {
		lower, upper := b[0], b[1]
		add(fmt.Sprintf("%v to %v", lower, upper), stream.Between(lower, upper), func(bid, ask time.Time) (time.Time, bool) {
			return later(bid, ask), !ask.Before(bid.Add(lower)) && !ask.After(bid.Add(upper))
		}, func(at time.Time, left bool) time.Time {
			last := at.Add(-lower)
			if left {
				last = at.Add(upper)
			}
			return later(at, last.Truncate(100*time.Millisecond).Add(100*time.Millisecond-1))
		})
	}
	const size = 4 * time.Second
	add("window", stream.SameWindow(size), func(bid, ask time.Time) (time.Time, bool) {
		return bid.Truncate(size).Add(size - 1), bid.Truncate(size).Equal(ask.Truncate(size))
	}, func(at time.Time, _ bool) time.Time { return at.Truncate(size).Add(size - 1) })
	return cases
}

// check runs a join and compares it with the plain program, given the values that were not late. It returns how many were late.
func (c joinCase) check(t testing.TB, h *streamtest.Harness, seed uint64, n int) (late int) {
	t.Helper()
	bids, asks := market(seed, n)
	left, right := streamtest.In[Bid](h, "bids"), streamtest.In[Ask](h, "asks")
	readers := 1 + int(seed%3) // of the bids, which they take in turn, each with a time of its own
	timedBids := stream.AssignTime(left.Stream().Parallel(readers), "bid-time", Bid.time, outOfOrder)
	timedAsks := stream.AssignTime(right.Stream(), "ask-time", Ask.time, outOfOrder)
	pairs := c.join(stream.KeyBy(timedBids, Bid.item), stream.KeyBy(timedAsks, Ask.item)).Parallel(2)
	out := streamtest.Out(h, "out", pairs)
	lateBids, lateAsks := streamtest.Out(h, "late-bids", stream.LateLeft(pairs)), streamtest.Out(h, "late-asks", stream.LateRight(pairs))
	windows := stream.Window(stream.KeyBy(pairs, func(p stream.Pair[Bid, Ask]) string { return p.Left.Item + p.Right.Item }),
		stream.Tumbling(time.Millisecond)).Count("windows")
	latePairs := streamtest.Out(h, "late-pairs", stream.Late[stream.Pair[Bid, Ask]](windows))
	left.Send(bids...)
	right.Send(asks...)
	h.Finish()

	if n := len(latePairs.Values()); n > 0 {
		t.Errorf("seed %d: %d pairs came late, such as %s", seed, n, pairText(t, latePairs.Values()[0]))
	}
	inBound := map[string]bool{}
	newestOf := make([]time.Time, readers)
	for i, b := range bids {
		n := &newestOf[i%readers]
		*n = later(*n, b.At)
		inBound[fmt.Sprint("bid ", b.N)] = n.Sub(b.At) <= outOfOrder
	}
	var newest time.Time
	for _, a := range asks {
		newest = later(newest, a.At)
		inBound[fmt.Sprint("ask ", a.N)] = newest.Sub(a.At) <= outOfOrder
	}
	refused := map[string]bool{}
	for _, b := range lateBids.Values() {
		refused[fmt.Sprint("bid ", b.N)] = true
	}
	for _, a := range lateAsks.Values() {
		refused[fmt.Sprint("ask ", a.N)] = true
	}
	if len(refused) != len(lateBids.Values())+len(lateAsks.Values()) {
		t.Errorf("seed %d: some values came late twice", seed)
	}
	for v := range refused {
		if inBound[v] {
			t.Errorf("seed %d: %s keeps the bound and was late", seed, v)
		}
	}
	want := c.plain(slices.DeleteFunc(bids, func(b Bid) bool { return refused[fmt.Sprint("bid ", b.N)] }),
		slices.DeleteFunc(asks, func(a Ask) bool { return refused[fmt.Sprint("ask ", a.N)] }))
	var got []string
	for _, p := range out.Values() {
		got = append(got, pairText(t, p))
	}
	difference(t, seed, got, want)
	return len(refused)
}

// difference fails the test if got has not the same texts as want, as often.
func difference(t testing.TB, seed uint64, got, want []string) {
	t.Helper()
	count := map[string]int{}
	for _, text := range got {
		count[text]++
	}
	for _, text := range want {
		count[text]--
	}
	maps.DeleteFunc(count, func(_ string, n int) bool { return n == 0 })
	if len(count) > 0 {
		t.Errorf("seed %d: %d results, want %d; too often (+) or too rarely (-): %v", seed, len(got), len(want), count)
	}
}

// A join is that of a plain program, in any order of input.
func TestJoin(t *testing.T) {
	for _, c := range joinCases() {
		t.Run(c.name, func(t *testing.T) {
			late := 0
			for seed := range nightly.Seeds[uint64](20, 20) {
				late += c.check(t, streamtest.New(t), seed, 60)
			}
			if late < 10 {
				t.Errorf("%d late values test little", late)
			}
		})
	}
}

// A join is that of a plain program, whatever is killed.
func TestJoinKilledEverywhere(t *testing.T) {
	for _, c := range joinCases() {
		if c.name != "-2s to 1s/full" && c.name != "window/left" {
			continue
		}
		t.Run(c.name, func(t *testing.T) {
			streamtest.KillEverywhere(t, func(t testing.TB, h *streamtest.Harness) { c.check(t, h, 1, 20) })
		})
	}
}

// A join is that of a plain program under every strategy, and under any kills.
func TestJoinUnderKills(t *testing.T) {
	seeds := nightly.Seeds[uint64](100, 300)
	cases := joinCases()
	for seed := range seeds {
		for _, s := range []strategy.Strategy{strategy.Backtrack, strategy.Barrier} {
			r := rand.New(rand.NewPCG(seed, 3))
			h := streamtest.New(t, streamtest.WithStrategy(s))
			for range 1 + r.IntN(4) {
				h.KillAt(r.IntN(400), []string{"bids", "asks", "join", "out"}[r.IntN(4)])
			}
			c := cases[seed%uint64(len(cases))]
			c.check(t, h, seed, 40)
			if t.Failed() {
				t.Fatalf("%v, seed %d, %s", s, seed, c.name)
			}
		}
	}
}
