package postgres_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
)

// A commit that waits for a standby is in the log, but the catalog does not show its truncated partition yet.
// Its update must not be seen alone, not even by a job that restarts meanwhile.
func TestFollowCommitNotYetVisible(t *testing.T) {
	suite.System(t)
	for name, restarts := range map[string]bool{"running": false, "restarted": true} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, partitions+publish, "synchronous_standby_names=absent", "synchronous_commit=local")
			v := newView()
			j := w.start(into[pair](v))
			j.shows(v, pairsText)
			w.exec("UPDATE t SET n = 11 WHERE id = 1") // after this, the server does not describe the table again
			j.shows(v, pairsText)
			before := len(v.rounds())
			awaitWarnings := func(n int) {
				j.until(func() string {
					if len(v.rounds()) > before || strings.Count(w.said.String(), "the source waits") >= n {
						return ""
					}
					return "the source neither waits nor ends a round"
				})
			}

			tx := w.begin("SET LOCAL synchronous_commit = on; TRUNCATE high; UPDATE t SET n = 12 WHERE id = 1")
			committed := make(chan error, 1)
			go func() { committed <- tx.Commit() }()
			awaitWarnings(1)
			if restarts {
				j.kill()
				j = w.start(into[pair](v))
				awaitWarnings(2)
			}
			w.exec("SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'")
			must.Do(t, <-committed)
			j.shows(v, "VALUES ('1 12')")
			rounds := v.rounds()[before:]
			if !slices.Equal(rounds, []string{"1 12"}) {
				t.Errorf("the rounds are %q, want only the whole transaction", rounds)
			}
		})
	}
}
