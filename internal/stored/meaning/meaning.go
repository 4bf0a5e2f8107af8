// Package meaning describes what gives the log of a typed operator its meaning. Package stream fills
// the description in, and package topology hashes it into the plan's version.
//
// The description holds values and no prose, so the printed plan may be reworded. It has no step that
// only computes, so a program may gain and lose those.
package meaning

import "time"

// A Describer is a bolt or a source of package stream.
type Describer interface{ Meaning() *Operator }

// An Operator describes the steps that are fused to one operator.
type Operator struct {
	Steps      []Step   // those with state, in the order in which a snapshot holds them
	Values     []string // for each declared stream the layout of its values; see codec.Form.Layout
	Identifies bool     // it is a sink that stores message ids outside, and these name its streams

	// The rest is not in the version.
	Names    []string // of all its steps
	Warnings []string
	Refusals []error
	Inputs   []Input
	Display  Display
	Watches  bool // it ticks only to watch the mirror of a table, which earlier rules did not
	Releases bool // it emits held values when its sources are idle, although it has no CloseIdle
	Assigns  bool // one of its steps assigns event time

	NeedsOrderOf []string         // the spouts and bolts on whose order one of its steps depends, since it writes by key
	Orders       map[string]Order // of the streams that bolts read, by their names
}

// An Order describes on what the order of a stream's values depends.
type Order struct {
	Of    []string // the spouts and bolts whose order they still have
	Ended string   // an edge on their way at which order ends undeclared, in words, with the remedy
}

// A Display is topology.Display, before its texts are made safe to show.
type Display struct {
	Names    []string
	LagUnit  string
	Internal bool
	FedBy    string
}

// A Named source or sink names what it reads or writes; see stream.Source.
type Named interface{ DisplayName() string }

// A Measured source names the unit of its lag; see stream.Source.
type Measured interface{ LagUnit() string }

// Add notes what a source or a sink says about itself.
func (d *Display) Add(connector any) {
	if named, ok := connector.(Named); ok {
		d.Names = append(d.Names, named.DisplayName())
	}
	if measured, ok := connector.(Measured); ok {
		d.LagUnit = measured.LagUnit()
	}
}

// An Input describes how the values of an input find their task.
type Input struct {
	Routing   string // one of those below; "": by the grouping
	EndsOrder bool
	NewAim    NewAim // nil unless a spout or a bolt sends, and must route as a step would
}

// A NewAim makes the result of topology.Edge.Aim for the sending task of an index.
type NewAim func(sender, targets int) func(encoded []byte) (hash uint64)

// The routings.
const (
	Forward   = "forward"
	ByLastKey = "by last key"
	BySinkKey = "by sink key"
)

// A Step describes the state of one step. A setting that its kind does not have is zero.
type Step struct {
	Name string // its keyed state is stored under that
	Kind Kind
	Keys []string // for each input by key the layout of the key; see codec.KeyForm.Layout

	Clocked bool // the times in its state are processing time
	Changes bool // it marks the keys that have changed since its last tick
	Expires bool // it keeps the time of each key's last value
	Running bool `json:",omitempty"` // it has emitted each result that it holds

	Size     time.Duration // of a window; of Sessions the gap; of Over the range; of Enrich how long a version is valid
	Every    time.Duration // from the start of a window to that of the next
	Lateness time.Duration
	Early    time.Duration

	Offset     time.Duration // by how much windows are moved
	Weekday    time.Weekday  // the first of Weeks
	Zone       string        // of calendar windows: its name
	ZoneOffset time.Duration // and how far it was ahead of UTC when 2020 began, since fixed zones may share a name

	Values, Stride int // of LastValues: the size of a window, and the distance to the next

	Lower, Upper time.Duration // the bounds of a Join that has no Size
	Left, Right  bool          // a Join emits values of that side without a partner

	// Rows is what the bytes in the state of a table's step depend on. A savepoint has no such bytes.
	Rows string `json:"-"`
	// Loads are the sources of a table of table.Load. They are not in the version.
	Loads []string `json:"-"`
	// Cache is that of savepoint.Step. It is not in the version.
	Cache bool `json:"-"`
}

// A Kind is a kind of state. The texts are hashed: never change one.
type Kind string

// The kinds.
const (
	Count      Kind = "count"
	Reduce     Kind = "reduce"
	Aggregate  Kind = "aggregate"
	Combine    Kind = "combine"
	AssignTime Kind = "assign-time"
	Windows    Kind = "windows"
	Days       Kind = "days"
	Weeks      Kind = "weeks"
	Months     Kind = "months"
	Sessions   Kind = "sessions"
	AllTime    Kind = "all-time"
	LastValues Kind = "last-values"
	Join       Kind = "join"
	Enrich     Kind = "enrich"
	Process    Kind = "process"
	Sink       Kind = "sink" // with a snapshot

	Sort        Kind = "sort"
	Deduplicate Kind = "deduplicate"
	Over        Kind = "over"

	Rounds      Kind = "rounds"
	BaseTable   Kind = "table"
	TableJoin   Kind = "table-join"
	TableGroup  Kind = "table-group"
	TableTop    Kind = "table-top"
	TableEnrich Kind = "table-enrich"
	TableOutput Kind = "table-output"

	TableConstant Kind = "table-constant"
	TableUnion    Kind = "table-union"
	TableExcept   Kind = "table-except"
	TableOver     Kind = "table-over"
	TableCompare  Kind = "table-compare"
)

// Derived reports whether state of the kind follows from base tables, so that no savepoint has it.
func (k Kind) Derived() bool {
	switch k {
	case TableJoin, TableGroup, TableTop, TableConstant, TableUnion, TableExcept, TableOver, TableCompare:
		return true
	}
	return false
}

// HasRows reports whether all input of a step of the kind is changes of tables.
func (k Kind) HasRows() bool { return k == BaseTable || k == TableOutput || k.Derived() }
