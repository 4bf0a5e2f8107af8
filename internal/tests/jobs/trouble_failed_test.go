package jobs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/files"
	"github.com/askback/askback/stream"
)

// A till is one version of a program that chains the sales of each shop, and counts them in windows.
// Its results show a sale that is lost, repeated, out of order or late.
type till struct {
	fails          string // the step that does, at badSale
	check          string // the name of the first step; "": there is none
	fused, filters bool
	chains, sums   int // tasks
}

const tillSales, badSale = 4000, 2501

func (p till) program(j *job, out string) *stream.Topology {
	fault := func(step string, s sale) {
		if step == p.fails && s.Sec == badSale {
			panic("a bad sale")
		}
	}
	top := stream.New("job")
	in := stream.AssignTime(from(j, top, "in", round(tillSales/8)...), "clock", sale.at, 0)
	if p.filters {
		in = stream.Filter(in, "good", func(s sale) bool { return s.Sec != badSale })
	}
	if p.check != "" {
		if in = stream.Map(in, p.check, func(s sale) sale { fault("check", s); return s }); !p.fused {
			in = in.Isolate()
		}
	}
	chains := keep(stream.KeyBy(in, sale.shop), 0, func(s *stream.State[string, int64], v sale) string {
		n := s.At(v.Shop)
		*n = *n*31 + v.Sec // before the fault, which must take that back
		fault("keep", v)
		return fmt.Sprint(v.Shop, " ", *n)
	}).Parallel(cmp.Or(p.chains, 1))
	sums := stream.AggregateWindow(stream.Window(stream.KeyBy(in, sale.shop), stream.Tumbling(100*time.Second)).DropLate(), "sums",
		stream.Sum(func(s sale) int64 { fault("sums", s); return s.Sec })).Parallel(cmp.Or(p.sums, 1))
	stream.To(chains, "chains", files.Sink[string](filepath.Join(out, "chains")))
	stream.To(windows(sums).Global(), "windows", files.Sink[string](filepath.Join(out, "windows")))
	return top
}

// sequential returns what a plain loop makes of the sales.
func (p till) sequential() (lines []string) {
	chains, sums := map[string]int64{}, map[string]int64{}
	for _, s := range round(tillSales / 8) {
		if p.filters && s.Sec == badSale {
			continue
		}
		chains[s.Shop] = chains[s.Shop]*31 + s.Sec
		if lines = append(lines, fmt.Sprint(s.Shop, " ", chains[s.Shop])); s.Sec < tillSales-100 {
			sums[fmt.Sprint(s.Shop, " ", s.Sec/100*100)] += s.Sec
		}
	}
	for window, sum := range sums {
		lines = append(lines, fmt.Sprint(window, " ", sum))
	}
	return lines
}

// wantFiles compares the lines of the committed parts in a directory.
func (j *job) wantFiles(dir string, want []string) {
	j.Helper()
	surplus := map[string]int{}
	parts, _ := filepath.Glob(filepath.Join(dir, "[^.]*[0-9]"))
	for _, part := range parts {
		text, err := os.ReadFile(part)
		if err != nil {
			j.Fatal(err)
		}
		for line := range strings.Lines(string(text)) {
			surplus[strings.TrimSpace(line)]++
		}
	}
	for _, line := range want {
		if surplus[line]--; surplus[line] == 0 {
			delete(surplus, line)
		}
	}
	if len(surplus) > 0 {
		j.Errorf("%d lines differ: %.400s", len(surplus), fmt.Sprint(surplus))
	}
}

// mustFail runs a program to its failure. No drain comes before that.
func (j *job) mustFail(top *stream.Topology, says string, more ...askback.Option) {
	j.Helper()
	j.until = func() bool { return false }
	if err := j.run(top, more...); err == nil || !strings.Contains(err.Error(), says) {
		j.Fatalf("want an error with %q, got %v", says, err)
	}
}

func TestFailedJobMovesToAnyGraph(t *testing.T) {
	for name, programs := range map[string][]till{
		"the same plan":           {{fails: "keep", chains: 2}, {chains: 2}},
		"it fails twice":          {{fails: "keep", chains: 2}, {fails: "keep", chains: 2}, {chains: 3}},
		"rescaled":                {{fails: "keep", chains: 3}, {chains: 2, sums: 2}},
		"the reader is fused":     {{fails: "check", check: "c"}, {check: "c", fused: true}},
		"the reader is renamed":   {{fails: "check", check: "c"}, {check: "d"}},
		"the reader is removed":   {{fails: "check", check: "c"}, {}},
		"a filter comes before":   {{fails: "check", check: "c"}, {fails: "check", check: "c", filters: true, chains: 2}},
		"only a filter":           {{fails: "check", check: "c"}, {fails: "check", check: "c", filters: true}},
		"fused with the source":   {{fails: "check", check: "c", fused: true}, {check: "c", chains: 2}},
		"windows":                 {{fails: "sums"}, {sums: 3}},
		"windows of uneven times": {{fails: "sums", sums: 3}, {sums: 3, chains: 2}},
		"one bug after another":   {{fails: "check", check: "c"}, {fails: "keep", check: "c", chains: 2}, {check: "c", chains: 3}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			j, out, last := newJob(t), t.TempDir(), programs[len(programs)-1]
			for _, p := range programs[:len(programs)-1] {
				j.mustFail(p.program(j, out), "a bad sale")
			}
			j.must(last.program(j, out))
			j.wantFiles(out, last.sequential())
		})
	}
}

