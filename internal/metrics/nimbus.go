package metrics

import (
	"github.com/nats-io/nats.go"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/status/health"
)

// A Cluster is the state of a nimbus, and of the cluster if it leads.
type Cluster struct {
	Ready    bool
	List     *cluster.ListReply // nil: it does not lead
	NATS     *nats.Conn         // nil: not connected yet
	Expiries []cluster.Expiry
}

// Nimbus returns the metrics of a nimbus. The leading one has those of the topologies; supervisors have those of tasks.
func Nimbus(state func() Cluster) prometheus.Collector {
	return collector{[]describer{processes, connections, expiries, nimbuses, clusters, topologies, taskLogs, backups}, func(to chan<- prometheus.Metric) {
		state().collect(to)
	}}
}

var nimbuses = newSet(nil,
	is("askback_nimbus_leader", "1 while this nimbus leads. Only the leading one has the metrics below.", func(c *Cluster) bool { return c.List != nil }),
)

var clusters = newSet(nil,
	some("askback_cluster_supervisors", "Supervisors that have joined, by state: up or silent.", "state", func(l *cluster.ListReply, emit emit) {
		up := 0
		for i := range l.Hosts {
			if l.Hosts[i].State == hostUp {
				up++
			}
		}
		emit(float64(up), "up")
		emit(float64(len(l.Hosts)-up), "silent")
	}),
	is("askback_cluster_store_full", "1 while the store of the NATS servers takes no writes.", func(l *cluster.ListReply) bool { return l.Store.Full != "" }),
	gauge("askback_cluster_store_servers_behind", "NATS servers whose copies of the store are incomplete.", func(l *cluster.ListReply) int { return len(l.Store.Behind) }),
)

// A topology is a summary, with the number of its workers that run.
type topology struct {
	*cluster.Summary
	running int
}

var topologies = newSet([]string{"topology"},
	some("askback_topology_status",
		"1 for the present status: active, inactive, waiting, killing, completed or failed.", "status",
		func(t topology, emit emit) { emit(1, string(t.Status)) }),
	gauge("askback_topology_workers", "Workers that its tasks and standbys are placed in.", func(t topology) int { return t.Workers }),
	gauge("askback_topology_running_workers", "Workers whose process runs, on supervisors that send heartbeats.", func(t topology) int { return t.running }),
	gauge("askback_topology_tasks", "Tasks of the topology.", func(t topology) int { return t.Tasks }),
	gauge("askback_topology_healthy_tasks", "Tasks that have not failed and have no problem other than a warning of capacity, in workers that send heartbeats.", func(t topology) int { return t.Healthy }),
	gauge("askback_topology_standbys", "Standbys that its program declares.", func(t topology) int { return t.Standbys }),
	gauge("askback_topology_ready_standbys", "Of these, those that can take over.", func(t topology) int { return t.ReadyStandbys }),
	some("askback_topology_problems", "Problems that follow from no other, by kind; 20 of a topology at most are counted.", "kind",
		func(t topology, emit emit) {
			n := map[health.Kind]int{}
			for i := range t.Problems {
				n[t.Problems[i].Kind]++
			}
			for _, kind := range health.Kinds { // zeros too, so that a problem is seen to begin
				emit(float64(n[kind]), string(kind))
			}
		}),
	is("askback_topology_short", "1 while the cluster has no room for all tasks of the topology.", func(t topology) bool { return t.Shortage != "" }),
)

func (c Cluster) collect(to chan<- prometheus.Metric) {
	process{c.Ready, c.NATS}.collect(to)
	expiries.collect(to, c.Expiries)
	nimbuses.collect(to, &c)
	if c.List == nil {
		return
	}
	clusters.collect(to, c.List)
	running := map[cluster.Instance]int{}
	for i := range c.List.Hosts {
		h := &c.List.Hosts[i]
		for j := range h.Workers {
			if w := &h.Workers[j]; h.State == hostUp && w.State == cluster.ProcessRunning {
				running[w.Slot.Instance]++
			}
		}
	}
	for i := range c.List.Topologies {
		t := &c.List.Topologies[i]
		topologies.collect(to, topology{t, running[t.Instance]}, t.Name)
		taskLogs.collect(to, t.Log, t.Name)
		if t.Status != cluster.Completed {
			backups.collect(to, backup{t.Backup, t.Submitted}, t.Name)
		}
	}
}

// hostUp is the state of a supervisor that sends heartbeats, in a cluster.HostSummary.
const hostUp = "up"
