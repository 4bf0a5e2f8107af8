package stream

import (
	"maps"
	"slices"
	"strings"

	"github.com/askback/askback/internal/bridge"
	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/stored/meaning"
	"github.com/askback/askback/topology"
)

// Each spout and bolt has a node in the graph, its stand-in, so that the checks and plans of steps see through bolts.
// A spout stands in as a source, and a bolt as a step with state and a port for each subscription. A stand-in is not
// among Topology.nodes. It is an operator by itself, which the builder declares.

// standIn returns the node of a spout or a bolt. Until that is declared, the node has no inputs.
func (t *Topology) standIn(name string) *node {
	if t.standIns == nil {
		t.standIns = map[string]*node{}
	}
	if t.standIns[name] == nil {
		t.standIns[name] = &node{t: t, name: name, kind: step, standsIn: true, keeps: true}
	}
	return t.standIns[name]
}

// rowsOn returns the output of a stand-in for one of its streams, as values of a type; nil is for bolts.
func (n *node) rowsOn(stream string, typ *operator.Type) *output {
	for _, o := range n.outputs {
		if o.label() == stream && o.readAs == typ {
			return o
		}
	}
	o := n.output(nil)
	o.readAs = typ
	o.tag = &tagging{name: stream}
	if typ != nil {
		o.typ = typ.OfRows()
	}
	return o
}

// link brings the stand-ins up to date. It writes only what has changed, since tasks of an earlier Build may be
// reading the graph.
func (t *Topology) link(operators []bridge.Operator) {
	t.rows = nil
	for _, o := range operators {
		t.rows = append(t.rows, t.standIn(o.Name))
	}
	for _, o := range operators {
		n := t.standIn(o.Name)
		if o.IsSpout && n.kind != source {
			n.kind, n.keeps, n.from = source, false, o.Source
		}
		if n.idleAfter != o.IdleAfter {
			n.idleAfter = o.IdleAfter
		}
		ports := make([]port, len(o.Inputs))
		for i, in := range o.Inputs {
			if from := t.subscribed(in.From); from != nil {
				ports[i].edges = []edge{{from: from, grouping: groupingOfRows[in.Grouping]}}
			}
		}
		if !slices.EqualFunc(n.ports, ports, func(a, b port) bool { return slices.Equal(a.edges, b.edges) }) {
			n.ports = ports
		}
	}
}

var groupingOfRows = [...]grouping{
	bridge.InTurn: rebalance, bridge.ByContent: keyed, bridge.ByEmitter: keyed,
	bridge.ToAll: broadcast, bridge.ToFirst: global,
}

// all returns the steps, and then the stand-ins.
func (t *Topology) all() []*node { return slices.Concat(t.nodes, t.rows) }

// named returns the step, spout or bolt of a name; nil if there is none.
func (t *Topology) named(name string) *node {
	for _, n := range t.all() {
		if n.name == name {
			return n
		}
	}
	return nil
}

// subscribed returns the output that a bolt reads by "name" or "name:stream"; nil if there is none.
func (t *Topology) subscribed(from string) *output {
	name, stream, _ := strings.Cut(from, ":")
	n := t.named(name)
	switch {
	case n == nil:
		return nil
	case n.standsIn:
		return n.rowsOn(stream, nil)
	}
	return n.subscriptions()[from]
}

// subscriptions returns the outputs of a step by the names under which bolts read them.
func (n *node) subscriptions() map[string]*output {
	all := map[string]*output{}
	for i, o := range n.outputs {
		switch {
		case o.dead || o.records:
			all[n.name+":"+topology.DeadStream] = o
		case o.tag != nil:
			all[n.name+":"+o.tag.name] = o
		case slices.Contains(n.late, o):
			all[n.name+":late"] = o
		case i == 0:
			all[n.name] = o
		}
	}
	return all
}

// placeRows gives each stand-in its operator.
func (c *compiler) placeRows() {
	for _, o := range c.request.Operators {
		n := c.t.standIn(o.Name)
		c.of[n] = &chain{nodes: []*node{n}, parallel: o.Tasks, fields: o.Streams}
	}
}

// checkLinks rejects names that do not lead to a stream, and cycles. The other checks need a graph without these.
func (c *compiler) checkLinks() {
	known := strings.Join(namesOf(c.t.all()), ", ")
	for _, o := range c.request.Operators {
		n := c.t.standIn(o.Name)
		if c.t.named(o.Name) != n {
			c.reject(o.Name, "is declared twice, also as a spout or a bolt: give each a name of its own")
		} else if slices.Contains(n.ancestors(), n) {
			c.reject("", "bolt %q reads its own output: cut this cycle, for a topology has none", o.Name)
		}
		for _, in := range o.Inputs {
			c.checkSubscription(o.Name, in, known)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.t.standIns)) {
		n := c.t.standIns[name]
		for _, o := range n.outputs {
			if o.readAs != nil {
				c.checkRead(o, known)
			}
		}
	}
}

