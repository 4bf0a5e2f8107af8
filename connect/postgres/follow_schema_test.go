package postgres_test

import (
	"database/sql"
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/askback/askback/connect/postgres"
	"github.com/askback/askback/internal/testkit/pgtest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
)

const partitions = `CREATE TABLE t (id int PRIMARY KEY, n int NOT NULL) PARTITION BY RANGE (id);
	CREATE TABLE low PARTITION OF t FOR VALUES FROM (0) TO (2); CREATE TABLE high PARTITION OF t FOR VALUES FROM (2) TO (9);
	CREATE TABLE more (LIKE t INCLUDING ALL); INSERT INTO more VALUES (10, 1); INSERT INTO t VALUES (1, 10), (2, 20);`

// Each statement changes rows without sending them. An update follows it at once, and must not be seen without it.
func TestFollowSilentChanges(t *testing.T) {
	suite.System(t)
	for name, c := range map[string]struct {
		schema     string
		statements []string
		copies     bool
	}{
		"columns": {pairs, []string{
			"ALTER TABLE t ALTER n TYPE int USING n * 2",
			"ALTER TABLE t DROP n, ADD n int NOT NULL DEFAULT 7",
			"ALTER PUBLICATION askback DROP TABLE t; UPDATE t SET n = 3; ALTER PUBLICATION askback ADD TABLE t",
			"ALTER PUBLICATION askback SET (publish = 'insert'); UPDATE t SET n = 4; ALTER PUBLICATION askback SET (publish = 'insert, update, delete, truncate')",
			"ALTER TABLE t RENAME n TO m; UPDATE t SET m = 5; ALTER TABLE t RENAME m TO n",
			"DROP TABLE t;" + pairs + "ALTER PUBLICATION askback ADD TABLE t",
			"ALTER TABLE t DROP CONSTRAINT t_pkey, ADD PRIMARY KEY (n, id)",
		}, true},
		"partitions": {partitions, []string{
			"ALTER TABLE t ATTACH PARTITION more FOR VALUES FROM (10) TO (20)",
			"UPDATE t SET id = 3 WHERE id = 10; TRUNCATE more",
			"TRUNCATE high",
			"INSERT INTO t VALUES (2, 2); ALTER TABLE t DETACH PARTITION high",
		}, true},
		"harmless": {pairs, []string{"ALTER TABLE t ADD other int DEFAULT 1", "CLUSTER t USING t_pkey", "ALTER TABLE t ALTER n SET DEFAULT 1", "TRUNCATE t; INSERT INTO t VALUES (1, 1)"}, false},
	} {
		t.Run(name, func(t *testing.T) {
			w, v := newWorld(t, c.schema+publish), newView()
			j := w.start(into[pair](v))
			j.shows(v, pairsText)
			for _, statement := range c.statements {
				before := len(v.rounds())
				w.exec(statement + "; UPDATE t SET n = n + 100 WHERE id = 1")
				if j.shows(v, pairsText); len(v.rounds()) != before+1 {
					t.Errorf("%s: the rounds are %q, want one", statement, v.rounds()[before:])
				}
			}
			if strings.Contains(w.said.String(), "copied again") != c.copies {
				t.Errorf("want a copy: %v; the log:\n%s", c.copies, &w.said)
			}
		})
	}
}

func TestFollowRenamedLabel(t *testing.T) {
	suite.System(t)
	w, v := newWorld(t, "CREATE TYPE mood AS ENUM ('sad'); CREATE TABLE t (id int PRIMARY KEY, moods mood[]); INSERT INTO t VALUES (1, '{sad}');"+publish), newView()
	j := w.start(into[struct{ Moods []string }](v))
	j.shows(v, "SELECT '[sad]'")
	w.exec("ALTER TYPE mood RENAME VALUE 'sad' TO 'blue'")
	j.shows(v, "SELECT '[blue]'")
}

