package status

import "strings"

// A State is a phase in the life of a task.
type State string

// The states of a task.
const (
	Starting   State = "starting"
	Running    State = "running"    // it consumes and emits
	Restoring  State = "restoring"  // it repeats the work of its predecessor
	Finishing  State = "finishing"  // its operator has finished; its end is not safe with its targets
	Complete   State = "complete"   // it only answers peers
	Restarting State = "restarting" // it failed, and waits for its next start
	Failed     State = "FAILED"     // too often, or for a reason that a restart cannot cure
)

// States are all states of a task, in the order of askback.TaskState.
var States = []State{Starting, Running, Restoring, Finishing, Complete, Restarting, Failed}

// Lower returns the state as --json and metrics spell it.
func (s State) Lower() string { return strings.ToLower(string(s)) }

// A StateKind is the kind of state that an operator keeps from tuple to tuple.
type StateKind string

// The kinds of state that an operator may keep.
const (
	Stateless StateKind = ""
	KeyState  StateKind = "keyed state"
	OwnState  StateKind = "state of its own"
	Effects   StateKind = "effects outside, and Commit"
	Anchored  StateKind = "effects outside under the topology's name" // see bolt.RenameSafe
)
