package metrics

import (
	"cmp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/status/activity"
	"github.com/askback/askback/internal/status/health"
	"github.com/askback/askback/internal/status/refusals"
	"github.com/askback/askback/msgid"
)

// tasks are the metrics of a task. Tuples are counted with the marks between them: ends of inputs, barriers.
var tasks = newSet([]string{"topology", "operator", "task", "worker"},
	counter("askback_task_consumed_tuples_total", "Tuples consumed, repeated ones included.",
		func(t *status.Task) uint64 { return t.Counters.Consumed }),
	counter("askback_task_emitted_tuples_total", "Tuples emitted, repeated ones included.",
		func(t *status.Task) uint64 { return t.Counters.Emitted }),
	counter("askback_task_consumed_marks_total", "Of the tuples consumed, the watermarks, ends of inputs and other marks.",
		func(t *status.Task) uint64 { return t.ProcessConsumedMarks }),
	counter("askback_task_emitted_marks_total", "Of the tuples emitted, the watermarks, ends of inputs and other marks.",
		func(t *status.Task) uint64 { return t.ProcessEmittedMarks }),
	counter("askback_task_dead_tuples_total", "Tuples given to dead letters, as the program declares, each once.",
		func(t *status.Task) uint64 { return t.Dead }),
	counter("askback_task_dropped_tuples_total", "Tuples dropped, as the program declares, each once.",
		func(t *status.Task) uint64 { return t.Dropped }),
	counter("askback_task_late_tuples_total", "Tuples that came after their window was closed, each once.",
		func(t *status.Task) uint64 { return t.Late }),
	counter("askback_task_dropped_late_tuples_total", "Late tuples that were dropped, as the program declares, each once. Steps read the other late ones.",
		func(t *status.Task) uint64 { return t.DroppedLate }),
	counter("askback_task_unmatched_tuples_total", "Tuples that found no row in an Enrich, each once.",
		func(t *status.Task) uint64 { return t.Unmatched }),
	counter("askback_task_lost_tuples_total", "Tuples given up on the way, by a strategy that does.",
		func(t *status.Task) uint64 { return t.Counters.Lost }),
	counter("askback_task_missed_tuples_total", "Tuples that the task has asked its sources for.",
		func(t *status.Task) uint64 { return t.Counters.Missed }),
	counter("askback_task_replayed_tuples_total", "Tuples received again because they were asked for.",
		func(t *status.Task) uint64 { return t.Counters.Replayed }),
	counter("askback_task_resent_tuples_total", "Tuples sent again to tasks that asked for them.",
		func(t *status.Task) uint64 { return t.Counters.Resent }),
	counter("askback_task_duplicate_tuples_total", "Tuples received again and dropped before the operator saw them.",
		func(t *status.Task) uint64 { return t.Counters.Duplicates }),
	metric[*status.Task]{
		name: "askback_task_refused_requests_total", label: "reason", kind: prometheus.CounterValue,
		help: "Requests that a webhook has refused, by reason: unauthorized, malformed, too_large, unavailable, anonymous, stray, tls. Left out for other tasks.",
		of: func(t *status.Task, emit emit) {
			for reason, n := range t.ProcessRefusedRequests {
				emit(float64(n), reason)
			}
		},
	},
	counter("askback_task_asks_total", "ASK signals sent.",
		func(t *status.Task) uint64 { return t.Counters.Asks }),
	counter("askback_task_snapshots_total", "Snapshots that became durable.",
		func(t *status.Task) uint64 { return t.Counters.Snapshots }),
	counter("askback_task_snapshot_bytes_total", "Size of these snapshots.",
		func(t *status.Task) uint64 { return t.Snapshots.Bytes }),
	counter("askback_task_snapshot_seconds_total", "Time from the freeze of their state until they were durable.",
		func(t *status.Task) float64 { return t.Snapshots.Took.Seconds() }),
	metric[*status.Task]{
		name: "askback_task_log_append_seconds", help: "How long appends of determinants to the task log took. Output waits for them.",
		latency: func(t *status.Task) *activity.Latency { return &t.Appends },
	},
	counter("askback_task_starts_total", "Incarnations of the task in all processes: each one after the first is a recovery.",
		func(t *status.Task) msgid.Incarnation { return t.Incarnation }),
	counter("askback_task_recoveries_total", "Recoveries that are over: the restored task has caught up.",
		func(t *status.Task) uint64 { return t.Recoveries.Count }),
	counter("askback_task_promotions_total", "Of the recoveries, those in which a standby has taken over.",
		func(t *status.Task) uint64 { return t.Recoveries.Promotions }),
	metric[*status.Task]{
		name: "askback_task_recovery_seconds_total", help: "Time that recoveries took, by phase: detect the loss, start, load the log, replay.", label: "phase", kind: prometheus.CounterValue,
		of: func(t *status.Task, emit emit) {
			r := &t.Recoveries
			emit(r.Detect.Seconds(), "detect")
			emit(r.Start.Seconds(), "start")
			emit(r.Load.Seconds(), "load")
			emit(r.Replay.Seconds(), "replay")
		},
	},
	metric[*status.Task]{
		name: "askback_task_seconds_total", help: "What the task did with its time, by activity: " + activities() + ".", label: "activity", kind: prometheus.CounterValue,
		of: func(t *status.Task, emit emit) {
			for _, u := range t.Activity {
				emit(u.Time.Seconds(), string(u.Kind))
			}
		},
	},
	optional("askback_task_last_snapshot_timestamp_seconds", "When the last snapshot became durable, in seconds since 1970; left out until the first one.",
		func(t *status.Task) (float64, bool) { return timestamp(t.Snapshot), !t.Snapshot.IsZero() }),
	some("askback_task_event_time_timestamp_seconds", "How far event time has come, in seconds since 1970; left out before the first watermark and after the last.", "",
		func(t *status.Task, emit emit) {
			if t.EventTime != nil && t.EventTime.Now.Known() {
				emit(timestamp(t.EventTime.Now.Time()))
			}
		}),
	some("askback_task_state", "1 for the present state: starting, running, restoring, finishing, complete, restarting or failed.", "state",
		func(t *status.Task, emit emit) {
			for _, s := range status.States { // a heartbeat could invent more
				if s.Lower() == t.State.Lower() {
					emit(1, s.Lower())
				}
			}
		}),
	some("askback_task_problem_seconds", "For how long a problem has kept the task from its work, or a warning (memory, room, refused) has lasted; left out if there is none.", "kind",
		func(t *status.Task, emit emit) {
			if p := t.Problem; p != nil && slices.Contains(health.Kinds, p.Kind) {
				emit(time.Since(p.Since).Seconds(), string(p.Kind))
			}
		}),
	is("askback_task_blocked", "1 while a channel of the task has no credit, since its target does not keep up.",
		func(t *status.Task) bool { return t.Blocked != "" }),
	is("askback_task_log_failing", "1 while the task log rejects appends.",
		func(t *status.Task) bool { return t.LogError != "" }),
	gauge("askback_task_retained_bytes", "Bytes kept for resending, until the snapshots of the targets cover them.",
		func(t *status.Task) int { return t.Retained }),
	gauge("askback_task_queued_bytes", "Bytes received and not consumed.",
		func(t *status.Task) int { return t.Queued }),
	gauge("askback_task_open_windows", "Windows that have yet to be closed, one for each key; of overlapping windows their common parts.",
		func(t *status.Task) int { return t.OpenWindows }),
	gauge("askback_task_state_keys", "Entries of keyed state at the last snapshot.",
		func(t *status.Task) int { return t.StateKeys }),
	gauge("askback_task_state_bytes", "Memory that they take.",
		func(t *status.Task) int { return t.StateBytes }),
	gauge("askback_task_state_stored_bytes", "Size of the files in the task log that a restore reads; 0 while the state fits into its snapshots.",
		func(t *status.Task) int64 { return t.StateStoredBytes }),
	is("askback_task_state_on_disk", "1 if its keyed state is on disk.",
		func(t *status.Task) bool { return t.StateOnDisk }),
	metric[*status.Task]{
		name: "askback_task_source_records_total", kind: prometheus.CounterValue,
		help: "Records that a source has read, repeated ones included; left out until the first one.",
		of: func(t *status.Task, emit emit) {
			if t.ProcessReadRecords > 0 {
				emit(float64(t.ProcessReadRecords))
			}
		},
	},
	optional("askback_task_source_done", "How much of its input a spout has emitted, in its own unit; left out for bolts.",
		func(t *status.Task) (int64, bool) { return t.Done, t.Done > 0 || t.Total > 0 }),
	some("askback_task_source_lag", "How far a spout is behind what has been written to an input without an end, in its own unit, such as messages; left out if it does not know.", "",
		func(t *status.Task, emit emit) {
			if t.Lag != nil {
				emit(float64(*t.Lag))
			}
		}),
	optional("askback_task_source_size", "The input of a spout that knows its end, in its own unit.",
		func(t *status.Task) (int64, bool) { return t.Total, t.Total > 0 }),
)

