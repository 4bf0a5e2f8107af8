package view

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/internal/base/build"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/status/activity"
	"github.com/askback/askback/internal/status/health"
	"github.com/askback/askback/msgid"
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
}

// A Build identifies the Askback in a program.
type Build struct {
	Version string `json:"version"`          // of the module; "unknown" if the program does not know it
	Commit  string `json:"commit,omitempty"` // its first 12 digits; left out if the program does not know it
	Go      string `json:"go_version"`
}

func (b Build) String() string { return build.Build(b).String() }

// A Version is a program of Askback: askback version.
type Version struct {
	Build    Build  `json:"build"`
	Runtime  string `json:"runtime"`  // version of the messages of a cluster: programs whose runtime differs refuse each other
	Format   int    `json:"format"`   // of stored data: the program writes this one, and reads all up to it
	Platform string `json:"platform"` // operating system and processor
}

// A Profile is a file that can be read by go tool pprof: askback profile.
type Profile struct {
	File       string `json:"file"`
	Kind       string `json:"kind"` // cpu, heap, goroutine
	SizeBytes  int    `json:"size_bytes"`
	Supervisor string `json:"supervisor,omitempty"` // of the worker; left out with --http
	Slot       *int   `json:"slot,omitempty"`
}

// A Replay is a file with which the topology's program executes a task again: askback replay.
type Replay struct {
	File      string   `json:"file"`
	Task      string   `json:"task"`
	Tasks     int      `json:"tasks"` // whose logs it has
	SizeBytes int64    `json:"size_bytes"`
	Args      []string `json:"args"` // for the program that was submitted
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
	HealthyTasks      int              `json:"healthy_tasks"` // that have not failed and have no problem, in workers that send heartbeats
	Problems          []Problem        `json:"problems"`      // that follow from no other
	DeadTuples        uint64           `json:"dead_tuples"`   // given to dead letters
	DroppedTuples     uint64           `json:"dropped_tuples"`
	LateTuples        uint64           `json:"late_tuples"`         // came after their window was closed
	DroppedLateTuples uint64           `json:"dropped_late_tuples"` // of late_tuples, those that were dropped; steps read the others
	Losses            []OperatorLoss   `json:"losses"`              // of operators that have lost tuples, or had late ones
	Shortage          string           `json:"shortage,omitempty"`  // resources that it lacks, in words
	Failure           *Failure         `json:"failure,omitempty"`   // the error that failed it
	TaskLog           *TaskLog         `json:"task_log,omitempty"`  // left out until nimbus has seen it, and without a log
}

// A Problem keeps a task, or all tasks of a worker, from their work.
type Problem struct {
	Kind     health.Kind  `json:"kind"`             // call, outage, restarts, log, credit, retention, order, input, exits, silent
	Task     *msgid.Alias `json:"task,omitempty"`   // left out: the whole worker
	Worker   string       `json:"worker,omitempty"` // "supervisor/slot"; left out: one task
	Since    time.Time    `json:"since_at,omitzero"`
	Text     string       `json:"text"`
	WaitsFor *msgid.Alias `json:"waits_for,omitempty"` // the task at the other end of the channel that the task waits for
}

