package avro_test

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math/big"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	lib "github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/franz-go/pkg/sr/srfake"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/format"
	"github.com/askback/askback/format/avro"
	"github.com/askback/askback/format/internal/registry"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/testkit/must"
)

func long(n int64) string  { return string(binary.AppendVarint(nil, n)) }
func text(s string) string { return long(int64(len(s))) + s }

const one = "\x00\x00\x00\x00\x01"

// registryOf answers each request with a schema of the id 1.
func registryOf(t *testing.T, answer func(*http.Request) (schema, ruleSet string)) format.Registry {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		schema, ruleSet := answer(r)
		_ = json.NewEncoder(w).Encode(map[string]any{"id": 1, "version": 1, "schema": schema, "ruleSet": json.RawMessage("{" + ruleSet + "}")})
	}))
	t.Cleanup(server.Close)
	return format.Registry{URL: server.URL, Subject: "s"}
}

func registryWith(t *testing.T, schema string) format.Registry {
	return registryOf(t, func(*http.Request) (string, string) { return schema, "" })
}

// holding is the schema of a record with one field v; "" stays so.
func holding(typ string) string {
	if typ == "" {
		return ""
	}
	return `{"type":"record","name":"Value","fields":[{"name":"v","type":` + typ + `}]}`
}

// read decodes a field of type V twice.
func read[V any](t *testing.T, writer, reader, body string) (V, error) {
	type Value struct {
		V V `avro:"v"`
	}
	var v Value
	ctx := t.Context()
	d, err := avro.Registered[Value](registryWith(t, holding(writer)), holding(reader)).NewDecoder()
	for i := 0; i < 2 && err == nil; i++ {
		err = d.Decode(ctx, []byte(one+body), &v)
	}
	return v.V, err
}

func reads[V any](t *testing.T, writer, reader, body string, want V) {
	t.Helper()
	if got, err := read[V](t, writer, reader, body); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%s as %s: got %#v, %v; want %#v", writer, reader, got, err, want)
	}
}

// fails is for what is the fault of the schema, and rejects for that of the record.
func fails[V any](t *testing.T, writer, reader, body, want string) {
	t.Helper()
	_, err := read[V](t, writer, reader, body)
	wantFailure(t, err, want)
	wantFailure(t, err, "field v")
}

func rejects[V any](t *testing.T, writer, reader, body, want string) {
	t.Helper()
	_, err := read[V](t, writer, reader, body)
	wantFault(t, err, want)
	wantFault(t, err, "field v")
}

func write[V any](t *testing.T, typ string, v V) (string, error) {
	type Value struct {
		V V `avro:"v"`
	}
	e, err := avro.Plain[Value](holding(typ)).NewEncoder()
	if err != nil {
		return "", err
	}
	out, err := e.Append(t.Context(), nil, &Value{v})
	return string(out), err
}

// both checks that a value and a body are each other's.
func both[V any](t *testing.T, typ, body string, v V) {
	t.Helper()
	reads(t, typ, typ, body, v)
	if got, err := write(t, typ, v); got != body || err != nil {
		t.Errorf("%#v as %s: written as %q, %v; want %q", v, typ, got, err, body)
	}
}

func connect(kind, name string) string {
	return fmt.Sprintf(`{"type":%q,"connect.name":%q}`, kind, name)
}
func logical(kind, name string) string {
	return fmt.Sprintf(`{"type":%q,"logicalType":%q}`, kind, name)
}

var day = time.Date(2026, 3, 14, 0, 0, 0, 0, time.UTC)

