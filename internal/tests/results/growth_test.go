//go:build unix

package results

import (
	"context"
	"math/rand/v2"
	"syscall"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
)

// A growing is one of many values that stay open, since the bound is longer than all of them.
type growing struct {
	N  int64
	At time.Time
}

func (v growing) number() int64   { return v.N }
func (v growing) one() int64      { return 0 }
func (v growing) when() time.Time { return v.At }

type growthSink[T any] struct{}

func (s growthSink[T]) New() stream.Writer[T]        { return s }
func (growthSink[T]) Write(context.Context, T) error { return nil }

func endGrowth[T any](s stream.Stream[T]) { stream.To(s, "out", growthSink[T]{}) }

// growthTimers sets a timer for each value.
type growthTimers struct{ timers *stream.Timers[int64] }

func (g *growthTimers) Open(c *stream.Context) (err error) {
	g.timers, err = stream.OpenTimers(c, "timers", func(_ *stream.Context, key int64, _ time.Time, out func(int64)) error {
		out(key)
		return nil
	})
	return err
}

func (g *growthTimers) take(_ *stream.Context, v growing, _ func(int64)) error {
	g.timers.Set(v.N, v.At)
	return nil
}

// BenchmarkGrowth reports the CPU time of a whole run with 250,000 open windows, sessions, timers or rows of a join,
// divided by that of a run with 25,000. The values are a second apart, and come in order or shuffled.
func BenchmarkGrowth(b *testing.B) {
	type values = stream.Stream[growing]
	windows := func(w stream.Windows) func(values) {
		return func(s values) { endGrowth(stream.Window(stream.KeyBy(s, growing.one), w).DropLate().Count("count")) }
	}
	for _, c := range []struct {
		name    string
		declare func(values)
	}{
		{"tumbling", windows(stream.Tumbling(time.Second))},
		{"hopping", windows(stream.Hopping(5*time.Second, time.Second))},
		{"sessions", windows(stream.Sessions(time.Second / 2))},
		{"timers", func(s values) {
			endGrowth(stream.Process("timers", func() *growthTimers { return new(growthTimers) }, stream.OnKeyed(stream.KeyBy(s, growing.number), (*growthTimers).take)))
		}},
		{"join", func(s values) {
			endGrowth(stream.Join(stream.KeyBy(s, growing.one), stream.KeyBy(s, growing.one), stream.Between(0, 0)).DropLate().Inner("join"))
		}},
		{"enrich", func(s values) {
			endGrowth(stream.Enrich(stream.KeyBy(s, growing.number), stream.KeyBy(s, growing.number)).DropLate().Inner("enrich"))
		}},
	} {
		for _, order := range []string{"in-order", "shuffled"} {
			b.Run(c.name+"/"+order, func(b *testing.B) {
				var few, many time.Duration
				for b.Loop() {
					few += growthCost(b, c.declare, 25_000, order == "shuffled")
					many += growthCost(b, c.declare, 250_000, order == "shuffled")
				}
				b.ReportMetric(float64(many)/float64(few), "times")
				b.ReportMetric(float64(many)/250_000/float64(b.N), "cpu-ns/value")
			})
		}
	}
}

func growthCost(b *testing.B, declare func(stream.Stream[growing]), n int64, shuffled bool) time.Duration {
	places := rand.New(rand.NewPCG(1, 1)).Perm(int(n))
	top := stream.New("growth")
	in := stream.From(top, "in", stream.Generate(n, func(i int64) growing {
		if shuffled {
			i = int64(places[i])
		}
		return growing{i, noon.Add(time.Duration(i) * time.Second)}
	}))
	declare(stream.AssignTime(in, "clock", growing.when, 100*time.Hour))
	before := cpuTime(b)
	_, err := askback.Run(b.Context(), top)
	must.Do(b, err)
	return cpuTime(b) - before
}

func cpuTime(b *testing.B) time.Duration {
	var u syscall.Rusage
	must.Do(b, syscall.Getrusage(syscall.RUSAGE_SELF, &u))
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
