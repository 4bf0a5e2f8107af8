package postgres

import (
	"database/sql"
	"strings"
	"testing"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/testkit/suite"
)

// A user with all grants on a table of format 0 is told what its owner must do, and needs no more
// than the grants afterwards.
func TestFormat0OfAnotherOwner(t *testing.T) {
	suite.System(t)
	t.Parallel()
	w := newWorld(t)
	c := w.table(t, "n bigint, word text")
	w.exec(t, "CREATE TABLE "+c.Positions+" (topology text, task text, incarnation bigint NOT NULL, position text NOT NULL, PRIMARY KEY (topology, task));"+
		"CREATE ROLE writer LOGIN; GRANT ALL ON ALL TABLES IN SCHEMA public TO writer")
	c.Open = func() (*sql.DB, error) { return sql.Open("pgx", w.pg.DSN()+" user=writer") }
	err := prepare(t, c, 1)
	if !bolt.IsOutage(err) {
		t.Fatalf("error %v, want an outage", err)
	}
	_, remedy, found := strings.Cut(err.Error(), "have the owner run ")
	if !found {
		t.Fatalf("no remedy in %v", err)
	}
	remedy, _, _ = strings.Cut(remedy, ":")
	w.exec(t, remedy)
	check(t, prepare(t, c, 1))
}
