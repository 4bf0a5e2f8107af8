package postgres_test

import (
	"database/sql"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/askback/askback/connect/connecttest"
	"github.com/askback/askback/connect/postgres"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/pgtest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
)

func TestConformance(t *testing.T) {
	suite.System(t)
	t.Parallel()
	type row struct{ Text string }
	for name, hold := range map[string]bool{"direct": false, "hold": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := sync.OnceValue(func() *pgtest.Server { return pgtest.Start(t) })
			schemas := 0
			connecttest.Sink[row]{
				New: func(t *testing.T) connecttest.Outside {
					schemas++
					return schema(t, server(), fmt.Sprint("case", schemas))
				},
				Open: func(_ *testing.T, dsn string) stream.Sink[row] {
					return postgres.Sink[row](postgres.Config{
						Open:  func() (*sql.DB, error) { return sql.Open("pgx", dsn) },
						Table: "records", Hold: hold, Batch: 40, Timeout: 500 * time.Millisecond,
					})
				},
				Value:   func(record string) row { return row{record} },
				Bad:     func() row { return row{} },
				Ordered: true,
			}.Test(t)
		})
	}
}

// schema makes a schema with a table "records".
func schema(t *testing.T, pg *pgtest.Server, name string) connecttest.Outside {
	dsn := pg.DSN() + " search_path=" + name
	var db *sql.DB
	open := func() { db = must.Get(sql.Open("pgx", dsn)) }
	open()
	t.Cleanup(func() { must.Do(t, db.Close()) })
	exec := func(statement string) func() { return func() { must.Get(db.Exec(statement)) } }
	exec("CREATE SCHEMA " + name + "; CREATE TABLE records (n bigserial, text text NOT NULL CHECK (text <> ''))")()
	up := func() {
		must.Do(t, db.Close())
		pg.Again()
		open()
	}
	o := connecttest.Outside{
		Address: dsn,
		Read: func() []string {
			var all string
			must.Do(t, db.QueryRow("SELECT coalesce(string_agg(text, ' ' ORDER BY n), '') FROM records").Scan(&all))
			return strings.Fields(all)
		},
		Down:  pg.Stop,
		Up:    up,
		Crash: func() { pg.Kill(); up() },
		BadLogin: func() (address, secret string) {
			return dsn + " user=nobody password=not-the-password", "not-the-password"
		},
		Damage: map[string]func(){
			"emptied":      exec("TRUNCATE records, askback_positions"),
			"no_positions": exec("TRUNCATE askback_positions"),
			"removed":      exec("DROP SCHEMA " + name + " CASCADE"),
		},
	}
	if strings.HasSuffix(t.Name(), "hold/down_moves") { // only the Commit after a snapshot fails
		o.Down = exec(`CREATE FUNCTION no_room() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE disk_full; END';
			CREATE TRIGGER no_room BEFORE INSERT ON records EXECUTE FUNCTION no_room()`)
		o.Up = exec("DROP FUNCTION no_room CASCADE")
	}
	return o
}
