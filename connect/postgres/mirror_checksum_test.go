package postgres

import (
	"fmt"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
	tables "github.com/askback/askback/table"
)

// suspects audits the target, and expects an outcome that is no doubt.
func (s script[T]) suspects(t *testing.T, want bool) {
	t.Helper()
	s.audits = scans{}
	check(t, s.Tend(t.Context()))
	if got := s.asks.Load() != 0; got != want || s.ledger.Asks != 0 || !s.doubts.warned.IsZero() {
		t.Fatalf("it asks: %v, want %v; ledger %+v, warned at %v", got, want, s.ledger, s.doubts.warned)
	}
}

func TestMirrorNoticesOtherValues(t *testing.T) {
	suite.System(t)
	t.Parallel()
	w := newWorld(t)
	type row struct {
		ID   *int64
		Word string
	}
	one, two, three := new(int64(1)), new(int64(2)), new(int64(3))
	const columns = "id int UNIQUE, word char(3), own int"

	for name, change := range map[string]string{
		"a value is changed": "UPDATE %s SET word = 'x' WHERE id = 1",
		"values are swapped": "UPDATE %s SET word = translate(word, 'ab', 'ba')",
		"a row is replaced":  "DELETE FROM %s WHERE id = 1; INSERT INTO %[1]s VALUES (9, 'a')",
	} {
		t.Run(name, func(t *testing.T) {
			c, s := keyed[row](t, w, columns, "id")
			s.sendAll(t, row{one, "a"}, row{two, "b"})
			w.exec(t, fmt.Sprintf(change, table(c.Table)))
			s = claim[row](t, c, s.serial)
			s.suspects(t, true)

			s = claim[row](t, c, s.serial)
			check(t, s.do(tables.Insert, row{three, "c"}).mark(tables.Commit, 3).send())
			w.is(t, c, "SELECT count(*) FROM %s", "3")
			check(t, s.Settle(t.Context()))
			s.asksFor(t, row{one, "a"}, row{two, "b"})
			w.is(t, c, "SELECT string_agg(id || word, ' ' ORDER BY id) FROM %s", "1a 2b")
			s.suspects(t, false)
		})
	}
	t.Run("a wrapped mirror fails", func(t *testing.T) {
		c, s := keyed[row](t, w, columns, "id")
		s.sendAll(t, row{one, "a"})
		w.exec(t, "UPDATE "+table(c.Table)+" SET word = 'x'")
		s.suspects(t, true)
		s.doubts.since = time.Now().Add(-2 * unheard)
		check(t, s.Tend(t.Context()))
		s.board.heard.Store(false)
		failsWith(t, s.Tend(t.Context()), "a type wraps it")
	})
	t.Run("a busy mirror, seen from another process", func(t *testing.T) {
		c, s := keyed[row](t, w, columns, "id")
		s.sendAll(t, row{one, "a"})
		w.exec(t, "UPDATE "+table(c.Table)+" SET word = 'x'")
		s.counter.next = time.Time{}
		check(t, s.do(tables.Insert, row{two, "b"}).mark(tables.Commit, 2).send())
		far := newWatch(c, new(board), sinkName{s.db.task.Topology, "sink"})
		defer func() { check(t, far.Close()) }()
		if far.poll(false); far.polled.Load() == 0 {
			t.Error("the mirror does not ask")
		}
	})
	for _, trigger := range []bool{false, true} {
		t.Run(fmt.Sprint("its own writes, with a trigger: ", trigger), func(t *testing.T) {
			c, s := keyed[row](t, w, columns, "id")
			if trigger {
				w.exec(t, `CREATE FUNCTION shout() RETURNS trigger LANGUAGE plpgsql
					AS 'BEGIN NEW.word = upper(NEW.word); RETURN NEW; END';
					CREATE TRIGGER shout BEFORE INSERT OR UPDATE ON `+table(c.Table)+`
					FOR EACH ROW EXECUTE FUNCTION shout()`)
			}
			s.sendAll(t, row{one, "a"}, row{two, "b"}, row{nil, "c"})
			w.exec(t, "UPDATE "+table(c.Table)+" SET own = 1")
			s.do(tables.Update, row{one, "d"}, row{nil, "e"}).do(tables.Delete, row{two, "b"})
			check(t, s.do(tables.Insert, row{three, "f"}).mark(tables.Commit, 3).send())
			s.suspects(t, false)

			check(t, s.do(tables.Delete, row{nil, "e"}).do(tables.Update, row{one, "g"}).send()) // it is staged
			check(t, s.mark(tables.Commit, 2).do(tables.Insert, row{two, "h"}).mark(tables.Commit, 3).send())
			s.suspects(t, false)

			check(t, s.do(tables.Update, row{one, "too long"}).mark(tables.Commit, 3).send()) // it goes to the backlog
			check(t, s.do(tables.Update, row{one, "i"}).mark(tables.Commit, 3).send())
			s = claim[row](t, c, s.serial)
			s.suspects(t, false)
		})
	}
	t.Run("a value is changed during a comparison", func(t *testing.T) {
		c, s := keyed[row](t, w, columns, "id")
		s.sendAll(t, row{one, "a"})
		w.exec(t, `CREATE FUNCTION pause() RETURNS trigger LANGUAGE plpgsql
			AS 'BEGIN PERFORM pg_advisory_xact_lock(7); RETURN NULL; END';
			CREATE TRIGGER pause AFTER INSERT ON `+table(c.Table)+" EXECUTE FUNCTION pause()")
		other := must.Get(w.db.Begin())
		must.Get(other.Exec("SELECT pg_advisory_xact_lock(7); UPDATE " + table(c.Table) + " SET word = 'x'"))
		sent := make(chan error, 1)
		go func() { sent <- s.mark(tables.Begin, 0).do(tables.Insert, row{one, "a"}).mark(tables.Commit, 1).send() }()
		w.until(t, "SELECT count(*) > 0 FROM pg_locks WHERE locktype = 'advisory' AND NOT granted")
		check(t, other.Commit())
		check(t, <-sent)
		s.suspects(t, true)
	})
	t.Run("no key", func(t *testing.T) {
		c, s := keyed[row](t, w, "id int, word char(3)")
		s.sendAll(t, row{one, "a"}, row{one, "a"}, row{nil, "b"})
		check(t, s.do(tables.Delete, row{one, "a"}).do(tables.Insert, row{two, "c"}).mark(tables.Commit, 3).send())
		s.suspects(t, false)
		w.exec(t, "UPDATE "+table(c.Table)+" SET word = 'x' WHERE id = 1")
		s.suspects(t, true)
	})
	t.Run("an earlier release has kept no checksum", func(t *testing.T) {
		c, s := keyed[row](t, w, columns, "id")
		s.sendAll(t, row{one, "a"})
		w.exec(t, "UPDATE "+c.Positions+` SET position = regexp_replace(position, '"sum":"[0-9]+",', '')`)
		claim[row](t, c, s.serial).suspects(t, true)
	})
	t.Run("a job corrects it", func(t *testing.T) {
		b, c, dir := newBank(1, 20, 30), w.audited(t), askback.WithDir(t.TempDir())
		check(t, w.follow(t, b, c, 20, 1, dir))
		w.exec(t, "UPDATE "+table(c.Table)+" SET cents = -cents")
		check(t, w.follow(t, b, c, 20, 1, dir))
	})
}
