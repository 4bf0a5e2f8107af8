package table

import (
	"fmt"
	"slices"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/relation"
	"github.com/askback/askback/internal/stored/meaning"
	"github.com/askback/askback/stream"
)

// An Aggregation computes a result of type V from the rows of a group.
type Aggregation[T, V any] struct {
	// cells appends those of one task, and returns the function that reads their result. It is nil
	// if a function of the user's was.
	cells func(to *[]relation.Cell) func() V
}

// Group returns the table with one row for each key that has rows; see stream.KeyBy for the types
// of keys. A group without rows disappears. For one total, let key return a constant.
//
//	sums := table.Group(sales, "sums", region, table.Sum(cents))
func Group[K, T, V any](in Table[T], name string, key func(T) K, a Aggregation[T, V]) Table[stream.Entry[K, V]] {
	g := relation.Group{Name: name, Key: operator.KeyBy(key), Results: typesOf[stream.Entry[K, V]]()}
	g.Cells = func() (cells []relation.Cell, _ func(row, key operator.Ref)) {
		result := a.cells(&cells)
		return cells, func(row, key operator.Ref) {
			*operator.As[stream.Entry[K, V]](row) = stream.Entry[K, V]{Key: *operator.As[K](key), Value: result()}
		}
	}
	return Table[stream.Entry[K, V]]{handle: in.group(g, key != nil && a.cells != nil)}
}

func (h handle) group(g relation.Group, has bool) handle {
	s := step{Name: g.Name, Kind: meaning.TableGroup, Semantics: "groups of a table", Make: g.Part}
	s.Inputs = []operator.DeclaredInput{h.items(g.Name+"-keys", g.Key, g.Itemizer)}
	if s.needs(has); has {
		cells, _ := g.Cells()
		if len(cells) > relation.MaxCells {
			s.reject("it has %d aggregations: take at most %d", len(cells), relation.MaxCells)
		}
		for _, c := range cells {
			if s.Rows += fmt.Sprint(c.Function, relation.Layout(c.Type)); c.Check() != nil {
				s.reject("%v", c.Check())
			}
		}
	}
	s.keeps(g.Results.Row)
	return s.table(g.Results)
}

// aggregation returns that of one cell.
func aggregation[R, T, V any](f relation.Function, of func(T) V) (a Aggregation[T, R]) {
	if of == nil {
		return a
	}
	return Aggregation[T, R]{func(to *[]relation.Cell) func() R {
		result := new(R)
		*to = append(*to, relation.Cell{Function: f, Type: operator.TypeOf[V](), Value: valueOf(of), Result: operator.RefTo(result)})
		return func() R { return *result }
	}}
}

// valueOf returns f as a function of addresses, for one task.
func valueOf[T, V any](f func(T) V) func(operator.Ref) operator.Ref {
	v := new(V)
	return func(row operator.Ref) operator.Ref {
		*v = f(*operator.As[T](row))
		return operator.RefTo(v)
	}
}

// Count counts the rows.
func Count[T any]() Aggregation[T, int64] {
	return aggregation[int64](relation.Count, func(T) bool { return true })
}

// CountDistinct counts the different values. Their type is one of keys; see stream.KeyBy.
func CountDistinct[T, V any](of func(T) V) Aggregation[T, int64] {
	return aggregation[int64](relation.Distinct, of)
}

// Sum adds the values up. The sum is exact: that of floats is rounded once, and that of integers
// fails the job if it does not fit into their type.
func Sum[T any, N stream.Number](of func(T) N) Aggregation[T, N] {
	return aggregation[N](relation.Sum, of)
}

// Mean is the exact sum divided by the number of values.
func Mean[T any, N stream.Number](of func(T) N) Aggregation[T, float64] {
	return aggregation[float64](relation.Mean, of)
}

// Min finds the least value. Values are numbers, texts, times, truth values, or structs of these,
// which are ordered field by field. Texts are ordered by their bytes, and NaN is the greatest number.
func Min[T, V any](of func(T) V) Aggregation[T, V] { return aggregation[V](relation.Min, of) }

// Max finds the greatest value; see Min.
func Max[T, V any](of func(T) V) Aggregation[T, V] { return aggregation[V](relation.Max, of) }

// Both computes two results of a group, and joins them by a deterministic function. For more, nest it.
func Both[T, A, B, V any](a Aggregation[T, A], b Aggregation[T, B], join func(A, B) V) (both Aggregation[T, V]) {
	if a.cells == nil || b.cells == nil || join == nil {
		return both
	}
	return Aggregation[T, V]{func(to *[]relation.Cell) func() V {
		first, second := a.cells(to), b.cells(to)
		return func() V { return join(first(), second()) }
	}}
}

// Where restricts the aggregation to some rows, as FILTER does in SQL; use it to leave out NULL. The
// result of no rows is zero.
func (a Aggregation[T, V]) Where(counts func(T) bool) (some Aggregation[T, V]) {
	if a.cells == nil || counts == nil {
		return some
	}
	return Aggregation[T, V]{func(to *[]relation.Cell) func() V {
		from := len(*to)
		result := a.cells(to)
		restrict((*to)[from:], func(row operator.Ref) bool { return counts(*operator.As[T](row)) })
		return result
	}}
}

// restrict adds a condition before those that the cells have, which may rely on it.
func restrict(cells []relation.Cell, counts func(operator.Ref) bool) {
	for i := range cells {
		cells[i].Where = slices.Insert(cells[i].Where, 0, counts)
	}
}