func TestFollowUpgrades(t *testing.T) {
	suite.System(t)
	w, v, u := newWorld(t, pairs+publish+`CREATE SCHEMA "S"; CREATE TABLE "S".u (id int PRIMARY KEY, n int); INSERT INTO "S".u VALUES (5, 5)`), newView(), newView()
	j := w.start(into[pair](v))
	j.shows(v, pairsText)
	j.stop()
	w.start(func(db *postgres.Database) { // it fails on probation, and the old program goes on
		watch(v, "view", postgres.Table[pair](db, "t"), plain)
		bug := stream.Map(postgres.Changes[pair](db, "t"), "bug", func(postgres.Change[pair]) int { panic("a bug") })
		stream.To(bug, "out", each[int](func(int) {}))
	}).fails("a bug")
	w.exec("DELETE FROM t WHERE id = 2")
	j = w.start(into[pair](v))
	j.shows(v, pairsText)
	j.stop()
	w.exec("UPDATE t SET n = 11 WHERE id = 1", "ALTER TABLE t ADD tag text DEFAULT 'new'", `ALTER PUBLICATION askback ADD TABLE "S".u`)
	type wider struct {
		ID, N int64
		Tag   string
	}
	j = w.start(func(db *postgres.Database) {
		watch(v, "view", postgres.Table[wider](db, "t").Parallel(3), func(r wider) string { return strings.TrimSpace(plain(r)) })
		watch(u, "other", postgres.Table[pair](db, "S.u"), plain)
	})
	j.shows(v, "SELECT concat_ws(' ', id, n, tag) FROM t")
	j.shows(u, "SELECT '5 5'")
	if got := v.rounds(); len(got) != 3 {
		t.Errorf("the rounds are %q, want three", got)
	}
}

// The copy waits for a transaction that has a lock on the table. Meanwhile rows get updates without their large values, and vanish.
func TestFollowPatchOfRowThatTheCopyNeverSaw(t *testing.T) {
	suite.System(t)
	w, v := newWorld(t, `CREATE TABLE t (id int PRIMARY KEY, n int NOT NULL, note text); ALTER TABLE t ALTER note SET STORAGE EXTERNAL;
		INSERT INTO t SELECT i, 0, `+large+` FROM generate_series(1, 4) i;`+publish), newView()
	holder, err := w.db.Begin()
	if err == nil {
		_, err = holder.Exec("LOCK t IN ROW EXCLUSIVE MODE")
	}
	if err != nil {
		t.Fatal(err)
	}
	j := w.start(into[struct {
		ID, N int64
		Note  string
	}](v))
	j.answers("SELECT count(*) FROM pg_stat_activity WHERE query LIKE '%FROM pg_locks%' AND application_name = 'askback'", "1")
	w.exec("UPDATE t SET n = 1", "DELETE FROM t WHERE id = 1", "UPDATE t SET id = 12 WHERE id = 2", "UPDATE t SET id = 22 WHERE id = 12", "UPDATE t SET n = 2")
	if err := holder.Commit(); err != nil {
		t.Fatal(err)
	}
	const rows = "SELECT concat_ws(' ', id, n, note) FROM t"
	if j.shows(v, rows); len(v.rounds()) != 1 {
		t.Errorf("%d rounds, want one", len(v.rounds()))
	}
	for _, statement := range []string{"UPDATE t SET n = 3", "UPDATE t SET id = id + 100", "ALTER TABLE t REPLICA IDENTITY FULL; UPDATE t SET id = id + 100"} {
		w.exec(statement)
		j.shows(v, rows)
	}
}

