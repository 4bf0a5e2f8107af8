package status

import (
	"time"

	"github.com/askback/askback/msgid"
)

// A Standby is how the standby of one task stands. Its JSON is that of heartbeats.
type Standby struct {
	Alias msgid.Alias `json:"alias"`
	// Ready is set while it has the state of some snapshot, and follows the log from there.
	Ready bool `json:"ready,omitempty"`
	// Lag is how long ago it last had all that the task's log had; until then, how long it has run.
	Lag time.Duration `json:"lag"`
	// Behind is about how many bytes of the newest snapshot that it knows it has yet to read.
	Behind int64 `json:"behind,omitempty"`
	// Loads counts how often it has read the whole state.
	Loads int `json:"loads,omitempty"`
	// StateBytes is the memory that its state takes.
	StateBytes int    `json:"state_bytes,omitempty"`
	Error      string `json:"error,omitempty"` // why it does not follow just now
}
