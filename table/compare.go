package table

import (
	"reflect"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/relation"
	"github.com/askback/askback/internal/stored/meaning"
)

// A Compared is a table that is to be filtered by a bound that moves.
type Compared[T any] struct {
	_ [0]*T
	c compared
}

type compared struct {
	rows, bounds handle
	value, bound func() func(operator.Ref) operator.Ref // make the functions of one task
	values       reflect.Type
	has          bool
}

// Compare filters a table by a value that another table has in its one row, such as a total or a Clock. Values are
// ordered as for Min.
//
//	recent := table.Compare(orders, now, Order.Time, func(t time.Time) time.Time { return t.Add(-time.Hour) }).
//		Above("recent")
//
// The step keeps all rows in their order. So when the bound moves, that costs as much as rows cross it.
//
// As in SQL, NULL passes no bound, and no row passes if the bound is NULL or its table is empty; see Aggregation for
// the types that can be NULL. If that table has several rows, it is enough to pass the bound of one of them.
func Compare[T, B, V any](rows Table[T], bounds Table[B], value func(T) V, bound func(B) V) Compared[T] {
	return Compared[T]{c: compared{
		rows:   rows.handle,
		bounds: bounds.handle,
		value:  func() func(operator.Ref) operator.Ref { return valueOf(value) },
		bound:  func() func(operator.Ref) operator.Ref { return valueOf(bound) },
		values: reflect.TypeFor[V](),
		has:    value != nil && bound != nil,
	}}
}

// Above returns the table of the rows whose value is greater than the bound.
func (c Compared[T]) Above(name string) Table[T] { return Table[T]{handle: c.c.add(name, ">")} }

// AtLeast is Above with the rows whose value equals the bound.
func (c Compared[T]) AtLeast(name string) Table[T] { return Table[T]{handle: c.c.add(name, ">=")} }

// Below returns the table of the rows whose value is less than the bound.
func (c Compared[T]) Below(name string) Table[T] { return Table[T]{handle: c.c.add(name, "<")} }

// AtMost is Below with the rows whose value equals the bound.
func (c Compared[T]) AtMost(name string) Table[T] { return Table[T]{handle: c.c.add(name, "<=")} }

func (c compared) add(name, comparison string) handle {
	s := step{Name: name, Kind: meaning.TableCompare, Semantics: "rows " + comparison + " a moving bound"}
	r, err := relation.NewCompare(name, c.rows.types, c.values, comparison)
	if err != nil {
		s.reject("%v", err)
	}
	rows := c.rows.items(name+"-left", bytesKey(), func() relation.Itemizer { return r.Rows(c.value()) })
	bounds := c.bounds.items(name+"-right", nil, func() relation.Itemizer { return r.Bounds(c.bound()) })
	bounds.From, bounds.Global = bounds.From.(untyped).Broadcast(), false
	s.Inputs, s.Make = []operator.DeclaredInput{rows, bounds}, r.Part
	s.needs(c.has)
	s.keeps(c.rows.types.Row)
	return s.table(c.rows.types)
}