func TestTimesHaveTheWritersUnit(t *testing.T) {
	inMillis := logical("long", "timestamp-millis")
	for typ, body := range map[string]string{
		connect("int", "io.debezium.time.Date"):                    long(day.Unix() / 86400),
		connect("int", "org.apache.kafka.connect.data.Date"):       long(day.Unix() / 86400),
		connect("long", "org.apache.kafka.connect.data.Timestamp"): long(day.UnixMilli()),
		connect("long", "io.debezium.time.Timestamp"):              long(day.UnixMilli()),
		connect("long", "io.debezium.time.MicroTimestamp"):         long(day.UnixMicro()),
		connect("long", "io.debezium.time.NanoTimestamp"):          long(day.UnixNano()),
		connect("string", "io.debezium.time.ZonedTimestamp"):       text("2026-03-14T00:00:00Z"),
		logical("long", "timestamp-micros"):                        long(day.UnixMicro()),
		logical("int", "date"):                                     long(day.Unix() / 86400),
	} {
		both(t, typ, body, day)
		reads(t, typ, "", body, day)
		reads(t, typ, inMillis, body, day)
		reads(t, `["null",`+typ+`]`, "", long(1)+body, &day)
	}
	for typ, n := range map[string]int64{
		connect("int", "io.debezium.time.Time"):       1500,
		connect("long", "io.debezium.time.MicroTime"): 1500e3,
		connect("long", "io.debezium.time.NanoTime"):  1500e6,
		logical("long", "time-micros"):                1500e3,
	} {
		both(t, typ, long(n), 1500*time.Millisecond)
		reads(t, typ, "", long(n), 1500*time.Millisecond)
		reads(t, typ, "", long(n), n)
		fails[time.Time](t, typ, "", long(n), "time")
	}
	micros := connect("long", "io.debezium.time.MicroTimestamp")
	reads[any](t, micros, inMillis, long(day.UnixMicro()), day)
	reads(t, `"long"`, inMillis, long(day.UnixMilli()), day)
	fails[int64](t, micros, inMillis, long(1), "would be read as timestamp-millis")
	fails[time.Time](t, logical("long", "local-timestamp-millis"), inMillis, long(1), "local-timestamp-millis")
	fails[time.Duration](t, micros, "", long(1), "MicroTimestamp")
	for _, typ := range []string{`"int"`, `"string"`, connect("int", "io.debezium.time.Year"), connect("long", "own"), logical("long", "timestamp-seconds")} {
		fails[time.Time](t, typ, "", long(0), "no known unit")
	}
	fails[time.Time](t, connect("long", "io.debezium.time.Year"), inMillis, long(0), "cannot hold io.debezium.time.Year")
	fails[time.Time](t, connect("long", "own"), inMillis, long(day.UnixMicro()), "hardly in milliseconds")
	reads(t, connect("long", "own"), inMillis, long(day.UnixMilli()), day)
	reads(t, connect("long", "io.debezium.time.Timestamp"), logical("long", "local-timestamp-millis"), long(7), int64(7))
	reads(t, connect("string", "io.debezium.data.Uuid"), logical("string", "uuid"), text("01000000-0000-0000-0000-000000000000"), [16]byte{1})
	fails[time.Time](t, `"long"`, "", long(day.Unix()), "hardly in milliseconds")
	fails[time.Time](t, `"long"`, "", long(day.UnixMicro()), "hardly in milliseconds")
	fails[time.Time](t, `"long"`, "", long(day.UnixMilli()), `avro:"v,timestamp-millis"`)
}

func TestDateIsThatOfTheTimesZone(t *testing.T) {
	for _, hours := range []int{-11, 2} {
		for _, hour := range []int{0, 23} {
			at := time.Date(2026, 3, 14, hour, 0, 0, 0, time.FixedZone("", hours*3600))
			if got, err := write(t, logical("int", "date"), at); got != long(day.Unix()/86400) || err != nil {
				t.Errorf("%v is written as %q, %v", at, got, err)
			}
		}
	}
	either := "[" + logical("int", "date") + "," + logical("long", "timestamp-millis") + "]"
	if got, err := write(t, either, day.In(time.FixedZone("", -3600))); got != long(1)+long(day.UnixMilli()) || err != nil {
		t.Errorf("an evening is written as %q, %v", got, err)
	}
}

// Debezium writes such scales for Oracle's NUMBER, and Java takes the schema.
func TestDecimalsThatTheSpecificationForbids(t *testing.T) {
	odd := func(scale int) string {
		return fmt.Sprintf(`{"type":"bytes","scale":%d,"precision":2,"logicalType":"decimal"}`, scale)
	}
	reads(t, odd(-2), "", text("\x07"), "700")
	reads(t, odd(-2), odd(-2), text("\x07"), 700.0)
	both(t, odd(-2), text("\x07"), []byte{7})
	both(t, odd(3), text("\x07"), "0.007")
	_, err := write(t, odd(-2), "700")
	wantFault(t, err, "no negative scale")
}

