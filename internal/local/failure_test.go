package local_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// Programs with a bug end with an error that names it, acknowledge nothing for the tuple, and go on to the right result
// from the log when they are repaired.
func TestRepaired(t *testing.T) {
	t.Parallel()
	const n, bad = 3000, 1000
	release := make(chan struct{})
	t.Cleanup(func() { close(release) })
	for name, bug := range map[string]struct {
		f    func(context.Context, tuple.Tuple) error
		says []string
	}{
		"field 7": {
			func(_ context.Context, t tuple.Tuple) error { t.Int(7); return nil },
			[]string{`operator "square"`, "task square.", "numbers.0>square.", "no such field", "{n: 1000, text: "},
		},
		"error": {
			func(context.Context, tuple.Tuple) error { return errors.New("not a number for me") },
			[]string{`operator "square"`, "task square.", "numbers.0>square.", "not a number for me", "{n: 1000, text: "},
		},
		"panic": {
			func(context.Context, tuple.Tuple) error { panic("out of order") },
			[]string{`operator "square"`, "task square.", "numbers.0>square.", "out of order", "{n: 1000, text: ", "failure_test.go"},
		},
		"blocked": {
			func(context.Context, tuple.Tuple) error { <-release; return nil },
			[]string{`operator "square"`, "task square.", "numbers.0>square.", "has not returned from Execute"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			stopTimeout := 10 * time.Second
			if name == "blocked" { // only its first run is to exceed it
				stopTimeout = 500 * time.Millisecond
			}
			run := func(ctx context.Context, square func(context.Context, tuple.Tuple) error, sink *bolt.Collector) (*askback.Report, error) {
				b := topology.New("squares")
				b.Spout("numbers", spout.Generate(n, func(i int64, out spout.Emitter) error {
					return out.Row().Int(i).String("some text").Emit()
				})).Fields("n", "text")
				b.Bolt("square", bolt.Func(func(ctx context.Context, t tuple.Tuple, out bolt.Emitter) error {
					if t.Int(0) == bad {
						if err := square(ctx, t); err != nil {
							return err
						}
					}
					return out.Row().Int(t.Int(0) * t.Int(0)).Emit()
				})).Parallel(2).Shuffle("numbers").Fields("square")
				b.Bolt("sink", sink.New).Global("square")
				return askback.Run(ctx, b, askback.WithDir(dir), askback.WithStopTimeout(stopTimeout))
			}
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			r, err := run(ctx, func(ctx context.Context, in tuple.Tuple) error {
				if name == "blocked" {
					time.AfterFunc(time.Second, cancel)
				}
				return bug.f(ctx, in)
			}, bolt.NewCollector())
			if err == nil || r == nil {
				t.Fatalf("%v, %v", r, err)
			}
			for _, part := range bug.says {
				if !strings.Contains(failure.Reveal(err).Error(), part) {
					t.Errorf("%v\ndoes not name %q", err, part)
				}
			}
			for _, task := range r.Tasks {
				if task.Restarts > 1 {
					t.Errorf("%v was restarted %d times for what is deterministic", task.Alias, task.Restarts)
				}
			}
			stopTimeout = 10 * time.Second
			sink := bolt.NewCollector()
			if _, err := run(t.Context(), func(context.Context, tuple.Tuple) error { return nil }, sink); err != nil {
				t.Fatal(err)
			}
			hasSquares(t, sink, n)
		})
	}
}

// away fails until some time after its first call, as a part of the outside does that is about to start.
type away struct {
	until atomic.Int64
	calls atomic.Int64
}

func (a *away) err(for_ time.Duration) error {
	now := time.Now().UnixNano()
	a.until.CompareAndSwap(0, now+int64(for_))
	a.calls.Add(1)
	if now < a.until.Load() {
		return errors.New("the outside is away")
	}
	return nil
}

// preparing is a bolt whose Prepare fails while the outside is away.
type preparing struct {
	outside *away
	bolt.Bolt
}

func (p preparing) Prepare(ctx bolt.Context) error {
	if err := p.outside.err(time.Second); err != nil {
		return err
	}
	return p.Bolt.(bolt.Preparer).Prepare(ctx)
}

// counting is a spout of numbers whose Next fails while the outside is away.
type counting struct {
	outside *away
	spout.Spout
	n int
}

func (c *counting) Open(ctx bolt.Context) error { return c.Spout.(spout.Opener).Open(ctx) }

