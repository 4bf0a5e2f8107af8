package postgres

import (
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/sink"
	"github.com/askback/askback/tuple"
)

// Bolt returns the factory of a sink that writes tuples as rows, each exactly once:
//
//	b.Bolt("out", postgres.Bolt(postgres.Config{Open: open, Table: "words", Columns: postgres.Columns("word", "n")})).Shuffle("count")
//
// With Config.Key and several tasks, the tuples of a key go to one task, also behind Shuffle.
func Bolt(c Config) func() bolt.Bolt { return sink.Bolt(Sink[tuple.Tuple](c)) }
