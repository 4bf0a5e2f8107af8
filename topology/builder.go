package topology

import (
	"fmt"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/bridge"
	"github.com/askback/askback/spout"
)

// A Builder collects the operators of a topology. Its methods and those of its nodes never fail: Build reports all
// errors at once. One goroutine builds a topology.
type Builder struct {
	name      string
	problems  []error // reported by Build, beside the errors that it finds itself
	nodes     []*Node
	override  map[string]int // tasks of operators, in place of the declared numbers
	rescaled  map[string]int // tasks of steps and operators, likewise; only with typed steps
	bridge    *bridge.Bridge[*Builder]
	restart   RestartPolicy
	keeping   keeping
	maxDrift  time.Duration
	maxLinger time.Duration
}

// New begins a topology. A name here, as every name in a topology, is 1 to 64 of A-Z a-z 0-9 _ -.
func New(name string) *Builder { return &Builder{name: name} }

// A Topology is a program's declaration, to be run: a Builder, or a value that a package above this one turns into one,
// such as stream.Topology.
type Topology interface {
	Name() string
	// Builder returns the declared operators. Its Build reports the errors.
	Builder() *Builder
}

// Builder returns the builder itself, which makes it a Topology.
func (b *Builder) Builder() *Builder { return b }

// Reject adds an error that Build reports. It is for packages that declare operators on behalf of their users.
func (b *Builder) Reject(err error) { b.problems = append(b.problems, err) }

// Restart sets the restart policy of all operators that declare none of their own.
func (b *Builder) Restart(p RestartPolicy) *Builder {
	b.restart = p
	return b
}

// MaxLinger bounds how long a task holds tuples back to send more at once, at least a millisecond. A short time lowers latency
// and costs CPU time. By default a task waits up to 25 ms at full load or where its log is slow, as on a cluster, and up to a second where
// thousands of channels keep the process busy. A deploy may change it.
func (b *Builder) MaxLinger(d time.Duration) *Builder {
	if d < time.Millisecond {
		b.problems = append(b.problems, fmt.Errorf("MaxLinger(%v): take at least 1ms", d))
	}
	b.maxLinger = d
	return b
}

// MaxDrift bounds how far one source may be ahead of another in event time, at least a millisecond: where their tuples meet, those of the source that is
// ahead wait, and so does the source. Without it the tuples of the faster one gather in joins and windows.
func (b *Builder) MaxDrift(d time.Duration) *Builder {
	if d < time.Millisecond {
		b.problems = append(b.problems, fmt.Errorf("MaxDrift(%v): take at least 1ms", d))
	}
	b.maxDrift = d
	return b
}

// Name returns the name of the topology.
func (b *Builder) Name() string { return b.name }

// Spout adds a spout. It needs at least one stream.
func (b *Builder) Spout(name string, source spout.Source) *Node {
	return b.add(&Node{op: Operator{Name: name, Spout: source, Parallel: 1}, isSpout: true})
}

// Bolt adds a bolt. It needs at least one input. The factory is called once for each task in each incarnation, from several
// goroutines, and must return a new bolt each time, since tasks share no state.
func (b *Builder) Bolt(name string, factory func() bolt.Bolt) *Node {
	return b.add(&Node{op: Operator{Name: name, Bolt: factory, Parallel: 1}})
}

func (b *Builder) add(n *Node) *Node {
	b.nodes = append(b.nodes, n)
	return n
}

// A Node is an operator being declared. Each method returns the node, so that calls chain. Where a method sets
// one value, the last call counts; where it adds a stream or an input, each call adds one.
//
// A from names the stream to read: "op" is op's default stream, "op:name" a named one. The operator may be
// declared later, and may be a typed step; see stream.Of. A bolt may read several streams, but the same stream
// only once.
type Node struct {
	op      Operator // with the settings that a plan takes as they are
	isSpout bool

	streams  []stream
	inputs   []input
	ticks    bool          // Tick was called, if only with 0
	logs     bool          // LogAhead was called
	idles    bool          // and IdleAfter
	policies []ErrorPolicy // as declared; more than one is an error of Build
	restart  RestartPolicy
	keeping  keeping
}

