package table

import (
	"errors"
	"reflect"
	"slices"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/relation"
)

// Fields are aggregations, each with the field of a struct that takes its result.
type Fields[T any] []Field[T]

// A Field is what Into returns.
type Field[T any] struct {
	_ [0]*T
	field
}

type field struct {
	at, size uintptr
	// cells is that of an Aggregation, and returns the function that sets the field.
	cells func(to *[]relation.Cell) func()
}

// Into names the field that takes the result; see Aggregate and Fill.
func (a Aggregation[T, V]) Into(to *V) Field[T] {
	if a.cells == nil {
		return Field[T]{}
	}
	address, size := reflect.ValueOf(to).Pointer(), reflect.TypeFor[V]().Size()
	return Field[T]{field: field{address, size, func(cells *[]relation.Cell) func() {
		result := a.cells(cells)
		return func() { *to = result() }
	}}}
}

// Aggregate is Group with several aggregations, whose rows are one flat struct. Key returns such a row with only the
// fields to group by, and fields tells which aggregations fill the others; see Fill. The fields of R have the types of
// keys. For results of other types, use Group with Fill. Times and decimals to group by are compared by their value,
// and keep their zone and scale.
//
// An output of the table is refused if a field is neither a result nor a part of the key. To tell, key is called with
// some made-up rows. If it sets a field only for particular values, tag that `table:"key"`. The first field needs no
// tag, and neither do texts and truth values before the first result, or most named types.
//
//	type Sales struct {
//		Region string
//		Orders int64
//		Amount decimal.Decimal
//	}
//
//	sales := table.Aggregate(orders, "sales", func(o Order) Sales { return Sales{Region: o.Region} },
//		func(r *Sales) table.Fields[Order] {
//			return table.Fields[Order]{
//				table.Count[Order]().Into(&r.Orders),
//				table.Sum(amount).Into(&r.Amount),
//			}
//		})
func Aggregate[T, R any](in Table[T], name string, key func(T) R, fields func(*R) Fields[T]) Table[R] {
	g := relation.Group{Name: name, Key: operator.KeyBy(key), Results: typesOf[R]()}
	g.Cells = func() (cells []relation.Cell, _ func(row, key operator.Ref)) {
		fill := filler(&cells, fields)
		whole := relation.WholeKey(&cells, operator.TypeOf[R](), valueOf(key), true)
		return cells, func(row, key operator.Ref) { *operator.As[R](row) = fill(*operator.As[R](whole(key))) }
	}
	out := in.group(g, key != nil && fields != nil)
	if key != nil && fields != nil {
		out.unfilled = besideKey(withoutInto(fields), key)
	}
	return Table[R]{handle: out}
}

// Fill computes several results of a group, as the fields of a struct.
//
//	table.Fill(func(r *Span) table.Fields[Order] {
//		return table.Fields[Order]{table.Min(placed).Into(&r.First), table.Max(placed).Into(&r.Last)}
//	})
//
// The function only declares: it is called before there are rows, and must do nothing with r but take the addresses of
// its fields. To compute one field from others, use Then or Map. Otherwise each field needs a result.
func Fill[T, R any](fields func(r *R) Fields[T]) Aggregation[T, R] {
	if fields == nil {
		return Aggregation[T, R]{}
	}
	return Aggregation[T, R]{unfilled: unfilled(withoutInto(fields)), cells: func(to *[]relation.Cell) func() R {
		fill := filler(to, fields)
		return func() R { return fill(*new(R)) }
	}}
}

// filler appends the cells of one task, and returns the function that puts their results into a struct.
func filler[T, R any](to *[]relation.Cell, fields func(*R) Fields[T]) func(R) R {
	r := new(R)
	var all []field
	for _, f := range fields(r) {
		all = append(all, f.field)
	}
	set := setter(to, reflect.ValueOf(r), all)
	return func(start R) R {
		*r = start
		set()
		return *r
	}
}

// setter appends the cells of the fields of the struct that r points to, and returns the function that sets them all.
func setter(to *[]relation.Cell, r reflect.Value, fields []field) func() {
	if err := checkFields(r, fields); err != nil {
		*to = append(*to, relation.Cell{Type: operator.TypeOf[bool](), Problem: err})
		return nil
	}
	sets := make([]func(), len(fields))
	for i, f := range fields {
		sets[i] = f.cells(to)
	}
	return func() {
		for _, set := range sets {
			set()
		}
	}
}

func checkFields(r reflect.Value, fields []field) error {
	if !r.Elem().IsZero() {
		return errors.New("the function that lists its fields sets one, which would be lost: set it by Then or Map")
	}
	for i, f := range fields {
		switch {
		case f.cells == nil:
			return errors.New("the function of one of its aggregations is nil: give one")
		case f.at-r.Pointer() >= r.Type().Elem().Size():
			return errors.New("a result goes Into something outside the row: give a field's address, such as &r.Sum")
		case slices.ContainsFunc(fields[:i], func(before field) bool { return before.at == f.at }):
			return errors.New("two results go Into one field: give each its own")
		}
	}
	return nil
}