// byKind adds up the time of each kind of activity, and leaves out kinds that do not exist.
func byKind(uses []activity.Use) []activity.Use {
	all := make([]activity.Use, len(activity.Kinds))
	for i, kind := range activity.Kinds {
		all[i].Kind = kind
	}
	for _, u := range uses {
		if i := slices.Index(activity.Kinds, u.Kind); i >= 0 {
			all[i].Time += u.Time
		}
	}
	return all
}

// activities lists the values of the label activity.
func activities() string {
	names := make([]string, len(activity.Kinds))
	for i, k := range activity.Kinds {
		names[i] = string(k)
	}
	return strings.Join(names, ", ")
}

// A taskCollector translates the tasks of processes. A worker that is restarted counts from zero, and a restored task reports fewer dead,
// dropped and late tuples until it has repeated them. The collector adds up and keeps the highest, so that no counter goes back. Prometheus
// would take that for a new beginning, and miss or repeat counts.
type taskCollector struct {
	mu    sync.Mutex
	known map[taskKey]*counted
}

type taskKey struct {
	instance, worker string
	task             msgid.Alias
}

// addProcess adds the counts that begin anew with each process.
func addProcess(t, earlier *status.Task) {
	t.AddCounts(earlier)
	t.Recoveries.Add(earlier.Recoveries)
	t.Appends.Add(earlier.Appends)
	t.Activity = activity.Sum(t.Activity, earlier.Activity)
	if t.ProcessRefusedRequests != nil || earlier.ProcessRefusedRequests != nil {
		sums := map[string]uint64{}
		for _, r := range refusals.Reasons { // a heartbeat could invent more
			sums[string(r)] = t.ProcessRefusedRequests[string(r)] + earlier.ProcessRefusedRequests[string(r)]
		}
		t.ProcessRefusedRequests = sums
	}
}

