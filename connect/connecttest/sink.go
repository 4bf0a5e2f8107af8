package connecttest

import (
	"slices"
	"testing"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/stream"
)

// A Sink describes a sink to the suite. New, Open and Value are required. The sink must make its
// output visible while the topology runs, at its snapshots or sooner.
type Sink[T any] struct {
	// New makes an empty output, which ends with t.
	New func(t *testing.T) Outside
	// Open returns a sink that adds one record for each value. It is called for each run, also in a
	// child process. It leaves refused credentials for the sink to report.
	Open func(t *testing.T, address string) stream.Sink[T]
	// Value returns the value that the sink writes as this record.
	Value func(record string) T
	// Bad returns a value that the sink or its output refuses, always the same. It may be nil.
	Bad func() T
	// Ordered declares that Read returns the records of a sink with one task in the order of its input.
	Ordered bool
	// AtLeastOnce declares that a record may be there twice after a failure.
	AtLeastOnce bool
	// NoPosition declares that the output cannot tell what it has, so that the sink cannot check a start.
	// The cases that demand a refusal then demand that nothing is lost; see the package comment.
	NoPosition bool
	// Key returns the key of a record, if the sink is a stream.KeyedSink that keeps the order of each key. It may be nil.
	Key func(record string) string
	// Skip has the cases that are not to run, by name, each with the reason.
	Skip map[string]string
}

// Test runs the cases as subtests of t.
func (s Sink[T]) Test(t *testing.T) {
	t.Helper()
	if s.New == nil || s.Open == nil || s.Value == nil {
		t.Fatal("connecttest: a Sink needs New, Open and Value")
	}
	s.connector().test(t)
}

func (s Sink[T]) connector() *connector {
	k := &connector{
		outside: s.New, declare: s.declare, skip: s.Skip, sink: true, ordered: s.Ordered, repeats: s.AtLeastOnce, each: 1500,
		cases: slices.Concat(killCases, outsideCases, []testCase{{"zombie", s.zombie}}, moveCases, historyCases, s.troubleCases()), carried: s.carried,
		noPosition: s.NoPosition, key: s.Key,
	}
	for i, x := range k.cases {
		if other := withoutPosition[x.name]; other != nil && s.NoPosition {
			k.cases[i].run = other
		}
	}
	return k
}

func (s Sink[T]) carried(t *testing.T, address string) bool {
	_, is := s.Open(t, address).New().(savepoint.Carrier)
	return is
}

// declare declares: generator, tap ─► sink.
func (s Sink[T]) declare(t *testing.T, top *stream.Topology, set settings, p *probe) {
	sink := s.Open(t, set.Address)
	_, p.holds = sink.New().(bolt.Committer)
	sources := min(set.Tasks, 2)
	if set.Moves {
		sources = 1
	}
	texts := stream.From(top, "records", stream.Slice(set.Trouble.input(p.records.texts)...)).Parallel(sources)
	if set.Trouble.Checked {
		stream.To(stream.Map(set.Trouble.check(texts, p), "value", s.Value), set.sinkName(), sink)
		return
	}
	order := func(text string) string { return text }
	if set.Reversed {
		order = p.records.reverser()
	}
	values := stream.Map(texts, "value", func(text string) T {
		if text == badText {
			return s.Bad()
		}
		return s.Value(p.tap(order(text)))
	})
	if set.Trouble.Filtered {
		values = stream.Filter(values, "good", s.good)
	}
	if s.Key == nil {
		values = values.Rebalance()
	}
	step := stream.To(values, set.sinkName(), sink).Parallel(set.Tasks).Isolate()
	if set.Policy {
		step.Drop()
	}
}
