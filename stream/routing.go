package stream

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/stored/meaning"
)

// The law of order: the values of one partition, and the results of one key, reach each later step in
// their order, whatever is fused. A channel keeps its order, so they must all take the same one.
//
//	edge without a grouping          a value goes
//	to a sink that knows its key     to the task of that key
//	to as many tasks, or fewer       to the one target of its sender
//	to more tasks                    to the task of the key that it last had
//	the same, and it has had none    to the tasks in turn: order ends
//
// In the plan each of them is a shuffle, which the sending operator steers (docs/design/channels.md).

// A heritage is what is known about the order of the values of an output.
type heritage struct {
	keyed, keyless bool   // some have had a key, and some have only the order of their source
	dealt          bool   // some have no key, since Rebalance has given up their order
	oneKey         *node  // the step at which all values of a task came to count as one key
	ended          string // an edge on their way at which order ends undeclared, in words, with the remedy

	rows []string // the spouts and bolts whose order some still have
}

func (h heritage) and(other heritage) heritage {
	rows := slices.Concat(h.rows, other.rows)
	slices.Sort(rows)
	return heritage{h.keyed || other.keyed, h.keyless || other.keyless, h.dealt || other.dealt,
		cmp.Or(h.oneKey, other.oneKey), cmp.Or(h.ended, other.ended), slices.Compact(rows)}
}

// checkInOrder rejects what operator.InOrder rules out.
func (c *compiler) checkInOrder(n *node) {
	if !n.inOrder {
		return
	}
	if edges := slices.Collect(n.edges); len(edges) > 1 {
		c.reject(n.name, "it needs the values of one source, and reads several streams: give each source such a step, and merge their results")
	} else if len(edges) == 1 && edges[0].from.node.kind != source {
		c.reject(n.name, "it needs all values of its source as they are, and reads step %q: move that behind it", edges[0].from.node.name)
	}
}

// route decides how values cross each edge between operators.
func (c *compiler) route() {
	c.heritage, c.followed = map[*output]heritage{}, map[*node]bool{}
	for _, n := range inOrder(c.t.all()) {
		if n.standsIn {
			c.passThrough(n)
			continue
		}
		in := heritage{keyless: n.kind == source}
		for e := range n.edges {
			in = in.and(c.cross(e, n))
		}
		if in.ended != "" && n.keepsLastOfKey() {
			c.refuse(n, "it writes by key, and a key may end on a stale value, since order ends before it: %s",
				in.ended)
		}
		if n.keepsLastOfKey() {
			c.of[n].needsOrderOf = append(c.of[n].needsOrderOf, in.rows...)
		}
		for _, o := range n.outputs {
			c.heritage[o] = n.bequeath(o, in)
		}
	}
	for _, o := range c.chains {
		c.planTime(o)
	}
}

// passThrough gives the streams of a spout or a bolt their heritage. Its tuples have no key that a step knows, only the
// order of their task. Package topology keeps that order through a bolt's Shuffle, so it is told what the bolt reads.
func (c *compiler) passThrough(n *node) {
	for _, in := range c.of[n].inputs {
		if in.from.orders == nil {
			in.from.orders = map[string]meaning.Order{}
		}
		h := c.heritage[in.stream.from]
		in.from.orders[in.streamName()] = meaning.Order{Of: h.rows, Ended: h.ended}
	}
	h := heritage{keyless: true, rows: []string{n.name}}
	for e := range n.edges {
		if e.grouping != rebalance {
			h.ended = cmp.Or(h.ended, c.heritage[e.from].ended)
		}
	}
	for _, o := range n.outputs {
		c.heritage[o] = h
	}
}

// keepsLastOfKey reports whether a step is a keyed sink, or feeds a table of Latest.
func (n *node) keepsLastOfKey() bool {
	if n.table != nil {
		return n.table.Feed != nil && !n.table.Feed.Transactions
	}
	return n.kind == sink && (n.sinkKey != nil || n.byKey())
}

// cross routes an edge into a step, and returns the heritage of the values that arrive.
func (c *compiler) cross(e edge, n *node) heritage {
	h, from, to := c.heritage[e.from], c.of[e.from.node], c.of[n]
	in := to.input(e)
	switch {
	case in == nil: // a call
	case e.grouping == keyed:
		h = heritage{keyed: true, ended: h.ended, rows: h.rows}
		if e.from.dead || e.from.node.standsIn { // the task emits them, and knows no key
			in.route = operator.Route{Key: e.key.OfValues, Forward: true, Always: true}
		}
	case e.grouping == rebalance:
		h, in.shown.EndsOrder = heritage{dealt: true}, to.parallel > 1
	case e.grouping != forward:
	case to.parallel == 1:
		in.shown.Routing = meaning.Forward
	case n.sinkKey != nil:
		in.shown.Routing, in.route = meaning.BySinkKey, operator.Route{Key: n.sinkKey, Forward: h.keyed || to.parallel <= from.parallel}
	case to.parallel <= from.parallel:
		in.shown.Routing, in.route.Forward = meaning.Forward, true
	default:
		return c.widen(in, h, n)
	}
	return h
}

