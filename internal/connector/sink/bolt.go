package sink

import (
	"context"
	"fmt"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/bridge"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/tuple"
)

// The sets of methods that Bolt keeps. Tasks and users' wrappers find methods by type assertion, so each set needs a
// type of bolt. A writer embeds one of them, and adds only Write.
type (
	// Sending is for an output that writes each record as it comes, and skips by message id.
	Sending interface {
		Methods
		stream.Identifier
		bolt.Finisher
	}
	// Batching is for one that also gathers records until a tick.
	Batching interface {
		Sending
		bolt.Ticker
	}
	// Holding is for one that commits in two phases, and keeps its position under the name of the topology.
	Holding interface {
		Methods
		bolt.Committer
		bolt.Ticker
	}
	// Staging is for one that commits in two phases, and keeps no such position.
	Staging interface {
		Methods
		bolt.RenameSafe
		bolt.Finisher
	}
)

// Bolt returns a typed sink of tuples as the factory of a bolt, with the sink's keys and its writers' methods.
//
// Unlike stream.To behind stream.Read it adds no step. So the bolt fits a bolt.Chain, and plans and snapshots hold
// nothing of the adapter.
func Bolt(to stream.Sink[tuple.Tuple]) func() bolt.Bolt {
	return func() bolt.Bolt {
		a := &adapter{to: to, writer: to.New()}
		a.ids, _ = a.writer.(stream.Identifier)
		switch w := a.writer.(type) {
		case Batching:
			return &batchingBolt{a, w}
		case Sending:
			return &sendingBolt{a, w}
		case Holding:
			return &holdingBolt{a, w}
		case Staging:
			return &stagingBolt{a, w}
		}
		panic(fmt.Sprintf("sink: no bolt has the methods of %T", a.writer))
	}
}

type (
	sendingBolt struct {
		*adapter
		Sending
	}
	batchingBolt struct {
		*adapter
		Batching
	}
	holdingBolt struct {
		*adapter
		Holding
	}
	stagingBolt struct {
		*adapter
		Staging
	}
)

// Identifies implements bolt.Identifier.
func (*sendingBolt) Identifies()  {}
func (*batchingBolt) Identifies() {}

// An adapter passes the tuples of one task to a writer.
type adapter struct {
	to     stream.Sink[tuple.Tuple]
	writer stream.Writer[tuple.Tuple]
	ids    stream.Identifier // the writer; nil if it needs no ids
}

var _ bridge.Adapter = (*adapter)(nil)

// Execute implements bolt.Bolt.
func (a *adapter) Execute(ctx context.Context, t tuple.Tuple, _ bolt.Emitter) error {
	if a.ids != nil {
		a.ids.Identify(t.ID())
	}
	return a.writer.Write(ctx, t)
}

// TupleKeys implements bridge.KeyedSink.
func (a *adapter) TupleKeys() bridge.NewKey {
	if keyed, ok := a.to.(stream.KeyedSink[tuple.Tuple]); ok && keyed.NewKey() != nil {
		return keyed.NewKey
	}
	return nil
}

// Writer implements bridge.Adapter.
func (a *adapter) Writer() any { return a.writer }
