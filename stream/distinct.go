package stream

import (
	"reflect"
	"unsafe"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/codec"
)

// Distinct counts the different results of f. Results are the same if they would be one key: every NaN is one value, -0 is 0,
// and an instant is the same in all zones. It is exact, and so keeps each of them: many are better counted by a step with
// them as keys.
func Distinct[T any, V comparable](f func(v T) V) Aggregation[T, map[V]bool, int] {
	plain := distinct(f, nil)
	form := codec.IdentityFor(reflect.TypeFor[V]())
	if form == nil {
		return plain
	}
	agg := distinct(f, func(seen map[V]bool) map[V]bool { return unique(seen, form) })
	agg.former = &plain
	return agg
}

// distinct is Distinct with the function that drops values which are the same although they are not ==; nil if there are none.
//
// A map cannot find such a value, so it takes all of them, and is searched whenever its size is a power of two. It is
// replaced only if that halves it, so that the searches cost a constant time for each value.
func distinct[T any, V comparable](f func(v T) V, unique func(map[V]bool) map[V]bool) Aggregation[T, map[V]bool, int] {
	add := func(seen *map[V]bool, v V) {
		if *seen == nil {
			*seen = make(map[V]bool)
		}
		if (*seen)[v] {
			return
		}
		(*seen)[v] = true
		if n := len(*seen); unique != nil && n >= 8 && n&(n-1) == 0 {
			if fewer := unique(*seen); len(fewer) <= n/2 {
				*seen = fewer
			}
		}
	}
	return Aggregation[T, map[V]bool, int]{
		problem: missing("Distinct", f != nil),
		Add:     func(seen *map[V]bool, v T) { add(seen, f(v)) },
		Merge: func(into, from *map[V]bool) {
			for v := range *from {
				add(into, v)
			}
		},
		Result: func(seen *map[V]bool) int {
			if unique != nil {
				return len(unique(*seen))
			}
			return len(*seen)
		},
		large: true,
	}
}

// unique returns one of the values for each identity: the map itself if no two have the same.
func unique[V comparable](seen map[V]bool, identity *codec.Identity) map[V]bool {
	var first map[string]V
	var buf []byte
	var own *V
	doubtful := 0
	for v := range seen {
		if identity.OnlyNaN && seen[v] {
			continue
		}
		if own == nil {
			own, first = new(V), map[string]V{}
		}
		*own = v
		var err error
		if buf, err = identity.Append(buf[:0], unsafe.Pointer(own)); err != nil {
			return seen // the next snapshot fails with the same error
		}
		first[string(buf)] = v
		doubtful++
	}
	if len(first) == doubtful {
		return seen
	}
	fewer := make(map[V]bool, len(seen)-doubtful+len(first))
	for v := range seen {
		if identity.OnlyNaN && seen[v] {
			fewer[v] = true
		}
	}
	for _, v := range first {
		fewer[v] = true
	}
	return fewer
}

// followRules has the windows of a task aggregate as the rules of its log demand. add is the task's own Add.
func (a Aggregation[T, A, R]) followRules(f *windowing, add *func(*A, T)) {
	p := f.x.part(f.node)
	prepare, former := p.prepare, a.former
	if former == nil || prepare == nil {
		return
	}
	p.prepare = func(ctx bolt.Context) error {
		if f.x.rules.DistinctByEquality() {
			*add, f.merge = former.Add, *(*func(into, from unsafe.Pointer))(unsafe.Pointer(&former.Merge))
			f.result = func(to, acc unsafe.Pointer) { *(*R)(to) = former.Result((*A)(acc)) }
		}
		return prepare(ctx)
	}
}
