package stream

import (
	"context"

	"github.com/askback/askback/internal/operator"
)

// From begins a stream with the values of a source. The source and the steps after it are one operator as long as they only
// compute: a step that keeps state, a sink of To, or a step with Retry, Drop or DeadLetters begins the next one. Between a source
// of package connect and its AssignTime, Drop and DeadLetters do not.
//
// A source of package connect may declare Drop or DeadLetters[[]byte] for the records that it cannot decode, that have no
// valid time for AssignTime, or whose values cannot be sent.
func From[T any](t *Topology, name string, from Source[T]) Stream[T] {
	if d, is := from.(declarer); is {
		return streamOf[T](declareStep(d.Declaration()))
	}
	n := t.add(name, source)
	out := n.output(operator.TypeOf[T]())
	if from == nil {
		t.reject(name, "the source is nil: give one")
		return streamOf[T](out)
	}
	n.from = from
	n.make = func(x site) *operator.Part {
		r, next := from.New(), operator.ByValue[T](x.push(out))
		reading := &operator.Reading{Reader: r, Reject: n.rejecter(x), DeadLetters: n.keepsRecords()}
		isRecord, _ := recordTest(from).(func(T) bool)
		guard := operator.NewGuard()
		reading.Out = guard
		count := func(v T) {
			if !guard.Free() && guard.Check() != nil {
				return
			}
			guard.Busy, guard.Used = true, true
			if isRecord == nil || isRecord(v) {
				reading.Records++
			}
			next(v)
			guard.Busy = false
		}
		reading.Read = func(ctx context.Context) error { return r.Next(ctx, count) }
		return &operator.Part{Reading: reading}
	}
	return streamOf[T](out)
}

// Map returns the stream of f's results. F must be deterministic, must not change variables that it closes over, and is
// called by several goroutines at once. A []byte in its argument is valid during the call, and may be part of its result.
func Map[T, U any](in Stream[T], name string, f func(T) U) Stream[U] {
	n := in.t.reader(name, step, in.from, operator.TypeOf[T](), f != nil)
	out := n.computes(operator.TypeOf[U]())
	n.make = func(x site) *operator.Part {
		next := operator.ByValue[U](x.push(out))
		p := operator.InPlace(func(v *T) { next(f(*v)) })
		p.Of = func(v T) { next(f(v)) }
		return stateless(p)
	}
	return streamOf[U](out)
}

// Update returns the stream of the values as f has changed them. It is Map for large values: a struct of more than four words
// is copied at each call that takes or returns it, which costs more than most functions do. F may change the fields of
// v, and what they refer to: no other step sees that. F must not keep v; its other duties are those of Map's function.
func Update[T any](in Stream[T], name string, f func(v *T)) Stream[T] {
	n := in.t.reader(name, step, in.from, operator.TypeOf[T](), f != nil)
	out := n.computes(n.ports[0].typ)
	n.make = func(x site) *operator.Part {
		next := operator.ByAddress[T](x.push(out))
		return stateless(operator.InPlace(func(v *T) {
			f(v)
			next(v)
		}))
	}
	return streamOf[T](out)
}

// TryMap is Map for a function that may fail or wait. The context ends when the task is stopped. An error fails the
// topology unless the step declares another policy (Retry, Drop, DeadLetters).
func TryMap[T, U any](in Stream[T], name string, f func(ctx context.Context, v T) (U, error)) Stream[U] {
	n := in.t.reader(name, step, in.from, operator.TypeOf[T](), f != nil)
	out := n.computes(operator.TypeOf[U]())
	n.make = func(x site) *operator.Part {
		next := operator.ByValue[U](x.push(out))
		return stateless(operator.InPlace(func(v *T) {
			if x.Failed() {
				return
			}
			u, err := f(x.Context(), *v)
			if err != nil {
				x.FailValue(err, n.ports[0].typ, operator.RefTo(v))
				return
			}
			next(u)
		}))
	}
	return streamOf[U](out)
}

// Filter returns the stream of the values for which keep returns true. Its duties are those of Map's function.
func Filter[T any](in Stream[T], name string, keep func(T) bool) Stream[T] {
	n := in.t.reader(name, step, in.from, operator.TypeOf[T](), keep != nil)
	out := n.computes(n.ports[0].typ)
	n.filter = func(v operator.Ref) bool { return keep(*operator.As[T](v)) }
	n.make = func(x site) *operator.Part {
		to := x.push(out)
		at, of := operator.ByAddress[T](to), operator.ByValue[T](to)
		p := operator.InPlace(func(v *T) {
			if keep(*v) {
				at(v)
			}
		})
		p.Of = func(v T) {
			if keep(v) {
				of(v)
			}
		}
		return stateless(p)
	}
	return streamOf[T](out)
}

// FlatMap returns the stream of the values that f passes to out, any number for each of its arguments. The job fails
// if out is called after f has returned, or by two goroutines at once. A []byte given to out need not stay as it is
// after out has returned. The other duties of f are those of Map's function.
func FlatMap[T, U any](in Stream[T], name string, f func(v T, out func(U))) Stream[U] {
	n := in.t.reader(name, step, in.from, operator.TypeOf[T](), f != nil)
	out := n.computes(operator.TypeOf[U]())
	n.piecemeal = true
	n.make = func(x site) *operator.Part {
		to, outlet := x.push(out), x.NewOutlet()
		next, held := operator.Lend[U](outlet, to), newHolder(x, out.typ, to)
		hold := operator.Lend[U](outlet, held.port())
		of := func(v T) {
			outlet.Open()
			if !x.Holds() {
				f(v, next)
				outlet.Shut()
				return
			}
			held.begin()
			f(v, hold)
			outlet.Shut()
			held.end(true)
		}
		p := operator.InPlace(func(v *T) {
			if x.Holds() {
				of(*v)
				return
			}
			outlet.Open()
			f(*v, next)
			outlet.Shut()
		})
		p.Of = of
		return stateless(p)
	}
	return streamOf[U](out)
}

// TryFlatMap is FlatMap for a function that may fail or wait; see TryMap. The output of a call that fails is taken back.
func TryFlatMap[T, U any](in Stream[T], name string, f func(ctx context.Context, v T, out func(U)) error) Stream[U] {
	n := in.t.reader(name, step, in.from, operator.TypeOf[T](), f != nil)
	out := n.computes(operator.TypeOf[U]())
	n.piecemeal = true
	n.make = func(x site) *operator.Part {
		to, outlet := x.push(out), x.NewOutlet()
		next, held := operator.Lend[U](outlet, to), newHolder(x, out.typ, to)
		hold := operator.Lend[U](outlet, held.port())
		return stateless(operator.InPlace(func(v *T) {
			if x.Failed() {
				return
			}
			emit, holds := next, n.guarded || x.Holds()
			if holds {
				emit = hold
				held.begin()
			}
			outlet.Open()
			err := f(x.Context(), *v, emit)
			outlet.Shut()
			if holds {
				held.end(err == nil)
			}
			if err != nil {
				x.FailValue(err, n.ports[0].typ, operator.RefTo(v))
			}
		}))
	}
	return streamOf[U](out)
}

// computes adds the output of a step that keeps nothing. The step does not change when its values happened, if they are of the same type.
func (n *node) computes(typ *operator.Type) *output {
	o := n.output(typ)
	o.when, _ = commonTime(n.ports[0])
	return o
}
