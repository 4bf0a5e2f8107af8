package jobs

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/metrics/metricstest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// displayRun runs a topology until the test ends.
func displayRun(t *testing.T, top topology.Topology) *askback.Health {
	health, ended := &askback.Health{}, make(chan error)
	go func() {
		_, err := askback.Run(t.Context(), top, askback.WithHealth(health))
		ended <- err
	}()
	t.Cleanup(func() {
		if err := <-ended; !errors.Is(err, context.Canceled) {
			t.Error(err)
		}
	})
	return health
}

// awaitMetric waits until the sum of a metric is at least a value, and returns the scrape.
func awaitMetric(t *testing.T, h *askback.Health, name string, least float64) metricstest.Scrape {
	t.Helper()
	for deadline := time.Now().Add(2 * time.Minute); time.Now().Before(deadline); time.Sleep(50 * time.Millisecond) {
		w := httptest.NewRecorder()
		h.Metrics().ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
		scrape := metricstest.Read(t, w.Body.Bytes())
		if sum, _ := scrape.Sum(name); sum >= least {
			return scrape
		}
	}
	t.Fatalf("%s stays below %v", name, least)
	return nil
}

func get(t *testing.T, url string) string {
	t.Helper()
	answer := must.Get(http.Get(url))
	defer answer.Body.Close()
	return string(must.Get(io.ReadAll(answer.Body)))
}

func discard[T any](in stream.Stream[T], name string) {
	stream.Filter(in.Rebalance(), name, func(T) bool { return false })
}

const records = "askback_task_source_records_total"

// displayNumbers emits 0 to 86, and then waits. Negative numbers between them are marks, if it has any.
type displayNumbers struct {
	marks bool
	next  int64
}

func (n displayNumbers) New() stream.Reader[int64] { return &n }
func (displayNumbers) RecordTest() any             { return func(v int64) bool { return v >= 0 } }
func (*displayNumbers) Position(dst []byte) []byte { return dst }
func (*displayNumbers) Seek([]byte) error          { return nil }

func (n *displayNumbers) Next(_ context.Context, out func(int64)) error {
	if n.next == 87 {
		return spout.ErrIdle
	}
	out(n.next)
	n.next++
	if n.marks {
		out(-1)
	}
	return nil
}

// rows is numbers as a spout.
type rows struct{ displayNumbers }

func (r *rows) Next(ctx context.Context, out spout.Emitter) (err error) {
	idle := r.displayNumbers.Next(ctx, func(v int64) { err = out.Emit(v) })
	return errors.Join(idle, err)
}

type drop struct{}

func (drop) Execute(context.Context, tuple.Tuple, bolt.Emitter) error { return nil }

// A source counts each record once, whatever its steps make of it.
func TestRecordsAreCountedOnce(t *testing.T) {
	doubled := stream.New("doubled")
	twice := stream.FlatMap(stream.From(doubled, "in", displayNumbers{}), "twice", func(v int64, out func(int64)) {
		out(v)
		out(v)
	})
	discard(twice, "a")
	discard(twice, "b")

	marked := stream.New("marked")
	discard(stream.From(marked, "in", displayNumbers{marks: true}), "a")

	untyped := topology.New("untyped")
	untyped.Spout("in", spout.Func(func() spout.Spout { return &rows{} })).Fields("n")
	untyped.Bolt("a", func() bolt.Bolt { return drop{} }).Shuffle("in")
	untyped.Bolt("b", func() bolt.Bolt { return drop{} }).Parallel(2).All("in")

	for _, c := range []struct {
		name    string
		top     topology.Topology
		emitted float64
	}{{"doubled", doubled, 4 * 87}, {"marked", marked, 2 * 87}, {"untyped", untyped, 3 * 87}} {
		t.Run(c.name, func(t *testing.T) {
			scrape := awaitMetric(t, displayRun(t, c.top), "askback_task_emitted_tuples_total", c.emitted)
			if read, _ := scrape.Sum(records); read != 87 {
				t.Errorf("the source has read %v records, want 87", read)
			}
		})
	}
}

// A source with three readers shows its own rate, and has a plot of it when the page is first opened.
func TestPageShowsRecordsRead(t *testing.T) {
	suite.System(t)
	t.Parallel()
	st := stream.New("fan")
	in := stream.From(st, "in", stream.Generate(1<<40, func(i int64) int64 { return i }).Rate(87))
	for _, name := range []string{"a", "b", "c"} {
		discard(in, name)
	}
	health := displayRun(t, st)
	server := httptest.NewServer(health.Page())
	defer server.Close()
	awaitMetric(t, health, records, 22*87) // two intervals of the history

	rateIn := func(path, pattern string) int {
		found := regexp.MustCompile(pattern + `(\d+)/s`).
			FindStringSubmatch(get(t, server.URL+"/"+health.PageKey()+path))
		if found == nil {
			return 0
		}
		return must.Get(strconv.Atoi(found[1]))
	}
	// A busy machine blurs a rate, but does not double it.
	once := func(rate int) bool { return rate > 0 && rate < 2*87 }
	if peak := rateIn("/topology/fan", `records read</span> <span class="soft">peak `); !once(peak) {
		t.Errorf("the first page has a peak of %d/s", peak)
	}
	for path, pattern := range map[string]string{
		"/":                "Its sources read <b>",
		"/topology/fan":    `aria-label="in, 1 task, works, `,
		"/topology/fan/in": `task well · `,
	} {
		deadline := time.Now().Add(time.Minute)
		for rate := 0; rate < 80 || rate > 94; rate = rateIn(path, pattern) {
			if time.Now().After(deadline) {
				t.Fatalf("%s shows %d/s, want about 87", path, rate)
			}
			time.Sleep(100 * time.Millisecond)
		}
	}
}
