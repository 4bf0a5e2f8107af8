package stream

import (
	"slices"
	"time"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/stored/meaning"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/state"
	"github.com/askback/askback/topology"
)

// A kind is the kind of a step.
type kind uint8

const (
	source kind = iota + 1
	step
	sink
)

// A node is a step as declared.
type node struct {
	t       *Topology
	name    string
	kind    kind
	ports   []port                    // its inputs
	outputs []*output                 // the first is the default one; none for a sink
	make    func(site) *operator.Part // makes its part of one task

	standsIn bool // for a spout or a bolt; see rows.go

	// How it is run.
	parallel         int // 0: as its first input
	isolated         bool
	fuse             bool // see Stream.Fuse
	nondeterministic bool // its output is stored before it is released
	retry            topology.Retry
	policies         []topology.ErrorPolicy
	panics           bool // the policy includes them
	guarded          bool // it applies the policy itself; see planGuard
	piecemeal        bool // it is a FlatMap
	restart          topology.RestartPolicy
	disk             *state.Disk
	standby          bool
	tick             time.Duration // 0: never

	// Its state.
	passesOn  bool         // it keeps no part of a value that it has emitted
	keeps     bool         // state, or effects outside: it must not run twice for a tuple
	plain     bool         // it is a sink without any state; see ForEach
	small     bool         // its state is small, and part of the position of a source that it is fused with
	combines  bool         // it joins values to one
	kept      keptState    // its accumulators
	state     meaning.Step // the kind and the settings of its state, for the plan's version; every step with state sets it
	semantics string       // these settings in words, for the printed plan

	// What else its state means; see describe.
	aggregation string // see Aggregation.name
	combinedBy  *operator.Keying

	// Its time.
	assigns   bool          // it assigns event time
	bound     time.Duration // how late its values may come, if it does
	maxAhead  time.Duration // of AssignTime
	tolerance time.Duration // of AssignTime: how far a timestamp may be ahead of the clock
	timed     bool          // it goes by the event time of its input: it has windows, or may have timers or keys that expire
	clocked   bool          // it goes by processing time instead
	closeIdle bool          // what waits for event time is closed when all sources are idle
	overtaken bool          // a later step goes on while its sources are idle; see planIdle
	lateness  time.Duration // event time is that much later behind it
	late      []*output     // of the values that come when their window is closed, or, of a join, when their partners may be forgotten
	dropsLate bool
	revisions *output // of what its results are before they are final; nil if it has none

	// revise makes the function that emits a result as a revision.
	revise func(next operator.Push) func(result operator.Ref, gone bool)

	// For the routing of values.
	inOrder bool                         // see operator.InOrder
	anyKey  bool                         // it emits in calls that belong to no key
	sinkKey operator.NewHash             // of a KeyedSink; nil: it knows no key
	timeOf  func(operator.Ref) time.Time // of AssignTime
	filter  func(operator.Ref) bool      // of Filter

	// Of a source, a sink and a Lookup.
	from      any           // the Source
	to        any           // the Sink
	logAhead  *bool         // nil: the source decides
	idleAfter time.Duration // 0: event time always waits for the source
	writer    func() any    // makes a writer, for its optional interfaces
	exact     bool          // it is an exactSink
	mustTick  bool          // the writers were declared to be ticked
	looksUp   bool

	// Of the steps of tables; see table.go.
	table  *operator.Declaration
	rounds *sequencer
}

// A port is one input of a step. All edges into it carry the same type.
type port struct {
	edges []edge
	typ   *operator.Type
	key   *operator.Keying // of a keyed port

	running bool // its stream was declared Running
	aside   bool // it has a table, whose rounds are not the step's event time
}

// An output is one typed output of a step.
type output struct {
	node    *node
	tag     *tagging       // of a side output
	dead    bool           // the dead letters of the step
	records bool           // those of a source or a guarded step, which emits them itself
	letters *operator.Type // that of Dead[T], for those of a step
	typ     *operator.Type
	when    any // a func(T) time.Time that tells when a value happened; nil if the step does not know

	key operator.NewHash // of the results of a step by key; nil: they begin with their key

	readAs *operator.Type // of a spout's or a bolt's stream: the type that Read was called for
}

// An edge leads from an output to a port.
type edge struct {
	from     *output
	grouping grouping
	key      *operator.Keying // for keyed
	when     any              // what TimeBy declares, in place of the output's own
	clocked  bool             // ByProcessingTime
}

type grouping uint8

const (
	forward   grouping = iota // to the next step: by a call if that is fused, else as routing.go has it
	rebalance                 // dealt out evenly, never by a call
	broadcast                 // to every task
	global                    // to the first task
	keyed                     // by key
)

// planned returns the grouping that an edge between two operators has in the plan.
func (g grouping) planned() grouping {
	if g == forward {
		return rebalance
	}
	return g
}

// add adds a step.
func (t *Topology) add(name string, k kind, ports ...port) *node {
	n := &node{t: t, name: name, kind: k, ports: ports}
	switch {
	case !msgid.ValidName(name):
		t.reject(name, "is not a name: take 1 to 64 of A-Z a-z 0-9 _ -")
	case slices.ContainsFunc(t.nodes, func(other *node) bool { return other.name == name }):
		t.reject(name, "is declared twice: give each step a name of its own")
	}
	n.checkPorts()
	t.nodes = append(t.nodes, n)
	return n
}

// needs rejects the step if a function that it was declared with is nil.
func (n *node) needs(there bool) {
	if !there {
		n.t.reject(n.name, "its function is nil: give one")
	}
}

// checkPorts rejects the step if it reads steps of another topology.
func (n *node) checkPorts() {
	for e := range n.edges {
		if from := e.from.node; from.t != n.t {
			n.t.reject(n.name, "reads step %q of topology %q: a topology cannot read another one's steps", from.name, from.t.name)
		}
	}
}

// policy returns the error policy of the step.
func (n *node) policy() topology.ErrorPolicy {
	if len(n.policies) > 0 && !n.rejects() && !n.guarded { // these apply their own
		return n.policies[0]
	}
	return topology.Fail
}

// hasPolicy reports whether a failed value is tried again or given up, so that the step must begin an operator.
func (n *node) hasPolicy() bool { return n.policy() != topology.Fail || n.retry != topology.Retry{} }

// reads reports whether a step or a bolt reads an output.
func (t *Topology) reads(o *output) bool { return slices.ContainsFunc(t.all(), o.leadsTo) }

// leadsTo reports whether an edge leads from the output to a step.
func (o *output) leadsTo(n *node) bool {
	return slices.ContainsFunc(slices.Collect(n.edges), func(e edge) bool { return e.from == o })
}

// edges yields the edges into all ports of a step.
func (n *node) edges(yield func(edge) bool) {
	for _, p := range n.ports {
		for _, e := range p.edges {
			if !yield(e) {
				return
			}
		}
	}
}

// ancestors returns the steps before a step, each after those that it reads.
func (n *node) ancestors() []*node { return upstream(n.ports, func(*node) bool { return false }) }

// upstream is ancestors for some ports. It does not look beyond a step at which it stops, nor aside.
func upstream(ports []port, stops func(*node) bool) (all []*node) {
	seen := map[*node]bool{}
	var visit func(n *node)
	visit = func(n *node) {
		for _, p := range n.ports {
			for _, e := range p.edges {
				if from := e.from.node; !seen[from] && !p.aside {
					if seen[from] = true; !stops(from) {
						visit(from)
					}
					all = append(all, from)
				}
			}
		}
	}
	visit(&node{ports: ports})
	return all
}
