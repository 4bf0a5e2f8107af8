package stream

import (
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"testing"
	"time"

	"github.com/askback/askback/bolt/bolttest"
)

// A Trade is a value of 32 bytes for joins: what it is about, and when it happened.
type Trade struct {
	ID int64
	At time.Time
}

func (v Trade) id() int64       { return v.ID }
func (v Trade) time() time.Time { return v.At }

// A joinTask is one task of a join by itself, without channels.
type joinTask struct {
	*instance
	left, right func(*Trade)
	held        func() (values, runs, days int)
	pairs       int
}

// newJoinTask makes the task of a join, which make makes from its two streams.
func newJoinTask(t testing.TB, make func(task *joinTask, l, r Keyed[int64, Trade]) Stream[Pair[Trade, Trade]]) *joinTask {
	t.Helper()
	top := New("join")
	side := func(name string) Keyed[int64, Trade] {
		return KeyBy(AssignTime(From[Trade](top, name, noTrades{}), name+"-time", Trade.time, 0), Trade.id)
	}
	task := &joinTask{}
	Filter(make(task, side("left"), side("right")), "count", func(Pair[Trade, Trade]) bool { task.pairs++; return false })
	if _, err := top.Builder().Build(); err != nil {
		t.Fatal(err)
	}
	c := operatorsOf(top)
	for _, n := range top.nodes {
		c.connect(n)
	}
	task.instance = newInstance(c.operators[len(c.operators)-1])
	if err := task.Prepare(bolttest.NewContext("join", 0, 1)); err != nil {
		t.Fatal(err)
	}
	ports := task.port(task.op.nodes[0])
	task.left, task.right = byAddress[Trade](ports[0]), byAddress[Trade](ports[1])
	return task
}

type noTrades struct{}

func (noTrades) New() Reader[Trade] { return nil }

type tradeStream = Stream[Pair[Trade, Trade]]

func joinTrades(within Interval) func(*joinTask, Keyed[int64, Trade], Keyed[int64, Trade]) tradeStream {
	return func(task *joinTask, l, r Keyed[int64, Trade]) tradeStream {
		j := Join(l, r, within).DropLate()
		s := j.Inner("join")
		n := s.from[0].from.node
		n.make = func(x *instance) []push {
			l, r, err := j.task(x, n, false, false)
			if err != nil {
				panic(err)
			}
			task.held = func() (int, int, int) { return l.values.Len() + r.values.Len(), len(l.runs), len(l.days) + len(r.days) }
			return []push{inPlace(l.take), inPlace(r.take)}
		}
		return s
	}
}

func enrichTrades(task *joinTask, l, r Keyed[int64, Trade]) tradeStream {
	return enrichTask(task, Enrich(l, r).Expire(time.Second).DropLate())
}

func deleteTrades(task *joinTask, l, r Keyed[int64, Trade]) tradeStream {
	return enrichTask(task, Enrich(l, r).DeleteWhen(func(Trade) bool { return true }).DropLate())
}

func enrichTask(task *joinTask, e Enriched[int64, Trade, Trade]) tradeStream {
	s := e.Left("join")
	n := s.from[0].from.node
	n.make = func(x *instance) []push {
		t, err := e.task(x, n, true)
		if err != nil {
			panic(err)
		}
		task.held = func() (int, int, int) {
			return t.left.values.Len() + t.right.values.Len(), len(t.runs), len(t.waiting.days) + len(t.right.days)
		}
		return []push{inPlace(t.value), inPlace(t.version)}
	}
	return s
}

// A task forgets all values whose time has passed, and their keys with them.
func TestJoinForgets(t *testing.T) {
	for name, join := range map[string]func(*joinTask, Keyed[int64, Trade], Keyed[int64, Trade]) tradeStream{
		"interval": joinTrades(Between(-time.Second, 2*time.Second)), "earlier": joinTrades(Between(-3*time.Second, -time.Second)),
		"window": joinTrades(SameWindow(time.Second)), "enrich": enrichTrades, "deletions": deleteTrades,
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
				values, runs, days := task.held()
				most = max(most, values, runs, days)
			}
			if task.err != nil || task.pairs < 1000 || most > 1000 {
				t.Errorf("error %v, %d pairs, %d values at once: want more than 1000 pairs, and fewer values", task.err, task.pairs, most)
			}
			task.advance(time.Unix(0, math.MaxInt64))
			if values, runs, days := task.held(); values+runs+days > 0 {
				t.Errorf("left are %d values, %d runs, %d days", values, runs, days)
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
			task := newJoinTask(b, joinTrades(Between(0, 10*time.Second)))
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