// widen is cross for an edge towards more tasks.
func (c *compiler) widen(in *channelIn, h heritage, n *node) heritage {
	from, tasks := in.stream.from, c.of[n].parallel
	if h.keyed {
		in.shown.Routing, in.route.LastKey = meaning.ByLastKey, true
		c.follow(from)
	}
	if one := h.oneKey; one != nil && c.of[one].parallel < tasks {
		c.warn(n, "the results of each task of step %q have no keys of their own, and stay together to keep their order: they reach %d of its %d tasks. "+
			"Call Rebalance before it if their order does not matter, or else let it read by key (OnKeyed, ToKeyed)", one.name, c.of[one].parallel, tasks)
	}
	in.shown.EndsOrder = h.keyless || h.dealt
	if h.keyless {
		h.ended = fmt.Sprintf("step %q has more tasks than step %q, whose values have no key. "+
			"Give it no more tasks than that, or let it read by key (Process with OnKeyed). "+
			"If the order does not matter, call Rebalance before step %[1]q", n.name, from.node.name)
	}
	return h
}

// follow has the last key of the values of an output known where they are emitted.
func (c *compiler) follow(o *output) {
	n := o.node
	if o.dead || c.followed[n] {
		return
	}
	c.followed[n] = true
	if n.byKey() || n.mixesKeys() {
		return
	}
	for e := range n.edges {
		if e.grouping == rebalance || !c.heritage[e.from].keyed {
			continue
		}
		if in := c.of[n].input(e); in != nil {
			in.route.Carries = true
		}
		c.follow(e.from)
	}
}

// bequeath returns the heritage of an output of a step whose input has another.
func (n *node) bequeath(o *output, in heritage) heritage {
	if in.keyed && (o.dead || n.mixesKeys()) {
		in.keyless, in.dealt, in.oneKey = false, false, n
	}
	if o == n.outputs[0] && n.ordersResults() || o == n.revisions {
		in.ended, in.rows = "", nil
	}
	return in
}

// ordersResults reports whether the results of a key have their order whatever that of the step's input: they go by
// event time or by rounds, or only count.
func (n *node) ordersResults() bool {
	switch n.state.Kind {
	case meaning.Count, meaning.BaseTable:
		return true
	case meaning.Reduce, meaning.Aggregate:
		return n.state.Expires && !n.clocked
	case meaning.Process, meaning.Deduplicate, meaning.Join, meaning.Enrich, meaning.TableEnrich, meaning.AssignTime:
		return false
	}
	if n.aggregation != "" && !slices.ContainsFunc(strings.Split(n.aggregation, ","), dependsOnOrder) {
		return n.state.Kind != meaning.LastValues
	}
	return n.waitsForEventTime() && !n.combines
}

// dependsOnOrder reports whether the aggregation of a name may give another result for values in another order.
func dependsOnOrder(aggregation string) bool {
	return !slices.Contains([]string{"Count", "Sum", "Mean", "Min", "Max", "Distinct"}, aggregation)
}

// byKey reports whether all inputs of a step come by key.
func (n *node) byKey() bool {
	return len(n.ports) > 0 && !slices.ContainsFunc(n.ports, func(p port) bool { return p.key == nil })
}

// mixesKeys reports whether a step may emit the results of any key in one call.
func (n *node) mixesKeys() bool {
	some := slices.ContainsFunc(n.ports, func(p port) bool { return p.key != nil })
	return n.anyKey || !n.byKey() && (some || n.state.Kind == meaning.Sort)
}

// resultKey returns the hash of the keys that are in the values of an output; nil if they hold none.
func (o *output) resultKey() operator.NewHash {
	n := o.node
	switch late := slices.Index(n.late, o); {
	case !n.byKey() || n.mixesKeys() || n.state.Kind == meaning.Process:
		return nil
	case o.key != nil:
		return o.key
	case late >= 0:
		return n.ports[late].key.OfValues
	}
	return n.ports[0].key.OfResults // an Entry, a Result or a Revision
}

// input returns the input of the operator by which the values of an edge come; nil if they come by a call.
func (o *chain) input(e edge) *channelIn {
	for _, in := range o.inputs {
		if s := in.stream; s.from == e.from && s.key == e.key && s.grouping == e.grouping.planned() {
			return in
		}
	}
	return nil
}

// routes returns the routes of the edges that leave an operator.
func (c *compiler) routes(from *chain) (all []operator.Route) {
	for _, to := range c.chains {
		for _, in := range to.inputs {
			r := in.route
			if in.from != from || r.Key == nil && !r.LastKey && !r.Forward && !r.Carries {
				continue
			}
			if r.Stream, r.To = in.streamName(), to.name(); in.stream.from.dead {
				r.Letters = in.stream.from.typ
			}
			all = append(all, r)
		}
	}
	return all
}
