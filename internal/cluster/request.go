package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/internal/base/build"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/status/health"
	"github.com/askback/askback/msgid"
)

// Verbs of requests, with the role that they need, the request's type and the answer's type.
const (
	VerbSubmit     = "submit"     // Operate: SubmitRequest, Record
	VerbKill       = "kill"       // Operate: KillRequest, Record
	VerbActivate   = "activate"   // Operate: NameRequest, Record
	VerbDeactivate = "deactivate" // Operate: NameRequest, Record
	VerbRebalance  = "rebalance"  // Operate: RebalanceRequest, Record
	VerbRestart    = "restart"    // Operate: RestartRequest, Record
	VerbSkip       = "skip"       // Operate: SkipRequest, Record
	VerbLevel      = "level"      // Operate: LevelRequest, Record
	VerbTaskLog    = "task-log"   // Operate: TaskLogRequest, Record
	VerbProfile    = "profile"    // Operate: ProfileRequest, ProfileReply. Nimbus passes it on to the worker of the task
	VerbKeys       = "keys"       // Operate: KeysRequest, KeysReply. Nimbus passes it on likewise
	VerbMirror     = "mirror"     // Operate: MirrorRequest, an empty object. Nimbus passes it on likewise
	VerbReadLog    = "read-log"   // Operate: ReadLogRequest, ReadLogReply
	VerbPrograms   = "programs"   // Operate: ProgramsRequest, ProgramsReply
	VerbDrainHost  = "drain-host" // Operate: DrainHostRequest, DrainHostReply
	VerbList       = "list"       // View: no request, ListReply
	VerbDescribe   = "describe"   // View: DescribeRequest, Description
	VerbExplain    = "explain"    // View: ExplainRequest, ExplainReply
	VerbRemove     = "remove"     // Admin: NameRequest of a supervisor that is gone, Host

	VerbJoin  = "join"  // a supervisor asks nimbus: Host, JoinReply
	VerbLogin = "login" // a supervisor asks nimbus for a worker: LoginRequest with the worker's key; LoginReply
	VerbOffer = "offer" // a supervisor tells nimbus that a worker has died: Offer, OfferReply
	VerbRenew = "renew" // a worker asks nimbus for itself: LoginRequest; LoginReply

	VerbJournal = "journal" // a worker asks nimbus for the journal of a webhook: JournalRequest; JournalReply

	// VerbLogs asks a supervisor: LogsRequest. The output comes to the reply subject: each message holds whole lines, each
	// with its line break, and an empty message ends them. A message with the header LogsAlive only tests whether the
	// reader still listens.
	VerbLogs = "logs"

	VerbAssign = "assign" // to a worker: Assignment. It is not answered: the next Heartbeat shows its revision
	VerbCrash  = "crash"  // to a worker: TaskRequest. The task ends as by a crash, and is restored
	VerbSpec   = "spec"   // to a worker: SpecRequest, Spec
)

// LogsAlive is the header of a message that holds no lines and does not end them: see VerbLogs.
const LogsAlive = "Askback-Alive"

// ChannelsWanted is the header of a message on the subject of assignments that asks a worker for its Channels instead. A supervisor may send
// nothing else to its workers.
const ChannelsWanted = "Askback-Channels"

// MaxChannels bounds the ends of channels that a worker reports; it reports none if it has more.
const MaxChannels = 10_000

// A Channel is one end of a channel, at a task of the worker that reports it.
type Channel struct {
	Source  msgid.Alias `json:"source"`
	Stream  string      `json:"stream,omitempty"`
	Target  msgid.Alias `json:"target"`
	Emitted bool        `json:"emitted,omitempty"` // it is the source's end
	Items   uint64      `json:"items"`             // emitted or consumed, each once
}

// WorkerChannels are the channels of one worker, and the tasks that it is to run.
type WorkerChannels struct {
	Topology string
	Worker   string // "supervisor/slot"; empty in a local run
	Tasks    []msgid.Alias
	Channels []Channel
}

