package stream

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/askback/askback/internal/stored/rules"
)

// An Aggregation folds values of type T into an accumulator of type A, and makes a result of type R of that. An accumulator begins as the
// zero value of A, which must be a type that package state can store. The functions must be deterministic.
//
// Count, Sum, Min, Max, Mean, First, Last, TopK, MaxBy, Distinct and Collect make aggregations, Both joins two, and Fold makes one of functions.
type Aggregation[T, A, R any] struct {
	// Add adds a value. If A holds []byte, those of v are copies, which it may keep.
	Add func(acc *A, v T)
	// Merge adds the values of from to into. It does not change from, and into must not share memory with it. It must be associative.
	// Hopping windows, sessions, Lateness and Early need it; else it may be nil.
	Merge func(into, from *A)
	// Result makes the result, for which it may use the accumulator up. It may be nil if R is A.
	Result func(acc *A) R

	timed   func(at func(T) time.Time) Aggregation[T, A, R] // makes the aggregation for values that happened when at tells; nil if they are known
	name    string                                          // stored with its state, so never change one; of Both the two with a comma
	problem string                                          // of the arguments of the function that made it
	large   bool                                            // accumulators grow with the values
	copies  bool                                            // Add copies the []byte that it keeps

	former func(rules.Rules, *Aggregation[T, A, R]) // makes a copy what it was under earlier rules; may be nil
}

// under returns the aggregation as it is under the rules of a log.
func (a Aggregation[T, A, R]) under(r rules.Rules) Aggregation[T, A, R] {
	if a.former != nil && !r.RefusesRisks() {
		a.former(r, &a)
	}
	return a
}

// A Number is a type that Sum and Mean can add.
type Number interface {
	~int | ~int8 | ~int16 | ~int32 | ~int64 | ~uint | ~uint8 | ~uint16 | ~uint32 | ~uint64 | ~float32 | ~float64
}

// Fold is the aggregation whose result is its accumulator. See Aggregation for whether merge may be nil.
func Fold[T, A any](add func(acc *A, v T), merge func(into, from *A)) Aggregation[T, A, A] {
	return Aggregation[T, A, A]{Add: add, Merge: merge}
}

// Sum adds a number of each value. The job fails if a sum does not fit into N, also if later values would bring it
// back. Floats are rounded at each addition, so take integers for money, and prefer float64 to float32.
func Sum[T any, N Number](of func(v T) N) Aggregation[T, N, N] {
	return Aggregation[T, N, N]{
		Add:     func(sum *N, v T) { *sum = plus(*sum, of(v)) },
		Merge:   func(into, from *N) { *into = plus(*into, *from) },
		name:    "Sum",
		problem: missing("Sum", of != nil),
		former: func(_ rules.Rules, a *Aggregation[T, N, N]) {
			a.Add = func(sum *N, v T) { *sum += of(v) }
			a.Merge = func(into, from *N) { *into += *from }
		},
	}
}

// plus adds two numbers. It panics if the sum wraps around, or if finite floats give an infinite one: the functions of
// an Aggregation return no errors.
func plus[N Number](a, b N) N {
	sum, isFloat := a+b, N(1)/2 != 0
	if isFloat && !finite(sum) && finite(a) && finite(b) || !isFloat && (sum < a) != (b < 0) {
		panic(overflow[N]{})
	}
	return sum
}

func finite[N Number](n N) bool { return math.Abs(float64(n)) <= math.MaxFloat64 }

// An overflow is the error of a sum of type N.
type overflow[N Number] struct{}

// Rejects implements guard.Rejection.
func (overflow[N]) Rejects() {}

func (overflow[N]) Error() string {
	return fmt.Sprintf("overflow: the sum does not fit into %T: have the function of Sum return a wider type, "+
		"or add values of decimal.Decimal with Fold, and convert the stored sums with stream.Convert", N(0))
}

// A mean is the accumulator of Mean.
type mean struct {
	Sum   float64
	Count int64
}

// Mean is the arithmetic mean of a number of each value. It adds them as float64, and fails as Sum does.
func Mean[T any, N Number](of func(v T) N) Aggregation[T, mean, float64] {
	return Aggregation[T, mean, float64]{
		name:    "Mean",
		problem: missing("Mean", of != nil),
		Add:     func(m *mean, v T) { m.Sum, m.Count = plus(m.Sum, float64(of(v))), m.Count+1 },
		Merge:   func(into, from *mean) { into.Sum, into.Count = plus(into.Sum, from.Sum), into.Count+from.Count },
		Result:  func(m *mean) float64 { return m.Sum / float64(m.Count) },
		former: func(_ rules.Rules, a *Aggregation[T, mean, float64]) {
			a.Add = func(m *mean, v T) { m.Sum, m.Count = m.Sum+float64(of(v)), m.Count+1 }
			a.Merge = func(into, from *mean) { into.Sum, into.Count = into.Sum+from.Sum, into.Count+from.Count }
		},
	}
}

