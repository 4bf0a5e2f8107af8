package postgres

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/bolt/bolttest"
	"github.com/askback/askback/internal/connector/sink"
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
	if limit == 0 {
		drain()
	}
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

		if err := writeUpTo(t, c, 30, same, from); !errors.Is(err, sink.ErrLacks) || !strings.Contains(err.Error(), "--write-again out") {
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
		if err := writeUpTo(t, c, 20, widen, savepointOf(t, dir)); !strings.Contains(fmt.Sprint(err), `ALTER TABLE "narrow" ADD "twice" bigint`) {
			t.Errorf("the wider program: %v", err)
		}
		check(t, writeUpTo(t, c, 20, same, askback.WithDir(dir))) // the earlier job still has its output

		w.exec(t, "ALTER TABLE narrow ADD twice bigint")
		check(t, writeUpTo(t, c, 30, widen, savepointOf(t, dir)))
		w.is(t, c, rows, "30 30")
	})
}

func TestOtherRowsUnderTheSameIDs(t *testing.T) {
	suite.System(t)
	t.Parallel()
	w, dir, older := newWorld(t), t.TempDir(), t.TempDir()
	c := w.typed(t, "n bigint", false)
	same, negated := func(v number) number { return v }, func(v number) number { return number{-v.N} }
	check(t, writeUpTo(t, c, 10, same, askback.WithDir(dir)))
	check(t, os.CopyFS(older, os.DirFS(dir)))
	check(t, writeUpTo(t, c, 20, same, askback.WithDir(dir)))
	if err := writeUpTo(t, c, 30, negated, askback.WithDir(older)); !strings.Contains(fmt.Sprint(err), "declared WriteAgain") {
		t.Fatal(err)
	}
	c.WriteAgain = true
	check(t, writeUpTo(t, c, 40, negated, askback.WithDir(older)))
	c.WriteAgain = false
	check(t, writeUpTo(t, c, 50, negated, askback.WithDir(older)))
	w.is(t, c, "SELECT concat_ws(' ', count(*), count(DISTINCT n)) FROM %s WHERE n < 0", "40 40")
}

func TestWriteAgainWithoutAValue(t *testing.T) {
	suite.System(t)
	t.Parallel()
	w, dir, older := newWorld(t), t.TempDir(), t.TempDir()
	c := w.typed(t, "n bigint", false)
	same, negated := func(v number) number { return v }, func(v number) number { return number{-v.N} }
	check(t, writeUpTo(t, c, 10, same, askback.WithDir(dir)))
	check(t, os.CopyFS(older, os.DirFS(dir)))
	check(t, writeUpTo(t, c, 20, same, askback.WithDir(dir)))
	c.WriteAgain = true
	check(t, writeUpTo(t, c, 0, negated, askback.WithDir(older)))
	c.WriteAgain = false
	if err := writeUpTo(t, c, 5, negated); !errors.Is(err, bolt.ErrOutputExists) {
		t.Errorf("a fresh run: %v", err)
	}
	check(t, writeUpTo(t, c, 30, negated, askback.WithDir(older)))
	w.is(t, c, "SELECT concat_ws(' ', count(*), count(DISTINCT n)) FROM %s WHERE n < 0", "20 20")
}

func TestHeldTableHasTheTypesOfTheTarget(t *testing.T) {
	suite.System(t)
	t.Parallel()
	type text struct{ V string }
	w := newWorld(t)
	for _, k := range []struct{ was, is, fits, value string }{
		{"numeric(10,2)", "numeric(12,4)", "1", "1.2345"},
		{"real", "double precision", "1", "1.23456789012"},
		{"timestamp(0)", "timestamp(3)", "2026-03-02", "2026-03-02 09:10:00.123"},
		{"numeric(10,2)[]", "numeric[]", "{1}", "{1.2345}"},
		{"text", "date", "a", "2026-03-02"},
	} {
		t.Run(k.was, func(t *testing.T) {
			c, dir, row := w.typed(t, "v "+k.was, true), t.TempDir(), func(number) text { return text{k.value} }
			check(t, writeUpTo(t, c, 1, func(number) text { return text{k.fits} }, askback.WithDir(dir)))
			w.exec(t, fmt.Sprintf("TRUNCATE %s; ALTER TABLE %[1]s ALTER v TYPE %s USING NULL", table(c.Table), k.is))
			from, alter := savepointOf(t, dir), ""
			for _, start := range []askback.Option{from, askback.WithDir(dir)} {
				err := writeUpTo(t, c, 2, row, start)
				if alter = regexp.MustCompile("ALTER TABLE .*").FindString(fmt.Sprint(err)); alter == "" {
					t.Fatalf("error %v, want one with a statement", err)
				}
			}
			w.exec(t, alter)
			check(t, writeUpTo(t, c, 2, row, from))
			w.is(t, c, "SELECT string_agg(v::text, ' ') FROM %s", k.value)
		})
	}
	for was, is := range map[string]string{"numeric": "numeric(10,2)", "integer": "bigint", "varchar(5)": "text"} {
		t.Run(was+" changes no value, so a run goes on", func(t *testing.T) {
			c, dir, row := w.typed(t, "v "+was, true), t.TempDir(), func(number) text { return text{"15"} }
			check(t, writeUpTo(t, c, 1, row, askback.WithDir(dir)))
			w.exec(t, "ALTER TABLE "+table(c.Table)+" ALTER v TYPE "+is)
			check(t, writeUpTo(t, c, 2, row, askback.WithDir(dir)))
		})
	}
}