func TestFollowTypes(t *testing.T) {
	suite.System(t)
	type base struct{ Small int16 }
	type all struct {
		base
		Big      uint64
		Whole    int
		Exact    string
		Real     float32
		Flag     bool
		Name     string `db:"Odd name"`
		Blob     []byte
		UUID     [16]byte
		Doc      struct{ A []int }
		Raw      json.RawMessage
		At, Wall time.Time
		Day      time.Time
		Took     time.Duration
		Words    []*string
		Grid     [][]int32
		Addr     netip.Addr
		None     *int64
		Some     *time.Time
		Null     sql.NullString
		Count    sql.Null[int32]
		Skipped  int `db:"-"`
	}
	const insert = `INSERT INTO t VALUES (%d, -3, 18446744073709551615, 12.00, 1.50, 0.1, true, 'é''', '\x00ff', '00000000-0000-0000-0000-000000000102', '{"A": [1]}', '[1,  2]',
		'2020-01-02 03:04:05.06+02', '2020-01-02 03:04:05', '2020-02-29', '1 day 1.5 s', '{"a,b",NULL,""}', '{{1,2},{3,4}}', '10.0.0.1', NULL, '2021-01-01Z', NULL, 7);`
	w, v := newWorld(t, `CREATE DOMAIN positive AS int CHECK (VALUE > 0);
		CREATE TABLE t (id int PRIMARY KEY, small smallint, big numeric, whole numeric(9, 2), exact numeric, real real, flag bool, "Odd name" text, blob bytea, uuid uuid, doc jsonb, raw json,
		at timestamptz, wall timestamp, day date, took interval, words text[], grid positive[], addr inet, "none" int, "some" timestamptz, "null" text, count positive);`+fmt.Sprintf(insert, 1)+publish,
		"timezone=Asia/Tokyo", "datestyle=German", "intervalstyle=iso_8601", "bytea_output=escape"), newView()
	j := w.start(func(db *postgres.Database) { watch(v, "view", postgres.Table[all](db, "t"), asJSON) })
	const want = `{"Small":-3,"Big":18446744073709551615,"Whole":12,"Exact":"1.50","Real":0.1,"Flag":true,"Name":"é'","Blob":"AP8=","UUID":[0,0,0,0,0,0,0,0,0,0,0,0,0,0,1,2],` +
		`"Doc":{"A":[1]},"Raw":[1,2],"At":"2020-01-02T01:04:05.06Z","Wall":"2020-01-02T03:04:05Z","Day":"2020-02-29T00:00:00Z","Took":86401500000000,"Words":["a,b",null,""],` +
		`"Grid":[[1,2],[3,4]],"Addr":"10.0.0.1","None":null,"Some":"2021-01-01T00:00:00Z","Null":{"String":"","Valid":false},"Count":{"V":7,"Valid":true},"Skipped":0}`
	j.until(func() string { return strings.TrimPrefix(v.String()+".", want+".") })
	w.exec(fmt.Sprintf(insert, 2))
	j.until(func() string { return strings.TrimPrefix(v.String()+".", want+" again.") })
}

func TestFollowChanges(t *testing.T) {
	suite.System(t)
	w := newWorld(t, `CREATE TABLE t (id int PRIMARY KEY, n int, note text); ALTER TABLE t ALTER note SET STORAGE EXTERNAL; INSERT INTO t VALUES (1, 1, '');`+publish)
	type row struct {
		ID, N int64
		Note  string
	}
	var mu sync.Mutex
	var got []string
	v := newView()
	j := w.start(func(db *postgres.Database) {
		stream.To(postgres.Changes[row](db, "t"), "out", each[postgres.Change[row]](func(c postgres.Change[row]) {
			mu.Lock()
			defer mu.Unlock()
			got = append(got, fmt.Sprint(c.Op, " ", c.Table, []int64{c.Old.ID, c.Old.N}, []int64{c.New.ID, c.New.N, int64(len(c.New.Note))}, c.Missing, c.LSN > 0 && time.Since(c.At).Abs() < time.Hour))
		}))
		into[pair](v)(db)
	})
	j.shows(v, pairsText)
	w.exec("INSERT INTO t VALUES (2, 2, "+large+")", "UPDATE t SET n = 3 WHERE id = 2", "UPDATE t SET id = 4 WHERE id = 2", "DELETE FROM t WHERE id = 1",
		"ALTER TABLE t REPLICA IDENTITY FULL", "UPDATE t SET n = 5", "TRUNCATE t")
	j.until(func() string {
		mu.Lock()
		defer mu.Unlock()
		return differs(strings.Join(got, "\n"), `truncate t[0 0] [0 0 0] [] false
copy t[0 0] [1 1 0] [] false
insert t[0 0] [2 2 3200] [] true
update t[2 0] [2 3 0] [Note] true
update t[2 0] [4 3 0] [Note] true
delete t[1 0] [0 0 0] [] true
update t[4 3] [4 5 3200] [] true
truncate t[0 0] [0 0 0] [] true`)
	})
	w.exec("ALTER PUBLICATION askback DROP TABLE t; ALTER PUBLICATION askback ADD TABLE t")
	j.fails(`the log may lack changes for step "t-changes"`, "FollowConfig.Slot")
}

