package connect_test

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/eventtime"
	"github.com/askback/askback/spout"
)

// A stalling input has one partition without records. Each Read but the first waits for resume.
type stalling struct {
	reads  atomic.Int64
	resume chan struct{}
}

func (*stalling) List(context.Context, connect.Known[connect.Offset]) (connect.Listing[connect.Offset], error) {
	return connect.Listing[connect.Offset]{Partitions: []connect.Partition[connect.Offset]{{Name: "slow"}}}, nil
}

func (s *stalling) Open(context.Context, string, connect.Offset) (connect.Reader[tick, connect.Offset], error) {
	return s, nil
}

func (s *stalling) Read(ctx context.Context, _ *connect.Batch[tick, connect.Offset]) error {
	if s.reads.Add(1) > 1 {
		select {
		case <-s.resume:
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

// An idling task has goroutines and an IdleAfter of one second. It keeps what its source reports.
type idling struct {
	reading.Task
	idle bool
	away error
}

func (*idling) Waker() func()                     { return func() {} }
func (*idling) IdleAfter() time.Duration          { return time.Second }
func (t *idling) Rest(_ time.Duration, idle bool) { t.idle = idle }
func (t *idling) Away(reason error)               { t.away = reason }

// A partition that had caught up, and whose next Read does not return, may have records on their way.
// It holds event time until that Read has ended.
func TestPartitionInAReadIsNotIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in, task := &stalling{resume: make(chan struct{})}, &idling{Task: reading.TaskOf(t.Context())}
		var clocks *eventtime.Clocks
		ctx := reading.WithSteps(reading.WithTask(t.Context(), task), reading.Steps{Assign: func(c *eventtime.Clocks) func() {
			clocks = c
			return func() {}
		}})
		r := connect.NewSource(func(bolt.Task) (connect.Input[tick, connect.Offset], error) { return in, nil }).New()
		if err := r.(spout.Opener).Open(oneTask{}); err != nil {
			t.Fatal(err)
		}
		defer r.(interface{ Close() error }).Close()
		poll := func(d time.Duration) []bool {
			for range d / (10 * time.Millisecond) {
				_ = r.Next(ctx, func(tick) {}) // it is idle
				time.Sleep(10 * time.Millisecond)
				synctest.Wait()
			}
			return []bool{clocks.Holder() == nil, task.idle, task.away != nil}
		}
		if got := poll(20 * time.Second); !slices.Equal(got, []bool{false, false, true}) {
			t.Errorf("within the Read: partition idle, task idle, away: %v", got)
		}
		close(in.resume)
		if got := poll(3 * time.Second); !slices.Equal(got, []bool{true, true, false}) {
			t.Errorf("after the Read: partition idle, task idle, away: %v", got)
		}
	})
}

type oneTask struct{ bolt.Context }

func (oneTask) Task() bolt.Task { return bolt.Task{Parallel: 1} }
