package format

import (
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/decimal"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/testkit/must"
)

type jsonSale struct {
	FirstName      string
	ID, IP, Line2  string
	Amount, Weight int
	From           string `json:",omitempty"`
	Country        string
}

// jsonRefuses reads a record as a plain one and by encoding/json. Want is a part of the error, or "" for none.
// The log of release 0.4 is replayed without that error.
func jsonRefuses[T any](t *testing.T, record, want string) {
	t.Helper()
	for _, plain := range []bool{true, false} {
		d := jsonDecoderOf[T](t)
		if !plain {
			d.core.plain.shape = nil
		}
		err := d.Decode(t.Context(), []byte(record), new(T))
		if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s as %T, plain %t: got %v, want %q", record, *new(T), plain, err, want)
		}
	}
	eighth := rules.NewContext(t.Context(), rules.Eighth)
	if err := jsonDecoderOf[T](t).Decode(eighth, []byte(record), new(T)); err != nil {
		t.Errorf("%s in the log of release 0.4: %v", record, err)
	}
}

func TestJSONNullInAString(t *testing.T) {
	type sale struct {
		Cents    int64  `json:",string"`
		Tip      int64  `json:",string,omitzero"`
		Discount *int64 `json:",string"`
	}
	jsonRefuses[sale](t, `{"Cents": "null"}`, "field Cents: it is NULL")
	jsonRefuses[sale](t, `{"Cents":"1","Tip":"null","Discount":"null"}`, "")
}

func TestJSONMisspelledNames(t *testing.T) {
	for fields, like := range map[string]string{
		`"amuont":1`: "amuont", `"AMONT":1`: "AMONT", `"ammount":1`: "ammount", `"contury":"b"`: "",
		`"frist-name":"b"`: "frist-name", `"first-name":"b"`: "first-name", `"first_name":"b"`: "",
		`"amuont":1,"amount":2`: "", `"amounts":1`: "", `"mount":1`: "", `"county":"b"`: "", `"height":1`: "",
		`"_ip":1,"io":1,"line1":"b","line":"c"`: "", `"other":{"amuont":1}`: "", `"form":"b"`: "",
		`"` + strings.Repeat("k", 99) + `":1`: "",
	} {
		if like != "" {
			like = "`json:\"" + like + "\"`"
		}
		jsonRefuses[jsonSale](t, `{"id":"a",`+fields+"}", like)
	}
}

func TestJSONMisspelledNamesAtAnyDepth(t *testing.T) {
	type order struct {
		ID    string
		Sale  *jsonSale
		Lines [][]jsonSale
		Shops map[string]jsonSale
		Next  *order
	}
	for fields, want := range map[string]string{
		`"sale": {"amuont":1}`:                             "field Sale: ",
		`"lines":[ [], [ {"id":"a"} , {"amuont":1} ] ]`:    "field Lines[1][1]: ",
		`"shops":{"a":{},"b":{"amuont":1}}`:                "amuont",
		`"next":{"next":{"sale":{"amuont":1}}}`:            "field Next.Next.Sale: ",
		`"sale":null,"shops":{"amuont":{"first_name":""}}`: "",
	} {
		jsonRefuses[order](t, `{"id":"a",`+fields+"}", want)
	}
}

func TestJSONRecordMatchesAField(t *testing.T) {
	jsonRefuses[jsonSale](t, `{"Records":[{"id":"a"}]}`, `it has "Records", and the type has ["FirstName"`)
	jsonRefuses[*jsonSale](t, ` {"schema":{},"payload":{"id":"a"}}`, "format.JSONUnwrap")
	jsonRefuses[jsonSale](t, `{}`, "")
	jsonRefuses[jsonSale](t, `{"x":1,"\u0069d":null}`, "")
	jsonRefuses[map[string]int](t, `{"x":0}`, "")
	jsonRefuses[[]jsonSale](t, `[{"x":0}]`, "")
	jsonRefuses[struct{}](t, `{"x":0}`, "")
}

