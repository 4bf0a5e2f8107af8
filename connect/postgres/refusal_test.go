package postgres

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// trigger is a trigger on the table T.
func trigger(body string) string {
	return "CREATE OR REPLACE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN " + body + "; RETURN NEW; END$$;" +
		"CREATE TRIGGER f BEFORE INSERT ON T FOR EACH ROW EXECUTE FUNCTION f()"
}

func after(trigger string) string { return strings.Replace(trigger, "BEFORE", "AFTER", 1) }

// partitioned makes the table T anew, as one without any partition.
const partitioned = "DROP TABLE T ; CREATE TABLE T (n bigint) PARTITION BY LIST (n); GRANT ALL ON T TO writer;"

func TestWhoseFault(t *testing.T) {
	suite.System(t)
	t.Parallel()
	w := newWorld(t)
	w.exec(t, "CREATE ROLE writer LOGIN; GRANT ALL ON SCHEMA public TO writer; CREATE TABLE parent (n bigint PRIMARY KEY); INSERT INTO parent VALUES (0), (2);"+
		"CREATE TABLE audit (n bigint NOT NULL); CREATE SEQUENCE small AS smallint START 32767; CREATE SEQUENCE large START 3000000000; CREATE SEQUENCE behind;"+
		"CREATE DOMAIN even AS bigint CHECK (VALUE IS NOT NULL AND VALUE % 2 = 0); SELECT nextval('small'); GRANT ALL ON audit, small, large, behind TO writer")
	made := func(t *testing.T, columns, more string, hold bool) Config {
		c := w.typed(t, columns, hold)
		w.exec(t, strings.NewReplacer(" T ", " "+table(c.Table)+" ", " P0 ", " "+table(c.Table+" a")+" ", " P1 ", " "+table(c.Table+" b")+" ").Replace("GRANT ALL ON T TO writer;"+more))
		c.Open = opener(w.pg.DSN() + " user=writer")
		return c
	}

	// Of the rows 0, 1 and 2 the second is refused.
	for name, test := range map[string][2]string{
		"check":                     {"n bigint CHECK (n <> 1)"},
		"deferred":                  {"n bigint REFERENCES parent DEFERRABLE INITIALLY DEFERRED"},
		"unique":                    {"n bigint UNIQUE", "INSERT INTO T VALUES (1)"},
		"rival":                     {"n bigint", "CREATE UNIQUE INDEX ON T ((n / 2))"},
		"policy":                    {"n bigint", "ALTER TABLE T ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON T WITH CHECK (n <> 1)"},
		"raise":                     {"n bigint", trigger("IF NEW.n = 1 THEN RAISE EXCEPTION 'no'; END IF")},
		"raise, and a key":          {"n bigint PRIMARY KEY", trigger("IF NEW.n IS NULL OR NEW.n = 1 THEN RAISE EXCEPTION 'no'; END IF")},
		"raise with a code":         {"n bigint PRIMARY KEY", after(trigger("IF NEW.n = 1 THEN RAISE EXCEPTION 'no' USING ERRCODE = 'check_violation'; END IF"))},
		"raise with a code of data": {"n bigint", trigger("IF NEW.n IS NULL OR NEW.n = 1 THEN RAISE EXCEPTION 'no' USING ERRCODE = '22023'; END IF")},
		"domain":                    {"n even"},
		"division":                  {"n bigint CHECK (1 / (n - 1) < 9)"},
		"default partition":         {"n bigint", partitioned + "CREATE TABLE P0 PARTITION OF T FOR VALUES IN (0, 2); CREATE TABLE P1 PARTITION OF T (CHECK (false)) DEFAULT"},
	} {
		modes(t, "the row's: "+name, func(t *testing.T, hold bool) {
			c := made(t, test[0], test[1], hold)
			top := stream.New("rows")
			stream.To(numbers(top, 3), "out", Sink[number](c)).Drop()
			var lost []error
			report, err := run(t, top, askback.OnLost(func(g askback.GivenUp) { lost = append(lost, g.Err) }))
			check(t, err)
			var rejected *RejectedError
			if report.Totals().Dropped != 1 || !errors.As(lost[0], &rejected) || rejected.Row != "(1)" || rejected.ID.Seq != 2 {
				t.Errorf("dropped: %v", lost)
			}
			w.is(t, c, "SELECT count(*) FROM %s WHERE n <> 1", "2")
		})
	}

	for name, test := range map[string][3]string{
		"sequence used up":          {"n bigint, id smallint DEFAULT nextval('small')", "", "reached maximum value"},
		"sequence outgrown":         {"n bigint, id int DEFAULT nextval('large')", "", "out of range"},
		"sequence behind":           {"n bigint, id int PRIMARY KEY DEFAULT nextval('behind')", "INSERT INTO T SELECT 0, generate_series(1, 20)", "no column that the sink writes"},
		"another column":            {"n bigint, more text NOT NULL", "", "no column that the sink writes"},
		"no policy":                 {"n bigint", "ALTER TABLE T ENABLE ROW LEVEL SECURITY", "no policy"},
		"function is gone":          {"n bigint", trigger("PERFORM gone()"), "gone() does not exist"},
		"table is gone":             {"n bigint", trigger("DELETE FROM gone"), `"gone" does not exist`},
		"trigger refuses all":       {"n bigint NOT NULL", trigger("RAISE EXCEPTION 'cannot take % now', NEW.n"), "mend the trigger"},
		"later trigger refuses all": {"n bigint NOT NULL", after(trigger("RAISE EXCEPTION 'closed'")), "mend the trigger"},
		"broken default":            {"n bigint, more int DEFAULT current_setting('timezone')::int", "", "correct the default"},
		"another column's domain":   {"n bigint, more even", "", "correct the default"},
		"no partition":              {"n bigint", partitioned, "create the partition"},
		"trigger's own row":         {"n bigint", trigger("INSERT INTO audit VALUES (NULL)"), "audit"},
	} {
		modes(t, "not the row's: "+name, func(t *testing.T, hold bool) {
			c := made(t, test[0], test[1], hold)
			c.Columns = []Column{{"n", "a"}}
			s := w.bolt(t, c)
			s.(gather.Sink).Gather()
			row(t, s, 1, 1)
			if refused, err := s.(gather.Sink).Flush(t.Context()); refused || !bolt.IsOutage(err) || !strings.Contains(err.Error(), test[2]) {
				t.Errorf("refused %v, error %v; want an outage with %s", refused, err, test[2])
			}
		})
	}

	modes(t, "the first row of a task, and a trigger that refuses NULL", func(t *testing.T, hold bool) {
		c := made(t, "n bigint PRIMARY KEY", "INSERT INTO T VALUES (7);"+trigger("IF NEW.n IS NULL OR NEW.n = 1 THEN RAISE EXCEPTION 'no'; END IF"), hold)
		c.Columns = []Column{{"n", "a"}}
		s := w.bolt(t, c)
		s.(gather.Sink).Gather()
		row(t, s, 1, 1)
		if refused, err := s.(gather.Sink).Flush(t.Context()); !refused {
			t.Error(err)
		}
		w.is(t, c, "SELECT count(*) FROM %s", "1")
	})

	t.Run("a value that looks like the context of a function", func(t *testing.T) {
		s := w.task(t, w.table(t, "n bigint, word jsonb"), 1)
		s.Gather()
		row(t, s, 1, 1, `{"path": "pl-PL/a"`)
		if refused, err := s.Flush(t.Context()); !refused {
			t.Error(err)
		}
	})

	t.Run("only the table of held rows refuses", func(t *testing.T) {
		c := made(t, "n bigint, more text NOT NULL", trigger("NEW.more = 'x'"), true)
		c.Columns = []Column{{"n", "a"}}
		s := w.held(t, c, 1)
		s.Gather()
		row(t, s, 1, 1)
		if refused, err := s.Flush(t.Context()); refused || !bolt.IsOutage(err) || !strings.Contains(err.Error(), "alter that table") {
			t.Errorf("refused %v, error %v", refused, err)
		}
	})
}

