package local_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/state"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

type Line struct{ Text []byte }

type Word struct{ Text []byte }

// text is a source of lines.
type text []string

func (t text) New() stream.Reader[Line] { return &reading{lines: t} }

type reading struct {
	lines []string
	next  int
}

func (r *reading) Next(_ context.Context, out func(Line)) error {
	if r.next >= len(r.lines) {
		return io.EOF
	}
	out(Line{[]byte(r.lines[r.next])})
	r.next++
	return nil
}

func (r *reading) Position(dst []byte) []byte { return append(dst, byte(r.next), byte(r.next>>8)) }

func (r *reading) Seek(p []byte) error { r.next = int(p[0]) | int(p[1])<<8; return nil }

func (r *reading) Progress() (done, total int64) { return int64(r.next), int64(len(r.lines)) }

// gathered is a sink that keeps the text of its values.
type gathered struct {
	mu    sync.Mutex
	tasks map[string][]string
}

func (g *gathered) rows() (all []string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(g.tasks)) {
		all = append(all, g.tasks[name]...)
	}
	return all
}

type gathering[T any] struct {
	to   *gathered
	text func(T) string
}

func gather[T any](to *gathered, text func(T) string) stream.Sink[T] { return gathering[T]{to, text} }

func (g gathering[T]) New() stream.Writer[T] { return &gatherer[T]{gathering: g} }

type gatherer[T any] struct {
	gathering[T]
	rows []string
}

func (g *gatherer[T]) Write(_ context.Context, v T) error {
	g.rows = append(g.rows, g.text(v))
	return nil
}

func (g *gatherer[T]) Snapshot() ([]byte, error) { return []byte(strings.Join(g.rows, "\n")), nil }

func (g *gatherer[T]) Restore(b []byte) error {
	g.rows = nil
	if len(b) > 0 {
		g.rows = strings.Split(string(b), "\n")
	}
	return nil
}

func (g *gatherer[T]) Close() error {
	g.to.mu.Lock()
	defer g.to.mu.Unlock()
	if g.to.tasks == nil {
		g.to.tasks = map[string][]string{}
	}
	if len(g.rows) > 0 {
		g.to.tasks[fmt.Sprintf("%p", g)] = g.rows
	}
	return nil
}

func split(l Line, out func(Word)) {
	for w := range bytes.FieldsSeq(l.Text) {
		out(Word{w})
	}
}

func TestStreamWordCount(t *testing.T) {
	var lines text
	want := map[string]int{}
	for i := range 3000 {
		line := fmt.Sprintf("the %d line of w%d", i%7, i%100)
		lines = append(lines, line)
		for _, w := range strings.Fields(line) {
			want[w]++
		}
	}
	top := stream.New("wordcount")
	words := stream.FlatMap(stream.From(top, "lines", lines), "split", split)
	upper := stream.Filter(words, "all", func(Word) bool { return true })
	counts := stream.KeyBy(upper, func(w Word) []byte { return w.Text }).Count("count").Parallel(2)
	got := &gathered{}
	stream.To(counts, "out", gather(got, func(e stream.Entry[[]byte, int64]) string { return fmt.Sprintf("%s %d", e.Key, e.Value) }))

	report, err := askback.Run(t.Context(), top, faults.Kill(3, 1))
	if err != nil {
		t.Fatal(err)
	}
	if len(report.Recoveries) < 3 {
		t.Errorf("%d recoveries", len(report.Recoveries))
	}
	rows := got.rows()
	var wanted []string
	for w, n := range want {
		wanted = append(wanted, fmt.Sprintf("%s %d", w, n))
	}
	slices.Sort(rows)
	slices.Sort(wanted)
	if !slices.Equal(rows, wanted) {
		t.Errorf("got %d rows\n%v\nwant %d\n%v", len(rows), rows[:5], len(wanted), wanted[:5])
	}
}

// A hit is a value of the tests with event time.
type hit struct {
	Page string
	At   time.Time
}

