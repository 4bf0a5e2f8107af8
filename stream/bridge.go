package stream

import (
	"strings"

	"github.com/askback/askback/internal/bridge"
	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/topology"
)

// Of returns the typed steps of a topology of spouts and bolts. It is the reverse of Topology.Builder: the two are one
// topology, and either may be run. Each call returns the same value. So any source is a spout:
//
//	stream.From(stream.Of(b), "orders", kafka.Source(config, format.JSON[Order](), "orders"))
//	b.Bolt("check", newCheck).GroupBy("orders", "Shop").Fields("shop", "total")
//
// A bolt subscribes to a step by its name, whatever the step is fused with. The fields of the tuples are those of the
// values: the exported fields of a struct, or one field "value". "step:name" is a side output: that of a Tag that Side
// has named, "late" of a window, "late-left" and "late-right" of a join, or "dead" of a step with DeadLetters.
func Of(b *topology.Builder) *Topology {
	joint := b.Bridge().(*bridge.Bridge[*topology.Builder])
	if steps, ok := joint.Steps.(compilable); ok {
		return steps.t
	}
	codec.ReopenLocations()
	t := &Topology{name: b.Name(), builder: b, operators: joint.Operators}
	joint.Steps = compilable{t}
	return t
}

// Read returns a stream of a spout or a bolt as values of type T. From is "op" or "op:stream", and may be declared
// later. So any sink is a bolt:
//
//	stream.To(stream.Read[Total](stream.Of(b), "check"), "out", postgres.Sink[Total](config))
//
// Each exported field of T takes the stream's field of its name, or of its tag `askback:"name"`. Case, _ and - may
// differ, so UserID takes user_id. Other fields of the stream are ignored. A T that is no struct takes the only field.
// A nested struct is matched likewise, but needs only one of its fields.
// Build rejects a T with a field that the stream lacks. A tuple with a value of another type fails the step that reads
// it, under that step's error policy.
//
// That step has as many tasks as the operator, unless it declares Parallel, and gets the tuples of each task in their
// order. Watermarks pass through bolts: if AssignTime comes before all inputs of the bolt, TimeBy is enough for a
// window or a join. Otherwise, or if the bolt holds tuples until a tick, call AssignTime on the result. Each task of
// the operator then has its own event time, and one that emits nothing holds the windows back.
//
// A spout counts as endless only if its source says so by a method Endless() bool; see Source.
func Read[T any](t *Topology, from string) Stream[T] {
	return streamOf[T](declared(t, "of Read").read(from, operator.TypeOf[T]()))
}

//go:noinline
func (t *Topology) read(from string, typ *operator.Type) *output {
	t.link(t.operators())
	name, stream, _ := strings.Cut(from, ":")
	return t.standIn(name).rowsOn(stream, typ)
}

// compilable is the topology as its builder sees it.
type compilable struct{ t *Topology }

// Declare implements bridge.Steps.
func (s compilable) Declare(into *topology.Builder, r bridge.Request) (map[bridge.Subscription]bridge.Stream, bool) {
	s.t.compiling.Lock()
	defer s.t.compiling.Unlock()
	return compile(s.t, into, r)
}
