package stream

import (
	"cmp"
	"time"

	"github.com/askback/askback/internal/operator/timeline"
	"github.com/askback/askback/internal/stored/rules"
)

// Count counts the values.
func Count[T any]() Aggregation[T, int64, int64] {
	return Aggregation[T, int64, int64]{name: "Count", Add: func(n *int64, _ T) { *n++ }, Merge: func(into, from *int64) { *into += *from }}
}

// First finds the value that happened first, by the time that the stream was given (AssignTime, TimeBy); of several, the one that came first.
func First[T any]() Aggregation[T, dated[T], T] {
	return byTime[T]("First", func(at, best int64) bool { return at < best })
}

// Last finds the value that happened last, by the time that the stream was given (AssignTime, TimeBy); of several, the one that came last.
func Last[T any]() Aggregation[T, dated[T], T] {
	return byTime[T]("Last", func(at, best int64) bool { return at >= best })
}

// A dated is a value with its time; none if At is 0 and Some is false.
type dated[T any] struct {
	Some  bool
	At    int64
	Value T
}

// byTime finds the value whose time is better than that of all before it.
func byTime[T any](name string, better func(at, best int64) bool) Aggregation[T, dated[T], T] {
	return Aggregation[T, dated[T], T]{timed: func(when func(T) time.Time) Aggregation[T, dated[T], T] {
		own := copier[T]()
		return Aggregation[T, dated[T], T]{
			name:   name,
			copies: true,
			Add: func(best *dated[T], v T) {
				if at, _ := timeline.Nanos(when(v)); !best.Some || better(at, best.At) {
					*best = dated[T]{true, at, v}
					own.detach(&best.Value)
				}
			},
			Merge: func(into, from *dated[T]) {
				if from.Some && (!into.Some || better(from.At, into.At)) {
					*into = *from
				}
			},
			Result: func(best *dated[T]) T { return best.Value },
		}
	}}
}

// Both computes two aggregations of the same values, and joins their results:
//
//	stream.Both(stream.Count[Click](), stream.Last[Click](), func(n int64, last Click) Visit { return Visit{n, last.Page} })
//
// One of the two may be a Both itself.
func Both[T, A, B, R, S, U any](a Aggregation[T, A, R], b Aggregation[T, B, S], join func(R, S) U) Aggregation[T, bothOf[A, B], U] {
	if a.timed != nil || b.timed != nil {
		return Aggregation[T, bothOf[A, B], U]{
			problem: cmp.Or(a.problem, b.problem),
			timed: func(at func(T) time.Time) Aggregation[T, bothOf[A, B], U] {
				return Both(timedBy(a, at), timedBy(b, at), join)
			},
		}
	}
	first, second := resultOf(a), resultOf(b)
	two := Aggregation[T, bothOf[A, B], U]{
		Add: func(acc *bothOf[A, B], v T) {
			a.Add(&acc.First, v)
			b.Add(&acc.Second, v)
		},
		Result:  func(acc *bothOf[A, B]) U { return join(first(&acc.First), second(&acc.Second)) },
		problem: cmp.Or(a.problem, b.problem),
		name:    a.name + "," + b.name,
		large:   a.large || b.large,
		copies:  a.ownsBytes() && b.ownsBytes(),
	}
	if a.former != nil || b.former != nil {
		two.former = func(r rules.Rules, to *Aggregation[T, bothOf[A, B], U]) {
			was := Both(a.under(r), b.under(r), join)
			if to.Add, to.Merge = was.Add, was.Merge; r.DistinctByEquality() {
				to.Result = was.Result
			}
		}
	}
	if a.Merge != nil && b.Merge != nil {
		two.Merge = func(into, from *bothOf[A, B]) {
			a.Merge(&into.First, &from.First)
			b.Merge(&into.Second, &from.Second)
		}
	}
	if a.Add == nil || b.Add == nil || first == nil || second == nil {
		two.problem = cmp.Or(two.problem, "Both: an aggregation has no Add, or no Result although its accumulator is not the result: give it one")
	}
	two.problem = cmp.Or(two.problem, missing("Both", join != nil))
	return two
}

// A bothOf is the accumulators of two aggregations.
type bothOf[A, B any] struct {
	First  A
	Second B
}

// timedBy returns the aggregation for values that happened when at, a func(T) time.Time, tells; nil if that is unknown. Most do not depend on it.
func timedBy[T, A, R any](a Aggregation[T, A, R], at any) Aggregation[T, A, R] {
	if a.timed == nil {
		return a
	}
	of, _ := at.(func(T) time.Time)
	timed := a.timed(of)
	if timed.problem = cmp.Or(a.problem, timed.problem); of == nil {
		timed.problem = cmp.Or(timed.problem, "First and Last go by event time, and it is not known when the values happened: declare it with AssignTime, or with TimeBy behind that")
	}
	return timed
}

// resultOf returns Result, or what takes its place if R is A; nil if there is neither.
func resultOf[T, A, R any](a Aggregation[T, A, R]) func(acc *A) R {
	if a.Result == nil {
		same, _ := any(func(acc *A) A { return *acc }).(func(*A) R)
		return same
	}
	return a.Result
}