// A Supervisor is one host of a List.
type Supervisor struct {
	Name            string    `json:"name"`
	State           string    `json:"state"` // up, silent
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

// A Failure is the error with which a task has failed for good.
type Failure struct {
	Operator  string      `json:"operator"`
	Step      string      `json:"step,omitempty"` // of a fused operator
	Task      msgid.Alias `json:"task"`
	MessageID string      `json:"message_id,omitempty"` // left out if no tuple is at fault
	Tuple     string      `json:"tuple,omitempty"`      // its fields, shortened
	Cause     string      `json:"cause"`
}

// A Topology is the decisions about one topology: the answer to kill, activate, rebalance and other commands.
type Topology struct {
	Name              string           `json:"name"`
	Instance          cluster.Instance `json:"instance"`
	Status            cluster.Status   `json:"status"`
	StatusChangedAt   time.Time        `json:"status_changed_at"`
	Reason            string           `json:"reason,omitempty"`
	Failure           *Failure         `json:"failure,omitempty"`
	SubmittedAt       time.Time        `json:"submitted_at"`
	SubmittedBy       string           `json:"submitted_by,omitempty"`
	LastRequest       *Request         `json:"last_request,omitempty"` // the last one that changed it; left out in a cluster without credentials
	KillAt            time.Time        `json:"kill_at,omitzero"`
	Plan              string           `json:"plan"`
	Strategy          string           `json:"strategy"`
	Durability        string           `json:"durability"`
	Program           Program          `json:"program"`
	Workers           int              `json:"workers"` // number requested
	Tags              []string         `json:"tags,omitempty"`
	Shortage          string           `json:"shortage,omitempty"`
	DeadTuples        *uint64          `json:"dead_tuples,omitempty"` // left out where it is not known: describe has it
	DroppedTuples     *uint64          `json:"dropped_tuples,omitempty"`
	LateTuples        *uint64          `json:"late_tuples,omitempty"`
	DroppedLateTuples *uint64          `json:"dropped_late_tuples,omitempty"`
	Operators         []Operator       `json:"operators"`
	Edges             []Edge           `json:"edges"`
	Placement         []Placement      `json:"placement"`
	LogLevel          *LogLevel        `json:"log_level,omitempty"` // left out: info
	Rescale           *Rescale         `json:"rescale,omitempty"`   // other numbers of tasks, as soon as it has quiesced
	Drain             *Drain           `json:"drain,omitempty"`     // a deploy is under way: its spouts read nothing new
}

// A Request is what a user has asked for.
type Request struct {
	Verb string    `json:"verb"` // kill, activate, deactivate, rebalance, log-level
	By   string    `json:"by"`   // name of the user, or public key
	At   time.Time `json:"at"`
}

// A Program is the executable of a topology.
type Program struct {
	SHA256    string   `json:"sha256"`
	SizeBytes int64    `json:"size_bytes"`
	Args      []string `json:"args,omitempty"`
	Secrets   []string `json:"secrets,omitempty"` // names only
}

// An Operator is one operator of a topology.
type Operator struct {
	Name              string  `json:"name"`
	Kind              string  `json:"kind"` // spout, bolt, system
	Tasks             int     `json:"tasks"`
	CPUPercent        int64   `json:"cpu_percent,omitempty"`  // of one core, for each task
	MemoryBytes       int64   `json:"memory_bytes,omitempty"` // for each task
	DeadTuples        *uint64 `json:"dead_tuples,omitempty"`  // left out where it is not known: describe has it
	DroppedTuples     *uint64 `json:"dropped_tuples,omitempty"`
	LateTuples        *uint64 `json:"late_tuples,omitempty"`
	DroppedLateTuples *uint64 `json:"dropped_late_tuples,omitempty"`
	// Tuples and marks of all its tasks in all processes, each once; left out until the topology is complete.
	ConsumedTuples *uint64    `json:"consumed_tuples,omitempty"`
	EmittedTuples  *uint64    `json:"emitted_tuples,omitempty"`
	Activity       []Activity `json:"activity,omitempty"` // what its tasks do with their time, the largest share first; left out where it is not known: describe has it
}

// An Edge is one subscription.
type Edge struct {
	From     string `json:"from"`
	Stream   string `json:"stream,omitempty"` // left out: the default stream
	To       string `json:"to"`
	Grouping string `json:"grouping"`
}

// A Placement is the tasks of one worker.
type Placement struct {
	Supervisor string        `json:"supervisor"`
	Slot       int           `json:"slot"`
	Tasks      []msgid.Alias `json:"tasks"`
}

// A LogLevel is how much workers log, until a moment.
type LogLevel struct {
	Name   string    `json:"name"`
	EndsAt time.Time `json:"ends_at"`
}

// A Rescale is a change of numbers of tasks that is under way.
type Rescale struct {
	Instance cluster.Instance `json:"instance"`
	BeganAt  time.Time        `json:"began_at"`
	Tasks    map[string]int   `json:"tasks"` // by operator
}

// A Drain is under way, before a program takes over or until all of its tasks have begun.
type Drain struct {
	BeganAt    time.Time `json:"began_at"`
	NextSHA256 string    `json:"next_sha256,omitempty"` // of the program that waits; left out: it has taken over
}

// A Description is one topology with its workers and tasks: askback describe.
type Description struct {
	Topology    Topology  `json:"topology"`
	TaskLog     *TaskLog  `json:"task_log,omitempty"` // left out until nimbus has seen it, and without a log
	Workers     []Worker  `json:"workers"`
	Tasks       []Task    `json:"tasks"`                 // in the order of the plan
	Problems    []Problem `json:"problems"`              // that follow from no other
	NimbusBuild Build     `json:"nimbus_build,omitzero"` // of the leading nimbus
}

// A TaskLog is the room that the log of a topology takes in the servers' store.
type TaskLog struct {
	Bytes      int64 `json:"bytes"`
	LimitBytes int64 `json:"limit_bytes,omitempty"` // left out: none
	Full       bool  `json:"full"`                  // less than a tenth is left, or than a snapshot may need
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

// A Task is one task of a Description. Consumed, emitted, dead, dropped and late tuples are those of all its incarnations in all processes,
// each tuple once, and with the marks between them: ends of inputs, barriers. The fields that begin with process_ count what the present process has done, also repeatedly.
type Task struct {
	Task              msgid.Alias       `json:"task"`
	Supervisor        string            `json:"supervisor"`
	Slot              int               `json:"slot"`
	State             string            `json:"state"` // starting, running, restoring, finishing, complete, restarting, failed; unknown before the first heartbeat
	Incarnation       msgid.Incarnation `json:"incarnation"`
	Restarts          int               `json:"restarts"`
	Consumed          uint64            `json:"consumed_tuples"`
	Emitted           uint64            `json:"emitted_tuples"`
	DeadTuples        uint64            `json:"dead_tuples"`
	DroppedTuples     uint64            `json:"dropped_tuples"`
	LateTuples        uint64            `json:"late_tuples"`
	DroppedLateTuples uint64            `json:"dropped_late_tuples"`
	RetainedBytes     int               `json:"retained_bytes"` // kept for resending
	QueuedBytes       int               `json:"queued_bytes"`   // received and not consumed
	OpenWindows       int               `json:"open_windows"`   // one for each key; of overlapping windows their common parts
	StateKeys         int               `json:"state_keys"`     // entries of keyed state at its last snapshot
	StateBytes        int               `json:"state_bytes"`    // and the memory that they take
	ProcessConsumed   uint64            `json:"process_consumed_tuples"`
	ProcessEmitted    uint64            `json:"process_emitted_tuples"`
	ProcessMissed     uint64            `json:"process_missed_tuples"`    // asked for
	ProcessReplayed   uint64            `json:"process_replayed_tuples"`  // received again
	ProcessDuplicates uint64            `json:"process_duplicate_tuples"` // dropped
	ProcessSnapshots  uint64            `json:"process_snapshots"`
	Activity          []Activity        `json:"activity"`                  // what it does with its time in the present process, the largest share first
	Done              int64             `json:"done,omitempty"`            // a spout's progress, in its own unit
	Total             int64             `json:"total,omitempty"`           // a spout's input, in the same unit
	Lag               *int64            `json:"lag,omitempty"`             // how far a spout is behind the present end of an input that has none, in the same unit
	BlockedChannel    string            `json:"blocked_channel,omitempty"` // the channel without credit
	Error             string            `json:"error,omitempty"`           // its last failure
	CheckpointError   string            `json:"checkpoint_error,omitempty"`
	Failure           *Failure          `json:"failure,omitempty"`
	Problem           *Problem          `json:"problem,omitempty"` // that keeps it from its work
}

// Events are the events of a topology, or of the cluster, oldest first: askback explain.
type Events struct {
	Topology          string         `json:"topology,omitempty"` // left out: the cluster
	DeadTuples        uint64         `json:"dead_tuples"`
	DroppedTuples     uint64         `json:"dropped_tuples"`
	LateTuples        uint64         `json:"late_tuples"`
	DroppedLateTuples uint64         `json:"dropped_late_tuples"`
	Losses            []OperatorLoss `json:"losses"` // of operators that have lost tuples, or had late ones
	Failure           *Failure       `json:"failure,omitempty"`
	Events            []Event        `json:"events"`
}

// An OperatorLoss counts the tuples that one operator has lost, as its program declares, and those that came late, which are lost only if they were
// dropped.
type OperatorLoss struct {
	Operator          string `json:"operator"`
	DeadTuples        uint64 `json:"dead_tuples"`
	DroppedTuples     uint64 `json:"dropped_tuples"`
	LateTuples        uint64 `json:"late_tuples"`
	DroppedLateTuples uint64 `json:"dropped_late_tuples"`
}

// An Event is one thing that happened. With --follow each is a line of its own.
type Event struct {
	At         time.Time         `json:"at"`
	Kind       cluster.EventKind `json:"kind"`
	Instance   cluster.Instance  `json:"instance,omitempty"`
	Supervisor string            `json:"supervisor,omitempty"`
	Slot       *int              `json:"slot,omitempty"`
	Task       string            `json:"task,omitempty"`
	By         string            `json:"by,omitempty"` // the user whose request it was
	Text       string            `json:"text"`
	Recovery   *Recovery         `json:"recovery,omitempty"`
	Failure    *Failure          `json:"failure,omitempty"`
}

// A Recovery describes how a task was restored. The four phases follow one another, and add up to TotalSeconds.
type Recovery struct {
	Task          msgid.Alias       `json:"task"`
	Incarnation   msgid.Incarnation `json:"incarnation"`
	Cause         string            `json:"cause"`
	Asked         []string          `json:"asked"`                // message-id sets, one for each channel
	AskedMore     bool              `json:"asked_more,omitempty"` // asked is cut short
	Missed        uint64            `json:"missed"`
	Replayed      uint64            `json:"replayed"`
	Reprocessed   *uint64           `json:"reprocessed,omitempty"` // left out: unknown, since the lost incarnation was in another process
	Duplicates    uint64            `json:"duplicates"`
	DetectSeconds float64           `json:"detect_seconds"` // from the last sign of life until the loss was detected
	StartSeconds  float64           `json:"start_seconds"`  // until the task was started again
	LoadSeconds   float64           `json:"load_seconds"`   // until its log was read
	ReplaySeconds float64           `json:"replay_seconds"` // until it had caught up
	TotalSeconds  float64           `json:"total_seconds"`
}

// Programs are the programs in the object store: askback programs.
type Programs struct {
	Programs []StoredProgram `json:"programs"` // the oldest first
}

// A StoredProgram is one program of Programs.
type StoredProgram struct {
	SHA256     string    `json:"sha256"`
	SizeBytes  int64     `json:"size_bytes"`
	UploadedAt time.Time `json:"uploaded_at"`
	UploadedBy string    `json:"uploaded_by,omitempty"` // left out in a cluster without credentials
	Topologies []string  `json:"topologies"`            // that have it, or are about to
	Removed    bool      `json:"removed"`               // by this command
}

// OfPrograms returns the view of programs.
func OfPrograms(r *cluster.ProgramsReply) *Programs {
	v := &Programs{Programs: []StoredProgram{}}
	for _, p := range r.Programs {
		s := StoredProgram{SHA256: p.SHA256, SizeBytes: p.Size, UploadedAt: p.Uploaded, UploadedBy: p.By, Topologies: p.Topologies, Removed: p.Removed}
		if s.Topologies == nil {
			s.Topologies = []string{}
		}
		v.Programs = append(v.Programs, s)
	}
	return v
}

// OfList returns the view of a list.
func OfList(l *cluster.ListReply) *List {
	v := &List{Leader: l.Leader, Epoch: l.Epoch, NimbusBuild: Build(l.Build), StoreFull: l.Store.Full, StoreBehind: l.Store.Behind, Topologies: []Summary{}, Supervisors: []Supervisor{}}
	for i := range l.Topologies {
		t := &l.Topologies[i]
		s := Summary{
			Name: t.Name, Instance: t.Instance, Status: t.Status, Reason: t.Reason, SubmittedAt: t.Submitted, Workers: t.Workers, Tasks: t.Tasks,
			HealthyTasks: t.Healthy, Problems: problems(t.Problems), Losses: losses(t.Lost), Shortage: t.Shortage, Failure: ofFailure(t.Failure),
		}
		sum := cluster.SumLost(t.Lost)
		s.DeadTuples, s.DroppedTuples, s.LateTuples, s.DroppedLateTuples = sum.Dead, sum.Dropped, sum.Late, sum.DroppedLate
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

func problems(all []health.Problem) []Problem {
	v := make([]Problem, 0, len(all))
	for i := range all {
		v = append(v, *ofProblem(&all[i]))
	}
	return v
}

func ofProblem(p *health.Problem) *Problem {
	if p == nil {
		return nil
	}
	v := &Problem{Kind: p.Kind, Worker: p.Worker, Since: p.Since, Text: p.Text, WaitsFor: p.WaitsFor}
	if p.Task != (msgid.Alias{}) {
		v.Task = &p.Task
	}
	return v
}

// OfHost returns the view of a supervisor that has joined, and sent no heartbeat.
func OfHost(h *cluster.Host) *Supervisor {
	return &Supervisor{
		Name: h.Name, State: "silent", Slots: h.Slots, CPUPercent: h.CPU, MemoryBytes: h.Memory, Tags: h.Tags, JoinedAt: h.Joined, Build: Build(h.Build),
		Processes: []Process{},
	}
}

// OfRecord returns the view of a record. It has no counts of lost tuples unless the topology is complete: while it runs, only
// its tasks know them.
func OfRecord(r *cluster.Record) *Topology {
	return ofRecord(r, r.LostTuples, r.Status == cluster.Completed)
}

func ofRecord(r *cluster.Record, lost []cluster.LostTuples, known bool) *Topology {
	v := &Topology{
		Name: r.Spec.Name, Instance: r.Instance, Status: r.Status, StatusChangedAt: r.Since, Reason: r.Reason, Failure: ofFailure(r.Failure),
		SubmittedAt: r.Submitted, SubmittedBy: r.By, KillAt: r.KillAt, Plan: PlanID(r.Plan()), Strategy: r.Spec.Strategy, Durability: r.Durability,
		Program: Program{SHA256: r.Artefact.SHA256, SizeBytes: r.Artefact.Size, Args: r.Args, Secrets: r.Sealed.List()},
		Workers: r.Workers, Tags: r.Tags, Shortage: r.Shortage, Operators: []Operator{}, Edges: []Edge{}, Placement: []Placement{},
	}
	for i := range r.Spec.Operators {
		v.Operators = append(v.Operators, ofOperator(&r.Spec.Operators[i]))
	}
	if known {
		v.count(lost)
	}
	for i := range r.Totals {
		sum := &r.Totals[i]
		if o := v.operator(sum.Operator); o != nil {
			o.ConsumedTuples, o.EmittedTuples = &sum.Consumed, &sum.Emitted
		}
	}
	for _, e := range r.Spec.Edges {
		v.Edges = append(v.Edges, Edge{From: e.From, Stream: e.Stream, To: e.To, Grouping: e.Grouping})
	}
	if last := r.Last; last != nil {
		v.LastRequest = &Request{Verb: last.Verb, By: last.By, At: last.At}
	}
	for _, p := range r.Placement {
		v.Placement = append(v.Placement, Placement{Supervisor: p.Supervisor, Slot: p.Slot, Tasks: p.Tasks})
	}
	if r.Level.Name != "" {
		v.LogLevel = &LogLevel{Name: r.Level.Name, EndsAt: r.Level.Until}
	}
	if d := r.Drain; d != nil {
		if v.Drain = (&Drain{BeganAt: d.Since}); d.Next != nil {
			v.Drain.NextSHA256 = d.Next.Artefact.SHA256
		}
	}
	if s := r.Rescale; s != nil {
		v.Rescale = &Rescale{Instance: s.Instance, BeganAt: s.Since, Tasks: s.Spec.Parallelism(nil)}
	}
	return v
}

// DrainText describes the drain that is under way in a topology; "" if there is none.
func DrainText(r *cluster.Record) string {
	switch {
	case r.Next() != nil:
		return fmt.Sprintf("it is being drained for program %.12s", r.Next().Artefact.SHA256)
	case r.Drain != nil:
		return "its spouts read no new input until all tasks of its new program have caught up"
	}
	return ""
}

// PlanID returns the text form of a plan's id.
func PlanID(id uint64) string { return fmt.Sprintf("%016x", id) }

// count sets the counts of lost tuples.
func (v *Topology) count(lost []cluster.LostTuples) {
	all := cluster.SumLost(lost)
	v.DeadTuples, v.DroppedTuples, v.LateTuples, v.DroppedLateTuples = &all.Dead, &all.Dropped, &all.Late, &all.DroppedLate
	for i := range v.Operators {
		o, its := &v.Operators[i], cluster.LostTuples{}
		for _, l := range lost {
			if l.Operator == o.Name {
				its = l
			}
		}
		o.DeadTuples, o.DroppedTuples, o.LateTuples, o.DroppedLateTuples = &its.Dead, &its.Dropped, &its.Late, &its.DroppedLate
	}
}

// operator returns the operator of that name, or nil.
func (v *Topology) operator(name string) *Operator {
	i := slices.IndexFunc(v.Operators, func(o Operator) bool { return o.Name == name })
	if i < 0 {
		return nil
	}
	return &v.Operators[i]
}

func ofOperator(o *cluster.Operator) Operator {
	v := Operator{Name: o.Name, Kind: "bolt", Tasks: o.Parallel, CPUPercent: o.CPU, MemoryBytes: o.Memory}
	switch {
	case o.System:
		v.Kind = "system"
	case o.Spout:
		v.Kind = "spout"
	}
	return v
}

// OfDescription returns the view of a description.
func OfDescription(d *cluster.Description) *Description {
	v := &Description{TaskLog: ofLog(d.Log), Topology: *ofRecord(&d.Record, d.Lost, true), Workers: []Worker{}, Tasks: []Task{}, Problems: problems(d.Problems), NimbusBuild: Build(d.Build)}
	tasks := map[msgid.Alias]Task{}
	for i := range d.Workers {
		w := &d.Workers[i]
		v.Workers = append(v.Workers, ofWorker(w, d.Build))
		for _, alias := range w.Tasks {
			tasks[alias] = Task{Task: alias, Supervisor: w.Slot.Supervisor, Slot: w.Slot.Number, State: "unknown", Activity: []Activity{}}
		}
		if w.Heartbeat == nil {
			continue
		}
		for j := range w.Heartbeat.Tasks {
			t := &w.Heartbeat.Tasks[j]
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
		if o := v.Topology.operator(operator); o != nil {
			o.Activity = ofActivity(uses)
		}
	}
	return v
}

func ofLog(u cluster.LogUse) *TaskLog {
	if u == (cluster.LogUse{}) {
		return nil
	}
	return &TaskLog{Bytes: u.Bytes, LimitBytes: u.Limit, Full: u.Full()}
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

func ofTask(w *cluster.WorkerStatus, t *cluster.Task) Task {
	c := &t.Counters
	return Task{
		Task: t.Alias, Supervisor: w.Slot.Supervisor, Slot: w.Slot.Number, State: strings.ToLower(string(t.State)), Incarnation: t.Incarnation, Restarts: t.Restarts,
		Consumed: t.Consumed, Emitted: t.Emitted, ProcessConsumed: c.Consumed, ProcessEmitted: c.Emitted, ProcessMissed: c.Missed, ProcessReplayed: c.Replayed,
		ProcessDuplicates: c.Duplicates, ProcessSnapshots: c.Snapshots,
		DeadTuples: t.Dead, DroppedTuples: t.Dropped, LateTuples: t.Late, DroppedLateTuples: t.DroppedLate, RetainedBytes: t.Retained, QueuedBytes: t.Queued, OpenWindows: t.OpenWindows, StateKeys: t.StateKeys, StateBytes: t.StateBytes, Done: t.Done, Total: t.Total, Lag: t.Lag,
		BlockedChannel: t.Blocked, Error: t.Error, CheckpointError: t.LogError, Problem: ofProblem(t.Problem), Failure: ofFailure(t.Failure),
		Activity: ofActivity(activity.Sum(t.Activity)),
	}
}

// OfEvents returns the view of the events of a topology; "" is the cluster.
func OfEvents(topology string, r *cluster.ExplainReply) *Events {
	v := &Events{Topology: topology, Losses: losses(r.Lost), Failure: ofFailure(r.Failure), Events: []Event{}}
	sum := cluster.SumLost(r.Lost)
	v.DeadTuples, v.DroppedTuples, v.LateTuples, v.DroppedLateTuples = sum.Dead, sum.Dropped, sum.Late, sum.DroppedLate
	for i := range r.Events {
		v.Events = append(v.Events, *OfEvent(&r.Events[i]))
	}
	return v
}

func losses(all []cluster.LostTuples) []OperatorLoss {
	v := make([]OperatorLoss, 0, len(all))
	for _, l := range all {
		v = append(v, OperatorLoss{
			Operator: l.Operator, DeadTuples: l.Dead, DroppedTuples: l.Dropped, LateTuples: l.Late, DroppedLateTuples: l.DroppedLate,
		})
	}
	return v
}

// OfEvent returns the view of one event.
func OfEvent(e *cluster.Event) *Event {
	v := &Event{At: e.At, Kind: e.Kind, Instance: e.Instance, Task: e.Task, By: e.By, Text: e.Text, Failure: ofFailure(e.Failure)}
	if e.Slot != nil {
		v.Supervisor, v.Slot = e.Slot.Supervisor, &e.Slot.Number
	}
	if r := e.Recovery; r != nil {
		asked, more := asked(r.Asked)
		v.Recovery = &Recovery{
			Task: r.Alias, Incarnation: r.Incarnation, Cause: r.Cause, Asked: asked, AskedMore: more,
			Missed: r.Missed, Replayed: r.Replayed, Reprocessed: r.Reprocessed, Duplicates: r.Duplicates,
			DetectSeconds: seconds(r.Detect), StartSeconds: seconds(r.Start), LoadSeconds: seconds(r.Load), ReplaySeconds: seconds(r.Replay),
			TotalSeconds: seconds(r.Took),
		}
	}
	return v
}

// seconds converts milliseconds, rounded to microseconds.
func seconds(ms float64) float64 { return math.Round(ms*1000) / 1e6 }

// asked splits the text of a message-id set by channels. If the text was cut short, so is its last channel, which is left
// out.
func asked(text string) (sets []string, more bool) {
	sets = append([]string{}, strings.Fields(text)...)
	if n := len(sets); n > 1 && sets[n-1] == "…" {
		return sets[:n-2], true
	}
	return sets, false
}

func ofFailure(f *cluster.Failure) *Failure {
	if f == nil {
		return nil
	}
	return &Failure{Operator: f.Task.Operator, Step: f.Step, Task: f.Task, MessageID: f.MessageID, Tuple: f.Tuple, Cause: f.Cause}
}
