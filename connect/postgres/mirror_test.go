package postgres

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/stdlib"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/internal/connector/sink"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
	tables "github.com/askback/askback/table"
)

type account struct{ ID, Cents int64 }

// A booking sets a balance. An account with none is closed.
type booking struct {
	account
	Ends bool
}

// A bank is a log in which money only moves, so that its total is 0.
type bank struct {
	log  []booking
	ends []int64 // of its transactions
}

// newBank has a transaction over all accounts after each 50 small ones.
func newBank(seed uint64, transactions int, accounts int64) *bank {
	r, b, cents := rand.New(rand.NewPCG(seed, 0)), new(bank), map[int64]int64{}
	for tx := range transactions {
		moves := 1 + r.Int64N(3)
		if tx%50 == 0 {
			moves = accounts
		}
		for range moves {
			from, to := r.Int64N(accounts), r.Int64N(accounts)
			amount := []int64{cents[from], 1 + r.Int64N(100), 1 + r.Int64N(100)}[r.IntN(3)]
			cents[from] -= amount
			cents[to] += amount
			b.log = append(b.log, booking{account: account{from, cents[from]}}, booking{account: account{to, cents[to]}})
		}
		b.log[len(b.log)-1].Ends, b.ends = true, append(b.ends, int64(len(b.log)))
	}
	return b
}

// job mirrors the balances, by a factor, after so many transactions. Then its source ends, or idles.
func (b *bank) job(c Config, transactions int, ends bool, factor int64) *stream.Topology {
	source, top := &gate{end: -1}, stream.New("bank")
	if source.open.Store(b.ends[transactions-1]); ends {
		source.end = source.open.Load()
	}
	log := stream.Map(stream.From(top, "in", source), "book", func(n number) booking { return b.log[n.N] })
	accounts := tables.From(tables.Transactions(log, "log", func(v booking) bool { return v.Ends }), "accounts",
		func(v booking, to *tables.Editor[int64, account]) error {
			if v.Cents == 0 {
				to.Delete(v.ID)
			} else {
				to.Put(v.ID, v.account)
			}
			return nil
		})
	sums := tables.Group(accounts, "sums", func(a account) int64 { return a.ID }, tables.Sum(func(a account) int64 { return factor * a.Cents }))
	tables.To(sums.Parallel(2), "out", Mirror[stream.Entry[int64, int64]](c))
	return top
}

const balances = "SELECT coalesce(string_agg(id || ':' || cents, ' ' ORDER BY id), '') FROM %s"

// after returns the answer to balances.
func (b *bank) after(transactions int, factor int64) string {
	cents, list := map[int64]int64{}, []string{}
	for _, v := range b.log[:b.ends[transactions-1]] {
		cents[v.ID] = v.Cents
	}
	for _, id := range slices.Sorted(maps.Keys(cents)) {
		if cents[id] != 0 {
			list = append(list, fmt.Sprint(id, ":", factor*cents[id]))
		}
	}
	return strings.Join(list, " ")
}

// audited makes a table of balances, whose total at each commit goes to the table of its name and " audit".
func (w *world) audited(t *testing.T) Config {
	c := w.typed(t, "id bigint PRIMARY KEY, cents bigint NOT NULL", false)
	c.Key, c.Columns = []string{"id"}, []Column{{"id", "Key"}, {"cents", "Value"}}
	w.exec(t, fmt.Sprintf(`CREATE TABLE %[2]s (total numeric);
		CREATE FUNCTION %[2]s() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN
			IF current_setting('audit.done', true) IS DISTINCT FROM 'yes' THEN
				PERFORM set_config('audit.done', 'yes', true);
				INSERT INTO %[2]s SELECT coalesce(sum(cents), 0) FROM %[1]s;
			END IF;
			RETURN NULL;
		END$$;
		CREATE CONSTRAINT TRIGGER audit AFTER INSERT OR UPDATE OR DELETE ON %[1]s INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION %[2]s()`,
		table(c.Table), table(c.Table+" audit")))
	return c
}

// balanced expects that there were commits, none with a wrong total, and that nothing is staged.
func (w *world) balanced(t *testing.T, c Config) {
	t.Helper()
	w.is(t, Config{Table: c.Table + " audit"}, "SELECT concat_ws(' ', count(*) > 0, count(*) FILTER (WHERE total <> 0)) FROM %s", "t 0")
	w.is(t, Config{Table: c.Table + "_round"}, "SELECT count(*) FROM %s", "0")
}

