package table

import (
	"reflect"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/relation"
	"github.com/askback/askback/internal/stored/meaning"
)

// Top returns the table of the n rows of each group that have the greatest ranks. Ranks are ordered
// as for Min. Of rows with one rank the same ones are taken in each run; rank by a struct to choose.
//
//	best := table.Top(sums, "best", 10, country, amount)
//
// The step keeps all rows, since any may get to the top when others are deleted.
func Top[K, T, R any](in Table[T], name string, n int, group func(T) K, rank func(T) R) Table[T] {
	return ranked(in, name, n, group, rank, true)
}

// Bottom is Top for the least ranks.
func Bottom[K, T, R any](in Table[T], name string, n int, group func(T) K, rank func(T) R) Table[T] {
	return ranked(in, name, n, group, rank, false)
}

func ranked[K, T, R any](in Table[T], name string, n int, group func(T) K, rank func(T) R, greatest bool) Table[T] {
	t := relation.Top{Name: name, N: int64(n), Group: operator.KeyBy(group), Rank: func() func(operator.Ref) operator.Ref { return valueOf(rank) }}
	return Table[T]{handle: in.top(t, reflect.TypeFor[R](), greatest, group != nil && rank != nil)}
}

// Distinct returns the table that has each row once. Of rows that differ only in the scale of decimals, such as 1.5
// and 1.50, it has one.
func Distinct[T any](in Table[T], name string) Table[T] {
	return Table[T]{handle: in.top(relation.Top{Name: name, N: 1}, reflect.TypeFor[bool](), false, true)}
}

func (h handle) top(t relation.Top, rank reflect.Type, greatest, has bool) handle {
	s := step{Name: t.Name, Kind: meaning.TableTop, Semantics: "first rows of each group"}
	var err error
	if t.Order, err = relation.OrderOf(rank, greatest); err != nil {
		s.reject("%v", err)
	}
	if t.N < 1 {
		s.reject("it keeps %d rows of each group: take at least 1", t.N)
	}
	key := t.Group
	if t.Types = h.types; key == nil {
		key, s.Semantics = bytesKey(), "distinct rows"
	}
	s.Inputs, s.Make = []operator.DeclaredInput{h.items(t.Name+"-keys", key, t.Itemizer)}, t.Part
	s.Sorts = h.sorts(t, rank)
	s.needs(has)
	s.keeps(h.types.Row)
	out := s.table(h.types)
	out.unfilled = h.unfilled
	return out
}

// sorts returns the Declaration.Sorts of a step that orders rows by their ranks.
func (h handle) sorts(t relation.Top, rank reflect.Type) func() []operator.RowField {
	if t.Rank == nil {
		return nil
	}
	return func() []operator.RowField { return relation.SortedFields(h.types.Row.Type, rank, t.Rank()) }
}
