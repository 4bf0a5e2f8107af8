package cluster

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/msgid"
)

// Verbs that move or read the state of a topology, as those of request.go.
const (
	VerbSteps     = "steps"     // Operate: NameRequest, savepoint.Manifest. Nimbus asks each worker the same, without a request
	VerbState     = "state"     // Operate: StateRequest, inspect.Answer. Nimbus passes it on to the worker of the task
	VerbRollback  = "rollback"  // Operate: RollbackRequest, Record
	VerbSavepoint = "savepoint" // Operate: SavepointRequest, Record
)

// A HandoverKind is what a handover is for.
type HandoverKind string

// The kinds.
const (
	ForSavepoint HandoverKind = "savepoint"
	ForUpgrade   HandoverKind = "upgrade"
	ForRollback  HandoverKind = "rollback"
	ForRescale   HandoverKind = "rescale"
	ForStart     HandoverKind = "start" // of a new topology from a savepoint
)

// A Handover is under way: the tasks of a topology write their state to a savepoint.Store, and those of
// the next instance, if there is one, read it.
type Handover struct {
	Kind  HandoverKind `json:"kind"`
	Nonce string       `json:"nonce"` // of the request
	// ID names the savepoint and its store. Each attempt has another one.
	ID    string    `json:"id"`
	Since time.Time `json:"since"`
	By    string    `json:"by,omitempty"`
	// Doing tells a user which step it is at.
	Doing string `json:"doing,omitempty"`

	Step    HandoverStep `json:"step,omitempty"`
	Attempt int          `json:"attempt,omitempty"` // from 1
	Stop    bool         `json:"stop,omitempty"`    // see SavepointRequest
	Detail  string       `json:"detail,omitempty"`  // for the result
	Next    *Successor   `json:"next,omitempty"`    // nil: there is no next instance
	DryRun  bool         `json:"dry_run,omitempty"` // see RestoreRequest
	// Look is the lifecycle.Look.Sum of the last time that all tasks stood still; 0: they have not yet.
	Look uint64 `json:"look,string,omitempty"`
	// Paused is when the drain of this attempt began, and Pause how long the pauses took that are over.
	Paused time.Time     `json:"paused,omitzero"`
	Pause  time.Duration `json:"pause,omitempty"`
}

// A HandoverStep is how far a handover has come.
type HandoverStep = lifecycle.Phase

// Resuming is the step of a handover in which no state moves: Record.Drain has the next program go
// on from the log.
const Resuming HandoverStep = "resuming"

// Goal returns that of a handover in which the tasks write their state.
func (h *Handover) Goal() lifecycle.Goal {
	if h.Next != nil {
		return lifecycle.ToMove
	}
	return lifecycle.ToSave
}

// Pauses reports whether the topology stands still for the handover, which may be nil.
func (h *Handover) Pauses() bool {
	return h != nil && lifecycle.Load(lifecycle.Persisted{Phase: h.Step, StopAfter: h.Stop}).Pauses()
}

// Export returns what the topology's workers write for the handover, which may be nil.
func (h *Handover) Export() *Export {
	if h == nil || h.Step == lifecycle.Preparing || h.Step == lifecycle.Starting || h.Step == Resuming || h.Step == Restoring {
		return nil
	}
	cut := h.Step == lifecycle.Cutting || h.Step == lifecycle.Storing
	return &Export{ID: h.ID, Cut: cut, NoSamples: h.Kind == ForScrub}
}

// A Successor is what a topology becomes in a handover.
type Successor struct {
	Deploy
	Parallel map[string]int    `json:"parallel,omitempty"`
	Rescaled map[string]int    `json:"rescaled,omitempty"`
	Choices  savepoint.Choices `json:"choices,omitzero"`

	// Of this attempt.
	Instance    Instance          `json:"instance,omitempty"`
	Placement   []Placement       `json:"placement,omitempty"`
	Incarnation msgid.Incarnation `json:"incarnation,omitempty"` // see Start
}

