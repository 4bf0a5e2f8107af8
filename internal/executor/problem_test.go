package executor_test

import (
	"context"
	"errors"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/checkpoint/memlog"
	"github.com/askback/askback/internal/executor"
	"github.com/askback/askback/internal/status/health"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// problems returns those of all tasks, by alias.
func (h *house) problems() map[string]*health.Problem {
	all := map[string]*health.Problem{}
	for alias, e := range h.tasks {
		all[alias] = e.Problem()
	}
	return all
}

func soon(o *executor.Options) { o.StuckAfter = 50 * time.Millisecond }

func endless(b *topology.Builder) {
	b.Spout("numbers", spout.Generate(0, func(i int64, out spout.Emitter) error { return out.Row().Int(i).Emit() })).Fields("n")
}

// An operator that does not return is to blame, and its source, which waits for it, is not.
func TestProblemCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hold := make(chan struct{})
		b := topology.New("blocked")
		endless(b)
		b.Bolt("sink", bolt.Func(func(context.Context, tuple.Tuple, bolt.Emitter) error { <-hold; return nil })).Global("numbers")
		h := open(t, b, memlog.Options{}, func(o *executor.Options) { soon(o); o.Config.Settings.Window = 64 << 10 })
		defer close(hold)
		var source, sink *health.Problem
		h.until("both have a problem", func() bool {
			all := h.problems()
			source, sink = all["numbers.0"], all["sink.0"]
			return source != nil && source.WaitsFor != nil && sink != nil && strings.Contains(sink.Text, "in Execute")
		})
		if sink.Kind != health.Call || sink.WaitsFor != nil || !regexp.MustCompile(`operator "sink", task sink\.0 has been in Execute for \d s, with tuples numbers\.0>sink\.0#1 to #`).MatchString(sink.Text) {
			t.Errorf("the sink's problem: %+v", sink)
		}
		if source.Kind != health.Credit || source.WaitsFor == nil || *source.WaitsFor != (msgid.Alias{Operator: "sink"}) {
			t.Errorf("the source's problem: %+v", source)
		}
		if causes := health.Causes([]health.Problem{*source, *sink}); len(causes) != 1 || causes[0].Task.Operator != "sink" {
			t.Errorf("causes %+v", causes)
		}
	})
}

// A spout that does not return is named with its method, and has no tuples to name.
func TestProblemNext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hold := make(chan struct{})
		defer close(hold)
		b := topology.New("blocked")
		b.Spout("numbers", spout.Generate(0, func(int64, spout.Emitter) error { <-hold; return spout.ErrIdle })).Fields("n")
		b.Bolt("sink", bolt.Func(pass)).Global("numbers")
		h := open(t, b, memlog.Options{}, soon)
		h.until("it is a problem", func() bool {
			p := h.problems()["numbers.0"]
			return p != nil && strings.Contains(p.Text, "in Next") // and not a slow start
		})
		if p := h.problems()["numbers.0"]; p.Kind != health.Call || !regexp.MustCompile(`task numbers\.0 has been in Next for \d s \(.*spout\.ErrIdle\)$`).MatchString(p.Text) {
			t.Errorf("%+v", p)
		}
	})
}

// A task that sleeps since it has nothing to do has no problem.
func TestNoProblem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, _, _ := chain(100, bolt.Func(pass))
		h := open(t, b, memlog.Options{}, soon)
		h.complete()
		time.Sleep(200 * time.Millisecond)
		for alias, p := range h.problems() {
			if p != nil {
				t.Errorf("%s has a problem: %+v", alias, p)
			}
		}
	})
}

