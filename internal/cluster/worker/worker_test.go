package worker_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/testkit/replaytest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/msgid"
)

// Two workers share a topology, over TCP.
func TestTwoWorkers(t *testing.T) {
	s := newSite(t)
	a := s.start(s.launch(0, "lines", "split.0", "count.1"))
	b := s.start(s.launch(1, "split.1", "count.0", "out"))
	s.done(0, 1)
	heartbeat := s.heartbeat(0)
	if heartbeat.Runtime != cluster.Runtime || heartbeat.PID == 0 || heartbeat.Sent == 0 || heartbeat.Memory < 1<<20 || heartbeat.Revision != 1 || len(heartbeat.Tasks) != 3 {
		t.Errorf("%+v", heartbeat)
	}
	stop := s.order(2)
	stop.Stop = true
	s.send(0, stop)
	if err := a.ends(cluster.ExitDone); err != nil {
		t.Error(err)
	}
	b.stop()
	if err := b.ends(cluster.ExitDone); err != nil {
		t.Error(err)
	}
	if len(s.happened(cluster.TaskRecovered)) > 0 {
		t.Errorf("nothing was lost, and still: %+v", s.events())
	}
}

// A worker is killed, and another one in its place restores its tasks: faults, row 3.
func TestWorkerKilled(t *testing.T) {
	suite.System(t)
	s := newSite(t)
	first := s.startProcess(s.launch(0, "split.0", "count"))
	s.start(s.launch(1, "lines", "split.1", "out"))
	s.under(0, "count.1")
	last := time.Now()
	first.kill()

	l := s.launch(0, "split.0", "count")
	l.Assignment.Lost = &cluster.Loss{Cause: "signal: killed", LastSeen: last, DetectedAt: time.Now()}
	s.startProcess(l)
	s.done(0, 1)
	s.until("all three report it", func() bool { return len(s.happened(cluster.TaskRecovered)) == 3 })
	for _, e := range s.happened(cluster.TaskRecovered) {
		r := e.Recovery
		if r == nil || e.Slot == nil || *e.Slot != l.Slot || r.Cause != "signal: killed" || r.Incarnation != 2 || !exact(r) {
			t.Errorf("%+v: %+v", e, r)
			continue
		}
		if r.Reprocessed != nil {
			t.Errorf("%v has reprocessed %d tuples: the killed process's number is unknown", r.Alias, *r.Reprocessed)
		}
		if r.Start <= 0 || r.Load <= 0 || r.Replay <= 0 || r.Took < r.Start+r.Load+r.Replay-1 {
			t.Errorf("the phases are %+v", r)
		}
	}
	total := uint64(0)
	for _, task := range append(s.heartbeat(0).Tasks, s.heartbeat(1).Tasks...) {
		if task.Alias.Operator == "split" {
			total += task.Consumed
		}
	}
	if want := uint64(s.lines.fix()); total != want+2 {
		t.Errorf("split has consumed %d tuples and marks in all processes, want each of %d once and the end of each task's input", total, want)
	}
	for _, task := range s.heartbeat(1).Tasks {
		if task.Incarnation != 1 || task.Restarts != 0 {
			t.Errorf("it was not killed, and still: %+v", task)
		}
	}
}

// A worker is paused, its tasks are restored elsewhere, and it wakes up: it commits nothing and ends. Faults, row 4.
func TestFenced(t *testing.T) {
	suite.System(t)
	s := newSite(t)
	paused := s.startProcess(s.launch(0, "split.0", "count"))
	s.start(s.launch(1, "lines", "split.1", "out"))
	s.under(0, "count.1")
	paused.signal(syscall.SIGSTOP)
	moved := s.order(2, "lines", "split", "count", "out")
	moved.Lost = &cluster.Loss{Cause: "worker lost", LastSeen: time.Now().Add(-time.Second), DetectedAt: time.Now()}
	s.send(1, moved)
	s.under(1, "count.1")
	paused.signal(syscall.SIGCONT)
	err := paused.Wait()
	if code := paused.ProcessState.ExitCode(); code != cluster.ExitFenced {
		t.Errorf("exit %d, %v\n%s", code, err, paused.out.String())
	}
	s.until("it reports that it was fenced", func() bool { return len(s.happened(cluster.WorkerFenced)) == 1 })
	s.done(1)
	for _, e := range s.happened(cluster.TaskRecovered) {
		if !exact(e.Recovery) || e.Recovery.Detect < 900 {
			t.Errorf("%+v", e.Recovery)
		}
	}
	for _, task := range s.heartbeat(1).Tasks {
		if task.Incarnation > 2 {
			t.Errorf("its fenced incarnation has disturbed %+v", task)
		}
	}
}