// Successor returns the record that the topology would have if its handover were done, but on probation; nil if the next
// instance has no workers. Supervisors run it beside the record itself.
func (r *Record) Successor() *Record {
	h := r.Handover
	if h == nil || h.Next == nil || len(h.Next.Placement) == 0 {
		return nil
	}
	n := h.Next
	s := &Record{
		Instance: n.Instance, Job: cmp.Or(r.Job, string(r.Instance)), Parallel: n.Parallel, Rescaled: n.Rescaled, Placement: n.Placement,
		Spec: n.Spec, Artefact: n.Artefact, Args: n.Args, Sealed: n.Sealed, Kept: n.Kept, By: n.By, Nonce: n.Nonce,
		Start: &Start{ID: h.ID, Choices: n.Choices, Incarnation: n.Incarnation, Tasks: len(r.Spec.Tasks()), Written: h.Step != lifecycle.Writing, Probation: true},

		Durability: r.Durability, TaskLogSize: r.TaskLogSize, Workers: r.Workers, Tags: r.Tags, Last: r.Last, Submitted: r.Submitted,
		Status: r.Status, Since: r.Since, Stopped: r.Stopped, Revivals: r.Revivals, Level: r.Level, Epoch: r.Epoch,
		History: r.History, Backup: r.Backup,
	}
	if h.Is(ForRestore) && r.Point != nil {
		r.fromPoint(s)
	} else if s.Start.Flush = r.Parked != ""; s.Status == Failed {
		s.Status, s.Since, s.Stopped = Active, h.Since, false
	}
	if len(n.Spec.Versions) > 0 {
		s.Written = n.Spec.Versions[0]
	}
	return s
}

// A Start is the savepoint that the tasks of an instance begin from.
type Start struct {
	ID      string            `json:"id"` // "": savepoint.Empty
	Choices savepoint.Choices `json:"choices,omitzero"`
	// Incarnation is the highest of the tasks that write it, and Tasks their number; 0: it is complete already.
	Incarnation msgid.Incarnation `json:"incarnation,omitempty"`
	Tasks       int               `json:"tasks,omitempty"`
	Written     bool              `json:"written,omitempty"`   // all is stored that could be written ahead
	Probation   bool              `json:"probation,omitempty"` // see lifecycle.Orders
	// Flush is that of lifecycle.State, and Look that of its drain.
	Flush bool   `json:"flush,omitempty"`
	Look  uint64 `json:"look,string,omitempty"`
}

// An Export orders a worker's tasks to write a savepoint.
type Export struct {
	ID  string `json:"id"`
	Cut bool   `json:"cut,omitempty"` // the topology stands still, or did: they write the rest
	// NoSamples is that of executor.Export.
	NoSamples bool `json:"no_samples,omitempty"`
}

// An ExportStatus is how far all tasks of a worker have come with an Export.
type ExportStatus struct {
	ID     string `json:"id"`
	Ahead  bool   `json:"ahead,omitempty"`  // see executor.Export
	Taken  bool   `json:"taken,omitempty"`  // likewise
	Stored bool   `json:"stored,omitempty"` // all of it is in the store
	// Blocks counts what they have stored, except while they only revise it.
	Blocks uint64 `json:"blocks,omitempty"`
	Bytes  int64  `json:"bytes,omitempty"` // of those blocks
	// Error is why they cannot complete it. With Broken, another attempt may succeed.
	Error  string `json:"error,omitempty"`
	Broken bool   `json:"broken,omitempty"`
	Full   bool   `json:"full,omitempty"` // the Error is that the store has no room
}

// An ImportStatus is how far the tasks of a worker on probation have come with their Start.
type ImportStatus struct {
	Changes string `json:"changes,omitempty"` // what becomes of the state, in one line; "": not known yet
	Refused string `json:"refused,omitempty"` // why the program cannot take the state: no task is started
	Loaded  bool   `json:"loaded,omitempty"`  // they have read what was written ahead
	Blocks  uint64 `json:"blocks,omitempty"`  // grows while they read that, and once Loaded while they read anything
	// Findings tell which input is lost and which output comes again, in a restore.
	Findings []string `json:"findings,omitempty"`
}

