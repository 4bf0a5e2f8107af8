package postgres

import (
	"context"
	"reflect"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/tuple"
)

// Bolt returns the factory of a sink that writes tuples as rows, each exactly once:
//
//	b.Bolt("out", postgres.Bolt(postgres.Config{Open: open, Table: "words", Columns: postgres.Columns("word", "n")})).Shuffle("count")
//
// With Config.Key and several tasks, the tuples of a key go to one task, also behind Shuffle.
func Bolt(c Config) func() bolt.Bolt {
	s := core{Config: c, unfit: c.Delete.takes(reflect.TypeFor[tuple.Tuple]())}
	if c.Hold {
		return func() bolt.Bolt { return &held{core: s} }
	}
	return func() bolt.Bolt { return &direct{core: s} }
}

// Execute gathers a row, and writes the gathered rows when there are enough.
func (s *core) Execute(ctx context.Context, t tuple.Tuple, _ bolt.Emitter) error {
	return s.put(ctx, t.ID(), func(r *rows) error { return s.fields.read(r, t) })
}
