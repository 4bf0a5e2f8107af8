package operator

import (
	"reflect"
	"time"

	"github.com/askback/askback/internal/stored/meaning"
)

// A Declaration is a step of package table. That package gives it to stream.From as a Source,
// since the graph of a topology is private to package stream.
type Declaration struct {
	Name     string
	Inputs   []DeclaredInput
	Output   *Type
	Make     func(Host) *Part
	Problems []string // why it is rejected
	Refusal  string   // why its results could be wrong, with the remedy; see topology.Plan.Refusal
	Internal bool     // it serves a step that the program has declared

	Watches time.Duration // it is ticked so, to watch its mirror; see meaning.Operator.Watches

	Kind      meaning.Kind // "": it keeps no state
	Rows      string       // see meaning.Step
	Semantics string
	// When returns the func(T) time.Time of the output. It is given that of the first input, or nil. It may be nil.
	When func(input any) any
	// Sorts returns the fields of its input by whose texts it orders rows. It may be nil.
	Sorts func() []RowField

	Feed  *Feed  // it makes the edits of base tables
	Base  uint32 // of a base table, whose input is a feed: its id there
	Tied  bool   // of an Enrich: its stream comes from the Tier of its table; package stream sets this
	Loose bool   // and that Tier accepts a loss; package stream sets this
}

// A Copier is a source that sends all rows of a table again when their type has changed.
type Copier interface{ CopiesAgain() }

// A RowField names a field of a struct, or of a struct within that one.
type RowField struct {
	Of   reflect.Type
	Name string
}

// An EnumSource is a source whose texts may be labels, which have another order than their bytes.
type EnumSource interface {
	// SortedBy is called before the source is opened, for each later step with Declaration.Sorts.
	SortedBy(step string, fields []RowField)
}

// A KeyEncoder is a source that may give its tables keys in a form of its own, which a program cannot know.
type KeyEncoder interface{ EncodesKeys() bool }

// A Tier is a source whose stream can meet its own tables in the order of their commits.
type Tier interface {
	// Tie is called before the source is opened. From then on the source
	//
	//   - ends a round after each transaction that has values for a stream;
	//   - gives all events of a round one time, in whole microseconds, at least two after that of the
	//     round before. The first round after a start has a new time, which is not before the start.
	//
	// If present is false, that round need not wait until the source has caught up.
	Tie(present bool)
}

// A LooseTier is a Tier whose values may meet a later round where their own cannot be had, if it reports true.
type LooseTier interface{ AcceptsLoss() bool }

// The first fields of the tuples of tables; see package relation.
const RecordField, ItemField = "table-key", "round-key"

// A DeclaredInput is one port of a Declaration.
type DeclaredInput struct {
	From   any // a stream.Stream, or a stream.Keyed
	Type   *Type
	Key    *Keying // routes a Stream
	Global bool
	Table  bool  // it has rounds
	Feed   *Feed // of a base table
}

// A Feed is one input of a sequencer: the step that closes the rounds of all tables that meet.
type Feed struct {
	Name         string
	Transactions bool // it says when they end
	Marked       bool // it does so by values, so these must come in order
	Complete     bool // see table.Log
	LogsAhead    bool // its source does, so no replay repeats it; package stream sets this
	EncodesKeys  bool // its source does; package stream sets this
	Tied         bool // its source was told Tie; package stream sets this

	// Of the sequencer, if this is its first feed.
	Sequencer string
	Records   *Type
	Sequence  func(x Host, name string, feeds []Feed, bases []Base) *Part
}

// Tick returns the interval on which the feed needs its sequencer ticked: to close rounds without
// transactions, and else to notice a deploy while no commit comes.
func (f Feed) Tick() time.Duration {
	if f.Transactions {
		return time.Second
	}
	return 25 * time.Millisecond
}

// A Base is one output of a sequencer.
type Base struct {
	Feed, Tasks int
	ID          uint32
}