func TestDecimals(t *testing.T) {
	decimal := func(scale int) string {
		return fmt.Sprintf(`{"type":"bytes","logicalType":"decimal","precision":9,"scale":%d}`, scale)
	}
	for typ, body := range map[string]string{
		decimal(2): text("\xcf\xc7"),
		`{"type":"fixed","name":"F","size":3,"logicalType":"decimal","precision":6,"scale":2}`:                                     "\xff\xcf\xc7",
		`{"type":"bytes","connect.name":"org.apache.kafka.connect.data.Decimal","connect.parameters":{"scale":"2"}}`:               text("\xcf\xc7"),
		`{"type":"record","name":"VariableScaleDecimal","fields":[{"name":"scale","type":"int"},{"name":"value","type":"bytes"}]}`: long(2) + text("\xcf\xc7"),
	} {
		both(t, typ, body, "-123.45")
		both(t, typ, body, big.NewRat(-12345, 100))
		reads(t, typ, "", body, "-123.45")
		reads(t, typ, "", body, -123.45)
		reads(t, typ, "", body, big.NewRat(-12345, 100))
		reads(t, typ, decimal(4), body, big.NewRat(-12345, 100))
		fails[int64](t, typ, "", body, "cannot hold")
	}
	// Debezium's decimal.handling.mode=string
	reads(t, `"string"`, decimal(2), text("12.34"), big.NewRat(1234, 100))
	fails[float64](t, `"string"`, decimal(2), text("12.34"), "cannot hold string")
	fails[[]byte](t, decimal(2), decimal(4), text("\x01"), "decimal(9,2)")
	if _, err := write(t, decimal(2), "1.005"); err == nil {
		t.Error("a decimal is rounded")
	}
}

type (
	Paid struct {
		Cents int64 `avro:"cents"`
	}
	Refunded struct {
		Cents  int64  `avro:"cents"`
		Reason string `avro:"reason"`
	}
	Event struct {
		Paid     *Paid
		Refunded *Refunded
	}
)

const (
	paid     = `{"type":"record","name":"Paid","fields":[{"name":"cents","type":"long"}]}`
	held     = `{"type":"record","name":"Held","fields":[{"name":"cents","type":"long"}]}`
	refunded = `{"type":"record","name":"Refunded","fields":[{"name":"cents","type":"long"},{"name":"reason","type":"string"}]}`
	events   = "[" + paid + "," + refunded + "]"
)

func TestUnionKeepsItsBranch(t *testing.T) {
	payment, refund := long(0)+long(5), long(1)+long(5)+text("broken")
	both(t, events, payment, Event{Paid: &Paid{5}})
	both(t, events, refund, Event{Refunded: &Refunded{5, "broken"}})
	both(t, events, refund, Refunded{5, "broken"})
	both[any](t, events, refund, map[string]any{"cents": int64(5), "reason": "broken"})
	both[any](t, events, payment, map[string]any{"cents": int64(5)})
	reads(t, events, "", refund, Event{Refunded: &Refunded{5, "broken"}})
	reads(t, paid, events, long(5), Event{Paid: &Paid{5}})
	rejects[Paid](t, events, events, refund, "does not tell Refunded from Paid")
	rejects[Paid](t, events, "", refund, "does not tell Refunded from Paid")

	twins := `["null",` + paid + "," + held + "]"
	both[any](t, twins, long(2)+long(5), map[string]any{"Held": map[string]any{"cents": int64(5)}})
	both(t, twins, long(0), struct{ Paid, Held *Paid }{})
	reads(t, twins, events, long(1)+long(5), Event{Paid: &Paid{5}})
	rejects[Event](t, twins, events, long(2)+long(5), "record Held")
	rejects[Event](t, twins, "", long(2)+long(5), "has no field: add one")
	type Amount Paid
	fails[Amount](t, twins, "", long(2)+long(5), "does not tell")

	type scalar struct {
		String *string
		Long   *int64
	}
	both(t, `["string","long"]`, long(1)+long(5), scalar{Long: new(int64(5))})
	type merged struct {
		Card string `avro:"card"`
		IBAN string `avro:"iban"`
	}
	means := `[{"type":"record","name":"A","fields":[{"name":"card","type":"string"}]},{"type":"record","name":"B","fields":[{"name":"iban","type":"string"}]}]`
	reads(t, means, means, long(1)+text("x"), merged{IBAN: "x"})

	second := func(_ string, err error) error { return err }
	for want, err := range map[string]error{
		"fits both Paid and Held":        second(write[any](t, twins, map[string]any{"cents": 5})),
		"no branch of":                   second(write[any](t, events, map[string]any{"cents": 5, "other": 1})),
		"does not tell Paid from Held":   second(write(t, twins, Amount{5})),
		"both Paid and Refunded are set": second(write(t, events, Event{&Paid{}, &Refunded{}})),
		"no field of":                    second(write(t, events, Event{})),
		`has no branch "Refunded"`:       second(write(t, twins, Event{})),
	} {
		wantFault(t, err, want)
	}
	if got, err := write[any](t, twins, Paid{5}); got != long(1)+long(5) || err != nil {
		t.Errorf("a struct in an interface: %q, %v", got, err)
	}
	both(t, "["+logical("int", "date")+","+logical("long", "timestamp-millis")+"]", long(1)+long(day.UnixMilli()+1), day.Add(time.Millisecond))
}

