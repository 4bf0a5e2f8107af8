package inspect

import (
	"bytes"
	"encoding/json"
	"math"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/testkit/must"
)

type nested struct {
	Shop  string
	Till  uint8
	Raw   []byte
	ID    [2]byte
	Place struct{ X, Y float32 }
	Pair  [2]bool
	At    time.Time
}

// What a listing shows of a key finds that key.
func TestKeys(t *testing.T) {
	at := time.Date(2026, 1, 2, 3, 4, 5, 6, time.UTC)
	for _, c := range []struct {
		key  any
		text string
	}{
		{"the", "the"}, {"0x41", "0x41"}, {"a<b>", "a<b>"}, {[]byte{0xff, 0}, "0xff00"}, {[2]byte{1, 0}, "0x0100"},
		{0, "0"}, {300, "300"}, {int8(-5), "-5"}, {int64(math.MinInt64), "-9223372036854775808"}, {int64(1 << 40), "1099511627776"}, {uint64(math.MaxUint64), "18446744073709551615"},
		{1.5, "1.5"}, {float32(0.1), "0.1"}, {math.NaN(), "NaN"}, {math.Inf(-1), "-Inf"}, {true, "true"},
		{at.In(time.FixedZone("", 3600)), "2026-01-02T03:04:05.000000006Z"}, {struct{}{}, "{}"}, {struct{ A string }{"x"}, `{"A":"x"}`},
		{netip.MustParseAddr("10.0.0.1"), "0x0a000001"},
		{new(7), "7"}, {new("x"), "x"}, {(*int)(nil), "null"}, {new("null"), "null"},
		{struct{ A, B *string }{nil, new("x")}, `{"A":null,"B":"x"}`},
		{nested{"a\x1b\u009b", 7, []byte{0xfe}, [2]byte{'o', 'k'}, struct{ X, Y float32 }{0.25, 0}, [2]bool{true, false}, at},
			`{"Shop":"a\u001b\u009b","Till":7,"Raw":"0xfe","ID":"ok","Place":{"X":0.25,"Y":0},"Pair":[true,false],"At":"2026-01-02T03:04:05.000000006Z"}`},
	} {
		p := reflect.New(reflect.TypeOf(c.key))
		p.Elem().Set(reflect.ValueOf(c.key))
		form := must.Get(codec.KeyFor(p.Elem().Type()))
		key, l := form.Append(nil, p.UnsafePointer()), parseLayout(form.Layout())
		if shown, _ := l.show(key); KeyText(shown) != c.text {
			t.Errorf("%#v (%s) is shown as %s, want %s", c.key, form.Layout(), shown, c.text)
		}
		if keys, err := l.parse(c.text); err != nil || !slices.ContainsFunc(keys, func(k []byte) bool { return bytes.Equal(k, key) }) {
			t.Errorf("%s (%s) is %x, %v; want %x", c.text, form.Layout(), keys, err, key)
		}
	}
}

func TestWrongKeys(t *testing.T) {
	const pair = "{A:text B:integer}"
	for _, c := range [][3]string{
		{"integer", "1.5", "want an integer"}, {"time", "noon", "want a time"}, {"binary4", "abc", "want 4 bytes"}, {"protobuf", "x", "want 0x"},
		{pair, "x", `JSON of the form {"A":text,"B":integer}`}, {pair, `{"A":"x"}`, "field B is missing"}, {pair, `{"A":1,"B":1}`, "field A: want a text"},
		{pair, `{"A":"x","B":1,"C":2}`, `no field "C"`}, {"[2]bool", "[true]", "want a list of 2"},
	} {
		if _, err := parseLayout(c[0]).parse(c[1]); err == nil || !strings.Contains(err.Error(), c[2]) {
			t.Errorf("%q: %v", c, err)
		}
	}
}

func FuzzShow(f *testing.F) {
	f.Add("{A:text B:[2]integer}", []byte("\xa1x\x01\x02"))
	f.Add("[65536][65536]{}", []byte{})
	f.Add("{A", []byte("\x9b"))
	f.Fuzz(func(t *testing.T, layout string, key []byte) {
		if text, _ := parseLayout(layout).show(key); !json.Valid(text) || !bytes.Equal(text, plainJSON(text)) {
			t.Errorf("%s", text)
		}
	})
}
