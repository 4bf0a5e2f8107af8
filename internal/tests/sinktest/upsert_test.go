package sinktest_test

import (
	"database/sql"
	"fmt"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/postgres"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/pgtest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/topology"
)

// Each row ends on the last value of its key, although a Shuffle leads to the sink's tasks.
func TestBoltUpsertsBehindShuffle(t *testing.T) {
	suite.System(t)
	const words, rounds = 101, 100
	pg := pgtest.Start(t)
	open := func() (*sql.DB, error) { return sql.Open("pgx", pg.DSN()) }
	db := must.Get(open())
	defer db.Close()
	for _, hold := range []bool{false, true} {
		name := fmt.Sprint("hold_", hold)
		must.Get(db.Exec("CREATE TABLE " + name + " (word text, part int, n bigint, PRIMARY KEY (word, part))"))
		b := topology.New(name)
		b.Spout("counts", spout.Generate(words*rounds, func(i int64, out spout.Emitter) error {
			return out.Emit(i/words+1, fmt.Sprint("w", i%words/2), i%words%2)
		})).Fields("n", "text", "part")
		columns := []postgres.Column{{Name: "word", Field: "text"}, {Name: "part"}, {Name: "n"}}
		sink := postgres.Bolt(postgres.Config{
			Open: open, Table: name, Hold: hold, Key: []string{"word", "part"}, Columns: columns,
		})
		b.Bolt("out", sink).Parallel(2).Shuffle("counts")
		seed, _ := chanceOf(t)
		must.Get(askback.Run(t.Context(), b, faults.Kill(3, seed)))
		var last int
		must.Do(t, db.QueryRow("SELECT count(*) FROM "+name+" WHERE n = $1", rounds).Scan(&last))
		if last != words {
			t.Errorf("Hold %v: %d of %d rows have their last value", hold, last, words)
		}
	}
}
