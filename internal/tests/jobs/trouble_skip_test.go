package jobs

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// skipOf returns the name that a failure gives its tuple.
func skipOf(t *testing.T, err error) string {
	t.Helper()
	failed, ok := errors.AsType[*bolt.TupleError](err)
	if !ok {
		t.Fatalf("want the failure of a tuple: %v", err)
	}
	return failed.Skip
}

func refuseBad(in stream.Stream[sale]) stream.Stream[sale] {
	return stream.TryMap(in, "check", func(_ context.Context, v sale) (sale, error) {
		if v.Item == "bad" {
			return v, errors.New("a bad sale")
		}
		return v, nil
	})
}

func panicAtBad(v sale) sale {
	if v.Item == "bad" {
		panic("a bad sale")
	}
	return v
}

// Two equal bad values follow each other. Each needs its own name, and all others count once and in
// their order, though tasks are killed.
func TestSkip(t *testing.T) {
	t.Parallel()
	type sales = stream.Stream[sale]
	same := func(in sales) sales { return in }
	panics := func(in sales) sales { return stream.Map(in, "check", panicAtBad) }
	for name, c := range map[string]struct {
		check func(sales) sales
		line  string // a bad one in a file; "": the source is a slice
	}{
		"error": {check: func(in sales) sales { return refuseBad(in.Isolate()) }},
		"panic": {check: func(in sales) sales { return panics(in.Isolate()) }},
		"a later fused step": {check: func(in sales) sales {
			return refuseBad(stream.Filter(in.Isolate(), "all", func(sale) bool { return true }))
		}},
		"source, error":   {check: refuseBad},
		"source, panic":   {check: panics},
		"source, key":     {check: same},
		"record, error":   {check: refuseBad, line: `{"Item":"bad"}`},
		"record, no JSON": {check: same, line: `{"Item":]}`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir, seed := t.TempDir(), rand.Uint64()
			t.Log("seed", seed)
			input, output := filepath.Join(dir, "in"), filepath.Join(dir, "out")
			values := slices.Insert(round(250), 1000, sale{Item: "bad"}, sale{Item: "bad"})
			var lines, want []string
			for _, v := range values {
				if v.Item == "bad" {
					lines = append(lines, c.line)
					continue
				}
				lines = append(lines, fmt.Sprintf(`{"Shop":%q,"Sec":%d}`, v.Shop, v.Sec))
				want = append(want, fmt.Sprint(v.Shop, " ", v.Sec/8+1, " ", v.Sec))
			}
			must.Do(t, os.WriteFile(input, []byte(strings.Join(lines, "\n")), 0o600))
			options := []askback.Option{askback.WithDir(filepath.Join(dir, "log")), askback.WithSnapshotEvery(5 * time.Millisecond)}
			run := func(more ...askback.Option) (*askback.Report, error) {
				top := stream.New("job")
				top.Restart(topology.RestartPolicy{Attempts: 3})
				var source stream.Source[sale] = stream.Slice(values...)
				if c.line != "" {
					source = files.Read(format.JSON[sale](), input)
				}
				byShop := stream.KeyBy(c.check(stream.From(top, "in", source)), func(v sale) string { return panicAtBad(v).Shop })
				counts := keep(byShop, 0, func(s *stream.State[string, int64], v sale) string {
					return fmt.Sprint(countUnder(sale.shop)(s, v), " ", v.Sec)
				})
				stream.To(counts.Parallel(2).Global(), "out", files.Sink[string](output, files.Single()))
				return askback.Run(t.Context(), top, append(more, options...)...)
			}
			for range 2 {
				_, err := run()
				options = append(options, askback.WithSkip(skipOf(t, err)))
			}
			report, err := run(faults.Kill(6, seed))
			must.Do(t, err)
			got := strings.Split(strings.TrimSpace(string(must.Get(os.ReadFile(output)))), "\n")
			for _, all := range [][]string{got, want} {
				slices.SortStableFunc(all, func(a, b string) int { return strings.Compare(a[:2], b[:2]) })
			}
			if dropped := report.Totals().Dropped; dropped != 2 || !slices.Equal(got, want) {
				t.Errorf("%d dropped, and %d lines of %d, or other ones", dropped, len(got), len(want))
			}
		})
	}
}

// After a move an equal tuple has the message id of the one that was skipped.
func TestSkipLeftInPlace(t *testing.T) {
	t.Parallel()
	j := newJob(t)
	program := func(bad, tasks int) *stream.Topology {
		top := stream.New("job")
		in := from(j, top, "in", slices.Repeat([]sale{{Item: "bad"}}, bad)...)
		to(j, keep(stream.KeyBy(refuseBad(in.Isolate()), sale.shop), 0, countUnder(sale.shop)).Parallel(tasks))
		return top
	}
	first := askback.WithSkip(skipOf(t, j.run(program(1, 1))))
	j.must(program(1, 1), first)
	j.must(program(1, 2), first)
	second := skipOf(t, j.run(program(2, 2), first))
	if !strings.HasPrefix(second, "check.0:1:") {
		t.Errorf("%s is not the first tuple of its channel", second)
	}
	j.must(program(2, 2), first, askback.WithSkip(second))
}

// No name is offered where its tuple is not the cause.
func TestNoSkipOfAPermanentError(t *testing.T) {
	t.Parallel()
	j, top := newJob(t), stream.New("job")
	to(j, stream.TryMap(from(j, top, "in", sale{}).Isolate(), "check", func(_ context.Context, v sale) (sale, error) {
		return v, bolt.Permanent(errors.New("the table is missing"))
	}))
	if name := skipOf(t, j.run(top)); name != "" {
		t.Errorf("the failure offers %s", name)
	}
}

// The error has no stack, and its name skips the value that does not fit.
func TestSkipOverflow(t *testing.T) {
	t.Parallel()
	j := newJob(t)
	sums := func() *stream.Topology {
		top := stream.New("job")
		in := stream.AssignTime(from(j, top, "in", sales("a", 1, 50, 51, 2, 120)...), "clock", sale.at, time.Minute)
		minutes := stream.Window(stream.KeyBy(in, sale.shop), stream.Tumbling(time.Minute)).DropLate()
		to(j, windows(stream.AggregateWindow(minutes, "sum", stream.Sum(func(s sale) int64 { return s.Sec << 57 }))))
		return top
	}
	err := j.run(sums())
	name := skipOf(t, err)
	if text := err.Error(); !strings.Contains(text, "does not fit into int64") || strings.Contains(text, "panic") {
		t.Errorf("want a plain failure: %v", err)
	}
	j.must(sums(), askback.WithSkip(name))
	j.want(fmt.Sprint("a 0 ", int64(53)<<57))
}