func TestTopicWithSeveralTypes(t *testing.T) {
	for _, own := range []string{events, ""} {
		if got, err := decode(t, avro.Registered[Event](registryWith(t, paid), own), one+long(5)); err != nil || *got.Paid != (Paid{5}) {
			t.Errorf("schema %q: %v, %v", own, got, err)
		}
	}
	for _, own := range []string{paid, ""} {
		_, err := decode(t, avro.Registered[Paid](registryWith(t, held), own), one+long(5))
		wantFailure(t, err, "record Held")
	}
	if got, err := decode(t, avro.Registered[any](registryWith(t, paid), ""), one+long(5)); err != nil || fmt.Sprint(got) != "map[cents:5]" {
		t.Errorf("without any schema: %v, %v", got, err)
	}
}

// By the specification only a value with the unknown symbol or branch is an error. A writer's defaults are never used.
func TestEvolutions(t *testing.T) {
	enum := func(rest string) string { return `{"type":"enum","name":"State","symbols":` + rest + `}` }
	more, fewer := enum(`["HELD","OPEN","PAID"]`), enum(`["OPEN","PAID"]`)
	reads(t, more, fewer, long(2), "PAID")
	reads(t, more, fewer, long(2), 1)
	reads(t, more, "", long(0), "HELD")
	reads(t, more, enum(`["OPEN","PAID"],"default":"OPEN"`), long(0), "OPEN")
	rejects[string](t, more, fewer, long(0), "no symbol HELD")
	fails[string](t, enum(`["A"]`), fewer, long(0), "none of the writer's symbols")
	fails[int](t, more, "", long(0), "cannot hold")

	for _, own := range []string{`"string"`, ""} {
		reads(t, `["null","string"]`, own, long(1)+text("a"), "a")
		rejects[string](t, `["null","string"]`, own, long(0), "it is null")
		reads(t, `"bytes"`, own, text("a"), "a")
		fails[string](t, `["null","long"]`, own, long(0), "long")
		for _, odd := range []string{`"string","default":null`, `"string","default":1`} {
			reads(t, odd, own, text("a"), "a")
		}
	}
	both(t, `["null","long"],"default":"null"`, long(1)+long(7), new(int64(7)))
	reads[any](t, `"int"`, `["null","string","double"]`, long(7), 7.0)
	reads[any](t, `"long"`, `"float"`, long(1<<24+1), float32(1<<24))
	reads(t, `"long"`, "", long(7), int32(7))
	rejects[int32](t, `"long"`, "", long(1<<40), "int32")
	fails[int64](t, `"double"`, "", strings.Repeat("\x00", 8), "cannot hold double")
	fails[float32](t, `"double"`, "", strings.Repeat("\x00", 8), "cannot hold double")
	reads(t, `["null","string"]`, `["null","string"]`, long(0), "")
	rejects[int64](t, `["null","long"]`, `["null","long"]`, long(0), "it is NULL")
}

func TestFieldsOfDerivedSchema(t *testing.T) {
	r := registryWith(t, `{"type":"record","name":"Sale","fields":[{"name":"net_cents","type":["null","long"]}]}`)
	record := one + long(1) + long(5)
	{
		type Sale struct{ NetCents *int64 }
		got, err := decode(t, avro.Registered[Sale](r, ""), record)
		if err != nil || got.NetCents == nil || *got.NetCents != 5 {
			t.Errorf("net_cents is read as %v, %v", got.NetCents, err)
		}
	}
	{
		type Sale struct {
			Net *int64 `avro:"netCents"`
		}
		_, err := decode(t, avro.Registered[Sale](r, ""), record)
		wantFailure(t, err, "field netCents: the writer calls it net_cents")
	}
	{
		type Sale struct {
			Net  int64  `avro:"net,alias=net_cents"`
			Shop string `avro:"shop,default=none"`
			Note *string
		}
		if got, err := decode(t, avro.Registered[Sale](r, ""), record); got != (Sale{5, "none", nil}) || err != nil {
			t.Errorf("an alias and defaults: %v, %v", got, err)
		}
	}
	{
		type Sale struct {
			Net *int64 `avro:"net_cnets"`
		}
		_, err := decode(t, avro.Registered[Sale](r, ""), record)
		wantFailure(t, err, `avro:"net_cents"`)
	}
	{
		type Sale struct {
			Net int64 `avro:"net_cents,omitempty"`
		}
		must.Get(decode(t, avro.Registered[Sale](r, ""), one+long(0)))
		must.Get(encode(t, avro.Plain[Sale](""), Sale{}))
	}
	type Sale struct{ Net *int64 }
	must.Get(decode(t, avro.Registered[Sale](r, ""), record))
	must.Get(encode(t, avro.Plain[Order](""), Order{Time: day.Add(1)}))
	_, err := encode(t, avro.Plain[any](paid), any(map[string]any{"cents": 1, "tip": 2}))
	wantFault(t, err, "keys that are no fields")
	_, err = encode(t, avro.Plain[string](`"string"`), "\xff")
	wantFault(t, err, "not UTF-8")
}