// Min finds the least result of f over all values. NaN is less than any number, as in cmp.Less.
func Min[T any, V cmp.Ordered](f func(v T) V) Aggregation[T, reduced[V], V] {
	return extreme("Min", f, func(a, b V) bool { return cmp.Less(a, b) })
}

// Max finds the greatest result of f over all values. It is NaN only if all are.
func Max[T any, V cmp.Ordered](f func(v T) V) Aggregation[T, reduced[V], V] {
	return extreme("Max", f, func(a, b V) bool { return cmp.Less(b, a) })
}

func extreme[T any, V cmp.Ordered](name string, of func(v T) V, before func(a, b V) bool) Aggregation[T, reduced[V], V] {
	add := func(best *reduced[V], v V) {
		if !best.Some || before(v, best.Value) {
			best.Some, best.Value = true, v
		}
	}
	return Aggregation[T, reduced[V], V]{
		name:    name,
		problem: missing(name, of != nil),
		Add:     func(best *reduced[V], v T) { add(best, of(v)) },
		Merge: func(into, from *reduced[V]) {
			if from.Some {
				add(into, from.Value)
			}
		},
		Result: func(best *reduced[V]) V { return best.Value },
	}
}

// TopK finds the k values with the greatest rank, the greatest first. Values of equal rank are in the order in which they came. NaN
// is the least rank.
func TopK[T any, V cmp.Ordered](k int, rank func(v T) V) Aggregation[T, []T, []T] {
	own := copier[T]()
	add := func(top *[]T, v T) {
		if len(*top) > k { // an earlier program had a greater k
			*top = (*top)[:k]
		}
		t := *top
		if len(t) == k && !cmp.Less(rank(t[k-1]), rank(v)) {
			return
		}
		r := rank(v)
		i, _ := slices.BinarySearchFunc(t, r, func(other T, r V) int {
			if cmp.Less(rank(other), r) {
				return 1
			}
			return -1
		})
		if len(t) < k {
			t = append(t, v)
		}
		copy(t[i+1:], t[i:])
		t[i] = v
		own.detach(&t[i])
		*top = t
	}
	problem := ""
	if k < 1 {
		problem = "TopK: k is less than 1: take 1 or more"
	}
	return Aggregation[T, []T, []T]{
		Add: add,
		Merge: func(into, from *[]T) {
			for _, v := range *from {
				add(into, v)
			}
		},
		name:    "TopK(" + strconv.Itoa(k) + ")",
		problem: cmp.Or(problem, missing("TopK", rank != nil)),
		copies:  true,
	}
}

// MaxBy is the values with the greatest rank: all of them if several have it. TopK(1, rank) is the first one only, which with several tasks
// before the window may be another one in the next run. NaN is the least rank.
func MaxBy[T any, V cmp.Ordered](rank func(v T) V) Aggregation[T, []T, []T] {
	own := copier[T]()
	return Aggregation[T, []T, []T]{
		name:    "MaxBy",
		problem: missing("MaxBy", rank != nil),
		copies:  true,
		Add: func(best *[]T, v T) {
			if len(*best) > 0 {
				switch cmp.Compare(rank(v), rank((*best)[0])) {
				case -1:
					return
				case 1:
					clear(*best)
					*best = (*best)[:0]
				}
			}
			*best = append(*best, v)
			own.detach(&(*best)[len(*best)-1])
		},
		Merge: func(into, from *[]T) {
			if len(*into) == 0 || len(*from) > 0 && cmp.Less(rank((*into)[0]), rank((*from)[0])) {
				*into = append((*into)[:0], *from...)
			} else if len(*from) > 0 && !cmp.Less(rank((*from)[0]), rank((*into)[0])) {
				*into = append(*into, *from...)
			}
		},
	}
}

// Collect keeps all values for a function that must see a window as a whole. Those of a tumbling window are in the order in which they
// came; hopping windows and sessions have them in that order within each part that was merged.
// The function may reorder the values. It must not change what they refer to, since windows that overlap share that.
func Collect[T, R any](result func(all []T) R) Aggregation[T, []T, R] {
	return Aggregation[T, []T, R]{
		name:    "Collect",
		problem: missing("Collect", result != nil),
		Add:     func(all *[]T, v T) { *all = append(*all, v) },
		Merge:   func(into, from *[]T) { *into = append(*into, *from...) },
		Result:  func(all *[]T) R { return result(*all) },
		large:   true,
	}
}

// missing returns the problem of an aggregation whose function is not there.
func missing(name string, there bool) string {
	if there {
		return ""
	}
	return name + ": its function is nil: give one"
}
