package format

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/big"
	"slices"
	"strings"
	"testing"
	"time"
)

type jsonCart struct {
	ID    int       `json:"id"`
	Shop  string    `json:"shop"`
	Time  time.Time `json:"time,omitzero"`
	Items []struct {
		Price float64 `json:"price"`
	} `json:"items,omitempty"`
}

func TestJSONErrorsNameFieldAndByte(t *testing.T) {
	d := jsonDecoderOf[jsonCart](t, JSONKnownFields(), JSONMaxBytes(2000), JSONMaxDepth(4))
	for record, want := range map[string]string{
		`{"shop":"a","id":"7"}`:                    `field id, byte 18: cannot unmarshal string into Go struct field jsonCart.id of type int (read a number in quotes`,
		`{"id":1.5,"shop":"a"}`:                    `field id, byte 7: cannot unmarshal number 1.5 into`,
		jsonMark + `{"id":1.5}`:                    `field id, byte 10: cannot unmarshal number 1.5 into`,
		`{"id":{"a":[1]},"shop":1}`:                `field id, byte 7: cannot unmarshal object into`,
		`{"items":[{"price":1}, {"price" : "x"}]}`: `field items[1].price, byte 35: cannot unmarshal string into`,
		`{"time":1772600767}`:                      `field time, byte 9: Time.UnmarshalJSON: input is not a JSON string (a time.Time needs RFC 3339`,
		`{"items":[{},7]}`:                         `field items[1], byte 14: cannot unmarshal number into`,
		`{"shop":",}\"","time":"4 March","id":1}`:  `field time, byte 23: parsing time "4 March"`,
		`{"items":[{"cost":[1,2]}]}`:               `field items[0].cost, byte 19: unknown field "cost"`,
		`{"id":1,"shop":"a`:                        `field shop, byte 17: unexpected end of JSON input`,
		`{"id":NaN}`:                               `field id, byte 7: invalid character 'N' looking for beginning of value (JSON has no NaN`,
		`{"id":1,}`:                                `byte 9: invalid character '}' looking for beginning of object key string (JSON has no comma`,
		`{'id':1}`:                                 `byte 2: invalid character '\'' looking for beginning of object key string (JSON has strings in`,
		`{"id":1}{"id":2}`:                         `byte 9: invalid character '{' after top-level value`,
		"\x00\x00\x00\x00\x07{}":                   `byte 1: invalid character '\x00' looking for beginning of value (it may be in the wire format`,
		` [{"id":1}]`:                              `byte 2: cannot unmarshal array into Go value of type format.jsonCart`,
		"":                                         `the record is empty`,
		jsonMark + " \r\n":                         `the record is empty`,
		" null\n":                                  `the record is null, and not a value of type format.jsonCart`,
		`{"shop":"[[[[","x":[[[[1]]]]}`:            `byte 23: objects and arrays are nested more than 4 deep: raise the limit with format.JSONMaxDepth`,
		strings.Repeat(" ", 2001):                  `the record has 2001 bytes, and the limit is 2000: raise it with format.JSONMaxBytes`,

		`{"id":7.0}`: `field id, byte 7: cannot unmarshal number 7.0 into Go struct field jsonCart.id of type int ` +
			`(it has a decimal point`,

		`{"time":"` + strings.Repeat("9", 1900) + `"}`: `field time, byte 9: parsing time "999`,
	} {
		var v jsonCart
		if err := d.Decode(t.Context(), []byte(record), &v); err == nil || !strings.HasPrefix(err.Error(), want) || len(err.Error()) > 600 {
			t.Errorf("%.60q:\n got %v\nwant %s", record, err, want)
		}
	}
	err := d.Decode(t.Context(), []byte(`{"id":""}`), new(jsonCart))
	if _, ok := errors.AsType[*json.UnmarshalTypeError](err); !ok {
		t.Errorf("%v does not wrap the error of encoding/json", err)
	}
	var raw json.RawMessage
	if err := jsonDecoderOf[json.RawMessage](t).Decode(t.Context(), []byte("null"), &raw); err != nil || string(raw) != "null" {
		t.Errorf("null as a RawMessage: %q, %v", raw, err)
	}
}

func jsonRefusals[T any](options ...JSONOption) [2]string {
	_, reading := JSON[T](options...).NewDecoder()
	_, writing := JSON[T](options...).NewEncoder()
	return [2]string{fmt.Sprint(reading), fmt.Sprint(writing)}
}