// The envelope of a table as Debezium registers it, read without a schema.
func TestDebeziumEnvelope(t *testing.T) {
	type Row struct {
		ID    int        `avro:"id"`
		At    *time.Time `avro:"at"`
		Price string     `avro:"price"`
		Note  string     `avro:"note,omitzero"`
	}
	type Envelope struct {
		Before *Row   `avro:"before"`
		After  *Row   `avro:"after"`
		Op     string `avro:"op"`
	}
	r := registryWith(t, `{"type":"record","name":"Envelope","namespace":"my-db.public.orders","connect.name":"my-db.public.orders.Envelope","fields":[
		{"name":"before","default":null,"type":["null",{"type":"record","name":"Value","connect.name":"my-db.public.orders.Value","fields":[
			{"name":"id","type":{"type":"int","connect.default":0},"default":0},
			{"name":"at","type":[{"type":"long","connect.version":1,"connect.default":0,"connect.name":"io.debezium.time.MicroTimestamp"},"null"],"default":0},
			{"name":"price","default":"0.00","type":{"type":"bytes","scale":2,"precision":64,"connect.parameters":{"scale":"2"},
				"connect.name":"org.apache.kafka.connect.data.Decimal","logicalType":"decimal"}},
			{"name":"note","type":["null",{"type":"string","connect.name":"io.debezium.data.Json"}],"default":""}]}]},
		{"name":"after","type":["null","Value"],"default":null},
		{"name":"op","type":"string"},
		{"name":"ts_ms","type":["null","long"],"logicalType":"timestamp-millis"}]}`)
	record := one + long(0) + long(1) + long(7) + long(0) + long(day.UnixMicro()) + text("\x30\x34") + long(0) + text("c") + long(1) + long(day.UnixMilli())
	if got, err := decode(t, avro.Registered[Envelope](r, ""), record); err != nil || !reflect.DeepEqual(got, Envelope{nil, &Row{7, &day, "123.40", ""}, "c"}) {
		t.Errorf("got %+v, %v", got.After, err)
	}
	if got, err := decode(t, avro.Registered[map[string]any](r, ""), record); err != nil || got["ts_ms"] != day {
		t.Errorf("got %v, %v", got, err)
	}
}

// Each context of a registry counts its own ids.
func TestSubjectInContext(t *testing.T) {
	fake := srfake.New()
	defer fake.Close()
	api := must.Get(sr.NewClient(sr.URLs(fake.URL())))
	const money = `{"type":"enum","name":"Money","symbols":["EUR","USD"]}`
	must.Get(api.CreateSchema(t.Context(), "money", sr.Schema{Schema: strings.Replace(money, "EUR", "YEN", 1)}))
	must.Get(api.CreateSchema(t.Context(), "s", sr.Schema{Schema: holding(`"string"`)}))
	must.Get(api.CreateSchema(t.Context(), ":.eu:money", sr.Schema{Schema: money}))
	found := must.Get(api.CreateSchema(t.Context(), ":.eu:s", sr.Schema{Schema: holding(`"Money"`),
		References: []sr.SchemaReference{{Name: "Money", Subject: "money", Version: 1}}}))
	for _, subject := range []string{":.eu:s", ":.eu:other", ":.eu:"} {
		f := avro.Registered[any](format.Registry{URL: fake.URL(), Subject: subject}, "")
		if got, err := decode(t, f, "\x00\x00\x00\x00"+string(rune(found.ID))+long(0)); fmt.Sprint(got) != "map[v:EUR]" || err != nil {
			t.Errorf("subject %s: %v, %v", subject, got, err)
		}
	}
	byDefault := avro.Registered[any](format.Registry{URL: fake.URL(), Subject: ":.:"}, "")
	if got, err := decode(t, byDefault, "\x00\x00\x00\x00\x02"+text("a")); fmt.Sprint(got) != "map[v:a]" || err != nil {
		t.Errorf("in the default context: %v, %v", got, err)
	}
	// A replay looks where release 0.2 did.
	var got any
	d := must.Get(avro.Registered[any](format.Registry{URL: fake.URL(), Subject: ":.eu:s"}, holding(`"string"`)).NewDecoder())
	if err := d.Decode(rules.NewContext(t.Context(), rules.Sixth), []byte("\x00\x00\x00\x00\x02"+text("a")), &got); fmt.Sprint(got) != "map[v:a]" || err != nil {
		t.Errorf("under the earlier rules: %v, %v", got, err)
	}
	f := avro.Registered[Order](format.Registry{URL: fake.URL(), Subject: ":.eu:orders", Register: true}, schema)
	if got, err := decode(t, f, must.Get(encode(t, f, order))); got != order || err != nil {
		t.Errorf("read back as %v, %v", got, err)
	}
}

