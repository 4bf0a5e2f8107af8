package postgres

import (
	"cmp"
	"database/sql"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/testkit/must"
)

// columnsFor returns the names of a type's columns, or why it has none.
func columnsFor[T any](columns ...string) string {
	c := Config{Table: "t", Columns: Columns(columns...)}
	if err := (&values{place: reflect.ValueOf(new(T)).Elem()}).derive(&c); err != nil {
		return err.Error()
	}
	var names []string
	for _, column := range c.Columns {
		names = append(names, column.Name)
	}
	return fmt.Sprint(names)
}

// The methods of an embedded field do not stand for the struct around it.
func TestEmbeddedFormLosesNoField(t *testing.T) {
	type (
		Latest struct {
			time.Time
			Count int
		}
		noted struct {
			sql.NullString
			Note string
		}
		beside struct {
			Key  string
			Last Latest
		}
	)
	const hidden = "which leaves out its other fields: name that field"
	for _, c := range [][2]string{
		{columnsFor[Latest](), "[time count]"},
		{columnsFor[struct{ Latest }](), "[time count]"},
		{columnsFor[beside]("key"), "[key]"},
		{columnsFor[cell[struct{ time.Time }]](), "[v]"},
		{columnsFor[cell[pgtype.Range[pgtype.Timestamptz]]](), "[v]"},
		{columnsFor[beside](), hidden},
		{columnsFor[beside]("last"), hidden},
		{columnsFor[cell[[]*noted]](), hidden},
		{columnsFor[cell[map[string]Latest]](), hidden},
	} {
		if !strings.Contains(c[0], c[1]) {
			t.Errorf("got %s, want %s", c[0], c[1])
		}
	}
}

// Config.Location decides the day of a struct that only embeds a time. Where it is text, it keeps its own.
func TestEmbeddedTimeInLocation(t *testing.T) {
	v := struct{ time.Time }{time.Date(2031, 3, 1, 23, 0, 0, 0, time.FixedZone("", -7200))}
	for oid, want := range map[uint32]string{
		pgtype.DateOID:  "2031-03-02",
		pgtype.ByteaOID: fmt.Sprintf(`\x%x`, "2031-03-01T23:00:00-02:00"),
	} {
		got := must.Get(columnType{oid: oid, location: time.UTC, library: pgtype.NewMap()}.parameter(v))
		if got != want {
			t.Errorf("type %d gets %v, want %s", oid, got, want)
		}
	}
}

// A row is refused exactly if the column's value would lack the time.
func TestRefusesLostFields(t *testing.T) {
	type Day time.Time
	type V struct{ at time.Time }
	type pointing struct{ *time.Time } // its zero value cannot be marshalled
	type embedding struct {
		V
		N int
	}
	at := time.Unix(0, 0).UTC()
	document := columnType{oid: pgtype.JSONBOID}
	for _, c := range []struct {
		row    any
		column columnType
		want   int
	}{
		{&cell[[]V]{[]V{{at}}}, document, 1},
		{&cell[[]Day]{[]Day{Day(at)}}, document, 0},
		{&cell[cell[Day]]{cell[Day]{Day(at)}}, columnType{textual: true}, 0},
		{&cell[any]{map[string]any{"on": Day(at)}}, document, 1},
		{&embedding{V: V{at}}, document, 1},
		{&cell[cell[pointing]]{cell[pointing]{pointing{&at}}}, document, 0},
		{&cell[any]{Day(at)}, document, 0},
		{&cell[[]time.Time]{[]time.Time{at}}, document, 0},
		{&cell[Day]{Day(at)}, document, 0},
		{&cell[[]Day]{[]Day{Day(at)}}, columnType{textual: true, array: true}, 0},
	} {
		c.column.location = time.UTC
		config := Config{Table: "t"}
		row := &values{place: reflect.ValueOf(c.row).Elem()}
		check(t, row.derive(&config))
		c.column.watch, c.column.source = new(codec.JSONWatch), "V"
		for range 2 {
			value, err := c.column.field(row.columns[0])
			err = cmp.Or(row.refuseUnmapped(new(database)), err)
			kept := strings.Contains(fmt.Sprint(value), "1970")
			if strings.Count(fmt.Sprint(err), "field V") != c.want || kept != (c.want == 0) {
				t.Errorf("%T is written as %v, with the error %v", c.row, value, err)
			}
		}
	}
}
