package table

import (
	"fmt"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/relation"
	"github.com/askback/askback/state"
	"github.com/askback/askback/stream"
)

// A Table is a bag of rows of type T that changes in rounds. It is a description, valid while the
// topology is declared; any number of steps may read it.
//
// Its methods change the step that keeps its state: for a table of Map or Filter, the one before.
type Table[T any] struct {
	_ [0]*T // without it, a Table would convert to one of any other type
	handle
}

// A handle is a table to code that is not compiled for its type (docs/design/code.md).
type handle struct {
	changes, keeper untyped
	types           relation.Types
	unfilled        string // describes a field of the rows that is always zero; see unfilled.go
}

// untyped stands for a stream of any type.
type untyped = stream.Stream[struct{}]

// A change is what fused steps pass on.
type change[T any] struct {
	relation.Head
	Row T
}

func typesOf[T any]() relation.Types {
	return relation.Types{Row: operator.TypeOf[T](), Change: operator.TypeOf[change[T]]()}
}

// Parallel sets how many tasks the step has. The default is as many as its first table has, and 1
// for a base table.
func (t Table[T]) Parallel(tasks int) Table[T] {
	t.keeper.Parallel(tasks)
	return t
}

// OnDisk keeps the step's rows on disk; see package state/disk.
func (t Table[T]) OnDisk(d *state.Disk) Table[T] {
	t.keeper.OnDisk(d)
	return t
}

// Standby gives each task of the step a standby; see stream.Stream.Standby.
func (t Table[T]) Standby() Table[T] {
	t.keeper.Standby()
	return t
}

// Map returns the table of f's results, one for each row. F must be deterministic, and is called by
// several goroutines at once. It must not change what its argument refers to. It may be given a row
// that was there only within a transaction.
//
// If f panics, the row is a bad one: results stay at their last good round until it is corrected.
func Map[T, U any](in Table[T], name string, f func(T) U) Table[U] {
	return Table[U]{handle: in.stateless(name, typesOf[U](), f != nil, func(g *relation.Guard) operator.Push {
		out := new(change[U])
		compute := func(v operator.Ref) {
			c := operator.As[change[T]](v)
			out.Head, out.Row = c.Head, f(c.Row)
		}
		return operator.Push{At: func(v operator.Ref) {
			if g.Call(v, compute) {
				g.Next(operator.RefTo(out))
			}
		}}
	})}
}

// Filter returns the table of the rows for which keep reports true. Its duties are those of Map's function.
func Filter[T any](in Table[T], name string, keep func(T) bool) Table[T] {
	out := in.stateless(name, in.types, keep != nil, func(g *relation.Guard) operator.Push {
		var keeps bool
		decide := func(v operator.Ref) { keeps = keep(operator.As[change[T]](v).Row) }
		return operator.Push{At: func(v operator.Ref) {
			if g.Call(v, decide) && keeps {
				g.Next(v)
			}
		}}
	})
	out.unfilled = in.unfilled
	return Table[T]{handle: out}
}

// stateless adds a step that is fused with the table's. It calls the user's function through the guard.
func (h handle) stateless(name string, types relation.Types, has bool, port func(*relation.Guard) operator.Push) handle {
	s := step{Name: name, Inputs: h.input(), Output: types.Change}
	s.Make = func(x operator.Host) *operator.Part {
		return &operator.Part{Ports: []operator.Push{port(relation.NewGuard(x, h.types, types))}}
	}
	s.needs(has)
	return handle{changes: s.add(), keeper: h.keeper, types: types}
}

func (h handle) input() []operator.DeclaredInput {
	return []operator.DeclaredInput{{From: h.changes, Type: h.types.Change, Table: true}}
}

// items adds the step that prepares the table for one with state, and returns the input of that one.
// Without a key, all items go to one task.
func (h handle) items(name string, key *operator.Keying, itemizer func() relation.Itemizer) operator.DeclaredInput {
	return h.hostedItems(name, key, func(operator.Host) relation.Itemizer { return itemizer() })
}

// hostedItems is items for an itemizer that depends on its task.
func (h handle) hostedItems(name string, key *operator.Keying,
	itemizer func(operator.Host) relation.Itemizer) operator.DeclaredInput {
	s := step{Name: name, Inputs: h.input(), Output: operator.TypeOf[relation.Item]()}
	s.Make = func(x operator.Host) *operator.Part { return relation.Itemize(x, h.types, itemizer(x)) }
	in := operator.DeclaredInput{From: s.add(), Type: s.Output, Global: key == nil, Table: true}
	if key != nil {
		in.Key = key.Encoded()
	}
	return in
}

// A step is one that is being declared.
type step operator.Declaration

// New makes it a stream.Source. It is never called.
func (*step) New() stream.Reader[struct{}] { return nil }

// Declaration is how stream.From knows it.
func (s *step) Declaration() *operator.Declaration { return (*operator.Declaration)(s) }

// add adds the step to the topology of its inputs.
func (s *step) add() untyped { return stream.From(nil, s.Name, s) }

// table adds a step with state, whose output is a table.
func (s *step) table(types relation.Types) handle {
	s.Output = types.Change
	out := s.add()
	return handle{changes: out, keeper: out, types: types}
}

func (s *step) reject(format string, args ...any) {
	s.Problems = append(s.Problems, fmt.Sprintf(format, args...))
}

// needs rejects the step if a function that it was declared with is nil.
func (s *step) needs(there bool) {
	if !there {
		s.reject("its function is nil: give one")
	}
}

// keeps declares the types of the rows in the step's state.
func (s *step) keeps(types ...*operator.Type) {
	for _, t := range types {
		if err := relation.Check(t.Type); err != nil {
			s.reject("its rows cannot be kept: %v", err)
		}
	}
	s.Rows += relation.Layout(types...)
}