// Assignments move tasks from one worker to another and back. A worker that loses a task which runs elsewhere already
// lets it go.
func TestOrders(t *testing.T) {
	s := newSite(t)
	a := s.start(s.launch(0, "lines", "split", "count", "out"))
	s.start(s.launch(1))
	s.under(0, "count.1")

	s.send(1, s.order(2, "count", "split.1")) // they are fenced in slot 0 before it receives the assignment
	s.send(0, s.order(2, "lines", "split.0", "out"))
	s.under(1, "count.1")

	foreign := s.order(9)
	foreign.Instance, foreign.Stop = cluster.NewInstance("words"), true
	old := s.order(1)
	old.Stop = true
	unknown := s.order(3, "lines")
	unknown.Tasks = append(unknown.Tasks, alias("count", 7))
	for _, o := range []cluster.Assignment{foreign, old} {
		s.publish(0, o)
	}
	s.publish(0, unknown)
	s.until("the order for a task that is not there is refused", func() bool { return len(s.happened(cluster.Refused)) == 1 })
	if b := s.heartbeat(0); len(b.Tasks) != 3 || b.Revision != 2 {
		t.Errorf("it follows an assignment that is not its own: %+v", b)
	}

	// A task that leaves before it has recovered reports nothing.
	s.until("the three have recovered", func() bool { return len(s.happened(cluster.TaskRecovered)) >= 3 })
	s.send(1, s.order(4, "count.1"))
	s.send(0, s.order(4, "lines", "split", "count.0", "out"))
	s.done(0, 1)
	select {
	case <-a.done:
		t.Errorf("the worker ended: %v", a.err)
	default:
	}
	var moved []cluster.Event
	s.until("five tasks report that they were moved", func() bool { // count.0, count.1 and split.1, and two of them back
		moved = s.happened(cluster.TaskRecovered)
		return len(moved) >= 5
	})
	for _, e := range moved {
		// Replayed need not equal missed here: sources move as well, while those before them live and answer too, and
		// the new output of a source comes by itself.
		if e.Recovery.Cause != "moved here" {
			t.Errorf("%+v", e.Recovery)
		}
	}
}

// Spouts emit nothing while the topology is inactive.
func TestInactive(t *testing.T) {
	s := newSite(t)
	l := s.launch(0, "lines", "split", "count", "out")
	l.Assignment.Active = false
	s.start(l)
	s.until("all run", func() bool {
		tasks := s.heartbeat(0).Tasks
		return len(tasks) == 6 && !slices.ContainsFunc(tasks, func(t status.Task) bool { return t.State != "running" })
	})
	time.Sleep(100 * time.Millisecond)
	for _, task := range s.heartbeat(0).Tasks {
		if c := task.Counters; c.Emitted+c.Consumed > 0 || task.State != "running" {
			t.Errorf("%+v", task)
		}
	}
	active := s.order(2, "lines", "split", "count", "out")
	s.send(0, active)
	s.until("it emits", func() bool { return s.heartbeat(0).Tasks[0].Counters.Emitted > 0 })
	inactive := active
	inactive.Revision, inactive.Active = 3, false
	s.send(0, inactive)
	s.until("it has followed the order", func() bool { return s.heartbeat(0).Revision == 3 })
	emitted := s.lines.last() // a heartbeat's counters may be older than its revision
	time.Sleep(2 * cluster.HeartbeatEvery)
	const oneCall = 64 // the lines of a Next that has begun already
	if now := s.lines.last(); now > emitted+oneCall {
		t.Errorf("it emits on: %d, then %d", emitted, now)
	}
	active.Revision = 4
	s.send(0, active)
	s.done(0)
}