func TestIDOfSeveralContextsFails(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var answer any = map[string]string{"schema": holding(`"long"`)}
		switch inEurope := r.URL.Query().Get("subject") == ":.eu:"; {
		case r.URL.Path == "/contexts":
			answer = []string{".", ".eu"}
		case inEurope && r.URL.Path == "/schemas/ids/1":
			answer = map[string]string{"schema": holding(`"int"`)}
		case inEurope && r.URL.Path == "/schemas/ids/3":
			w.WriteHeader(http.StatusNotFound)
			answer = map[string]int{"error_code": 40403}
		}
		_ = json.NewEncoder(w).Encode(answer)
	}))
	defer server.Close()
	for _, c := range []struct {
		subject string
		id      byte
		fails   bool
	}{{"", 1, true}, {"s", 1, true}, {":.:", 1, false}, {":.eu:", 1, false}, {"", 2, false}, {"", 3, false}} {
		d := must.Get(avro.Registered[any](format.Registry{URL: server.URL, Subject: c.subject}, "").NewDecoder())
		record := []byte{0, 0, 0, 0, c.id, 2}
		must.Do(t, d.Decode(rules.NewContext(t.Context(), rules.Eighth), record, new(any)))
		if err := d.Decode(t.Context(), record, new(any)); c.fails {
			wantFailure(t, err, `":.eu:"`)
		} else if err != nil {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestRulesAreLoud(t *testing.T) {
	rule := func(list, kind, mode, typ string) string {
		return fmt.Sprintf(`%q:[{"name":"it","kind":%q,"mode":%q,"type":%q}]`, list, kind, mode, typ)
	}
	encrypt := rule("domainRules", "TRANSFORM", "WRITEREAD", "ENCRYPT")
	for ruleSet, want := range map[string]struct{ reads, writes, writesIgnoring bool }{
		encrypt: {},
		rule("encodingRules", "TRANSFORM", "WRITEREAD", "ENCRYPT_PAYLOAD"): {},
		rule("domainRules", "CONDITION", "WRITE", "CEL"):                   {true, false, true},
		rule("domainRules", "TRANSFORM", "WRITE", "CEL_FIELD"):             {true, false, true},
		rule("domainRules", "CONDITION", "READ", "CEL"):                    {false, true, true},
		rule("domainRules", "TRANSFORM", "READ", "CEL_FIELD"):              {false, true, true},
		rule("migrationRules", "TRANSFORM", "UPDOWN", "JSONATA"):           {false, true, true},
		strings.Replace(encrypt, "{", `{"disabled":true,`, 1):              {true, true, true},
	} {
		r := registryOf(t, func(*http.Request) (string, string) { return schema, ruleSet })
		check := func(err error, works bool) {
			t.Helper()
			if !works {
				wantFailure(t, err, `the rule "it"`)
			} else if err != nil {
				t.Errorf("%s: %v", ruleSet, err)
			}
		}
		for _, ignoring := range []bool{false, true} {
			_, err := decode(t, avro.Registered[Order](r, schema), one+body)
			check(err, want.reads || ignoring)
			_, err = encode(t, avro.Registered[Order](r, schema), order)
			check(err, want.writes || ignoring && want.writesIgnoring)
			r.IgnoreRules = []string{"it"}
		}
	}

	// The rule is on a newer version than that of the record, or of the sink.
	newer := func(ruleSet string) format.Registry {
		return registryOf(t, func(r *http.Request) (string, string) {
			if strings.HasSuffix(r.URL.Path, "/latest") {
				return schema, ruleSet
			}
			return record(id, millis), ""
		})
	}
	_, err := encode(t, avro.Registered[Order](newer(encrypt), schema), order)
	wantFailure(t, err, "would write clear text")
	migrating := newer(rule("migrationRules", "TRANSFORM", "UPGRADE", "JSONATA"))
	_, err = decode(t, avro.Registered[Order](migrating, schema), one+"\x02\x04")
	wantFailure(t, err, "JSONATA")

	// Release 0.4 went on with these, and so does the replay of its log.
	ctx := rules.NewContext(t.Context(), rules.Eighth)
	must.Do(t, must.Get(avro.Registered[any](migrating, record(id)).NewDecoder()).Decode(ctx, []byte(one+"\x02\x04"), new(any)))
	checked := registryOf(t, func(*http.Request) (string, string) { return schema, rule("domainRules", "CONDITION", "WRITE", "CEL") })
	must.Get(must.Get(avro.Registered[Order](checked, schema).NewEncoder()).Append(ctx, nil, &order))
}

func TestRuleIsAddedWhileASinkRuns(t *testing.T) {
	defer func(d time.Duration) { registry.RecheckEvery = d }(registry.RecheckEvery)
	registry.RecheckEvery = time.Millisecond
	var answer atomic.Value
	var requests atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		_, _ = fmt.Fprint(w, answer.Load())
	}))
	defer server.Close()
	ctx := t.Context()
	e := must.Get(avro.Registered[Order](format.Registry{URL: server.URL, Subject: "s"}, schema).NewEncoder())
	writeUntil := func(holds func(error) bool) (err error) {
		for end := time.Now().Add(time.Minute); time.Now().Before(end); {
			if _, err = e.Append(ctx, nil, &order); holds(err) {
				break
			}
		}
		return err
	}
	answer.Store(fmt.Sprintf(`{"id":1,"version":1,"schema":%q}`, schema))
	must.Get(e.Append(ctx, nil, &order))
	answer.Store("<html>")
	before := requests.Load()
	if err := writeUntil(func(err error) bool { return err != nil || requests.Load() > before }); err != nil {
		t.Fatalf("in an outage: %v", err)
	}
	answer.Store(fmt.Sprintf(`{"id":2,"version":2,"schema":%q,"ruleSet":{"domainRules":[{"name":"it","mode":"WRITEREAD","type":"ENCRYPT"}]}}`, schema))
	wantFailure(t, writeUntil(func(err error) bool { return err != nil }), "would write clear text")
	_, err := e.Append(ctx, nil, &order)
	wantFailure(t, err, "would write clear text")
}

