package format

import (
	"encoding/json"
	"fmt"
	"math/big"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/testkit/nightly"
)

// jsonResumes returns the pieces of a file, and expects the same as it grows, and from behind each.
func jsonResumes(t *testing.T, d FileDecoder, file string) []jsonPiece {
	t.Helper()
	all := jsonPieces(d, file, 0, len(file)+1)
	if grown := jsonPieces(d, file, 0, 1); !slices.Equal(grown, all) {
		t.Fatalf("%q\n  at once: %#v\nas it grew: %#v", file, all, grown)
	}
	for i, p := range all {
		if p.end >= 0 && !slices.Equal(jsonPieces(d, file, p.end, 7), all[i+1:]) {
			t.Fatalf("%q has other records when it is read on from %d", file, p.end)
		}
	}
	return all
}

func TestJSONRecords(t *testing.T) {
	d := jsonDecoderOf[any](t, JSONRecords("R"))
	for file, want := range map[string]string{
		`{"R":[{"a":1},{"a":2}]}`:                                                                   `{"a":1} {"a":2}`,
		`{"x":{"R":[0]},"y":"\"R\":[","\u0052":[1],"z":[{},2]}`:                                     `1`,
		"{\"R\":[]}{\"R\":null,\"n\":1}\n{\"R\":[[1]]},\n" + jsonMark + "{ \"R\" : [ \"]\" ] }\r\n": `[1] "]"`,

		`{"R":[1]}{"r":[2]}`:               `1 format.JSONRecords: a document has no field "R"`,
		`{"R":{"a":1}}`:                    `format.JSONRecords: the value at ["R"] is no array`,
		`{"R":[1],"R":[2]}`:                `1 format.JSONRecords: a document has the field "R" twice`,
		`{"R":[1,2`:                        "1 " + errJSONCutOff.Error(),
		`{"R":[1,2]`:                       "1 2 " + errJSONDocument.Error(),
		"{\"R\":[1]\n{\"R\":[2]}\n":        "1 " + errJSONDocument.Error(),
		"{\"R\":[{},{}\n{\"R\":[2]}\n":     "{} " + errJSONBroken.Error(),
		"{\"R\":[\n{\"a\":\"x},\n{}\n]}\n": errJSONBroken.Error(),
		`{"x":tru,"R":[1]}`:                errJSONDocument.Error(),
	} {
		var texts []string
		for _, p := range jsonResumes(t, d, file) {
			texts = append(texts, p.text)
		}
		if got := strings.Join(texts, " "); got != want && !strings.HasPrefix(got, want+": ") {
			t.Errorf("%q:\n got %s\nwant %s", file, got, want)
		}
	}
	if _, err := d.Header([]byte(`[{"R":[]}]`), true); err == nil {
		t.Error("an array passes for a document")
	}
	if got := jsonResumes(t, jsonDecoderOf[int](t, JSONRecords()), "[1,2]\n[3]"); len(got) != 3 {
		t.Errorf("without names: %v", got)
	}
	if err := jsonDecoderOf[any](t, JSONRecords("R")).Decode(t.Context(), []byte(`{"R":[]}`), new(any)); !bolt.IsPermanent(err) {
		t.Errorf("a message: %v", err)
	}
}

// Paths lead to what encoding/json finds there. No damage makes the result depend on a restore.
func TestJSONPathsAgreeOnRandomDocuments(t *testing.T) {
	records, unwraps := jsonDecoderOf[any](t, JSONRecords("p", "q")), jsonDecoderOf[json.RawMessage](t, JSONUnwrap("p", "q"))
	for seed := range uint64(nightly.Seeds(200, 20_000)) {
		r := rand.New(rand.NewPCG(seed, 0))
		value := func() string {
			for {
				if text := jsonRandom(r, 2); json.Valid([]byte(text)) && len(text) < 80 {
					return text
				}
			}
		}
		var file string
		var got, want []string
		for range 2 {
			text := fmt.Appendf(nil, `{"a":%s,"p":{"b":%s,"q":[%s,%s],"c":%s},"q":%s}`, value(), value(), value(), value(), value(), value())
			if r.IntN(2) == 0 {
				text, _ = json.MarshalIndent(json.RawMessage(text), "", []string{"", " "}[r.IntN(2)])
			}
			var whole struct{ P struct{ Q json.RawMessage } }
			var raw json.RawMessage
			var elements []json.RawMessage
			if json.Unmarshal(text, &whole) != nil || json.Unmarshal(whole.P.Q, &elements) != nil ||
				unwraps.Decode(t.Context(), text, &raw) != nil || string(raw) != string(whole.P.Q) {
				t.Fatalf("seed %d: %s is unwrapped as %s", seed, text, raw)
			}
			want, file = append(want, string(elements[0]), string(elements[1])), file+string(text)+"\n"[:r.IntN(2)]
		}
		for _, p := range jsonResumes(t, records, file) {
			got = append(got, p.text)
		}
		if !slices.Equal(got, want) {
			t.Fatalf("seed %d: %s has %q, want %q", seed, file, got, want)
		}
		at := 1 + r.IntN(len(file)-1)
		jsonResumes(t, records, file[:at]+string("\"\\{}[],:\n"[r.IntN(9)])+file[at+1:])
	}
}

func TestJSONUnwrap(t *testing.T) {
	d := jsonDecoderOf[jsonCart](t, JSONUnwrap("payload"), JSONKnownFields())
	for record, want := range map[string]string{
		`{"schema":{"payload":{"id":9}},"payload":{"id":1}}`: "1",
		` {"payload":{"id":9},"payload" : {"id":2} ,"x":0}`:  "2",
		`{"id":1}`:                   `the record has no field "payload"`,
		`[{"payload":{}}]`:           `the record has no field "payload"`,
		`{"payload":null }`:          "field payload: the record is null",
		`{"payload":{"id":""}}`:      "field id, byte 18: cannot unmarshal string",
		`{"payload":{"id":1},"x":"a`: "field x, byte 26: unexpected end",
	} {
		var v jsonCart
		if err := d.Decode(t.Context(), []byte(record), &v); !strings.HasPrefix(fmt.Sprint(err), want) && (err != nil || fmt.Sprint(v.ID) != want) {
			t.Errorf("%s: %v, %v; want %s", record, v.ID, err, want)
		}
	}
}

// big.Int has its method MarshalJSON on the pointer.
func TestJSONMethodWithinEmbeddedTree(t *testing.T) {
	type Account struct {
		Parts []Account `json:",omitempty"`
		Total big.Int
	}
	type Statement struct {
		Account
		Month string
	}
	v := Statement{Account{[]Account{{Total: *big.NewInt(7)}}, *big.NewInt(9)}, "March"}
	e, _ := JSON[Statement]().NewEncoder()
	want, _ := json.Marshal(&v)
	if got, err := e.Append(t.Context(), nil, &v); string(got) != string(want) {
		t.Errorf("\n got %s, %v\nwant %s", got, err, want)
	}
}