// inspect returns what a task on probation finds.
func inspect(t *testing.T, c Config) error {
	ctx := bolttest.NewContext("out", 0, 1)
	ctx.Who.Job = "earlier"
	b := Bolt(c)()
	check(t, b.(bolt.Preparer).Prepare(ctx))
	s := coreOf(b)
	return errors.Join(s.rt.Inspect(t.Context()), s.Close())
}

func TestProbationTestsTheRightToWrite(t *testing.T) {
	suite.System(t)
	t.Parallel()
	w := newWorld(t)
	w.exec(t, "CREATE ROLE heir LOGIN")

	modes(t, "each right is needed, and no other", func(t *testing.T, hold bool) {
		c := w.table(t, "n bigint, word text, id serial, other bigint GENERATED ALWAYS AS IDENTITY")
		c.Hold = hold
		check(t, inspect(t, c)) // makes the sink's tables
		c.Open = opener(w.pg.DSN() + " user=heir")
		positions, held := " ON "+table(c.Positions), " ON "+table(c.Table+"_held")
		rights := []string{
			"INSERT (n, word) ON " + table(c.Table), "USAGE ON SEQUENCE " + table(c.Table+"_id_seq"),
			"SELECT" + positions, "INSERT" + positions, "UPDATE (run, incarnation, position)" + positions,
		}
		if hold {
			own := "n, word, askback_topology, askback_task, askback_batch, askback_row)"
			rights = append(rights, "SELECT ("+own+held, "INSERT ("+own+held, "DELETE"+held)
		}
		for _, right := range rights {
			w.exec(t, "GRANT "+right+" TO heir")
		}
		for _, right := range rights {
			w.exec(t, "REVOKE "+right+" FROM heir")
			if err := inspect(t, c); !bolt.IsOutage(err) || !strings.Contains(err.Error(), "permission denied") {
				t.Errorf("without %s: %v", right, err)
			}
			w.exec(t, "GRANT "+right+" TO heir")
		}
		check(t, inspect(t, c))
		c.Columns = Columns("n")
		check(t, writeUpTo(t, c, 10, func(v number) number { return v }))
		w.is(t, c, "SELECT count(*) FROM %s", "10")
	})

	modes(t, "a view needs no right on its table", func(t *testing.T, hold bool) {
		c := w.table(t, "n bigint, word text")
		w.exec(t, "CREATE VIEW "+table(c.Table+" view")+" AS TABLE "+table(c.Table))
		c.Table, c.Hold, c.Open = c.Table+" view", hold, opener(w.pg.DSN()+" user=heir")
		w.exec(t, "GRANT CREATE ON SCHEMA public TO heir; GRANT SELECT, INSERT ON "+table(c.Table)+" TO heir")
		check(t, inspect(t, c))
	})

	modes(t, "a read-only server is an outage", func(t *testing.T, hold bool) {
		c := w.table(t, "n bigint, word text")
		c.Hold = hold
		check(t, inspect(t, c))
		c.Open, c.Timeout = opener(w.pg.DSN()+" default_transaction_read_only=on"), 300*time.Millisecond
		for deadline := time.Now().Add(time.Minute); ; { // on a slow machine the timeout may come before the answer
			err := inspect(t, c)
			if !bolt.IsOutage(err) || time.Now().After(deadline) {
				t.Fatalf("error %v, want an outage that says read-only", err)
			}
			if strings.Contains(err.Error(), "read-only") {
				return
			}
		}
	})
}
