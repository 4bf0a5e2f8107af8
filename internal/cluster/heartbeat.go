package cluster

import (
	"strconv"
	"time"

	"github.com/askback/askback/internal/base/build"
	"github.com/askback/askback/internal/eventtime"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/status/activity"
	"github.com/askback/askback/internal/status/health"
	"github.com/askback/askback/msgid"
)

// Times of a cluster.
const (
	HeartbeatEvery = 500 * time.Millisecond
	// KeepaliveEvery is the time between two keepalives, which are small.
	KeepaliveEvery = 100 * time.Millisecond
	// Detection is the silence after which a punctual supervisor and its workers are declared lost, unless configured, and
	// MostDetection the same for those whose signs of life come with gaps.
	Detection     = 500 * time.Millisecond
	MostDetection = 3 * time.Second
)

// A Keepalive is a sign of life on the subject of a process's heartbeats: when the process was started, in ns since 1970, by
// its own clock. It is no JSON object, so that a receiver which knows none drops it.
type Keepalive int64

// KeepaliveOf returns the keepalive of a process that was started at a moment.
func KeepaliveOf(started time.Time) Keepalive { return Keepalive(started.UnixNano()) }

// Of reports whether it is of the process that was started at a moment.
func (k Keepalive) Of(started time.Time) bool { return k == KeepaliveOf(started) }

// Marshal returns the message.
func (k Keepalive) Marshal() []byte { return strconv.AppendInt(nil, int64(k), 10) }

// ParseKeepalive returns false for a heartbeat, and for anything else.
func ParseKeepalive(message []byte) (Keepalive, bool) {
	if len(message) == 0 || len(message) > 20 || message[0] == '{' {
		return 0, false
	}
	n, err := strconv.ParseInt(string(message), 10, 64)
	return Keepalive(n), err == nil
}

// A Heartbeat is a worker's report of itself, sent every HeartbeatEvery.
type Heartbeat struct {
	Slot     WorkerSlot  `json:"slot"`
	PID      int         `json:"pid"`
	Started  time.Time   `json:"started"`
	Revision uint64      `json:"revision"`     // of the assignment that it has carried out
	JWT      time.Time   `json:"jwt,omitzero"` // when its JWT expires
	Tasks    []Task      `json:"tasks"`
	Runtime  string      `json:"runtime"`
	Build    build.Build `json:"build,omitzero"` // of Askback in its program
	Sent     uint64      `json:"sent"`           // messages, of all kinds
	Memory   int64       `json:"memory"`         // resident bytes
	// Reconnects counts the connections to NATS that broke and were replaced, and Lost the messages that were lost on the way.
	Reconnects uint64 `json:"reconnects,omitempty"`
	Lost       uint64 `json:"lost,omitempty"`
}

// A Task is the state of one task, as its worker reports it.
type Task struct {
	Alias       msgid.Alias       `json:"alias"`
	State       TaskState         `json:"state"`
	Incarnation msgid.Incarnation `json:"incarnation"`
	Restarts    int               `json:"restarts"`
	Done        int64             `json:"done,omitempty"` // a spout's progress, in its own unit
	Total       int64             `json:"total,omitempty"`
	Lag         *int64            `json:"lag,omitempty"`          // how far a spout is behind an input without an end, in the same unit; nil: unknown
	Retained    int               `json:"retained"`               // bytes kept for resending
	Blocked     string            `json:"blocked,omitempty"`      // the channel without credit
	Dead        uint64            `json:"dead,omitempty"`         // tuples given up as dead letters, by all incarnations
	Dropped     uint64            `json:"dropped,omitempty"`      // tuples dropped as declared, by all incarnations
	Late        uint64            `json:"late,omitempty"`         // tuples that came after their window was closed, of all incarnations
	DroppedLate uint64            `json:"dropped_late,omitempty"` // of these, dropped as declared
	Error       string            `json:"error,omitempty"`        // its last failure
	Failure     *Failure          `json:"failure,omitempty"`      // the error with which it has failed for good
	Fenced      bool              `json:"fenced,omitempty"`       // Error is that another incarnation runs elsewhere
	LogError    string            `json:"log_error,omitempty"`    // why its log rejects appends: CHECKPOINT_FAILING
	Problem     *health.Problem   `json:"problem,omitempty"`      // that keeps it from its work
	// EventTime is nil until the task has met event time.
	EventTime   *eventtime.Progress `json:"event_time,omitempty"`
	Counters    Counters            `json:"counters"`
	Consumed    uint64              `json:"consumed"`           // tuples and marks (ends of inputs, barriers), by all incarnations in all processes, each once
	Emitted     uint64              `json:"emitted"`            // likewise
	Activity    []activity.Use      `json:"activity,omitempty"` // what it did with its time, in this process
	Appends     activity.Latency    `json:"appends,omitzero"`   // of determinants to its log, in this process
	Queued      int                 `json:"queued,omitempty"`   // bytes received and not consumed
	OpenWindows int                 `json:"open_windows,omitempty"`
	StateKeys   int                 `json:"state_keys,omitempty"`  // entries of keyed state at its last snapshot
	StateBytes  int                 `json:"state_bytes,omitempty"` // and the memory that they take
	Snapshots   Snapshots           `json:"snapshots,omitzero"`
	Recoveries  Recoveries          `json:"recoveries,omitzero"`
	Snapshot    time.Time           `json:"snapshot,omitzero"` // when its last snapshot became durable; zero: none in this process
	KeepsState  StateKind           `json:"keeps_state,omitempty"`
	HasSnapshot bool                `json:"has_snapshot,omitempty"` // its own log has a snapshot: it needs no Origin
	// QuiescePositions is the hash of its channels' positions, if it has quiesced as the assignment asks; else 0.
	QuiescePositions uint64 `json:"quiesce_positions,string,omitempty"`
	// Proven is the last Assignment.Trial in which the task has repeated its log.
	Proven uint64 `json:"proven,omitempty"`
}