// hitAt is a page's hit: each tenth comes late, each hundredth very late.
func hitAt(i int64) hit {
	at := time.Unix(1_740_000_000, 0).Add(time.Duration(i) * 20 * time.Millisecond)
	switch {
	case i%100 == 99:
		at = at.Add(-40 * time.Second)
	case i%10 == 9:
		at = at.Add(-3 * time.Second)
	}
	return hit{fmt.Sprint("page", i%5), at}
}

func hitTime(h hit) time.Time { return h.At }

// A run counts its late values once each, although tasks are killed, and its report has the bound that would have caught them.
func TestEventTime(t *testing.T) {
	const n = 30_000
	for _, s := range []strategy.Strategy{strategy.Backtrack, strategy.Barrier} {
		st := stream.New("hits")
		hits := stream.AssignTime(stream.From(st, "hits", stream.Generate(n, hitAt)), "clock", hitTime, time.Second)
		stream.Window(stream.KeyBy(hits, func(h hit) string { return h.Page }), stream.Tumbling(10*time.Second)).DropLate().Count("pages").Parallel(2)
		var before []askback.OperatorTime
		seed := uint64(time.Now().UnixNano())
		r, err := askback.Run(t.Context(), st, askback.WithStrategy(s), faults.Kill(3, seed), askback.OnProgress(func(p askback.Progress) { before = p.EventTime() }))
		if err != nil {
			t.Fatalf("%v, seed %d: %v", s, seed, err)
		}
		var late, behind uint64
		var newest, mark time.Time
		for i := range int64(n) {
			at := hitAt(i).At
			if at.Before(mark) {
				behind++
			}
			if !at.Truncate(10 * time.Second).Add(10 * time.Second).After(mark) {
				late++
			}
			if at.After(newest) {
				newest = at
			}
			mark = newest.Add(-time.Second).Truncate(100 * time.Millisecond)
		}
		if total := r.Totals(); total.Late != late || total.DroppedLate != late || total.Dropped != 0 || late == 0 {
			t.Errorf("%v, seed %d: %d late, %d of them dropped, %d others; want %d", s, seed, total.Late, total.DroppedLate, total.Dropped, late)
		}
		times := r.EventTime()
		if len(times) != 2 || times[0].Lateness == nil || len(before) != len(times) {
			t.Fatalf("%v, seed %d: %+v, in the progress %+v", s, seed, times, before)
		}
		for _, o := range times {
			if !o.Ended || o.Held != "" || !o.At.IsZero() {
				t.Errorf("%v, seed %d: at the end %+v", s, seed, o)
			}
		}
		l := times[0].Lateness
		if l.Step != "clock" || l.Behind != behind || l.Bound != time.Second || l.Catch99 < 40*time.Second || l.CatchAll > 41*time.Second {
			t.Errorf("%v, seed %d: %+v, want %d values", s, seed, l, behind)
		}
	}
}

// A source that reads fast waits for a slow one where their values meet. Without MaxDrift it reads to its end at once.
func TestMaxDrift(t *testing.T) {
	type reading struct {
		Fast bool
		Time time.Time
	}
	const fast, slow = 400_000, 1_000 // seconds of event time
	ahead := func(drift time.Duration) (most int64) {
		top := stream.New("drift")
		if drift > 0 {
			top.MaxDrift(drift)
		}
		source := func(name string, n int64, is bool, rate float64) stream.Stream[reading] {
			g := stream.Generate(n, func(i int64) reading { return reading{is, time.Unix(i, 0)} })
			if rate > 0 {
				g = g.Rate(rate)
			}
			return stream.AssignTime(stream.From(top, name, g), name+"-time", func(r reading) time.Time { return r.Time }, 0)
		}
		var newest, behind atomic.Int64
		stream.Map(stream.Merge(source("fast", fast, true, 0), source("slow", slow, false, slow)), "meet", func(r reading) int64 {
			if r.Fast {
				newest.Store(r.Time.Unix())
			} else if r.Time.Unix() < slow-slow/10 { // at its end it holds nobody back
				behind.Store(max(behind.Load(), newest.Load()-r.Time.Unix()))
			}
			return r.Time.Unix()
		}).Parallel(1)
		must.Get(askback.Run(t.Context(), top))
		return behind.Load()
	}
	free, bounded := ahead(0), ahead(time.Minute)
	if bounded > fast/4 { // on a slow machine it is not far ahead without a bound either
		t.Errorf("the fast source was %d s ahead, and with MaxDrift %d s", free, bounded)
	}
	t.Logf("%d s ahead, with MaxDrift %d s", free, bounded)
}