// The SQL that the check prints is all that a new role needs.
func TestFollowCheckPrintsWhatIsMissing(t *testing.T) {
	suite.System(t)
	w, v := newWorld(t, pairs+"CREATE ROLE reader LOGIN; ALTER TABLE t ENABLE ROW LEVEL SECURITY, REPLICA IDENTITY NOTHING"), newView()
	w.config.DSN = func() (string, error) { return w.pg.DSN() + " user=reader", nil }
	mend := func(with ...string) {
		t.Helper()
		_, script, _ := strings.Cut(w.start(into[pair](v)).fails(with...), "start again:\n")
		w.exec(slices.DeleteFunc(strings.Split(script, "\n"), func(line string) bool { return line == "" || line[0] > 'Z' })...)
	}
	mend("ALTER ROLE reader REPLICATION;", "GRANT SELECT ON t TO reader;", "BYPASSRLS", "REPLICA IDENTITY DEFAULT", `CREATE PUBLICATION "askback" FOR TABLE t`)
	w.exec("ALTER PUBLICATION askback SET TABLE t WHERE (id > 1); ALTER PUBLICATION askback SET (publish = 'insert')")
	mend("row filter", "SET (publish = ")
	w.exec("ALTER PUBLICATION askback SET TABLE t (id)")
	mend("list of columns")
	j := w.start(into[pair](v))
	j.shows(v, pairsText)
	w.exec("UPDATE t SET n = 1")
	j.shows(v, pairsText)
}

func TestFollowCheckRefuses(t *testing.T) {
	suite.System(t)
	t.Parallel()
	pg := pgtest.Start(t)
	for schema, want := range map[string]string{
		pairs:                                 "ALTER SYSTEM SET wal_level = logical;",
		"CREATE VIEW v AS SELECT 1":           `There is no table "t"`,
		"CREATE TABLE t (id int, n int)":      "ALTER TABLE t ADD PRIMARY KEY",
		"CREATE TABLE t (id int PRIMARY KEY)": `has no column "n" for field N`,
		"CREATE TABLE t (id int PRIMARY KEY DEFERRABLE, n int)":                      "deferrable",
		"CREATE TABLE t (id int PRIMARY KEY, n int GENERATED ALWAYS AS (id) STORED)": "is generated",
		"CREATE UNLOGGED TABLE t (id int PRIMARY KEY, n int)":                        "ALTER TABLE t SET LOGGED;",
		pairs + "CREATE TABLE child () INHERITS (t)":                                 "inherit from t",
		partitions + "CREATE PUBLICATION askback FOR TABLE t":                        "SET (publish_via_partition_root = true);",
	} {
		worldOf(t, pg, "DROP TABLE IF EXISTS t CASCADE; DROP PUBLICATION IF EXISTS askback;"+schema).start(into[pair](newView())).fails(want)
	}
}