// A HandoverResult is how a handover has ended.
type HandoverResult struct {
	Kind  HandoverKind `json:"kind"`
	Nonce string       `json:"nonce"`
	ID    string       `json:"id"`
	At    time.Time    `json:"at"`
	By    string       `json:"by,omitempty"`
	// Failed is why the topology goes on as it was; "" if the handover is done.
	Failed string `json:"failed,omitempty"`
	// Unconfirmed is set for a savepoint that is stored, until its EndSavepointRequest.
	Unconfirmed bool `json:"unconfirmed,omitempty"`
	// Program is the SHA-256 of the program that runs, or was to run, and Detail says what has changed,
	// or where a savepoint was to be written.
	Program string `json:"program,omitempty"`
	Detail  string `json:"detail,omitempty"`
	// Findings are those of the ImportStatus of all workers. Only the last restore has them.
	Findings []string `json:"findings,omitempty"`
	// Parked are the operators whose input the savepoint holds.
	Parked lifecycle.Operators `json:"parked,omitempty"`
	// Pause is how long the topology has read no input.
	Pause time.Duration `json:"pause,omitempty"`
	// Replaced is the instance whose state has moved on. All its workers had followed Revision of the record.
	Replaced Instance `json:"replaced,omitempty"`
	Revision uint64   `json:"revision,omitempty"`
}

// Handed returns the result of the handover that a request has begun; nil if it has none yet.
func (r *Record) Handed(nonce string) *HandoverResult {
	for i := range r.Handovers {
		if r.Handovers[i].Nonce == nonce {
			return &r.Handovers[i]
		}
	}
	return nil
}

// A RollbackRequest asks that a topology's state move to the program that it had before its last upgrade.
type RollbackRequest struct {
	Name    string            `json:"name"`
	Choices savepoint.Choices `json:"choices,omitzero"`
	Nonce   string            `json:"nonce"`
}

// A SavepointRequest asks that a topology's tasks write their state. The store is there to be read when
// the record has a HandoverResult. An EndSavepointRequest follows.
type SavepointRequest struct {
	Name string `json:"name"`
	// Stop leaves the topology stopped at the savepoint: it reads nothing and fires no timer until it is activated.
	Stop  bool          `json:"stop,omitempty"`
	Dest  string        `json:"dest,omitempty"` // for HandoverResult.Detail
	Nonce string        `json:"nonce"`
	Every time.Duration `json:"every,omitempty"` // of the schedule that asks
}

// A StateRequest asks a task of a topology about its state.
type StateRequest struct {
	Name     string          `json:"name"`
	Task     msgid.Alias     `json:"task"`
	Question json.RawMessage `json:"question"` // an inspect.Question, which only the worker reads
}

// A Previous is the program that a topology had before an upgrade.
type Previous struct {
	Deploy
	Parallel map[string]int `json:"parallel,omitempty"` // that its Spec is for
	Rescaled map[string]int `json:"rescaled,omitempty"` // likewise
	// Rename undoes the renames of the upgrade, as savepoint.Choices.Rename.
	Rename map[string]string `json:"rename,omitempty"`
}

// maxJob bounds the name of a job in bytes.
const maxJob = 256

// checkState returns an error unless it is clear what state a submission goes on with.
func (q *SubmitRequest) checkState() error {
	switch {
	case q.Upgrade && !q.Resume:
		return errors.New("an upgrade resumes a topology: the request must say both")
	case q.Choices.Restore && !q.Upgrade, q.DryRun && !q.Choices.Restore:
		return errors.New("a dry run is a restore, and a restore is an upgrade: the request must say so")
	case q.From == nil:
		return nil
	case q.Resume:
		return errors.New("a topology goes on from its own state, or begins from a savepoint: leave out --from or --resume")
	case q.From.Job == "" || len(q.From.Job) > maxJob:
		return fmt.Errorf("the savepoint is of job %.80q: want a name of 1 to %d bytes", q.From.Job, maxJob)
	}
	return CheckName("savepoint", q.From.ID, msgid.MaxName)
}
