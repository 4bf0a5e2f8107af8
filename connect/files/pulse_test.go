//go:build unix

package files

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/files/internal/logjoin"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
)

// An endlessRun is a directory, and a topology that reads it and can be stopped and resumed.
type endlessRun struct {
	t          *testing.T
	dir, store string
	declare    func(*stream.Topology) stream.Stream[string]
	out        book
	sink       stream.Sink[string]
	want       []string

	drain  chan struct{}
	cancel func()
	done   chan error
}

func newEndlessRun(t *testing.T) *endlessRun {
	t.Parallel()
	r := &endlessRun{t: t, dir: t.TempDir(), store: t.TempDir()}
	r.sink = r.out.sink()
	t.Cleanup(func() {
		if r.done != nil {
			r.cancel()
			<-r.done
		}
	})
	return r
}

func (r *endlessRun) path(name string) string { return filepath.Join(r.dir, name) }

func (r *endlessRun) add(name, text string) {
	must.Do(r.t, os.MkdirAll(filepath.Dir(r.path(name)), 0o777))
	f := must.Get(os.OpenFile(r.path(name), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o666))
	must.Get(f.WriteString(text))
	must.Do(r.t, f.Close())
}

func (r *endlessRun) start(options ...askback.Option) {
	top := stream.New("endless")
	stream.To(r.declare(top).Global(), "out", r.sink).Parallel(1)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	r.drain, r.cancel, r.done = make(chan struct{}), cancel, done
	options = append(options, askback.WithDir(r.store), askback.WithDrain(r.drain, time.Minute))
	go func() {
		_, err := askback.Run(ctx, top, options...)
		done <- err
	}()
}

// startWithKills starts a run. Kill kills the next of its tasks in turn.
func (r *endlessRun) startWithKills() (kill func()) {
	control := make(chan *faults.Controller, 1)
	r.start(faults.Control(func(c *faults.Controller) { control <- c }))
	c, n := <-control, 0
	return func() {
		tasks := c.Plan().Tasks
		r.until("a task is killed", func() bool { return c.Kill(tasks[n%len(tasks)].Alias) })
		n++
	}
}

func (r *endlessRun) ended() error {
	r.t.Helper()
	select {
	case err := <-r.done:
		r.cancel()
		r.done = nil
		return err
	case <-time.After(time.Minute):
		r.t.Fatal("the run does not end")
		return nil
	}
}

func (r *endlessRun) stop() {
	close(r.drain)
	must.Do(r.t, r.ended())
}

func (r *endlessRun) until(what string, holds func() bool) {
	r.t.Helper()
	for end := time.Now().Add(time.Minute); !holds(); time.Sleep(2 * time.Millisecond) {
		if len(r.done) > 0 {
			r.t.Fatalf("the run has ended: %v", r.ended())
		} else if time.Now().After(end) {
			r.t.Fatalf("not within a minute: %s; the output is %.500q", what, r.out.read())
		}
	}
}

// await waits for further values. Those that begin with the same word keep their order.
func (r *endlessRun) await(more ...string) {
	r.t.Helper()
	r.want = append(r.want, more...)
	r.until("all values come", func() bool { return len(r.out.read()) >= len(r.want) })
	got := r.out.read()
	for _, all := range [][]string{got, r.want} {
		slices.SortStableFunc(all, func(a, b string) int { return strings.Compare(strings.Fields(a)[0], strings.Fields(b)[0]) })
	}
	for i := range got {
		if i == len(r.want) || got[i] != r.want[i] {
			r.t.Fatalf("value %d of %d is %.300q, want %.300q", i, len(got), got[i], r.want[i:min(i+1, len(r.want))])
		}
	}
}

