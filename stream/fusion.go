package stream

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/bridge"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/stored/meaning"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/topology"
)

// A chain is consecutive steps that are fused to one operator: a spout or bolt of the topology underneath. It has the name of its first
// step.
//
// A step is fused with those that it reads if a value can reach it by a call: all its inputs come from one operator, forward,
// with as many tasks. It begins an operator of its own if
//
//   - it was declared Isolate or Nondeterministic, as a Lookup is, or reads a step that was;
//   - it was declared CloseIdle, which moves the event time of the whole operator;
//   - it has an error policy or retries: the runtime takes back the output of a failed call and repeats it, which must
//     repeat no other step (but see Fuse and planGuard);
//   - it keeps state or has effects, and would share an operator with a source, whose snapshots hold a position only (and
//     the few values that Combine keeps; but see Fuse and ForEach), or with a first step that has retries or a policy;
//   - it is a sink whose effects are not committed with a snapshot, and would share an operator with a step that keeps
//     state: the output of such a step depends on the order of its input, which is durable only where values leave the
//     operator. A restored task may take them in another order, and the effect would be that of a run that did not take
//     place;
//   - it is a sink that needs the message ids of its values (Identifier), or has keys and several tasks (KeyedSink);
//   - it is ticked on another interval;
//   - it assigns event time, and a step before it does so or has windows: an operator has one event time.
type chain struct {
	nodes    []*node // in the order of declaration: each after those it reads
	parallel int
	tick     time.Duration
	holders  map[*node]string // see compiler.holders
	inputs   []*channelIn
	streams  []*channelOut
	calls    map[*output][]portOf // the ports that a step's output reaches by a call
	warnings []string
	refusals []error
	fields   map[string][]string // of the streams of a spout or a bolt

	// See route, and meaning.Operator.
	needsOrderOf []string
	orders       map[string]meaning.Order

	pointwise bool  // see planTime
	releases  bool  // see releasesWhenIdle
	follows   *node // the windows whose clock its first step follows; see planClock
}

// A portOf is a port of a step.
type portOf struct {
	node *node
	port int
	edge int // of the port, by which the values come
}

// A channelOut is a stream that the operator emits on, for steps of other operators.
type channelOut struct {
	from     *output
	grouping grouping
	key      *operator.Keying
	name     string // "" is the default stream
	to       []*chain
}

// A channelIn is a stream that the operator reads.
type channelIn struct {
	from    *chain
	stream  *channelOut
	readers []portOf
	route   operator.Route
	shown   meaning.Input
}

func (o *chain) name() string { return o.nodes[0].name }

func namesOf(nodes []*node) (names []string) {
	for _, n := range nodes {
		names = append(names, n.name)
	}
	return names
}

func (in *channelIn) streamName() string {
	if in.stream.from.dead {
		return topology.DeadStream
	}
	return in.stream.name
}

// subscription returns the stream as package topology names it, "op" or "op:stream".
func (in *channelIn) subscription() string {
	if name := in.streamName(); name != "" {
		return in.from.name() + ":" + name
	}
	return in.from.name()
}

// operatorsOf places the steps of a topology. It places none if their links to spouts and bolts are in error.
func operatorsOf(t *Topology, r bridge.Request) *compiler {
	c := &compiler{t: t, request: r, of: make(map[*node]*chain)}
	t.link(r.Operators)
	c.checkLinks()
	if len(c.problems) > 0 {
		return c
	}
	c.placeRows()
	for _, n := range t.nodes {
		c.place(n)
	}
	return c
}

// place gives a step to the operator that it is fused with, or to a new one.
func (c *compiler) place(n *node) {
	c.planIdle(n)
	c.planGuard(n)
	parallel := c.parallel(n)
	o := c.fused(n, parallel)
	if o == nil {
		o = &chain{parallel: parallel, tick: n.tick, calls: make(map[*output][]portOf)}
		c.chains = append(c.chains, o)
	}
	o.nodes = append(o.nodes, n)
	o.tick = max(o.tick, n.tick)
	c.of[n] = o
}

// parallel returns how many tasks a step has.
func (c *compiler) parallel(n *node) int {
	if tasks := c.declaredTasks(n); tasks > 0 {
		return tasks
	}
	if len(n.ports) == 0 || len(n.ports[0].edges) == 0 {
		return 1
	}
	e := n.ports[0].edges[0]
	if from := c.of[e.from.node]; from != nil && e.grouping != global {
		return from.parallel
	}
	return 1
}