// An ErrCode classifies a RequestError for programs.
type ErrCode string

// The codes.
const (
	CodeBadRequest  ErrCode = "400"
	CodeNotFound    ErrCode = "404"
	CodeConflict    ErrCode = "409" // it exists already, or its status forbids the request
	CodeUnavailable ErrCode = "503" // no leader or no room: try later
	CodeInternal    ErrCode = "500"
)

// A RequestError is the answer to a request that was refused.
type RequestError struct {
	Code ErrCode `json:"code"`
	Text string  `json:"text"`
}

func (e *RequestError) Error() string { return e.Text }

// Errorf returns a RequestError of this code.
func (c ErrCode) Errorf(format string, args ...any) error {
	return &RequestError{Code: c, Text: fmt.Sprintf(format, args...)}
}

// CodeOf returns the code of the RequestError in err; "" if there is none.
func CodeOf(err error) ErrCode {
	if refused, ok := errors.AsType[*RequestError](err); ok {
		return refused.Code
	}
	return ""
}

// ErrNoNimbus occurs when no answer comes: no nimbus runs or leads, or NATS is down. Running topologies go on.
var ErrNoNimbus = errors.New("no nimbus answers")

// ErrMayBeDone is part of an error when a request may have been carried out all the same: a copy of it was not answered, or
// the answer was that of a nimbus which could not tell.
var ErrMayBeDone = errors.New("the outcome is unknown")

// ErrOver is the refusal of a leader that cannot decide any more. Its last write may be in force.
var ErrOver = &RequestError{Code: CodeUnavailable, Text: "this nimbus no longer leads: another will answer"}

// A SubmitRequest asks to run a program, which is in the object store.
type SubmitRequest struct {
	Spec     Spec     `json:"spec"` // Spec.Name is the name of the submission
	Artefact Artefact `json:"artefact"`
	Args     []string `json:"args,omitempty"`
	Sealed   *Sealed  `json:"sealed,omitempty"`
	Workers  int      `json:"workers"`
	Tags     []string `json:"tags,omitempty"`
	Inactive bool     `json:"inactive,omitempty"` // spouts emit nothing before activate
	// Resume asks that the topology of that name go on from its log with this program, in its present workers. Workers,
	// Tags and Inactive do not count then.
	// The topology is drained first, unless it has failed: the answer has Record.Drain set until the program runs or is refused.
	Resume bool `json:"resume,omitempty"`
	// NoDrain has a topology go on at once with Resume.
	NoDrain bool `json:"no_drain,omitempty"`
	// Upgrade asks, with Resume, that the topology's state move to this program, which may have any plan. Its Spec is that
	// for Parallel and Rescaled, which the record gets. The answer has Record.Handover set, or a HandoverResult with the Nonce.
	Upgrade  bool           `json:"upgrade,omitempty"`
	Parallel map[string]int `json:"parallel,omitempty"`
	Rescaled map[string]int `json:"rescaled,omitempty"`
	// From is the savepoint that a new topology begins from, which is uploaded; see WriteSavepointRequest.
	From *savepoint.Manifest `json:"from,omitempty"`
	// Choices count with Upgrade and From.
	Choices savepoint.Choices `json:"choices,omitzero"`
	DryRun  bool              `json:"dry_run,omitempty"` // see RestoreRequest
	// TaskLogSize is the room of the topology's log in bytes; 0 is nimbus's choice. It does not count with Resume.
	TaskLogSize int64  `json:"task_log_size,omitempty"`
	By          string `json:"-"`     // the name of the user whose request it is; nimbus sets it
	Nonce       string `json:"nonce"` // identifies the submission: a repeated request has the same
}

// Bounds of a request.
const (
	maxWorkers  = 10_000
	maxArgs     = 1000
	maxArgSize  = 64 << 10 // bytes of all arguments
	maxWait     = 24 * time.Hour
	maxLevelFor = 24 * time.Hour
	minTaskLog  = 1 << 20 // bytes
)

