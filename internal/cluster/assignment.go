package cluster

import (
	"cmp"
	"fmt"
	"time"

	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/msgid"
)

// RoleVariable is the environment variable by which a topology program takes another role than that of a local run:
// "worker", or "describe", which prints its Spec as JSON.
const RoleVariable = "ASKBACK_ROLE"

// LaunchFD is the file descriptor on which a worker finds its Launch, and a program that describes its topology one that has
// nothing but secrets.
const LaunchFD = 3

// MaxLaunch bounds a Launch in bytes. One of a hundred thousand tasks stays below.
const MaxLaunch = 16 << 20

// A Launch is the first message to a worker: JSON on file descriptor LaunchFD, which is then closed. No other way carries
// a secret to a worker.
type Launch struct {
	Slot       WorkerSlot `json:"slot"`
	Prefix     string     `json:"prefix"`
	Servers    string     `json:"servers"`           // URLs, separated by commas
	CA         []byte     `json:"ca,omitempty"`      // PEM
	CAFile     string     `json:"ca_file,omitempty"` // holds CA, and follows its changes
	Login      Login      `json:"login,omitzero"`
	LocalKey   string     `json:"local_key,omitempty"` // of a server without Login; see package localkey
	Spec       Spec       `json:"spec"`
	Assignment Assignment `json:"assignment"`
	// Secrets of the topology, by name.
	Secrets Secrets `json:"secrets,omitempty"`
	// Job, History, Parallel, Rescaled and From are those of the Record.
	Job        string         `json:"job,omitempty"`
	History    string         `json:"history,omitempty"`
	Parallel   map[string]int `json:"parallel,omitempty"`
	Rescaled   map[string]int `json:"rescaled,omitempty"`
	From       *Origin        `json:"from,omitempty"`
	Durability string         `json:"durability"`
	Runtime    string         `json:"runtime"`
	Detection  time.Duration  `json:"detection"`
	// StopWait is how long the supervisor waits for the worker to end before it kills it.
	StopWait time.Duration `json:"stop_wait"`
	// StateDir is for the worker's state on disk. It lasts as long as the slot.
	StateDir string `json:"state_dir,omitempty"`
	// State and Choices ask a program that describes its topology for Spec.Changes.
	State   *savepoint.Manifest `json:"state,omitempty"`
	Choices savepoint.Choices   `json:"choices,omitzero"`
}

// Secrets are values by name. They do not print.
type Secrets map[string][]byte

// String keeps the values out of logs and errors.
func (s Secrets) String() string { return fmt.Sprintf("%d secrets", len(s)) }

// GoString keeps them out of %#v.
func (s Secrets) GoString() string { return s.String() }

// A Login is a NATS user: a JWT and the seed of its key. It is empty in an open cluster. It does not print its seed.
type Login struct {
	JWT  string `json:"jwt,omitempty"`
	Seed string `json:"seed,omitempty"`
}

// String keeps the seed out of logs and errors.
func (l Login) String() string {
	if l.JWT == "" && l.Seed == "" {
		return "no login"
	}
	return "login"
}

// GoString keeps the seed out of %#v.
func (l Login) GoString() string { return l.String() }

// An Assignment lists the tasks that a worker is to run, and how. A later Revision replaces an earlier one; it is the
// bucket's revision of the record.
type Assignment struct {
	Instance Instance      `json:"instance"`
	Revision uint64        `json:"revision"`
	Epoch    uint64        `json:"epoch"`
	Tasks    []msgid.Alias `json:"tasks"`
	Active   bool          `json:"active"`            // whether spouts emit
	Quiesce  bool          `json:"quiesce,omitempty"` // timers do not fire either, so that the topology comes to a standstill
	Stop     bool          `json:"stop"`              // the worker is to end
	Level    Level         `json:"level,omitzero"`
	// Standbys are the tasks of which it keeps a standby. One that moves to Tasks begins from that.
	Standbys []msgid.Alias `json:"standbys,omitempty"`
	// Bundled is that of the Record.
	Bundled [][]msgid.Alias `json:"bundled,omitempty"`
	// Memory is the worker's limit in bytes; 0: it has none.
	Memory int64 `json:"memory,omitempty"`
	// Revivals is that of the Record. When it changes, the tasks that have failed are restored.
	Revivals int `json:"revivals,omitempty"`
	// Skips is that of the Record.
	Skips []string `json:"skips,omitempty"`
	// Format is the stored format whose rules hold, Record.Written.Format; 0: the program's own.
	Format int `json:"rules,omitempty"`
	// Trial is the number of the trial on which tasks begin, and which they stay on until it is 0.
	Trial uint64 `json:"trial,omitempty"`
	// Parked is that of the Record. A failed task of these operators is restored once.
	Parked lifecycle.Operators `json:"parked,omitempty"`
	// Routine reports that Quiesce is for a restore point.
	Routine bool `json:"routine,omitempty"`
	// Changed reports that another program has written the log, and has not drained it.
	Changed bool `json:"changed,omitempty"`
	// Start is that of the Record, and Export that of its Handover.
	Start  *Start  `json:"start,omitempty"`
	Export *Export `json:"export,omitempty"`
	// Lost is the reason why the tasks have left their previous worker.
	Lost *Loss `json:"lost,omitempty"`
	// JWT replaces the one of the Login when it is not empty: permissions follow the tasks.
	JWT string `json:"jwt,omitempty"`
}

// Exit statuses of a worker.
const (
	ExitDone    = 0 // it was ordered to stop
	ExitError   = 1
	ExitFenced  = 75 // its tasks run elsewhere: it has committed nothing more
	ExitRefused = 76 // it cannot run its assignment: another plan, another runtime
)

// Check returns an error if a launch cannot be a worker's. The error shows nothing of the login.
func (l *Launch) Check() error {
	if err := cmp.Or(l.Slot.Check(), CheckName("prefix", l.Prefix, msgid.MaxName)); err != nil {
		return err
	}
	if l.Assignment.Instance != l.Slot.Instance {
		return fmt.Errorf("the assignment is for instance %.80q, the slot is of %s", string(l.Assignment.Instance), l.Slot.Instance)
	}
	if l.From != nil {
		return l.From.Check(l.Slot.Instance)
	}
	return nil
}
