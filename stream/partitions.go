package stream

import (
	"reflect"
	"slices"

	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/operator"

	"github.com/askback/askback/topology"
)

// partitioned reports whether the step is a source of package connect.
func (n *node) partitioned() bool {
	_, is := n.from.(reading.Partitioned)
	return is
}

// rejects reports whether the step is a source that applies its policy to undecodable records.
func (n *node) rejects() bool {
	_, is := n.from.(reading.Rejecter)
	return is || n.partitioned()
}

// deadRecords is deadLetters for such a source.
func (n *node) deadRecords(t, dead *operator.Type) *output {
	if t.Type != reflect.TypeFor[[]byte]() {
		n.t.reject(n.name, "the dead letters of a source are the records that it cannot decode: call DeadLetters[[]byte], not DeadLetters[%s]", t)
	}
	n.policies = append(n.policies, topology.DeadLetter)
	o := n.output(dead)
	o.records = true
	return o
}

// rejecter returns the function that applies a source's policy to a record; nil if it has none.
func (n *node) rejecter(x site) func(id string, raw []byte, cause error) (dead bool) {
	i := slices.IndexFunc(n.outputs, func(o *output) bool { return o.records })
	switch {
	case i >= 0:
		next := operator.ByValue[Dead[[]byte]](x.push(n.outputs[i]))
		return func(id string, raw []byte, cause error) bool {
			next(Dead[[]byte]{ID: id, Reason: reading.Reason(cause), Value: raw})
			return true
		}
	case len(n.policies) > 0:
		return func(string, []byte, error) bool { return false }
	}
	return nil
}

// keepsRecords reports whether a source has dead letters for its records.
func (n *node) keepsRecords() bool {
	return slices.ContainsFunc(n.outputs, func(o *output) bool { return o.records })
}

// checkPartitions rejects an AssignTime that gets the values of a source's partitions mixed, behind
// a channel. It would follow the partition that is furthest ahead, and the others would be late.
func (c *compiler) checkPartitions(n *node) {
	mixed := func(from *node) bool { return from.partitioned() && !from.isolated && c.of[from] != c.of[n] }
	if name := n.untimedFrom(mixed); name != "" {
		c.reject(n.name, "AssignTime keeps a watermark for each partition of source %q only if it is fused with it: call it right behind the source, "+
			"before any Merge, grouping, other Parallel, or step with state, Retry or IncludePanics. If one watermark is to hold for all partitions, call Isolate on the source", name)
	}
}
