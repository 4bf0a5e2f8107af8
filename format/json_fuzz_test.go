package format

import (
	"bytes"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"math/rand/v2"
	"net"
	"net/netip"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/internal/row"
	"github.com/askback/askback/internal/testkit/nightly"
)

// The types share their names of fields, so that one input means something to several of them.
type (
	jsonScalars struct {
		A string  `json:"a"`
		B int64   `json:"b,omitempty"`
		C float64 `json:"c"`
		D bool    `json:"d,omitempty"`
		E uint8   `json:"e"`
		F int64   `json:"f,omitempty"`
		G uint64  `json:"user_id"`
		K int16
		S *string `json:"s,omitzero"`
		X int     `json:"-"`
	}
	jsonNested struct {
		A []jsonScalars          `json:"a,omitempty"`
		B *jsonNested            `json:"b,omitempty"`
		C map[string]jsonScalars `json:"c"`
		D [2]int                 `json:"d,omitzero"`
		E uint64                 `json:"e"`
		F map[int8]*float64      `json:"f,omitempty"`
		K [][]string
		S map[uint][2]byte
	}
	jsonMaps struct {
		A []jsonMaps                     `json:"a,omitzero"`
		B *jsonMaps                      `json:"b,omitempty"`
		C map[string]jsonScalars         `json:"c"`
		D map[jsonName]string            `json:"d,omitempty"`
		E map[string]*float64            `json:"e"`
		F map[string]map[string][]string `json:"f,omitzero"`
	}
	jsonMethods struct {
		A time.Time       `json:"a,omitzero"`
		B *time.Time      `json:"b"`
		C jsonLevel       `json:"c,omitempty"`
		D json.RawMessage `json:"d,omitempty"`
		E jsonLevel       `json:"e"`
		F netip.Addr      `json:"f"`
		K jsonEcho
		S []*jsonEcho
	}
	jsonEmbeds struct {
		jsonScalars
		L1, L2, L3, L4, L5, L6, L7, L8, L9  int
		AVeryLongNameOfAFieldOfSeveralWords any
	}
	jsonCorners struct {
		*JSONBase
		A int64              `json:"a,string"`
		B net.IP             `json:"b"`
		C map[jsonLevel]bool `json:"c"`
		E **int              `json:"é"`
	}
	jsonPlain struct { // and jsonScalars, for reading
		A []jsonPlainPart `json:"a,omitempty"`
		B *jsonPlainPart  `json:"b,omitempty"`
		C time.Time       `json:"c,omitempty"`
		D []string        `json:"d"`
		E []*time.Time    `json:"e"`
		F [][]int8        `json:"f,omitempty"`
		jsonPlainRest
	}
	jsonPlainRest struct {
		K *uint16
		S []float64
		X struct{}
	}
	jsonPlainPart struct {
		A string  `json:"a,omitempty"`
		B int32   `json:"b,omitempty"`
		C float64 `json:"c,omitempty"`
		D bool    `json:"d,omitempty"`
		E uint8   `json:"e,omitempty"`
		F int64   `json:"f,omitempty"`
		G uint64  `json:"user_id,omitempty"`
		K *string `json:",omitempty"`
		S uint32  `json:",omitempty"`
	}
	JSONBase  struct{ A, D int }
	jsonLevel int
	jsonEcho  struct{ text string }
)

func (l *jsonLevel) UnmarshalText(text []byte) error {
	if *l = jsonLevel(len(text)); *l > 4 {
		return errors.New("no such level")
	}
	return nil
}

func (l jsonLevel) MarshalText() ([]byte, error) { return []byte("<\xff\n\u2028"[:l]), nil }

func (e *jsonEcho) UnmarshalJSON(text []byte) error { e.text += string(text); return nil }

func (e *jsonEcho) MarshalJSON() ([]byte, error) {
	if e.text == "" {
		return []byte("0"), nil
	}
	return []byte(e.text), nil
}

