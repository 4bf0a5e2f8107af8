package results

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
)

// lookupService starts a service on the loopback interface, and returns the function that asks it.
func lookupService(t testing.TB, answer func(ctx context.Context) int) func(context.Context) (int, error) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, answer(r.Context())) }))
	t.Cleanup(server.Close)
	client := server.Client()
	client.Transport.(*http.Transport).MaxIdleConnsPerHost = 64
	return func(ctx context.Context) (int, error) {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, server.URL, nil)
		if err != nil {
			return 0, err
		}
		response, err := client.Do(request)
		if err != nil {
			return 0, bolt.Outage(err)
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		if err != nil {
			return 0, bolt.Outage(err)
		}
		return strconv.Atoi(string(body))
	}
}

// A lookupSink keeps the values of a sink with one task. A restore takes back those that its snapshot does not cover.
type lookupSink[T any] struct {
	values []T
	n      atomic.Int64
}

// A lookupWriter is one incarnation of the sink's task.
type lookupWriter[T any] struct{ *lookupSink[T] }

func (s *lookupSink[T]) New() stream.Writer[T]      { return lookupWriter[T]{s} }
func (s *lookupSink[T]) Prepare(bolt.Context) error { s.values = s.values[:0]; return nil }
func (s *lookupSink[T]) Commit() error              { return nil }

func (s *lookupSink[T]) Write(_ context.Context, v T) error {
	s.values = append(s.values, v)
	s.n.Store(int64(len(s.values)))
	return nil
}

func (s *lookupSink[T]) Snapshot() ([]byte, error) {
	return binary.AppendUvarint(nil, uint64(len(s.values))), nil
}

func (s *lookupSink[T]) Restore(b []byte) error {
	n, _ := binary.Uvarint(b)
	s.values = s.values[:n]
	return nil
}

func toLookupSink[T any](in stream.Stream[T], name string) *lookupSink[T] {
	s := new(lookupSink[T])
	stream.To(in, name, s)
	return s
}

func lookupNumbers(top *stream.Topology, n int) stream.Stream[int] {
	return stream.From(top, "in", stream.Generate(int64(n), func(i int64) int { return int(i) }))
}

// runLookup runs a topology to its end, and waits until no goroutine of a Lookup is left.
func runLookup(t testing.TB, top *stream.Topology, options ...askback.Option) *askback.Report {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	report, err := askback.Run(ctx, top, options...)
	if err != nil || ctx.Err() != nil {
		t.Fatal(err, ctx.Err())
	}
	stacks := make([]byte, 1<<20)
	if !untilLookup(ctx, func() bool {
		return !strings.Contains(string(stacks[:runtime.Stack(stacks, true)]), "internal/operator/lookup.")
	}) {
		t.Fatal("a goroutine of the Lookup is left")
	}
	return report
}

// untilLookup waits for a condition. It reports false if ctx ends before.
func untilLookup(ctx context.Context, holds func() bool) bool {
	for !holds() {
		if ctx.Err() != nil {
			return false
		}
		time.Sleep(time.Millisecond)
	}
	return true
}

func TestLookupUnderKills(t *testing.T) {
	for _, s := range []strategy.Strategy{strategy.Backtrack, strategy.Barrier} {
		t.Run(s.String(), func(t *testing.T) {
			n, seed := nightly.Pick(600, 20_000), uint64(time.Now().UnixNano())
			t.Log("seed", seed)
			var price atomic.Int64
			ask := lookupService(t, func(context.Context) int { return int(price.Add(1)) })
			top := stream.New("kills")
			quotes := stream.Lookup(lookupNumbers(top, n), "ask", func(ctx context.Context, n int) (quote, error) {
				price, err := ask(ctx)
				if err == nil && price%10 == 0 {
					err = errors.New("try again")
				}
				return quote{n, price}, err
			}, stream.InFlight(4), stream.Backoff(100, time.Millisecond, time.Millisecond))
			out, total := toLookupSink(quotes, "out"), toLookupSink(quoteTotal(quotes), "sum")
			report := runLookup(t, top, askback.WithStrategy(s), askback.WithSnapshotEvery(20*time.Millisecond), faults.Kill(nightly.Pick(6, 40), seed))
			checkQuotes(t, out.values, total.values, n)
			if report.Kills == 0 || report.Totals().Retries == 0 {
				t.Errorf("%d kills and %d retries", report.Kills, report.Totals().Retries)
			}
		})
	}
}