// checkSubscription rejects an input of a bolt that names a step and cannot read it, or names nothing.
func (c *compiler) checkSubscription(bolt string, in bridge.Input, known string) {
	name, _, _ := strings.Cut(in.From, ":")
	from := c.t.named(name)
	if from == nil {
		c.reject("", "bolt %q reads %.150q, and there is no step, spout or bolt of that name: there are %s",
			bolt, in.From, known)
		return
	}
	if from.standsIn {
		return // the builder checks these
	}
	streams := from.subscriptions()
	switch out := streams[in.From]; {
	case len(streams) == 0:
		c.reject(name, "bolt %q reads it, and a sink emits nothing: subscribe to the step before it", bolt)
	case out == nil:
		names := strings.Join(slices.Sorted(maps.Keys(streams)), ", ")
		c.reject(name, "bolt %q reads %.150q, which is none of its streams: it has %s", bolt, in.From, names)
	case in.Grouping == bridge.ByEmitter:
		c.reject(name, "bolt %q reads it by Direct or Keyed, and a step chooses no task: take GroupBy or Custom", bolt)
	case out.holdsRounds():
		c.reject(name, "bolt %q reads it, and it is a part of a table: subscribe to a step of table.Changes", bolt)
	}
}

// holdsRounds reports whether the values of an output are those that the steps of tables send each other.
func (o *output) holdsRounds() bool {
	fields, _ := o.typ.Fields() // channel reports the error
	return slices.Contains(fields, operator.ItemField) || slices.Contains(fields, operator.RecordField)
}

// checkRead rejects a call of Read whose stream does not exist, or lacks a field of its type.
func (c *compiler) checkRead(o *output, known string) {
	name, typ := o.node.name, o.readAs
	from := strings.TrimSuffix(name+":"+o.label(), ":")
	i := slices.IndexFunc(c.request.Operators, func(op bridge.Operator) bool { return op.Name == name })
	if i < 0 && c.t.named(name) != nil {
		c.reject("", "Read of %.150q, which is a step: use the Stream that declaring it has returned", from)
		return
	}
	if i < 0 {
		c.reject("", "Read of %.150q, and there is no spout or bolt of that name: there are %s", from, known)
		return
	}
	streams := c.request.Operators[i].Streams
	fields, ok := streams[o.label()]
	if !ok {
		c.reject("", "Read of %.150q, and %q declares no such stream: "+
			"declare it with Fields or Stream, or read one of %q", from, name, slices.Sorted(maps.Keys(streams)))
		return
	}
	own, _ := typ.Fields()
	switch _, missing, err := typ.Match(fields); {
	case err != nil:
		c.reject("", "Read[%s] of %q: its values cannot be decoded: %v", typ, from, err)
	case len(own) == 0:
		c.reject("", "Read[%s] of %q: the type has no exported field: give it some of %s",
			typ, from, strings.Join(fields, ", "))
	case len(missing) > 0:
		c.reject("", "Read[%s] of %q: the stream has the fields %s, and none for %s: read it as a struct, "+
			"and name the stream's field in a tag `askback:\"name\"`, or leave a field out by `askback:\"-\"`",
			typ, from, strings.Join(fields, ", "), strings.Join(missing, ", "))
	}
}

// connectRows joins the bolts to what they read.
func (c *compiler) connectRows() {
	for _, n := range c.t.rows {
		for i, p := range n.ports {
			for _, e := range p.edges {
				c.channel(c.of[e.from.node], c.of[n], e, portOf{node: n, port: i})
			}
		}
	}
}

// checkRowsRead rejects an operator that reads one stream of a spout or a bolt in two ways. It has one edge for it.
func (c *compiler) checkRowsRead(o *chain) {
	for i, in := range o.inputs {
		same := func(other *channelIn) bool { return other.from == in.from && other.stream.name == in.stream.name }
		if in.ofRows() && slices.ContainsFunc(o.inputs[:i], same) {
			c.reject(o.name(), "reads a stream of %q twice, by other keys or as other types: put a Map behind one Read",
				in.from.name())
		}
	}
}

// checkTimeOfRows rejects a step behind a spout or a bolt that event time does not reach. A step checks that when it is
// declared, but these may be declared later.
func (c *compiler) checkTimeOfRows(n *node) {
	needs := n.waitsForEventTime() && !n.combines && n.state.Kind != meaning.Process
	if !needs || len(c.t.rows) == 0 || len(c.t.problems) > 0 {
		return
	}
	for _, p := range n.ports {
		if from := untimed(p); from != "" {
			c.reject(n.name, "it goes by event time, which does not reach it: call AssignTime between it and %q", from)
		}
	}
}

// ofRows reports whether a spout or a bolt sends the input.
func (in *channelIn) ofRows() bool { return in.from.nodes[0].standsIn }

// aimOfRows returns how a spout or a bolt routes its tuples to the input; nil if the grouping does, or a step sends.
func (in *channelIn) aimOfRows() meaning.NewAim {
	if !in.ofRows() || in.route.Key == nil && !in.route.Forward {
		return nil
	}
	return in.route.OfRows(in.stream.from.typ, in.from.fields[in.stream.name], in.from.parallel)
}

// streamsForBolts returns the stream of an operator for each subscription of a bolt to a step.
func (c *compiler) streamsForBolts() map[bridge.Subscription]bridge.Stream {
	streams := map[bridge.Subscription]bridge.Stream{}
	for _, n := range c.t.rows {
		for _, in := range c.of[n].inputs {
			if in.ofRows() {
				continue
			}
			read := bridge.Stream{Name: in.subscription()}
			if form, err := codec.Exact(in.stream.from.typ.Type); err == nil { // else Build fails
				read.Decimals = form.Decimals()
			}
			for _, r := range in.readers {
				streams[bridge.Subscription{Bolt: n.name, Input: r.port}] = read
			}
		}
	}
	return streams
}