// joins declares the topology. Seen counts the lines that the source emits.
func (r *endlessRun) joins(f format.Format[LogLine], flush time.Duration, tasks int, logAhead bool) (seen *atomic.Int64) {
	seen = new(atomic.Int64)
	r.declare = func(top *stream.Topology) stream.Stream[string] {
		lines := stream.From(top, "lines", Follow(f, r.path("*.log")).Grace(10*time.Millisecond).FlushAfter(flush)).Parallel(tasks).LogAhead(logAhead)
		stream.Filter(lines, "count", func(l LogLine) bool { seen.Add(min(l.Line, 1)); return false })
		return stream.Map(JoinLog(lines, "entries", Traces()), "text", func(e LogEntry) string {
			return fmt.Sprint(filepath.Base(e.File), " ", e.Line, " ", e.Text, map[bool]string{true: "…"}[e.Partial])
		})
	}
	return seen
}

// Each quiet log gets its last trace out while others are written and tasks are killed. Without
// logging ahead, a restored source repeats its pulses.
func TestFollowedTracesWithKills(t *testing.T) {
	for _, logAhead := range []bool{false, true} {
		t.Run(fmt.Sprint("log ahead ", logAhead), func(t *testing.T) {
			r, seed := newEndlessRun(t), rand.Uint64()
			t.Log("seed", seed)
			random := rand.New(rand.NewPCG(seed, 0))
			r.joins(PlainLog(), 20*time.Millisecond, 2, logAhead)
			kill, lines := r.startWithKills(), map[string]int{}
			for round := range 12 {
				var want []string
				for _, name := range []string{"a.log", "b.log", "c.log"} {
					text := ""
					for range random.IntN(3) {
						trace := fmt.Sprint("ERROR ", name, round, strings.Repeat("\n\tat f", random.IntN(4)))
						want = append(want, fmt.Sprint(name, " ", lines[name]+1, " ", trace))
						text += trace + "\n"
						lines[name] += 1 + strings.Count(trace, "\n")
					}
					r.add(name, text)
				}
				kill()
				r.await(want...)
			}
		})
	}
}

func TestPartialLineAcrossRotation(t *testing.T) {
	const at = "2026-01-31T12:00:00Z "
	r := newEndlessRun(t)
	r.joins(ContainerLog(), 500*time.Millisecond, 1, true)
	r.add("0.log", at+"stdout P ab\xc3\n"+at+"stderr F other\n")
	r.start()
	r.await("0.log 2 other")
	must.Do(t, os.Rename(r.path("0.log"), r.path("0.log.20260131-120000")))
	r.add("0.log", at+"stdout F \xa4cd\n")
	r.await("0.log 1 abäcd")
}

// The rest of a trace waits behind an outage for many times FlushAfter.
func TestHeldBackTraceIsWhole(t *testing.T) {
	r := newEndlessRun(t)
	var tries atomic.Int32
	r.joins(format.Func(func(line []byte) (l LogLine, err error) {
		if l.Text = string(line); l.Text == " late" && tries.Add(1) < 5 {
			err = bolt.Outage(errors.New("not now"))
		}
		return l, err
	}, nil), logjoin.MinFlush, 1, true)
	r.add("a.log", "trace\n late\n")
	r.start()
	r.await("a.log 1 trace\n late")
}

// An entry above the limit fails the job, and the remedy of the error keeps all else.
func TestOversizeEntryIsRepaired(t *testing.T) {
	r, out, drops := newEndlessRun(t), t.TempDir(), false
	r.declare = func(top *stream.Topology) stream.Stream[string] {
		lines := stream.From(top, "lines", Follow(PlainLog(), r.dir).FlushAfter(logjoin.MinFlush))
		entries := JoinLog(lines, "entries", Traces(), MaxEntry(10))
		if drops {
			entries.Drop()
		}
		return stream.Map(entries, "text", func(e LogEntry) string { return e.Text })
	}
	r.sink = Sink[string](filepath.Join(out, "out"), JSON())
	r.add("a.log", "a 1\n 2\nlong\n 1234\n 5678\n 9\na 3\n")
	r.start()
	if err := r.ended(); err == nil || !strings.Contains(err.Error(), "a.log:3: the entry has more") {
		t.Fatalf("the error is %v", err)
	}
	drops = true
	r.start()
	var got string
	r.until("the last entry comes", func() bool {
		got = ""
		for _, part := range must.Get(filepath.Glob(filepath.Join(out, "out.????????"))) {
			got += string(must.Get(os.ReadFile(part)))
		}
		return strings.HasSuffix(got, `"a 3"`+"\n")
	})
	if got != `"a 1\n 2"`+"\n"+`"a 3"`+"\n" {
		t.Errorf("the output is %q", got)
	}
}

