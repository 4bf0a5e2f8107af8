package sim

import (
	"context"
	"slices"

	"github.com/askback/askback/internal/operator/lookup"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// lookupShapes are those with outside calls.
var lookupShapes = []Shape{
	{Name: "lookups", About: "typed: outside calls in a diamond, whose answers change and come in any order", copies: 2, typed: func(k *typed) {
		a := k.from("a", 2)
		b := k.lookup("b", a).tasks(2)
		c := k.process("c", ordered, b.global(), a.global())
		k.to("z", transactional, k.lookup("d", c))
	}},
	{Name: "lookup_windows", About: "typed: outside calls that fail, on several inputs with event time, and windows of their answers", timed: true, typed: func(k *typed) {
		b := k.lookup("b", k.merge(k.clock("t", k.from("a", 2)), k.clock("u", k.from("c", 1)))).tasks(1)
		d, late := k.windows("d", 2, tumbling, b)
		k.morgue("x", b.dead())
		k.to("y", transactional, late)
		k.to("z", sink, d)
	}},
}

// lookup adds a Lookup of a service that has another answer each time.
func (k *typed) lookup(name string, in flow) flow {
	in = in.through()
	st := k.reader(name, itemValue, in)
	st.computes(func(v value, d *draws, out func(item)) {
		v.item.Value = d.of(luckMoment)() // the history has each answer
		out(v.item)
	})
	return k.flowOf(st, stream.Lookup(in.read(), name, func(_ context.Context, v item) (item, error) {
		if err := k.w.outage(); err != nil {
			return item{}, err
		}
		if st.fails && k.w.poisons(name, k.running.id, v.Root) {
			return item{}, k.w.poisoned(k.running.id, v.Root, &topology.Operator{})
		}
		v.Value = k.w.luck.Uint64()
		return v, nil
	}, stream.InFlight(1+k.rand.IntN(3)*k.rand.IntN(3))))
}

// Calls implements lookup.Operator. A call is done when serve says so.
func (r *recorder) Calls() *lookup.Calls {
	op, ok := r.inner.(lookup.Operator)
	if !ok {
		return nil
	}
	calls := op.Calls()
	if calls != nil {
		calls.Slow = func(done func()) { r.slow = append(r.slow, done) }
	}
	return calls
}

// Begin implements lookup.Operator.
func (r *recorder) Begin(t tuple.Tuple) *lookup.Ticket {
	before := r.k.running
	defer func() { r.k.running = before }()
	r.k.running, r.id = r, t.ID()
	return r.inner.(lookup.Operator).Begin(t)
}

// Answer implements lookup.Operator.
func (r *recorder) Answer(t *lookup.Ticket) {
	if t == nil || len(t.Calls) == 0 || !t.Done() {
		r.k.w.violate("I3", "%v executes a tuple that has no answer", r.alias)
	} else {
		r.answers = t.Calls
	}
	r.inner.(lookup.Operator).Answer(t)
}

// noteAnswers adds the answers for the running tuple to its history.
func (r *recorder) noteAnswers() {
	for _, call := range r.answers {
		if answer, err := call.Result(); err == nil {
			r.note(luckMoment, answer.(item).Value)
		}
	}
	r.answers = nil
}

// serve lets some calls be done, in any order. It reports whether any was under way.
func (r *recorder) serve() bool {
	some, luck := len(r.slow) > 0, r.k.w.luck
	for len(r.slow) > 0 && luck.IntN(2) == 0 {
		i := luck.IntN(len(r.slow))
		r.slow[i]()
		r.slow = slices.Delete(r.slow, i, i+1)
	}
	return some
}
