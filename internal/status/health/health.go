// Package health holds what keeps a task from its work, and who is to blame. It has no clock and no goroutine: package
// executor finds the problem of one task, and local runs and clusters show them.
package health

import (
	"slices"
	"time"

	"github.com/askback/askback/msgid"
)

// A Kind is a kind of problem.
type Kind string

// The kinds of problem.
const (
	Call      Kind = "call"      // a call of the operator does not return
	Outage    Kind = "outage"    // a system outside is not available
	Restarts  Kind = "restarts"  // the task fails again and again
	Log       Kind = "log"       // the task log takes nothing
	Credit    Kind = "credit"    // a target consumes nothing
	Retention Kind = "retention" // a target stores no snapshot, so the task may forget nothing
	Order     Kind = "order"     // a source does not send again what the recorded order has next
	Input     Kind = "input"     // input waits, and the task does not consume it
	Exits     Kind = "exits"     // a worker process ends again and again
	Silent    Kind = "silent"    // a worker sends no heartbeats

	// Warnings: the task still works.
	Memory Kind = "memory" // its state nears the memory of its worker
	Room   Kind = "room"   // its state nears the room of the task log
	// Refused must not hinder: an upgrade may be the remedy, and anybody who reaches the port can cause it.
	Refused Kind = "refused" // its webhook refuses all deliveries
	// BadRows must not hinder either: an upgrade may be the remedy.
	BadRows Kind = "bad_rows" // rows of a table cannot be decoded, computed or written, so a result stands still
	// Keys is of a whole topology, which works until a worker ends.
	Keys Kind = "keys" // its signer is revoked, or a supervisor cannot open its secrets
)

// Kinds are all kinds of problem.
var Kinds = []Kind{Call, Outage, Restarts, Log, Credit, Retention, Order, Input, Exits, Silent, Memory, Room, Refused, BadRows, Keys}

// Warns reports whether a task with a problem of this kind still works.
func (k Kind) Warns() bool {
	return k == Memory || k == Room || k == Refused || k == BadRows || k == Keys
}

// A Problem keeps a task, or all tasks of a worker, from their work, or warns that something soon will.
type Problem struct {
	Task   msgid.Alias `json:"task,omitzero"`
	Worker string      `json:"worker,omitempty"` // "supervisor/slot", of Exits and Silent
	Kind   Kind        `json:"kind"`
	Since  time.Time   `json:"since"`
	Text   string      `json:"text"` // one line: operator, task, what it waits for, and the remedy where there is one
	// Marked is Text with the marks of package withhold, in the task's own process. A worker sends it as Text.
	Marked string `json:"-"`
	// WaitsFor is the task at the other end of the channel that this one waits for; nil for a problem of its own.
	WaitsFor *msgid.Alias `json:"waits_for,omitempty"`
}

// Hinders reports whether there is a problem, and it is more than a warning.
func (p *Problem) Hinders() bool { return p != nil && !p.Kind.Warns() }

// Causes returns the problems that are not the consequence of another one: a task that waits for a task with a problem is
// left out. Of tasks that wait for each other in a circle, all are returned. The order is kept.
func Causes(all []Problem) (causes []Problem) {
	of := make(map[msgid.Alias]int, len(all)) // of a task: the index of its problem
	for i := len(all) - 1; i >= 0; i-- {
		if all[i].Hinders() { // nothing follows from a warning
			of[all[i].Task] = i
		}
	}
	const none = -1
	next := make([]int, len(all)) // the problem that a problem follows from, or none
	for i, p := range all {
		next[i] = none
		if p.WaitsFor != nil {
			if j, ok := of[*p.WaitsFor]; ok {
				next[i] = j
			}
		}
	}
	reached, circle := make([]int, len(all)), make([]bool, len(all)) // reached: from which problem first, plus 1
	for i := range all {
		at := i
		for ; at != none && reached[at] == 0; at = next[at] {
			reached[at] = i + 1
		}
		if at != none && reached[at] == i+1 {
			for ; !circle[at]; at = next[at] {
				circle[at] = true
			}
		}
	}
	for i, p := range all {
		if next[i] == none || circle[i] {
			causes = append(causes, p)
		}
	}
	return causes
}

// Changes compares the problems that are known with all that tasks have now, and returns those to know from now on.
// Begun are the causes whose task had none of that kind, and over those of which it has none any more. A task tells only
// its worst problem, so a warning is not over while its task has another one. BadRows begins anew with each row named.
func Changes(known, all []Problem) (now, begun, over []Problem) {
	now = Causes(all)
	begun = append(missing(now, known), nextBadRows(now, known)...)
	for _, p := range missing(known, now) {
		if p.Kind.Warns() && slices.ContainsFunc(all, func(q Problem) bool { return q.Task == p.Task }) {
			now = append(now, p)
		} else {
			over = append(over, p)
		}
	}
	return now, begun, over
}

// missing returns the problems of one list that the other one lacks.
func missing(list, from []Problem) (all []Problem) {
	for _, p := range list {
		if !slices.ContainsFunc(from, func(q Problem) bool { return q.Task == p.Task && q.Worker == p.Worker && q.Kind == p.Kind }) {
			all = append(all, p)
		}
	}
	return all
}
