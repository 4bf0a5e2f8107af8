package stream

import (
	"cmp"
	"reflect"
	"slices"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/stored/meaning"
)

// The steps of package table are nodes like all others. Only their sequencer is made here: all
// tables that meet have one, so two become one when a step reads tables of both (docs/design/tables.md).

// A declarer is the Source by which package table adds a step.
type declarer interface{ Declaration() *operator.Declaration }

// A sequencer is the step that closes rounds. Its ports are feeds, and its outputs go to base tables.
type sequencer struct {
	*node
	feeds  []*node
	bases  []*node
	merged *sequencer // has taken its place
}

func (s *sequencer) current() *sequencer {
	for s != nil && s.merged != nil {
		s = s.merged
	}
	return s
}

// declareStep adds a step of package table.
//
//go:noinline
func declareStep(d *operator.Declaration) *output {
	var t *Topology
	var ports []port
	for _, in := range d.Inputs {
		of, p := portFor(d.Name, in)
		t, ports = cmp.Or(t, of), append(ports, p)
	}
	rounds := t.unite(d, ports)
	if d.Kind == meaning.BaseTable {
		ports[0].edges = []edge{{from: rounds.output(ports[0].typ), grouping: keyed, key: ports[0].key}}
	}
	n := t.add(d.Name, step, ports...)
	n.table, n.rounds, n.tick = d, rounds, d.Watches
	n.make = func(x site) *operator.Part { return d.Make(x.Host) }
	n.state.Kind, n.state.Rows, n.semantics = d.Kind, d.Rows, d.Semantics
	n.keeps, n.anyKey, n.timed = d.Kind != "", d.Kind != "", d.Kind != ""
	for _, problem := range d.Problems {
		t.reject(d.Name, "%s", problem)
	}
	if d.Sorts != nil {
		for _, before := range n.ancestors() {
			if from, has := before.from.(operator.EnumSource); has {
				from.SortedBy(d.Name, d.Sorts())
			}
		}
	}
	out := n.output(d.Output)
	if d.When != nil {
		when, _ := commonTime(ports[0])
		out.when = d.When(when)
	}
	switch {
	case d.Kind == meaning.BaseTable:
		rounds.bases = append(rounds.bases, n)
		f := d.Inputs[0].Feed
		feed := rounds.feeds[slices.IndexFunc(rounds.feeds, func(n *node) bool { return n.table.Feed == f })]
		_, n.state.Cache = feed.sourceOfFeed().from.(operator.Copier)
		encoder, mayEncode := feed.sourceOfFeed().from.(operator.KeyEncoder)
		f.EncodesKeys = mayEncode && encoder.EncodesKeys()
		if f.Transactions && !f.Marked {
			n.state.Loads = namesOf(slices.DeleteFunc(feed.ancestors(), func(n *node) bool { return n.kind != source }))
		}
	case d.Kind == meaning.TableOutput:
		n.state.Cache = d.Internal // a mirror is told all rows anew
	case d.Kind == meaning.TableEnrich:
		n.ports[1].aside = true
	case d.Feed != nil:
		d.Feed.LogsAhead = slices.ContainsFunc(ports[0].edges, func(e edge) bool { return e.from.node.logAhead != nil && *e.from.node.logAhead })
		n.rounds = t.addSequencer(n, d.Feed)
	}
	return out
}

// portFor makes the port of an input. All Streams are alike but for their names, and so are all Keyeds.
func portFor(step string, in operator.DeclaredInput) (*Topology, port) {
	type anyStream struct {
		t    *Topology
		from []edge
	}
	type anyKeyed struct{ g grouped }
	v := reflect.ValueOf(in.From)
	if to := reflect.TypeFor[anyKeyed](); v.CanConvert(to) {
		g := v.Convert(to).Interface().(anyKeyed).g
		if g.combine || g.every > 0 || g.expire > 0 {
			declared(g.t, step).reject(step, "it joins values and aggregates none: leave out Combine, Every and ExpireAfter")
		}
		return declared(g.t, step), g.port(in.Type)
	}
	s := v.Convert(reflect.TypeFor[anyStream]()).Interface().(anyStream)
	switch t := declared(s.t, step); {
	case in.Key != nil:
		g := t.keyBy(s.from, in.Key, true)
		return t, g.port(in.Type)
	case in.Global:
		return t, port{edges: regrouped(s.from, global), typ: in.Type}
	}
	return s.t, port{edges: s.from, typ: in.Type}
}