// when returns the option that calls f once, when a query has an answer.
func (w *world) when(c Config, query, want string, f func()) askback.Option {
	f = sync.OnceFunc(f)
	return askback.OnProgress(func(askback.Progress) {
		var got string
		if w.db.QueryRow(fmt.Sprintf(query, table(c.Table))).Scan(&got) == nil && got == want {
			f()
		}
	})
}

// follow runs the job of a bank until the table shows its transactions, and drains it.
func (w *world) follow(t *testing.T, b *bank, c Config, transactions int, factor int64, options ...askback.Option) error {
	t.Helper()
	drain := make(chan struct{})
	shown := w.when(c, balances, b.after(transactions, factor), func() { close(drain) })
	_, err := run(t, b.job(c, transactions, false, factor), append(options, shown, askback.WithDrain(drain, 0))...)
	if err == nil {
		w.is(t, c, balances, b.after(transactions, factor))
	}
	return err
}

func failsWith(t *testing.T, err error, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(fmt.Sprint(err), text) {
			t.Fatalf("error %v, want one with %q", err, text)
		}
	}
}

func TestMirrorCommitsWholeRoundsUnderKills(t *testing.T) {
	suite.System(t)
	t.Parallel()
	seed := rand.Uint64()
	t.Log("seed", seed)
	w, b := newWorld(t), newBank(seed, 1000, 3000)
	c := w.audited(t)
	c.Batch = 300
	wait := start(t, b.job(c, 1000, true, 1), faults.Kill(12, seed), askback.WithFrameSize(2048), askback.WithSnapshotEvery(20*time.Millisecond))
	w.until(t, "SELECT count(*) > 0 FROM "+table(c.Table+" audit"))
	w.pg.Kill()
	w.pg.Again()
	_, err := wait()
	check(t, err)
	w.db.SetMaxIdleConns(0) // they are dead
	w.is(t, c, balances, b.after(1000, 1))
	w.balanced(t, c)
}

