package metrics

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/nats-io/nats.go"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/askback/askback/internal/base/build"
	"github.com/askback/askback/internal/cluster"
)

// A Host is the state of a supervisor and its workers.
type Host struct {
	Ready    bool
	Slots    int
	Workers  []cluster.WorkerStatus
	NATS     *nats.Conn // nil: not connected yet
	Expiries []cluster.Expiry
}

// Supervisor returns the metrics of a supervisor and its workers, which have no port of their own.
func Supervisor(state func() Host) prometheus.Collector {
	var counts taskCollector
	return collector{[]describer{processes, connections, expiries, hosts, workers, tasks, standbys}, func(to chan<- prometheus.Metric) {
		h := state()
		process{h.Ready, h.NATS}.collect(to)
		expiries.collect(to, h.Expiries)
		h.collect(to, &counts)
	}}
}

var hosts = newSet(nil,
	gauge("askback_supervisor_slots", "Workers that may run here.", func(h *Host) int { return h.Slots }),
	gauge("askback_supervisor_used_slots", "Workers that are to run here.", func(h *Host) int { return len(h.Workers) }),
)

var workers = newSet([]string{"topology", "worker"},
	is("askback_worker_up", "1 while the worker's process runs and has sent a heartbeat.",
		func(w *cluster.WorkerStatus) bool { return w.Process.State == cluster.ProcessRunning }),
	counter("askback_worker_restarts_total", "Processes of the worker that ended and were replaced.",
		func(w *cluster.WorkerStatus) int { return w.Process.Restarts }),
	ofHeartbeat(gauge("askback_worker_last_heartbeat_timestamp_seconds", "When the worker's last heartbeat arrived, in seconds since 1970.",
		func(w *cluster.WorkerStatus) float64 { return timestamp(w.LastHeartbeat) })),
	ofHeartbeat(gauge("askback_worker_resident_memory_bytes", "Resident memory of the worker's process.",
		func(w *cluster.WorkerStatus) float64 { return float64(w.Heartbeat.Memory) })),
	ofHeartbeat(is("askback_worker_other_build", "1 if the worker's program was built with another Askback than its supervisor, as after an upgrade.",
		func(w *cluster.WorkerStatus) bool { return w.Heartbeat.Build.Differs(build.Current()) })),
	ofHeartbeat(counter("askback_worker_nats_reconnects_total", "Connections of the worker to NATS that broke and were replaced.",
		func(w *cluster.WorkerStatus) uint64 { return w.Heartbeat.Reconnects })),
	ofHeartbeat(counter("askback_worker_lost_messages_total", "Messages of the worker that were lost on the way. Their tuples are asked for.",
		func(w *cluster.WorkerStatus) uint64 { return w.Heartbeat.Lost })),
)

// ofHeartbeat leaves a metric out until the worker has sent a heartbeat.
func ofHeartbeat(m metric[*cluster.WorkerStatus]) metric[*cluster.WorkerStatus] {
	of := m.of
	m.of = func(w *cluster.WorkerStatus, emit emit) {
		if w.Heartbeat != nil {
			of(w, emit)
		}
	}
	return m
}

// Dev returns the metrics of a process that is nimbus and supervisor. Its readiness and its connection are those of nimbus.
func Dev(cluster func() Cluster, host func() Host) prometheus.Collector {
	var counts taskCollector
	sets := []describer{processes, connections, expiries, nimbuses, clusters, topologies, taskLogs, backups, hosts, workers, tasks, standbys}
	return collector{sets, func(to chan<- prometheus.Metric) {
		cluster().collect(to)
		host().collect(to, &counts)
	}}
}

func (h Host) collect(to chan<- prometheus.Metric, counts *taskCollector) {
	hosts.collect(to, &h)
	var all []taskProcess
	for _, w := range distinct(h.Workers) {
		p := taskProcess{topology: w.Slot.Instance.Name(), worker: workerName(w.Slot), instance: string(w.Slot.Instance), tasks: w.Tasks}
		if w.Heartbeat != nil {
			p.pid, p.reported = w.Heartbeat.PID, w.Heartbeat.Tasks
			p.collectStandbys(to, w.Standbys, w.Heartbeat.Standbys)
		}
		workers.collect(to, &w, p.topology, p.worker)
		all = append(all, p)
	}
	counts.collect(to, all)
}

// distinct returns one worker for each topology and slot. After a topology was killed and submitted again its old worker may still
// be ending in the slot of the new one; it is to run no tasks.
func distinct(all []cluster.WorkerStatus) []cluster.WorkerStatus {
	name := func(w *cluster.WorkerStatus) string { return w.Slot.Instance.Name() + " " + workerName(w.Slot) }
	slices.SortStableFunc(all, func(a, b cluster.WorkerStatus) int {
		return cmp.Or(cmp.Compare(name(&a), name(&b)), cmp.Compare(len(b.Tasks)+len(b.Standbys), len(a.Tasks)+len(a.Standbys)))
	})
	return slices.CompactFunc(all, func(a, b cluster.WorkerStatus) bool { return name(&a) == name(&b) })
}

func workerName(s cluster.WorkerSlot) string { return fmt.Sprintf("%s/%d", s.Supervisor, s.Number) }
