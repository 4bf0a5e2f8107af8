package cluster

import (
	"slices"

	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/msgid"
)

// A Move is the reason for a planned move of tasks.
type Move string

// The reasons.
const (
	MoveRebalance Move = "rebalance"
	MoveDrainHost Move = "drain-host"
)

// Followed returns the tasks of which the worker keeps a standby, for either reason.
func (p *Placement) Followed() []msgid.Alias {
	all := slices.Concat(p.Standbys, p.Incoming)
	slices.SortFunc(all, msgid.Alias.Compare)
	return slices.Compact(all)
}

// Held returns the tasks that the worker runs or follows. It has the permissions and the resources
// of all of them, so that a takeover waits for neither.
func (p *Placement) Held() []msgid.Alias { return slices.Concat(p.Tasks, p.Followed()) }

// An Offer tells nimbus that a worker has died, and that its supervisor holds some of its tasks back
// for their standbys.
type Offer struct {
	Slot  WorkerSlot    `json:"slot"`
	PID   int           `json:"pid"`
	Tasks []msgid.Alias `json:"tasks"`
	Loss  Loss          `json:"loss"`
}

// An OfferReply names the revision of the record that says where the tasks run.
type OfferReply struct {
	Revision uint64 `json:"revision"`
}

// A StandbyStatus is a standby that a task has, or should have.
type StandbyStatus struct {
	status.Standby
	Worker   string `json:"worker,omitempty"`   // "supervisor/slot"; "": it has no place
	Incoming bool   `json:"incoming,omitempty"` // the task is about to move there
	Why      string `json:"why,omitempty"`      // it has no place, or its worker does not report it
}

// A DrainHostRequest asks to move all workers off a supervisor, and to place none there.
type DrainHostRequest struct {
	Name string `json:"name"`
	Undo bool   `json:"undo,omitempty"` // it may have workers again
	Look bool   `json:"look,omitempty"` // nothing changes: only the reply is wanted
}

// A DrainHostReply says what is left on a supervisor.
type DrainHostReply struct {
	Name     string   `json:"name"`
	Drained  bool     `json:"drained"`
	Tasks    int      `json:"tasks"`
	Standbys int      `json:"standbys"`
	Workers  int      `json:"workers"`         // that are placed there, or have yet to end
	Waits    []string `json:"waits,omitempty"` // what each topology waits for
}
