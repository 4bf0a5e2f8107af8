package executor_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/checkpoint/memlog"
	"github.com/askback/askback/internal/executor"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/recovery/barrier"
	"github.com/askback/askback/internal/recovery/strategies"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/task"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// heldNumbers emits 0 to 2999, but the last thousand only once all is set: after its end there would be no rollback.
func heldNumbers(all *atomic.Bool) spout.Source {
	return spout.Generate(3000, func(i int64, out spout.Emitter) error {
		if i == 2000 && !all.Load() {
			return spout.ErrIdle
		}
		return out.Row().Int(i).Emit()
	})
}

// A task that is rolled back has not failed: it starts again at once, as often as it takes, and names the task that caused
// the rollback.
func TestRollback(t *testing.T) {
	s, err := strategies.Named("barrier")
	if err != nil {
		t.Fatal(err)
	}
	var all atomic.Bool
	b, sink := topology.New("chain"), bolt.NewCollector()
	b.Spout("numbers", heldNumbers(&all)).Fields("n")
	b.Bolt("middle", bolt.Func(pass)).Shuffle("numbers").Fields("n")
	b.Bolt("sink", sink.New).Global("middle")
	plan, err := b.BuildWith(s.Extension, s.Described())
	if err != nil {
		t.Fatal(err)
	}
	h := openPlan(t, plan, memlog.Options{}, func(o *executor.Options) {
		attempts(o, 1)
		o.Config.Strategy, o.Base = s.New, s.Base
	})
	const killed = "middle.0"
	for n := range 6 {
		h.until("all tasks run", func() bool {
			for _, k := range h.tasks {
				if st := k.Info().State; st == status.Restoring || st == status.Restarting || st == status.Starting {
					return false
				}
			}
			sink := h.tasks["sink.0"].Info() // when it has received a tuple all have joined
			return sink.Restarts >= n && sink.Counters.Consumed > 0
		})
		if !h.tasks[killed].Kill() {
			t.Fatalf("kill %d: no incarnation to kill", n)
		}
	}
	all.Store(true)
	h.complete()
	has(t, sink, 3000)
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.failures) > 0 {
		t.Errorf("a rollback counts as a failure: %v", h.failures)
	}
	back := 0
	for _, r := range h.recoveries {
		if r.RolledBack() {
			back++
			if !strings.Contains(r.Cause.Error(), killed) {
				t.Errorf("the cause does not name %s: %v", killed, r.Cause)
			}
		}
	}
	if back == 0 {
		t.Error("no recovery reports a rollback")
	}
}

// A task that has missed the newest decision has not failed if it finds it on reading again. If it does not, the
// coordinator's log has lost it, and restarts must come to an end.
func TestDecisionMissed(t *testing.T) {
	for name, lost := range map[string]bool{"read too early": false, "lost": true} {
		t.Run(name, func(t *testing.T) {
			s, err := strategies.Named("barrier")
			if err != nil {
				t.Fatal(err)
			}
			var all atomic.Bool
			b, sink := topology.New("chain"), bolt.NewCollector()
			b.Spout("numbers", heldNumbers(&all)).Fields("n")
			b.Bolt("sink", sink.New).Global("numbers")
			plan, err := b.BuildWith(s.Extension, s.Described())
			if err != nil {
				t.Fatal(err)
			}
			log := &lateLog{}
			h := openPlan(t, plan, memlog.Options{}, func(o *executor.Options) {
				attempts(o, 1)
				o.Config.Strategy, o.Base = s.New, s.Base
				if o.Config.Task.Alias.Operator == "sink" {
					log.Log, o.Log = o.Log, log
				}
			})
			h.until("a checkpoint is decided", func() bool {
				return task.Outdated(t.Context(), h.log, msgid.Alias{Operator: "sink"}, s.Base, &checkpoint.History{}, checkpoint.Options{})
			})
			if log.misses.Store(1); lost {
				log.misses.Store(1 << 30)
			}
			h.tasks["sink.0"].Kill()
			if lost {
				var stale *recovery.RollbackError
				if err := h.fails(); !errors.As(err, &stale) || !stale.Stale {
					t.Errorf("error %v, want that of an old checkpoint", err)
				}
				return
			}
			h.until("the sink has begun again twice", func() bool { return h.tasks["sink.0"].Info().Restarts >= 2 })
			all.Store(true)
			h.complete()
			has(t, sink, 3000)
		})
	}
}