// An operator that does not return from Prepare, or from Commit.
func TestProblemBeforeAndAfter(t *testing.T) {
	t.Parallel()
	for _, method := range []string{"Prepare", "Commit"} {
		hold := make(chan struct{})
		release := sync.OnceFunc(func() { close(hold) })
		defer release()
		b := topology.New("blocked")
		endless(b)
		b.Bolt("sink", func() bolt.Bolt { return &holding{method: method, hold: hold} }).Global("numbers")
		h := open(t, b, memlog.Options{}, soon)
		h.until(method+" is a problem", func() bool {
			p := h.problems()["sink.0"]
			return p != nil && p.Kind == health.Call && strings.Contains(p.Text, method) && time.Since(p.Since) > time.Second
		})
		release()
		h.until("the problem is over", func() bool { return h.problems()["sink.0"] == nil })
		h.stop()
	}
}

// holding is a bolt that does not return from one of its methods.
type holding struct {
	method string
	hold   chan struct{}
}

func (b *holding) wait(method string) error {
	if b.method == method {
		<-b.hold
	}
	return nil
}

func (b *holding) Prepare(bolt.Context) error                               { return b.wait("Prepare") }
func (b *holding) Execute(context.Context, tuple.Tuple, bolt.Emitter) error { return nil }
func (b *holding) Commit() error                                            { return b.wait("Commit") }
func (b *holding) Snapshot() ([]byte, error)                                { return nil, nil }
func (b *holding) Restore([]byte) error                                     { return nil }

// An outage, failures in a row, and a log that takes nothing are problems until they are over.
func TestProblemOfTheOutside(t *testing.T) {
	t.Parallel()
	for kind, err := range map[health.Kind]error{
		health.Outage:   bolt.Outage(errors.New("the table is locked")),
		health.Restarts: errors.New("the table is locked"),
	} {
		var away atomic.Bool
		away.Store(true)
		b, _, _ := chain(0, bolt.Func(pass))
		b.Bolt("outside", func() bolt.Bolt {
			return &failing{prepare: func() error {
				if away.Load() {
					return err
				}
				return nil
			}}
		}).Global("middle")
		h := open(t, b, memlog.Options{}, func(o *executor.Options) {
			soon(o)
			o.Config.Task.Operator.Restart.Attempts = topology.Unlimited
		})
		h.until("it is a problem", func() bool {
			p := h.problems()["outside.0"]
			return p != nil && p.Kind == kind && strings.Contains(p.Text, "the table is locked") &&
				strings.Contains(p.Text, "goes on by itself") == (kind == health.Outage) && time.Since(p.Since) >= time.Second
		})
		away.Store(false)
		h.until("it is over", func() bool { return h.problems()["outside.0"] == nil })
		h.stop()
	}
	var full atomic.Bool
	b, _, _ := chain(0, bolt.Func(pass))
	h := open(t, b, memlog.Options{Fault: func(memlog.Op) memlog.Fault {
		if full.Load() {
			return memlog.Full
		}
		return memlog.None
	}}, soon)
	h.until("they run", func() bool { return h.tasks["middle.0"].Info().Counters.Snapshots > 0 })
	full.Store(true)
	h.until("the log is a problem", func() bool {
		p := h.problems()["middle.0"]
		return p != nil && p.Kind == health.Log
	})
	full.Store(false)
	h.until("it is over", func() bool { return h.problems()["middle.0"] == nil })
}

// A start that hangs in an outage is that outage still, with its cause and its beginning.
func TestProblemOfStartInOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hold := make(chan struct{})
		defer close(hold)
		var starts atomic.Int64
		b := topology.New("blocked")
		endless(b)
		b.Bolt("sink", func() bolt.Bolt {
			return &failing{prepare: func() error {
				if starts.Add(1) > 1 {
					<-hold
				}
				return bolt.Outage(errors.New("the store is silent"))
			}}
		}).Global("numbers")
		h := open(t, b, memlog.Options{}, soon)
		h.until("it starts again", func() bool { return starts.Load() > 1 })
		again := time.Now()
		time.Sleep(2 * time.Second)
		p := h.problems()["sink.0"]
		if p == nil || p.Kind != health.Outage || !strings.Contains(p.Text, "the store is silent") || !strings.Contains(p.Text, "for 2 s") || !p.Since.Before(again) {
			t.Errorf("%+v", p)
		}
	})
}

