package table

import (
	"fmt"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/relation"
	"github.com/askback/askback/internal/stored/meaning"
	"github.com/askback/askback/stream"
)

// Constant returns the table of some rows, as VALUES does in SQL. A deploy with other rows changes the table. The rows
// are part of the plan, so drain the job before that.
//
//	rates := table.Constant(t, "rates", Rate{"DE", 19}, Rate{"FR", 20})
func Constant[T any](t *stream.Topology, name string, rows ...T) Table[T] {
	refs := make([]operator.Ref, len(rows))
	for i := range rows {
		refs[i] = operator.RefTo(&rows[i])
	}
	return Table[T]{handle: constant(t, &relation.Constant{Name: name, Types: typesOf[T]()}, refs)}
}

func constant(t *stream.Topology, c *relation.Constant, rows []operator.Ref) handle {
	nothing := stream.From(t, c.Name+"-start", stream.Slice[bool]())
	empty := Load(nothing, c.Name+"-empty", func(bool) bool { return true })
	s := step{Name: c.Name, Kind: meaning.TableConstant, Semantics: "constant rows", Make: c.Part}
	s.Inputs = []operator.DeclaredInput{empty.items(c.Name+"-keys", bytesKey(), c.Itemizer)}
	s.keeps(c.Row)
	for i := 0; i < len(rows) && len(s.Problems) == 0; i++ {
		if err := c.Add(rows[i]); err != nil {
			s.reject("row %d cannot be kept: %v", i+1, err)
		}
	}
	// Other rows make another plan. Under the same one, tasks whose sources have all ended would not run again.
	s.Rows += fmt.Sprint(" ", c.Checksum)
	return s.table(c.Types)
}
