package jobs

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
)

// A job fails at a bad sale, and others wait behind it. One deploy with a filter behind the source repairs
// it. Where a step in between may change values, that takes the name which the failure has printed.
func TestFilterRepairsTuplesInFlight(t *testing.T) {
	t.Parallel()
	type sales = stream.Stream[sale]
	clock := func(in sales) sales { return stream.AssignTime(in, "clock", sale.at, 0) }
	convert := func(in sales) sales { return stream.Map(in, "convert", func(v sale) sale { return v }) }
	for name, c := range map[string]struct {
		between func(sales) sales
		skips   bool
	}{
		"before a clock":       {between: clock},
		"in another operator":  {between: func(in sales) sales { return clock(in.Isolate()) }},
		"before a map":         {between: convert, skips: true},
		"before map and clock": {between: func(in sales) sales { return clock(convert(in)) }, skips: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			j, out, seed := newJob(t), t.TempDir(), rand.Uint64()
			t.Log("seed", seed)
			values := slices.Insert(round(50), 100, sale{Item: "bad"})
			program := func(repaired bool) *stream.Topology {
				top := stream.New("job")
				in := stream.From(top, "in", stream.Slice(values...))
				if repaired {
					in = stream.Filter(in, "valid", func(v sale) bool { return v.Item != "bad" })
				}
				checked := refuseBad(c.between(in).Isolate()).Isolate()
				counts := keep(stream.KeyBy(checked, sale.shop), 0, func(s *stream.State[string, int64], v sale) string {
					return fmt.Sprint(countUnder(sale.shop)(s, v), " ", v.Sec)
				})
				stream.To(counts, "out", files.Sink[string](filepath.Join(out, "part")))
				return top
			}
			dir := askback.WithDir(j.dir)
			_, err := askback.Run(t.Context(), program(false), dir)
			options, dropped, told := []askback.Option{dir, faults.Kill(3, seed)}, uint64(0), "filtered by the new valid"
			skip := askback.WithSkip(skipOf(t, err))
			if c.skips {
				_, err = askback.Run(t.Context(), program(true), dir)
				if err == nil || !strings.Contains(err.Error(), "a bad sale") {
					t.Fatalf("without the name: %v", err)
				}
				options, dropped, told = append(options, skip), 1, "NOT pass the new valid"
			}
			report, err := askback.Run(t.Context(), program(true), options...)
			must.Do(t, err)
			if report.Totals().Dropped != dropped || !strings.Contains(fmt.Sprint(report.Changes), told) {
				t.Errorf("%d dropped, and the start tells %v", report.Totals().Dropped, report.Changes)
			}
			var want []string
			for _, v := range round(50) {
				want = append(want, fmt.Sprint(v.Shop, " ", v.Sec/8+1, " ", v.Sec))
			}
			j.wantFiles(out, want)
		})
	}
}

// A tuple in flight has zero for a new field, so a filter of that field must not judge it.
func TestFilterOfANewFieldSparesTuplesInFlight(t *testing.T) {
	t.Parallel()
	type before struct{ N, M int }
	type after struct {
		N, M  int
		Valid bool
	}
	j, top := newJob(t), stream.New("job")
	in := stream.Filter(from(j, top, "in", before{7, 0}), "old", func(before) bool { return true })
	to(j, stream.TryMap(in.Isolate(), "check", func(context.Context, before) (int, error) {
		return 0, errors.New("a bug")
	}))
	j.mustFail(top, "a bug")

	top = stream.New("job")
	valid := stream.Filter(from(j, top, "in", after{7, 0, true}), "valid", func(v after) bool { return v.Valid })
	old := stream.Filter(valid, "old", func(after) bool { return true })
	to(j, stream.TryMap(old.Isolate(), "check", func(_ context.Context, v after) (int, error) { return v.N, nil }))
	j.must(top)
	j.want("7")
}