func TestLimitOfTheServer(t *testing.T) {
	for file, its := range map[string]bool{"nbtutils.c": true, "multixact.c": false} {
		if isRefusal(suspect(&pgconn.PgError{Code: "54000", File: file})) != its {
			t.Errorf("a limit in %s is the row's: %v", file, !its)
		}
	}
}

func TestPolicies(t *testing.T) {
	suite.System(t)
	t.Parallel()
	w := newWorld(t)
	type text struct {
		N    int64
		Word string
	}

	modes(t, "a dead letter at the default size, also for a key that is updated", func(t *testing.T, hold bool) {
		c := w.typed(t, "n bigint PRIMARY KEY, word text", hold)
		c.Key = []string{"n"}
		dead := w.typed(t, "n bigint, word text", true)
		top := stream.New("dead")
		letters := stream.To(stream.From(top, "in", stream.Slice(text{1, "a"}, text{2, "b\x00"}, text{2, "c"})), "out", Sink[text](c)).DeadLetters()
		stream.To(stream.Map(letters, "why", func(d stream.Dead[text]) text { return text{d.Value.N, d.Reason} }), "dead", Sink[text](dead))
		_, err := run(t, top)
		check(t, err)
		w.is(t, c, "SELECT string_agg(word, ' ' ORDER BY n) FROM %s", "a c")
		w.is(t, dead, "SELECT string_agg(n || substring(word FROM ' 22021'), ' ') FROM %s", "2 22021")
	})

	modes(t, "a retry", func(t *testing.T, hold bool) {
		c := w.typed(t, "n bigint", hold)
		w.exec(t, "DROP SEQUENCE IF EXISTS tries; CREATE SEQUENCE tries;"+
			strings.Replace(trigger("IF NEW.n = 5 THEN IF nextval('tries') < 8 THEN RAISE EXCEPTION 'not yet'; END IF; END IF"), " T ", " "+table(c.Table)+" ", 1))
		top := stream.New("retry")
		stream.To(numbers(top, 10), "out", Sink[number](c)).Retry(8, time.Millisecond)
		_, err := run(t, top)
		check(t, err)
		w.is(t, c, "SELECT count(*) || ' ' || sum(n) FROM %s", "10 45")
	})

	t.Run("the end of a chain", func(t *testing.T) {
		c := w.typed(t, "n bigint CHECK (n <> 2)", true)
		c.Columns = Columns("n")
		pass := bolt.Func(func(_ context.Context, t tuple.Tuple, out bolt.Emitter) error { return out.Emit(t.Int(0)) })
		b := topology.New("chain")
		b.Spout("in", spout.Slice(1, 2, 3)).Fields("n")
		b.Bolt("out", bolt.Chain("pass", pass).Fields("n").Then("rows", Bolt(c)).New).Shuffle("in").Drop()
		report, err := run(t, b)
		if check(t, err); report.Totals().Dropped != 1 {
			t.Errorf("%d dropped, want 1", report.Totals().Dropped)
		}
		w.is(t, c, "SELECT sum(n) FROM %s", "4")
	})

	// Nothing durable but the position knows of the refusal, and by now the table would take the row.
	t.Run("a replay finds its rows written", func(t *testing.T) {
		c := w.typed(t, "n bigint CONSTRAINT odd CHECK (n <> 1)", false)
		source, top := &gate{end: 4}, stream.New("replay")
		source.open.Store(3)
		stream.To(stream.From(top, "in", source), "out", Sink[number](c)).Drop()
		var control atomic.Pointer[faults.Controller]
		wait := start(t, top, askback.WithSnapshotEvery(time.Hour), faults.Control(control.Store))
		w.until(t, "SELECT count(*) = 2 FROM "+table(c.Table))
		w.exec(t, "ALTER TABLE "+table(c.Table)+" DROP CONSTRAINT odd")
		control.Load().Kill(msgid.Alias{Operator: "out"})
		source.open.Store(4)
		report, err := wait()
		if check(t, err); report.Totals().Dropped != 1 {
			t.Errorf("%d dropped, want 1", report.Totals().Dropped)
		}
		w.is(t, c, "SELECT string_agg(n::text, ' ' ORDER BY n) FROM %s", "0 2 3")
	})

	t.Run("a gap stays until a stored snapshot covers it", func(t *testing.T) {
		c := w.table(t, "n bigint CHECK (n <> 2), word text")
		give := func(s *directBolt, seq int) error {
			s.Gather()
			if err := s.Execute(t.Context(), numbered(t, seq, seq, "x"), nil); err != nil {
				return err
			}
			_, err := s.Flush(t.Context())
			return err
		}
		stored := func(s *directBolt) {
			finish(t, s)
			s.Stored()
		}
		one := w.task(t, c, 1)
		if errs := []error{give(one, 1), give(one, 2), give(one, 3)}; errs[0] != nil || errs[1] == nil || errs[2] != nil {
			t.Fatal(errs)
		}
		two := w.task(t, c, 2)
		check(t, give(two, 1))
		stored(two)
		if err := give(two, 2); !refuses(err) || sqlState(err) != "23514" {
			t.Errorf("error %v, want the server's", err)
		}
		finish(t, two)
		check(t, errors.Join(give(two, 3), give(two, 4)))
		c.Table = c.Positions
		w.is(t, c, "SELECT position FROM %s", "fake.0>sink.0#1,3-4")
		two.Stored()
		check(t, give(two, 5))
		w.is(t, c, "SELECT position FROM %s", "fake.0>sink.0#1-5")
	})
}

