package stream

import (
	"context"
	"fmt"
	"reflect"
	"runtime"
	"testing"
	"time"

	"github.com/askback/askback/bolt/bolttest"
	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/state"
	"github.com/askback/askback/tuple"
)

// A hit is a value with a key and a time.
type hit struct {
	User  uint64
	At    time.Time
	Bytes int64
}

func hitTime(h hit) time.Time { return h.At }

// hits returns so many encoded hits, at a rate of 10,000 for each second of event time, of which a part is out of order.
func hits(b testing.TB, n int, users uint64) []tuple.Tuple {
	form := must.Get(codec.For(reflect.TypeFor[hit]()))
	f := must.Get(tuple.NewFields(form.Fields()...))
	var kept operator.LastRow
	row := tuple.NewRow(f, &kept)
	all := make([]tuple.Tuple, n)
	random := uint64(1)
	for i := range all {
		random = random*6364136223846793005 + 1442695040888963407
		h := hit{User: random >> 33 % users, At: time.Unix(1.7e9, int64(i)*1e5-int64(random>>40%10)*1e7), Bytes: int64(i)}
		row.Begin()
		form.Append(row, reflect.ValueOf(&h).UnsafePointer())
		must.Do(b, row.Emit())
		all[i] = sent(b, "hits", must.Get(tuple.Parse(f, append([]byte(nil), kept...))))
	}
	return all
}

type noHits struct{}

func (noHits) New() Reader[hit] { return nil }

// A keyedTask is one task of a step that reads hits by user.
type keyedTask struct {
	stepTask
	store *state.Store
}

func newKeyedTask[R any](b testing.TB, step func(Keyed[uint64, hit]) Stream[R]) keyedTask {
	t := New("hits")
	results := step(KeyBy(AssignTime(From(t, "hits", noHits{}), "clock", hitTime, 0), func(h hit) uint64 { return h.User }))
	Filter(results, "none", func(R) bool { return false })
	ctx := bolttest.NewContext("count", 0, 1)
	return keyedTask{newStepTask(b, t, results.from[0].from.node.name, ctx), ctx.State()}
}

func (k keyedTask) process(b testing.TB, t tuple.Tuple) {
	if err := k.Execute(context.Background(), t, nil); err != nil {
		b.Fatal(err)
	}
}

// BenchmarkWindows compares a count by key and windows with the count by key alone. There is an event each 100 µs, so that with 1,000 users
// a tumbling window has 100 values of each.
func BenchmarkWindows(b *testing.B) {
	for _, users := range []uint64{1_000, 100_000} {
		all := hits(b, 1<<20, users)
		b.Run(fmt.Sprintf("users=%d", users), func(b *testing.B) {
			b.Run("none", func(b *testing.B) {
				benchmarkHits(b, all, func(k Keyed[uint64, hit]) Stream[Entry[uint64, int64]] { return k.Count("count") })
			})
			for _, w := range []struct {
				name    string
				windows Windows
			}{
				{"tumbling=10s", Tumbling(10 * time.Second)},
				{"hopping=1000s,10s", Hopping(1000*time.Second, 10*time.Second)},
				{"tumbling=1s", Tumbling(time.Second)},
				{"hopping=10s,1s", Hopping(10*time.Second, time.Second)},
				{"hopping=100s,1s", Hopping(100*time.Second, time.Second)},
				{"sessions=1s", Sessions(time.Second)},
				{"all", AllTime()},
			} {
				b.Run(w.name, func(b *testing.B) {
					benchmarkHits(b, all, func(k Keyed[uint64, hit]) Stream[Result[uint64, int64]] {
						return Window(k, w.windows).DropLate().Count("count")
					})
				})
			}
		})
	}
}

func benchmarkHits[R any](b *testing.B, all []tuple.Tuple, step func(Keyed[uint64, hit]) Stream[R]) {
	b.ReportAllocs()
	var k keyedTask
	for i := range b.N {
		i %= len(all)
		if i == 0 {
			b.StopTimer()
			k = newKeyedTask(b, step)
			b.StartTimer()
		}
		k.process(b, all[i])
		if i%1000 == 999 { // 100 ms
			k.advance(time.Unix(1.7e9, int64(i)*1e5-1e8))
		}
	}
}

// A value of a window and key that are there allocates nothing.
func TestWindowsAllocateNothing(t *testing.T) {
	all := hits(t, 1000, 10)
	for name, w := range map[string]Windows{
		"tumbling": Tumbling(time.Hour), "hopping": Hopping(time.Hour, 7*time.Minute), "sessions": Sessions(time.Minute), "all": AllTime(),
	} {
		k := newKeyedTask(t, func(k Keyed[uint64, hit]) Stream[Result[uint64, int64]] {
			return AggregateWindow(Window(k, w).DropLate(), "sum", Sum(func(h hit) int64 { return h.Bytes }))
		})
		if n := testing.AllocsPerRun(10, func() {
			for _, h := range all {
				k.process(t, h)
			}
		}); n != 0 {
			t.Errorf("%s: %v allocations for %d values", name, n, len(all))
		}
	}
}

// BenchmarkOpenSessions measures the memory of a million open sessions, and the longest pause of their task for a full snapshot.
func BenchmarkOpenSessions(b *testing.B) {
	const users = 1_000_000
	for range b.N {
		k := newKeyedTask(b, func(k Keyed[uint64, hit]) Stream[Result[uint64, int64]] {
			return Window(k, Sessions(time.Hour)).DropLate().Count("count")
		})
		push := operator.ByAddress[hit](k.part.Ports[0])
		before := heap()
		for i := range uint64(users) {
			push(&hit{User: i * 1e9, At: time.Unix(1.7e9, 0)})
		}
		b.ReportMetric(float64(heap()-before)/users, "B/session")
		store, began := k.store, time.Now()
		store.Begin(true)
		pause := time.Since(began)
		for done := false; !done; {
			began = time.Now()
			done = must.Get(store.Step(4096)) // as a task does between two frames
			pause = max(pause, time.Since(began))
		}
		b.ReportMetric(pause.Seconds()*1000, "ms/pause")
		runtime.KeepAlive(k)
	}
}

func heap() uint64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}
