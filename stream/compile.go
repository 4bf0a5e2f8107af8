package stream

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/bridge"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/expiry"
	"github.com/askback/askback/internal/stored/meaning"
	"github.com/askback/askback/topology"
)

// compile adds the operators of a topology's steps to a builder; see bridge.Steps.
func compile(t *Topology, b *topology.Builder, r bridge.Request) (map[bridge.Subscription]bridge.Stream, bool) {
	c := operatorsOf(t, r)
	if len(c.problems) == 0 { // else the links to spouts and bolts are broken
		c.check()
	}
	problems := slices.Concat(t.problems, c.problems)
	for _, err := range problems {
		b.Reject(err)
	}
	if len(problems) > 0 {
		return nil, false // operators of steps in error would only report the same in other words
	}
	c.route()
	for _, o := range c.chains {
		o.declare(b, c.lower(o))
	}
	return c.streamsForBolts(), true
}

// check connects the steps, and rejects what cannot run.
func (c *compiler) check() {
	t := c.t
	c.checkRescaled()
	c.checkConversions()
	for _, n := range t.nodes {
		c.connect(n)
		c.checkKept(n)
		c.checkWriter(n)
		c.checkEmission(n)
		c.checkInOrder(n)
		c.checkTable(n)
		c.checkResults(n)
		c.checkTimeOfRows(n)
	}
	c.connectRows()
	c.tieStreams()
	if !slices.ContainsFunc(t.all(), func(n *node) bool { return n.kind == source }) {
		c.reject("", "has no source: begin with From")
	}
	for _, o := range c.chains {
		for _, n := range o.nodes {
			c.checkFuse(n)
		}
		c.checkRestart(o)
		c.checkDisks(o)
		c.checkRowsRead(o)
		c.nameStreams(o)
	}
}

type compiler struct {
	t        *Topology
	request  bridge.Request
	chains   []*chain
	of       map[*node]*chain
	problems []error

	// See routing.go.
	heritage map[*output]heritage
	followed map[*node]bool // a later edge goes by the keys that its results have
}

func (c *compiler) reject(step, format string, args ...any) {
	c.problems = append(c.problems, &Error{Topology: c.t.name, Step: step, Problem: fmt.Sprintf(format, args...)})
}

// warn reports a step whose results are right, but come later or with fewer tasks than its author means them to. The
// text ends with the remedy.
func (c *compiler) warn(n *node, format string, args ...any) {
	o := c.of[n]
	o.warnings = append(o.warnings, fmt.Sprintf("step %q: ", n.name)+fmt.Sprintf(format, args...))
}

// refuse reports a step that could give a wrong result. The text ends with the remedy. Unlike reject it leaves the plan
// whole, so that what an earlier release has stored for such a job can still be drained and saved.
func (c *compiler) refuse(n *node, format string, args ...any) {
	o := c.of[n]
	o.refusals = append(o.refusals, &Error{Topology: c.t.name, Step: n.name, Problem: fmt.Sprintf(format, args...)})
}

// checkRescaled rejects numbers of tasks that Parallel would reject, and names that no step has.
func (c *compiler) checkRescaled() {
	steps := namesOf(c.t.all())
	for _, name := range slices.Sorted(maps.Keys(c.request.Rescaled)) {
		if tasks := c.request.Rescaled[name]; !slices.Contains(steps, name) {
			c.reject("", "there is no step %.80q whose number of tasks could be another: the steps are %s", name, strings.Join(steps, ", "))
		} else if tasks < 1 || tasks > topology.MaxParallel {
			c.reject(name, "%d tasks: take 1 to %d", tasks, topology.MaxParallel)
		}
	}
}

