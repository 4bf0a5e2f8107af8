package worker_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/withhold"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/cluster/worker"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// A task that panics at the same tuple twice has FAILED: that is reported with its reason, and takes no other task with it. Faults, row 2.
func TestTaskFailed(t *testing.T) {
	const n = recovery.FirstGrant - 1 // a source sends no more to a task that has consumed nothing
	s := newSite(t)
	good := bolt.NewCollector()
	b := topology.New("failing")
	b.Spout("numbers", spout.Generate(n, func(i int64, out spout.Emitter) error { return out.Row().Int(i).Emit() })).Fields("n")
	b.Bolt("bad", bolt.Func(func(context.Context, tuple.Tuple, bolt.Emitter) error { panic("no") })).Shuffle("numbers")
	b.Bolt("good", good.New).Global("numbers")
	spec, err := worker.Describe(b, "backtrack", recovery.Config{}, 0)
	check(t, err)
	s.spec = spec
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan int)
	go func() {
		exit, _ := worker.Run(ctx, b, encode(t, s.launch(0, "numbers", "bad", "good")))
		ended <- exit
	}()
	s.until("it has FAILED", func() bool {
		tasks := s.heartbeat(0).Tasks
		marked := "panicked: " + withhold.Private("no")
		return len(tasks) == 3 && tasks[1].State == "FAILED" && strings.Contains(tasks[1].Error, marked)
	})
	s.until("the other one has all", func() bool { return good.Len() == n })
	s.until("it is published", func() bool {
		failed := s.happened(cluster.TaskFailed)
		last := ""
		if len(failed) > 0 {
			last = failed[len(failed)-1].Text
		}
		return len(failed) == 2 && strings.HasPrefix(last, "FAILED") && !strings.Contains(last, "\n")
	})
	stop()
	if exit := <-ended; exit != cluster.ExitDone {
		t.Errorf("exit %d", exit)
	}
}

// A tuple that cannot be processed fails its task at once, and the heartbeat names the tuple. Declared losses are counted.
func TestTupleError(t *testing.T) {
	s := newSite(t)
	b := topology.New("failing")
	b.Spout("numbers", spout.Generate(100, func(i int64, out spout.Emitter) error { return out.Row().Int(i).Emit() })).Fields("n")
	b.Bolt("picky", bolt.Func(func(_ context.Context, in tuple.Tuple, _ bolt.Emitter) error {
		if in.Int(0)%10 == 7 {
			return errors.New("seven is forbidden")
		}
		return nil
	})).Shuffle("numbers").Drop()
	b.Bolt("strict", bolt.Func(func(_ context.Context, in tuple.Tuple, _ bolt.Emitter) error {
		if in.Int(0) == 41 {
			return errors.New("a prime too many")
		}
		return nil
	})).Shuffle("numbers")
	spec, err := worker.Describe(b, "backtrack", recovery.Config{}, 0)
	check(t, err)
	s.spec = spec
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	ended := make(chan int)
	go func() {
		exit, _ := worker.Run(ctx, b, encode(t, s.launch(0, "numbers", "picky", "strict")))
		ended <- exit
	}()
	s.until("ten tuples are dropped, and the other task has FAILED", func() bool {
		tasks := s.heartbeat(0).Tasks
		return len(tasks) == 3 && tasks[1].Dropped == 10 && tasks[2].State == status.Failed
	})
	failed := s.heartbeat(0).Tasks[2]
	cause := withhold.Private("a prime too many")
	want := status.Failure{Task: alias("strict", 0), MessageID: "numbers.0>strict.0#42", Cause: cause}
	if f := failed.Failure; f == nil || f.Task != want.Task || f.MessageID != want.MessageID || f.Cause != want.Cause || !strings.Contains(f.Tuple, "41") {
		t.Errorf("the failure is %+v, want %+v with the tuple", f, want)
	}
	if failed.Restarts != 0 || failed.Dead+failed.Dropped != 0 {
		t.Errorf("the failed task was restarted %d times, and lost %d and %d tuples", failed.Restarts, failed.Dead, failed.Dropped)
	}
	s.until("the event names the failure", func() bool {
		events := s.happened(cluster.TaskFailed)
		return len(events) == 1 && events[0].Failure != nil && events[0].Failure.MessageID == want.MessageID
	})
	stop()
	if exit := <-ended; exit != cluster.ExitDone {
		t.Errorf("exit %d", exit)
	}
}