// failing is a bolt whose Prepare may fail.
type failing struct{ prepare func() error }

func (f *failing) Prepare(bolt.Context) error                               { return f.prepare() }
func (f *failing) Execute(context.Context, tuple.Tuple, bolt.Emitter) error { return nil }

// A killed incarnation stops between two tuples of a frame, not at the frame's end.
func TestKillWithinAFrame(t *testing.T) {
	var made []*counted
	var mu sync.Mutex
	b, _, _ := chain(10_000, func() bolt.Bolt {
		mu.Lock()
		defer mu.Unlock()
		made = append(made, &counted{wait: len(made) < 2})
		return made[len(made)-1]
	})
	h := open(t, b, memlog.Options{}, nil)
	first := func() int64 { // Build has made one, too
		mu.Lock()
		defer mu.Unlock()
		return made[0].executed.Load() + made[1].executed.Load()
	}
	h.until("the first tuple is executed", func() bool { return h.tasks["middle.0"].Calling().Method == "Execute" && first() == 1 })
	h.tasks["middle.0"].Kill()
	h.until("the next incarnation runs", func() bool { return h.tasks["middle.0"].Info().Incarnation > 1 })
	if n := first(); n != 1 {
		t.Errorf("the killed incarnation executed %d tuples, want 1", n)
	}
}

// counted is a bolt that counts, and that waits for the end of its first call's context.
type counted struct {
	wait     bool
	executed atomic.Int64
}

func (c *counted) Execute(ctx context.Context, t tuple.Tuple, out bolt.Emitter) error {
	if c.executed.Add(1) == 1 && c.wait {
		<-ctx.Done()
	}
	return out.Row().Int(t.Int(0)).Emit()
}

// A sink that stalls stops the spout within the bounds of memory, is named, and gets every tuple once when it goes on. Faults, row 25.
func TestSinkStalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const n, window = 400_000, 64 << 10
		hold := make(chan struct{})
		release := sync.OnceFunc(func() { close(hold) })
		defer release()
		got := make(map[int64]int)
		b := topology.New("stalls")
		b.Spout("numbers", spout.Generate(n, func(i int64, out spout.Emitter) error { return out.Row().Int(i).Emit() })).Fields("n")
		b.Bolt("middle", bolt.Func(pass)).Shuffle("numbers").Fields("n")
		b.Bolt("sink", bolt.Func(func(_ context.Context, t tuple.Tuple, _ bolt.Emitter) error {
			<-hold
			got[t.Int(0)]++
			return nil
		})).Global("middle")
		h := open(t, b, memlog.Options{}, func(o *executor.Options) { soon(o); o.Config.Settings.Window = window })
		emitted := func() uint64 { return h.tasks["numbers.0"].Info().Counters.Emitted }
		h.until("the source waits", func() bool { // for good, and not for a task that is slow for a moment
			all := h.problems()
			source, middle, sink := all["numbers.0"], all["middle.0"], all["sink.0"]
			return source != nil && source.WaitsFor != nil && middle != nil && middle.WaitsFor != nil && sink != nil && strings.Contains(sink.Text, "in Execute")
		})
		stopped := emitted()
		for range 100 {
			time.Sleep(5 * time.Millisecond)
			for alias, e := range h.tasks {
				if i := e.Info(); i.Retained > 3*window {
					t.Fatalf("%s retains %d bytes, the window is %d", alias, i.Retained, window)
				}
			}
		}
		if now := emitted(); now != stopped || now == n {
			t.Errorf("the source emits on: %d, then %d of %d", stopped, now, n)
		}
		if p := h.problems()["sink.0"]; p == nil || p.Kind != health.Call || p.WaitsFor != nil {
			t.Errorf("the sink's problem: %+v", p)
		}
		release()
		h.complete()
		if len(got) != n {
			t.Fatalf("the sink has %d tuples, want %d", len(got), n)
		}
		for i, times := range got {
			if times != 1 {
				t.Fatalf("the sink has %d %d times", i, times)
			}
		}
	})
}
