//go:build linux

package main

import (
	"context"
	"database/sql"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/pgtest"
	"github.com/askback/askback/internal/testkit/suite"
)

// The log is rotated while the program is down, and tasks are killed while it runs.
func TestEachRequestIsOneRow(t *testing.T) {
	suite.System(t)
	pg := pgtest.Start(t)
	t.Setenv("DSN", pg.DSN())
	db := must.Get(sql.Open("pgx", pg.DSN()))
	defer db.Close()
	log, store, written := filepath.Join(t.TempDir(), "access.log"), t.TempDir(), 0
	write := func() {
		f := must.Get(os.OpenFile(log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o666))
		defer f.Close()
		must.Get(f.WriteString("no request\n"))
		for range 1000 {
			written++
			must.Get(fmt.Fprintf(f, `192.0.2.7 - - [31/Jan/2026:12:00:00 +0100] "GET /%d HTTP/1.1" 404 153 "-" "curl/8.5.0"`+"\n", written))
		}
	}
	for round := range 2 {
		write()
		if round > 0 {
			must.Do(t, os.Rename(log, log+".1"))
			write()
		}
		ctx, stop := context.WithTimeout(t.Context(), time.Minute)
		done := make(chan error)
		go func() {
			_, err := askback.Run(ctx, must.Get(build([]string{log})), askback.WithDir(store), faults.Kill(2, 1))
			stop()
			done <- err
		}()
		const count = `SELECT count(*), count(DISTINCT request) FROM requests
			WHERE at = '2026-01-31 11:00Z' AND client = '192.0.2.7' AND status = 404`
		var rows, distinct int
		for ; distinct < written && ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
			_ = db.QueryRow(count).Scan(&rows, &distinct) // the table may not be there yet
		}
		stop()
		if err := <-done; rows != written || distinct != written {
			t.Fatalf("%d rows of %d requests, want %d; the run has ended with %v", rows, distinct, written, err)
		}
	}
}