func TestJSONRefusesTypesThatWouldLose(t *testing.T) {
	type stamped struct {
		time.Time
		N int
	}
	const fine = "<nil>"
	for i, c := range []struct {
		got              [2]string
		reading, writing string
	}{
		{jsonRefusals[struct{ A []stamped }](), "in field A, has the method UnmarshalJSON of an embedded field", "MarshalJSON of an embedded"},
		{jsonRefusals[struct{ A struct{ F func() } }](), "in field A.F, has no JSON form", "in field A.F, has no JSON form"},
		{jsonRefusals[struct{ E error }](), "error, in field E, has no JSON form", fine},
		{jsonRefusals[map[float64]int](), "has no JSON form", "has no JSON form"},
		{jsonRefusals[struct{ _, _ int }](), "has no exported field", "has no exported field"},
		{jsonRefusals[map[string]big.Int](), fine, "would be written as {}"},
		{jsonRefusals[struct{ N big.Int }](), fine, fine},
		{jsonRefusals[int](JSONMaxBytes(0)), "JSONMaxBytes(0)", fine},
		{jsonRefusals[int](JSONMaxDepth(10_001)), "JSONMaxDepth(10001)", fine},
	} {
		if !strings.Contains(c.got[0], c.reading) || !strings.Contains(c.got[1], c.writing) {
			t.Errorf("case %d: %q, want %q and %q", i, c.got, c.reading, c.writing)
		}
	}
}

func TestJSONNamesTheFieldThatCannotBeWritten(t *testing.T) {
	type point struct{ X, Y float64 }
	type place struct{ At *point }
	e, _ := JSON[place]().NewEncoder()
	out, err := e.Append(t.Context(), []byte("x"), &place{&point{Y: math.NaN()}})
	if want := "write as JSON: field At.Y: json: unsupported value: NaN"; string(out) != "x" || fmt.Sprint(err) != want {
		t.Errorf("%q, %v", out, err)
	}
	if out, err = e.Append(t.Context(), out, &place{}); string(out) != `x{"At":null}` || err != nil {
		t.Errorf("after an error: %q, %v", out, err)
	}
}

// A jsonPiece is a record of a file with the offset behind it, or the error that ends the file.
type jsonPiece struct {
	text string
	end  int
}

// jsonPieces splits a file from an offset on, and shows it so many more bytes whenever it asks.
func jsonPieces(f FileDecoder, file string, from, step int) (pieces []jsonPiece) {
	text, shown := []byte(file), 0
	for size := -1; size < 0; {
		shown = min(shown+step, len(text)+1) // one more than it has stands for the end
		size, _ = f.Header(text[:min(shown, len(text))], shown > len(text))
	}
	for shown = from; from < len(text); {
		size, record, err := f.Split(text[from:min(shown, len(text))], shown > len(text))
		switch from += size; {
		case err != nil:
			return append(pieces, jsonPiece{err.Error(), -1})
		case record != nil:
			pieces = append(pieces, jsonPiece{string(record), from})
		case size == 0 && shown > len(text):
			panic(fmt.Sprintf("%q: Split asks for more at the end", file))
		case size == 0:
			shown += step
		}
	}
	return pieces
}