func TestJSONNullIsNoZero(t *testing.T) {
	type all struct {
		Int     int
		Float   float64
		Bool    bool
		Time    time.Time
		Span    time.Duration
		Decimal decimal.Decimal
		Big     big.Int
		List    []int
		Map     map[string]bool

		Pointer *int
		Text    string
		Null    sql.NullInt64
		Any     any
		Own     jsonEcho
		Empty   int       `json:",omitempty"`
		Zero    time.Time `json:",omitzero"`
	}
	for _, key := range []string{"int", "float", "bool", "time", "span", "decimal", "big"} {
		jsonRefuses[all](t, `{"`+key+`": null}`, "it is NULL")
	}
	jsonRefuses[all](t, `{"list":[1,null]}`, "field List[1]: it is NULL")
	jsonRefuses[all](t, `{"map":{"a":null}}`, "it is NULL")
	for _, key := range []string{"list", "map", "pointer", "text", "null", "any", "own", "empty", "zero"} {
		jsonRefuses[all](t, `{"`+key+`": null}`, "")
	}
}

func TestJSONArrayKeepsItsLength(t *testing.T) {
	for record, want := range map[string]string{"[1,2]": "", "[1,2,3]": "3 elements", "[1]": "1 elements"} {
		jsonRefuses[[2]int](t, record, want)
	}
}

type jsonWord struct{ length int }

func (w *jsonWord) UnmarshalText(text []byte) error {
	w.length = len(text)
	return nil
}

func TestJSONRefusesInvalidText(t *testing.T) {
	const invalid = "not UTF-8"
	jsonRefuses[jsonSale](t, "{\"id\":\"M\xfcller\"}", invalid)
	jsonRefuses[jsonSale](t, "{\"id\":\"a\",\"unread\":\"\xfc\"}", "")
	jsonRefuses[struct{ W jsonWord }](t, "{\"w\":\"\xff\"}", invalid)
	jsonRefuses[struct{ W json.RawMessage }](t, "{\"w\":\"\xff\"}", "")
	jsonRefuses[any](t, "[{\"\xff\":1}]", invalid)
	for _, half := range []string{`"\ud83d"`, `"\uD83Dx\uDE00"`, `"\ude00"`} {
		jsonRefuses[string](t, half, invalid)
	}
	jsonRefuses[string](t, `"\\ud83d\ud83d\uDE00\ud7ff\ufffd"`, "")

	for _, v := range []any{"Caf\xe9", map[string]int{"\xff": 1}, &jsonSale{ID: "\xff"}, []jsonLevel{2}} {
		if err := jsonWrite(t, &v); !strings.Contains(fmt.Sprint(err), invalid) {
			t.Errorf("%q is written with the error %v", v, err)
		}
	}
	for _, v := range []any{`\ufffd`, "\ufffd", json.RawMessage(`"\ufffd"`)} {
		must.Do(t, jsonWrite(t, &v))
	}
}

// jsonWrite writes a value twice, and returns the second error. The log of release 0.4 is replayed without it.
func jsonWrite[T any](t *testing.T, v *T) error {
	must.Get(must.Get(JSON[T]().NewEncoder()).Append(rules.NewContext(t.Context(), rules.Eighth), nil, v))
	e := must.Get(JSON[T]().NewEncoder())
	_, _ = e.Append(t.Context(), nil, v)
	_, err := e.Append(t.Context(), nil, v)
	return err
}

func TestJSONRefusesLostFields(t *testing.T) {
	type Day struct{ at time.Time }
	type lossy struct {
		On    Day
		Inner struct{ All []Day }
	}
	at := time.Unix(0, 0).UTC()
	jsonRefuses[lossy](t, "{}", "field Inner.All ")
	for want, err := range map[string]error{
		"field On ":  jsonWrite(t, &lossy{On: Day{at}}),
		"field Err ": jsonWrite(t, &struct{ Err error }{errors.New("x")}),
	} {
		if !bolt.IsPermanent(err) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	type base struct{ M int }
	type pointing struct {
		*base
		N int
	}
	jsonRefuses[pointing](t, `{"N":1}`, "embed the type")

	type healthy struct {
		sync.Mutex
		On      time.Time
		Lock    *sync.RWMutex
		Set     map[string]struct{}
		Skipped Day `json:"-"`
		Message *emptypb.Empty
		Next    *healthy
	}
	must.Do(t, jsonWrite(t, &healthy{On: at}))
	jsonRefuses[healthy](t, `{"On":"1970-01-01T00:00:00Z"}`, "")
}