func TestMirrorAcrossDeploys(t *testing.T) {
	suite.System(t)
	t.Parallel()
	w, b := newWorld(t), newBank(1, 200, 300)
	begin := func(t *testing.T) (Config, string) {
		c, dir := w.audited(t), t.TempDir()
		check(t, w.follow(t, b, c, 20, 1, askback.WithDir(dir)))
		return c, dir
	}

	t.Run("a changed function, from a savepoint", func(t *testing.T) {
		c, dir := begin(t)
		from := savepointOf(t, dir)
		check(t, w.follow(t, b, c, 60, 2, from))
		check(t, w.follow(t, b, c, 70, 1, from))
		w.balanced(t, c)
	})
	for name, damage := range map[string]string{
		"a row is deleted":        "DELETE FROM %[1]s WHERE id = (SELECT min(id) FROM %[1]s)",
		"a row is inserted":       "INSERT INTO %[1]s VALUES (-1, 0)",
		"the position is deleted": "DELETE FROM %[2]s",
	} {
		t.Run(name, func(t *testing.T) {
			c, dir := begin(t)
			w.exec(t, fmt.Sprintf(damage, table(c.Table), table(c.Positions)))
			check(t, w.follow(t, b, c, 60, 1, askback.WithDir(dir)))
		})
	}
	t.Run("the position is ahead of the log", func(t *testing.T) {
		if !nightly.Full() {
			t.Skip("the mirror waits half a minute for the log")
		}
		c, dir := begin(t)
		var position string
		check(t, w.db.QueryRow("SELECT position FROM "+c.Positions+" WHERE task = 'out.0'").Scan(&position))
		l, _ := parseLedger(position)
		l.Position = regexp.MustCompile(`(#|-)(\d+)"`).ReplaceAllStringFunc(l.Position, func(id string) string {
			return fmt.Sprint(id[:1], must.Get(strconv.Atoi(id[1:len(id)-1]))+50, `"`)
		})
		must.Get(w.db.Exec("UPDATE "+c.Positions+" SET position = $1", ledgerPrefix+string(must.Get(json.Marshal(l)))))
		check(t, w.follow(t, b, c, 120, 1, askback.WithDir(dir)))
		w.balanced(t, c)
	})
	t.Run("another table, and no change", func(t *testing.T) {
		c, dir := begin(t)
		c.Table = w.audited(t).Table
		check(t, w.follow(t, b, c, 20, 1, askback.WithDir(dir)))
	})
	t.Run("another database, which has rows of others", func(t *testing.T) {
		c, dir := begin(t)
		w.exec(t, fmt.Sprintf("DROP TABLE %s, %s", table(c.Table+"_round"), table(c.Positions)))
		failsWith(t, w.follow(t, b, c, 60, 1, askback.WithDir(dir)), "set Config.TakeOver")
		w.is(t, c, balances, b.after(20, 1))
	})
	t.Run("rows of others", func(t *testing.T) {
		c, dir := w.audited(t), askback.WithDir(t.TempDir())
		w.exec(t, "INSERT INTO "+table(c.Table)+" VALUES (-1, 0)")
		failsWith(t, w.follow(t, b, c, 20, 1, dir), "set Config.TakeOver")
		w.is(t, c, balances, "-1:0")
		c.TakeOver = true
		check(t, w.follow(t, b, c, 20, 1, dir))
		check(t, w.follow(t, b, c, 10, 1)) // afresh
		c.TakeOver = false
		if err := w.follow(t, b, c, 5, 1); !errors.Is(err, bolt.ErrOutputExists) {
			t.Errorf("afresh without TakeOver: %v", err)
		}
		w.balanced(t, c)
	})
	t.Run("parked within a round while the database is down", func(t *testing.T) {
		c, dir := begin(t)
		check(t, w.follow(t, b, c, 50, 1, askback.WithDir(dir)))
		c.Batch = 30
		w.exec(t, fmt.Sprintf(`CREATE FUNCTION no_room() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN
			IF (SELECT count(*) FROM %s) > 100 THEN RAISE disk_full; END IF; RETURN NULL; END$$;
			CREATE TRIGGER no_room AFTER INSERT ON %[1]s EXECUTE FUNCTION no_room()`, table(c.Table+"_round")))
		ctx, kill := context.WithTimeout(t.Context(), time.Minute)
		defer kill()
		staged := w.when(Config{Table: c.Table + "_round"}, "SELECT count(*) > 50 FROM %s", "true", kill)
		_, err := askback.Run(ctx, b.job(c, 51, false, 1), askback.WithDir(dir), staged)
		if !errors.Is(err, context.Canceled) {
			t.Fatal(err)
		}
		w.exec(t, "DROP FUNCTION no_room CASCADE")
		down := c
		down.Open = func() (*sql.DB, error) { return nil, driver.ErrBadConn }
		down.Timeout = 50 * time.Millisecond
		_, err = run(t, b.job(down, 51, false, 1), askback.WithDir(dir), askback.WithPark())
		check(t, err)
		check(t, w.follow(t, b, c, 120, 3, askback.WithDir(dir)))
		w.balanced(t, c)
	})
}

// A script drives the Conn of a mirror as the runtime does.
type script[T any] struct {
	*mirror
	place  *T
	serial *int64
}

func claim[T any](t *testing.T, c Config, serial *int64) script[T] {
	s := script[T]{place: new(T), serial: serial}
	row := newMirrorRow(c, s.place)
	check(t, row.unfit)
	w := sink.NewWriter(func(bolt.Task) (sink.Conn, error) { return nil, nil }, sink.Options{})
	check(t, w.Prepare(contextOf(1)))
	s.mirror = newMirror([]*mirrorRow{row}, w, new(board), w.Task())
	s.board.heard.Store(true)
	t.Cleanup(func() { check(t, s.Close()) })
	must.Get(s.Claim(t.Context()))
	return s
}

func (s script[T]) do(op tables.Op, rows ...T) script[T] {
	for _, *s.place = range rows {
		*s.serial++
		w := write{op: op, serial: *s.serial}
		to := s.targets[0]
		to.row.encode(&w, must.Get(to.row.appendKey(nil)), to)
		s.added = append(s.added, w)
	}
	return s
}

func (s script[T]) mark(op tables.Op, rows int64) script[T] {
	*s.serial++
	s.added = append(s.added, write{op: op, serial: *s.serial, rows: rows})
	return s
}