// The service answers only when 64 calls are in.
func TestLookupKeepsItsCallsInFlight(t *testing.T) {
	const n = 3 * 64
	type shape struct {
		rate   float64
		size   int
		timed  bool
		drops  bool
		merged bool
		under  strategy.Strategy
	}
	for name, s := range map[string]shape{
		"paced":      {rate: 4000, drops: true},
		"large":      {size: 6000},
		"watermarks": {timed: true},
		"merged":     {merged: true},
		"barrier":    {rate: 4000, merged: true, under: strategy.Barrier},
		"acker":      {drops: true, under: strategy.Acker},
	} {
		t.Run(name, func(t *testing.T) {
			var mu sync.Mutex
			waiting, full := 0, make(chan struct{})
			var in, most atomic.Int64
			ask := lookupService(t, func(ctx context.Context) int {
				mu.Lock()
				gate := full
				if waiting++; waiting == 64 {
					close(full)
					waiting, full = 0, make(chan struct{})
				}
				mu.Unlock()
				select {
				case <-gate:
				case <-ctx.Done():
				}
				return 0
			})
			top := stream.New("flight")
			values := stream.From(top, "in", stream.Generate(n, func(i int64) event {
				return at(strings.Repeat("x", s.size), time.Duration(i)*time.Second)
			}).Rate(s.rate))
			if s.merged {
				values.Parallel(3)
			}
			if s.timed {
				values = stream.AssignTime(values, "time", event.when, 0)
			}
			seconds := stream.Lookup(values, "ask", func(ctx context.Context, e event) (int, error) {
				defer in.Add(-1)
				if now := in.Add(1); now > 64 {
					most.Store(now)
				}
				_, err := ask(ctx)
				return int(e.At.Sub(noon).Seconds()), err
			}, stream.Timeout(time.Hour)).Parallel(1)
			if s.drops {
				seconds.Drop()
			}
			var got []int
			stream.Filter(seconds, "keep", func(i int) bool { got = append(got, i); return false })
			runLookup(t, top, askback.WithStrategy(s.under))
			if len(got) != n || !s.merged && !slices.IsSorted(got) || most.Load() != 0 {
				t.Errorf("%d calls at a time, and the values %v", max(64, most.Load()), got)
			}
		})
	}
}

// While one call hangs, the answers before it are released, those behind it are bounded, and a drain has little to do.
func TestLookupWithACallThatHangs(t *testing.T) {
	for _, s := range []strategy.Strategy{strategy.Backtrack, strategy.Barrier} {
		t.Run(s.String(), func(t *testing.T) {
			top, drain := stream.New("hangs"), make(chan struct{})
			var calls atomic.Int64
			var out *lookupSink[int]
			out = toLookupSink(stream.Lookup(lookupNumbers(top, 0), "ask", func(ctx context.Context, n int) (int, error) {
				if calls.Add(1); n == 10 {
					untilLookup(ctx, func() bool { return out.n.Load() == 10 && calls.Load() >= 10+16*4 })
					if made := calls.Load(); made != 10+16*4 {
						t.Errorf("%d calls while that of value 10 hangs", made)
					}
					close(drain)
				}
				return n, nil
			}, stream.InFlight(4), stream.Timeout(time.Hour)), "out")
			report := runLookup(t, top, askback.WithStrategy(s), askback.WithDrain(drain, 0))
			if !report.Drained || int64(len(out.values)) != calls.Load() || !slices.IsSorted(out.values) {
				t.Errorf("drained %v with %d values of %d calls", report.Drained, len(out.values), calls.Load())
			}
		})
	}
}

func TestLookupBoundsWhatADrainMustWorkOff(t *testing.T) {
	for _, s := range []strategy.Strategy{strategy.Backtrack, strategy.Barrier} {
		t.Run(s.String(), func(t *testing.T) {
			top := stream.New("backlog")
			var read, most atomic.Int64
			numbers := stream.Map(lookupNumbers(top, 3000), "read", func(n int) int { read.Store(int64(n)); return n })
			toLookupSink(stream.Lookup(numbers, "ask", func(_ context.Context, n int) (int, error) {
				most.Store(max(most.Load(), read.Load()-int64(n)))
				return n, nil
			}, stream.InFlight(1)), "out")
			if runLookup(t, top, askback.WithStrategy(s)); most.Load() > 1000 {
				t.Errorf("the source was %d values ahead", most.Load())
			}
		})
	}
}