var jsonSeedValues = []string{
	`0`, `-0`, `1`, `-1`, `255`, `256`, `1.0`, `1e2`, `1.5`, `01`, `+1`, `1.`, `.1`, `-`, `1e`, `1e999`, `1e-999`, `3.5e38`,
	`1e21`, `1e-7`, `0.1234567890123456789012`, `16777217.0000000001`, `9223372036854775807`, `9223372036854775808`,
	`-9223372036854775809`, `18446744073709551615`, `18446744073709551616`, `18446744073709551616.5`,
	`true`, `false`, `null`, `nul`, `truex`, `NaN`, `""`, `"x"`, `"12"`, `" 12"`, `"12 "`, `"+1"`, `"01"`, `"-0"`, `"1_0"`, `"0x1"`, `"\"1\""`, `"1e2"`, `"null"`, `"<&>"`, `"é\u2028"`,
	"\"\xff\xc3\"", "\"\u2028\x7f\"", "\"a\tb\"", "\"a\x00\"", `"\ud83d\ude00"`, `"\ud83d"`, `"\ude00\ud83dx"`, `"\u00"`, `"\x"`, `"\'"`,
	`"\b\f\/\u0000"`, `"YQ=="`, `"YQ"`, `"YQ\n=="`, `"\u0059Q=="`, `"::1"`, `"1.2.3.4"`, `"\u0031"`,
	`"2026-03-04T05:06:07Z"`, `"2026-03-04T05:06:07.123456789012+01:00"`, `"2026-03-04T5:06:07,1Z"`, `"2026-02-30T05:06:07Z"`,
	`"2026-03-04T05:06:07+24:00"`, `"2026-03-04t05:06:07z"`, `"\u0032026-03-04T05:06:07Z"`, `"2026-03-04T05:06:07+00:00"`,
	`"2026-03-04 05:06:07Z"`, `"2026-03-04 05:06:07.5+01"`, `"2026-03-04 05:06:07"`,
	`[]`, `[1]`, `[1,2,3]`, `[1,]`, `[null,null]`, `[ "a" , [ "b" ] ]`, `[["a"],null,[]]`, `[{"a":"x"},{"b":1}]`, `[1,2,tru]`,
	`{}`, `{"a":1,}`, `{"x":{"a":"y"},"x":{"b":2}}`, `{"1":1,"-2":null,"10":2}`, `{"+1":1}`, `{"01":[1,2]}`, `{"300":1}`, `{"\u0031":1}`,
	`{ "b" : { "e" : "" } }`, "{\"\xff\":{},\"\xfe\":{},\"\\n\":{},\"A\":{},\"\\\"\":{}}",
}

var jsonSeedKeys = []string{"a", "b", "c", "d", "e", "f", "k", "s", "user_id", "x", "AVeryLongNameOfAFieldOfSeveralWords"}

