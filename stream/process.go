package stream

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/eventtime"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/process"
	"github.com/askback/askback/internal/stored/meaning"
	"github.com/askback/askback/state"
)

// Process adds a step with state and any number of inputs. New makes the processor of each task, a value of any type P;
// inputs join its methods to the streams whose values they take:
//
//	type Join struct{ orders *stream.State[string, Order] }
//
//	func (j *Join) Open(c *stream.Context) (err error) {
//		j.orders, err = stream.OpenState[string, Order](c, "orders")
//		return err
//	}
//	func (j *Join) Order(c *stream.Context, o Order, out func(Paid)) error     { … }
//	func (j *Join) Payment(c *stream.Context, p Payment, out func(Paid)) error { … }
//
//	paid := stream.Process("join", func() *Join { return new(Join) },
//		stream.OnKeyed(stream.KeyBy(orders, Order.ID), (*Join).Order),
//		stream.OnKeyed(stream.KeyBy(payments, Payment.OrderID), (*Join).Payment))
//
// A processor keeps its state in a State (OpenState), in a map of package state, in plain fields, which are
// saved as those of a bolt are, or in its snapshot, as a bolt.Snapshotter. Its methods must be deterministic: time and
// chance come from the Context. If P has a method Open(*Context) error, it is called first.
//
// One goroutine calls all methods of a processor. The job fails if out is called between these calls, or by two
// goroutines at once. An error fails the topology unless the step declares another policy.
func Process[P, Out any](name string, new func() P, inputs ...Input[P, Out]) Stream[Out] {
	all := make([]input, len(inputs))
	for i := range inputs {
		all[i] = inputs[i].input
	}
	start := func(by *operator.Outlet, to operator.Push) (out, p any) { return operator.Lend[Out](by, to), new() }
	o := addProcess(name, operator.TypeOf[Out](), all, new != nil, start)
	var processor P
	_, o.node.inOrder = any(processor).(operator.InOrder)
	return streamOf[Out](o)
}

// A processStart makes the function that emits and the processor of a task.
type processStart func(*operator.Outlet, operator.Push) (out, p any)

// addProcess adds the step of a Process. Has tells that the function that makes its processors is not nil.
func addProcess(name string, typ *operator.Type, inputs []input, has bool, start processStart) *output {
	var t *Topology
	for _, in := range inputs {
		t = cmp.Or(t, in.t)
	}
	if t == nil {
		panic("stream: Process " + name + " reads no stream: give it an input, such as On")
	}
	n := t.add(name, step)
	n.keeps, n.timed, n.state.Kind = true, true, meaning.Process
	out := n.output(typ)

	var takes, ticks, ends []input // one of takes for each port
	for _, in := range inputs {
		switch {
		case in.none:
			t.reject(name, "the method of an input is nil: give one")
		case in.take != nil:
			n.ports = append(n.ports, in.port)
			takes = append(takes, in)
		case in.tick != nil && in.every < time.Millisecond:
			t.reject(name, "OnTick(%v): take at least 1ms", in.every)
		case in.tick != nil:
			if n.tick != 0 && n.tick != in.every {
				t.reject(name, "ticks at two intervals, %v and %v: take one", n.tick, in.every)
			}
			n.tick = in.every
			ticks = append(ticks, in)
		case in.end != nil:
			ends = append(ends, in)
		default:
			t.reject(name, "an input is the zero Input: make it with On, OnKeyed, OnTick or OnEnd")
		}
	}
	if len(n.ports) == 0 {
		t.reject(name, "reads no stream: give it an input, such as On")
	}
	n.checkPorts()
	n.anyKey = len(ticks)+len(ends) > 0
	if slices.ContainsFunc(n.ports, port.clocked) {
		n.goByClock(cmp.Or(n.tick, glance))
	}
	if !has {
		t.reject(name, "the function that makes its processors is nil")
	}
	n.make = func(x site) *operator.Part {
		spec := x.process(takes)
		next, p := start(spec.Outlet, x.push(out))
		c := &Context{x: x, out: next, processor: p, tags: map[*tagging]any{}}
		run, part := process.New(x.Host, spec, func(ctx bolt.Context) error {
			c.Context = ctx
			if o, ok := p.(openedProcessor); ok {
				return o.Open(c)
			}
			return nil
		})
		c.run, part.Writer, part.User = run, closing(p), p
		part.LastTick = len(ticks) > 0
		part.Tick = func(now time.Time) {
			for _, in := range ticks {
				run.Besides(func() error { return in.tick(c, now) })
			}
			run.FireLeft()
		}
		if len(ends) > 0 {
			part.Finish = func() {
				for _, in := range ends {
					run.Besides(func() error { return in.end(c) })
				}
			}
		}
		for i, in := range takes {
			part.Ports = append(part.Ports, run.Port(i, in.take(c)))
		}
		return part
	}
	return out
}

// process describes a Process in a task. Takes has one for each port.
func (x site) process(takes []input) process.Spec {
	n, nodes := x.node, x.chain.nodes
	s := process.Spec{Trust: trustOf(n), Clocked: n.clocked, InTime: n.clocked || n.hasEventTime(), CloseIdle: n.closeIdle, HasPolicy: n.hasPolicy(),
		Interleaves: x.chain.interleaves(), Overtaken: n.overtaken, Outlet: x.NewOutlet(),
		First: nodes[slices.IndexFunc(nodes, func(n *node) bool { return n.keeps })] == n}
	if n.clocked {
		s.Tick = n.tick
	}
	for i, in := range n.ports {
		p := process.Port{Type: in.typ, Key: in.key}
		for _, e := range in.edges {
			lane := process.Edge{Timed: !n.clocked && e.from.node.emitsEventTime(), Broadcast: e.grouping == broadcast}
			if when := in.timeBy(e); lane.Timed && when != nil {
				lane.When = takes[i].timeBy(when)
			}
			p.Edges = append(p.Edges, lane)
		}
		s.Ports = append(s.Ports, p)
	}
	return s
}

