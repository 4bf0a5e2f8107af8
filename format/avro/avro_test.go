package avro_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"net/http"
	"net/netip"
	"reflect"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	lib "github.com/twmb/avro"
	"github.com/twmb/avro/ocf"
	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/franz-go/pkg/sr/srfake"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/format"
	"github.com/askback/askback/format/avro"
	"github.com/askback/askback/internal/testkit/must"
)

type Order struct {
	ID   int64     `avro:"id"`
	Shop string    `avro:"shop"`
	Time time.Time `avro:"time"`
}

func record(fields ...string) string {
	return `{"type":"record","name":"Order","namespace":"shop","fields":[` + strings.Join(fields, ",") + `]}`
}

const (
	id     = `{"name":"id","type":"long"}`
	shop   = `{"name":"shop","type":"string","default":"none"}`
	millis = `{"name":"time","type":{"type":"long","logicalType":"timestamp-millis"}}`
)

var (
	schema = record(id, shop, millis)
	order  = Order{1, "ab", time.UnixMilli(2).UTC()}
	body   = "\x02\x04ab\x04" // by the specification: zigzag varints, and a string behind its length
)

func decode[T any](t testing.TB, f format.Format[T], record string) (v T, err error) {
	b := []byte(record)
	defer clear(b) // the value must not refer to it
	err = must.Get(f.NewDecoder()).Decode(t.Context(), b, &v)
	return v, err
}

func encode[T any](t testing.TB, f format.Format[T], v T) (string, error) {
	out, err := must.Get(f.NewEncoder()).Append(t.Context(), []byte("x"), &v)
	return string(out[1:]), err
}

func wantFault(t *testing.T, err error, want string) {
	t.Helper()
	if !strings.Contains(fmt.Sprint(err), want) || bolt.IsOutage(err) || bolt.IsPermanent(err) {
		t.Errorf("got %v, want a plain error with %q", err, want)
	}
}

func wantFailure(t *testing.T, err error, want string) {
	t.Helper()
	if !strings.Contains(fmt.Sprint(err), want) || !bolt.IsPermanent(err) {
		t.Errorf("got %v, want a permanent error with %q", err, want)
	}
}

func TestPlain(t *testing.T) {
	for _, f := range []format.Format[Order]{avro.Plain[Order](schema), avro.Plain[Order]("")} {
		if got, err := encode(t, f, order); got != body || err != nil {
			t.Errorf("written as %q, %v", got, err)
		}
		if got, err := decode(t, f, body); got != order || err != nil {
			t.Errorf("read as %v, %v", got, err)
		}
		for record, want := range map[string]string{
			"":                            "field id",
			"\x02\x7eab":                  "field shop",
			body + "x":                    "1 bytes are left",
			"\x00\x00\x00\x00\x01" + body: "use avro.Registered",
		} {
			_, err := decode(t, f, record)
			wantFault(t, err, want)
		}
	}
}

func TestTypeMustFitSchema(t *testing.T) {
	_, err := avro.Plain[[]struct{ No int64 }](`{"type":"array","items":["null",` + schema + `]}`).NewDecoder()
	wantFault(t, err, `the record Order has no field "No"`)
	_, err = avro.Plain[Order](`{`).NewDecoder()
	wantFault(t, err, "schema is invalid")
	_, err = avro.Plain[int]("").NewDecoder()
	wantFault(t, err, "no Avro schema can be derived from int")

	type part struct {
		Shop string `avro:"shop"`
	}
	if got, err := decode(t, avro.Plain[part](schema), body); got.Shop != "ab" || err != nil {
		t.Errorf("a part of the fields: %v, %v", got, err)
	}
	_, err = avro.Plain[part](schema).NewEncoder()
	wantFault(t, err, `nothing to write for the field "id"`)
}

