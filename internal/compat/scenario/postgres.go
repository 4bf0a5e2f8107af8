package scenario

import (
	"database/sql"
	"errors"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib" // the driver "pgx"

	"github.com/askback/askback/connect/postgres"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// direct writes rows at once. held keeps them in a second table until their snapshot counts.
var direct, held = table("direct", false), table("held", true)

func table(shape string, hold bool) Scenario {
	type row struct{ Line string }
	return Scenario{
		Shape: shape, Outside: Postgres, Got: gotRows, Want: wantStamped("row"),
		Prepare: func(e *Env) error { return e.Exec("CREATE TABLE lines (line text NOT NULL)") },
		Build: func(e *Env) topology.Topology {
			t := stream.New(shape)
			all := stream.Map(e.stampEvents(t, "row"), "row", func(text string) row { return row{text} })
			c := postgres.Config{Open: e.open, Table: "lines", Hold: hold, Batch: 4, Timeout: time.Minute}
			stream.To(all, "out", postgres.Sink[row](c)).Parallel(2)
			return t
		},
	}
}

func (e *Env) open() (*sql.DB, error) { return sql.Open("pgx", e.DSN) }

// Exec executes SQL statements.
func (e *Env) Exec(statements string) error {
	db, err := e.open()
	if err != nil {
		return err
	}
	_, err = db.Exec(statements)
	return errors.Join(err, db.Close())
}

// Query returns the only column of a query's result.
func (e *Env) Query(query string) (texts []string, err error) {
	db, err := e.open()
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	result, err := db.Query(query)
	if err != nil {
		return nil, err
	}
	for result.Next() {
		var text string
		if err := result.Scan(&text); err != nil {
			return nil, errors.Join(err, result.Close())
		}
		texts = append(texts, text)
	}
	return texts, result.Err()
}

func gotRows(e *Env) ([]string, error) { return e.Query("SELECT line FROM lines") }