// A lateLog does not show the coordinator's log to its next readers. It purges nothing, so a task can begin anew.
type lateLog struct {
	checkpoint.Log
	misses atomic.Int64
}

func (l *lateLog) Last(ctx context.Context, alias msgid.Alias) (checkpoint.Entry, error) {
	if alias.Operator == barrier.Operator && l.misses.Add(-1) >= 0 {
		return checkpoint.Entry{}, checkpoint.ErrGone
	}
	return l.Log.Last(ctx, alias)
}

func (*lateLog) Purge(context.Context, msgid.Alias, checkpoint.Pos) error { return nil }

// A task without its snapshot of the decided checkpoint must not begin anew, as if there were no decision.
func TestOpenWithoutSnapshot(t *testing.T) {
	ctx, log := context.Background(), memlog.New(memlog.Options{})
	base := &recovery.Base{
		Coordinator: barrier.Operator,
		Accepts:     func(decision, snapshot []byte) bool { return string(decision) == string(snapshot) },
	}
	counts := msgid.Alias{Operator: "count"}
	if _, h, err := task.Open(ctx, log, counts, base, checkpoint.Options{}); err != nil || len(h.Chain) != 0 {
		t.Fatalf("no checkpoint is decided: %v, %v", h, err)
	}
	w, _, err := checkpoint.Open(ctx, log, msgid.Alias{Operator: base.Coordinator}, checkpoint.Options{})
	if err != nil {
		t.Fatal(err)
	}
	up := w.Begin([][]byte{{0}, {1}, []byte("7")}, true) // the core's part is empty, the machine's is 7
	for done := false; !done && err == nil; {
		done, err = up.Step(ctx)
	}
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err = task.Open(ctx, log, counts, base, checkpoint.Options{}); !errors.Is(err, checkpoint.ErrDamaged) || !strings.Contains(err.Error(), "count.0") {
		t.Errorf("want an error that names the task: %v", err)
	}
}