// jsonFiles has the ids of each file's records: ! for a rejected one, and the error of the file.
var jsonFiles = map[string]string{
	"":           "",
	" \n\n":      "",
	"[]":         "",
	"[\n]\n":     "",
	`{"id":1}`:   "1",
	`{"id":1}  `: "1",

	"{\"id\":1}\n{\"id\":2}\n":                                      "1 2",
	"\r\n{\"id\":1}\r\n \t\r\n  {\"id\":2} \r\n\r\n":                "1 2",
	"{\"id\":1}\r{\"id\":2}\r":                                      "1 2",
	`{"id":1,"shop":"}{\""}{"id":2} {"id":3}`:                       "1 2 3",
	"{\"id\":1},\n{\"id\":2},\n{\"id\":3}\n":                        "1 2 3",
	"{\n  \"id\": 1,\n  \"items\": [\n    {}\n  ]\n}\n{\"id\":2}\n": "1 2",
	"{\n\"id\": 1,\n\"items\": [\n{\n},\n{}\n]\n}\n{\n\"id\":2\n}":  "1 2",
	"{ \"id\": 1\n, \"shop\": \"a\" }\n{ \"id\": 2\n}\n":            "1 2",
	"{\"id\":1}\n{\r\n  \"id\": 2\r\n}\r\n{\"id\":3}":               "1 2 3",
	"{\n \"id\":1\n}\n" + jsonMark + "{\n \"id\":2\n}\n":            "1 2",
	`[{"id":1},{"id":2,"shop":"],["}]`:                              "1 2",
	"[\n  {\n    \"id\": 1\n  },\n  {\n    \"id\": 2\n  }\n]\n":     "1 2",
	"[{\"id\":1}]\n[{\"id\":2},{\"id\":3}]\n{\"id\":4}":             "1 2 3 4",

	// A broken line costs that line only, the first one too.
	"{\"id\":1,\"shop\":\"a\n{\"id\":2}\n{\"id\":3}\n":         "! 2 3",
	"{\"items\":[\n{\"id\":2}\n{\"id\":3}\n":                   "! 2 3",
	"{\"shop\":\n{\"id\":2}\n":                                 "! 2",
	"{\n{\"id\":2}\n{\n{\"id\":4}\n{":                          "! 2 ! 4 !",
	"[INFO] [main] start\n{\"id\":2}\n":                        "! 2",
	"{\"id\":1}\n{\"items\":[\n{\"id\":3}\n]}\nnull\n{\"id\":": "1 ! 3 ! ! !",
	"{\"id\":1}\n{\"id\":2}{\"id\":3}\n{\"id\":4}\n":           "1 ! 4",

	// So does a broken value of several lines, and what it holds is no record.
	"{\n \"id\": 1,\n \"items\": [\n  {}\n}\n{\n \"id\": 2\n}\n":         "! 2",
	"{\n \"id\": 1\n}\n{\n \"shop\": \"a,\n \"x\":\n  {}\n}\n{\"id\":3}": "1 ! 3",
	`[{"id":1},null,"a,b",7,{"id":x},{"id":6}]`:                          "1 ! ! ! ! 6",
	"[\n {\"id\":1},\n {\"id\":2,\n {\"id\":3}\n]":                       "1 ! 3",
	"[\n {\"id\":1},\n {\"shop\":\"a},\n {\"id\":3}\n]":                  "1 ! 3",

	`[{"id":1},{"id":2}`:                     "1 " + errJSONCutOff.Error(),
	`[{"id":1},`:                             "1 " + errJSONCutOff.Error(),
	`[{"id":1},{"id":2,{"id":3}]`:            "1 " + errJSONCutOff.Error(),
	"[{\"id\":1},{\"id\":2,{\"id\":3},\n{}]": "1 " + errJSONBroken.Error(),
}

func TestJSONFiles(t *testing.T) {
	for file, want := range jsonFiles {
		d := jsonDecoderOf[jsonCart](t)
		var got []string
		for _, p := range jsonPieces(d, file, 0, len(file)+1) {
			var v jsonCart
			switch {
			case p.end < 0:
				got = append(got, p.text)
			case d.Decode(t.Context(), []byte(p.text), &v) != nil:
				got = append(got, "!")
			default:
				got = append(got, fmt.Sprint(v.ID))
			}
		}
		if got := strings.Join(got, " "); got != want {
			t.Errorf("%q:\n got %s\nwant %s", file, got, want)
		}
	}
	// Where an array may be a value, it is one.
	got := jsonPieces(jsonDecoderOf[[]jsonCart](t), "[{},\n {}]\n[{}]\n", 0, 100)
	if want := []jsonPiece{{"[{},\n {}]", 9}, {"[{}]", 14}}; !slices.Equal(got, want) {
		t.Errorf("arrays as values: %v", got)
	}
}

// A followed file gives its line when that is complete, and does not wait for the next.
func TestJSONLineNeedsNoNextOne(t *testing.T) {
	d, text := jsonDecoderOf[jsonCart](t), []byte("{\"id\":1}\n")
	header, _ := d.Header(text, false)
	if size, _, _ := d.Split(text, false); header != 0 || size != len(text) {
		t.Errorf("Header %d, Split %d", header, size)
	}
}

// The records of a file do not depend on how it has grown, nor on where reading has resumed.
func FuzzJSONFile(f *testing.F) {
	for file := range jsonFiles {
		f.Add(file)
	}
	decoders := []FileDecoder{jsonDecoderOf[jsonCart](f, JSONMaxDepth(4)), jsonDecoderOf[any](f)}
	f.Fuzz(func(t *testing.T, file string) {
		if len(file) > 500 {
			t.Skip()
		}
		for _, d := range decoders {
			all := jsonPieces(d, file, 0, len(file)+1)
			if grown := jsonPieces(d, file, 0, 1); !slices.Equal(grown, all) {
				t.Fatalf("%q\n  at once: %#v\nas it grew: %#v", file, all, grown)
			}
			for i, p := range all {
				if p.end >= 0 && !slices.Equal(jsonPieces(d, file, p.end, 7), all[i+1:]) {
					t.Fatalf("%q has other records when it is read on from %d", file, p.end)
				}
			}
		}
	})
}
