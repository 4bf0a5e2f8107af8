package postgres

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/connector/lineage"
	"github.com/askback/askback/internal/jobdir"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
)

// writeUpTo runs a job until it has read the numbers below a limit, and drains it.
func writeUpTo[T any](t *testing.T, c Config, limit int64, row func(number) T, options ...askback.Option) error {
	source, top, read := &gate{end: -1}, stream.New("heir"), make(chan struct{})
	source.open.Store(limit)
	drain := sync.OnceFunc(func() { close(read) })
	stream.To(stream.Map(stream.From(top, "in", source), "make", func(v number) T {
		if v.N == limit-1 {
			drain()
		}
		return row(v)
	}), "out", Sink[T](c))
	_, err := run(t, top, append(options, askback.WithDrain(read, 0))...)
	return err
}

// savepointOf returns the option that begins from the state of a drained job.
func savepointOf(t *testing.T, dir string) askback.Option {
	job, file := must.Get(jobdir.Open(t.Context(), dir)), filepath.Join(t.TempDir(), "savepoint")
	must.Get(job.Save(t.Context(), savepoint.File(file)))
	check(t, job.Close())
	return askback.WithSavepoint(file)
}

func TestStartFromSavepoint(t *testing.T) {
	suite.System(t)
	t.Parallel()
	w, same := newWorld(t), func(v number) number { return v }
	const rows = "SELECT concat_ws(' ', count(*), count(DISTINCT n)) FROM %s"

	modes(t, "the database is from an earlier backup", func(t *testing.T, hold bool) {
		c, dir := w.typed(t, "n bigint", hold), t.TempDir()
		backup := quote(fmt.Sprint("backup ", hold))
		check(t, writeUpTo(t, c, 10, same, askback.WithDir(dir)))
		w.exec(t, "CREATE TABLE "+backup+" AS TABLE "+table(c.Positions))
		check(t, writeUpTo(t, c, 20, same, askback.WithDir(dir)))
		from := savepointOf(t, dir)
		w.exec(t, fmt.Sprintf("DELETE FROM %s WHERE n >= 10; TRUNCATE %s; INSERT INTO %[2]s TABLE %s", table(c.Table), table(c.Positions), backup))

		if err := writeUpTo(t, c, 30, same, from); !errors.Is(err, lineage.ErrLacks) || !strings.Contains(err.Error(), "--write-again out") {
			t.Fatalf("without the user's word: %v", err)
		}
		w.is(t, c, rows, "10 10")
		check(t, writeUpTo(t, c, 30, same, from, askback.WithWriteAgain("out")))
		w.is(t, c, rows, "20 20")
	})

	t.Run("the table of held rows lacks a new column", func(t *testing.T) {
		type wider struct{ N, Twice int64 }
		c, dir := w.typed(t, "n bigint", true), t.TempDir()
		c.Held = "narrow"
		check(t, writeUpTo(t, c, 10, same, askback.WithDir(dir)))
		w.exec(t, "ALTER TABLE "+table(c.Table)+" ADD twice bigint")
		widen := func(v number) wider { return wider{v.N, 2 * v.N} }
		if err := writeUpTo(t, c, 20, widen, savepointOf(t, dir)); !strings.Contains(fmt.Sprint(err), "add it to table narrow") {
			t.Errorf("the wider program: %v", err)
		}
		check(t, writeUpTo(t, c, 20, same, askback.WithDir(dir))) // the earlier job still has its output

		w.exec(t, "ALTER TABLE narrow ADD twice bigint")
		check(t, writeUpTo(t, c, 30, widen, savepointOf(t, dir)))
		w.is(t, c, rows, "30 30")
	})
}
