package results

import (
	"database/sql"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/decimal"
	"github.com/askback/askback/format"
	"github.com/askback/askback/format/avro"
	"github.com/askback/askback/format/parquet"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/testkit/must"
)

// The tests in this file read what other programs and release 0.3 write, and check what they get to read.

type (
	ride struct {
		UserID int64
		Tip    sql.NullInt64
	}
	// A foreignRide is one as another program has it.
	foreignRide struct {
		UserID int64  `json:"user_id" csv:"user_id" avro:"user_id" parquet:"user_id"`
		Tip    *int64 `json:"tip" csv:"tip" avro:"tip" parquet:"tip"`
	}
	// A releasedRide has the fields that release 0.3 saw in a ride.
	releasedRide struct {
		UserID int64
		Tip    NullInt64
	}
	NullInt64 struct {
		Int64 int64
		Valid bool
	}
)

func formatsOf[T any]() map[string]format.Format[T] {
	return map[string]format.Format[T]{
		"JSON": format.JSON[T](), "CSV": format.CSV[T](), "Avro": avro.Container[T](""), "Parquet": parquet.Format[T](),
	}
}

// arrives expects that a value which one format writes is read by another as want, without a warning.
func arrives[W, R any](t *testing.T, from format.Format[W], to format.Format[R], v W, want R) {
	t.Helper()
	got, err := convert(t, from, to, v)
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%T: %+v is read as %+v, want %+v; error %v", to, v, got, want, err)
	}
}

func TestNullIsReadInBothForms(t *testing.T) {
	five := sql.NullInt64{Int64: 5, Valid: true}
	for name, f := range formatsOf[ride]() {
		foreign, released := formatsOf[foreignRide]()[name], formatsOf[releasedRide]()[name]
		arrives(t, foreign, f, foreignRide{1, new(int64(5))}, ride{1, five})
		arrives(t, foreign, f, foreignRide{1, nil}, ride{UserID: 1})
		arrives(t, released, f, releasedRide{1, NullInt64(five)}, ride{1, five})
		arrives(t, released, f, releasedRide{UserID: 1}, ride{UserID: 1})
		if name != "Parquet" {
			arrives(t, f, released, ride{1, five}, releasedRide{1, NullInt64(five)})
		}
	}
}

func TestNullIsOneColumn(t *testing.T) {
	const schema = `{"type":"record","name":"ride","fields":[` +
		`{"name":"user_id","type":"long"},{"name":"tip","type":["null","long"]}]}`
	columns := format.Columns("user_id", "tip")
	for _, pair := range []struct {
		from format.Format[ride]
		to   format.Format[foreignRide]
	}{
		{parquet.Format[ride](), parquet.Format[foreignRide]()},
		{avro.Plain[ride](schema), avro.Plain[foreignRide](schema)},
		{format.CSV[ride](columns), format.CSV[foreignRide](columns)},
	} {
		arrives(t, pair.from, pair.to, ride{UserID: 1}, foreignRide{1, nil})
		arrives(t, pair.from, pair.to, ride{1, sql.NullInt64{Valid: true}}, foreignRide{1, new(int64(0))})
		arrives(t, pair.to, pair.from, foreignRide{1, new(int64(0))}, ride{1, sql.NullInt64{Valid: true}})
	}
}

func TestColumnsOfOtherTypes(t *testing.T) {
	at, price := time.Date(2031, 3, 1, 5, 6, 7, 0, time.UTC), decimal.MustParse("-12.50")
	for _, name := range []string{"JSON", "CSV", "Avro", "Parquet"} {
		times, numbers := formatsOf[one[time.Time]]()[name], formatsOf[one[decimal.Decimal]]()[name]
		arrives(t, times, formatsOf[one[Stamp]]()[name], one[time.Time]{1, at}, one[Stamp]{1, Stamp{at}})
		arrives(t, formatsOf[one[Day]]()[name], times, one[Day]{1, Day(at)}, one[time.Time]{1, at})
		arrives(t, formatsOf[tagged]()[name], numbers, tagged{1, price}, one[decimal.Decimal]{1, price})
		arrives(t, formatsOf[one[int64]]()[name], numbers, one[int64]{1, 7}, one[decimal.Decimal]{1, decimal.FromInt(7)})
	}
}

func TestDecimalInCSV(t *testing.T) {
	for _, c := range []struct {
		option     format.CSVOption
		cell, want string
	}{
		{format.DecimalComma(), `"1.234,50"`, "1234.50"},
		{format.DecimalPoint(), "(1.005)", "-1.005"},
		{format.CSVOption{}, "1.005", "is ambiguous"},
		{format.CSVOption{}, "", "is no value"},
	} {
		got, err := fieldsRead(t, format.CSV[one[decimal.Decimal]](c.option, format.Columns("id", "probe")),
			"1,"+c.cell)
		if got.Probe.String() != c.want && !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s is read as %v, %v; want %s", c.cell, got.Probe, err, c.want)
		}
	}
}

func TestJSONOfOtherPrograms(t *testing.T) {
	type visit struct {
		UserID int64
		SeenAt []time.Time
		Note   string
	}
	want := visit{7, []time.Time{time.Date(2031, 3, 1, 5, 6, 7, 5e8, time.UTC)}, ""}
	for _, note := range []string{``, `,"note":"\u0000","note":""`} { // the second is not a plain record
		for record, refusal := range map[string]string{
			`{"user_id":7,"seen_at":["2031-03-01 05:06:07.5Z"]`:                 "",
			`{"user_id":1,"UserID":7,"SeenAt":["2031-03-01 06:06:07.5+01"]`:     "",
			`{"userid":7,"user_id":1,"seenAt":["2031-03-01 04:06:07.5-01:00"] `: "",
			`{"user_id":7,"seen_at":["2031-03-01 05:06:07.5"]`:                  "field SeenAt[0], byte 25",
			`{"seen_at":["2031-03-01 05:06:07.5Z"],"user_id":"7"`:               "field UserID, byte 49",
		} {
			got, err := fieldsRead(t, format.JSON[visit](), record+note+"}")
			same := err == nil && got.UserID == want.UserID && slices.EqualFunc(got.SeenAt, want.SeenAt, time.Time.Equal)
			if refusal == "" && !same || !strings.Contains(fmt.Sprint(err), refusal) {
				t.Errorf("%s is read as %v, %v", record+note, got, err)
			}
		}
	}
}

// A replay must reject the records that the first reading has.
func TestJSONInLogOfEarlierRelease(t *testing.T) {
	ctx := rules.NewContext(t.Context(), rules.Seventh)
	d := must.Get(format.JSON[one[time.Time]]().NewDecoder())
	if d.Decode(ctx, []byte(`{"probe":"2031-03-01 05:06:07Z"}`), new(one[time.Time])) == nil {
		t.Error("a time with a space is read")
	}
}
