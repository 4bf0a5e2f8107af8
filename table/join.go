package table

import (
	"time"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/relation"
	"github.com/askback/askback/internal/stored/meaning"
	"github.com/askback/askback/stream"
)

// A Pair is a left row or value with a right row of its key. In outer joins one of the two may be
// missing, and is zero.
type Pair[L, R any] struct {
	Left              L
	Right             R
	HasLeft, HasRight bool
}

// OrNil returns a pointer to a value that is there, and else nil. It makes NULL of the missing side of a Pair, or of
// a field of that side:
//
//	shipped := table.OrNil(p.Right.At, p.HasRight)
func OrNil[T any](v T, there bool) *T {
	if !there {
		return nil
	}
	return new(v)
}

func setPair[L, R any](pair, left, right operator.Ref) {
	p := operator.As[Pair[L, R]](pair)
	if *p = (Pair[L, R]{HasLeft: left != nil, HasRight: right != nil}); p.HasLeft {
		p.Left = *operator.As[L](left)
	}
	if p.HasRight {
		p.Right = *operator.As[R](right)
	}
}

// A Joined is two tables that are to be joined.
type Joined[K, L, R any] struct{ j joined }

type joined struct {
	tables [2]handle
	sides  [2]relation.Side
	has    bool

	where    func(left, right operator.Ref) bool // may be nil
	unpaired bool
}

// Join joins each left row to the right rows that have its key. Either key may be a primary key, a
// foreign key, or any other function of a row; see stream.KeyBy for its types. A key that is nil,
// or has a field that is nil, is NULL: its row has no partner.
//
//	sales := table.Join(orders, shops, Order.Shop, Shop.Key).Inner("sales")
//
// The step keeps all rows of both tables. A change of one costs as much as the row has partners.
// So Map a table to the fields that you need: a change of the others then costs the join nothing.
func Join[K, L, R any](left Table[L], right Table[R], leftKey func(L) K, rightKey func(R) K) Joined[K, L, R] {
	return Joined[K, L, R]{joined{
		tables: [2]handle{left.handle, right.handle},
		sides:  [2]relation.Side{{Row: left.types.Row, Key: operator.KeyBy(leftKey)}, {Row: right.types.Row, Key: operator.KeyBy(rightKey)}},
		has:    leftKey != nil && rightKey != nil,
	}}
}

// Keyless declares which keys stand for none, as NULL does in SQL. A row with such a key has no
// partner. Without Keyless the zero value is a key like any other, unless it is or has a nil pointer.
func (j Joined[K, L, R]) Keyless(is func(key K) bool) Joined[K, L, R] {
	j.j.keyless(is != nil, func(key operator.Ref) bool { return is(*operator.As[K](key)) })
	return j
}

func (j *joined) keyless(has bool, is func(operator.Ref) bool) {
	j.sides[0].Keyless, j.sides[1].Keyless, j.has = is, is, j.has && has
}

// Where restricts which rows of one key are partners, as a further condition after ON does in SQL. So an outer join
// emits a row alone if the condition holds for none of the other side. The conditions of several calls must all hold.
//
// A change of a row then costs one call for each row that the other side has of its key.
func (j Joined[K, L, R]) Where(partners func(L, R) bool) Joined[K, L, R] {
	before := j.j.where
	j.j.has = j.j.has && partners != nil
	j.j.where = func(left, right operator.Ref) bool {
		return (before == nil || before(left, right)) && partners(*operator.As[L](left), *operator.As[R](right))
	}
	return j
}

// Semi returns the table of the left rows that have a partner, as EXISTS does in SQL. Without Where the step keeps
// only the keys of the right rows.
func (j Joined[K, L, R]) Semi(name string) Table[L] {
	j.j.sides[0].Matched = true
	return Table[L]{handle: j.j.filter(name)}
}

// Anti is Semi for the left rows that have no partner, as NOT EXISTS is.
func (j Joined[K, L, R]) Anti(name string) Table[L] {
	j.j.sides[0].Outer = true
	return Table[L]{handle: j.j.filter(name)}
}

func (j joined) filter(name string) handle {
	j.unpaired = true
	j.sides[1].Bare = j.where == nil
	types := j.tables[0].types
	return j.add(name, types, func(row, left, _ operator.Ref) { types.Row.Set(row, left) })
}

// Inner returns the table of all pairs.
func (j Joined[K, L, R]) Inner(name string) Table[Pair[L, R]] { return j.join(name, false, false) }

// Left is Inner with the left rows that have no partner.
func (j Joined[K, L, R]) Left(name string) Table[Pair[L, R]] { return j.join(name, true, false) }

// Full is Inner with the rows of both sides that have no partner.
func (j Joined[K, L, R]) Full(name string) Table[Pair[L, R]] { return j.join(name, true, true) }