// A link of a random pipeline: every one reads and emits a number.
type link struct {
	name    string
	factory func() bolt.Bolt
	keeps   bool // it keeps state, or emits at the end
	policy  func(n *topology.Node)
}

// pipelineLinks are what random pipelines are made of.
var pipelineLinks = []link{
	{name: "twice", factory: bolt.Func(func(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
		for i := range 1 + t.Int(0)&1 {
			if err := out.Row().Int(t.Int(0) + i).Emit(); err != nil {
				return err
			}
		}
		return nil
	})},
	{name: "some", factory: bolt.Func(func(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
		if t.Field("n").Int()%3 == 0 {
			return nil
		}
		return out.Row().Tuple(t).Emit()
	})},
	{name: "number", factory: bolt.Func(func(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
		return out.Row().Int(t.Int(0) ^ int64(t.ID().Seq)).Emit()
	})},
	{name: "sum", keeps: true, factory: func() bolt.Bolt { return &runningSum{} }},
	{name: "count", keeps: true, factory: func() bolt.Bolt { return &runningCount{} }},
	{name: "flaky", factory: func() bolt.Bolt { return &flaky{} }, policy: func(n *topology.Node) { n.Retry(1, 0) }},
	{name: "picky", factory: bolt.Func(func(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
		if t.Int(0)%11 == 5 {
			return errors.New("not this one")
		}
		return out.Row().Tuple(t).Emit()
	}), policy: func(n *topology.Node) { n.Drop() }},
}

// runningSum emits sums by the last digit, which are keyed state, and all of them at the end.
type runningSum struct{ sums *state.Map[int64, int64] }

func (b *runningSum) Prepare(ctx bolt.Context) (err error) {
	b.sums, err = state.Open[int64, int64](ctx, "numbers")
	return err
}

func (b *runningSum) Execute(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
	sum := b.sums.Entry(t.Int(0) % 10)
	*sum = (*sum + t.Int(0)) % 1_000_003
	return out.Row().Int(*sum).Emit()
}

func (b *runningSum) Finish(_ context.Context, out bolt.Emitter) error {
	for _, sum := range b.sums.All() {
		if err := out.Row().Int(sum).Emit(); err != nil {
			return err
		}
	}
	return nil
}

// runningCount mixes its count, which is its own snapshot, into the numbers, and emits it at the end.
type runningCount struct{ n int64 }

func (b *runningCount) Execute(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
	b.n++
	return out.Row().Int(t.Int(0) ^ b.n).Emit()
}

func (b *runningCount) Finish(_ context.Context, out bolt.Emitter) error {
	return out.Row().Int(b.n).Emit()
}

func (b *runningCount) Snapshot() ([]byte, error) {
	return binary.AppendUvarint(nil, uint64(b.n)), nil
}

func (b *runningCount) Restore(data []byte) error {
	n, _ := binary.Uvarint(data)
	b.n = int64(n)
	return nil
}

// flaky fails at the first try of some numbers.
type flaky struct {
	failed bool `askback:"transient"`
}

func (b *flaky) Execute(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
	if t.Int(0)%7 == 0 && !b.failed {
		b.failed = true
		return errors.New("not at the first try")
	}
	b.failed = false
	return out.Row().Tuple(t).Emit()
}