// Check returns an error that names the rule which an invalid submission breaks.
func (q *SubmitRequest) Check() error {
	if err := cmp.Or(
		q.Spec.Check(),
		CheckName("nonce", q.Nonce, msgid.MaxName),
		q.Artefact.Check(),
		checkWorkers(q.Workers),
		checkTags(q.Tags),
		CheckTaskLogSize(q.TaskLogSize),
		q.Sealed.Check(),
		CheckParallelism(q.Parallel),
		CheckParallelism(q.Rescaled),
		q.checkState(),
	); err != nil {
		return err
	}
	size := 0
	for _, arg := range q.Args {
		if size += len(arg); strings.ContainsRune(arg, 0) {
			return fmt.Errorf("argument %.80q holds a zero byte", arg)
		}
	}
	if len(q.Args) > maxArgs || size > maxArgSize {
		return fmt.Errorf("%d arguments of %d bytes: want at most %d of %d; put more into a file", len(q.Args), size, maxArgs, maxArgSize)
	}
	return nil
}

// CheckTaskLogSize returns an error unless a number of bytes is 0 or enough for a log.
func CheckTaskLogSize(bytes int64) error {
	if bytes != 0 && bytes < minTaskLog {
		return fmt.Errorf("a task log of %d bytes: want at least %d", bytes, minTaskLog)
	}
	return nil
}

func checkWorkers(n int) error {
	if n < 0 || n > maxWorkers {
		return fmt.Errorf("%d workers: want 1 to %d", n, maxWorkers)
	}
	return nil
}

// A NameRequest names its topology or supervisor.
type NameRequest struct {
	Name string `json:"name"`
}

// A KillRequest asks to end a topology: its spouts at once, its workers and its log after Wait.
type KillRequest struct {
	Name string        `json:"name"`
	Wait time.Duration `json:"wait"`
}

// Check returns an error unless Wait is valid.
func (q *KillRequest) Check() error {
	if q.Wait < 0 || q.Wait > maxWait {
		return fmt.Errorf("wait %v: want 0 to %v", q.Wait, maxWait)
	}
	return nil
}

// A RebalanceRequest asks to place a topology afresh.
type RebalanceRequest struct {
	Name    string `json:"name"`
	Workers int    `json:"workers,omitempty"` // 0: as many as before
	// Parallel gives steps other numbers of tasks. The topology goes on as another instance. When the request is answered
	// this has only begun: Record.Handover is set until there is a HandoverResult with the Nonce.
	Parallel map[string]int `json:"parallel,omitempty"`
	Nonce    string         `json:"nonce,omitempty"`
	// Choices count with Parallel.
	Choices savepoint.Choices `json:"choices,omitzero"`
}

// Check returns an error unless the numbers of workers and of tasks are valid, and the choices have a use.
func (q *RebalanceRequest) Check() error {
	switch {
	case q.Choices.Restore:
		return errors.New("a rebalance is no restore: the request must not say so")
	case !q.Choices.IsZero() && len(q.Parallel) == 0:
		return errors.New("--drop-state, --keep-state, --rename-state and --write-again need --parallel")
	}
	return cmp.Or(checkWorkers(q.Workers), CheckParallelism(q.Parallel))
}

// A SpecRequest asks for the Spec that a program would have with other numbers of tasks.
type SpecRequest struct {
	Rescaled map[string]int      `json:"rescaled,omitempty"` // as in a Record
	Parallel map[string]int      `json:"parallel"`
	State    *savepoint.Manifest `json:"state,omitempty"`  // asks for Spec.Changes
	Choices  savepoint.Choices   `json:"choices,omitzero"` // count with State
}

// A RestartRequest asks to end one task as by a crash.
type RestartRequest struct {
	Name  string      `json:"name"`
	Task  msgid.Alias `json:"task"`
	Nonce string      `json:"nonce,omitempty"` // of this restart: a request is repeated until it is answered, and ends the task once
}

