package join

import (
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"testing"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/bolt/bolttest"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/timeline"
	"github.com/askback/askback/internal/testkit/must"
)

// A Trade is a value of 32 bytes for joins: what it is about, and when it happened.
type Trade struct {
	ID int64
	At time.Time
}

// A joinTask is one task of a join by itself, without channels.
type joinTask struct {
	operator.Host
	left, right func(*Trade)
	held        func() (values, runs, due int)
	pairs       int
}

// A maker makes the join of a task, and sets its held.
type maker func(task *joinTask, in Input) *operator.Part

func newJoinTask(t testing.TB, join maker) *joinTask {
	task := &joinTask{}
	op := operator.Operator{Steps: []operator.Step{{Name: "join", Make: func(x operator.Host) *operator.Part {
		task.Host = x
		when := func(v operator.Ref) time.Time { return operator.As[Trade](v).At }
		p := join(task, InputOf[Trade](Input{Key: operator.KeyBy(func(v Trade) int64 { return v.ID }), Time: when, Late: func(operator.Ref) {}}))
		task.left, task.right = operator.ByAddress[Trade](p.Ports[0]), operator.ByAddress[Trade](p.Ports[1])
		return p
	}}}}
	must.Do(t, op.Bolt().(bolt.Preparer).Prepare(bolttest.NewContext("join", 0, 1)))
	return task
}

func (task *joinTask) advance(to time.Time) { task.Advance(to.UnixNano()) }

func (task *joinTask) emit(_, _ operator.Ref, _ int64) { task.pairs++ }

func items(q *timeline.Queue) (n int) {
	q.Each(math.MinInt64, timeline.End, func(timeline.Item) bool { n++; return true })
	return n
}

func joinTrades(within Bounds) maker {
	return func(task *joinTask, in Input) *operator.Part {
		l, r := newIntervals(task.Host, in, in, within, task.emit)
		task.held = func() (int, int, int) {
			return l.values.Len() + r.values.Len(), l.runs.Keys(), items(l.due) + items(r.due)
		}
		return partOf(l, r)
	}
}

func enrichBy(valid time.Duration, deletes func(operator.Ref) bool) maker {
	return func(task *joinTask, in Input) *operator.Part {
		in.Outer = true
		t := newTable(task.Host, in, in, valid, deletes, task.emit)
		task.held = func() (int, int, int) {
			return t.left.values.Len() + t.right.values.Len(), t.runs.Keys(), items(t.waiting) + items(t.right.due)
		}
		return t.part()
	}
}

var enrichTrades, deleteTrades = enrichBy(time.Second, nil), enrichBy(Forever, func(operator.Ref) bool { return true })

// A task forgets all values whose time has passed, and their keys with them.
func TestJoinForgets(t *testing.T) {
	for name, join := range map[string]maker{
		"interval": joinTrades(Bounds{Lower: -time.Second, Upper: 2 * time.Second}), "earlier": joinTrades(Bounds{Lower: -3 * time.Second, Upper: -time.Second}),
		"window": joinTrades(Bounds{Size: time.Second}), "enrich": enrichTrades, "deletions": deleteTrades,
	} {
		t.Run(name, func(t *testing.T) {
			task := newJoinTask(t, join)
			r := rand.New(rand.NewPCG(1, 1))
			begin, most := time.Unix(1e9, 0), 0
			for i := range 20_000 {
				now := begin.Add(time.Duration(i) * 10 * time.Millisecond)
				for _, side := range []func(*Trade){task.left, task.right} {
					side(&Trade{ID: int64(r.IntN(20) + i/100), At: now.Add(time.Duration(r.IntN(1000)) * time.Millisecond)})
				}
				if i%7 == 0 {
					task.advance(now)
				}
				values, runs, due := task.held()
				most = max(most, values, runs, due)
			}
			if task.Failed() || task.pairs < 1000 || most > 1000 {
				t.Errorf("failed: %v, %d pairs, %d values at once: want more than 1000 pairs, and fewer values", task.Failed(), task.pairs, most)
			}
			task.advance(time.Unix(0, math.MaxInt64))
			if values, runs, due := task.held(); values+runs+due > 0 {
				t.Errorf("left are %d values, %d runs, %d items of agendas", values, runs, due)
			}
		})
	}
}

// BenchmarkJoin measures a value of an interval join, from its decoded form on: 5,000 values a second on each side, as many partners for each
// as the name tells, and 100,000 values that wait.
func BenchmarkJoin(b *testing.B) {
	for _, partners := range []int{1, 10} {
		b.Run(fmt.Sprintf("partners=%d", partners), func(b *testing.B) {
			before := heapInUse()
			task := newJoinTask(b, joinTrades(Bounds{Lower: 0, Upper: 10 * time.Second}))
			const waiting = 100_000
			v := new(Trade)
			n := 0
			next := func() { // a left value at its time, or a right one: the keys come again after twenty seconds
				at := time.Unix(1e9, int64(n/2)*200_000)
				*v = Trade{ID: int64(n/2) % waiting / int64(partners), At: at}
				if n%2 == 0 {
					task.left(v)
				} else {
					task.right(v)
				}
				if n++; n%1000 == 0 {
					task.advance(at)
				}
			}
			for range 4 * waiting {
				next()
			}
			b.ReportAllocs()
			task.pairs = 0
			for b.Loop() {
				next()
			}
			b.ReportMetric(float64(task.pairs)/float64(b.N), "pairs/op")
			values, _, _ := task.held()
			b.ReportMetric(float64(values), "waiting")
			b.ReportMetric(float64(heapInUse()-before)/float64(values), "B/waiting")
			runtime.KeepAlive(task)
		})
	}
}

// heapInUse returns the bytes in use.
func heapInUse() uint64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}

// BenchmarkJoinRows measures a join that holds so many rows at once, a tenth of a second apart, and then drops them.
func BenchmarkJoinRows(b *testing.B) {
	for _, c := range []struct {
		name string
		join maker
	}{{"interval", joinTrades(Bounds{Lower: 0, Upper: 0})}, {"enrich", enrichTrades}} {
		for _, keys := range []int64{1, 1 << 62} {
			for _, order := range []string{"ascending", "two-sources", "shuffled"} {
				for _, rows := range []int{10_000, 100_000} {
					b.Run(fmt.Sprintf("%s/one-key=%t/%s/rows=%d", c.name, keys == 1, order, rows), func(b *testing.B) {
						holdRows(b, c.join, keys, arrivals(order, rows))
					})
				}
			}
		}
	}
}

func arrivals(order string, n int) []int {
	all := rand.New(rand.NewPCG(1, 1)).Perm(n)
	for i := range all {
		switch order {
		case "ascending":
			all[i] = i
		case "two-sources":
			all[i] = i/2 + i%2*n/2
		}
	}
	return all
}

func holdRows(b *testing.B, join maker, keys int64, order []int) {
	v := new(Trade)
	for b.Loop() {
		task := newJoinTask(b, join)
		for _, i := range order {
			*v = Trade{ID: int64(i) % keys, At: time.Unix(1e9, int64(i)*timeline.Step)}
			task.left(v)
			task.right(v)
		}
		for i := range order {
			task.advance(time.Unix(1e9, int64(i+1)*timeline.Step))
		}
		if task.Failed() || task.pairs != len(order) {
			b.Fatalf("%d pairs of %d, failed: %v", task.pairs, len(order), task.Failed())
		}
	}
}