func (t *Topology) addSequencer(feed *node, f *operator.Feed) *sequencer {
	n := t.add(f.Sequencer, step, port{edges: []edge{{from: feed.outputs[0], grouping: global}}, typ: f.Records})
	s := &sequencer{node: n, feeds: []*node{feed}}
	n.keeps, n.assigns, n.anyKey, n.tick, n.rounds = true, true, true, f.Tick(), s
	n.state.Kind, n.state.Rows = meaning.Rounds, feed.name
	n.make = func(x site) *operator.Part {
		var feeds []operator.Feed
		for _, feed := range s.feeds {
			feeds = append(feeds, *feed.table.Feed)
		}
		var bases []operator.Base
		for _, base := range s.bases {
			from := slices.IndexFunc(s.feeds, func(f *node) bool { return f.table.Feed == base.table.Inputs[0].Feed })
			to := x.chain.streams[slices.IndexFunc(x.chain.streams, func(c *channelOut) bool { return c.to[0].nodes[0] == base })].to[0]
			bases = append(bases, operator.Base{Feed: from, Tasks: to.parallel, ID: base.table.Base})
		}
		return f.Sequence(x.Host, n.name, feeds, bases)
	}
	return s
}

// unite returns the one sequencer of the tables that a step reads; nil if it reads none.
func (t *Topology) unite(d *operator.Declaration, ports []port) (one *sequencer) {
	for i, in := range d.Inputs {
		if !in.Table {
			continue
		}
		switch other := ports[i].edges[0].from.node.rounds.current(); {
		case one == nil:
			one = other
		case other == one || other.t != t:
		case one.leadsTo(other.node) || other.leadsTo(one.node):
			t.reject(d.Name, "one of its tables is made from a stream that the other has a part in, so they cannot share rounds: "+
				"derive it by the steps of package table, or join that stream to the table with Enrich")
		case slices.Index(t.nodes, one.node) < slices.Index(t.nodes, other.node):
			one.take(other)
		default:
			other.take(one)
			one = other
		}
	}
	return one
}

// leadsTo reports whether there is a path from a step to another.
func (n *node) leadsTo(other *node) bool {
	return slices.Contains(inOrder([]*node{other}), n)
}

// take makes the feeds and tables of another sequencer its own.
func (s *sequencer) take(other *sequencer) {
	for _, o := range other.outputs {
		o.node = s.node
	}
	s.ports, s.outputs = append(s.ports, other.ports...), append(s.outputs, other.outputs...)
	s.feeds, s.bases = append(s.feeds, other.feeds...), append(s.bases, other.bases...)
	s.tick, s.state.Rows, other.merged = min(s.tick, other.tick), s.state.Rows+" "+other.state.Rows, s
	ordered := inOrder(slices.DeleteFunc(slices.Clone(s.t.nodes), func(n *node) bool { return n == other.node }))
	s.t.nodes = slices.DeleteFunc(ordered, func(n *node) bool { return n.standsIn })
}

// inOrder returns some steps and all before them, each after those that it reads.
func inOrder(nodes []*node) (all []*node) {
	seen := map[*node]bool{}
	var visit func(n *node)
	visit = func(n *node) {
		if !seen[n] && n.t == nodes[0].t {
			seen[n] = true
			for e := range n.edges {
				visit(e.from.node)
			}
			all = append(all, n)
		}
	}
	for _, n := range nodes {
		visit(n)
	}
	return all
}

// checkResults refuses a step of a table whose results would be wrong, or would never come.
func (c *compiler) checkResults(n *node) {
	if n.table == nil {
		return
	}
	if n.table.Refusal != "" {
		c.refuse(n, "%s", n.table.Refusal)
	}
	loads := n.table.Feed != nil && n.table.Feed.Transactions && !n.table.Feed.Marked
	if from := n.endlessSource(); loads && from != nil {
		c.refuse(n, "Load waits for the end of its stream, and source %q never ends: take Latest", from.name)
	}
}

// checkTable rejects numbers of tasks that a step of a table cannot have.
func (c *compiler) checkTable(n *node) {
	o, kind := c.of[n], n.state.Kind
	switch {
	case n.rounds == nil:
	case (kind == meaning.Rounds || kind == meaning.TableOutput) && o.parallel > 1:
		c.reject(n.name, "%d tasks: it needs all changes of a round, so it has one", o.parallel)
	case kind != "":
	case n.table.Feed == nil && o.nodes[0] == n:
		c.reject(n.name, "it runs in the tasks of step %q: give that one another number of tasks", n.ports[0].edges[0].from.node.name)
	case n.table.Feed != nil && n.table.Feed.Marked:
		several := func(e edge) bool {
			return e.grouping != global && c.of[e.from.node] != nil && c.of[e.from.node].parallel > 1
		}
		if edges := n.ports[0].edges; o.parallel > 1 || len(edges) > 1 || slices.ContainsFunc(edges, several) {
			c.reject(n.name, "the values of several tasks or streams have no order, and transactions need one: read one stream of one task")
		}
	}
}

// aside reports whether an input of the operator is the table of a step that goes by the event time of its stream.
func (in *channelIn) aside() bool { return in.readers[0].node.ports[in.readers[0].port].aside }