func (s script[T]) send() error {
	s.Queue()
	s.Take(len(s.queued))
	s.tries = pace{}
	return s.Commit(context.Background(), "position")
}

// asksFor expects that the mirror asks for the whole table, and sends that.
func (s script[T]) asksFor(t *testing.T, rows ...T) {
	t.Helper()
	if s.asks.Load() == 0 {
		t.Fatal("the mirror is not in doubt")
	}
	s.sendAll(t, rows...)
}

func (s script[T]) sendAll(t *testing.T, rows ...T) {
	t.Helper()
	check(t, s.mark(tables.Begin, 0).do(tables.Insert, rows...).mark(tables.Commit, int64(len(rows))).send())
}

// wrapped hides that a connection is one of pgx.
type wrapped struct{ dsn string }

func (w wrapped) Driver() driver.Driver { return stdlib.GetDefaultDriver() }

func (w wrapped) Connect(context.Context) (driver.Conn, error) {
	type methods interface {
		driver.Conn
		driver.ConnBeginTx
		driver.ExecerContext
		driver.QueryerContext
		driver.NamedValueChecker
	}
	conn, err := w.Driver().Open(w.dsn)
	if err != nil {
		return nil, err
	}
	return struct{ methods }{conn.(methods)}, nil
}

func TestMirrorTransactions(t *testing.T) {
	suite.System(t)
	t.Parallel()
	type row struct {
		Word string
		N    int64
	}
	const all = "SELECT string_agg(t::text, ' ' ORDER BY word) FROM %s t"
	w := newWorld(t)
	open := func(t *testing.T, columns string) (Config, script[row]) {
		c := w.typed(t, columns, false)
		c.Key = []string{"word"}
		return c, claim[row](t, c, new(int64)).mark(tables.Begin, 0)
	}

	t.Run("a staged round outlives its task, which is fenced", func(t *testing.T) {
		c, one := open(t, "word text PRIMARY KEY, n int")
		check(t, one.do(tables.Insert, row{"a", 1}).mark(tables.Commit, 1).do(tables.Insert, row{"b", 2}).send())
		w.is(t, c, all, "(a,1)")
		two := claim[row](t, c, new(*one.serial))
		if err := one.do(tables.Insert, row{"zombie", 0}).send(); !errors.Is(err, ErrFenced) {
			t.Fatal(err)
		}
		two.do(tables.Delete, row{"a", 1}).mark(tables.Commit, 1).do(tables.Insert, row{"a", 3}, row{"c", 3}).do(tables.Delete, row{"b", 2}).mark(tables.Commit, 2)
		check(t, two.do(tables.Delete, row{"c", 3}).do(tables.Insert, row{"b", 4}).mark(tables.Commit, 2).do(tables.Delete, row{"a", 3}).send())
		w.is(t, c, all, "(a,3) (b,4)")

		back := claim[row](t, c, new(*two.serial-1)) // to before the staged delete
		check(t, back.do(tables.Update, row{"b", 5}).mark(tables.Commit, 2).send())
		w.is(t, c, all, "(a,3) (b,5)")
	})
	t.Run("staged rows are lost", func(t *testing.T) {
		c, s := open(t, "word text PRIMARY KEY, n int")
		check(t, s.do(tables.Insert, row{"a", 1}).send())
		w.exec(t, "TRUNCATE "+s.targets[0].stage)
		check(t, s.mark(tables.Commit, 1).send())
		s.asksFor(t, row{"a", 1})
		w.is(t, c, all, "(a,1)")
	})
	for name, staged := range map[string]bool{"rows swap a unique value": false, "staged rows swap a unique value": true} {
		t.Run(name, func(t *testing.T) {
			c, s := open(t, "word text PRIMARY KEY, n int UNIQUE, c0 int GENERATED ALWAYS AS IDENTITY")
			check(t, s.do(tables.Insert, row{"a", 1}, row{"b", 2}, row{"c", 3}).mark(tables.Commit, 3).send())
			if s.do(tables.Insert, row{"d", 3}).do(tables.Update, row{"a", 2}, row{"b", 1}).do(tables.Delete, row{"c", 3}); staged {
				check(t, s.send())
			}
			check(t, s.mark(tables.Commit, 3).send())
			w.is(t, c, "SELECT string_agg(concat(word, n, CASE WHEN word < 'c' THEN c0 END), ' ' ORDER BY word) FROM %s", "a21 b12 d3")

			w.exec(t, fmt.Sprintf("CREATE TABLE %s (word text REFERENCES %s ON DELETE CASCADE)", table(c.Table+" child"), table(c.Table)))
			s = claim[row](t, c, s.serial)
			check(t, s.do(tables.Update, row{"a", 1}, row{"b", 2}).mark(tables.Commit, 3).send())
			failsWith(t, s.refused, "DEFERRABLE")
		})
	}
	t.Run("two keys are one for the table", func(t *testing.T) {
		_, s := open(t, "word numeric(3,1) PRIMARY KEY, n int")
		check(t, s.do(tables.Insert, row{"1.1", 1}).mark(tables.Commit, 1).send())
		check(t, s.do(tables.Update, row{"1.1", 2}).mark(tables.Commit, 1).send())
		check(t, s.do(tables.Insert, row{"1.10", 1}).mark(tables.Commit, 2).send())
		s.asksFor(t, row{"1.1", 2}, row{"1.10", 1})
		failsWith(t, s.refused, "two keys of the program for one")
	})
	t.Run("a long text is not cut", func(t *testing.T) {
		_, s := open(t, "word varchar(2) PRIMARY KEY, n int")
		check(t, s.do(tables.Insert, row{"abc", 1}).mark(tables.Commit, 1).send())
		failsWith(t, s.refused, "22001")
	})
	t.Run("Timeout does not end a large round", func(t *testing.T) {
		c, s := open(t, "word text PRIMARY KEY, n int")
		check(t, s.mark(tables.Commit, 0).send())
		w.exec(t, "CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(2.1); RETURN NULL; END';"+
			"CREATE TRIGGER slow AFTER INSERT ON "+table(c.Table)+" EXECUTE FUNCTION slow()")
		s.db.timeout, s.counter.next = 2*time.Second, time.Now().Add(time.Hour)
		for n := range int64(2 * ordinary) {
			s.do(tables.Insert, row{fmt.Sprint(n), n})
		}
		check(t, s.mark(tables.Commit, 2*ordinary).send())
	})

	type parts struct {
		Text  string
		Bytes []byte
		List  []string
		None  *float64
	}
	type entry = stream.Entry[time.Time, parts]
	for _, way := range []string{"direct", "copy", "wrapped"} {
		t.Run("each kind of value, "+way, func(t *testing.T) {
			c := w.typed(t, "at timestamptz PRIMARY KEY, text text, bytes bytea, list text[], none real", false)
			c.Key, c.Columns = []string{"at"}, []Column{{"at", "Key"}, {"text", "Value.Text"}, {"bytes", "Value.Bytes"}, {"list", "Value.List"}, {"none", "Value.None"}}
			if way == "wrapped" {
				c.Open = func() (*sql.DB, error) { return sql.OpenDB(wrapped{w.pg.DSN()}), nil }
			}
			const hard = "a\t\"b\\\n\r,{NULL} ü"
			s := claim[entry](t, c, new(int64)).mark(tables.Begin, 0)
			if s.do(tables.Insert, entry{Key: time.Unix(7, 0), Value: parts{hard, []byte("\x00\xff"), []string{hard, "NULL"}, nil}}); way != "direct" {
				check(t, s.send())
			}
			check(t, s.mark(tables.Commit, 1).send())
			w.is(t, c, "SELECT concat_ws('|', extract(epoch FROM at)::int, text, encode(bytes, 'hex'), list[1], list[2], none) FROM %s", "7|"+hard+"|00ff|"+hard+"|NULL")
		})
	}
}

func TestMirrorRefusesItsConfig(t *testing.T) {
	type row struct{ ID *int64 }
	c := Config{Open: opener(""), Table: "t"}
	verify := func() error { return Mirror[row](c).New().(bolt.Verifier).Verify(bolt.Strategy{}) }
	check(t, verify())
	c.TakeOver = true
	failsWith(t, Sink[row](c).New().(bolt.Verifier).Verify(bolt.Strategy{}), "only for Mirror")
	c.Hold = true
	failsWith(t, verify(), "not for a mirror")
}