// A restarted source may count anew under these strategies, so an id may come twice with different values.
func TestLookupAtLeastOnce(t *testing.T) {
	for _, s := range []strategy.Strategy{strategy.Ack, strategy.Acker} {
		t.Run(s.String(), func(t *testing.T) {
			n, seed, top := nightly.Pick(500, 20_000), uint64(time.Now().UnixNano()), stream.New("again")
			t.Log("seed", seed)
			seen := make(map[int]bool)
			merged := stream.Map(lookupNumbers(top, n).Parallel(2), "merge", func(n int) int { return n }).Parallel(1)
			answers := stream.Lookup(merged, "ask", func(_ context.Context, n int) (int, error) { return n, nil }, stream.InFlight(2))
			stream.Update(answers, "see", func(n *int) { seen[*n] = true })
			runLookup(t, top, askback.WithStrategy(s), askback.WithAckWindow(50), askback.WithSnapshotEvery(20*time.Millisecond),
				askback.WithMessageTimeout(200*time.Millisecond), faults.Kill(nightly.Pick(3, 30), seed))
			if len(seen) != n {
				t.Errorf("%d of %d values", len(seen), n)
			}
		})
	}
}

func TestLookupStopsWithItsCallsInFlight(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	top := stream.New("stop")
	var running atomic.Int64
	toLookupSink(stream.Lookup(lookupNumbers(top, 0), "ask", func(ctx context.Context, _ int) (int, error) {
		defer running.Add(-1)
		if running.Add(1) == 64 {
			stop()
		}
		<-ctx.Done()
		return 0, ctx.Err()
	}, stream.Timeout(time.Hour)).Drop(), "out")
	report, err := askback.Run(ctx, top)
	if err != nil && !errors.Is(err, context.Canceled) || report.Totals().Dropped != 0 {
		t.Errorf("%v, %d dropped", err, report.Totals().Dropped)
	}
	untilLookup(t.Context(), func() bool { return running.Load() == 0 })
}

// The values of another input go on all the while.
func TestLookupReportsAnOutage(t *testing.T) {
	t.Parallel()
	top, health, drain := stream.New("outage"), new(askback.Health), make(chan struct{})
	var reported atomic.Bool
	others := stream.From(top, "others", stream.Generate(0, func(int64) int { return -1 }).Rate(100))
	answers := stream.Lookup(stream.Merge(lookupNumbers(top, 3), others), "ask", func(_ context.Context, n int) (int, error) {
		if n == 1 && !reported.Load() {
			return 0, bolt.Outage(errors.New("the service is down"))
		}
		return n, nil
	}).Parallel(1).Drop()
	out := toLookupSink(stream.Filter(answers, "first", func(n int) bool { return n >= 0 }), "out")
	go untilLookup(t.Context(), func() bool {
		w := httptest.NewRecorder()
		if health.ServeHTTP(w, nil); strings.Contains(w.Body.String(), "waits for the outside") {
			reported.Store(true)
		}
		if out.n.Load() < 3 {
			return false
		}
		close(drain)
		return true
	})
	runLookup(t, top, askback.WithHealth(health), askback.WithDrain(drain, 0))
	same(t, out.values, "0", "1", "2")
}

// A lookupFeed is a source of what is sent to it, for a run without restarts.
type lookupFeed chan event

func (f lookupFeed) New() stream.Reader[event]  { return f }
func (f lookupFeed) Position(dst []byte) []byte { return dst }
func (f lookupFeed) Seek([]byte) error          { return nil }

func (f lookupFeed) Next(_ context.Context, out func(event)) error {
	select {
	case e, ok := <-f:
		if !ok {
			return io.EOF
		}
		out(e)
		return nil
	default:
		return spout.ErrIdle
	}
}

// An input that was idle holds event time back as soon as its value has come, and not only when that has its answer.
func TestNoWatermarkOvertakesASlowCall(t *testing.T) {
	top, seldom, often := stream.New("idle"), make(lookupFeed, 9), make(lookupFeed, 9)
	values := stream.Merge(
		stream.AssignTime(stream.From(top, "seldom", seldom).IdleAfter(time.Millisecond), "t", event.when, 0),
		stream.AssignTime(stream.From(top, "often", often), "u", event.when, 0))
	passed := make(chan struct{})
	answers := stream.Lookup(values, "ask", func(ctx context.Context, e event) (event, error) {
		if e.Key == "slow" {
			often <- at("b", 10*time.Minute)
			often <- at("last", 11*time.Minute)
			select {
			case <-passed:
			case <-ctx.Done():
			}
		}
		return e, nil
	}, stream.Timeout(time.Hour)).Parallel(1)
	seen := stream.Update(answers, "see", func(e *event) {
		if e.Key == "last" {
			close(passed)
			close(seldom)
			close(often)
		}
	})
	var got []string
	windows := stream.Window(stream.KeyBy(seen, event.key), stream.Tumbling(time.Minute)).DropLate().Count("count")
	stream.Update(windows.Parallel(1), "keep", func(r *stream.Result[string, int64]) {
		if got = append(got, r.Key); r.Key == "first" { // so the other source counts as idle
			seldom <- at("slow", 5*time.Minute)
		}
	})
	often <- at("first", 0)
	often <- at("a", 2*time.Minute)
	runLookup(t, top)
	same(t, got, "first", "a", "slow", "b", "last")
}

