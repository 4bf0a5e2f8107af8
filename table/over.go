package table

import (
	"reflect"
	"slices"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/relation"
	"github.com/askback/askback/internal/stored/meaning"
)

// Over returns the table of the rows that f passes to out for each group. F is given all rows of a group, at least
// one, from the least rank to the greatest; see Top for ranks and ties. It serves where SQL has window functions,
// ordered aggregates and percentiles.
//
//	medians := table.Over(orders, "medians", channel, total, func(rows []Order, out func(Order)) {
//		out(rows[len(rows)/2])
//	})
//
// F is called again in each round that changes the group, so a change costs as much as the group has rows, and the
// group must fit into memory. Only the results that differ are passed on. F must be deterministic. It may change the
// slice, and must not keep it. If it panics, results stay at their last good round until the group is corrected.
func Over[K, T, R, U any](
	in Table[T], name string, group func(T) K, rank func(T) R, f func(rows []T, out func(U)),
) Table[U] {
	ranks := relation.Top{Types: in.types, Group: operator.KeyBy(group)}
	ranks.Rank = func() func(operator.Ref) operator.Ref { return valueOf(rank) }
	o := relation.Over{Name: name, Row: in.types.Row, Results: typesOf[U]()}
	o.Function = func(take func(operator.Ref)) relation.GroupFunction { return groupFunction(f, take) }
	return Table[U]{handle: in.over(o, ranks, reflect.TypeFor[R](), group != nil && rank != nil && f != nil)}
}

func groupFunction[T, U any](f func([]T, func(U)), take func(operator.Ref)) relation.GroupFunction {
	var rows []T
	result := new(U)
	out := func(row U) {
		*result = row
		take(operator.RefTo(result))
	}
	return relation.GroupFunction{
		Begin: func(size int) {
			rows = slices.Grow(rows[:0], size)[:size]
			clear(rows)
		},
		Row:  func(i int) operator.Ref { return operator.RefTo(&rows[i]) },
		Call: func() { f(rows, out) },
	}
}

func (h handle) over(o relation.Over, ranks relation.Top, rank reflect.Type, has bool) handle {
	s := step{Name: o.Name, Kind: meaning.TableOver, Make: o.Part}
	s.Semantics = "recomputes each changed group; a change costs the size of its group"
	order, err := relation.OrderOf(rank, false)
	if err != nil {
		s.reject("%v", err)
	}
	ranks.Order = order
	s.Inputs = []operator.DeclaredInput{h.items(o.Name+"-keys", ranks.Group, ranks.Itemizer)}
	s.Sorts = h.sorts(ranks, rank)
	s.needs(has)
	s.keeps(o.Row, o.Results.Row)
	return s.table(o.Results)
}
