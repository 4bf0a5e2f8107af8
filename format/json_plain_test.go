package format

import (
	"encoding/json"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"time"
)

// The comparisons with encoding/json would also pass if encoding/json got each record.
func TestPlainRecordsNeedNoLibrary(t *testing.T) {
	for record, plain := range map[string]bool{
		`{"a":[{"a":"Zoë","b":-7,"c":0.25,"d":true,"f":1772600767000000000},{}],"c":"2026-03-04T05:06:07.25Z","d":["x","y","z"]}`: true,
		` {"d":[]}`: false, `{ "D" : [ ] , "other" : {"x":[1.5,null,"y",false]}, "k":65535 } `: true,
		`{"e":["2026-03-04T05:06:07+02:00",null],"f":[[1],[],null],"b":null}`: true,
		`{"d":["a\n\u00e9\ud83d\ude00"]}`:                                     true, `{"d":["\ud83d"]}`: false, `{"k":65536}`: false, `{"k":1,"k":2}`: false, `{"other":1}`: false, `{"s":[1e3]}`: true,
	} {
		var v jsonPlain
		if got := jsonDecoderOf[jsonPlain](t).core.plain.read([]byte(record), reflect.ValueOf(&v)); got != plain {
			t.Errorf("%s: read as plain: %v", record, got)
		}
		if !plain && !reflect.ValueOf(v).IsZero() {
			t.Errorf("%s has left %+v", record, v)
		}
		if jsonWriting.plain(reflect.TypeOf(v)).write(nil, reflect.ValueOf(&v).UnsafePointer(), 0) == nil {
			t.Errorf("%+v is not written as plain", v)
		}
	}
}

func TestPlainRecordsAreTriedAgainAfterAPause(t *testing.T) {
	r, tried := plainRoot{shape: new(plainShape)}, 0
	for range 10_000 {
		if r.tries() {
			tried++
			r.took(false)
		}
	}
	if tried < 20 || tried > 100 {
		t.Errorf("%d of 10,000 were tried in vain", tried)
	}
	for range 1000 {
		if r.tries() {
			r.took(true)
		}
	}
	if r.debt != 0 {
		t.Errorf("the debt is %d after 1,000 plain records", r.debt)
	}
}

// Random documents are seldom plain, and their times never share a day.
func TestJSONAgreesOnDamagedPlainRecords(t *testing.T) {
	check := jsonCompare[jsonPlain](t, true)
	for seed := range uint64(3000) {
		r := rand.New(rand.NewPCG(seed, 1))
		when := func() *time.Time {
			day := []int64{0, -1, 20_000, -719_528, 2_932_896}[seed/8%5]
			at := time.Unix(86400*day+r.Int64N(86400), r.Int64N(1e9)).UTC().Truncate([]time.Duration{1, 1e3, 1e7, 1e9, time.Hour}[r.IntN(5)])
			return &at
		}
		text := strings.Repeat("a", r.IntN(20)) + []string{"", "", "é", "\u2029", "\x7f<", "\"", "\x1f"}[r.IntN(7)] + strings.Repeat("b", r.IntN(10))
		part := jsonPlainPart{A: text, B: r.Int32() - r.Int32(), C: r.NormFloat64(), E: uint8(r.Uint32()), F: -r.Int64() >> r.IntN(64), G: r.Uint64() >> r.IntN(9), S: r.Uint32()}
		record, err := json.Marshal(jsonPlain{A: make([]jsonPlainPart, r.IntN(7)), B: &part, C: *when(), D: strings.Split(text, "a"), E: []*time.Time{when(), when()}})
		if err != nil {
			t.Fatal(err)
		}
		check(t, record)
		for range 3 {
			damaged := append([]byte(nil), record...)
			damaged[r.IntN(len(damaged))] = "\"\\{}[],: 069-e.\x00\xffZT"[r.IntN(19)]
			check(t, damaged)
		}
		if check(t, record[:r.IntN(len(record))]); t.Failed() {
			t.Fatalf("seed %d", seed)
		}
	}
}

func TestPlainReaderKeepsNothingOfAUsedValue(t *testing.T) {
	type record struct {
		B bool
		L []int64
	}
	v := record{true, []int64{1, 2, 3}}
	if err := jsonDecoderOf[record](t).Decode(t.Context(), []byte(`{"B":false,"L":[]}`), &v); err != nil || v.B || len(v.L) > 0 {
		t.Errorf("got %+v, %v", v, err)
	}
}

func TestNestedRecordsArePlain(t *testing.T) {
	const record = `{"b":{"a":[{"d":{"k\n":"\"v\""}}]},"c":{"x":{"a":"y"},"w":{}},"e":{"n":1e-3,"o":null},"f":{}}`
	var typed jsonMaps
	var untyped map[string]any
	if !jsonDecoderOf[jsonMaps](t).core.plain.read([]byte(record), reflect.ValueOf(&typed)) ||
		!jsonDecoderOf[map[string]any](t).core.plain.read([]byte(record), reflect.ValueOf(&untyped)) {
		t.Fatalf("it is not read as plain: %v, %v", typed, untyped)
	}
	shape := jsonWriting.plain(reflect.TypeOf(typed))
	if shape.write(nil, reflect.ValueOf(&typed).UnsafePointer(), 0) == nil {
		t.Errorf("%v is not written as plain", typed)
	}
	typed.B = &typed
	if shape.write(nil, reflect.ValueOf(&typed).UnsafePointer(), 0) != nil {
		t.Error("a cycle is written")
	}
}

// A keeper breaks the rule that UnmarshalText must copy its text, and encoding/json lets it.
type keeper []byte

func (k *keeper) UnmarshalText(text []byte) error { *k = text; return nil }

func TestMethodMayKeepItsText(t *testing.T) {
	type record struct{ A, B, C keeper }
	text, v := []byte(`{"A":"x\/1","B":"y\/2","C":"z"}`), record{}
	err := jsonDecoderOf[record](t).Decode(t.Context(), text, &v)
	if clear(text); err != nil || string(v.A) != "x/1" || string(v.B) != "y/2" || string(v.C) != "z" {
		t.Errorf("got %q, %v", v, err)
	}
}

// With a shape for each path, types that refer to each other would take factorial time and memory.
func TestEachTypeHasOneShape(t *testing.T) {
	s := jsonReading.plain(reflect.TypeFor[struct{ A, B jsonPlainPart }]())
	if s.fields[0].plainShape != s.fields[1].plainShape {
		t.Error("two fields of one type have a shape each")
	}
}