// stream is a stream as declared, input a subscription as declared: neither is checked yet.
type (
	stream struct {
		name   string
		named  bool // by Stream, not by Fields
		fields []string
	}
	input struct {
		from     string
		step     string // see Edge.Step
		decimals []int  // see Edge.Decimals
		grouping Grouping
		fields   []string
		name     string
		pick     PickFunc
		pickMany MulticastFunc

		rebalances bool // it is a Shuffle by Node.Rebalance
	}
)

// Parallel sets how many tasks the operator has, 1 to MaxParallel. The default is 1.
func (n *Node) Parallel(tasks int) *Node {
	n.op.Parallel = tasks
	return n
}

// Fields declares the default stream.
func (n *Node) Fields(names ...string) *Node {
	n.streams = append(n.streams, stream{fields: names})
	return n
}

// Stream declares a named stream, which a task emits on with tuple.Emitter's On.
func (n *Node) Stream(name string, fields ...string) *Node {
	n.streams = append(n.streams, stream{name: name, named: true, fields: fields})
	return n
}

// Shuffle reads from in turn: each task gets as many tuples as any other.
//
// It gives way to a sink that writes by key, where a key would end on a stale value. The sink gets each key in one
// task. On the way to it, each sending task keeps to one task of the reader, and the plan warns if that leaves some
// without work. Use Rebalance where the order does not matter, as before the counter of a word count.
func (n *Node) Shuffle(from string) *Node { return n.read(input{from: from, grouping: Shuffle}) }

// Rebalance is a Shuffle that declares that the order of the tuples does not matter. It deals them out in turn also
// before a sink that writes by key.
func (n *Node) Rebalance(from string) *Node {
	return n.read(input{from: from, grouping: Shuffle, rebalances: true})
}

// LocalOrShuffle reads from in turn like Shuffle, but each source task prefers the tasks that run in its own worker, if
// there are any, to save hops. The tasks are loaded evenly only if every worker has as many of them for each source task in
// it. When tasks move, sources follow after some thousand tuples. In a local run it is Shuffle.
func (n *Node) LocalOrShuffle(from string) *Node {
	return n.read(input{from: from, grouping: LocalOrShuffle})
}

// GroupBy reads from by key: the tuples with equal values in these fields come to the same task. An integer
// never equals a float. Decimals must all have one scale, or all be trimmed: a task fails if it sees a mixture.
func (n *Node) GroupBy(from string, fields ...string) *Node {
	return n.read(input{from: from, grouping: GroupBy, fields: fields})
}

// PartialKey reads from by key, each key divided between two tasks, so that a few frequent keys do not overload
// one. Merge the results of the two downstream.
func (n *Node) PartialKey(from string, fields ...string) *Node {
	return n.read(input{from: from, grouping: PartialKey, fields: fields})
}

// All reads from in each task: every task receives every tuple.
func (n *Node) All(from string) *Node { return n.read(input{from: from, grouping: All}) }

// Global reads from in the first task: it receives every tuple.
func (n *Node) Global(from string) *Node { return n.read(input{from: from, grouping: Global}) }

// Direct reads from by the emitter's choice: it names the task of each tuple with tuple.Row's To.
func (n *Node) Direct(from string) *Node { return n.read(input{from: from, grouping: Direct}) }

// Keyed reads from by the key that its emitter computes for each tuple: tuples with the same hash (tuple.Row's Key) come
// to the same task.
func (n *Node) Keyed(from string) *Node { return n.read(input{from: from, grouping: Keyed}) }

// Custom reads from, and pick chooses the targets. The name represents the function in the plan's version: give a new one
// when the function changes. See PickFunc for its duties.
func (n *Node) Custom(from, name string, pick PickFunc) *Node {
	return n.read(input{from: from, grouping: Custom, name: name, pick: pick})
}