func (c *counting) Next(ctx context.Context, out spout.Emitter) error {
	if c.n++; c.n > 3 {
		if err := c.outside.err(time.Second); err != nil {
			return err
		}
	}
	return c.Spout.Next(ctx, out)
}

// The default policy outlives an outage of a second that an operator reports as an error like any other.
func TestDefaultRestartPolicy(t *testing.T) {
	t.Parallel()
	const n = 1000
	var prepare, next away
	sink := bolt.NewCollector()
	source := spout.Generate(n, func(i int64, out spout.Emitter) error { return out.Row().Int(i * i).Emit() })
	b := topology.New("restarts")
	b.Spout("numbers", spout.Func(func() spout.Spout { return &counting{outside: &next, Spout: source.New()} })).Fields("square")
	b.Bolt("sink", func() bolt.Bolt { return preparing{&prepare, sink.New()} }).Global("numbers")
	r, err := askback.Run(t.Context(), b)
	if err != nil {
		t.Fatal(err)
	}
	if r.Tasks[0].Restarts < 3 || r.Tasks[1].Restarts < 3 {
		t.Errorf("the tasks were restarted %d and %d times", r.Tasks[0].Restarts, r.Tasks[1].Restarts)
	}
	hasSquares(t, sink, n)
}

// A policy of few attempts fails soon, and the error says how often it was tried.
func TestFewAttempts(t *testing.T) {
	var prepare away
	prepare.until.Store(time.Now().Add(time.Hour).UnixNano())
	b := topology.New("restarts")
	b.Spout("numbers", spout.Generate(10, func(i int64, out spout.Emitter) error { return out.Row().Int(i).Emit() })).Fields("n")
	b.Bolt("sink", func() bolt.Bolt { return preparing{&prepare, bolt.NewCollector().New()} }).Global("numbers").
		Restart(topology.RestartPolicy{Attempts: 3, Backoff: time.Millisecond})
	_, err := askback.Run(t.Context(), b)
	if err == nil || !strings.Contains(err.Error(), "failed 3 times in a row") || !strings.Contains(err.Error(), "the outside is away") {
		t.Errorf("error %v", err)
	}
	if n := prepare.calls.Load(); n != 3 {
		t.Errorf("Prepare was called %d times, want 3", n)
	}
}

// A tuple at which Execute panics is given up, if the policy says so, and only that one; its task was restarted twice for it.
func TestPanicsIncluded(t *testing.T) {
	const n, bad = 3000, 1000
	sink := bolt.NewCollector()
	b := topology.New("squares")
	b.Spout("numbers", spout.Generate(n+1, func(i int64, out spout.Emitter) error {
		if i == n {
			i = -bad
		}
		return out.Row().Int(i).Emit()
	})).Fields("n")
	b.Bolt("square", bolt.Func(func(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
		if t.Int(0) == -bad {
			panic("out of order")
		}
		return out.Row().Int(t.Int(0) * t.Int(0)).Emit()
	})).Parallel(2).Shuffle("numbers").Fields("square").Drop().IncludePanics()
	b.Bolt("sink", sink.New).Global("square")
	var lost []askback.GivenUp
	r, err := askback.Run(t.Context(), b, askback.OnLost(func(g askback.GivenUp) { lost = append(lost, g) }))
	if err != nil {
		t.Fatal(err)
	}
	if c := r.Totals(); c.Dropped != 1 || len(lost) != 1 || !strings.Contains(lost[0].Err.Error(), "panic: out of order") {
		t.Errorf("dropped %d, reported %v", c.Dropped, lost)
	}
	hasSquares(t, sink, n)
}

// awaySpout has nothing to read until its outage is over.
type awaySpout struct {
	spout.Spout
	back *atomic.Bool
}

// Open implements spout.Opener for the spout within.
func (s awaySpout) Open(ctx bolt.Context) error { return s.Spout.(spout.Opener).Open(ctx) }

func (s awaySpout) Next(ctx context.Context, out spout.Emitter) error {
	if !s.back.Load() {
		return spout.Away(errors.New("the depot is closed"))
	}
	return s.Spout.Next(ctx, out)
}

