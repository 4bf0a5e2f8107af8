package executor_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/checkpoint/memlog"
	"github.com/askback/askback/internal/executor"
	"github.com/askback/askback/internal/status/activity"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// spends waits until a task has spent some more time with an activity, and nearly all of it.
func (h *house) spends(task string, k activity.Kind, of string) {
	h.t.Helper()
	before := h.uses(task)
	h.until(task+" is "+string(k)+" "+of, func() bool {
		now := h.uses(task)
		var all time.Duration
		for use, spent := range now {
			all += spent - before[use]
		}
		spent := now[activity.Use{Kind: k, Of: of}] - before[activity.Use{Kind: k, Of: of}]
		if all > 200*time.Millisecond && spent < all*9/10 {
			before = now // it was on its way there
		}
		return spent > 100*time.Millisecond && spent >= all*9/10
	})
}

// uses returns the time that a task has spent with each activity.
func (h *house) uses(task string) map[activity.Use]time.Duration {
	all := map[activity.Use]time.Duration{}
	for _, u := range h.tasks[task].Info().Activity {
		all[activity.Use{Kind: u.Kind, Of: u.Of}] = u.Time
	}
	return all
}

// A task that cannot go on is waiting for what holds it back, and no other is.
func TestActivity(t *testing.T) {
	hold := make(chan struct{})
	release := sync.OnceFunc(func() { close(hold) })
	defer release()
	var ended atomic.Bool
	b := topology.New("activity")
	b.Spout("numbers", spout.Generate(0, func(i int64, out spout.Emitter) error {
		if ended.Load() {
			return spout.ErrIdle
		}
		return out.Row().Int(i).Emit()
	})).Fields("n")
	b.Bolt("middle", bolt.Func(pass)).Shuffle("numbers").Fields("n")
	b.Bolt("sink", bolt.Func(func(context.Context, tuple.Tuple, bolt.Emitter) error { <-hold; return nil })).Global("middle")
	h := open(t, b, memlog.Options{}, func(o *executor.Options) { o.Config.Settings.Window = 64 << 10 })
	h.spends("sink.0", activity.Busy, "")
	h.spends("middle.0", activity.Credit, "sink")
	h.spends("numbers.0", activity.Credit, "middle")
	ended.Store(true)
	release()
	for _, task := range []string{"numbers.0", "middle.0", "sink.0"} {
		h.spends(task, activity.Idle, "")
	}
}

// While a log does not take determinants, the task that has recorded them waits for it, and its sources for the task.
func TestActivityLog(t *testing.T) {
	var full atomic.Bool
	b := topology.New("activity")
	endless(b)
	b.Bolt("stamp", func() bolt.Bolt { return &stamp{} }).Shuffle("numbers").Fields("n")
	b.Bolt("sink", bolt.Func(func(context.Context, tuple.Tuple, bolt.Emitter) error { return nil })).Global("stamp")
	h := open(t, b, memlog.Options{Fault: func(op memlog.Op) memlog.Fault {
		if full.Load() && op.Alias.Operator == "stamp" {
			return memlog.Full
		}
		return memlog.None
	}}, func(o *executor.Options) { o.Config.Settings.Window = 64 << 10 })
	h.until("it runs", func() bool { return h.tasks["sink.0"].Info().Counters.Consumed > 0 })
	full.Store(true)
	h.spends("stamp.0", activity.Log, "")
	h.spends("numbers.0", activity.Credit, "stamp")
	full.Store(false)
	h.until("it goes on", func() bool { return h.tasks["stamp.0"].Problem() == nil })
}

// stamp is a bolt whose output depends on the clock, so that it waits for the log.
type stamp struct{ ctx bolt.Context }

func (s *stamp) Prepare(ctx bolt.Context) error { s.ctx = ctx; return nil }
func (s *stamp) Execute(_ context.Context, _ tuple.Tuple, out bolt.Emitter) error {
	return out.Row().Int(s.ctx.Now().UnixNano()).Emit()
}

// A task is restoring from its loss until it has caught up: also while it starts, and while it waits for its sources.
func TestActivityRestoring(t *testing.T) {
	hold := make(chan struct{})
	release := sync.OnceFunc(func() { close(hold) })
	defer release()
	var second atomic.Bool
	b, _, _ := chain(0, func() bolt.Bolt {
		return &failing{prepare: func() error {
			if second.Load() {
				<-hold
			}
			return nil
		}}
	})
	h := open(t, b, memlog.Options{}, nil)
	h.until("it runs", func() bool { return h.tasks["middle.0"].Info().Counters.Snapshots > 0 })
	second.Store(true)
	h.tasks["middle.0"].Kill()
	h.spends("middle.0", activity.Restoring, "")
	release()
	h.until("it has caught up", func() bool { return h.tasks["middle.0"].Info().Recoveries.Count == 1 })
}
