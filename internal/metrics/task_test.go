package metrics

import (
	"bytes"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/metrics/metricstest"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/status/health"
	"github.com/askback/askback/msgid"
)

var (
	count0 = msgid.Alias{Operator: "count", Index: 0}
	count1 = msgid.Alias{Operator: "count", Index: 1}
)

// workerOf returns a worker of the topology words in slot 0, whose process reports tasks.
func workerOf(instance string, pid int, placed []msgid.Alias, reported ...status.Task) cluster.WorkerStatus {
	slot := cluster.WorkerSlot{Instance: cluster.Instance("words-" + instance), Supervisor: "host-1"}
	return cluster.WorkerStatus{
		Slot: slot, Tasks: placed, LastHeartbeat: time.Now(), Process: &cluster.Process{Slot: slot, State: cluster.ProcessRunning, PID: pid},
		Heartbeat: &cluster.Heartbeat{Slot: slot, PID: pid, Tasks: reported},
	}
}

// scrapes returns a function that scrapes a supervisor with some workers.
func scrapes(t *testing.T) func(...cluster.WorkerStatus) metricstest.Scrape {
	var workers []cluster.WorkerStatus
	handler := Handler(Supervisor(func() Host { return Host{Workers: workers} }), nil)
	return func(now ...cluster.WorkerStatus) metricstest.Scrape {
		t.Helper()
		workers = now
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, httptest.NewRequest("GET", "/metrics", nil))
		if w.Code != 200 {
			t.Fatalf("status %d: %s", w.Code, w.Body)
		}
		return metricstest.Read(t, bytes.Clone(w.Body.Bytes()))
	}
}

func counters(consumed, dropped uint64, incarnation msgid.Incarnation) status.Task {
	return status.Task{Alias: count0, Incarnation: incarnation, Lost: status.Lost{Dropped: dropped}, Counters: recovery.Counters{Consumed: consumed}}
}

// Counters go on when a worker is restarted, and while a restored task has not repeated all losses.
func TestCountersGoOn(t *testing.T) {
	scrape, placed := scrapes(t), []msgid.Alias{count0}
	for _, c := range []struct {
		what                      string
		worker                    cluster.WorkerStatus
		consumed, dropped, starts float64
	}{
		{"the first process", workerOf("aaaaaaaa", 1, placed, counters(10, 3, 1)), 10, 3, 1},
		{"its task was restored from a snapshot", workerOf("aaaaaaaa", 1, placed, counters(14, 2, 2)), 14, 3, 2},
		{"another process has not begun the task", workerOf("aaaaaaaa", 2, placed, counters(0, 0, 0)), 14, 3, 2},
		{"it has", workerOf("aaaaaaaa", 2, placed, counters(20, 4, 3)), 34, 4, 3},
		{"the topology was submitted anew", workerOf("bbbbbbbb", 3, placed, counters(1, 0, 1)), 1, 0, 1},
	} {
		s := scrape(c.worker)
		consumed, _ := s.Sum("askback_task_consumed_tuples_total")
		dropped, _ := s.Sum("askback_task_dropped_tuples_total")
		starts, _ := s.Sum("askback_task_starts_total")
		if consumed != c.consumed || dropped != c.dropped || starts != c.starts {
			t.Errorf("%s: consumed %v, dropped %v, starts %v; want %+v", c.what, consumed, dropped, starts, c)
		}
	}
}

// A worker is a user's program. Whatever it reports, it adds no series beyond those of its tasks, and hides no other's.
func TestHostileHeartbeat(t *testing.T) {
	foreign := status.Task{Alias: msgid.Alias{Operator: "other"}}
	odd := status.Task{Alias: count0, State: "\"}\nfake 1", Problem: &health.Problem{Kind: "\xff", Since: time.Now()}}
	old := workerOf("aaaaaaaa", 1, nil, foreign) // it still ends, in the slot of the new one
	s := scrapes(t)(old, workerOf("bbbbbbbb", 2, []msgid.Alias{count0, count1}, odd, odd, foreign))
	if _, n := s.Sum("askback_task_consumed_tuples_total"); n != 1 {
		t.Errorf("%d tasks, want 1: %v", n, s)
	}
	if _, n := s.Sum("askback_worker_up"); n != 1 {
		t.Errorf("%d workers, want 1: %v", n, s)
	}
	for _, metric := range []string{"askback_task_state", "askback_task_problem_seconds", "fake"} {
		if _, n := s.Sum(metric); n != 0 {
			t.Errorf("%d series of %s", n, metric)
		}
	}
}

// A supervisor has the figures of the standbys that its workers are to keep, and of no others.
func TestStandbys(t *testing.T) {
	w := workerOf("aaaaaaaa", 1, nil)
	w.Standbys = []msgid.Alias{count0}
	w.Heartbeat.Standbys = []status.Standby{{Alias: count0, Lag: 3 * time.Second}, {Alias: count0}, {Alias: count1, Lag: time.Second}}
	s := scrapes(t)(w)
	for task, want := range map[string]float64{"count.0": 3, "count.1": 0} {
		if got := s[`askback_standby_lag_seconds{operator="count",task="`+task+`",topology="words",worker="host-1/0"}`]; got != want {
			t.Errorf("the lag of %s is %v, want %v", task, got, want)
		}
	}
}
