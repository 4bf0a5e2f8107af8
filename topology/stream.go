package topology

import (
	"github.com/askback/askback/internal/stored/meaning"
	"github.com/askback/askback/tuple"
)

// DeadStream is the stream on which an operator with the policy DeadLetter emits the tuples that it could not process.
// Its fields are id (the text of the tuple's message id), error (the text of the last error, cut to 1 KiB) and tuple
// (its msgpack bytes, which tuple.Parse reads).
const DeadStream = "dead"

// A Stream is a kind of tuple that an operator emits: its name and its fields.
type Stream struct {
	Operator *Operator
	Name     string // "" is the default stream
	Fields   *tuple.Fields
	Edges    []*Edge // its readers, in the order they were declared; may be empty
}

// String returns the form in which a bolt subscribes to it, "op" or "op:stream".
func (s *Stream) String() string {
	if s.Name == "" {
		return s.Operator.Name
	}
	return s.Operator.Name + ":" + s.Name
}

// An Edge is one operator's subscription to one stream: which tuples go to which of its tasks.
type Edge struct {
	From     *Operator
	Stream   *Stream // a stream of From
	To       *Operator
	Input    int // its index in To.Inputs
	Grouping Grouping
	Fields   []int         // for GroupBy and PartialKey: the indices in Stream.Fields of the key
	Name     string        // for Custom and Multicast: names the function in the plan's version
	Pick     PickFunc      // for Custom
	PickMany MulticastFunc // for Multicast

	// Step is the typed step that a bolt has subscribed to, as "step" or "step:output". It is "" on other edges.
	Step string
	// Decimals are the indices of the fields that are decimals in the values of that step.
	Decimals []int

	streams []tuple.Stream // of From, as To knows them

	rebalances bool // a bolt has subscribed by Node.Rebalance
	forward    bool // each task of From keeps to one task of a bolt; see order.go
}

// Targets returns how many tasks of To can be sent to: the first only for Global, else all of them.
func (e *Edge) Targets() int {
	if e.Grouping == Global {
		return 1
	}
	return e.To.Parallel
}

// Routing returns in words how the targets of a Shuffle edge are picked, so that values keep their order:
// "forward", "by last key" or "by sink key". It is "" where the grouping picks them.
func (e *Edge) Routing() string {
	if e.bySinkKey() {
		return meaning.BySinkKey
	}
	if e.forward {
		return meaning.Forward
	}
	return e.typed().Routing
}

// EndsOrder reports whether values of package stream, or tuples by Rebalance, are dealt out in turn, so that those of
// one key or partition may overtake each other.
func (e *Edge) EndsOrder() bool { return e.typed().EndsOrder || e.rebalances && e.To.Parallel > 1 }

func (e *Edge) typed() meaning.Input {
	if e.To.typed == nil || e.Input >= len(e.To.typed.Inputs) {
		return meaning.Input{}
	}
	return e.To.typed.Inputs[e.Input]
}
