package cluster

import (
	"strconv"
	"time"

	"github.com/askback/askback/internal/base/build"
	"github.com/askback/askback/internal/status"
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
	Slot     WorkerSlot    `json:"slot"`
	PID      int           `json:"pid"`
	Started  time.Time     `json:"started"`
	Revision uint64        `json:"revision"`     // of the assignment that it has carried out
	JWT      time.Time     `json:"jwt,omitzero"` // when its JWT expires
	Tasks    []status.Task `json:"tasks"`
	Runtime  string        `json:"runtime"`
	Build    build.Build   `json:"build,omitzero"` // of Askback in its program
	Sent     uint64        `json:"sent"`           // messages, of all kinds
	Memory   int64         `json:"memory"`         // resident bytes
	// Reconnects counts the connections to NATS that broke and were replaced, and Lost the messages that were lost on the way.
	Reconnects uint64 `json:"reconnects,omitempty"`
	Lost       uint64 `json:"lost,omitempty"`

	Standbys []status.Standby `json:"standbys,omitempty"`
	Export   *ExportStatus    `json:"export,omitempty"`
	Import   *ImportStatus    `json:"import,omitempty"`
}

// A HostHeartbeat is a supervisor's report of itself, sent every HeartbeatEvery.
type HostHeartbeat struct {
	Name    string    `json:"name"`
	Runtime string    `json:"runtime"`
	Started time.Time `json:"started"`
	Workers []Process `json:"workers"`
	// SecretsKeys are the public keys whose secrets it can open.
	SecretsKeys []string `json:"secrets_keys,omitempty"`
	Expiries    []Expiry `json:"expiries,omitempty"` // of its own files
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
	Secrets  string       `json:"secrets,omitempty"` // Kept.ID of what the process was given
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
