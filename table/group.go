package table

import (
	"fmt"
	"slices"

	"github.com/askback/askback/decimal"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/relation"
	"github.com/askback/askback/internal/stored/meaning"
	"github.com/askback/askback/stream"
)

// An Aggregation computes a result of type V from the rows of a group.
//
// As in SQL, it leaves out values that are NULL: a nil pointer, or one of the types like sql.Null that is not Valid.
// The result of no values is NULL, except for the counts. If its type cannot hold that, the group is a bad row: results
// stay at their last good round. Nullable gives any result such a type. Only an unfiltered Sum of no rows is 0.
type Aggregation[T, V any] struct {
	// cells appends those of one task, and returns the function that reads their result. It is nil
	// if a function of the user's was.
	cells func(to *[]relation.Cell) func() V

	unfilled string // describes a field of V that is always zero; see unfilled.go
}

// Group returns the table with one row for each key that has rows; see stream.KeyBy for the types
// of keys. A time in a result's key is in UTC. A group without rows disappears. See also Aggregate and Total.
//
//	sums := table.Group(sales, "sums", region, table.Sum(cents))
func Group[K, T, V any](in Table[T], name string, key func(T) K, a Aggregation[T, V]) Table[stream.Entry[K, V]] {
	g := relation.Group{Name: name, Key: operator.KeyBy(key), Results: typesOf[stream.Entry[K, V]](), Entries: true}
	g.Cells = func() (cells []relation.Cell, _ func(row, key operator.Ref)) {
		result := a.cells(&cells)
		whole := relation.WholeKey(&cells, operator.TypeOf[K](), valueOf(key), false)
		return cells, func(row, key operator.Ref) {
			entry := stream.Entry[K, V]{Key: *operator.As[K](whole(key)), Value: result()}
			*operator.As[stream.Entry[K, V]](row) = entry
		}
	}
	out := in.group(g, key != nil && a.cells != nil)
	out.unfilled = a.unfilled
	return Table[stream.Entry[K, V]]{handle: out}
}

// Total returns the table whose one row is the result of all rows. As in SQL, it has that row also if there are none.
// The step has one task.
//
//	revenue := table.Total(sales, "revenue", table.Sum(cents))
func Total[T, V any](in Table[T], name string, a Aggregation[T, V]) Table[V] {
	oneKey := operator.KeyBy(func(T) bool { return false })
	g := relation.Group{Name: name, Key: oneKey, Results: typesOf[V](), Total: true}
	g.Cells = func() (cells []relation.Cell, _ func(row, key operator.Ref)) {
		result := a.cells(&cells)
		return cells, func(row, _ operator.Ref) { *operator.As[V](row) = result() }
	}
	out := in.group(g, a.cells != nil)
	out.unfilled = a.unfilled
	return Table[V]{handle: out}
}

