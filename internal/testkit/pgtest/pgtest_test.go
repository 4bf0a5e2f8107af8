package pgtest_test

import (
	"database/sql"
	"testing"

	_ "github.com/jackc/pgx/v5/stdlib"

	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/pgtest"
	"github.com/askback/askback/internal/testkit/suite"
)

// Committed rows are there after kill -9.
func TestKill(t *testing.T) {
	suite.System(t)
	pg := pgtest.Start(t)
	db, err := sql.Open("pgx", pg.DSN())
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	do := func(statement string) error {
		_, err := db.Exec(statement)
		return err
	}
	if err := do("CREATE TABLE words AS SELECT 'to' AS word"); err != nil {
		t.Fatal(err)
	}
	pg.Kill()
	if do("SELECT 1") == nil {
		t.Error("a killed server answers")
	}
	pg.Again()
	var word string
	if err := db.QueryRow("SELECT word FROM words").Scan(&word); err != nil || word != "to" {
		t.Errorf("after the restart: %q, %v", word, err)
	}

	// The next server is a copy of the empty cluster, not of this one.
	other, err := sql.Open("pgx", pgtest.Start(t).DSN())
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	if _, err := other.Exec("CREATE TABLE words (word text)"); err != nil {
		t.Error(err)
	}
}

// A session in a loop does not notice the end of its server, like one that makes a replication slot.
func TestKillEndsSessionsThatDoNotNotice(t *testing.T) {
	suite.System(t)
	pg := pgtest.Start(t)
	db := must.Get(sql.Open("pgx", pg.DSN()))
	defer db.Close()
	ended := make(chan error, 1)
	go func() {
		_, err := db.Exec("DO $$ BEGIN LOOP END LOOP; END $$")
		ended <- err
	}()
	for running := false; !running; {
		must.Do(t, db.QueryRow("SELECT count(*) > 0 FROM pg_stat_activity WHERE query LIKE 'DO %'").Scan(&running))
	}
	pg.Kill()
	pg.Again()
	if <-ended == nil {
		t.Error("an endless statement has succeeded")
	}
}

func TestPromotedStandbyTakesWrites(t *testing.T) {
	suite.System(t)
	standby := pgtest.StartNewest(t).Standby()
	db := must.Get(sql.Open("pgx", standby.DSN()))
	defer db.Close()
	const write = "CREATE TABLE words (word text)"
	if _, err := db.Exec(write); err == nil {
		t.Error("a standby takes a write")
	}
	standby.Promote()
	must.Get(db.Exec(write))
}
