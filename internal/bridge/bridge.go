// Package bridge holds what the packages topology and stream tell each other about a topology that has both spouts
// or bolts and typed steps.
//
// The builder owns the spouts and bolts, and a stream.Topology owns the steps. Either may name the other's streams
// before they are declared. So at each Build the builder describes its operators, and the steps then declare theirs.
package bridge

import "time"

// A Bridge joins a builder, of type B, to its typed steps.
type Bridge[B any] struct {
	Operators func() []Operator // describes the spouts and bolts that are declared so far
	Steps     Steps[B]          // nil until package stream sets it
}

// Steps are the typed steps of a topology.
type Steps[B any] interface {
	// Declare adds the operators of the steps to a builder that has none. It returns the stream
	// of each subscription to a step. If the steps are in error, it adds only their errors, and ok is false.
	// It may be called from several goroutines at once.
	Declare(into B, r Request) (streams map[Subscription]Stream, ok bool)
}

// A Request describes one Build.
type Request struct {
	Operators []Operator
	Rescaled  map[string]int // numbers of tasks by name, in place of the declared ones
	Attempts  int            // of the topology's restart policy
}

// An Operator describes a spout or a bolt.
type Operator struct {
	Name      string
	IsSpout   bool
	Source    any // the spout.Source of a spout, for its optional interfaces
	Tasks     int
	Ticks     bool
	IdleAfter time.Duration
	Streams   map[string][]string // the fields of each; "" is the default stream
	Inputs    []Input
}

// An Input is one subscription of a bolt.
type Input struct {
	From     string // "name" or "name:stream"
	Grouping Grouping
}

// A Subscription identifies an Input by its bolt and its index.
type Subscription struct {
	Bolt  string
	Input int
}

// A Stream is what a bolt reads by a subscription to a step.
type Stream struct {
	Name     string // "op" or "op:name"
	Decimals []int  // the fields that hold decimals
}

// A Grouping is a class of the groupings of package topology.
type Grouping uint8

// The classes.
const (
	InTurn    Grouping = iota // Shuffle and LocalOrShuffle
	ByContent                 // GroupBy, PartialKey, Custom and Multicast
	ByEmitter                 // Direct and Keyed
	ToAll
	ToFirst
)