// A source that waits for the outside shows that as its task's problem until it is over, and the task is not restarted. So does one
// that is fused with a step.
func TestAway(t *testing.T) {
	t.Parallel()
	numbers := spout.Generate(100, func(i int64, out spout.Emitter) error { return out.Emit(i) })
	pass := bolt.Func(func(_ context.Context, t tuple.Tuple, out bolt.Emitter) error { return out.Emit(t.Int(0)) })
	for name, fused := range map[string]bool{"alone": false, "fused": true} {
		t.Run(name, func(t *testing.T) {
			var back atomic.Bool
			var source spout.Source = spout.Func(func() spout.Spout { return awaySpout{numbers.New(), &back} })
			if fused {
				source = spout.Through(source).Fields("n").Then("pass", pass)
			}
			b, sink := topology.New("away"), bolt.NewCollector()
			b.Spout("numbers", source).Fields("n")
			b.Bolt("sink", sink.New).Global("numbers")
			r, err := askback.Run(t.Context(), b, askback.OnProgress(func(p askback.Progress) {
				for _, x := range p.Problems() {
					if x.Kind == askback.ProblemOutage && strings.Contains(x.Text, "waits for the outside: the depot is closed") {
						back.Store(true)
					}
				}
			}))
			if err != nil {
				t.Fatal(err)
			}
			for _, task := range r.Tasks {
				if task.Restarts > 0 {
					t.Errorf("%v was restarted", task.Alias)
				}
			}
			if len(r.Problems()) > 0 {
				t.Errorf("after the outage: %v", r.Problems())
			}
		})
	}
}

// A bug in a step that is fused with others, also with the source, is reported with topology, operator, step, task, message id or position of the source,
// and the step's value.
func TestCulprit(t *testing.T) {
	numbers := spout.Generate(3000, func(i int64, out spout.Emitter) error { return out.Emit(i) })
	same := func() bolt.Bolt {
		return bolt.Func(func(_ context.Context, t tuple.Tuple, out bolt.Emitter) error { return out.Emit(t.Int(0)) })()
	}
	for name, bug := range map[string]func() error{
		"error": func() error { return errors.New("no such luck") },
		"panic": func() error { panic("no such luck") },
	} {
		unlucky := func() bolt.Bolt {
			return bolt.Func(func(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
				if t.Int(0) == 1013 {
					return bug()
				}
				return out.Emit(t.Int(0))
			})()
		}
		try := func(_ context.Context, n int64) (int64, error) {
			if n == 1013 {
				return 0, bug()
			}
			return n, nil
		}
		double := func(n int64) int64 { return 2 * n }
		whole := func(n int64) int64 { return n / 2 }
		restart := topology.RestartPolicy{Attempts: 2, Backoff: time.Millisecond}
		sink := bolt.NewCollector()
		for fusion, c := range map[string]struct {
			topology func() *topology.Builder
			names    []string
		}{
			"spout.Through": {
				func() *topology.Builder {
					b := topology.New("fused").Restart(restart)
					b.Spout("lines", spout.Through(numbers).Fields("n").Then("first", same).Fields("n").Then("second", unlucky).Fields("n").Then("third", same)).Fields("n")
					b.Bolt("sink", sink.New).Global("lines")
					return b
				},
				[]string{`operator "lines", step "second", task lines.0 `, "tuple {n: 1013}", "near 1013 of 3000 of the source"},
			},
			"bolt.Chain": {
				func() *topology.Builder {
					b := topology.New("fused").Restart(restart)
					b.Spout("lines", numbers).Fields("n")
					b.Bolt("chain", bolt.Chain("first", same).Fields("n").Then("second", unlucky).Fields("n").Then("third", same).New).Shuffle("lines").Fields("n")
					b.Bolt("sink", sink.New).Global("chain")
					return b
				},
				[]string{`operator "chain", step "second", task chain.0 `, "tuple lines.0>chain.0#1014 {n: 1013}"},
			},
			"stream, with the source": {
				func() *topology.Builder {
					top := stream.New("fused").Restart(restart)
					s := stream.From(top, "lines", stream.Generate(3000, func(i int64) int64 { return i }))
					s = stream.Map(stream.TryMap(stream.Map(stream.Map(s, "double", double), "whole", whole), "second", try), "third", double)
					stream.Map(s.Isolate(), "fourth", double)
					return top.Builder()
				},
				[]string{`operator "lines", step "second", task lines.0 `, "1013}", "of 3000 of the source"},
			},
			"stream, with a step": {
				func() *topology.Builder {
					top := stream.New("fused").Restart(restart)
					s := stream.From(top, "lines", stream.Generate(3000, func(i int64) int64 { return i })).Isolate()
					stream.Map(stream.TryMap(stream.Map(stream.Map(s, "double", double), "whole", whole), "second", try), "third", double)
					return top.Builder()
				},
				[]string{`operator "double", step "second", task double.0 `, "tuple lines.0>double.0#1014", "1013}"},
			},
		} {
			t.Run(fusion+"/"+name, func(t *testing.T) {
				_, err := askback.Run(t.Context(), c.topology())
				for _, part := range append(c.names, `topology "fused"`, "no such luck") {
					if err == nil || !strings.Contains(failure.Reveal(err).Error(), part) {
						t.Errorf("%.600v\ndoes not name %q", err, part)
					}
				}
			})
		}
	}
}

