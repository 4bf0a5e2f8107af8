package cluster

import (
	"encoding/hex"
	"fmt"
	"strings"
	"time"

	"github.com/askback/askback/internal/base/build"
	"github.com/askback/askback/internal/eventtime"
	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/msgid"
)

// An Artefact is the program of a topology.
type Artefact struct {
	SHA256    string `json:"sha256"` // in hex; it is also the object's name
	Size      int64  `json:"size"`   // bytes
	Signer    string `json:"signer"` // public nkey of the user who submitted it
	Signature []byte `json:"signature"`
	// Proof is the signer's JWT, by which the cluster's account vouches for the key; empty in an open cluster.
	Proof string `json:"proof,omitempty"`
}

// Check returns an error unless the digest and the size are well-formed. It does not verify the signature.
func (a *Artefact) Check() error {
	if sum, err := hex.DecodeString(a.SHA256); err != nil || len(sum) != 32 || strings.ToLower(a.SHA256) != a.SHA256 || a.Size <= 0 {
		return fmt.Errorf("artefact %.80q of %d bytes: want a SHA-256 in lower-case hex, and a size", a.SHA256, a.Size)
	}
	return nil
}

// A Status is the state of a topology.
type Status string

// The statuses.
const (
	Active    Status = "active"
	Inactive  Status = "inactive"  // its spouts emit nothing
	Killing   Status = "killing"   // inactive, and removed at KillAt
	Completed Status = "completed" // all its tasks have come to their end
	Failed    Status = "failed"    // a task cannot go on: see Reason
	Waiting   Status = "waiting"   // for a rebuilt program; never stored, see Record.Shown
)

// Running reports whether a topology of that status has a log. It has workers too, unless it Waits.
func (s Status) Running() bool { return s != Completed }

// A Record holds all decisions about a topology.
type Record struct {
	Instance Instance `json:"instance"`
	Spec     Spec     `json:"spec"`
	Artefact Artefact `json:"artefact"`
	Args     []string `json:"args,omitempty"` // of the program
	Sealed   *Sealed  `json:"sealed,omitempty"`
	// Kept are the job's secrets, unless they are just those of Sealed.
	Kept       *Kept  `json:"kept,omitempty"`
	Durability string `json:"durability"` // natslog.Durability of the servers
	// TaskLogSize is the room that was asked for the topology's log, in bytes; 0 is nimbus's choice.
	TaskLogSize int64           `json:"task_log_size,omitempty"`
	Workers     int             `json:"workers"`         // number requested
	Tags        []string        `json:"tags,omitempty"`  // required of its supervisors
	By          string          `json:"by,omitempty"`    // the submitter
	Last        *Asked          `json:"last,omitempty"`  // the last request that changed the record; nil in an open cluster
	Nonce       string          `json:"nonce,omitempty"` // of the submission: the same request again gets the same answer
	Submitted   time.Time       `json:"submitted"`
	Status      Status          `json:"status"`
	Since       time.Time       `json:"since"` // of the status
	KillAt      time.Time       `json:"kill_at,omitzero"`
	Reason      string          `json:"reason,omitempty"`  // of the status, in words
	Failure     *status.Failure `json:"failure,omitempty"` // the task's error, if a task has failed
	// Revivals counts how often it became active after it had failed. Each has its failed tasks restored.
	Revivals int `json:"revivals,omitempty"`
	// Skips names the tuples that the user has given up, the newest last.
	Skips []string `json:"skips,omitempty"`
	// LostTuples are those that no task counts any more: of operators whose state has not moved to the
	// present instance, and all of a completed topology.
	LostTuples []LostTuples `json:"lost_tuples,omitempty"`
	// Totals are those of a completed topology, in the order of the plan.
	Totals    []OperatorTotals `json:"totals,omitempty"`
	Rebalance bool             `json:"rebalance,omitempty"`
	Placement []Placement      `json:"placement,omitempty"`
	Shortage  string           `json:"shortage,omitempty"` // resources that were requested and are missing
	Level     Level            `json:"level,omitzero"`
	// Move is set while tasks wait for their state to be loaded elsewhere; see Placement.Incoming.
	Move Move `json:"move,omitempty"`
	// Rescaled holds numbers of tasks by step. The plan is that of Override(Parallel).Rescale(Rescaled).
	Rescaled map[string]int `json:"rescaled,omitempty"`
	// Parallel holds the numbers of tasks that differ from the program's own, by operator.
	Parallel map[string]int `json:"parallel,omitempty"`
	From     *Origin        `json:"from,omitempty"`  // its previous instance, until all tasks have snapshots of their own
	Drain    *Drain         `json:"drain,omitempty"` // the topology quiesces, for another program or other rules
	// Job is bolt.Task.Job; "": the instance.
	Job string `json:"job,omitempty"`
	// History is that of its savepoints, if it has begun from one.
	History string `json:"history,omitempty"`
	Backup  Backup `json:"backup,omitzero"`
	// Handover is under way, and Handovers are those that have ended, the newest last.
	Handover  *Handover        `json:"handover,omitempty"`
	Handovers []HandoverResult `json:"handovers,omitempty"`
	// Start is what the instance begins from, until all tasks have snapshots of their own.
	Start *Start `json:"start,omitempty"`
	// Point is the restore point; nil: there is none.
	Point *Point `json:"point,omitempty"`
	// Stopped is set while the topology stays at a savepoint: no timer fires until it is activated.
	Stopped bool `json:"stopped,omitempty"`
	// Parked are operators in trouble, which keep their state and take no input; see lifecycle.State.
	Parked lifecycle.Operators `json:"parked,omitempty"`
	// Previous is the program before the last upgrade, to which a rollback returns.
	Previous *Previous `json:"previous,omitempty"`
	// Written is the version under which the log is written. Zero: Spec.Plan, in the format that has this version.
	Written Version `json:"written,omitzero"`
	// Writer names the program that has written the log, if that was not drained and the record has another one.
	Writer string `json:"writer,omitempty"`
	// Earlier are the instances that the topology was before, the newest last and ten at most: "explain" shows their events, too.
	Earlier []Instance `json:"earlier,omitempty"`
	Epoch   uint64     `json:"epoch"` // of the nimbus that wrote it
}

