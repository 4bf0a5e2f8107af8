package results

import (
	"context"
	stdcsv "encoding/csv"
	"fmt"
	"math"
	"math/big"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
)

func write[T any](o options, values ...T) (string, error) {
	e := must.Get(format.CSV[T](o...).NewEncoder())
	file := e.(format.FileEncoder)
	text := file.AppendHeader(nil)
	for _, v := range values {
		record, err := e.Append(context.Background(), []byte("before"), &v)
		if err != nil {
			return "", err
		}
		text = file.AppendRecord(text, record[len("before"):])
	}
	return string(text), nil
}

func TestCSVWritten(t *testing.T) {
	type row struct {
		Text string `csv:"=text"`
		N    int
		X    float64
		Big  *big.Int
		At   time.Time
		Took time.Duration
	}
	at := time.Date(2026, 3, 14, 12, 5, 0, 0, time.UTC)
	rows := []row{{"=1+1", -5, -1.234, big.NewInt(-7), at, -time.Second}, {Text: "a;@b", X: 1e6}}
	for want, o := range map[string]options{
		"'=text,N,X,Big,At,Took\n'=1+1,-5,-1.2340,-7,2026-03-14T12:05:00Z,'-1s\n\"a;@b\",0,1000000,,0001-01-01T00:00:00Z,0s\n": nil,
		"'=text;N;X;Big;At;Took\n'=1+1;-5;-1,234;-7;2026-03-14T13:05:00+01:00;'-1s\n\"a;@b\";0;1000000;;0001-01-01T00:00:00Z;0s\n": {
			format.Separator(';'), format.DecimalComma(), format.Zone(berlin)},
	} {
		if got, err := write(o, rows...); got != want {
			t.Errorf("%q (%v), want %q", got, err, want)
		}
	}
}

func csvUnwritten[T any](v T) error {
	_, err := write(nil, v)
	return err
}

func TestWhatCannotBeReadIsNotWritten(t *testing.T) {
	for want, err := range map[string]error{
		"field Amount: NaN":   csvUnwritten(sale{"A", math.NaN()}),
		"is not UTF-8":        csvUnwritten(sale{"\xff", 1}),
		"more than 512 KiB":   csvUnwritten(sale{strings.Repeat("x", 512<<10), 1}),
		"all fields are nil":  csvUnwritten(struct{ A, B *string }{}),
		"field At: Time.Appe": csvUnwritten(struct{ At time.Time }{time.Date(10000, 1, 1, 0, 0, 0, 0, time.UTC)}),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
}

// roundTrip expects that values are read as they were written, and that encoding/csv sees no
// formula.
func roundTrip[T any](t *testing.T, o options, sep rune, values ...T) {
	t.Helper()
	text := must.Get(write(o, values...))
	if got := readAll[T](t, text, o...); !reflect.DeepEqual(got.values, values) || got.errs != nil {
		t.Fatalf("%+v is written as %q, and read as %+v", values, text, got)
	}
	r := stdcsv.NewReader(strings.NewReader(text))
	r.Comma = sep
	rows, err := r.ReadAll()
	if err != nil || len(rows) != 1+len(values) {
		t.Fatalf("encoding/csv finds %d rows in %q: %v", len(rows), text, err)
	}
	for _, c := range slices.Concat(rows...) {
		if _, err := strconv.ParseFloat(strings.Replace(c, ",", ".", 1), 64); err != nil && strings.IndexAny(c, "=+-@\t\r") == 0 {
			t.Fatalf("%q has the formula %q", text, c)
		}
	}
}

func FuzzRoundTrip(f *testing.F) {
	for i, s := range []string{"", " ", "a", "A", "b", "=1", "'=1", "''", "-5", "\tx", "\r", "\ufeffx", "x\u00a0", "\"", "1,2\n3,4\n5", "NULL", "sep=;", "á"} {
		f.Add(s, s, int64(i-3), 1.234*float64(i-3), byte(i))
		f.Add(s, "b", int64(math.MinInt64), 1e-7, byte(i+1))
	}
	f.Fuzz(func(t *testing.T, a, b string, n int64, x float64, mode byte) {
		if !utf8.ValidString(a) || !utf8.ValidString(b) || math.IsNaN(x) || math.Abs(x) > math.MaxFloat32 || len(a+b) > 1000 {
			return
		}
		sep := rune(",;\t|"[mode%4])
		o := append(options{format.Separator(sep)}, []options{nil, {format.DecimalComma()}, {format.DecimalPoint()}}[mode%3]...)
		type one struct{ A string }
		type texts struct {
			A string
			B *string
		}
		type all struct {
			A    string
			N    *int64
			X    float64
			Y    float32
			At   time.Time
			Took time.Duration
			B    string
		}
		roundTrip(t, o, sep, one{a}, one{b})
		roundTrip(t, o, sep, texts{a, &b}, texts{b, nil}, texts{b, &a})
		roundTrip(t, o, sep, all{a, &n, x, float32(x), time.Unix(0, n).UTC(), time.Duration(n), b}, all{A: b})
		roundTrip(t, o, sep, struct{ A, B *int64 }{}, struct{ A, B *int64 }{B: &n})
	})
}

// No text gives another result while it grows or from its middle. Where encoding/csv reads it, the
// cells are the same.
func FuzzRead(f *testing.F) {
	for _, s := range []string{"1,2\n3,4", "\"x\ny\",\"\"\"\"\r\n", "\"1,2\n3,4\n", " \"1\"\u00a0,2\r3", "a,b\n,\nb,a", "x\"y,\"z\"w\n", "a;b\n1;2,5\n"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, text string) {
		text = text[:min(len(text), 500)] // it is read hundreds of times, and the fuzzer fails an input that takes 10 s
		type typed struct {
			A *time.Time `csv:",optional"`
			B float64
		}
		type texts struct{ A, B string }
		readAll[typed](t, text, format.Zone(berlin), format.Windows1252())
		readAll[typed](t, "a,b\n"+text, format.Zone(berlin))
		got := readAll[texts](t, "a,b\n"+text)

		// The two differ on purpose in spaces, apostrophes, carriage returns, headers and empty
		// rows.
		if strings.ContainsFunc(text, func(c rune) bool { return c <= ' ' && c != '\n' || c > '~' || strings.ContainsRune("'aA", c) }) {
			return
		}
		r := stdcsv.NewReader(strings.NewReader(text))
		r.FieldsPerRecord = 2
		rows, err := r.ReadAll()
		if err != nil || strings.Contains(fmt.Sprint(got.errs), "read as rows") {
			return
		}
		var want []texts
		for _, row := range rows {
			want = append(want, texts{row[0], row[1]})
		}
		empty := func(v texts) bool { return v == texts{} }
		if !slices.Equal(slices.DeleteFunc(got.values, empty), slices.DeleteFunc(want, empty)) || got.errs != nil {
			t.Fatalf("%q gives %q and %q, and by encoding/csv %q", text, got.values, got.errs, rows)
		}
	})
}