// Counters are the counters of a task's incarnations in one process.
type Counters = recovery.Counters

// Snapshots adds up the snapshots that became durable in one process; Counters has their number.
type Snapshots struct {
	Bytes uint64        `json:"bytes"`
	Took  time.Duration `json:"took"` // from the freeze of their state until they were durable
}

// Add adds other to s.
func (s *Snapshots) Add(other Snapshots) {
	s.Bytes += other.Bytes
	s.Took += other.Took
}

// Recoveries counts the recoveries of a task in one process, and adds up the phases of them.
type Recoveries struct {
	Count  uint64        `json:"count"`
	Detect time.Duration `json:"detect"`
	Start  time.Duration `json:"start"`
	Load   time.Duration `json:"load"`
	Replay time.Duration `json:"replay"`
}

// Add adds other to r.
func (r *Recoveries) Add(other Recoveries) {
	r.Count += other.Count
	r.Detect += other.Detect
	r.Start += other.Start
	r.Load += other.Load
	r.Replay += other.Replay
}

// A TaskState is the state of a task. Heartbeats carry the names that package task gives to its states.
type TaskState string

// The states on which nimbus decides.
const (
	StateFinishing TaskState = "finishing"
	StateComplete  TaskState = "complete"
	StateFailed    TaskState = "FAILED"
)

// A StateKind is the state that an operator keeps from tuple to tuple; "" is none. Heartbeats carry the words of package
// task.
type StateKind string

// AnchoredState is state outside the cluster under the topology's name: the topology cannot go on under another.
const AnchoredState StateKind = "effects outside under the topology's name"

// A HostHeartbeat is a supervisor's report of itself, sent every HeartbeatEvery.
type HostHeartbeat struct {
	Name    string    `json:"name"`
	Runtime string    `json:"runtime"`
	Started time.Time `json:"started"`
	Workers []Process `json:"workers"`
}

// A Process is the state of a worker, as its supervisor reports it.
type Process struct {
	Slot     WorkerSlot   `json:"slot"`
	State    ProcessState `json:"state"`
	PID      int          `json:"pid,omitempty"`
	Started  time.Time    `json:"started,omitzero"`
	Restarts int          `json:"restarts"`
	Error    string       `json:"error,omitempty"`   // how it ended last, or why it cannot start
	Fenced   bool         `json:"fenced,omitempty"`  // it ended since its tasks run elsewhere
	Limits   string       `json:"limits"`            // how its memory and CPU are limited, in words
	Adopted  bool         `json:"adopted,omitempty"` // started by an earlier run of the supervisor
	Remedy   string       `json:"remedy,omitempty"`  // if it ends with Error again and again
	OOM      OOM          `json:"oom,omitzero"`
}

// An OOM counts the processes of a slot that have run out of memory, one after another, up to the last one that has ended.
type OOM struct {
	Times int           `json:"times"`
	After time.Duration `json:"after"` // the last of them had run for so long
}

// A ProcessState is the state of a worker for its supervisor.
type ProcessState string

// The states of a process.
const (
	ProcessFetching ProcessState = "fetching" // the program, and the login
	ProcessStarting ProcessState = "starting" // no heartbeat yet
	ProcessRunning  ProcessState = "running"
	ProcessWaiting  ProcessState = "waiting" // before a restart
	ProcessFailed   ProcessState = "failed"  // not started again before its assignment changes
)