// A SkipRequest asks that a failed topology goes on without a tuple.
type SkipRequest struct {
	Name  string `json:"name"`
	Tuple string `json:"tuple"` // status.Failure.Skip
}

// A KeysRequest asks for the most frequent keys of a task.
type KeysRequest struct {
	Name string      `json:"name"`
	Task msgid.Alias `json:"task"`
}

// A MirrorRequest has the worker of a task publish the frames from that task's operator to another operator for MirrorFor, though their
// targets run in the same worker, and outside of bundles.
type MirrorRequest struct {
	Name string      `json:"name"`
	Task msgid.Alias `json:"task"`
	To   string      `json:"to"`
}

// MirrorFor is how long a MirrorRequest lasts. A tap repeats it, so a mirror ends soon after its tap, however that has ended.
const MirrorFor = 15 * time.Second

// MostKeys bounds the keys of a KeysReply.
const MostKeys = 10

// A KeysReply has the keys that many tuples of a task have, the most frequent first. Keys are data of users: they need the role that may
// see tuples.
type KeysReply struct {
	Keys    []HotKey `json:"keys"`
	Sampled uint64   `json:"sampled"` // the newest tuples that were looked at
}

// A HotKey is one of them.
type HotKey struct {
	Text   string `json:"text"`
	Tuples uint64 `json:"tuples"` // of the sample that have it, at least
}

// A TaskKeys is the answer of one task of an operator, and how many tuples it has consumed.
type TaskKeys struct {
	Task     msgid.Alias
	Consumed uint64
	KeysReply
}

// A ProfileRequest asks for a profile of the process that runs a task. The first one begins it. The same request is repeated until
// the answer has the profile.
type ProfileRequest struct {
	Name     string        `json:"name"`
	Task     msgid.Alias   `json:"task"`
	Kind     string        `json:"kind"`     // of package profile
	Duration time.Duration `json:"duration"` // of a profile of processor time
	Nonce    string        `json:"nonce"`    // unlike those of other requests
}

// A ProfileReply has a profile.
type ProfileReply struct {
	Slot    WorkerSlot `json:"slot"`              // of the process
	Profile []byte     `json:"profile,omitempty"` // nil: it is being taken
}

// A ReadLogRequest asks for entries of a task's log.
type ReadLogRequest struct {
	Name string      `json:"name"`
	Task msgid.Alias `json:"task"`
	From uint64      `json:"from,omitempty"` // the first position to read
	// File is the ID of one of the task's files, whose entries are read instead. With Files, the files are only listed.
	File  string `json:"file,omitempty"`
	Files bool   `json:"files,omitempty"`
}

// A ReadLogReply has some entries, the oldest first.
type ReadLogReply struct {
	Instance Instance   `json:"instance"` // whose log it is
	Entries  []LogEntry `json:"entries"`
	More     bool       `json:"more,omitempty"`  // there are others behind them
	Files    []string   `json:"files,omitempty"` // sorted; those behind the request's File
}

// A LogEntry is an entry of a task log.
type LogEntry struct {
	Pos  uint64 `json:"pos"`
	Data []byte `json:"data"`
}

// A TaskRequest names a task.
type TaskRequest struct {
	Task  msgid.Alias `json:"task"`
	Nonce string      `json:"nonce,omitempty"` // that of the RestartRequest
}

// A LevelRequest asks workers to log at another level for a while.
type LevelRequest struct {
	Name  string        `json:"name"`
	Level string        `json:"level"`
	For   time.Duration `json:"for"` // 0: 10 minutes
}

// A TaskLogRequest asks to give the log of a topology another room in the servers' store.
type TaskLogRequest struct {
	Name string `json:"name"`
	Size int64  `json:"size"` // bytes
}

// Check returns an error unless the size is enough for a log.
func (q *TaskLogRequest) Check() error {
	if q.Size <= 0 {
		return fmt.Errorf("a task log of %d bytes: want at least %d", q.Size, minTaskLog)
	}
	return CheckTaskLogSize(q.Size)
}