func (h handle) group(g relation.Group, has bool) handle {
	s := step{Name: g.Name, Kind: meaning.TableGroup, Semantics: "groups of a table", Make: g.Part}
	key := g.Key
	if g.Total {
		key, s.Semantics = nil, "total of a table"
	}
	s.Inputs = []operator.DeclaredInput{h.items(g.Name+"-keys", key, g.Itemizer)}
	if s.needs(has); has {
		cells, _ := g.Cells()
		s.Sorts = func() (fields []operator.RowField) {
			for _, c := range cells {
				if c.Function == relation.Min || c.Function == relation.Max {
					fields = append(fields, relation.SortedFields(h.types.Row.Type, c.Type.Type, c.Value)...)
				}
			}
			return fields
		}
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
	return Aggregation[T, R]{cells: func(to *[]relation.Cell) func() R {
		result := new(R)
		c := relation.NewCell(f, operator.TypeOf[V](), valueOf(of), operator.RefTo(result))
		*to = append(*to, c)
		return func() R {
			*c.Used = true
			return *result
		}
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
func Count[T any]() Aggregation[T, int64] { return CountOf(func(T) bool { return true }) }

// CountOf counts the values that are not NULL.
func CountOf[T, V any](of func(T) V) Aggregation[T, int64] {
	return aggregation[int64](relation.Count, of)
}

// CountDistinct counts the different values. Their type is one of keys; see stream.KeyBy.
func CountDistinct[T, V any](of func(T) V) Aggregation[T, int64] {
	return aggregation[int64](relation.Distinct, of)
}

// Sum adds up integers, floats or values of decimal.Decimal, which may be NULL. The sum is exact: that of floats is
// rounded once, that of decimals has the greatest of their scales, and none wraps around. A sum that does not fit its
// type is a bad row: results stay at their last good round until it fits again.
func Sum[T, N any](of func(T) N) Aggregation[T, N] {
	return aggregation[N](relation.Sum, of)
}

// Mean is the exact sum of integers or floats divided by their number, as a float.
func Mean[T, N any](of func(T) N) Aggregation[T, float64] {
	return aggregation[float64](relation.Mean, of)
}

// Avg is the exact sum of integers or decimals divided by their number, with the digits of PostgreSQL's avg.
func Avg[T, N any](of func(T) N) Aggregation[T, decimal.Decimal] {
	return aggregation[decimal.Decimal](relation.Avg, of)
}

// Min finds the least value. Values are numbers, decimals, texts, times, truth values, IP addresses of package netip,
// pointers to these, or structs of these, which are ordered field by field. Texts are ordered by their bytes, NaN is
// the greatest number, and a nil field is greater than all values.
//
// A type that writes several private fields by its own methods, such as another library's decimal, is refused.
func Min[T, V any](of func(T) V) Aggregation[T, V] { return aggregation[V](relation.Min, of) }

// Max finds the greatest value; see Min.
func Max[T, V any](of func(T) V) Aggregation[T, V] { return aggregation[V](relation.Max, of) }

// Nullable gives nil as the result of no values.
func Nullable[T, V any](a Aggregation[T, V]) Aggregation[T, *V] {
	if a.cells == nil {
		return Aggregation[T, *V]{}
	}
	return Aggregation[T, *V]{unfilled: a.unfilled, cells: func(to *[]relation.Cell) func() *V {
		from := len(*to)
		result := a.cells(to)
		own, v := (*to)[from:], new(V)
		return func() *V {
			if !slices.ContainsFunc(own, isFilled) {
				return nil
			}
			*v = result()
			return v
		}
	}}
}

func isFilled(c relation.Cell) bool { return *c.Filled }

// Then changes a result by a deterministic function, such as one that rounds it. If f panics, results stay at their
// last good round until the group is corrected.
func Then[T, A, V any](a Aggregation[T, A], f func(A) V) Aggregation[T, V] {
	if a.cells == nil || f == nil {
		return Aggregation[T, V]{}
	}
	return Aggregation[T, V]{cells: func(to *[]relation.Cell) func() V {
		result := a.cells(to)
		return func() V { return f(result()) }
	}}
}

// Both computes two results of a group, and joins them by a deterministic function. For more, see Fill.
func Both[T, A, B, V any](a Aggregation[T, A], b Aggregation[T, B], join func(A, B) V) (both Aggregation[T, V]) {
	if a.cells == nil || b.cells == nil || join == nil {
		return both
	}
	return Aggregation[T, V]{cells: func(to *[]relation.Cell) func() V {
		first, second := a.cells(to), b.cells(to)
		return func() V { return join(first(), second()) }
	}}
}

// Where restricts the aggregation to some rows, as FILTER does in SQL.
func (a Aggregation[T, V]) Where(counts func(T) bool) (some Aggregation[T, V]) {
	if a.cells == nil || counts == nil {
		return some
	}
	return Aggregation[T, V]{unfilled: a.unfilled, cells: func(to *[]relation.Cell) func() V {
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