func TestFollowGoesOnAfterARowIsCorrected(t *testing.T) {
	suite.System(t)
	w := newWorld(t, "CREATE TABLE things (id int PRIMARY KEY, n int); INSERT INTO things VALUES (1, 1); CREATE PUBLICATION askback FOR TABLE things")
	type row struct{ ID, N int }
	v := newView()
	declare := func(db *postgres.Database) {
		shares := table.Map(postgres.Table[row](db, "things"), "shares", func(r row) row { return row{r.ID, 60 / r.N} })
		watch(v, "seen", shares, plain)
	}
	const query = "SELECT id || ' ' || 60 / n FROM things"
	j := w.start(declare)
	j.shows(v, query)
	w.exec("UPDATE things SET n = 0")
	j.says("divide by zero")
	w.exec("INSERT INTO things SELECT g, 1 FROM generate_series(2, 20000) g", "DELETE FROM things WHERE id > 1", "UPDATE things SET n = 2")
	j.shows(v, query)
}

// Hidden passes through tuples, and no column reaches its data.
type Hidden struct{ text string }

func (h Hidden) MarshalBinary() ([]byte, error)  { return []byte(h.text), nil }
func (h *Hidden) UnmarshalBinary(b []byte) error { h.text = string(b); return nil }

func TestFollowAndMirrorRefuseLostFields(t *testing.T) {
	suite.System(t)
	type Day time.Time
	type row struct {
		ID, N int64
		Hidden
		InJSON  []Hidden
		InArray []Day
	}
	w := newWorld(t, pairs+publish+`;ALTER TABLE t ADD in_json jsonb DEFAULT '[{}]', ADD in_array date[];
		CREATE TABLE m (LIKE t INCLUDING ALL)`)
	w.dir = ""
	why := w.start(into[row](newView())).fails("loses data when it is read", "field Hidden ", "field InJSON ")
	if strings.Contains(why, "field InArray ") {
		t.Errorf("an array is not read as JSON: %s", why)
	}
	w.start(func(db *postgres.Database) {
		mirrorTo(w, table.Map(postgres.Table[pair](db, "t"), "rows", func(p pair) row { return row{ID: p.ID} }))
	}).fails("loses data when it is written", "field Hidden ")
}

// A rank is a label of the enum level.
type rank int

func (r *rank) UnmarshalText(label []byte) error {
	*r = rank(slices.Index([]string{"low", "medium", "high"}, string(label)))
	return nil
}

func TestOrderOfAnEnum(t *testing.T) {
	suite.System(t)
	pg := startShared(t, pgtest.StartLogical)
	const schema = `CREATE TYPE level AS ENUM ('low', 'medium', 'high'); CREATE TYPE letter AS ENUM ('a', 'b');
		CREATE TABLE t (id int PRIMARY KEY, level level, letter letter);
		INSERT INTO t VALUES (1, 'medium', 'a'), (2, 'high', 'b');` + publish
	type row struct {
		Level  *string
		Letter string
	}
	level := func(r row) *string { return r.Level }
	greatest := func(v *view, of func(row) string) func(*postgres.Database) {
		return func(db *postgres.Database) {
			watch(v, "view", table.Total(postgres.Table[row](db, "t"), "max", table.Max(of)), plain)
		}
	}
	apart(t, pg, "by the alphabet", schema, func(w *world) {
		w.dir = ""
		w.start(greatest(newView(), func(r row) string { return *r.Level })).fails(`step "max"`, "is an enum")
		w.start(func(db *postgres.Database) {
			top := table.Top(postgres.Table[row](db, "t"), "top", 1, func(row) bool { return true }, level)
			watch(newView(), "view", top, plain)
		}).fails(`step "top"`, "is an enum")
		v := newView()
		w.start(greatest(v, func(r row) string { return strings.Clone(*r.Level) })).shows(v, "SELECT 'medium'")
	})
	apart(t, pg, "in the same order", schema, func(w *world) {
		v := newView()
		w.start(greatest(v, func(r row) string { return r.Letter })).shows(v, "SELECT max(letter)::text FROM t")
	})
	apart(t, pg, "by a rank", schema, func(w *world) {
		type ranked struct{ Level rank }
		v := newView()
		w.start(func(db *postgres.Database) {
			highest := table.Max(func(r ranked) rank { return r.Level })
			watch(v, "view", table.Total(postgres.Table[ranked](db, "t"), "max", highest), plain)
		}).shows(v, "SELECT '2'")
	})
}