// A ProgramsRequest asks for the programs in the object store.
type ProgramsRequest struct {
	By     string `json:"by,omitempty"`     // only those that this user uploaded
	Unused bool   `json:"unused,omitempty"` // only those that no topology has
	Remove bool   `json:"remove,omitempty"` // those that no topology has are removed
}

// A ProgramsReply lists programs, the oldest first.
type ProgramsReply struct {
	Programs []Program `json:"programs"`
}

// A Program is one in the object store.
type Program struct {
	SHA256     string    `json:"sha256"`
	Size       int64     `json:"size"`
	Uploaded   time.Time `json:"uploaded"`
	By         string    `json:"by,omitempty"`         // name of the user who uploaded it, or public key; "": an open cluster's
	Topologies []string  `json:"topologies,omitempty"` // that have it, or are about to
	Removed    bool      `json:"removed,omitempty"`    // with this request
}

// Levels are the names of levels, from the most to the least verbose.
var Levels = []string{"debug", "info", "warn", "error"}

// Check returns an error unless the level and the time are valid.
func (q *LevelRequest) Check() error {
	if !slices.Contains(Levels, q.Level) {
		return fmt.Errorf("level %.20q: want one of %s", q.Level, strings.Join(Levels, ", "))
	}
	if q.For < 0 || q.For > maxLevelFor {
		return fmt.Errorf("level %s for %v: want at most %v", q.Level, q.For, maxLevelFor)
	}
	return nil
}

// An ExplainRequest asks for the newest events of a topology, at most Limit.
type ExplainRequest struct {
	Name  string `json:"name"`            // "" is the cluster itself
	Limit int    `json:"limit,omitempty"` // 0: 1000
}

// An ExplainReply holds events, oldest first.
type ExplainReply struct {
	Events  []Event         `json:"events"`
	Lost    []LostTuples    `json:"lost,omitempty"`    // of operators that have lost any, or had late ones
	Failure *status.Failure `json:"failure,omitempty"` // the error that failed the topology
}

// A ListReply summarises the cluster.
type ListReply struct {
	Leader     string        `json:"leader"`
	Epoch      uint64        `json:"epoch"`
	Build      build.Build   `json:"build,omitzero"` // of the leader
	Topologies []Summary     `json:"topologies"`
	Hosts      []HostSummary `json:"supervisors"`
	Store      StoreStatus   `json:"store,omitzero"`
	Expiries   []Expiry      `json:"expiries,omitempty"` // the nearest first
}

// MaxProblems bounds the problems that are shown of a topology.
const MaxProblems = 20

// A Summary summarises one topology.
type Summary struct {
	Name      string    `json:"name"`
	Instance  Instance  `json:"instance"`
	Status    Status    `json:"status"`
	Reason    string    `json:"reason,omitempty"`
	Submitted time.Time `json:"submitted"`
	Workers   int       `json:"workers"`
	Tasks     int       `json:"tasks"`
	Healthy   int       `json:"healthy"` // tasks that have not failed and have no problem, in workers that send heartbeats
	// Problems are those that follow from no other, MaxProblems at most.
	Problems []health.Problem `json:"problems,omitempty"`
	Shortage string           `json:"shortage,omitempty"`
	Lost     []LostTuples     `json:"lost,omitempty"`    // of operators that have lost any, or had late ones
	Failure  *status.Failure  `json:"failure,omitempty"` // the error that failed it
	Log      LogUse           `json:"log,omitzero"`
	Backup   Backup           `json:"backup,omitzero"`
	// Standbys counts the tasks that are to have one, and ReadyStandbys those whose standby can take over.
	Standbys      int `json:"standbys,omitempty"`
	ReadyStandbys int `json:"ready_standbys,omitempty"`
}

