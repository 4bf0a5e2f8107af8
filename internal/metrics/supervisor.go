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
	Ready   bool
	Slots   int
	Workers []cluster.WorkerStatus
	NATS    *nats.Conn // nil: not connected yet
}

// Supervisor returns the metrics of a supervisor and its workers, which have no port of their own.
func Supervisor(state func() Host) prometheus.Collector { return &supervisor{state: state} }

type supervisor struct {
	state func() Host
	tasks taskCollector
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
	ofHeartbeat("askback_worker_last_heartbeat_timestamp_seconds", "When the worker's last heartbeat arrived, in seconds since 1970.",
		func(w *cluster.WorkerStatus) float64 { return timestamp(w.LastHeartbeat) }),
	ofHeartbeat("askback_worker_resident_memory_bytes", "Resident memory of the worker's process.",
		func(w *cluster.WorkerStatus) float64 { return float64(w.Heartbeat.Memory) }),
	ofHeartbeat("askback_worker_other_build", "1 if the worker's program was built with another Askback than its supervisor, as after an upgrade.",
		func(w *cluster.WorkerStatus) float64 {
			if w.Heartbeat.Build.Differs(build.Current()) {
				return 1
			}
			return 0
		}),
	ofProcess("askback_worker_nats_reconnects_total", "Connections of the worker to NATS that broke and were replaced.",
		func(b *cluster.Heartbeat) uint64 { return b.Reconnects }),
	ofProcess("askback_worker_lost_messages_total", "Messages of the worker that were lost on the way. Their tuples are asked for.",
		func(b *cluster.Heartbeat) uint64 { return b.Lost }),
)

// ofHeartbeat returns a gauge that is left out until the worker has sent a heartbeat.
func ofHeartbeat(name, help string, of func(*cluster.WorkerStatus) float64) metric[*cluster.WorkerStatus] {
	return some(name, help, "", func(w *cluster.WorkerStatus, emit emit) {
		if w.Heartbeat != nil {
			emit(of(w))
		}
	})
}

// ofProcess returns a counter of the worker's present process.
func ofProcess(name, help string, of func(*cluster.Heartbeat) uint64) metric[*cluster.WorkerStatus] {
	m := ofHeartbeat(name, help, func(w *cluster.WorkerStatus) float64 { return float64(of(w.Heartbeat)) })
	m.kind = prometheus.CounterValue
	return m
}

// Describe implements prometheus.Collector.
func (s *supervisor) Describe(to chan<- *prometheus.Desc) {
	processes.describe(to)
	connections.describe(to)
	hosts.describe(to)
	workers.describe(to)
	tasks.describe(to)
	standbys.describe(to)
}

// Collect implements prometheus.Collector.
func (s *supervisor) Collect(to chan<- prometheus.Metric) {
	h := s.state()
	process{h.Ready, h.NATS}.collect(to)
	s.collectHost(to, &h)
}

// Dev returns the metrics of a process that is nimbus and supervisor. Its readiness and its connection are those of nimbus.
func Dev(cluster func() Cluster, host func() Host) prometheus.Collector {
	return &dev{nimbus(cluster), supervisor{state: host}}
}

type dev struct {
	nimbus     nimbus
	supervisor supervisor
}

// Describe implements prometheus.Collector, which allows a description twice.
func (d *dev) Describe(to chan<- *prometheus.Desc) {
	d.nimbus.Describe(to)
	d.supervisor.Describe(to)
}

// Collect implements prometheus.Collector.
func (d *dev) Collect(to chan<- prometheus.Metric) {
	d.nimbus.Collect(to)
	h := d.supervisor.state()
	d.supervisor.collectHost(to, &h)
}

func (s *supervisor) collectHost(to chan<- prometheus.Metric, h *Host) {
	hosts.collect(to, h)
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
	s.tasks.collect(to, all)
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
