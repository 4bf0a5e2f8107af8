package postgres

import (
	"errors"
	"fmt"
	"math"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/decimal"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
)

func TestValueIsKeptOrRefused(t *testing.T) {
	suite.System(t)
	t.Parallel()
	w := newWorld(t)
	w.exec(t, "CREATE DOMAIN price AS numeric(10, 2)")
	tenth, cents := 0.1, 19.99
	const refused = ""
	for _, c := range []struct {
		column string
		value  any
		want   string
	}{
		{"int", 19.99, refused},
		{"int[]", []float64{1, -0.5}, refused},
		{"bigint", 1e15 + 0.5, refused},
		{"int", cents * 100, "1999"},
		{"bigint", float64(1 << 53), "9007199254740992"},
		{"numeric", tenth + 0.2, "0.30000000000000004"},
		{"numeric(10, 2)", tenth + 0.2, "0.30"},
		{"numeric(10, 2)", float32(19.99), "19.99"},
		{"numeric(10, 2)", 19.999, refused},
		{"numeric(10, 2)", math.NaN(), "NaN"},
		{"numeric(10, 2)", "1.2340e1", "12.34"},
		{"numeric(10, 2)", "1e-3", refused},
		{"numeric(10, 2)", must.Get(decimal.Parse("1.005")), refused},
		{"numeric(5, -1)", int64(120), "120"},
		{"numeric(5, -1)", int64(123), refused},
		{"price[]", []float64{1.25, 1.125}, refused},
		{"money", 1.125, refused},
		{"real", 19.99, "19.99"},
		{"real", float64(float32(0.1)), "0.1"},
		{"real", 0.123456789, refused},
		{"real", int64(1<<24 + 1), refused},
		{"float8", float32(0.1), "0.10000000149011612"},
		{"float8", int64(1<<53 + 1), refused},
		{"float8", int64(1 << 60), "1.152921504606847e+18"},
		{"varchar(3)", "éé ", "éé "},
		{"varchar(3)", "abc ", refused},
		{"name", strings.Repeat("x", 64), refused},
		{"interval", -time.Microsecond, "-00:00:00.000001"},
		{"interval", int64(1500), refused},
		{"interval(3)", time.Millisecond, "00:00:00.001"},
		{"interval(3)", time.Microsecond, refused},
		{"interval minute", time.Minute, "00:01:00"},
		{"interval minute", time.Second, refused},
		{"interval day", 24 * time.Hour, refused},
		{"timestamp(0)", time.Unix(0, 1).UTC(), "1970-01-01 00:00:00"},
	} {
		t.Run(fmt.Sprint(c.value, " to ", c.column), func(t *testing.T) {
			if c.want != refused {
				writes(t, w, c.value, c.column, c.want)
				return
			}
			s := Sink[cell[any]](w.typed(t, "v "+c.column, false)).New().(*directWriter[cell[any]])
			defer s.Close()
			check(t, s.Prepare(contextOf(1)))
			s.Identify(numbered(t, 1, "x").ID())
			err := s.Write(t.Context(), cell[any]{c.value})
			if !errors.Is(err, errUnfit) || bolt.IsPermanent(err) || bolt.IsOutage(err) {
				t.Errorf("error %v, want a bad record", err)
			}

			s.core.db.task.Rules = int(rules.Eighth)
			check(t, s.core.describe(t.Context()))
			check(t, s.Write(t.Context(), cell[any]{c.value}))
		})
	}
}

func TestDocumentKeepsItsText(t *testing.T) {
	type note struct{ Text string }
	for _, v := range []any{note{"\xff"}, map[string]int{"\xff": 1}, "\xff"} {
		field := reflect.ValueOf(&v).Elem()
		_, err := columnType{oid: pgtype.JSONBOID}.field(field)
		if !strings.Contains(fmt.Sprint(err), "not UTF-8") || bolt.IsPermanent(err) {
			t.Errorf("%#v: error %v, want a bad record", v, err)
		}
		_, err = columnType{oid: pgtype.JSONBOID, lenient: true}.field(field)
		check(t, err)
	}
}

// Values are checked for the types that the task has read, so it begins again when one changes.
func TestTypeChangesUnderASink(t *testing.T) {
	suite.System(t)
	t.Parallel()
	w := newWorld(t)
	restarts := func(t *testing.T, err error) {
		t.Helper()
		if !bolt.IsOutage(err) || !errors.Is(err, errAltered) {
			t.Fatalf("error %v, want a restart", err)
		}
	}
	modes(t, "narrower", func(t *testing.T, hold bool) {
		c := w.table(t, "n numeric(6, 2), word text")
		c.Hold = hold
		s := w.bolt(t, c)
		w.exec(t, "ALTER TABLE "+table(c.Table)+" ALTER n TYPE numeric(5, 1)")
		row(t, s, 1, 1.25, "a")
		_, err := s.(bolt.Snapshotter).Snapshot()
		restarts(t, err)
		w.is(t, c, "SELECT count(*) FROM %s", "0")
	})
	t.Run("wider", func(t *testing.T) {
		c := w.typed(t, "v numeric(5, 1)", false)
		s := Sink[cell[float64]](c).New().(*directWriter[cell[float64]])
		defer s.Close()
		check(t, s.Prepare(contextOf(1)))
		s.Identify(numbered(t, 1, "x").ID())
		w.exec(t, "ALTER TABLE "+table(c.Table)+" ALTER v TYPE numeric(6, 2)")
		restarts(t, s.Write(t.Context(), cell[float64]{1.25}))
	})
}