// A fused pipeline comes to the same rows, in the same order, as one whose bolts are operators of their own, whatever is killed.
func TestFusedLikeSeparate(t *testing.T) {
	rounds := 12
	if testing.Short() {
		rounds = 4
	}
	seed := uint64(time.Now().UnixNano())
	for round := range rounds {
		r := rand.New(rand.NewPCG(seed, uint64(round)))
		var links []link
		for _, i := range r.Perm(len(pipelineLinks))[:2+r.IntN(4)] {
			links = append(links, pipelineLinks[i])
		}
		rows := int64(200 + r.IntN(3000))
		separate, fused := make([]bool, len(links)), make([]bool, len(links))
		for i, l := range links {
			fused[i] = l.policy == nil && r.IntN(4) > 0 // a link with a policy begins an operator
		}
		var names []string
		for i, l := range links {
			names = append(names, fmt.Sprintf("%s (fused %v)", l.name, fused[i]))
		}
		under := strategy.Backtrack
		if r.IntN(3) == 0 {
			under = strategy.Barrier
		}
		transport := []askback.Transport{askback.Memory, askback.NATS}[r.IntN(2)]
		what := fmt.Sprintf("seed %d, round %d, %v over %s, %d rows through %s", seed, round, under, transport, rows, strings.Join(names, ", "))
		want, lost := runPipeline(t, what, links, separate, rows, 0)
		// The rate leaves time for snapshots between the kills.
		got, gotLost := runPipeline(t, what, links, fused, rows, 20_000, faults.Kill(1+r.IntN(3), seed+uint64(round)), askback.WithSnapshotEvery(5*time.Millisecond), askback.WithStrategy(under), askback.WithTransport(transport))
		if len(want) == 0 || lost != gotLost {
			t.Errorf("%s: %d rows, %d dropped, want %d, more than 0, and %d", what, len(got), gotLost, len(want), lost)
		}
		if !slices.EqualFunc(got, want, slices.Equal) {
			t.Fatalf("%s: %d rows, want %d, and the same ones", what, len(got), len(want))
		}
	}
}

// runPipeline runs numbers through links. Those that are fused join the operator before them, or the source.
func runPipeline(t *testing.T, what string, links []link, fused []bool, rows int64, rate float64, options ...askback.Option) (got [][]any, dropped uint64) {
	t.Helper()
	b, sink := topology.New("pipeline"), bolt.NewCollector()
	source := spout.Through(spout.Generate(rows, func(i int64, out spout.Emitter) error {
		return out.Row().Int(i * 7919 % 10007).Emit()
	}).Rate(rate))
	from, i := "in", 0
	for ; i < len(links) && fused[i] && !links[i].keeps; i++ {
		source = source.Fields("n").Then(links[i].name, links[i].factory)
	}
	b.Spout("in", source).Fields("n")
	for i < len(links) {
		first := links[i]
		chain := bolt.Chain(first.name, first.factory)
		for i++; i < len(links) && fused[i]; i++ {
			chain = chain.Fields("n").Then(links[i].name, links[i].factory)
		}
		factory := first.factory
		if len(chain.New().(bolt.Composition).Steps()) > 1 {
			factory = chain.New
		}
		n := b.Bolt(first.name, factory).Global(from).Fields("n")
		if first.policy != nil {
			first.policy(n)
		}
		from = first.name
	}
	b.Bolt("sink", sink.New).Global(from)
	report, err := askback.Run(t.Context(), b, options...)
	if err != nil {
		t.Fatalf("%s: %v", what, err)
	}
	return sink.Rows(), report.Totals().Dropped
}