var jsonSeeds = []string{
	`{"A":"x","USER_ID":1,"userid":2,"user-id":3,"l9":4,"averylongnameofafieldofseveralwords":1}`,
	"{\"\u212a\":1,\"\u017f\":\"x\",\"u\u017fer_id\":3}", `{"\u0061":"x","\u212a":2}`, `{"a\u0000":"x","":1,"-":2}`, `{"é":1}`,
	`{"a":[{"a":"x","b":1},{"b":2}],"a":[{"c":2}],"a":[{},{}]}`, `{"a":"x","a":null,"s":"y","s":null}`, `{"d":[1,2],"d":[3]}`,
	`{"b":{"e":"YQ=="},"b":{"d":[1]}}`, `{"c":{"x":{"a":"y"}},"c":{"z":{}}}`, `{"e":"YWJj","e":[null,null]}`, `{"k":1,"k":2}`,
	`{"a":"x"}{"a":"y"}`, `{"a":"x"} x`, `{"a":"x"},`, "{\"a\":\"x\"}\x00", " {\"a\":\"x\"}\r\n", `{"a" "x"}`, `{a:1}`, `{"\29\`,
	`{"a":[{"b":1}],"A":[ ],"\u0061":[{}]}`,
	`{"\u`, `,{}`, `:{}`, `{}]`, "\xef\xbb\xbf{}", "", " null ",
}

// JSON reads and writes what encoding/json does, and refuses what that refuses or would not keep.
func FuzzJSON(f *testing.F) {
	for _, seed := range jsonSeeds {
		f.Add([]byte(seed), byte(0))
	}
	for i, value := range jsonSeedValues {
		f.Add([]byte(value), byte(i))
	}
	checks := jsonComparisons(f)
	f.Fuzz(func(t *testing.T, record []byte, field byte) {
		if i := int(field) % (len(jsonSeedKeys) + 1); i > 0 { // so that the fuzzer need not find the names
			record = []byte(`{"` + jsonSeedKeys[i-1] + `":` + string(record) + `}`)
		}
		for _, check := range checks {
			check(t, record)
		}
	})
}

func TestJSONAgreesOnEachValueInEachField(t *testing.T) {
	for _, check := range jsonComparisons(t) {
		for _, value := range jsonSeedValues {
			check(t, []byte(value))
			for _, key := range jsonSeedKeys {
				check(t, []byte(`{"`+key+`":`+value+`}`))
			}
		}
	}
}

// A field that occurs twice is decoded into what the first has left.
func TestJSONAgreesOnRepeatedFields(t *testing.T) {
	checks := jsonComparisons(t)
	for _, key := range jsonSeedKeys {
		for _, first := range []string{`1`, `"YQ=="`, `"::1"`, `"2026-03-04T05:06:07Z"`, `[1,2]`, `[["a","b"]]`, `{"1":1}`, `{"1":[1,2]}`} {
			for _, second := range []string{`null`, `""`, `[]`, `[null]`, `[[null]]`, `{}`, `{"1":null}`} {
				for _, check := range checks {
					check(t, []byte(`{"`+key+`":`+first+`,"`+key+`":`+second+`}`))
				}
			}
		}
	}
}

// The fuzzer seldom builds nested values, long strings or long numbers, which have their own code.
func TestJSONAgreesOnRandomDocuments(t *testing.T) {
	checks := jsonComparisons(t)
	for seed := range uint64(nightly.Seeds(1000, 1_000_000)) {
		r := rand.New(rand.NewPCG(seed, 0))
		record := []byte(jsonRandom(r, 3))
		if r.IntN(5) == 0 {
			record[r.IntN(len(record))] = "\"\\{}[],: 0-e.\x00\xffA"[r.IntN(16)]
		}
		for _, check := range checks {
			if check(t, record); t.Failed() {
				t.Fatalf("seed %d", seed)
			}
		}
	}
}

func jsonRandom(r *rand.Rand, depth int) string {
	pick := func(of ...string) string { return of[r.IntN(len(of))] }
	some := func(most int, between string, part func() string) string {
		parts := make([]string, r.IntN(most+1))
		for i := range parts {
			parts[i] = part()
		}
		return strings.Join(parts, between)
	}
	digits := func() string { return some(19, "", func() string { return pick("0", "0", "1", "4", "5", "9", "9") }) }
	switch n := r.IntN(8); {
	case depth == 3 && n > 1, depth > 0 && n == 7:
		return "{" + some(3, ",", func() string {
			key := pick(pick(jsonSeedKeys...), pick(jsonSeedKeys...), pick("a", "b", "1", "A", "K", `\u0062`))
			return `"` + key + pick(`":`, `" : `) + jsonRandom(r, depth-1)
		}) + "}"
	case depth > 0 && n == 6:
		return "[" + some(3, ",", func() string { return jsonRandom(r, depth-1) }) + "]"
	case n == 0:
		return `"` + some(12, "", func() string {
			return pick("a", "sixteen letters.", "sixteen letters.", "é", "\u2028", "\xf0\x9f", `\n`, `\"`, `\\`, `\ud83d`, `\ude00`)
		}) + `"`
	case n == 1:
		return pick("1", "-9", "17") + digits() + pick("", "", ".5"+digits()) + pick("", "", "e-20", "E+5", "e-325", "e290")
	case n == 2:
		return pick("null", "{}", "[]", "1")
	}
	return pick(jsonSeedValues...)
}

func jsonComparisons(t testing.TB) []func(*testing.T, []byte) {
	return []func(*testing.T, []byte){
		jsonCompare[jsonScalars](t, true), jsonCompare[jsonNested](t, false), jsonCompare[jsonMethods](t, true),
		jsonCompare[jsonMaps](t, true), jsonCompare[map[string]string](t, true),
		jsonCompare[map[string]*jsonMethods](t, true), jsonCompare[struct{ C json.Number }](t, false),
		jsonCompare[struct{ A sql.Null[JSONBase] }](t, false),
		jsonCompare[*jsonEmbeds](t, true), jsonCompare[map[string]any](t, true), jsonCompare[any](t, true),
		jsonCompare[jsonPlain](t, true), jsonCompare[*jsonPlainPart](t, true),
		jsonCompare[[]float32](t, false), jsonCompare[struct{ E []byte }](t, false),
		jsonCompare[[]int](t, true), jsonCompare[struct {
			F int64 `json:",string"`
		}](t, false), jsonCompare[string](t, true), jsonCompare[jsonCorners](t, false),
	}
}

// jsonCompare returns the comparison for a type, which is plain for reading or not.
func jsonCompare[T any](t testing.TB, plain bool) func(*testing.T, []byte) {
	ctx := context.Background()
	lax, strict := jsonDecoderOf[T](t, JSONMaxDepth(10_000)), jsonDecoderOf[T](t, JSONMaxDepth(10_000), JSONKnownFields())
	writer, err := newJSONWriter(reflect.TypeFor[T]())
	if err != nil || (lax.core.plain.shape != nil) != plain {
		t.Fatalf("%T: plain is not %v, error %v", lax, plain, err)
	}
	encoder := &jsonEncoder[T]{write: writer.append}
	return func(t *testing.T, record []byte) {
		text := bytes.TrimPrefix(record, []byte(jsonMark))
		valid := json.Valid(text) && strings.TrimSpace(string(text)) != "null"
		mended := lax.core.rows.Mend(text) // the plain reader must agree with this too
		for _, d := range []*jsonDecoder[T]{lax, strict} {
			var got, want T
			standard := json.NewDecoder(bytes.NewReader(mended))
			if d == strict {
				standard.DisallowUnknownFields()
			}
			good := valid && standard.Decode(&want) == nil
			if good && lax.core.rows.HasAny && row.Rounds(text, reflect.ValueOf(&want).Elem()) {
				want = *new(T)
				good = row.UnmarshalExactly(mended, reflect.ValueOf(&want).Elem(), false) == nil
			}
			good = good && lax.core.rows.CheckRecord(mended) == nil
			scratch := bytes.Clone(record)
			d.core.plain.debt = 0 // so that it tries each
			err := d.Decode(ctx, scratch, &got)
			clear(scratch) // the value must not refer to it
			if good != (err == nil) || good && !reflect.DeepEqual(got, want) {
				t.Errorf("%q as %T, strict %v:\n got %+v, %v\nwant %+v, valid: %v", record, got, d.core.strict, got, err, want, good)
			}
			if !good {
				break // nor is it for the strict one, which the same code explains
			}
			var buf bytes.Buffer
			out := json.NewEncoder(&buf)
			out.SetEscapeHTML(false)
			failed := out.Encode(&want)
			if failed == nil {
				failed = row.CheckWrittenJSON(buf.Bytes(), &want)
			}
			writer.plain.debt = 0
			written, err := encoder.Append(ctx, []byte("x"), &want)
			if (err == nil) != (failed == nil) || err == nil && string(written)+"\n" != "x"+buf.String() {
				t.Errorf("%q as %T is written\n  as %q, %v\nwant %q, %v", record, got, written, err, &buf, failed)
			}
		}
		var v T
		if !json.Valid(text) && strict.Decode(ctx, record, &v) == nil {
			t.Errorf("%q is accepted as %T with JSONKnownFields", record, v)
		}
	}
}

func jsonDecoderOf[T any](t testing.TB, options ...JSONOption) *jsonDecoder[T] {
	t.Helper()
	d, err := JSON[T](options...).NewDecoder()
	if err != nil {
		t.Fatal(err)
	}
	return d.(*jsonDecoder[T])
}