// Semantics declares the settings that give the operator's state its meaning, such as the size of its windows. The text is printed with
// the plan and is part of its version, so a program with other settings is refused where it would misread a log.
func (n *Node) Semantics(settings string) *Node {
	n.op.Semantics = settings
	return n
}

// Note adds a remark that the printed plan shows with the operator.
func (n *Node) Note(remark string) *Node {
	n.op.Note = remark
	return n
}

func (n *Node) read(in input) *Node {
	n.inputs = append(n.inputs, in)
	return n
}

// Tick sets the interval of the bolt's Tick, at least a millisecond. It must implement bolt.Ticker.
func (n *Node) Tick(every time.Duration) *Node {
	n.op.Tick, n.ticks = every, true
	return n
}

// AlignedTick is Tick on the multiples of the interval since 1970, by the clock of the machine: with time.Minute, at each full minute.
func (n *Node) AlignedTick(every time.Duration) *Node {
	n.op.Aligned = true
	return n.Tick(every)
}

// IdleAfter declares that event time goes on without a spout that has had no tuple for that long, at least a millisecond. Tuples that
// it emits later may then come late. Without this event time waits for every source.
func (n *Node) IdleAfter(d time.Duration) *Node {
	n.op.IdleAfter, n.idles = d, true
	return n
}

// Rate limits a spout to so many tuples a second, which its tasks share evenly. A restored task is not held back until
// it has recovered. A deploy may change the rate. The default is 0, which sets no limit.
func (n *Node) Rate(perSecond float64) *Node {
	n.op.Rate = perSecond
	return n
}

// CloseIdle has the bolt's HandleIdle called when all sources before it are idle, which they must declare (IdleAfter). It must implement
// bolt.IdleHandler.
func (n *Node) CloseIdle() *Node {
	n.op.CloseIdle = true
	return n
}

// Nondeterministic declares that the bolt may emit other tuples on the same input, for example since it reads from an
// outside system or has a clock of its own. Its outputs are then logged before they are sent. The default is Optimistic.
func (n *Node) Nondeterministic(mode Pessimism) *Node {
	n.op.Pessimism = mode
	return n
}

// Retry tries a tuple again after a failed Execute, at most that many times, backoff apart, before the operator's error
// policy decides. The default is not to try again.
func (n *Node) Retry(times int, backoff time.Duration) *Node {
	n.op.Retry = Retry{Times: times, Backoff: backoff}
	return n
}

// DeadLetter emits a tuple with a failed Execute on the stream DeadStream, with the reason, and counts it; the operator
// continues with the next tuple. Some operator must read that stream. The default is that the topology fails.
func (n *Node) DeadLetter() *Node {
	n.policies = append(n.policies, DeadLetter)
	return n
}

// Drop drops and counts a tuple with a failed Execute; the operator continues with the next tuple. The default is that the
// topology fails.
func (n *Node) Drop() *Node {
	n.policies = append(n.policies, Drop)
	return n
}

// IncludePanics extends the operator's policy, DeadLetter or Drop, to a tuple at which Execute panics. The task is restarted,
// since the panic may have left its state half changed, and tries the tuple once more; if Execute panics again, the task
// is restarted and gives the tuple up. The default is that a second panic at a tuple fails the topology.
func (n *Node) IncludePanics() *Node {
	n.op.Panics = true
	return n
}

// Restart sets the operator's restart policy. The default is that of the topology; see Builder.Restart.
func (n *Node) Restart(p RestartPolicy) *Node {
	n.restart = p
	return n
}

// CPU declares how much of a core each of the tasks needs, in percent: 50 is half a core, 200 two. A cluster places
// tasks by it. The default is 0, which declares no need.
func (n *Node) CPU(percent int64) *Node {
	n.op.CPU = percent
	return n
}

// Memory declares how many bytes each of the tasks needs. A cluster places tasks by it. The default is 0, which
// declares no need.
func (n *Node) Memory(bytes int64) *Node {
	n.op.Memory = bytes
	return n
}