// Asked is a request that has changed a record.
type Asked struct {
	Verb string    `json:"verb"`
	By   string    `json:"by"` // the user's name, or public key
	At   time.Time `json:"at"`
}

// OperatorTotals count the tuples of all tasks of an operator, each once, and the marks between them: ends of inputs, barriers.
type OperatorTotals struct {
	Operator string `json:"operator"`
	Consumed uint64 `json:"consumed"`
	Emitted  uint64 `json:"emitted"`
	status.Marks
	// Assigned is the event time that a step of the operator assigned, and how late values came; nil if there is none.
	Assigned *eventtime.Assigned `json:"assigned,omitempty"`
}

// JournalOwner returns the name under which the job was first submitted. So a job keeps its journals
// when it goes on from a savepoint under any name, and when it is killed and submitted anew.
func (r *Record) JournalOwner() string {
	if first := Instance(r.Job); first.Check() == nil {
		return first.Name()
	}
	return r.Instance.Name()
}

// WorkerSlot returns the slot of one of the record's workers.
func (r *Record) WorkerSlot(p *Placement) WorkerSlot {
	return WorkerSlot{Instance: r.Instance, Supervisor: p.Supervisor, Number: p.Slot}
}

// Check returns an error unless the record can be that of a topology of that name.
func (r *Record) Check(name string) error {
	if r.Instance.Name() != name || r.Instance.Check() != nil {
		return fmt.Errorf("the record is of instance %.80q", string(r.Instance))
	}
	return nil
}

// A Placement lists the tasks of one worker. A worker that only keeps standbys has none.
type Placement struct {
	Supervisor string        `json:"supervisor"`
	Slot       int           `json:"slot"`
	Tasks      []msgid.Alias `json:"tasks"`
	Lost       *Loss         `json:"lost,omitempty"` // why some of its tasks have left their previous worker
	// Standbys are the tasks on other hosts that it takes over when they are lost.
	Standbys []msgid.Alias `json:"standbys,omitempty"`
	// Incoming are the tasks that it gets at the end of the record's Move. It keeps standbys of them until then.
	Incoming []msgid.Alias `json:"incoming,omitempty"`
}

// A Loss is how the tasks' previous worker was lost.
type Loss struct {
	Cause      string    `json:"cause"`
	LastSeen   time.Time `json:"last_seen"`   // its last sign of life
	DetectedAt time.Time `json:"detected_at"` // when it was declared lost
	// Silent is the worker if nimbus has given it up for its silence. It is neither stored nor sent.
	Silent WorkerSlot `json:"-"`
}

// A Level is how much workers log, until a moment.
type Level struct {
	Name  string    `json:"name"` // debug, info, warn or error
	Until time.Time `json:"until"`
}

// A Host is a supervisor that has joined.
type Host struct {
	Name    string      `json:"name"`
	Slots   int         `json:"slots"`  // numbered from 0
	CPU     int64       `json:"cpu"`    // percent of a core for all workers together; 0 is no limit
	Memory  int64       `json:"memory"` // bytes for all workers together; 0 is no limit
	Tags    []string    `json:"tags,omitempty"`
	Runtime string      `json:"runtime"`
	Build   build.Build `json:"build,omitzero"`
	Joined  time.Time   `json:"joined"`
	// Started is that of its HostHeartbeat: of two live processes of one name, the second is refused.
	Started time.Time `json:"started,omitzero"`
	// Drained is set by nimbus while the host is to have no workers.
	Drained bool `json:"drained,omitempty"`
}

// Bounds of a host.
const (
	maxSlots = 10_000
	maxTags  = 100
)

// Check returns an error that names the rule which an invalid host breaks.
func (h *Host) Check() error {
	if err := CheckName("supervisor", h.Name, msgid.MaxName); err != nil {
		return err
	}
	if h.Slots < 1 || h.Slots > maxSlots || h.CPU < 0 || h.Memory < 0 {
		return fmt.Errorf("supervisor %s has %d slots, %d %% of a core and %d bytes: want 1 to %d slots, and nothing negative",
			h.Name, h.Slots, h.CPU, h.Memory, maxSlots)
	}
	return checkTags(h.Tags)
}

func checkTags(tags []string) error {
	if len(tags) > maxTags {
		return fmt.Errorf("%d tags: want at most %d", len(tags), maxTags)
	}
	for _, tag := range tags {
		if err := CheckName("tag", tag, msgid.MaxName); err != nil {
			return err
		}
	}
	return nil
}
