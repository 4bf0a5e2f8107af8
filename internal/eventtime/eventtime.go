// Package eventtime describes how far event time has come in each task of a topology, what holds it back, and how late the values of a
// source come. It has no clock and no goroutine: package stream fills the ledger, package executor reports the progress of one task, and
// local runs and clusters explain them all.
package eventtime

import (
	"cmp"
	"math"
	"time"

	"github.com/askback/askback/msgid"
)

// A Moment is a moment of event time, in Unix ns.
type Moment int64

const (
	None Moment = math.MinInt64 // there has been no watermark
	End  Moment = math.MaxInt64 // all input has ended
	Over Moment = End - 1       // all input with event time has ended, and input without it goes on
)

// Known reports whether it is a moment of the data, not None, Over or End.
func (m Moment) Known() bool { return m != None && m < Over }

// Time returns the moment in UTC; the zero time if it is not known.
func (m Moment) Time() time.Time {
	if !m.Known() {
		return time.Time{}
	}
	return time.Unix(0, int64(m)).UTC()
}

// Sub returns how far m is after other; 0 if one of them is not known, or if it is not after it.
func (m Moment) Sub(other Moment) time.Duration {
	if !m.Known() || !other.Known() || m <= other {
		return 0
	}
	return time.Duration(m - other)
}

// A Progress is how far event time has come in one task. Heartbeats carry it.
type Progress struct {
	Now   Moment    `json:"now"`
	Since time.Time `json:"since,omitzero"` // when it came there, by the clock of the task's process
	Quiet time.Time `json:"quiet,omitzero"` // when the task emitted last, or was started

	// Source and Stream are the input with the least watermark; without a source the task has no input, or assigns event time itself.
	Source msgid.Alias `json:"source,omitzero"`
	Stream string      `json:"stream,omitempty"`
	Newest Moment      `json:"newest,omitempty"` // the greatest watermark of all inputs that have not ended

	Assigned *Assigned `json:"assigned,omitempty"` // nil unless a step of the task assigns event time
	Spare    bool      `json:"spare,omitempty"`    // its source has never had a partition, so no task waits for it
}

// Uses reports whether the task has met event time.
func (p *Progress) Uses() bool {
	return !p.Since.IsZero() && (p.Now != None || p.Assigned != nil || p.Newest != None || p.Source != msgid.Alias{})
}

// Assigned describes the event time that a step assigns to its values in one task. It is not changed once it is made.
type Assigned struct {
	Step  string        `json:"step"`
	Now   Moment        `json:"now"`   // the last watermark
	Bound time.Duration `json:"bound"` // how late values may come, as declared
	// Partition is the one of the task's source that has the least watermark; "" if there is none.
	Partition string `json:"partition,omitempty"`
	// Vacant reports that the task's source has no partition left to read, and no IdleAfter.
	Vacant bool `json:"vacant,omitempty"`
	// Rounds reports that the step closes the rounds of tables, and Open that an input keeps it from closing one.
	Rounds bool `json:"rounds,omitempty"`
	Open   bool `json:"open,omitempty"`
	Lateness
}

// Sum returns what the tasks of a step assign together; either of the two may be nil.
func (a *Assigned) Sum(other *Assigned) *Assigned {
	if a == nil || other == nil {
		return cmp.Or(a, other)
	}
	sum := *a
	sum.Partition, sum.Vacant = "", false
	sum.Join(other.Lateness)
	return &sum
}

// Lateness sums up a Ledger: how many values came behind the watermark, and the bounds that would have caught them.
type Lateness struct {
	Ahead    uint64        `json:"ahead,omitempty"` // values that were too far ahead of all others to move event time
	Behind   uint64        `json:"behind,omitempty"`
	Catch99  time.Duration `json:"catch99,omitempty"`  // a bound that catches 99 % of them
	Catch999 time.Duration `json:"catch999,omitempty"` // 99.9 %
	CatchAll time.Duration `json:"catch_all,omitempty"`
}

// Join adds the lateness of another task. A bound that catches a share of the values of each task catches it of all.
func (l *Lateness) Join(other Lateness) {
	l.Ahead, l.Behind = l.Ahead+other.Ahead, l.Behind+other.Behind
	l.Catch99, l.Catch999, l.CatchAll = max(l.Catch99, other.Catch99), max(l.Catch999, other.Catch999), max(l.CatchAll, other.CatchAll)
}

// An Assigner is an operator that may assign event time. Assigned returns nil if it does not.
type Assigner interface{ Assigned() *Assigned }