// Under kills each number is a row or a dead letter, once, as in a sequential program.
func TestDeadLettersUnderKills(t *testing.T) {
	suite.System(t)
	t.Parallel()
	w := newWorld(t)
	seed, n := uint64(time.Now().UnixNano()), nightly.Pick[int64](500, 20_000)
	t.Logf("seed %d", seed)
	for _, test := range []struct {
		strategy strategy.Strategy
		hold     bool
		batch    int
	}{{strategy.Backtrack, false, 0}, {strategy.Backtrack, false, 1}, {strategy.Backtrack, true, 7}, {strategy.Barrier, true, 0}} {
		t.Run(fmt.Sprint(test), func(t *testing.T) {
			c, dead := w.typed(t, "n bigint CHECK (n % 37 > 1)", test.hold), w.typed(t, "n bigint", true)
			c.Batch = test.batch
			top := stream.New("kills")
			letters := stream.To(numbers(top, n).Parallel(2).Global(), "out", Sink[number](c)).DeadLetters()
			stream.To(stream.Map(letters, "value", func(d stream.Dead[number]) number { return d.Value }), "dead", Sink[number](dead))
			var control atomic.Pointer[faults.Controller]
			var lost atomic.Int64
			var kills sync.WaitGroup
			_, err := run(t, top, askback.WithStrategy(test.strategy), askback.WithSnapshotEvery(200*time.Millisecond), faults.Kill(2, seed),
				faults.Control(control.Store), askback.OnLost(func(askback.GivenUp) {
					if k := lost.Add(1); k%5 == int64(seed%5) && k <= 15 { // soon after a refusal, and long before the end
						kills.Go(func() { control.Load().Kill(msgid.Alias{Operator: "out"}) })
					}
				}))
			kills.Wait()
			check(t, err)
			for where, c := range map[string]Config{"> 1": c, "<= 1": dead} {
				w.is(t, c, fmt.Sprintf("SELECT array_agg(n ORDER BY n) = (SELECT array_agg(n::bigint) FROM generate_series(0, %d) n WHERE mod(n, 37) %s) FROM %%s", n-1, where), "true")
			}
		})
	}
}