// A step that fails is named, with its tuple, and the repaired program goes on at the row that failed: nothing was emitted for it.
func TestFusedRepaired(t *testing.T) {
	const n, bad = 3000, 1000
	for _, inSpout := range []bool{true, false} {
		t.Run(fmt.Sprintf("in the spout: %v", inSpout), func(t *testing.T) {
			dir := t.TempDir()
			run := func(broken bool, sink *bolt.Collector) error {
				square := bolt.Func(func(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
					i := t.Field("n").Int()
					switch {
					case i != bad:
						return out.Row().Int(i).Int(i * i).Emit()
					case broken:
						_ = out.Row().Int(i).Int(0).Emit() // the repaired one emits nothing
						t.Field("n").Bool()
					}
					return nil
				})
				same := bolt.Func(func(_ context.Context, t tuple.Tuple, out bolt.Emitter) error { return out.Row().Tuple(t).Emit() })
				source := spout.Generate(n, func(i int64, out spout.Emitter) error { return out.Row().Int(i).Emit() })
				b := topology.New("repaired")
				if inSpout {
					b.Spout("fused", spout.Through(source).Fields("n").Then("same", same).Fields("n").Then("square", square)).Fields("n", "square")
				} else {
					b.Spout("numbers", source).Fields("n")
					b.Bolt("fused", bolt.Chain("same", same).Fields("n").Then("square", square).New).Shuffle("numbers").Fields("n", "square")
				}
				b.Bolt("sink", sink.New).Global("fused")
				_, err := askback.Run(t.Context(), b, askback.WithDir(dir))
				return err
			}
			err := run(true, bolt.NewCollector())
			if err == nil {
				t.Fatal("the broken program ends well")
			}
			for _, part := range []string{`operator "fused", step "square", task fused.0 could not process tuple`, "{n: 1000}", "field n: want boolean, got an integer"} {
				if !strings.Contains(failure.Reveal(err).Error(), part) {
					t.Errorf("%v\ndoes not name %q", err, part)
				}
			}
			sink := bolt.NewCollector()
			if err := run(false, sink); err != nil {
				t.Fatal(err)
			}
			rows := sink.Rows()
			if len(rows) != n-1 {
				t.Fatalf("%d rows, want %d", len(rows), n-1)
			}
			for k, row := range rows {
				i := int64(k)
				if i >= bad {
					i++
				}
				if row[0] != i || row[1] != i*i {
					t.Fatalf("row %d is %v", k, row)
				}
			}
		})
	}
}

// A sink of files at the end of a chain writes each line once, under its own name.
func TestChainedSink(t *testing.T) {
	const n = 4000
	seed := uint64(time.Now().UnixNano())
	dir := t.TempDir()
	lines := bolt.Func(func(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
		for i := range t.Int(0) % 3 {
			if err := out.Emit(t.Int(0), i); err != nil {
				return err
			}
		}
		return nil
	})
	b := topology.New("chained")
	b.Spout("numbers", spout.Generate(n, func(i int64, out spout.Emitter) error { return out.Row().Int(i).Emit() }).Rate(20_000)).Fields("n")
	b.Bolt("write", bolt.Chain("lines", lines).Fields("n", "i").Then("out", files.Bolt(filepath.Join(dir, "out"))).New).Shuffle("numbers")
	if _, err := askback.Run(t.Context(), b, faults.Kill(3, seed), askback.WithSnapshotEvery(20*time.Millisecond)); err != nil {
		t.Fatalf("seed %d: %v", seed, err)
	}
	var got, want []byte
	for i := range n {
		for k := range i % 3 {
			want = fmt.Appendf(want, "%d\t%d\n", i, k)
		}
	}
	parts, err := filepath.Glob(filepath.Join(dir, "out*"))
	if err != nil {
		t.Fatal(err)
	}
	slices.Sort(parts)
	for _, part := range parts {
		data, err := os.ReadFile(part)
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, data...)
	}
	if !bytes.Equal(got, want) {
		t.Errorf("seed %d: %d bytes in %q, want %d", seed, len(got), parts, len(want))
	}
}

// Without faults a fused pipeline comes to the same rows under every strategy.
func TestFusedUnderEveryStrategy(t *testing.T) {
	var links []link
	for _, name := range []string{"number", "some", "twice", "sum"} {
		i := slices.IndexFunc(pipelineLinks, func(l link) bool { return l.name == name })
		links = append(links, pipelineLinks[i])
	}
	want, _ := runPipeline(t, "separate", links, make([]bool, 4), 1000, 0)
	for _, s := range strategy.All() {
		got, _ := runPipeline(t, s.String(), links, []bool{true, true, false, true}, 1000, 0, askback.WithStrategy(s))
		if !slices.EqualFunc(got, want, slices.Equal) {
			t.Errorf("%v: %d rows, want %d, and the same ones", s, len(got), len(want))
		}
	}
}

// batchSquares squares numbers, up to most in a call, and calls bug at the number 10.
type batchSquares struct {
	most    int
	bug     func(tuple.Tuple) error
	batches atomic.Int64
}