// A field of the wrong kind would make each record a bad one, and Drop would drop them all.
func TestKindsMustFitSchema(t *testing.T) {
	for want, err := range map[string]error{
		"field v: string cannot hold long": refusal[string](`"long"`),
		"time.Time cannot hold long":       refusal[time.Time](`["null","long"]`),
		"int64 cannot hold string":         refusal[[]int64](`{"type":"array","items":"string"}`),
		"bool cannot hold date":            refusal[bool](`{"type":"int","logicalType":"date"}`),
		"string cannot hold array":         refusal[string](`{"type":"array","items":"string"}`),
		"[]string cannot hold record":      refusal[[]string](`{"type":"record","name":"R","fields":[]}`),
	} {
		wantFault(t, err, want)
	}
	must.Do(t, errors.Join(refusal[any](`"long"`), refusal[*int8](`"long"`), refusal[float32](`"double"`), refusal[[]byte](`"string"`),
		refusal[netip.Addr](`"string"`), refusal[[4]byte](`"bytes"`), refusal[[16]byte](`{"type":"string","logicalType":"uuid"}`),
		refusal[time.Duration](`{"type":"int","logicalType":"time-millis"}`), refusal[json.Number](`"long"`),
		refusal[big.Rat](`{"type":"bytes","logicalType":"decimal","precision":4,"scale":2}`),
		refusal[string](`{"type":"long","logicalType":"timestamp-micros"}`), refusal[int64](`{"type":"long","logicalType":"own"}`),
		refusal[map[string]any](`{"type":"record","name":"R","fields":[]}`), refusal[any](`{"type":"map","values":"int"}`)))
}

// refusal returns why a field of type V cannot be read from an Avro type.
func refusal[V any](typ string) error {
	_, err := avro.Plain[struct {
		V V `avro:"v"`
	}](record(`{"name":"v","type":` + typ + `}`)).NewDecoder()
	return err
}

func TestRegisteredResolves(t *testing.T) {
	fake := srfake.New()
	defer fake.Close()
	fake.SeedSchema("money", 1, 1, sr.Schema{Schema: `{"type":"enum","name":"shop.Currency","symbols":["EUR"]}`})
	for i, s := range []sr.Schema{
		{Schema: schema},
		{Schema: record(millis, `{"name":"in","type":"Currency"}`, `{"name":"id","type":"int"}`),
			References: []sr.SchemaReference{{Name: "shop.Currency", Subject: "money", Version: 1}}},
		{Schema: record(shop, millis)},
		{Schema: record(id, shop, strings.Replace(millis, "millis", "micros", 1))},
		{Schema: "message Order {}", Type: sr.TypeProtobuf},
	} {
		fake.SeedSchema("orders-value", i+1, i+2, s)
	}
	var down atomic.Bool
	fake.Intercept(func(w http.ResponseWriter, _ *http.Request) bool {
		if down.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		return down.Load()
	})
	f := avro.Registered[Order](format.Registry{URL: fake.URL(), RejectUnknown: true}, schema)

	down.Store(true)
	if _, err := decode(t, f, "\x00\x00\x00\x00\x63"+body); !bolt.IsOutage(err) {
		t.Errorf("the registry is down: %v", err)
	}
	down.Store(false)
	if got, err := decode(t, f, "\x00\x00\x00\x00\x03\x04\x00\x02"); got != (Order{1, "none", order.Time}) || err != nil {
		t.Errorf("an older schema: %v, %v", got, err)
	}
	for record, want := range map[string]string{
		"\x00\x00\x00\x00\x04" + body: "schema 4: it cannot be read as avro_test.Order: field id: the writer lacks it",
		"\x00\x00\x00\x00\x06" + body: "of type PROTOBUF",
	} {
		_, err := decode(t, f, record)
		wantFailure(t, err, want)
		_, err = decode(t, avro.Registered[Order](format.Registry{URL: fake.URL(), RejectUnreadable: true}, schema), record)
		wantFault(t, err, want)
	}
	for record, want := range map[string]string{
		"\x00\x00\x00\x01\x00" + body: "schema 256: the registry has no schema with this id",
		"\x00\xff\xff\xff\xff" + body: "has no schema with this id",
		`{"id":1}`:                    "begins with the byte 0x7b",
		"":                            "too few for a schema id",
	} {
		_, err := decode(t, f, record)
		wantFault(t, err, want)
	}
	for range 2 { // the second time from the cache
		if got, err := decode(t, f, "\x00\x00\x00\x00\x02"+body); got != order || err != nil {
			t.Errorf("the same schema: %v, %v", got, err)
		}
		down.Store(true)
	}
}