// The log vanishes while the workers live, and is made again by another: they write it anew and go on. Faults, row 31.
func TestLogVanishes(t *testing.T) {
	s := newSite(t)
	s.start(s.launch(0, "lines", "split.0", "count.1"))
	s.start(s.launch(1, "split.1", "count.0", "out"))
	s.under(1, "count.0")
	check(t, natslog.Delete(context.Background(), s.nc, string(s.subjects), string(s.instance)))
	time.Sleep(300 * time.Millisecond)
	if there, err := natslog.Exists(context.Background(), s.nc, string(s.subjects), string(s.instance)); there || err != nil {
		t.Fatalf("a worker has made the log: %v", err)
	}
	s.makeLog()
	s.done(0, 1)
	if failed := s.happened(cluster.TaskFailed); len(failed) > 0 {
		t.Errorf("%+v", failed)
	}
	for slot := range 2 {
		for _, task := range s.heartbeat(slot).Tasks {
			if task.Incarnation != 1 {
				t.Errorf("%+v", task)
			}
		}
	}
}

// A worker that is started before there is a log waits for it, and receives assignments meanwhile.
func TestLogIsLate(t *testing.T) {
	s := newSite(t)
	check(t, natslog.Delete(context.Background(), s.nc, string(s.subjects), string(s.instance)))
	a := s.start(s.launch(0, "lines", "split", "count", "out"))
	b := s.start(s.launch(1, "out"))
	s.until("both send heartbeats", func() bool { return s.heartbeat(0).PID != 0 && s.heartbeat(1).PID != 0 })
	stop := s.order(2)
	stop.Stop = true
	s.send(1, stop)
	if err := b.ends(cluster.ExitDone); err != nil {
		t.Error(err)
	}
	s.makeLog()
	s.done(0)
	a.stop()
	if err := a.ends(cluster.ExitDone); err != nil {
		t.Error(err)
	}
}

// A task is ended on request as by a crash, once.
func TestCrash(t *testing.T) {
	s := newSite(t)
	slot := s.launch(0).Slot
	s.start(s.launch(0, "lines", "split", "count", "out"))
	s.under(0, "count.1")
	ask := func(operator string, index int) error {
		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		defer cancel()
		_, err := natscluster.Request[struct{}](ctx, s.nc, s.subjects.Worker(slot, cluster.VerbCrash), cluster.TaskRequest{Task: alias(operator, index), Nonce: "once"})
		return err
	}
	for range 3 { // a request is repeated until it is answered
		if err := ask("count", 1); err != nil {
			t.Error(err)
		}
	}
	if err := ask("count", 7); err == nil || !strings.Contains(err.Error(), "count.7") {
		t.Errorf("%v", err)
	}
	s.done(0)
	s.until("it reports it", func() bool { return len(s.happened(cluster.TaskRecovered)) == 1 })
	if e := s.happened(cluster.TaskRecovered)[0]; e.Task != "count.1" || e.Recovery.Detect != 0 || !exact(e.Recovery) {
		t.Errorf("%+v %+v", e, e.Recovery)
	}
}

// exact reports whether a task was resent what it had missed. An ASK is repeated after 250 ms here.
func exact(r *cluster.Recovery) bool {
	return replaytest.Exact(r.Missed, r.Replayed, r.Duplicates, r.Replay >= 250)
}

// A restored source of an inactive or failed topology is not called, so its input is not in doubt.
func TestInactiveSourceIsNotBlamed(t *testing.T) {
	s := newSite(t)
	s.spec.Settings.SnapshotEvery = time.Hour.Milliseconds() // it owes all that it has emitted
	l := s.launch(0, "lines", "split", "count", "out")
	s.start(l)
	task := func(name msgid.Alias) (found status.Task) {
		for _, its := range s.heartbeat(0).Tasks {
			if its.Alias == name {
				found = its
			}
		}
		return found
	}
	lines := alias("lines", 0)
	s.until("split has lines", func() bool { return task(alias("split", 0)).Counters.Consumed > 0 })
	order := s.order(2, "lines", "split", "count", "out")
	order.Active = false
	s.send(0, order)
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	_, err := natscluster.Request[struct{}](ctx, s.nc, s.subjects.Worker(l.Slot, cluster.VerbCrash), cluster.TaskRequest{Task: lines, Nonce: "once"})
	check(t, err)
	s.until("it is restored", func() bool { return task(lines).Incarnation == 2 })
	since := time.Now()
	s.until("it has waited longer than a source may have nothing", func() bool {
		if its := task(lines); its.Problem != nil && strings.Contains(fmt.Sprintf("%+v", *its.Problem), "nothing to read") {
			t.Fatalf("%+v", *its.Problem)
		}
		return time.Since(since) > 4500*time.Millisecond
	})
	order.Revision, order.Active = 3, true
	s.send(0, order)
	s.done(0)
}