// connect joins a step to those that it reads: by calls within an operator, by streams between two.
func (c *compiler) connect(n *node) {
	o := c.of[n]
	if n.kind != sink && n.kind != source && len(n.ports) == 0 {
		return // in error
	}
	for i, p := range n.ports {
		for j, e := range p.edges {
			to := portOf{n, i, j}
			from := c.of[e.from.node]
			if from == nil {
				continue // of another topology: in error
			}
			if from == o && e.grouping == forward {
				o.calls[e.from] = append(o.calls[e.from], to)
				continue
			}
			c.channel(from, o, e, to)
		}
		if p.key != nil && p.key.Err != nil {
			c.reject(n.name, "its key cannot be a key: %v", p.key.Err)
		}
	}
	switch {
	case n.mustTick && !writesAs[bolt.Ticker](n):
		c.reject(n.name, "Tick(%v): its writers have no method Tick (bolt.Ticker): give them one, or do not call Tick", n.tick)
	case n.tick < time.Millisecond && (n.mustTick || n.tick != 0):
		c.reject(n.name, "Tick(%v): take at least 1ms", n.tick)
	}
	if n.state.Kind == meaning.Sort {
		c.checkSort(n)
	}
	c.planClock(n)
	c.checkLate(n)
	if !n.clocked && slices.ContainsFunc(n.ports, port.clocked) {
		c.reject(n.name, "ByProcessingTime: it has no windows, no timers and no state that expires by that time: leave it out, or call it on the stream that the step with these reads")
	}
	if n.closeIdle {
		c.checkCloseIdle(n)
	}
	if n.revisions != nil && !c.t.reads(n.revisions) && c.t.reads(n.outputs[0]) { // else only the program reads it
		c.reject(n.name, "no step reads what its results are before they are final: read it with Revisions, or leave out Lateness and Early")
	}
	if len(n.policies) > 1 {
		c.reject(n.name, "declares more than one error policy: call Drop or DeadLetters, once")
	}
	if n.panics && len(n.policies) == 0 && n.kind != source {
		c.reject(n.name, "IncludePanics extends an error policy, and the step declares none: call Drop or DeadLetters as well")
	}
	if i := slices.IndexFunc(n.outputs, func(o *output) bool { return o.dead || o.records }); i >= 0 && !c.t.reads(n.outputs[i]) {
		c.reject(n.name, "no step reads its dead letters: read the stream that DeadLetters returns, or call Drop")
	}
	if n.assigns && n.rounds == nil {
		c.checkPartitions(n)
	}
	if n.state.Expires && !n.clocked && n.hasEventTime() && timesByOutput(n.ports[0]) == nil {
		c.refuse(n, "%v", expiry.ErrUnknownTimes)
	}
	if n.rejects() && (n.hasPolicy() || n.panics) {
		c.reject(n.name, "a source takes neither Retry nor IncludePanics: it waits out outages by itself, and Drop or DeadLetters apply to records that it cannot decode")
	} else if n.kind == source && (n.hasPolicy() || n.panics) {
		c.reject(n.name, "a source has no error policy and no retries: declare them for the step that fails")
	}
}

// checkRestart rejects an operator whose steps declare several restart policies.
func (c *compiler) checkRestart(o *chain) {
	var first *node
	for _, n := range o.nodes {
		if n.restart == (topology.RestartPolicy{}) {
			continue
		}
		if first != nil {
			c.reject(n.name, "declares a restart policy, and so does step %q, which it is fused with: call Restart on one of them, or Isolate", first.name)
		}
		first = n
	}
}

// declare declares the operator.
func (o *chain) declare(b *topology.Builder, op *operator.Operator) {
	head := o.nodes[0]
	var n *topology.Node
	if head.kind == source {
		n = b.Spout(o.name(), op.Source())
	} else {
		n = b.Bolt(o.name(), op.Bolt)
	}
	n.Parallel(o.parallel)
	for _, s := range o.streams {
		fields, err := s.from.typ.Fields()
		if err != nil {
			b.Reject(err)
			continue
		}
		if s.name == "" {
			n.Fields(fields...)
		} else {
			n.Stream(s.name, fields...)
		}
	}
	if head.logAhead != nil {
		n.LogAhead(*head.logAhead)
	}
	if head.idleAfter > 0 {
		n.IdleAfter(head.idleAfter)
	}
	if len(o.streams) == 0 && head.kind == source {
		n.Fields("none") // a spout must have a stream; this one has no tuple on it
	}
	if slices.ContainsFunc(o.nodes, func(n *node) bool { return n.closeIdle }) {
		n.CloseIdle()
	}
	switch {
	case o.tick == 0 || head.kind == source:
	case slices.ContainsFunc(o.nodes, func(n *node) bool { return n.clocked }):
		n.AlignedTick(o.tick)
	default:
		n.Tick(o.tick)
	}
	for _, in := range o.inputs {
		from := in.subscription()
		switch in.stream.grouping {
		case broadcast:
			n.All(from)
		case global:
			n.Global(from)
		case keyed:
			n.Keyed(from)
		default:
			n.Shuffle(from)
		}
	}
	if head.retry != (topology.Retry{}) && !head.looksUp { // the calls of a Lookup make its retries, side by side
		n.Retry(head.retry.Times, head.retry.Backoff)
	}
	if head.nondeterministic {
		n.Nondeterministic(topology.PerFrame)
	}
	for _, node := range o.nodes {
		if node.disk != nil {
			n.OnDisk(node.disk)
		}
		if node.standby {
			n.Standby()
		}
		if node.restart != (topology.RestartPolicy{}) {
			n.Restart(node.restart)
			op.Traced.Store(node.restart.Attempts == 1)
		}
	}
	if head.panics {
		n.IncludePanics()
	}
	switch head.policy() {
	case topology.DeadLetter:
		n.DeadLetter()
	case topology.Drop:
		n.Drop()
	}
	var semantics []string
	for _, node := range o.nodes {
		if node.semantics != "" {
			semantics = append(semantics, node.semantics)
		}
	}
	n.Semantics(strings.Join(semantics, "; "))
	if len(o.nodes) > 1 {
		n.Note("fused: " + strings.Join(namesOf(o.nodes), ", "))
	}
}
