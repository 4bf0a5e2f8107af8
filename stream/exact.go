package stream

import (
	"reflect"
	"slices"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/stored/rules"
)

// formUnder returns the form in which values of a type travel under some rules. ToExact tells that they go to an exactSink.
func formUnder(r rules.Rules, t reflect.Type, toExact bool) (*codec.Form, error) {
	switch {
	case r.KeepsValuesExact():
		return codec.Exact(t)
	case toExact && !r.FlattensValuesForSinks():
		return codec.WithOffsets(t)
	}
	return codec.For(t)
}

// Prepare implements bolt.Preparer: the rules decide the form of the values in a snapshot.
func (c *combiner) Prepare(ctx bolt.Context) error {
	c.rules = rules.Rules(ctx.Task().Rules)
	return nil
}

// An exactSink got the offsets of times, and empty bytes that are not nil, under the rules of format 2, when no other step did.
type exactSink interface{ Exact() }

// exact reports whether all steps that read an input are such sinks.
func (in *channelIn) exact() bool {
	return !slices.ContainsFunc(in.readers, func(r portOf) bool { return !r.node.exact })
}

// exact reports whether one of the operator's streams kept the difference for such a sink. None did after a step with state.
func (o *operator) exact(s *channelOut) bool {
	holds := func(n *node) bool { return n.kind == step && n.keeps && !n.assigns }
	return !slices.ContainsFunc(o.nodes, holds) && slices.ContainsFunc(s.to, func(to *operator) bool {
		return slices.ContainsFunc(to.inputs, func(in *channelIn) bool { return in.stream == s && in.exact() })
	})
}
