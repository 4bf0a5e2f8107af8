package table

import (
	"fmt"
	"slices"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/relation"
	"github.com/askback/askback/stream"
)

// Constant returns the table of some rows, as VALUES does in SQL. A deploy with other rows changes the table. The rows
// are part of the plan, so drain the job before that.
//
//	rates := table.Constant(t, "rates", Rate{"DE", 19}, Rate{"FR", 20})
func Constant[T any](t *stream.Topology, name string, rows ...T) Table[T] {
	rows = slices.Clone(rows)
	// The rows are derived from a base table of one row, so each deploy computes them anew.
	seed := Load(stream.From(t, name+"-start", stream.Slice(true)), name+"-seed", func(bool) bool { return true })
	all := FlatMap(seed, name+"-values", func(_ bool, out func(T)) {
		for _, row := range rows {
			out(row)
		}
	})
	refs := make([]operator.Ref, len(rows))
	for i := range rows {
		refs[i] = operator.RefTo(&rows[i])
	}
	return Table[T]{handle: all.constant(name, refs)}
}

// constant adds the step that puts the rows into the plan. Under the same plan, tasks whose sources have all ended
// would not run again.
func (h handle) constant(name string, rows []operator.Ref) handle {
	s := union(name, h)
	s.Semantics = "constant rows"
	sum, err := relation.Checksum(h.types.Row, rows)
	if err != nil && len(s.Problems) == 0 {
		s.reject("one of its rows cannot be kept: %v", err)
	}
	s.Rows += fmt.Sprint(" ", len(rows), " ", sum)
	return s.table(h.types)
}
