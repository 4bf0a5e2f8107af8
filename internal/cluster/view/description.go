package view

import (
	"time"

	"github.com/askback/askback/internal/base/build"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/msgid"
)

// A Description is one topology with its workers and tasks: askback describe.
type Description struct {
	Topology    Topology  `json:"topology"`
	TaskLog     *TaskLog  `json:"task_log,omitempty"` // left out until nimbus has seen it, and without a log
	Workers     []Worker  `json:"workers"`
	Tasks       []Task    `json:"tasks"`                 // in the order of the plan
	Problems    []Problem `json:"problems"`              // that follow from no other
	NimbusBuild Build     `json:"nimbus_build,omitzero"` // of the leading nimbus
	Standbys    []Standby `json:"standbys,omitempty"`    // in the order of the plan
}

// A TaskLog is the room that the log of a topology takes in the servers' store.
type TaskLog struct {
	Bytes      int64 `json:"bytes"`
	LimitBytes int64 `json:"limit_bytes,omitempty"` // left out: none
	Full       bool  `json:"full"`                  // less than a tenth is left, or than a snapshot may need
	OneReplica bool  `json:"one_replica,omitempty"` // though a new log would get more
}

// A Worker is one worker of a Description.
type Worker struct {
	Supervisor      string        `json:"supervisor"`
	Slot            int           `json:"slot"`
	State           string        `json:"state"` // running, starting, silent, or the state that its supervisor reports
	PID             int           `json:"pid,omitempty"`
	StartedAt       time.Time     `json:"started_at,omitzero"`
	LastHeartbeatAt time.Time     `json:"last_heartbeat_at,omitzero"`
	MemoryBytes     int64         `json:"memory_bytes,omitempty"`
	SentMessages    uint64        `json:"sent_messages"`
	Restarts        int           `json:"restarts"`
	Adopted         bool          `json:"adopted,omitempty"` // started by an earlier run of its supervisor
	Error           string        `json:"error,omitempty"`
	Limits          string        `json:"limits,omitempty"`
	Build           Build         `json:"build,omitzero"`
	OtherBuild      bool          `json:"other_build,omitempty"`     // its program was built with another Askback than nimbus
	LoginExpiresAt  time.Time     `json:"login_expires_at,omitzero"` // left out in a cluster without credentials
	Tasks           []msgid.Alias `json:"tasks"`
}

// OfDescription returns the view of a description.
func OfDescription(d *cluster.Description) *Description {
	v := &Description{TaskLog: ofLog(d.Log), Topology: *ofRecord(&d.Record, d.Lost, true), Workers: []Worker{}, Tasks: []Task{}, Problems: each(d.Problems, ofProblem), NimbusBuild: Build(d.Build)}
	v.Standbys = Standbys(d)
	tasks := map[msgid.Alias]Task{}
	for i := range d.Workers {
		w := &d.Workers[i]
		v.Workers = append(v.Workers, ofWorker(w, d.Build))
		for _, alias := range w.Tasks {
			tasks[alias] = Task{Task: alias, Supervisor: w.Slot.Supervisor, Slot: w.Slot.Number, State: "unknown", Activity: []Activity{}}
		}
		for _, t := range cluster.Reported(*w) {
			if _, its := tasks[t.Alias]; its {
				tasks[t.Alias] = ofTask(w, t)
			}
		}
	}
	for _, alias := range d.Record.Spec.Tasks() {
		if t, placed := tasks[alias]; placed {
			v.Tasks = append(v.Tasks, t)
		}
	}
	for operator, uses := range Activities(d.Workers) {
		if o := v.Topology.Operator(operator); o != nil {
			o.Activity = ofActivity(uses)
		}
	}
	return v
}

func ofLog(u cluster.LogUse) *TaskLog {
	if u == (cluster.LogUse{}) {
		return nil
	}
	return &TaskLog{Bytes: u.Bytes, LimitBytes: u.Limit, Full: u.Full(), OneReplica: u.Single}
}

func ofWorker(w *cluster.WorkerStatus, nimbus build.Build) Worker {
	v := Worker{Supervisor: w.Slot.Supervisor, Slot: w.Slot.Number, State: w.State, LastHeartbeatAt: w.LastHeartbeat, Tasks: w.Tasks}
	if p := w.Process; p != nil {
		v.PID, v.StartedAt, v.Restarts, v.Adopted, v.Error, v.Limits = p.PID, p.Started, p.Restarts, p.Adopted, p.Error, p.Limits
	}
	if b := w.Heartbeat; b != nil {
		v.PID, v.StartedAt, v.MemoryBytes, v.SentMessages, v.LoginExpiresAt = b.PID, b.Started, b.Memory, b.Sent, b.JWT
		v.Build, v.OtherBuild = Build(b.Build), b.Build.Differs(nimbus)
	}
	return v
}
