package tables_test

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/stream/streamtest"
	"github.com/askback/askback/table"
)

var (
	firstSeed = flag.Uint64("seed", 0, "the first seed; default: by the clock")
	queries   = flag.Int("queries", 0, "how many random queries are run; default: by the length of the suite")
)

// eachSeed runs a test for a share of the random queries.
func eachSeed(t *testing.T, share int, test func(t *testing.T, seed uint64, r *rand.Rand)) {
	first, n := *firstSeed, *queries
	if first == 0 {
		first = uint64(time.Now().Unix())
	}
	if n == 0 {
		n = nightly.Seeds(2000, 20000) / share
	}
	t.Logf("-seed %d -queries %d", first, n)
	for seed := first; seed < first+uint64(n) && !t.Failed(); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { test(t, seed, rand.New(rand.NewPCG(seed, 2))) })
	}
}

// disturb takes some steps, and may kill one or two tasks.
func disturb(h *streamtest.Harness, r *rand.Rand) {
	for steps := r.IntN(40); steps > 0 && h.Step(); steps-- {
	}
	if tasks := h.Tasks(); r.IntN(8) == 0 {
		h.Kill(slices.Compact([]string{tasks[r.IntN(len(tasks))], tasks[r.IntN(len(tasks))]})...)
	}
}

// replay adds changes up, and returns the table after each round, by the transaction of that round.
func replay(t *testing.T, changes []table.Change[row]) map[int]bag {
	t.Helper()
	after, now, added := map[int]bag{}, bag{}, false
	for _, c := range changes {
		if now.add(c.Row, c.N); now[c.Row] < 0 || c.N == 0 || added && c.N < 0 {
			t.Fatalf("change %+v leaves %d rows, or is out of its order", c, now[c.Row])
		}
		if added = c.N > 0 && !c.Last; c.Last {
			// A first round without edits has the time of the harness, which is before the epoch.
			after[max(0, int(c.At.Sub(epoch)/time.Second))] = maps.Clone(now)
		}
	}
	if n := len(changes); n > 0 && !changes[n-1].Last {
		t.Fatal("the last round has no end")
	}
	return after
}

func TestRandomQueriesAfterEveryRound(t *testing.T) {
	eachSeed(t, 1, func(t *testing.T, seed uint64, r *rand.Rand) {
		h := streamtest.New(t)
		in := streamtest.In[edit](h, "in")
		q := compose(seed, h.Topology(), in.Stream(), new(int64), 1+r.IntN(4), 0)
		out := streamtest.Out(h, "out", table.Changes(q.table, "changes"))
		log := transactions(r, 12, 1+r.IntN(12), 3+r.Int64N(10))
		h.Settle() // the first round waits for constant tables
		for _, e := range log {
			in.Send(e)
			disturb(h, r)
		}
		h.Finish()
		after, now := replay(t, out.Values()), bag{}
		for tx, want := range q.results(log) {
			if changed, ok := after[tx]; ok {
				now = changed
			}
			if !maps.Equal(now, want) {
				t.Fatalf("%s after transaction %d:\n got %v\nwant %v", q.text, tx, now, want)
			}
		}
	})
}

// Each restart is a deploy, after which rounds under way may be merged. Some follow a drain, and change the functions.
func TestRandomQueriesAcrossDeploys(t *testing.T) {
	eachSeed(t, 4, func(t *testing.T, seed uint64, r *rand.Rand) {
		h, version := streamtest.New(t), new(int64)
		in := streamtest.In[edit](h, "in")
		q := compose(seed, h.Topology(), in.Stream(), version, 1+r.IntN(4), 0)
		out := streamtest.Out(h, "out", table.Changes(q.table, "changes"))
		log := transactions(r, 12, 1+r.IntN(12), 3+r.Int64N(10))
		h.Settle() // the first round waits for constant tables
		results := [][]bag{q.results(log)}
		for _, e := range log {
			in.Send(e)
			switch disturb(h, r); r.IntN(30) {
			case 0:
				h.Checkpoint()
				*version++
				results = append(results, q.results(log))
				fallthrough
			case 1, 2:
				h.Restart()
			}
		}
		h.Finish()
		after, last := replay(t, out.Values()), bag{}
		for _, tx := range slices.Sorted(maps.Keys(after)) {
			if last = after[tx]; !slices.ContainsFunc(results, func(of []bag) bool { return maps.Equal(of[tx], last) }) {
				t.Fatalf("%s after transaction %d is that of no version: %v", q.text, tx, last)
			}
		}
		if want := results[*version]; !maps.Equal(last, want[len(want)-1]) {
			t.Fatalf("%s at the end:\n got %v\nwant %v", q.text, last, want[len(want)-1])
		}
	})
}