func TestRegisteredWrites(t *testing.T) {
	fake := srfake.New()
	defer fake.Close()
	r := format.Registry{URL: fake.URL(), Subject: "orders-value"}
	_, err := encode(t, avro.Registered[Order](r, schema), order)
	if !bolt.IsPermanent(err) || !strings.Contains(err.Error(), "set Registry.Register") || fake.SubjectExists(r.Subject) {
		t.Errorf("without Register: %v", err)
	}
	for _, r.Register = range []bool{true, false} {
		if got, err := encode(t, avro.Registered[Order](r, schema), order); got != "\x00\x00\x00\x00\x01"+body || err != nil {
			t.Errorf("Register %v: %q, %v", r.Register, got, err)
		}
	}
	fake.Intercept(func(w http.ResponseWriter, request *http.Request) bool {
		if !strings.HasSuffix(request.URL.Path, "/versions") {
			return false
		}
		http.Error(w, `{"error_code":409,"message":"incompatible with version 1"}`, http.StatusConflict)
		return true
	})
	r.Register = true
	if _, err := encode(t, avro.Registered[Order](r, ""), order); !bolt.IsPermanent(err) || !strings.Contains(err.Error(), "incompatible") {
		t.Errorf("an incompatible schema: %v", err)
	}
}

type Tree struct {
	Leaf   bool            `avro:"leaf"`
	Weight float32         `avro:"weight"`
	Sum    *float64        `avro:"sum"`
	Kind   string          `avro:"kind"`
	Hash   [2]byte         `avro:"hash"`
	Again  [][2]byte       `avro:"again"`
	Below  map[string]Tree `avro:"below"`
}

const trees = `{"type":"record","name":"a.Tree","fields":[{"name":"leaf","type":"boolean"},{"name":"weight","type":"float"},
	{"name":"sum","type":["null","double"]},{"name":"kind","type":{"type":"enum","name":"Kind","symbols":["A"]}},
	{"name":"hash","type":{"type":"fixed","name":"Hash","namespace":"b","size":2}},
	{"name":"again","type":{"type":"array","items":"b.Hash"}},{"name":"below","type":{"type":"map","values":"Tree"}}]}`

func tree(depth int) Tree {
	v := Tree{Sum: new(1.5), Kind: "A", Again: [][2]byte{{1, 2}, {3, 4}}, Below: map[string]Tree{}}
	for i := range 6 * depth {
		v.Below[fmt.Sprint(i)] = tree(depth - 1)
	}
	return v
}

func TestMapsAreWrittenInOneOrder(t *testing.T) {
	f, v := avro.Plain[Tree](trees), tree(2)
	first := must.Get(encode(t, f, v))
	for range 10 {
		if must.Get(encode(t, f, v)) != first {
			t.Fatal("equal values have different bytes")
		}
	}
	if got, err := decode(t, f, first); err != nil || !reflect.DeepEqual(got, v) {
		t.Errorf("read back as %v, %v", got, err)
	}
}

func TestLengthsAllocateNothing(t *testing.T) {
	const huge = "\xfe\xff\xff\xff\x07"
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for _, s := range []string{`"string"`, `"bytes"`, `{"type":"array","items":"long"}`, `{"type":"array","items":"null"}`, `{"type":"map","values":"null"}`} {
		if _, err := decode(t, avro.Plain[any](s), huge); err == nil {
			t.Errorf("%s of a length beyond the record is read", s)
		}
	}
	if runtime.ReadMemStats(&after); after.TotalAlloc-before.TotalAlloc > 8<<20 {
		t.Errorf("%d bytes were allocated", after.TotalAlloc-before.TotalAlloc)
	}
}

// So files.Follow refuses it, which does not unpack.
func TestPackedContainerIsRefused(t *testing.T) {
	var file bytes.Buffer
	must.Do(t, must.Get(ocf.NewWriter(&file, lib.MustParse(schema))).Close())
	d := must.Get(avro.Plain[Order](schema).NewDecoder()).(format.FileDecoder)
	if size, err := d.Header(file.Bytes()[:3], false); size != -1 || err != nil {
		t.Errorf("a part of the magic: %d, %v", size, err)
	}
	_, err := d.Header(file.Bytes(), false)
	wantFault(t, err, "Avro object container file")
}

// What is read can be written, and is then read as the same.
func FuzzPlain(f *testing.F) {
	plain := avro.Plain[Tree](trees)
	f.Add(must.Get(encode(f, plain, tree(1))))
	f.Fuzz(func(t *testing.T, record string) {
		v, err := decode(t, plain, record)
		if err != nil {
			return
		}
		first := must.Get(encode(t, plain, v))
		if again := must.Get(encode(t, plain, must.Get(decode(t, plain, first)))); again != first {
			t.Errorf("%q became %q", first, again)
		}
	})
}
