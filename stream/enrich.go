package stream

import (
	"time"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/join"
	"github.com/askback/askback/internal/stored/meaning"
)

// An Enriched is a stream that is to be joined to a table whose rows change in time.
type Enriched[K, L, R any] struct {
	sides   sides
	valid   time.Duration
	deletes func(operator.Ref) bool // nil: no version deletes its row
}

// Enrich joins each left value to the row of its key that was valid when the value happened. The right stream is a table: each of its values
// is a new version of the row of its key, valid from its own time until that of the next version.
//
//	priced := stream.Enrich(
//		stream.KeyBy(orders, Order.Currency),
//		stream.KeyBy(rates, Rate.Currency)).Inner("priced")
//
// A left value waits until event time has passed it, for only then all versions that it may meet have come; the values of a task leave in the order
// of their times. Event time, late values, and what does not depend on the order of input are as for Join, with two additions. Of two
// versions of the same time the one that came last counts. A late version, which is on LateRight, is not lost to the table: it counts for
// the left values that event time had not passed when it came.
//
// The report counts the left values that found no row as Unmatched, for Inner and Left alike.
//
// A task keeps the versions that a left value may still meet: of each key the last one for good, unless Expire sets a limit or
// DeleteWhen deletes the row.
func Enrich[K, L, R any](left Keyed[K, L], table Keyed[K, R]) Enriched[K, L, R] {
	return Enriched[K, L, R]{sides: sides{left: left.g, right: table.g}, valid: join.Forever}
}

// Expire ends the validity of a version after a time, although no other follows. A task then keeps no key for good.
func (e Enriched[K, L, R]) Expire(after time.Duration) Enriched[K, L, R] {
	if after < time.Millisecond || after > farthest {
		e.sides.left.t.reject("", "Expire(%v): take 1ms to ten years, or leave it out", after)
	}
	e.valid = after
	return e
}

// DeleteWhen declares which versions delete their row. From the time of such a version until that of the next one
// the key has no row, and when event time has passed it the task forgets the key.
//
// A late version of a key without a row is left out of the table if its task has forgotten a later deletion, which may
// have been that of its row. It is on LateRight all the same.
func (e Enriched[K, L, R]) DeleteWhen(is func(version R) bool) Enriched[K, L, R] {
	e.deletes = predicate(e.sides.left.t, "DeleteWhen", is)
	return e
}

// Keyless declares which keys stand for none, as NULL does in SQL. The table has no row of such a key, so Left emits
// a value with it alone. Without Keyless the zero value is a key like any other.
func (e Enriched[K, L, R]) Keyless(is func(key K) bool) Enriched[K, L, R] {
	e.sides.keyless = predicate(e.sides.left.t, "Keyless", is)
	return e
}

// DropLate drops the late values of the left stream, and does not repeat those of the table. The report counts both.
func (e Enriched[K, L, R]) DropLate() Enriched[K, L, R] {
	e.sides.drop = true
	return e
}

// Inner emits the left values for which there is a valid version, with it. The time of a pair is that of its left value.
func (e Enriched[K, L, R]) Inner(name string) Stream[Pair[L, R]] { return e.join(name, false) }

// Left emits all left values, those without a valid version alone.
func (e Enriched[K, L, R]) Left(name string) Stream[Pair[L, R]] { return e.join(name, true) }

func (e Enriched[K, L, R]) join(name string, outer bool) Stream[Pair[L, R]] {
	n, joined := addPairs[L, R](e.sides, name)
	n.state.Kind = meaning.Enrich
	if e.valid != join.Forever {
		n.state.Size, n.semantics = e.valid, "versions expire after "+e.valid.String()
	}
	n.make = func(x site) *operator.Part {
		return join.Enrich(x.Host, sideOfJoin[L](x, 0, e.sides.keyless, outer), sideOfJoin[R](x, 1, e.sides.keyless, false), e.valid, e.deletes, emitPairs[L, R](x))
	}
	return joined
}
