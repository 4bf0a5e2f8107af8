package view

import (
	"encoding/json"
	"time"
)

// A State is the answer of the page's server to GET /state/NAME and /state/NAME/STEP.
type State struct {
	Steps   []StateStep  `json:"steps,omitzero"`   // without STEP
	Entries []StateEntry `json:"entries,omitzero"` // with STEP; none: it has no such key
	More    bool         `json:"more,omitempty"`   // the limit has left some out
	Error   string       `json:"error,omitempty"`  // with another status than 200
}

// A StateStep tells what a step can hold: askback state NAME.
type StateStep struct {
	Name  string   `json:"name"`
	Kind  string   `json:"kind,omitempty"` // source, sink, dormant, or that of its state, such as count, windows, join or process
	Tasks int      `json:"tasks"`
	Keys  []string `json:"keys"`  // how a key is typed
	Holds []string `json:"holds"` // the parts of its state; none: it keeps no state
}

// A StateEntry is one thing that a step holds: askback state NAME STEP.
type StateEntry struct {
	Kind  string          `json:"kind"`  // value, window, slice, session, timer, held, seen, partial, position, snapshot, time, internal
	State string          `json:"state"` // the part of the step's state, such as the name that a processor has opened
	Key   json.RawMessage `json:"key,omitempty"`
	Value json.RawMessage `json:"value,omitempty"`
	Start time.Time       `json:"start_at,omitzero"` // of a window, a slice or a session
	End   time.Time       `json:"end_at,omitzero"`
	At    time.Time       `json:"at,omitzero"`     // of a timer, of a value that is held or was seen, or the step's time
	Note  string          `json:"note,omitempty"`  // such as that bytes are shown in place of a value
	Route string          `json:"route,omitempty"` // which tasks have it: key, all, hash H, shared H, task I of N
	Group json.RawMessage `json:"group,omitempty"` // only for askback edit: the grouping key of its tuples, in place of route
}
