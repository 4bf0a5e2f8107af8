package follow

import (
	"encoding/json"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/askback/askback/internal/testkit/must"
)

// Nothing is dialed here.
func TestExposed(t *testing.T) {
	for dsn, want := range map[string]string{
		"host=127.0.0.1":                      "",
		"host=/run/postgresql":                "",
		"host=db.invalid sslmode=verify-full": "",
		"host=db.invalid sslmode=require":     "db.invalid",
		"host=localhost,db.invalid":           "db.invalid",
	} {
		if got := exposed(must.Get(pgconn.ParseConfig(dsn))); got != want {
			t.Errorf("%s: %q, want %q", dsn, got, want)
		}
	}
}

func TestLargestPositionIsStored(t *testing.T) {
	storesLargest(t, basis{})
	storesLargest(t, basis{6, 7, 8, 9, 10})
}

func storesLargest(t *testing.T, of basis) {
	const most = math.MaxUint64
	p := Position{LSN: most, In: most, Rows: math.MaxInt64, Last: commit{most, math.MaxInt64}, Until: most, Unstamped: true, Round: math.MaxInt64, Plan: &plan{
		Slot: strings.Repeat("s", 63), Owner: strings.Repeat("o", 16), System: strings.Repeat("1", 20), Publication: math.MaxUint32, Shift: math.MaxInt64,
		Database: math.MaxUint32, Next: most, Era: math.MaxUint32, Renews: true, Standby: true,
		Marks: slices.Repeat([]mark{{1, 2, 3, 4, 5, copied, true, of}}, maxTargets),
	}}
	for range p.Plan.cursorRoom() {
		p.After = append(p.After, 1)
	}
	var back Position
	text := must.Get(json.Marshal(p))
	if must.Do(t, json.Unmarshal(text, &back)); len(text) > 4<<10 || !reflect.DeepEqual(back, p) {
		t.Errorf("%d bytes come back as %+v", len(text), back)
	}
}

func TestValuesThatDoNotFit(t *testing.T) {
	for _, c := range []struct {
		into any
		of   column
		text string
	}{
		{int8(0), column{Base: pgtype.Int4OID}, "128"},
		{uint(0), column{Base: pgtype.Int4OID}, "-1"},
		{0, column{Base: pgtype.NumericOID}, "1.50"},
		{time.Time{}, column{Base: pgtype.TimestamptzOID}, "infinity"},
		{time.Time{}, column{Base: pgtype.DateOID}, "-infinity"},
		{time.Second, column{Base: pgtype.IntervalOID}, "1 mon"},
		{[4]byte{}, column{Base: pgtype.ByteaOID}, `\x00`},
		{[]int{}, column{Base: pgtype.Int4OID, Array: true}, "{1,NULL}"},
		{[]int{}, column{Base: pgtype.Int4OID, Array: true}, "{{1},{2}}"},
		{[]string{}, column{Base: pgtype.BoxOID, Array: true}, "{(1,1),(0,0);(2,2),(0,0)}"},
		{0, column{Base: pgtype.BitOID}, "101"},
	} {
		v := reflect.New(reflect.TypeOf(c.into))
		if newDecoder(v.Type().Elem(), c.of)(v.UnsafePointer(), []byte(c.text)) == nil {
			t.Errorf("%s is taken as the %T %v", c.text, c.into, v.Elem())
		}
	}
}

func TestDocumentIsKeptOrRefused(t *testing.T) {
	type order struct {
		Amount   int  `json:"amount"`
		Discount int  `json:"discount,omitzero"`
		Tip      *int `json:"tip"`
	}
	for _, c := range []struct {
		text    string
		want    any
		refused bool
	}{
		{`{"amount": 1, "discount": null, "tip": null, "note": null}`, order{Amount: 1}, false},
		{`null`, (*int)(nil), false},
		{`null`, 0, true},
		{`{"amount": null}`, order{}, true},
		{`{"amuont": 1}`, order{}, true},
		{`[1, null]`, []int{}, true},
	} {
		of := reflect.TypeOf(c.want)
		got := reflect.New(of)
		err := newDecoder(of, column{Base: pgtype.JSONBOID})(got.UnsafePointer(), []byte(c.text))
		if (err != nil) != c.refused || err == nil && !reflect.DeepEqual(got.Elem().Interface(), c.want) {
			t.Errorf("%s is read as %#v, with the error %v", c.text, got.Elem(), err)
		}
		earlier := newDecoder(of, column{Base: pgtype.JSONBOID, lenient: true})
		must.Do(t, earlier(reflect.New(of).UnsafePointer(), []byte(c.text)))
	}
}
