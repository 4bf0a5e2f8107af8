package stream

import (
	"slices"
	"time"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/topology"
)

// A Stream is the output of a step: values of type T on their way to the steps that read it. It is a description, valid
// while the topology is declared; any number of steps may read it.
//
// The methods Parallel, Isolate, Fuse, Retry, Drop, IncludePanics, Restart and Nondeterministic change the step that
// emits the stream, and return the stream, so that calls chain.
type Stream[T any] struct {
	t    *Topology
	from []edge
}

// Parallel sets how many tasks the step has, 1 to topology.MaxParallel. The default is as many as the step's first input
// has; for a source, and for a step that reads a Global stream, 1.
func (s Stream[T]) Parallel(tasks int) Stream[T] {
	stepOf(s.t, s.from, "Parallel").setParallel(tasks)
	return s
}

// Isolate keeps the step apart: it is an operator of its own, and values travel to it and from it encoded.
func (s Stream[T]) Isolate() Stream[T] {
	stepOf(s.t, s.from, "Isolate").isolated = true
	return s
}

// Retry tries a value again that the step cannot process, at most that many times, backoff apart. Such a step begins an
// operator of its own, so that no other step's state is changed twice.
func (s Stream[T]) Retry(times int, backoff time.Duration) Stream[T] {
	stepOf(s.t, s.from, "Retry").setRetry(times, backoff)
	return s
}

// Drop drops and counts a value that the step cannot process. The default is that the topology fails. Such a step begins an
// operator of its own, unless that would part AssignTime from a source of package connect.
func (s Stream[T]) Drop() Stream[T] {
	stepOf(s.t, s.from, "Drop").setDrop()
	return s
}

// IncludePanics extends the step's policy, Drop or DeadLetters, to a value at which the step panics. The task is restarted,
// since the panic may have left its state half changed, and tries the value once more; if the step panics again, the task is
// restarted and gives the value up. The default is that a second panic at a value fails the topology. No step is fused behind
// such a step.
func (s Stream[T]) IncludePanics() Stream[T] {
	stepOf(s.t, s.from, "IncludePanics").panics = true
	return s
}

// Restart sets the step's restart policy. The default is that of the topology; see Topology.Restart. Of fused steps only one
// may declare a policy.
func (s Stream[T]) Restart(p topology.RestartPolicy) Stream[T] {
	stepOf(s.t, s.from, "Restart").restart = p
	return s
}

// IdleAfter declares that event time goes on without a task of the source that has had no value for that long, at least a millisecond.
// Behind a source of package connect that holds for each partition. Values that it reads later may then come late. Without this event time waits for every task of every source.
func (s Stream[T]) IdleAfter(d time.Duration) Stream[T] {
	stepOf(s.t, s.from, "IdleAfter").setIdleAfter(d)
	return s
}

// Rebalance returns the stream dealt out evenly to the tasks of the steps that read it, which are not fused with it.
// The order of keys and partitions ends there, so a keyed sink behind it may end on a stale value of a key.
func (s Stream[T]) Rebalance() Stream[T] { return Stream[T]{s.t, regrouped(s.from, rebalance)} }

// Broadcast returns the stream with every value sent to every task of the steps that read it.
func (s Stream[T]) Broadcast() Stream[T] { return Stream[T]{s.t, regrouped(s.from, broadcast)} }

// Global returns the stream with every value sent to the first task of the steps that read it, which have one task unless
// Parallel sets another number.
func (s Stream[T]) Global() Stream[T] { return Stream[T]{s.t, regrouped(s.from, global)} }

// regrouped returns edges with another grouping.
//
//go:noinline
func regrouped(from []edge, g grouping) []edge {
	return edited(from, func(e *edge) { e.grouping, e.key = g, nil })
}

// edited returns changed copies of edges: other steps may read the stream as it was.
func edited(from []edge, change func(*edge)) []edge {
	to := slices.Clone(from)
	for i := range to {
		change(&to[i])
	}
	return to
}

// producer returns the one step that emits a stream, or nil after rejecting the call.
func producer(t *Topology, from []edge, method string) *node {
	switch {
	case t == nil:
		return nil // its reader reports that
	case len(from) != 1:
		t.reject("", "%s on the merge of several streams: call it on the step that reads them", method)
		return nil
	case from[0].from.node.standsIn:
		t.reject("", "%s on the stream of Read: call it on the spout or bolt %q, or on the step that reads the stream",
			method, from[0].from.node.name)
		return nil
	case from[0].from.tag != nil || from[0].from.dead || from[0].from.records:
		t.reject(from[0].from.node.name, "%s on a side output: call it on the step's own stream", method)
		return nil
	}
	return from[0].from.node
}

// stepOf is producer for a method that only sets something. After rejecting the call it returns
// a step of no topology.
//
// Go compiles each method of Stream four times for each type, with all that it inlines. So the
// methods have no branch, and what they call is kept from being inlined.
//
//go:noinline
func stepOf(t *Topology, from []edge, method string) *node {
	if n := producer(t, from, method); n != nil {
		return n
	}
	return &node{t: new(Topology)}
}

//go:noinline
func (n *node) setDrop() { n.policies = append(n.policies, topology.Drop) }

func (n *node) setParallel(tasks int) {
	if tasks < 1 || tasks > topology.MaxParallel {
		n.t.reject(n.name, "Parallel(%d): take 1 to %d", tasks, topology.MaxParallel)
		return
	}
	n.parallel = tasks
}

func (n *node) setRetry(times int, backoff time.Duration) {
	if times < 1 || backoff < 0 {
		n.t.reject(n.name, "Retry(%d, %v): take at least one retry, and a pause that is not negative", times, backoff)
		return
	}
	n.retry = topology.Retry{Times: times, Backoff: backoff}
}

func (n *node) setIdleAfter(d time.Duration) {
	if n.kind != source || d < time.Millisecond {
		n.t.reject(n.name, "IdleAfter(%v): it is for the stream of a source (From), and at least 1ms", d)
		return
	}
	n.idleAfter = d
}

// declared returns the topology to which a step that reads a stream is added. It panics on that of the zero Stream, which no
// topology could report.
func declared(t *Topology, step string) *Topology {
	if t == nil {
		panic("stream: step " + step + " reads the zero Stream: begin with From")
	}
	return t
}

// reader adds a step that reads one stream.
func (t *Topology) reader(name string, k kind, from []edge, typ *operator.Type, has bool) *node {
	n := declared(t, name).add(name, k, port{edges: from, typ: typ})
	n.needs(has)
	return n
}

// output adds an output to a step.
//
//go:noinline
func (n *node) output(typ *operator.Type) *output {
	o := &output{node: n, typ: typ}
	n.outputs = append(n.outputs, o)
	return o
}

// streamOf returns the stream of an output whose values are of type T.
func streamOf[T any](o *output) Stream[T] { return Stream[T]{o.node.t, []edge{{from: o}}} }

// Merge returns a stream of the values of several streams, in no order between them. The streams are of one topology.
// A stream that is given twice delivers each of its values twice.
func Merge[T any](streams ...Stream[T]) Stream[T] {
	var all Stream[T]
	for _, s := range streams {
		if all.t == nil {
			all.t = s.t
		}
		all.from = append(all.from, s.from...)
	}
	return all
}