func TestSubjectThatASourceMayNotRead(t *testing.T) {
	for _, status := range []int{http.StatusForbidden, http.StatusInternalServerError, http.StatusNotFound} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/schemas/ids/1" {
				w.WriteHeader(status)
			}
			_, _ = fmt.Fprintf(w, `{"schema":%q}`, schema)
		}))
		for _, subject := range []string{"", "s"} {
			d := must.Get(avro.Registered[Order](format.Registry{URL: server.URL, Subject: subject}, schema).NewDecoder())
			err := d.Decode(t.Context(), []byte(one+body), new(Order))
			if waits := status == http.StatusInternalServerError; (err != nil) != waits || bolt.IsOutage(err) != waits {
				t.Errorf("status %d, subject %q: %v", status, subject, err)
			}
		}
		server.Close()
	}
}

func TestEncryptedFieldThatIsNotRead(t *testing.T) {
	hidden := record(id, `{"name":"shop","type":"string","confluent:tags":["PII"]}`, millis)
	r := registryOf(t, func(*http.Request) (string, string) {
		return hidden, `"domainRules":[{"name":"hide","kind":"TRANSFORM","mode":"WRITEREAD","type":"ENCRYPT","tags":["PII"]}]`
	})
	type part struct {
		ID int64 `avro:"id"`
	}
	if got, err := decode(t, avro.Registered[part](r, hidden), one+body); got.ID != 1 || err != nil {
		t.Errorf("the other fields: %v, %v", got, err)
	}
	for _, own := range []string{schema, ""} {
		_, err := decode(t, avro.Registered[Order](r, own), one+body)
		wantFailure(t, err, `the rule "hide"`)
		_, err = decode(t, avro.Registered[any](r, own), one+body)
		wantFailure(t, err, `the rule "hide"`)
	}
	must.Do(t, must.Get(avro.Registered[Order](r, schema).NewDecoder()).Decode(rules.NewContext(t.Context(), rules.Sixth), []byte(one+body), new(Order)))
}

// Drop may skip another type if the topic is meant to have ours too. Otherwise it would skip all.
func TestOtherTypeOnTheTopic(t *testing.T) {
	broken := strings.Replace(paid, "cents", "amount", 1)
	for _, c := range []struct {
		writer, its, ours string
		mixed             bool
	}{
		{held, "in-value", "in-value", true}, {held, "in-Held", "in-a.Paid", true}, {held, "Held", "Paid", true}, {`"string"`, "in-value", "in-value", true},
		{held, "in-value", "in-out-value", false}, {held, "in-Held", "out-Paid", false}, {broken, "in-value", "in-value", false},
		{holding(paid), "in-value", "in-value", false},
	} {
		fake := srfake.New()
		defer fake.Close()
		fake.SeedSchema(c.its, 1, 1, sr.Schema{Schema: c.writer})
		fake.SeedSchema(c.ours, 2, 2, sr.Schema{Schema: paid})
		for _, own := range []string{paid, ""} {
			ctx := t.Context()
			err := must.Get(avro.Registered[Paid](format.Registry{URL: fake.URL()}, own).NewDecoder()).Decode(ctx, []byte(one+long(5)), new(Paid))
			if err == nil || bolt.IsOutage(err) || bolt.IsPermanent(err) == c.mixed {
				t.Errorf("%v: %v", c, err)
			}
		}
	}
}