// declaredTasks returns the number that Parallel or Rescale has given a step; 0 if there is none.
func (c *compiler) declaredTasks(n *node) int { return cmp.Or(c.request.Rescaled[n.name], n.parallel) }

// fused returns the operator that a step is fused with, nil if it begins one.
func (c *compiler) fused(n *node, parallel int) *chain {
	if n.kind == source || n.isolated || n.closeIdle || n.hasPolicy() {
		return nil
	}
	var with *chain
	for e := range n.edges {
		o := c.of[e.from.node]
		if o == nil || e.grouping != forward || e.from.dead || e.from.node.isolated || e.from.node.panics || with != nil && o != with {
			return nil
		}
		with = o
	}
	switch {
	case with == nil || with.parallel != parallel || with.nodes[0].standsIn:
		return nil
	case with.takesSink(n):
	case n.keeps && (with.nodes[0].kind == source && (!n.small || n.tick > 0) || with.nodes[0].hasPolicy()):
		return nil
	case n.kind == sink && (writesAs[Identifier](n) || !writesAs[bolt.Committer](n) && with.remembers()):
		return nil
	case n.sinkKey != nil && parallel > 1 && !n.exact: // that of PostgreSQL keeps the plans of release 0.2
		return nil
	case n.tick > 0 && with.tick > 0 && n.tick != with.tick:
		return nil
	case n.assigns && (c.retimes(n) || slices.ContainsFunc(with.nodes, func(n *node) bool { return n.assigns || n.timed })):
		return nil // an operator has one event time, and its other steps may go by that of their input
	}
	return with
}

// remembers reports whether the output of one of the operator's steps depends on earlier input.
func (o *chain) remembers() bool {
	return slices.ContainsFunc(o.nodes, func(n *node) bool { return n.kind == step && n.keeps })
}

// channel joins two operators by a stream.
func (c *compiler) channel(from, to *chain, e edge, port portOf) {
	e.grouping = e.grouping.planned()
	if !e.from.node.standsIn && !e.from.dead {
		c.checkEncoding(e.from, port.node)
	}
	// A stream that is dealt out, or sent whole, serves all its readers; one by key those of one operator.
	var out *channelOut
	for _, s := range from.streams {
		if s.from == e.from && s.grouping == e.grouping && s.key == e.key && (e.grouping != keyed || slices.Contains(s.to, to)) {
			out = s
		}
	}
	if out == nil {
		out = &channelOut{from: e.from, grouping: e.grouping, key: e.key}
		if e.from.node.standsIn {
			out.name = e.from.label()
		}
		from.streams = append(from.streams, out)
	}
	if !slices.Contains(out.to, to) {
		out.to = append(out.to, to)
	}
	for _, in := range to.inputs {
		if in.stream == out {
			if writesAs[Identifier](port.node) {
				c.reject(port.node.name, "reads step %q twice, and its writers identify values by message ids (stream.Identifier): read it once", e.from.node.name)
			}
			in.readers = append(in.readers, port) // by a merge a step may read a stream twice
			return
		}
	}
	to.inputs = append(to.inputs, &channelIn{from: from, stream: out, readers: []portOf{port}})
}

// checkEncoding rejects a step that reads values through a channel which cannot carry them.
func (c *compiler) checkEncoding(o *output, reader *node) {
	if fields, err := o.typ.Fields(); err != nil {
		c.reject(reader.name, "reads step %q through a channel, since the two are not fused, and its values cannot be encoded: %v", o.node.name, err)
	} else if len(fields) == 0 {
		c.reject(reader.name, "reads step %q, whose values, of type %s, have no fields to encode", o.node.name, o.typ)
	}
}

// nameStreams gives the operator's streams their names: none to a single one, else that of the step that emits or, where a
// step has several, also that of the first reader.
func (c *compiler) nameStreams(o *chain) {
	o.streams = slices.DeleteFunc(o.streams, func(s *channelOut) bool { return s.from.dead }) // the runtime emits on that
	if len(o.streams) == 1 {
		return
	}
	taken := map[string]bool{topology.DeadStream: true}
	for _, s := range o.streams {
		name := s.from.node.name
		if s.from.tag != nil {
			name = s.from.tag.name
		}
		if taken[name] || !msgid.ValidName(name) {
			name = s.to[0].name()
		}
		base := name[:min(len(name), 60)]
		for i := 2; taken[name]; i++ {
			name = fmt.Sprintf("%s-%d", base, i)
		}
		taken[name], s.name = true, name
	}
}

// assigns reports whether one of the operator's steps assigns event time.
func (o *chain) assigns() bool {
	return slices.ContainsFunc(o.nodes, func(n *node) bool { return n.assigns })
}
