package view

import (
	"time"

	"github.com/askback/askback/internal/cluster"
)

// A List is the cluster: askback list.
type List struct {
	Leader      string       `json:"leader"`
	Epoch       uint64       `json:"epoch"`
	NimbusBuild Build        `json:"nimbus_build,omitzero"` // of the leader
	Topologies  []Summary    `json:"topologies"`
	Supervisors []Supervisor `json:"supervisors"`
	StoreFull   string       `json:"store_full,omitempty"`   // why nothing can be written to the servers' store; left out: it can be
	StoreBehind []string     `json:"store_behind,omitempty"` // NATS servers whose copies are incomplete, in words
	Servers     []Server     `json:"nats_servers,omitempty"` // that hold a part of the store; left out until nimbus has looked
	Expiries    []Expiry     `json:"expiries,omitempty"`     // the nearest first
}

// An Expiry is the end of a certificate or of credentials in a List.
type Expiry struct {
	Kind      string    `json:"kind"` // authority, certificate, credentials, http
	Name      string    `json:"name"` // of the owner
	ExpiresAt time.Time `json:"expires_at"`
}

// A Server is a NATS server of a List.
type Server struct {
	Name    string `json:"name"`
	State   string `json:"state"`        // up, behind, down
	Streams int    `json:"streams"`      // of which it holds a copy
	Leads   int    `json:"led_streams"`  // of these, those that it leads
	Bytes   int64  `json:"stored_bytes"` // of its streams, when its copies are complete
}

// A Summary is one topology of a List.
type Summary struct {
	Name              string           `json:"name"`
	Instance          cluster.Instance `json:"instance"`
	Status            cluster.Status   `json:"status"`
	Reason            string           `json:"reason,omitempty"` // of the status, in words
	SubmittedAt       time.Time        `json:"submitted_at"`
	Workers           int              `json:"workers"`
	Tasks             int              `json:"tasks"`
	HealthyTasks      int              `json:"healthy_tasks"` // that have not failed and have no problem other than a warning, in workers that send heartbeats
	Problems          []Problem        `json:"problems"`      // that follow from no other
	DeadTuples        uint64           `json:"dead_tuples"`   // given to dead letters
	DroppedTuples     uint64           `json:"dropped_tuples"`
	LateTuples        uint64           `json:"late_tuples"`         // came after their window was closed
	DroppedLateTuples uint64           `json:"dropped_late_tuples"` // of late_tuples, those that were dropped; steps read the others
	UnmatchedTuples   uint64           `json:"unmatched_tuples"`    // found no row in an Enrich
	Losses            []OperatorLoss   `json:"losses"`              // of operators that have lost tuples, or had late ones
	Shortage          string           `json:"shortage,omitempty"`  // resources that it lacks, in words
	Failure           *Failure         `json:"failure,omitempty"`   // the error that failed it
	TaskLog           *TaskLog         `json:"task_log,omitempty"`  // left out until nimbus has seen it, and without a log
}

// A Supervisor is one host of a List.
type Supervisor struct {
	Name            string    `json:"name"`
	State           string    `json:"state"`             // up, silent
	Drained         bool      `json:"drained,omitempty"` // it gets no workers: see drain-host
	Slots           int       `json:"slots"`
	UsedSlots       int       `json:"used_slots"`
	CPUPercent      int64     `json:"cpu_percent,omitempty"`  // of one core, for all workers together; left out: no limit
	MemoryBytes     int64     `json:"memory_bytes,omitempty"` // for all workers together; left out: no limit
	Tags            []string  `json:"tags,omitempty"`
	JoinedAt        time.Time `json:"joined_at"`
	Build           Build     `json:"build,omitzero"`
	LastHeartbeatAt time.Time `json:"last_heartbeat_at,omitzero"`
	Processes       []Process `json:"processes"`
}

// A Process is a worker as its supervisor sees it.
type Process struct {
	Instance  cluster.Instance     `json:"instance"`
	Slot      int                  `json:"slot"`
	State     cluster.ProcessState `json:"state"`
	PID       int                  `json:"pid,omitempty"`
	StartedAt time.Time            `json:"started_at,omitzero"`
	Restarts  int                  `json:"restarts"`
	Error     string               `json:"error,omitempty"`  // how it ended last, or why it cannot start
	Limits    string               `json:"limits,omitempty"` // in words
}

// OfList returns the view of a list.
func OfList(l *cluster.ListReply) *List {
	v := &List{Leader: l.Leader, Epoch: l.Epoch, NimbusBuild: Build(l.Build), StoreFull: l.Store.Full, StoreBehind: l.Store.Behind, Topologies: []Summary{}, Supervisors: []Supervisor{}}
	for _, s := range l.Store.Servers {
		v.Servers = append(v.Servers, Server(s))
	}
	for _, e := range l.Expiries {
		v.Expiries = append(v.Expiries, Expiry{Kind: string(e.Kind), Name: e.Name, ExpiresAt: e.At.UTC()})
	}
	for i := range l.Topologies {
		t := &l.Topologies[i]
		s := Summary{
			Name: t.Name, Instance: t.Instance, Status: t.Status, Reason: t.Reason, SubmittedAt: t.Submitted, Workers: t.Workers, Tasks: t.Tasks,
			HealthyTasks: t.Healthy, Problems: each(t.Problems, ofProblem), Losses: each(t.Lost, ofLoss), Shortage: t.Shortage, Failure: ofFailure(t.Failure),
		}
		sum := cluster.SumLost(t.Lost)
		s.DeadTuples, s.DroppedTuples, s.LateTuples, s.DroppedLateTuples = sum.Dead, sum.Dropped, sum.Late, sum.DroppedLate
		s.UnmatchedTuples = sum.Unmatched
		s.TaskLog = ofLog(t.Log)
		v.Topologies = append(v.Topologies, s)
	}
	for i := range l.Hosts {
		h := &l.Hosts[i]
		s := OfHost(&h.Host)
		s.State, s.UsedSlots, s.LastHeartbeatAt = h.State, h.Used, h.LastHeartbeat
		for _, p := range h.Workers {
			s.Processes = append(s.Processes, Process{
				Instance: p.Slot.Instance, Slot: p.Slot.Number, State: p.State, PID: p.PID, StartedAt: p.Started, Restarts: p.Restarts,
				Error: p.Error, Limits: p.Limits,
			})
		}
		v.Supervisors = append(v.Supervisors, *s)
	}
	return v
}

// OfHost returns the view of a supervisor that has joined, and sent no heartbeat.
func OfHost(h *cluster.Host) *Supervisor {
	return &Supervisor{
		Name: h.Name, State: "silent", Slots: h.Slots, CPUPercent: h.CPU, MemoryBytes: h.Memory, Tags: h.Tags, JoinedAt: h.Joined, Build: Build(h.Build),
		Processes: []Process{}, Drained: h.Drained,
	}
}