// BenchmarkLookup asks a service that answers after 20 ms, with 64 calls in flight: at most 3,200 calls a second. If
// fewer are made although nearly 64 are in flight, the calls took longer: "bare" is what 64 goroutines get without a topology.
func BenchmarkLookup(b *testing.B) {
	const n = 64 * 200
	b.Run("bare", func(b *testing.B) {
		ask := lookupService(b, func(context.Context) int { time.Sleep(20 * time.Millisecond); return 1 })
		for b.Loop() {
			var all sync.WaitGroup
			for range 64 {
				all.Go(func() {
					for range n / 64 {
						if _, err := ask(b.Context()); err != nil {
							b.Error(err)
						}
					}
				})
			}
			all.Wait()
		}
		b.ReportMetric(float64(b.N*n)/b.Elapsed().Seconds(), "calls/s")
	})
	for _, shape := range []string{"frames", "paced", "watermarks"} {
		b.Run(shape, func(b *testing.B) {
			ask := lookupService(b, func(context.Context) int { time.Sleep(20 * time.Millisecond); return 1 })
			var spent time.Duration
			var calling atomic.Int64
			for b.Loop() {
				top := stream.New("bench")
				source := stream.Generate(n, func(i int64) event { return at("key", time.Duration(i)*time.Second) })
				if shape == "paced" {
					source.Rate(3300)
				}
				values := stream.From(top, "in", source)
				if shape == "watermarks" {
					values = stream.AssignTime(values, "time", event.when, 0)
				}
				var began time.Time // from the first call to the last value in the sink
				var once sync.Once
				answers := stream.Lookup(values, "ask", func(ctx context.Context, _ event) (int, error) {
					once.Do(func() { began = time.Now() })
					defer func(from time.Time) { calling.Add(int64(time.Since(from))) }(time.Now())
					return ask(ctx)
				}, stream.InFlight(64))
				got := 0
				stream.Filter(answers, "count", func(int) bool {
					if got++; got == n {
						spent += time.Since(began)
					}
					return false
				})
				runLookup(b, top)
			}
			b.ReportMetric(float64(b.N*n)/spent.Seconds(), "calls/s")
			b.ReportMetric(float64(calling.Load())/float64(spent), "in-flight")
		})
	}
}

// Values that the cache answers are decoded once, and their output is stored in increments.
func TestLookupFromItsCacheUnderKills(t *testing.T) {
	type order struct {
		N, Price int
		Tags     []string
		Raw      []byte
	}
	made := func(i int64) order {
		return order{N: int(i), Tags: []string{strconv.Itoa(int(i))}, Raw: fmt.Appendf(nil, "%0100d", i)}
	}
	n, seed := nightly.Pick(60_000, 600_000), uint64(time.Now().UnixNano())
	t.Log("seed", seed)
	var calls, joins atomic.Int64
	top := stream.New("cached")
	priced := stream.LookupBy(stream.From(top, "in", stream.Generate(int64(n), made)), "ask", func(o order) int { return o.N % 100 * (o.N % 7) },
		func(context.Context, int) (int, error) { return int(calls.Add(1)), nil },
		func(o order, price int) order { o.Price = price + int(joins.Add(1)); return o }, // not even this need be deterministic
		stream.Cache(200, time.Hour))
	out := toLookupSink(priced, "out")
	total := toLookupSink(quoteTotal(stream.Map(priced, "quote", func(o order) quote { return quote{o.N, o.Price} })), "sum")
	report := runLookup(t, top, faults.Kill(nightly.Pick(10, 40), seed))
	var quotes []quote
	for i, o := range out.values {
		if want := made(int64(i)); len(o.Tags) != 1 || o.Tags[0] != want.Tags[0] || len(o.Raw) != 100 {
			t.Fatalf("value %d is %+v", i, o)
		}
		quotes = append(quotes, quote{o.N, o.Price})
	}
	if checkQuotes(t, quotes, total.values, n); report.Kills == 0 {
		t.Error("no task was killed")
	}
}