// A HostSummary summarises one supervisor.
type HostSummary struct {
	Host          Host      `json:"host"`
	State         string    `json:"state"` // up, silent
	LastHeartbeat time.Time `json:"last_heartbeat,omitzero"`
	Used          int       `json:"used"` // slots
	Workers       []Process `json:"workers,omitempty"`
}

// A Description is one topology, with the state of each of its workers and tasks.
type Description struct {
	Record  Record         `json:"record"`
	Workers []WorkerStatus `json:"workers"`
	// Problems are those that follow from no other, MaxProblems at most.
	Problems []health.Problem `json:"problems,omitempty"`
	Lost     []LostTuples     `json:"lost,omitempty"` // of operators that have lost any, or had late ones
	Log      LogUse           `json:"log,omitzero"`
	Build    build.Build      `json:"build,omitzero"`     // of the leading nimbus
	Standbys []StandbyStatus  `json:"standbys,omitempty"` // in the order of the plan
	History  *History         `json:"history,omitempty"`  // only on request
}

// A WorkerStatus is the state of a worker.
type WorkerStatus struct {
	Slot          WorkerSlot    `json:"slot"`
	Tasks         []msgid.Alias `json:"tasks"`              // that it is to run
	Standbys      []msgid.Alias `json:"standbys,omitempty"` // that it is to keep
	State         string        `json:"state"`              // running, starting, silent, or the state that its supervisor reports
	LastHeartbeat time.Time     `json:"last_heartbeat,omitzero"`
	Heartbeat     *Heartbeat    `json:"heartbeat,omitempty"`
	Process       *Process      `json:"process,omitempty"`
}

// Reported yields each task in the heartbeats of workers, with its worker. That may be a task of an
// earlier assignment, which is not among the worker's Tasks.
func Reported(workers ...WorkerStatus) iter.Seq2[*WorkerStatus, *status.Task] {
	return func(yield func(*WorkerStatus, *status.Task) bool) {
		for i := range workers {
			w := &workers[i]
			for j := 0; w.Heartbeat != nil && j < len(w.Heartbeat.Tasks); j++ {
				if !yield(w, &w.Heartbeat.Tasks[j]) {
					return
				}
			}
		}
	}
}

// A JoinReply holds the settings that nimbus gives to a supervisor.
type JoinReply struct {
	Detection time.Duration `json:"detection"`
}

// A LoginRequest asks for a JWT of a worker's key.
type LoginRequest struct {
	Slot WorkerSlot `json:"slot"`
	Key  string     `json:"key"` // public nkey
}

// A LoginReply has the JWT; it is empty in an open cluster.
type LoginReply struct {
	JWT     string        `json:"jwt,omitempty"`
	Expires time.Time     `json:"expires,omitzero"`
	Tasks   []msgid.Alias `json:"tasks,omitempty"` // that the permissions are for: nimbus may know another record than the asker
}

// A JournalRequest asks for a journal of the worker's job. A limit of 0 stays as it is, or gets its default.
type JournalRequest struct {
	Slot     WorkerSlot    `json:"slot"`
	Key      string        `json:"key"`    // public nkey
	Source   string        `json:"source"` // names the journal within the job
	MaxBytes int64         `json:"max_bytes,omitempty"`
	MaxAge   time.Duration `json:"max_age,omitempty"`
	Window   time.Duration `json:"window,omitempty"`
	Replicas int           `json:"replicas,omitempty"`
}

// A JournalReply is a LoginReply whose JWT reaches one journal, and nothing else.
type JournalReply struct {
	JWT      string `json:"jwt,omitempty"`
	Stream   string `json:"stream"`
	Subjects string `json:"subjects"` // what the stream's subjects begin with
}

// A LogsRequest asks a supervisor for the output of a worker.
type LogsRequest struct {
	Instance Instance `json:"instance"`
	Slot     int      `json:"slot"`
	Task     string   `json:"task,omitempty"` // only lines of this task
	Tail     int      `json:"tail"`           // at most that many of the newest lines; 0: 100
	Follow   bool     `json:"follow,omitempty"`
}