func TestSchemaIDInHeader(t *testing.T) {
	r := registryOf(t, func(r *http.Request) (string, string) {
		if r.URL.Path == "/schemas/guids/30313233-3435-3637-3839-616263646566" || r.URL.Path == "/schemas/ids/1" {
			return schema, ""
		}
		return paid, ""
	})
	d := must.Get(avro.Registered[Order](r, schema).NewDecoder()).(interface {
		DecodeWithID(context.Context, []byte, []byte, *Order) error
	})
	for _, header := range []string{"\x010123456789abcdef", one} {
		var got Order
		if err := d.DecodeWithID(t.Context(), []byte(header), []byte(body), &got); got != order || err != nil {
			t.Errorf("header %q: %v, %v", header, got, err)
		}
	}
	wantFault(t, d.DecodeWithID(t.Context(), []byte("x"), []byte(body), new(Order)), "is no id")
}

// A log of release 0.2 is replayed with the records that it rejected then.
func TestEarlierRules(t *testing.T) {
	ctx := rules.NewContext(t.Context(), rules.Sixth)
	for writer, want := range map[string]string{
		record(id, `{"name":"shop","type":["null","string"]}`, millis):   "cannot be read with the source's schema",
		record(id, shop, strings.Replace(millis, "millis", "micros", 1)): "field time: it was written as timestamp-micros",
		schema: "<nil>",
	} {
		d := must.Get(avro.Registered[Order](registryWith(t, writer), schema).NewDecoder())
		wantFault(t, d.Decode(ctx, []byte(one+body), new(Order)), want)
	}
}

type inner struct {
	Shadowed int32 `avro:"n"`
	Deep     []string
}

type Assorted struct {
	inner
	N      int16 `avro:"n"`
	Zero   int64 `avro:"zero,omitzero,default=3"`
	When   *time.Time
	Span   time.Duration
	ID     [16]byte `avro:"id,uuid"`
	Price  *big.Rat `avro:"price,decimal(9,2)"`
	Raw    []byte
	Pair   [2]float32
	ByName map[string]*Paid
	Next   *Assorted
	Period lib.Duration
}

// Release 0.2 left all to the library, and what it wrote and read must stay the same.
func TestValuesAreThoseOfTheLibrary(t *testing.T) {
	s, f := lib.MustSchemaFor[Assorted](), avro.Plain[Assorted]("")
	for _, v := range []Assorted{{}, {inner{1, []string{"a", ""}}, 2, 4, &day, time.Second, [16]byte{1}, big.NewRat(1, 4), []byte{1},
		[2]float32{1, 2}, map[string]*Paid{"a": nil}, &Assorted{ByName: map[string]*Paid{"b": {1}}}, lib.Duration{Days: 1}}} {
		want := must.Get(s.Encode(&v))
		if got, err := encode(t, f, v); got != string(want) || err != nil {
			t.Errorf("written as %q, %v; want %q", got, err, want)
		}
		var back Assorted
		must.Get(s.Decode(want, &back))
		for _, f := range []format.Format[Assorted]{avro.Registered[Assorted](registryWith(t, s.String()), ""), avro.Registered[Assorted](registryWith(t, s.String()), s.String())} {
			if got, err := decode(t, f, one+string(want)); !reflect.DeepEqual(got, back) || err != nil {
				t.Errorf("read as %#v, %v; want %#v", got, err, back)
			}
		}
	}
}

func TestNoAllocationForEachRecord(t *testing.T) {
	type Value struct {
		Order
		Count  uint16
		Weight float64
		Open   bool
		Span   time.Duration
	}
	f, v, record := avro.Plain[Value](""), Value{order, 1, 2, true, time.Hour}, []byte(nil)
	d, e, ctx := must.Get(f.NewDecoder()), must.Get(f.NewEncoder()), t.Context()
	if n := testing.AllocsPerRun(1000, func() {
		record, _ = e.Append(ctx, record[:0], &v)
		_ = d.Decode(ctx, record, &v)
	}); n > 0 && !testing.Short() { // the race detector empties pools
		t.Errorf("%v allocations", n)
	}
}