func TestUnevenWindowsAreRescaledLater(t *testing.T) {
	t.Parallel()
	j, out := newJob(t), t.TempDir()
	j.mustFail(till{fails: "sums", sums: 3}.program(j, out), "a bad sale")
	j.mustFail(till{sums: 2}.program(j, out), "rescale when the job runs")
	j.must(till{sums: 3}.program(j, out))
	j.must(till{sums: 2}.program(j, out))
	j.wantFiles(out, till{}.sequential())
}

// parser passes numbers on, and fails at a negative one.
func parser(j *job, top *stream.Topology) stream.Stream[int] {
	return stream.TryMap(from(j, top, "in", 1, -1, 2).Isolate(), "parse", func(_ context.Context, n int) (int, error) {
		if n < 0 {
			return 0, errors.New("negative")
		}
		return n, nil
	})
}

func TestDeadLettersRepairAFailedJob(t *testing.T) {
	t.Parallel()
	j, top := newJob(t), stream.New("job")
	to(j, parser(j, top))
	j.mustFail(top, "negative")
	j.want("1")
	top = stream.New("job")
	parsed := parser(j, top)
	to(j, parsed)
	stream.To(stream.Map(stream.DeadLetters[int](parsed), "why", func(d stream.Dead[int]) string { return fmt.Sprint(d.Value, " is ", d.Reason) }), "dead", sink[string]{j})
	j.must(top)
	j.want("-1 is negative", "2")
}

func TestTuplesInFlightAreDroppedOnlyByName(t *testing.T) {
	t.Parallel()
	j, top := newJob(t), stream.New("job")
	to(j, parser(j, top))
	j.mustFail(top, "negative")
	other := func() *stream.Topology {
		top := stream.New("job")
		stream.To(from(j, top, "other", 7), "log", sink[int]{j})
		return top
	}
	j.mustFail(other(), "--drop-state parse.in-flight", askback.WithDropState("in"))
	j.must(other(), askback.WithDropState("in"), askback.WithDropState("parse.in-flight"))
	j.want("7")
}

// A step hangs, or the service that it calls is down. The state leaves the job in each way.
func TestStuckJobIsSaved(t *testing.T) {
	for _, way := range []string{"savepoint", "drain", "park"} {
		t.Run(way, func(t *testing.T) {
			t.Parallel()
			j, out := newJob(t), t.TempDir()
			ctx, kill := context.WithCancel(t.Context())
			defer kill()
			var stuck atomic.Bool
			program := func(tasks int) *stream.Topology {
				top := stream.New("job")
				called := stream.TryMap(from(j, top, "in", round(3)...), "call", func(ctx context.Context, s sale) (sale, error) {
					if tasks == 1 && s.Sec == 10 {
						stuck.Store(true)
						<-ctx.Done()
						return s, bolt.Outage(ctx.Err())
					}
					return s, nil
				}).Isolate()
				counts := keep(stream.KeyBy(called, sale.shop), 0, countUnder(sale.shop)).Parallel(tasks)
				stream.To(counts, "out", files.Sink[string](filepath.Join(out, "counts")))
				return top
			}
			var running askback.Job
			drain, done, top := make(chan struct{}), make(chan error), program(1)
			go func() {
				_, err := askback.Run(ctx, top, askback.WithDir(j.dir), askback.WithJob(&running), askback.WithDrain(drain, time.Millisecond),
					askback.WithStuckAfter(time.Second), askback.WithStopTimeout(time.Minute))
				done <- err
			}()
			for j.feeds = nil; !stuck.Load(); {
				time.Sleep(time.Millisecond)
			}
			var options []askback.Option
			switch way {
			case "savepoint":
				file := filepath.Join(t.TempDir(), "s")
				if err := running.Savepoint(ctx, file); err != nil {
					t.Error(err)
				}
				kill()
				<-done
				j.dir, options = t.TempDir(), append(options, askback.WithSavepoint(file))
			case "drain":
				if close(drain); !errors.Is(<-done, askback.ErrNotDrained) {
					t.Error("the run counts as drained")
				}
			case "park":
				kill()
				<-done
				j.must(program(1), askback.WithPark())
			}
			j.must(program(2), options...)
			j.wantFiles(out, slices.Concat(eight("s%d 1"), eight("s%d 2"), eight("s%d 3")))
		})
	}
}

// To save the state, a run restores its failed task. That must not look like a recovery.
func TestProgressOfAFailedJobShowsTheFailure(t *testing.T) {
	t.Parallel()
	j, top := newJob(t), stream.New("job")
	to(j, parser(j, top))
	var last askback.Progress
	j.mustFail(top, "negative", askback.OnProgress(func(p askback.Progress) { last = p }))
	if !slices.ContainsFunc(last.Tasks, func(i askback.TaskInfo) bool { return i.State == askback.Failed }) {
		t.Errorf("no task has failed: %+v", last.Tasks)
	}
}