// closing returns the processor as the runtime may call it besides its inputs' methods: with the optional interfaces of a
// bolt that concern state and resources, except Tick and Finish, which are inputs.
func closing(p any) any {
	switch p := p.(type) {
	case bolt.Committer, bolt.Snapshotter:
		return p
	}
	if c, ok := p.(io.Closer); ok {
		return onlyClose{c}
	}
	return nil
}

type onlyClose struct{ io.Closer }

// An Input joins one input of a Process to a method of its processor: values of a stream (On, OnKeyed), an interval
// (OnTick) or the end of all streams (OnEnd).
type Input[P, Out any] struct{ input input }

// An input is an Input to code that is not compiled for its types.
type input struct {
	t      *Topology
	port   port
	none   bool // the method is nil
	take   func(*Context) func(v operator.Ref) error
	timeBy timeReader
	every  time.Duration
	tick   func(*Context, time.Time) error
	end    func(*Context) error
}

// processorOf returns the processor of a task, which may be a nil interface.
func processorOf[P any](c *Context) P {
	p, _ := c.processor.(P)
	return p
}

// On calls f for each value of a stream. The tasks of the step share the values, as Broadcast, Global and Rebalance choose.
func On[P, T, Out any](in Stream[T], f func(p P, c *Context, v T, out func(Out)) error) Input[P, Out] {
	return inputOf(declared(in.t, "of On"), port{edges: in.from, typ: operator.TypeOf[T]()}, f)
}

// OnKeyed calls f for each value of a stream by key: the values with equal keys come to the same task.
func OnKeyed[P, K, T, Out any](in Keyed[K, T], f func(p P, c *Context, v T, out func(Out)) error) Input[P, Out] {
	if in.g.expire > 0 {
		in.g.t.reject("", "OnKeyed: the state of a Process expires if it is opened by OpenExpiringState: leave out ExpireAfter")
	}
	return inputOf(declared(in.g.t, "of OnKeyed"), in.g.port(operator.TypeOf[T]()), f)
}

//go:noinline
func inputOf[P, T, Out any](t *Topology, in port, f func(P, *Context, T, func(Out)) error) Input[P, Out] {
	take := func(c *Context) func(operator.Ref) error {
		p, next, detach := processorOf[P](c), c.out.(func(Out)), in.typ.Detach()
		return func(v operator.Ref) error {
			if detach != nil && c.run.Copies {
				detach(v)
			}
			return f(p, c, *operator.As[T](v), next)
		}
	}
	return Input[P, Out]{input{t: t, port: in, none: f == nil, take: take, timeBy: readTime[T]}}
}

// OnTick calls f on an interval of at least a millisecond. The time is recorded: a restored task is ticked at the same
// place with the same time.
//
// When all inputs have ended f is called once more, before OnEnd, with a time up to one interval ahead. A drain gives
// no such call: what the processor holds stays in its state.
func OnTick[P, Out any](every time.Duration, f func(p P, c *Context, now time.Time, out func(Out)) error) Input[P, Out] {
	tick := func(c *Context, now time.Time) error { return f(processorOf[P](c), c, now, c.out.(func(Out))) }
	return Input[P, Out]{input{every: every, tick: tick, none: f == nil}}
}

// OnEnd calls f once when all streams that the step reads have ended.
func OnEnd[P, Out any](f func(p P, c *Context, out func(Out)) error) Input[P, Out] {
	end := func(c *Context) error { return f(processorOf[P](c), c, c.out.(func(Out))) }
	return Input[P, Out]{input{end: end, none: f == nil}}
}

// A Context gives a processor the identity of its task, and time and chance that a replay repeats: the methods of
// bolt.Context. It belongs to the task's goroutine.
type Context struct {
	bolt.Context
	x         site
	run       *process.Task
	tags      map[*tagging]any // a func(T) each
	out       any              // the func(Out) that takes the processor's output
	processor any
}

// EventTime returns how far event time has come in the step, in UTC. That is its watermark, not the time of the value
// that it is given. It is the zero time before the first watermark, and bolt.EndOfTime when the inputs with event time
// have ended. In a timer's function it is the timer's time, and for a value that has waited (see OpenExpiringState)
// the time of that value. In a step that goes by processing time it is the time of the call. A replay returns the same.
func (c *Context) EventTime() time.Time {
	now := c.run.EventTime()
	if now == eventtime.End {
		return bolt.EndOfTime
	}
	return now.Time()
}

// refuse returns the error for state or timers that cannot be opened. A restart would not change it.
func (c *Context) refuse(what, name string, err error) error {
	return bolt.Permanent(fmt.Errorf("open %s %.80q of step %q: %w", what, name, c.x.node.name, err))
}

// untimed returns the error for something that needs time in a step that has none.
func (c *Context) untimed(what string) error {
	return fmt.Errorf("%s by event time, which does not reach the step: call AssignTime between it and step %s, "+
		"or ByProcessingTime on the stream to go by the time of the machine", what, untimed(c.x.node.ports[0]))
}

// Done returns the context of the running call, which ends when the task is stopped. A method that waits for an outside
// system must return when it ends.
func (c *Context) Done() context.Context { return c.x.Context() }

var _ state.Opener = (*Context)(nil)

// An openedProcessor has the optional method Open.
type openedProcessor interface{ Open(*Context) error }
