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
	return Table[T]{handle: union(name, tables)}
}

func union(name string, tables []handle) handle {
	u := relation.Union{Name: name, Types: tables[0].types, Tables: len(tables)}
	s := step{Name: name, Kind: meaning.TableUnion, Semantics: "union of tables", Make: u.Part}
	for i, t := range tables {
		s.Inputs = append(s.Inputs, t.items(fmt.Sprintf("%s-%d-keys", name, i+1), bytesKey(), u.Itemizer))
	}
	s.keeps(u.Row)
	return s.table(u.Types)
}

// Except returns the table that has each row of left once, unless right has it. Rows are equal as for Distinct, so nil
// equals nil, as in SQL.
func Except[T any](left, right Table[T], name string) Table[T] {
	return Table[T]{handle: left.except(right.handle, name)}
}

func (h handle) except(right handle, name string) handle {
	e := relation.Except{Name: name, Types: h.types}
	s := step{Name: name, Kind: meaning.TableExcept, Semantics: "distinct rows that another table lacks", Make: e.Part}
	s.Inputs = []operator.DeclaredInput{
		h.items(name+"-left", bytesKey(), e.Left),
		right.items(name+"-right", bytesKey(), e.Right),
	}
	s.keeps(e.Row)
	return s.table(e.Types)
}

// bytesKey routes items whose keys no function of the user's has made.
func bytesKey() *operator.Keying { return operator.KeyBy(func(key []byte) []byte { return key }) }
