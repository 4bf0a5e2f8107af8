package jobs

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/internal/executor/inject"
	"github.com/askback/askback/stream"
)

// rebuilt makes a run one of another binary than the last.
func rebuilt() askback.Option {
	return inject.Option[askback.Option](func(f *inject.Faults) { f.Arguments = "rebuilt" })
}

// A crashed is a job whose steps get into trouble.
type crashed struct {
	*job
	out string
}

const crashedSales = 400

// program chains the sales of each shop, after a step for each letter of checks. Two source tasks
// have half of the shops each. A call of meet precedes that of a step.
func (c crashed) program(checks string, meet func(ctx context.Context, step string, s sale) error) *stream.Topology {
	top := stream.New("job")
	f := halved{feed[sale]{values: round(crashedSales / 8)}, new(atomic.Int32)}
	f.read = new(atomic.Bool)
	c.feeds = append(c.feeds, f.read)
	in := stream.AssignTime(stream.From(top, "in", f).Parallel(2), "clock", sale.at, 0)
	for _, step := range strings.Split(checks, "") {
		in = stream.TryMap(in, step, func(ctx context.Context, s sale) (sale, error) { return s, meet(ctx, step, s) }).Isolate()
	}
	chains := stream.Process("chain", func() *keeper[string, int64] { return new(keeper[string, int64]) },
		stream.OnKeyed(stream.KeyBy(in, sale.shop), func(k *keeper[string, int64], ctx *stream.Context, s sale, out func(string)) error {
			if err := meet(ctx.Done(), "chain", s); err != nil {
				return err
			}
			n := k.s.At(s.Shop)
			*n = *n*31 + s.Sec
			out(fmt.Sprint(s.Shop, " ", *n, " ", s.at().Before(ctx.EventTime())))
			return nil
		})).Parallel(2)
	stream.To(chains, "out", files.Sink[string](filepath.Join(c.out, "chains")))
	return top
}

func calm(context.Context, string, sale) error { return nil }

// A halved is a feed of which each of two tasks reads every second value.
type halved struct {
	feed[sale]
	done *atomic.Int32 // tasks
}

type halfReader struct {
	reader[sale]
	of   halved
	once sync.Once
}

func (h halved) New() stream.Reader[sale] { return &halfReader{of: h} }

func (r *halfReader) Open(c bolt.Context) error {
	r.read = new(atomic.Bool)
	for i := c.Task().Alias.Index; i < len(r.of.values); i += 2 {
		r.values = append(r.values, r.of.values[i])
	}
	return nil
}

func (r *halfReader) Next(ctx context.Context, out func(sale)) error {
	err := r.reader.Next(ctx, out)
	if r.read.Load() {
		r.once.Do(func() { r.of.read.CompareAndSwap(false, r.of.done.Add(1) == 2) })
	}
	return err
}

// crash kills a job whose step "chain" hangs at its first sale, as soon as that has come.
func crash(t *testing.T) crashed {
	c := crashed{newJob(t), t.TempDir()}
	ctx, kill := context.WithCancel(t.Context())
	defer kill()
	top := c.program("a", func(ctx context.Context, step string, _ sale) error {
		if step == "a" {
			return nil
		}
		kill()
		<-ctx.Done()
		return bolt.Outage(ctx.Err())
	})
	options, _ := c.begin()
	if _, err := askback.Run(ctx, top, options...); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	return c
}

func (c crashed) wantAll() {
	c.Helper()
	var want []string
	chains := map[string]int64{}
	for _, s := range round(crashedSales / 8) {
		chains[s.Shop] = chains[s.Shop]*31 + s.Sec
		want = append(want, fmt.Sprint(s.Shop, " ", chains[s.Shop], " false"))
	}
	c.wantFiles(c.out, want)
}

func TestRebuiltProgramParks(t *testing.T) {
	t.Parallel()
	c := crash(t)
	c.must(c.program("a", calm), askback.WithPark(), rebuilt())
	c.must(c.program("", calm))
	c.wantAll()
}

// The program that follows a crash fails while it catches up, and saves its state like any other.
func TestRebuiltProgramFails(t *testing.T) {
	t.Parallel()
	c := crash(t)
	c.mustFail(c.program("a", func(_ context.Context, step string, _ sale) error {
		return map[string]error{"chain": errors.New("a bad sale")}[step]
	}), "a bad sale", rebuilt())
	c.must(c.program("", calm))
	c.wantAll()
}

// Each step fails at an earlier sale than the one before, so all have tuples in flight. Then some
// are removed, as by a rollback.
func TestStepsBetweenFlightsAreRemoved(t *testing.T) {
	for _, left := range []string{"", "a", "b", "c", "ab", "ac", "bc"} {
		t.Run("left:"+left, func(t *testing.T) {
			t.Parallel()
			c := crashed{newJob(t), t.TempDir()}
			read, allRead := context.WithCancel(t.Context())
			defer allRead()
			c.mustFail(c.program("abc", func(_ context.Context, step string, s sale) error {
				if s.Sec < map[string]int64{"a": 24, "b": 16, "c": 8}[step] {
					return nil
				}
				if step == "a" {
					allRead()
				}
				<-read.Done()
				return errors.New("a bad sale")
			}), "a bad sale")
			c.must(c.program(left, calm))
			if c.wantAll(); strings.Count(c.told, "in flight from") != 4 {
				t.Errorf("want four flights: %s", c.told)
			}
		})
	}
}