func TestBacklogSplitsNoTrace(t *testing.T) {
	r := newEndlessRun(t)
	r.joins(PlainLog(), logjoin.MinFlush, 1, true)
	var want []string
	for i := range 8 {
		name := fmt.Sprint(i, ".log")
		trace := name + strings.Repeat("\n\tat one of very many frames", 2999)
		r.add(name, strings.Repeat(trace+"\n", 3))
		want = append(want, name+" 1 "+trace, name+" 3001 "+trace, name+" 6001 "+trace)
	}
	r.start()
	r.await(want...)
}

// A plainSink has no state to take over, and does not outlast kills.
type plainSink struct{ to *book }

func (s plainSink) New() stream.Writer[string] { return s }

func (s plainSink) Write(_ context.Context, line string) error {
	s.to.mu.Lock()
	defer s.to.mu.Unlock()
	s.to.lines = append(s.to.lines, line)
	return nil
}

// Open entries outlast a stop and a rescale. Those of logs that are gone leave the state.
func TestOpenEntriesAreRescaled(t *testing.T) {
	const at = "2026-01-31T12:00:00Z stdout "
	r := newEndlessRun(t)
	r.sink = plainSink{&r.out}
	seen := r.joins(ContainerLog(), time.Hour, 2, true)
	for i := range 8 {
		r.add(fmt.Sprint(i, ".log"), fmt.Sprint(at, "F trace", i, "\n", at, "P  a\n"))
	}
	r.start()
	r.until("the lines are read", func() bool { return seen.Load() == 16 })
	r.stop()
	var want []string
	for i := range 8 {
		name, rest := fmt.Sprint(i, ".log"), "…"
		if i%2 == 0 {
			rest = "b\n c"
			r.add(name, at+"F b\n"+at+"F  c\n")
		} else if i == 1 {
			must.Do(t, os.Remove(r.path(name)))
		}
		want = append(want, fmt.Sprint(name, " 1 trace", i, "\n a", rest))
	}
	r.joins(ContainerLog(), 50*time.Millisecond, 3, true)
	r.start()
	r.await(want...)
}

// A writer pauses until its entry has been flushed, and the job is restarted meanwhile.
func TestLineAfterAFlushBeginsAnEntry(t *testing.T) {
	r := newEndlessRun(t)
	r.joins(PlainLog(), logjoin.MinFlush, 2, true)
	logs := map[string][2]string{
		"java.log":   {"ERROR\n\tat f", "\tat g"},
		"python.log": {"Traceback (most recent call last):\n  File a.py, line 1, in main", "ValueError: no"},
		"go.log":     {"goroutine 1 [running]:", "main.main()"},
		"blank.log":  {"ERROR", "\n\tat f"},
		"quiet.log":  {"INFO\n\tindented", "ValueError: no"},
		"spaced.log": {"INFO", "\nINFO again"},
	}
	var first, second []string
	for name, parts := range logs {
		r.add(name, parts[0]+"\n")
		first = append(first, name+" 1 "+parts[0])
		rest := strings.TrimPrefix(parts[1], "\n")
		line := 2 + strings.Count(parts[0]+parts[1], "\n")
		second = append(second, fmt.Sprint(name, " ", line, " ", rest))
	}
	r.start()
	r.await(first...)
	r.stop()
	for name, parts := range logs {
		r.add(name, parts[1]+"\n")
	}
	r.start()
	r.await(second...)
}
