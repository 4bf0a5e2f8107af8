package stream

import (
	"reflect"
	"slices"
	"time"
	"unsafe"

	"github.com/askback/askback/state"
	"github.com/askback/askback/tuple"
)

// An ordering puts the values of one task of a step into the order of event time. The step has one port, and is the
// first of its operator.
//
// Values of the same time are ordered by their channels, and then by arrival. So the order does not depend on how far
// one channel is read ahead of another.
type ordering struct {
	clock
	x          *instance
	node       *node
	read       timeReader
	when       []any // for each input of the operator the func(T) time.Time; nil if that of one is unknown
	sequential bool  // the values come in the same order in every run
	held       *hold
	ready      bool // the clock of a restored task is read
}

// A timeReader calls a func(T) time.Time for the value at an address.
type timeReader func(when any, v unsafe.Pointer) time.Time

func readTime[T any](when any, v unsafe.Pointer) time.Time {
	return when.(func(T) time.Time)(*(*T)(v))
}

func newOrdering(x *instance, n *node, read timeReader) ordering {
	o := ordering{clock: clock{now: minTime}, x: x, node: n, read: read, sequential: x.op.sequential()}
	if times := timesByOutput(n.ports[0]); times != nil {
		for _, in := range x.op.inputs {
			o.when = append(o.when, times[in.stream.from])
		}
	}
	x.origin = new(origin)
	return o
}

func (o *ordering) open(ctx state.Opener) (err error) {
	if err := o.clock.open(ctx); err != nil {
		return err
	}
	o.held, err = openHold(ctx, "held", o.node.ports[0].typ)
	return err
}

// restored reads the clock, and reports whether this is the first call since the task has begun.
func (o *ordering) restored() bool {
	if o.ready {
		return false
	}
	o.ready = true
	o.clock.read()
	return true
}

// timeOf returns the time of the value that has just come. It fails the call for an invalid time. Processing time is
// read for each value: the time of the last tick may be long ago, and a key would then be forgotten too early.
func (o *ordering) timeOf(v unsafe.Pointer) (at int64, ok bool) {
	if o.node.clocked {
		o.rise(o.x.task.Now().UnixNano())
		return o.now, true
	}
	t := o.read(o.when[o.x.origin.input], v)
	if at, ok = unixNano(t); !ok {
		o.x.fail(o.node, errTime(t), o.node.ports[0].typ, v)
	}
	return at, ok
}

// rise moves the clock, but never back.
func (o *ordering) rise(now int64) {
	if now > o.now {
		o.set(now)
	}
}

// reached reports whether only a late value could still come before one of that time. At the very time of the
// watermark another channel may bring one.
func (o *ordering) reached(at int64) bool {
	return at < o.now || at == o.now && (o.sequential || o.node.clocked)
}

// wait holds the value that has just come.
func (o *ordering) wait(at int64, v unsafe.Pointer) { o.held.put(o.x.origin.channel, at, v) }

// release passes the held values that event time has reached to a function, in order.
func (o *ordering) release(to func(at int64, v unsafe.Pointer)) {
	for at, ok := o.held.next(); ok && o.reached(at) && o.x.err == nil; at, ok = o.held.next() {
		_, v := o.held.take()
		to(at, v)
	}
}

// end returns the event time that releases all values up to the time limit; minTime if there are none.
func (o *ordering) end(limit int64) int64 {
	last := o.held.last(limit)
	if last == minTime || o.sequential {
		return last
	}
	return last + 1
}

// An origin tells from where the running tuple has come.
type origin struct {
	input   int // of the operator
	channel int // counted over all inputs
}

// noting returns a function that notes the origin of an input's tuples before it takes them.
func (o *origin) noting(op *operator, in *channelIn, take func(tuple.Tuple) error) func(tuple.Tuple) error {
	input, first := slices.Index(op.inputs, in), 0
	for _, before := range op.inputs[:input] {
		first += before.from.parallel
	}
	return func(t tuple.Tuple) error {
		*o = origin{input, first + int(t.Source().Index)}
		return take(t)
	}
}

// sequential reports whether one chain of single tasks leads from a source to each task of the operator.
func (o *operator) sequential() bool {
	return len(o.inputs) == 0 || len(o.inputs) == 1 && o.inputs[0].from.parallel == 1 && o.inputs[0].from.sequential()
}

// interleaves reports whether the order of an operator's values with event time depends on how far one task before it
// is ahead of another.
func (o *operator) interleaves() bool {
	if o.assigns() {
		return false
	}
	channels := 0
	for _, in := range o.inputs {
		if in.stream.from.node.emitsEventTime() {
			if channels += in.from.parallel; channels > 1 || in.from.interleaves() {
				return true
			}
		}
	}
	return false
}

// timesByOutput returns the func(T) time.Time of each output that a port reads; nil if one is unknown.
func timesByOutput(p port) map[*output]any {
	times := make(map[*output]any)
	for _, e := range p.edges {
		when := e.when
		if when == nil {
			when = e.from.when
		}
		other, twice := times[e.from]
		if when == nil || reflect.TypeOf(when).In(0) != p.typ.Type || twice && !sameFunction(when, other) {
			return nil
		}
		times[e.from] = when
	}
	return times
}

// needsTimes rejects a step if it is not known when its values happened.
func (n *node) needsTimes(remedy string) {
	p := n.ports[0]
	if from := untimed(p); from != "" {
		n.t.reject(n.name, "it goes by event time, which does not reach it: call AssignTime between it and step %q%s", from, remedy)
	} else if timesByOutput(p) == nil {
		timeOf(n.t, n.name, p) // says why
	}
}

// ordered adds a step that emits values of the stream as they are.
func (g *grouped) ordered(name, method string, values *valueType) (*node, *output) {
	n := declared(g.t, name).add(name, step, g.port(values))
	n.keeps, n.timed = true, true
	if g.combine || g.every > 0 || g.expire > 0 {
		n.t.reject(name, "%s emits values and aggregates none: leave out Combine, Every and ExpireAfter", method)
	}
	return n, n.computes(values)
}