// A worker that is ordered to stop names the task and the call that keep it from ending.
func TestStuck(t *testing.T) {
	s := newSite(t)
	blocked, release := make(chan struct{}), make(chan struct{})
	b := topology.New("stuck")
	b.Spout("numbers", spout.Generate(1, func(i int64, out spout.Emitter) error { return out.Row().Int(i).Emit() })).Fields("n")
	b.Bolt("bad", bolt.Func(func(context.Context, tuple.Tuple, bolt.Emitter) error {
		close(blocked)
		<-release // it does not heed its context
		return nil
	})).Shuffle("numbers")
	spec, err := worker.Describe(b, "backtrack", recovery.Config{}, 0)
	check(t, err)
	s.spec = spec
	launch := s.launch(0, "numbers", "bad")
	launch.StopWait = 300 * time.Millisecond
	ctx, stop := context.WithCancel(t.Context())
	type result struct {
		exit int
		err  error
	}
	ended := make(chan result)
	go func() {
		exit, err := worker.Run(ctx, b, encode(t, launch))
		ended <- result{exit, err}
	}()
	<-blocked
	s.until("the event names the call", func() bool {
		s.publish(0, s.order(2, "numbers")) // the task moves elsewhere
		events := s.happened(cluster.TaskStuck)
		return len(events) > 0 && events[0].Task == "bad.0" && strings.Contains(events[0].Text, `operator "bad", task bad.0 has not returned from Execute`)
	})
	stop()
	got := <-ended
	close(release)
	if got.exit != cluster.ExitError || got.err == nil || !strings.Contains(got.err.Error(), "task bad.0 has not returned from Execute") ||
		!strings.Contains(got.err.Error(), "numbers.0>bad.0#1") {
		t.Errorf("exit %d, %v", got.exit, got.err)
	}
}

// A task that is killed while a call of its operator does not return can only start again in another process: the worker
// ends, and says why. Heartbeats have told the problem before.
func TestKillBlocked(t *testing.T) {
	s := newSite(t)
	blocked, release := make(chan struct{}), make(chan struct{})
	b := topology.New("blocked")
	b.Spout("numbers", spout.Generate(1, func(i int64, out spout.Emitter) error { return out.Row().Int(i).Emit() })).Fields("n")
	b.Bolt("bad", bolt.Func(func(context.Context, tuple.Tuple, bolt.Emitter) error {
		close(blocked)
		<-release // it does not heed its context
		return nil
	})).Shuffle("numbers")
	spec, err := worker.Describe(b, "backtrack", recovery.Config{}, 0)
	check(t, err)
	s.spec = spec
	launch := s.launch(0, "numbers", "bad")
	launch.StopWait = 300 * time.Millisecond
	type result struct {
		exit int
		err  error
	}
	ended := make(chan result, 1)
	go func() {
		exit, err := worker.Run(t.Context(), b, encode(t, launch))
		ended <- result{exit, err}
	}()
	defer close(release)
	<-blocked
	_, err = natscluster.Request[struct{}](t.Context(), s.nc, s.subjects.Worker(launch.Slot, cluster.VerbCrash), cluster.TaskRequest{Task: alias("bad", 0)})
	check(t, err)
	got := <-ended
	if got.exit != cluster.ExitError || got.err == nil || !strings.Contains(got.err.Error(), `killed, operator "bad", task bad.0 has not returned from Execute`) {
		t.Errorf("exit %d, %v", got.exit, got.err)
	}
	s.until("the event says so", func() bool {
		events := s.happened(cluster.TaskStuck)
		return len(events) > 0 && strings.Contains(events[0].Text, "the process ends")
	})
}

// A task without a log has the next incarnation in its next worker, so its targets do not take its new tuples for duplicates.
func TestNextWorkerWithoutLog(t *testing.T) {
	t.Parallel()
	for _, strategy := range []string{"none", "acker"} {
		t.Run(strategy, func(t *testing.T) {
			s := newSite(t)
			var arrived atomic.Int64
			build := func() *topology.Builder {
				b := topology.New("relay")
				b.Spout("numbers", spout.Generate(1<<30, func(i int64, out spout.Emitter) error { return out.Row().Int(i).Emit() }).Rate(500)).Fields("n")
				b.Bolt("middle", bolt.Func(func(_ context.Context, in tuple.Tuple, out bolt.Emitter) error {
					return out.Row().Tuple(in).Emit()
				})).Shuffle("numbers").Fields("n")
				b.Bolt("sink", bolt.Func(func(context.Context, tuple.Tuple, bolt.Emitter) error { arrived.Add(1); return nil })).Global("middle")
				return b
			}
			var err error
			s.spec, err = worker.Describe(build(), strategy, recovery.Config{MessageTimeout: 1000}, 0)
			check(t, err)
			var others []string
			for _, o := range s.spec.Operators {
				if o.Name != "middle" {
					others = append(others, o.Name)
				}
			}
			s.run(build(), s.launch(0, others...))
			for slot := 1; slot <= 2; slot++ {
				before := arrived.Load()
				middle := s.run(build(), s.launch(slot, "middle"))
				s.until("tuples pass", func() bool {
					tasks := s.heartbeat(slot).Tasks
					return arrived.Load() > before+100 && len(tasks) == 1 && tasks[0].Counters.Emitted > 0
				})
				if task := s.heartbeat(slot).Tasks[0]; int(task.Incarnation) != slot {
					t.Errorf("incarnation %d in worker %d", task.Incarnation, slot)
				}
				middle.stop()
				check(t, middle.ends(cluster.ExitDone))
			}
			for _, task := range s.heartbeat(0).Tasks {
				if task.Counters.Duplicates > 0 {
					t.Errorf("%v has dropped %d tuples as duplicates", task.Alias, task.Counters.Duplicates)
				}
			}
		})
	}
}