// The report counts the tuples whose loss was declared, by operator and each once, although tasks are killed; and
// OnLost receives each of them, readable.
func TestLostAreCounted(t *testing.T) {
	const n = 20_000
	odd := errors.New("odd")
	check := func(_ context.Context, t tuple.Tuple, out bolt.Emitter) error {
		if t.Int(0)%10 == 3 {
			return odd
		}
		return out.Row().Int(t.Int(0)).Emit()
	}
	b, dead := topology.New("lossy"), bolt.NewCollector()
	b.Spout("numbers", spout.Generate(n, func(i int64, out spout.Emitter) error { return out.On("all").Row().Int(i).Emit() })).Stream("all", "n")
	b.Bolt("drop", bolt.Func(check)).Drop().Shuffle("numbers:all").Fields("n")
	b.Bolt("bury", bolt.Func(check)).DeadLetter().Parallel(2).Shuffle("numbers:all").Fields("n")
	b.Bolt("graves", dead.New).Global("bury:" + topology.DeadStream)
	b.Bolt("sink", bolt.NewCollector().New).Global("drop").Global("bury")
	var mu sync.Mutex
	lost := map[topology.ErrorPolicy]map[int64]bool{topology.Drop: {}, topology.DeadLetter: {}}
	r, err := askback.Run(t.Context(), b, faults.Kill(5, 1), askback.OnLost(func(g askback.GivenUp) {
		mu.Lock()
		defer mu.Unlock()
		if g.Err == nil || g.Task.Operator == "" || g.ID.Channel.Target != g.Task || g.Tuple.Len() != 1 || g.Tuple.Fields().Index("n") != 0 {
			t.Errorf("%+v", g)
			return
		}
		lost[g.Policy][g.Tuple.Int(0)] = true
	}))
	if err != nil {
		t.Fatal(err)
	}
	total := r.Totals()
	if total.Dropped != n/10 || total.Dead != n/10 || dead.Len() != n/10 || len(lost[topology.Drop]) != n/10 || len(lost[topology.DeadLetter]) != n/10 {
		t.Errorf("%d dropped, %d dead, %d buried, %d and %d reported, want %d", total.Dropped, total.Dead, dead.Len(), len(lost[topology.Drop]), len(lost[topology.DeadLetter]), n/10)
	}
	for _, o := range r.Operators() {
		if want := map[string]uint64{"drop": n / 10}[o.Operator]; o.Dropped != want {
			t.Errorf("%s dropped %d, want %d", o.Operator, o.Dropped, want)
		}
		if want := map[string]uint64{"bury": n / 10}[o.Operator]; o.Dead != want {
			t.Errorf("%s buried %d, want %d", o.Operator, o.Dead, want)
		}
	}
}

// breaking reads the numbers below 10, and loses its connection once on the way.
type breaking struct {
	upTo
	broken *atomic.Bool
}

func (b breaking) New() stream.Reader[int64] { return &b }

func (b *breaking) Next(ctx context.Context, out func(int64)) error {
	if b.next == 3 && !b.broken.Swap(true) {
		return fmt.Errorf("read the feed: %w", io.EOF)
	}
	return b.upTo.Next(ctx, out)
}

func TestWrappedEOFIsNotTheEnd(t *testing.T) {
	top := stream.New("feed")
	numbers := stream.From(top, "in", breaking{upTo{n: 10, last: true}, new(atomic.Bool)})
	var last atomic.Int64
	stream.ForEach(numbers, "out", func(_ context.Context, n int64) error {
		last.Store(n)
		return nil
	})
	if _, err := askback.Run(t.Context(), top); err != nil || last.Load() != 9 {
		t.Errorf("the job has ended after number %d: %v", last.Load(), err)
	}
}