// A decision that was read too early is read again when the task could not be opened or restored from it.
func TestDecisionReadTooEarly(t *testing.T) {
	ctx, log := context.Background(), &hookedLog{Log: memlog.New(memlog.Options{})}
	base := &recovery.Base{
		Coordinator: barrier.Operator,
		Accepts:     func(decision, snapshot []byte) bool { return string(decision) == string(snapshot) },
	}
	boss, counts := msgid.Alias{Operator: base.Coordinator}, msgid.Alias{Operator: "count"}
	put := func(alias msgid.Alias, machine string) {
		t.Helper()
		w, _, err := checkpoint.Open(ctx, log.Log, alias, checkpoint.Options{})
		if err != nil {
			t.Fatal(err)
		}
		up := w.Begin([][]byte{{0}, {1}, []byte(machine)}, true)
		for done := false; !done && err == nil; {
			done, err = up.Step(ctx)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	put(boss, "7")
	put(counts, "8") // 7 is purged already
	log.read = func(alias msgid.Alias) {
		if alias == counts {
			log.read = nil
			put(boss, "8")
		}
	}
	_, h, err := task.Open(ctx, log, counts, base, checkpoint.Options{})
	if err != nil || len(h.Chain) != 1 {
		t.Fatalf("the decision has changed meanwhile: %v, %v", h, err)
	}
	if task.Outdated(ctx, log, counts, base, h, checkpoint.Options{}) {
		t.Error("the newest decision is out of date")
	}
	put(boss, "9")
	if !task.Outdated(ctx, log, counts, base, h, checkpoint.Options{}) {
		t.Error("a decision that has changed since is not out of date")
	}
}

// A hookedLog calls read before it reads.
type hookedLog struct {
	checkpoint.Log
	read func(msgid.Alias)
}

func (l *hookedLog) Last(ctx context.Context, alias msgid.Alias) (checkpoint.Entry, error) {
	if l.read != nil {
		l.read(alias)
	}
	return l.Log.Last(ctx, alias)
}

// An operator that cannot be restored from a checkpoint that does not count any more is restored from the next one, even if
// its error is permanent.
func TestRestoreOfAnOldCheckpoint(t *testing.T) {
	s, err := strategies.Named("backtrack")
	if err != nil {
		t.Fatal(err)
	}
	var restores atomic.Int64
	var old atomic.Bool
	b := topology.New("t")
	b.Spout("numbers", spout.Generate(1000, func(i int64, out spout.Emitter) error {
		if i == 500 && restores.Load() < 2 {
			return spout.ErrIdle
		}
		return out.Row().Int(i).Emit()
	})).Fields("n")
	b.Bolt("sink", func() bolt.Bolt { return &restored{restores: &restores, old: &old} }).Global("numbers")
	plan, err := b.BuildWith(s.Extension, s.Described())
	if err != nil {
		t.Fatal(err)
	}
	var h *house
	base := &recovery.Base{Coordinator: "boss", Accepts: func([]byte, []byte) bool {
		return !old.Load() || h.tasks["sink.0"].Info().Restarts > 1 // until the sink has been restarted for it; other tasks ask too
	}}
	h = openPlan(t, plan, memlog.Options{}, func(o *executor.Options) {
		attempts(o, 1)
		o.Config.Strategy, o.Base = s.New, base
	})
	h.until("the sink has a snapshot", func() bool { return h.tasks["sink.0"].Info().HasSnapshot })
	h.tasks["sink.0"].Kill()
	h.complete()
	if n := restores.Load(); n < 2 {
		t.Errorf("it was restored %d times", n)
	}
}

// restored fails for good when it is restored for the first time, and the checkpoint is old by then.
type restored struct {
	restores *atomic.Int64
	old      *atomic.Bool
}

func (*restored) Execute(context.Context, tuple.Tuple, bolt.Emitter) error { return nil }
func (*restored) Snapshot() ([]byte, error)                                { return nil, nil }

func (r *restored) Restore([]byte) error {
	if r.restores.Add(1) == 1 {
		r.old.Store(true)
		return bolt.Permanent(errors.New("it is gone"))
	}
	return nil
}

// A snapshot of a checkpoint that is not committed does not count: after a rollback the task needs
// the savepoint that it has begun from, which is deleted once all tasks have a snapshot.
func TestTentativeSnapshotDoesNotCount(t *testing.T) {
	s := must.Get(strategies.Named("barrier"))
	var all atomic.Bool
	hold, release := context.WithCancel(t.Context())
	defer release()
	b := topology.New("t")
	b.Spout("numbers", heldNumbers(&all)).Fields("n")
	b.Bolt("sink", func() bolt.Bolt { return slowSnapshot{hold.Done()} }).Global("numbers")
	h := openPlan(t, must.Get(b.BuildWith(s.Extension, s.Described())), memlog.Options{}, func(o *executor.Options) {
		o.Config.Strategy, o.Base = s.New, s.Base
	})
	source := h.tasks["numbers.0"]
	h.until("the source has stored a snapshot", func() bool { return source.Info().Counters.Snapshots > 0 })
	if source.Info().HasSnapshot {
		t.Error("the source's snapshot counts, though the sink has none of that checkpoint")
	}
	release()
	h.until("the snapshot counts", func() bool { return source.Info().HasSnapshot })
	all.Store(true)
	h.complete()
}

// A slowSnapshot takes none until its channel is closed.
type slowSnapshot struct{ until <-chan struct{} }

func (slowSnapshot) Execute(context.Context, tuple.Tuple, bolt.Emitter) error { return nil }
func (s slowSnapshot) Snapshot() ([]byte, error)                              { <-s.until; return nil, nil }
func (slowSnapshot) Restore([]byte) error                                     { return nil }
