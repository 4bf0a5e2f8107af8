package postgres

import (
	"database/sql"
	"encoding/json"
	"fmt"
	"log/slog"
	"math"
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
)

type cell[T any] struct{ V T }

// writes gives one value to the writer of a sink, and expects its text in the table.
func writes[T any](t *testing.T, w *world, v T, typ, want string) {
	t.Helper()
	c := w.typed(t, "v "+typ, false)
	s := Sink[cell[T]](c).New().(*directWriter[cell[T]])
	defer s.Close()
	check(t, s.Prepare(contextOf(1)))
	s.Identify(numbered(t, 1, "x").ID())
	check(t, s.Write(t.Context(), cell[T]{v}))
	if err := s.Finish(t.Context(), nil); err != nil {
		t.Errorf("%T into %s: %v", v, typ, err)
	}
	w.is(t, c, "SELECT coalesce(v::text, 'NULL') FROM %s", want)
}

func TestValues(t *testing.T) {
	suite.System(t)
	t.Parallel()
	w := newWorld(t)
	w.exec(t, "ALTER DATABASE postgres SET timezone = 'UTC'; SET timezone = 'UTC'; CREATE DOMAIN blob AS bytea; CREATE DOMAIN blobs AS blob[]; CREATE TYPE mood AS ENUM ('ok')")
	night := time.Date(2026, 7, 1, 0, 30, 0, 0, time.FixedZone("", 2*3600))

	t.Run("each kind", func(t *testing.T) {
		type day time.Time
		one := 1
		writes(t, w, `\x41`, "blob", `\x5c783431`)
		writes(t, w, [][]byte{{0, '\\'}, {}, nil}, "blobs", `{"\\x005c","\\x",NULL}`)
		writes(t, w, [2]byte{1, 2}, "bytea", `\x0102`)
		writes(t, w, [16]byte{15: 1}, "uuid", "00000000-0000-0000-0000-000000000001")
		writes(t, w, []string{`a"\`, "NULL", "", "{,}"}, "text[]", `{"a\"\\","NULL","","{,}"}`)
		writes(t, w, []string{"ok"}, "mood[]", "{ok}")
		writes(t, w, []string{}, "text[]", "{}")
		writes(t, w, []string(nil), "text[]", "NULL")
		writes(t, w, [][]*int{{&one, nil}, {nil, &one}}, "int[]", "{{1,NULL},{NULL,1}}")
		writes(t, w, []time.Time{night}, "date[]", "{2026-07-01}")
		writes(t, w, []time.Duration{-time.Millisecond, math.MaxInt64 / 1000 * 1000},
			"interval[]", "{-00:00:00.001,2562047:47:16.854775}")
		writes(t, w, []map[string]int{{"a": 1}}, "jsonb[]", `{"{\"a\": 1}"}`)
		writes(t, w, time.Second, "bigint", "1000000000")
		writes(t, w, night, "timestamp", "2026-07-01 00:30:00")
		writes(t, w, night, "timetz", "00:30:00+02")
		writes(t, w, night, "text", "2026-07-01T00:30:00+02:00")
		writes(t, w, night, "jsonb", `"2026-07-01T00:30:00+02:00"`)
		writes(t, w, day(night), "date", "2026-07-01")
		writes(t, w, time.Time{}, "timestamptz", "0001-01-01 00:00:00+00")
		writes(t, w, float32(0.1), "real", "0.1")
		writes(t, w, math.Inf(-1), "float8", "-Infinity")
		writes(t, w, 7, "text", "7")
		writes(t, w, true, "jsonb", "true")
		writes(t, w, slog.LevelWarn, "int", "4")
		writes(t, w, slog.LevelWarn, "text", "WARN")
		writes(t, w, netip.MustParseAddr("10.0.0.1"), "jsonb", `"10.0.0.1"`)
		writes(t, w, json.RawMessage(`{"a":1}`), "json", `{"a":1}`)
		writes(t, w, map[string]int(nil), "jsonb", "NULL")
		writes(t, w, map[string]int(nil), "jsonb NOT NULL", "null")
		writes(t, w, []string(nil), "text NOT NULL", "null")
		writes(t, w, (*number)(nil), "json NOT NULL", "null")
		writes(t, w, []string{`\`}, "bytea", `\x5b225c5c225d`)
		writes(t, w, net.HardwareAddr{1, 2, 3, 4, 5, 6}, "macaddr", "01:02:03:04:05:06")
		writes(t, w, -2.0, "int", "-2")
		writes(t, w, uint32(time.Second), "interval", "00:00:01")
		writes[any](t, w, "x", "jsonb", `"x"`)
		writes[any](t, w, "x", "text", "x")
		writes(t, w, sql.NullTime{Time: night, Valid: true}, "date", "2026-07-01")
		writes(t, w, pgtype.Range[int32]{Lower: 1, Upper: 3, LowerType: pgtype.Inclusive, UpperType: pgtype.Exclusive, Valid: true}, "int4range", "[1,3)")
	})

	modes(t, "through a topology", func(t *testing.T, hold bool) {
		type row struct {
			Took        time.Duration
			F           float32
			U           uint64
			Extra       *number
			Empty, None []byte
			Nan         float64
			At, Day     time.Time
			Tags        []string
		}
		c := w.typed(t, "took interval, f numeric, u numeric, extra jsonb, empty bytea, none bytea, nan float8, at timestamptz, day date, tags text[]", hold)
		top := stream.New("values")
		in := stream.From(top, "in", stream.Slice(row{1500 * time.Millisecond, 0.1, math.MaxUint64, nil, []byte{}, nil, math.NaN(), night, night, []string{"a", "b"}}))
		stream.To(in, "out", Sink[row](c))
		var other string
		stream.To(stream.Map(in, "other", func(r row) row {
			other = fmt.Sprint(r.Day, r.Empty == nil)
			return r
		}).Isolate(), "again", Sink[row](w.typed(t, "LIKE "+table(c.Table), hold)))
		_, err := run(t, top)
		check(t, err)
		w.is(t, c, "SELECT r::text FROM %s r", `(00:00:01.5,0.1,18446744073709551615,,"\\x",,NaN,"2026-06-30 22:30:00+00",2026-07-01,"{a,b}")`)
		if want := "2026-07-01 00:30:00 +0200 +0200 false"; other != want {
			t.Errorf("another reader of the stream gets %s, want %s", other, want)
		}
	})

	modes(t, "of tuples", func(t *testing.T, hold bool) {
		c := w.typed(t, "a bytea, b bytea, c bytea, d text[], e interval, f date", hold)
		c.Columns, c.Location = Columns("a", "b", "c", "d", "e", "f"), night.Location()
		s := w.bolt(t, c)
		row(t, s, 1, []byte(`C:\\tmp`), []byte(`\x41`), []byte{8, 0, 255}, []string{"x"}, time.Minute, night)
		finish(t, s)
		w.is(t, c, "SELECT concat_ws(' ', a, b, c, d, e, f) FROM %s", `\x433a5c5c746d70 \x5c783431 \x0800ff {x} 00:01:00 2026-07-01`)
	})

	t.Run("a database that is not in UTF-8", func(t *testing.T) {
		w.exec(t, "CREATE DATABASE latin ENCODING 'LATIN1' LOCALE 'C' TEMPLATE template0")
		dsn := w.pg.DSN() + " dbname=latin"
		db, err := sql.Open("pgx", dsn)
		check(t, err)
		defer db.Close()
		latin := &world{pg: w.pg, db: db}
		c := latin.table(t, "n bigint, word text")
		c.Open = opener(dsn)
		s := latin.bolt(t, c)
		row(t, s, 1, 1, "é")
		finish(t, s)
		latin.is(t, c, "SELECT length(word) FROM %s", "1")
	})
}

// The server decides which keys are equal, and the last row of each stays.
func TestLastValueWins(t *testing.T) {
	suite.System(t)
	t.Parallel()
	w := newWorld(t)
	w.exec(t, "CREATE COLLATION nocase (provider = icu, locale = 'und-u-ks-level2', deterministic = false)")
	for name, test := range map[string]struct {
		column, index, want string
		keys                []any
	}{
		"by the type":  {"numeric", "word", "3", []any{"1.0", "1.00", "1.0"}},
		"by the index": {"text", "word COLLATE nocase", "3", []any{"a", "A", "a"}},
		"NULL":         {"text", "word", "1 2 4", []any{nil, nil, "a", "a"}},
	} {
		modes(t, name, func(t *testing.T, hold bool) {
			c := w.table(t, "n bigint, word "+test.column)
			w.exec(t, "CREATE UNIQUE INDEX ON "+table(c.Table)+" ("+test.index+")")
			c.Key, c.Hold = []string{"word"}, hold
			s := w.bolt(t, c)
			for i, key := range test.keys {
				row(t, s, i+1, i+1, key)
			}
			finish(t, s)
			w.is(t, c, "SELECT string_agg(n::text, ' ' ORDER BY n) FROM %s", test.want)
		})
	}
}

// bolt returns the first incarnation of a task, with or without Hold.
func (w *world) bolt(t *testing.T, c Config) bolt.Bolt {
	t.Helper()
	if c.Hold {
		return w.held(t, c, 1)
	}
	return w.task(t, c, 1)
}

// finish brings the rows to the target.
func finish(t *testing.T, s bolt.Bolt) {
	t.Helper()
	_, err := s.(bolt.Snapshotter).Snapshot()
	check(t, err)
	if s, ok := s.(bolt.Committer); ok {
		check(t, s.Commit())
	}
}
