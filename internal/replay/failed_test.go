package replay_test

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback/backtrack"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/checkpoint/memlog"
	"github.com/askback/askback/internal/executor"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/replay"
	"github.com/askback/askback/internal/task"
	"github.com/askback/askback/internal/transport/localchan"
	"github.com/askback/askback/msgid"
)

// A task has failed at a tuple, which it has never recorded as consumed. Its replay goes on behind its record, with what the sources had sent, and comes to that
// tuple again; the other tasks still run.
func TestReplayFailed(t *testing.T) {
	var d diary
	var breaks atomic.Int64
	breaks.Store(10_001)
	plan, merge := merged(t, 50_000, &d, &breaks), msgid.Alias{Operator: "merge"}
	d.begin()
	log, transport := memlog.New(memlog.Options{}), localchan.New(1<<20)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	var group sync.WaitGroup
	defer func() { cancel(); group.Wait(); _ = transport.Close() }()
	failed := make(chan struct{})
	for _, one := range plan.Tasks {
		e := executor.New(executor.Options{
			Config:    task.Config{Plan: plan, Task: one, Strategy: backtrack.New, FrameSize: 200, Settings: recovery.Config{SnapshotEvery: 5}},
			Transport: transport, Log: log,
		})
		group.Go(func() {
			if err := e.Run(ctx); err != nil && one.Alias == merge {
				close(failed)
			}
		})
	}
	select {
	case <-failed:
	case <-ctx.Done():
		t.Fatal("the task has not failed")
	}
	for {
		d.begin()
		r, err := replay.Run(ctx, replay.Config{Plan: plan, Task: merge, Log: log})
		var panicked *bolt.PanicError
		switch {
		case errors.As(err, &panicked):
			if r.Recorded >= r.To {
				t.Errorf("%+v: the tuple was never recorded", r)
			}
			return
		case err != nil && !errors.Is(err, replay.ErrNoRecord):
			t.Fatal(err)
		}
		time.Sleep(5 * time.Millisecond) // the sources have yet to take a snapshot
	}
}