func (j Joined[K, L, R]) join(name string, left, right bool) Table[Pair[L, R]] {
	j.j.sides[0].Outer, j.j.sides[1].Outer = left, right
	return Table[Pair[L, R]]{handle: j.j.add(name, typesOf[Pair[L, R]](), setPair[L, R])}
}

func (j joined) add(name string, pairs relation.Types, pair func(pair, left, right operator.Ref)) handle {
	s := step{Name: name, Kind: meaning.TableJoin, Semantics: "join of tables"}
	for i, suffix := range []string{"-left", "-right"} {
		s.Inputs = append(s.Inputs, j.tables[i].items(name+suffix, j.sides[i].Key, func() relation.Itemizer { return j.sides[i].Itemizer(byte(i)) }))
	}
	s.Make = relation.Join{
		Name: name, Sides: j.sides, Pairs: pairs, Pair: pair, Where: j.where, Unpaired: j.unpaired,
	}.Part
	s.needs(j.has)
	if j.sides[1].Bare {
		s.keeps(j.sides[0].Row)
	} else {
		s.keeps(j.sides[0].Row, j.sides[1].Row)
	}
	if j.unpaired {
		s.Semantics = "rows of a table by whether they have a partner"
	}
	if j.where != nil {
		s.Semantics += "; a change costs as much as the other side has rows of its key"
		s.Rows += " where"
	}
	return s.table(pairs)
}

// An Enriched is a stream that is to be joined to a table.
type Enriched[K, L, R any] struct {
	j      joined
	values untyped
}

// Enrich joins each value of a stream to the rows that have its key when it comes.
//
//	priced := table.Enrich(orders, customers, Order.Customer, Customer.Key).Left("priced")
//
// At each start the stream waits until the table has caught up, and later while the table has a bad
// row. Else it never waits for the table. A value meets the table as it was after some round; which
// one depends on how far both have come, and no failure changes it. For the row that was valid when
// a value happened, see stream.Enrich.
//
// A stream and a table of one postgres.Follow meet in the order of their commits; a job in which they cannot is
// refused. So is one whose table follows from Latest, which cannot tell when it has caught up.
//
// The pairs have the event time of the stream, and those of a key keep its order. The report counts
// the values that have found no row.
func Enrich[K, L, R any](values stream.Stream[L], rows Table[R], valueKey func(L) K, rowKey func(R) K) Enriched[K, L, R] {
	return Enriched[K, L, R]{values: untyped(values), j: joined{
		tables: [2]handle{1: rows.handle},
		sides:  [2]relation.Side{{Row: operator.TypeOf[L](), Key: operator.KeyBy(valueKey)}, {Row: rows.types.Row, Key: operator.KeyBy(rowKey)}},
		has:    valueKey != nil && rowKey != nil,
	}}
}

// Keyless declares which keys stand for none, as NULL does in SQL. A value with such a key finds no row.
func (e Enriched[K, L, R]) Keyless(is func(key K) bool) Enriched[K, L, R] {
	e.j.keyless(is != nil, func(key operator.Ref) bool { return is(*operator.As[K](key)) })
	return e
}

// Inner emits each value with each row of its key.
func (e Enriched[K, L, R]) Inner(name string) stream.Stream[Pair[L, R]] { return e.join(name, false) }

// Left is Inner, and emits a value without a row alone.
func (e Enriched[K, L, R]) Left(name string) stream.Stream[Pair[L, R]] { return e.join(name, true) }

func (e Enriched[K, L, R]) join(name string, outer bool) stream.Stream[Pair[L, R]] {
	e.j.sides[0].Outer = outer
	return stream.Stream[Pair[L, R]](e.j.enrich(name, e.values, operator.TypeOf[Pair[L, R]](), setPair[L, R], func(input any) any {
		if of, known := input.(func(L) time.Time); known {
			return func(p Pair[L, R]) time.Time { return of(p.Left) }
		}
		return nil
	}))
}

func (j joined) enrich(name string, values untyped, pairs *operator.Type, pair func(pair, left, right operator.Ref), when func(any) any) untyped {
	s := step{Name: name, Kind: meaning.TableEnrich, Semantics: "join to the latest rows of a table", Output: pairs, When: when}
	s.Inputs = []operator.DeclaredInput{
		{From: values, Type: j.sides[0].Row, Key: j.sides[0].Key},
		j.tables[1].items(name+"-rows", j.sides[1].Key, func() relation.Itemizer { return j.sides[1].Itemizer(1) }),
	}
	s.Make = func(x operator.Host) *operator.Part {
		return relation.Enrich{
			Name: name, Sides: j.sides, Pairs: pairs, Pair: pair, Tied: s.Tied, Loose: s.Loose,
		}.Part(x)
	}
	s.needs(j.has)
	s.keeps(j.sides[1].Row)
	return s.add()
}