func (s *batchSquares) Execute(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
	if t.Int(0) == 10 && s.bug != nil {
		if err := s.bug(t); err != nil {
			return err
		}
	}
	return out.Row().Int(t.Int(0) * t.Int(0)).Emit()
}

func (s *batchSquares) ExecuteFrame(ctx context.Context, tuples *tuple.Batch, out bolt.Emitter) (err error) {
	s.batches.Add(1)
	for err == nil && tuples.Taken() < s.most && tuples.Next() {
		err = s.Execute(ctx, tuples.Tuple(), out)
	}
	return err
}

const batchedNumbers = 5000

func (s *batchSquares) topology() (*topology.Builder, *topology.Node, *bolt.Collector) {
	b, sink := topology.New("squares"), bolt.NewCollector()
	b.Spout("numbers", spout.Generate(batchedNumbers, func(i int64, out spout.Emitter) error { return out.Row().Int(i).Emit() })).Fields("n")
	square := b.Bolt("square", func() bolt.Bolt { return struct{ bolt.FrameExecutor }{s} }).Shuffle("numbers").Fields("square")
	b.Bolt("sink", sink.New).Global("square")
	return b, square, sink
}

func failOnce(err error) func(tuple.Tuple) error {
	var failed atomic.Bool
	return func(tuple.Tuple) error {
		if failed.Swap(true) {
			return nil
		}
		return err
	}
}

func TestExecuteFrame(t *testing.T) {
	for name, c := range map[string]struct {
		declare func(*topology.Node)
		options []askback.Option
		bug     func(tuple.Tuple) error
		batched bool
	}{
		"kills":  {options: []askback.Option{faults.Kill(4, 1)}, batched: true},
		"outage": {bug: failOnce(bolt.Outage(errors.New("away"))), batched: true},
		"retry":  {declare: func(n *topology.Node) { n.Retry(1, 0) }, bug: failOnce(errors.New("not now"))},
		"drop":   {declare: func(n *topology.Node) { n.Drop() }},
		"acker":  {options: []askback.Option{askback.WithStrategy(strategy.Acker)}},
	} {
		t.Run(name, func(t *testing.T) {
			s := &batchSquares{most: 7, bug: c.bug}
			b, square, sink := s.topology()
			if c.declare != nil {
				c.declare(square)
			}
			if _, err := askback.Run(t.Context(), b, c.options...); err != nil {
				t.Fatal(err)
			}
			hasSquares(t, sink, batchedNumbers)
			if n := s.batches.Load(); (n > 0) != c.batched {
				t.Errorf("%d calls of ExecuteFrame", n)
			}
		})
	}
}

func TestExecuteFrameFails(t *testing.T) {
	const last = "{n: 10}, the last of 4 that ExecuteFrame had taken"
	for name, c := range map[string]struct {
		bolt        *batchSquares
		tuple, says string
	}{
		"error":   {&batchSquares{most: 7, bug: func(tuple.Tuple) error { return errors.New("no square") }}, last, "no square"},
		"panic":   {&batchSquares{most: 7, bug: func(tuple.Tuple) error { panic("out of order") }}, last, "out of order"},
		"field 7": {&batchSquares{most: 7, bug: func(t tuple.Tuple) error { t.Int(7); return nil }}, "{n: 10}", "no such field"},
		"the consequence of field 7": {&batchSquares{most: 7, bug: func(t tuple.Tuple) error { t.Int(7); return errors.New("zero") }},
			last + " (tuple: field #7: want one of 1, got no such field)", "zero"},
		"no tuple": {&batchSquares{}, "{n: 0}", "at least one tuple"},
	} {
		t.Run(name, func(t *testing.T) {
			b, _, _ := c.bolt.topology()
			_, err := askback.Run(t.Context(), b)
			var at *bolt.TupleError
			if !errors.As(err, &at) || at.Tuple != c.tuple || !strings.Contains(err.Error(), c.says) {
				t.Errorf("%v\nwant %q at %s", err, c.says, c.tuple)
			}
		})
	}
}
