package table

import (
	"fmt"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/relation"
	"github.com/askback/askback/internal/stored/meaning"
)

// Union returns the table of the rows of all tables, as UNION ALL does in SQL. Add Distinct for UNION. The step keeps
// no rows.
//
//	ledger := table.Union("ledger", charges, payments, refunds)
func Union[T any](name string, first Table[T], others ...Table[T]) Table[T] {
	tables := []handle{first.handle}
	for _, t := range others {
		tables = append(tables, t.handle)
	}
	return Table[T]{handle: union(name, tables...).table(first.types)}
}

func union(name string, tables ...handle) *step {
	s := &step{Name: name, Kind: meaning.TableUnion, Semantics: "union of tables"}
	for i, t := range tables {
		s.Inputs = append(s.Inputs, t.wholeRows(fmt.Sprintf("%s-%d-keys", name, i+1), 0))
	}
	s.Make = relation.Union{Name: name, Types: tables[0].types, Tables: len(tables)}.Part
	s.keeps(tables[0].types.Row)
	return s
}

// Except returns the table that has each row of left once, unless right has it. As in SQL, nil equals nil here.
func Except[T any](left, right Table[T], name string) Table[T] {
	return Table[T]{handle: left.except(right.handle, name)}
}

func (h handle) except(right handle, name string) handle {
	s := step{Name: name, Kind: meaning.TableExcept, Semantics: "distinct rows that another table lacks"}
	s.Inputs = []operator.DeclaredInput{h.wholeRows(name+"-left", 0), right.wholeRows(name+"-right", 1)}
	s.Make = relation.Except{Name: name, Types: h.types}.Part
	s.keeps(h.types.Row)
	return s.table(h.types)
}

// wholeRows is items for a step whose key is the row.
func (h handle) wholeRows(name string, mark byte) operator.DeclaredInput {
	return h.items(name, bytesKey(), func() relation.Itemizer { return relation.WholeRows(h.types.Row, mark) })
}

// bytesKey routes items whose keys no function of the user's has made.
func bytesKey() *operator.Keying { return operator.KeyBy(func(key []byte) []byte { return key }) }
