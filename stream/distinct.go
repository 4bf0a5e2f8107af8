package stream

import (
	"reflect"
	"time"
	"unsafe"

	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/stored/rules"
)

// Distinct counts the different results of f. Results are the same if they would be one key: every NaN is one value, -0 is 0,
// and an instant is the same in all zones. It is exact, and so keeps each of them: many are better counted by a step with
// them as keys.
func Distinct[T any, V comparable](f func(v T) V) Aggregation[T, map[V]bool, int] {
	plain, identity := distinct(f, new(codec.Identity)), codec.IdentityFor(reflect.TypeFor[V]())
	if identity == nil {
		return plain
	}
	agg := distinct(f, identity)
	agg.former = func(r rules.Rules, a *Aggregation[T, map[V]bool, int]) {
		if r.DistinctByEquality() {
			*a = plain
		}
	}
	return agg
}

// distinct is Distinct by an identity. That of == is the zero one.
//
// A map cannot find a NaN, or a big number at another address. So it takes all of these, and is searched for equal ones
// whenever its size is a power of two. It is replaced only if that halves it, so the searches cost a constant time for each value.
func distinct[T any, V comparable](f func(v T) V, identity *codec.Identity) Aggregation[T, map[V]bool, int] {
	add := func(seen *map[V]bool, v V) {
		if *seen == nil {
			*seen = make(map[V]bool)
		}
		for _, offset := range identity.Times {
			t := (*time.Time)(unsafe.Add(unsafe.Pointer(&v), offset))
			*t = t.UTC()
		}
		if (*seen)[v] {
			return
		}
		(*seen)[v] = true
		if n := len(*seen); n >= 8 && n&(n-1) == 0 {
			if fewer := unique(*seen, identity); len(fewer) <= n/2 {
				*seen = fewer
			}
		}
	}
	return Aggregation[T, map[V]bool, int]{
		name:    "Distinct",
		problem: missing("Distinct", f != nil),
		Add:     func(seen *map[V]bool, v T) { add(seen, f(v)) },
		Merge: func(into, from *map[V]bool) {
			for v := range *from {
				add(into, v)
			}
		},
		Result: func(seen *map[V]bool) int { return len(unique(*seen, identity)) },
		large:  true,
	}
}

// unique returns one of the values for each identity: the map itself if no two have the same.
func unique[V comparable](seen map[V]bool, identity *codec.Identity) map[V]bool {
	if identity.Form == nil {
		return seen
	}
	var first map[string]V
	var buf []byte
	var own *V
	doubtful := 0
	for v := range seen {
		if identity.OnlyNaN && seen[v] { // a value that holds a NaN is never found
			continue
		}
		if own == nil {
			own, first = new(V), map[string]V{}
		}
		*own = v
		var err error
		if buf, err = identity.Form.Append(buf[:0], unsafe.Pointer(own)); err != nil {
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
