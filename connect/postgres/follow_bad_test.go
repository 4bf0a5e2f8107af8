package postgres_test

import (
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/base/withhold"
	"github.com/askback/askback/internal/testkit/suite"
)

const nullable = pairs + publish + "ALTER TABLE t ALTER n DROP NOT NULL;"

// recovers waits until the job has no bad row.
func (j *job) recovers(health *askback.Health) {
	j.Helper()
	j.until(func() string {
		page := httptest.NewRecorder()
		health.ServeHTTP(page, httptest.NewRequest("GET", "/", nil))
		if strings.Contains(page.Body.String(), "bad_rows") {
			return "the problem stays: " + page.Body.String()
		}
		return ""
	})
}

func TestFollowBadRowHoldsResultsUntilItIsCorrected(t *testing.T) {
	suite.System(t)
	w, v := newWorld(t, nullable+"INSERT INTO t VALUES (3, NULL)"), newView()
	var health askback.Health
	j := w.start(into[pair](v), askback.WithHealth(&health))
	j.says("with key (3)") // in the copy
	w.exec("DELETE FROM t WHERE id = 3")
	j.shows(v, pairsText)
	j.recovers(&health)
	j.stop() // the log would not tell of a problem that follows this one at once

	j = w.start(into[pair](v))
	w.exec("UPDATE t SET n = NULL WHERE id = 1; UPDATE t SET n = 11 WHERE id = 1") // it is never committed
	j.shows(v, pairsText)

	w.exec("UPDATE t SET n = NULL WHERE id = 2", "UPDATE t SET n = 12 WHERE id = 1")
	j.says("with key (2)")
	j.kill()
	w.exec("UPDATE t SET n = 22 WHERE id = 2")
	w.start(into[pair](v)).shows(v, pairsText)
	if got := v.rounds(); !slices.Equal(got, []string{"1 10;2 20", "1 11;2 20", "1 12;2 22"}) {
		t.Errorf("the rounds are %q", got)
	}
	if said := w.problems.String(); strings.Contains(said, "with key (1)") {
		t.Errorf("a value that was never committed has raised an alert:\n%s", said)
	}
}

// An update leaves a large value out, whether it fits or not. Under a new key it is read by SQL.
func TestFollowLargeBadValue(t *testing.T) {
	suite.System(t)
	w, v := newWorld(t, `CREATE TABLE t (id int PRIMARY KEY, n int, doc json);
		ALTER TABLE t ALTER doc SET STORAGE EXTERNAL; INSERT INTO t VALUES (1, 1, '[1]');`+publish), newView()
	j := w.start(into[struct {
		ID, N int64
		Doc   []int
	}](v))
	j.shows(v, "SELECT '1 1 [1]'")
	w.exec("UPDATE t SET doc = to_json("+large+")", "UPDATE t SET n = 2")
	j.says("with key (1)")
	w.exec("UPDATE t SET id = 5")
	j.confirms()
	w.exec("UPDATE t SET doc = '[2]'")
	j.shows(v, "SELECT '5 2 [2]'")
	if len(v.rounds()) != 2 {
		t.Errorf("the rounds are %q, want two", v.rounds())
	}
}

// A stream must not leave a change out.
func TestFollowBadRowFailsAStream(t *testing.T) {
	suite.System(t)
	w := newWorld(t, nullable+"INSERT INTO t VALUES (4711, NULL)")
	text := w.start(counted(new(atomic.Int64))).fails(`table t: column "n"`, "make the field a pointer", "4711")
	if shown := withhold.Text(text); strings.Contains(shown, "4711") {
		t.Errorf("the key is not withheld: %s", shown)
	}
}
