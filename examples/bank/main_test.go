package main

import (
	"context"
	"database/sql"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/pgtest"
	"github.com/askback/askback/internal/testkit/suite"
)

func TestDemo(t *testing.T) {
	var printed strings.Builder
	must.Get(askback.Run(t.Context(), demo(&printed)))
	got := printed.String()
	if n := strings.Count(got, "\n"); n < 5 || strings.Count(got, "all 100000\n") != n || !strings.Contains(got, "south     0") {
		t.Errorf("it prints\n%s", got)
	}
}

func TestLive(t *testing.T) {
	suite.System(t)
	pg := pgtest.StartLogical(t)
	db := must.Get(sql.Open("pgx", pg.DSN()))
	defer db.Close()
	must.Get(db.Exec(string(must.Get(os.ReadFile("setup.sql")))))
	ctx, cancel := context.WithCancel(t.Context())
	checked := make(chan struct{})
	go func() {
		defer close(checked)
		defer cancel()
		for _, c := range []struct{ change, want string }{
			{"SELECT 1", "east 50000, north 25000, south 25000"},
			{"UPDATE branches SET region = 'north' WHERE id = 1", "east 50000, north 50000"},
		} {
			var got string
			if _, err := db.Exec(c.change); err != nil || !suite.Eventually(10*time.Millisecond, func() bool {
				_ = db.QueryRow("SELECT string_agg(region || ' ' || cents, ', ' ORDER BY region) FROM totals").Scan(&got) // NULL at first
				return got == c.want || ctx.Err() != nil
			}) || got != c.want {
				t.Errorf("the totals are %q, want %q; %v", got, c.want, err)
			}
		}
	}()
	if _, err := askback.Run(ctx, live(pg.DSN())); ctx.Err() == nil {
		t.Error(err)
	}
	cancel()
	<-checked
}