// counted is what was counted of a task at the last scrape.
type counted struct {
	pid    int
	before status.Task // its counts are those of the processes before this one
	last   status.Task // as it was scraped, with those counts
}

// A taskProcess is a process with tasks.
type taskProcess struct {
	topology, worker string
	instance         string // of the topology
	pid              int
	tasks            []msgid.Alias // that it is to run
	reported         []status.Task // by the process
}

// collect sends the metrics of all tasks, and forgets those that are not among them any more. What a worker reports is written by a
// user's program: only the tasks that it is to run are taken, each once.
func (c *taskCollector) collect(to chan<- prometheus.Metric, all []taskProcess) {
	c.mu.Lock()
	defer c.mu.Unlock()
	known := map[taskKey]*counted{}
	for i := range all {
		p := &all[i]
		reported := make(map[msgid.Alias]*status.Task, len(p.reported))
		for i := range p.reported {
			reported[p.reported[i].Alias] = &p.reported[i]
		}
		for _, alias := range p.tasks {
			key := taskKey{p.instance, p.worker, alias}
			was := cmp.Or(c.known[key], &counted{})
			known[key] = was
			if t := reported[alias]; t != nil {
				sum := was.add(p.pid, *t)
				tasks.collect(to, &sum, p.topology, alias.Operator, alias.String(), p.worker)
			}
		}
	}
	c.known = known
}

// add returns the task with the counts of earlier processes.
func (c *counted) add(pid int, t status.Task) status.Task {
	if pid != c.pid {
		c.pid, c.before = pid, c.last
	}
	t.Activity = byKind(t.Activity)
	addProcess(&t, &c.before)
	t.Lost.Raise(c.last.Lost)
	if t.Incarnation == 0 { // the new process has not begun it yet
		t.Incarnation = c.last.Incarnation
	}
	c.last = t
	return t
}
