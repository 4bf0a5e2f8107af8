//go:build unix

package kafka_test

import (
	"bytes"
	"compress/gzip"
	"database/sql"
	"encoding/json"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/franz-go/pkg/sr/srfake"

	"github.com/askback/askback/connect/kafka"
	"github.com/askback/askback/format"
	"github.com/askback/askback/format/avro"
	"github.com/askback/askback/format/debezium"
	"github.com/askback/askback/internal/testkit/kafkatest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
)

// A recording is what Debezium 3.7.1 made of testdata/debezium in PostgreSQL 15: a snapshot of
// before.sql, then after.sql; or wide.sql.
// Its settings were the defaults, but for skipped.operations=none. Kafka's
// JsonConverter wrote "json", and "bare" without schemas; Apicurio's AvroData wrote "avro".
type recording struct {
	Events []struct {
		Topic            string
		JSON, Bare, Avro [2][]byte // key and value
	}
	Schemas  []string // of Avro, from the id 1 on
	registry format.Registry
}

func recorded(t *testing.T, name string) *recording {
	r, fake := new(recording), srfake.New()
	t.Cleanup(fake.Close)
	packed := must.Get(os.ReadFile("testdata/debezium/" + name + ".json.gz"))
	must.Do(t, json.NewDecoder(must.Get(gzip.NewReader(bytes.NewReader(packed)))).Decode(r))
	for i, text := range r.Schemas {
		fake.SeedSchema(fmt.Sprint("subject", i), 1, i+1, sr.Schema{Schema: text})
	}
	r.registry.URL = fake.URL()
	return r
}

func (r *recording) records(of, form, topic string) (all []*kgo.Record) {
	for _, e := range r.Events {
		if pair := map[string][2][]byte{"json": e.JSON, "bare": e.Bare, "avro": e.Avro}[form]; e.Topic == "shop.public."+of {
			all = append(all, &kgo.Record{Topic: topic, Key: pair[0], Value: pair[1]})
		}
	}
	return all
}

func changesIn[T any](r *recording, form string) format.Format[debezium.Change[T]] {
	if form == "avro" {
		return avro.Debezium[T](r.registry)
	}
	return debezium.JSON[T]()
}

type item struct {
	ID      int32   `debezium:"default"`
	Title   string  `db:"name" debezium:"String"`
	Price   *string `debezium:"Decimal=2"`
	Weight  *float64
	Sold    sql.NullBool
	Made    *time.Time `debezium:"Date"`
	Seen    *time.Time `debezium:"Timestamp"`
	Changed *time.Time `debezium:"MicroTimestamp"`
	Sent    *time.Time
	Opens   *time.Duration `debezium:"MicroTime"`
	Code    *string
	Facts   *struct{ A int }
	Large
}

type Large struct {
	Notes        *string  `debezium:"String"`
	Photo        []byte   `debezium:"Bytes"`
	Sizes        []int32  `debezium:"short"`
	Words, Codes []string `debezium:"String"`
}

func TestDebezium(t *testing.T) {
	t.Parallel()
	const code = "6ba7b810-9dad-11d1-80b4-00c04fd430c8"
	noon := time.Date(2026, 1, 5, 12, 0, 0, 0, time.UTC)
	want := []item{
		{1, "bolt", new("-12.34"), new(0.125), sql.NullBool{Bool: true, Valid: true}, new(time.Date(1969, 12, 31, 0, 0, 0, 0, time.UTC)),
			new(noon.Add(123 * time.Millisecond)), new(noon.Add(123456 * time.Microsecond)), new(noon.Add(500*time.Millisecond - 2*time.Hour)),
			new(8*time.Hour + 30*time.Minute + 250*time.Millisecond), new(code), &struct{ A int }{1},
			Large{new("short"), []byte{0, 255}, []int32{1, 2}, []string{"a", "b"}, []string{}}},
		{ID: 2, Title: "nut"},
		{ID: 5, Title: "large", Price: new("99.50"), Large: Large{new(strings.Repeat("n", 2100)), bytes.Repeat([]byte("p"), 2100),
			slices.Repeat([]int32{7}, 520), slices.Repeat([]string{strings.Repeat("w", 1100)}, 2), slices.Repeat([]string{code}, 130)}},
		{ID: 40, Title: "moved"},
	}
	show := func(i item) string { return string(must.Get(json.Marshal(i))) }
	var rows []string
	for _, i := range want {
		rows = append(rows, show(i))
	}
	slices.Sort(rows)
	r := recorded(t, "events")
	sideBySide(t, map[string]string{"json": "json", "bare": "bare", "avro": "avro"}, func(t *testing.T, form string) {
		b := kafkatest.Fake(t, kafkatest.Options{})
		topic := b.Topic(1)
		records := r.records("items", form, topic)
		if form != "avro" { // the converter has been changed, and compaction has left only the tombstone of a delete
			other := r.records("items", map[string]string{"json": "bare", "bare": "json"}[form], topic)
			records = slices.Concat(records[:6], other[7:8], records[8:])
		}
		b.Produce(records...)
		newWatched(t).of(func(top *stream.Topology) table.Table[string] {
			return table.Map(kafka.Debezium(top, "items", configOf(b), changesIn[item](r, form), topic), "show", show)
		}).was(strings.Join(rows, " "))

		type cart struct {
			ID    int    `debezium:"default"`
			Notes string `debezium:"String"`
		}
		carts := func(partitions int, events func([]*kgo.Record) []*kgo.Record) watched {
			topic := b.Topic(partitions)
			b.Produce(events(r.records("carts", form, topic))...)
			return newWatched(t).of(func(top *stream.Topology) table.Table[string] {
				return table.Map(kafka.Debezium(top, "carts", configOf(b), changesIn[cart](r, form), topic), "show", func(c cart) string { return fmt.Sprint(c.ID) })
			})
		}
		truncated := func(all []*kgo.Record) []*kgo.Record { return all[:3] }
		carts(1, truncated).was("2")
		carts(2, truncated).fails("it truncates the table", "one partition")
		carts(1, slices.Clip).shows("changed primary key", "[Notes]", "REPLICA IDENTITY FULL")
	})
}

// Compaction has removed a change of a large value before it was read, and left the update that lacks it.
func TestDebeziumMissesLargeValue(t *testing.T) {
	t.Parallel()
	b := kafkatest.Fake(t, kafkatest.Options{})
	topic := b.Topic(1, compact)
	put := func(id int, notes string) {
		putRows(b, topic, 0, fmt.Sprintf(`{"id":%d}=`, id)+described(`{"op":"u","after":{"notes":%q}}`, notes))
	}
	type cart struct{ Notes string }
	carts := func(top *stream.Topology) table.Table[string] {
		return table.Map(kafka.Debezium(top, "carts", configOf(b), debezium.JSON[cart](), topic), "show", func(c cart) string { return c.Notes })
	}
	put(1, "old")
	w := newWatched(t).of(carts).becomes("old")
	w.stop()
	put(1, "new")
	put(1, "__debezium_unavailable_value")
	put(2, "last")
	b.Fake.Compact()
	w.of(carts).shows("compaction may have removed", "[Notes]")
}

// decodeItem decodes one of the recorded events of items.
func decodeItem[T any](t *testing.T, r *recording, form string, event int) (T, error) {
	var c debezium.Change[T]
	err := must.Get(changesIn[T](r, form).NewDecoder()).Decode(t.Context(), r.records("items", form, "")[event].Value, &c)
	return c.Row, err
}

// The events of wide.sql have NULL in columns with defaults, and large arrays that did not change.
func TestDebeziumDoubtfulNulls(t *testing.T) {
	r := recorded(t, "wide")
	for _, form := range []string{"json", "avro"} {
		for want, errs := range map[string][]error{
			"the column's default": {wideError[struct{ Price *string }](t, r, form), wideError[struct{ Day *time.Time }](t, r, form), wideError[struct{ R *float64 }](t, r, form)},
			"a large array": {wideError[struct{ F []float64 }](t, r, form), wideError[struct{ D []string }](t, r, form), wideError[struct{ Ts []string }](t, r, form),
				wideError[struct{ Bo []bool }](t, r, form), wideError[struct{ Sm []int }](t, r, form)},
			"<nil>": {wideError[struct {
				Big []int64
				By  [][]byte
				J   *string
				Ja  []string
				Da  []time.Time
				F   []float64 `debezium:"short"`
			}](t, r, form)},
		} {
			for i, err := range errs {
				if !strings.Contains(fmt.Sprint(err), want) {
					t.Errorf("%s, case %d: got %v, want %q", form, i, err, want)
				}
			}
		}
	}
}

// wideError decodes the update of wide.sql.
func wideError[T any](t *testing.T, r *recording, form string) error {
	return must.Get(changesIn[T](r, form).NewDecoder()).Decode(t.Context(), r.records("w", form, "")[3].Value, new(debezium.Change[T]))
}

func TestDebeziumNeverGuesses(t *testing.T) {
	r := recorded(t, "events")
	check := func(got any, err error) func(want any) {
		return func(want any) {
			t.Helper()
			if part, fails := want.(string); fails && (err == nil || !strings.Contains(err.Error(), part)) || !fails && (err != nil || fmt.Sprint(got) != fmt.Sprint(want)) {
				t.Errorf("%v: got %v and %v, want %v", reflect.TypeOf(got), got, err, want)
			}
		}
	}
	type KeepsNulls struct {
		ID int `debezium:"default"`
	}
	check(decodeItem[struct{ ID int }](t, r, "bare", 0))("replace.null.with.default=false")
	check(decodeItem[struct {
		KeepsNulls
		Changed time.Time
	}](t, r, "bare", 0))("MicroTimestamp")
	check(decodeItem[struct {
		KeepsNulls
		Opens time.Duration
	}](t, r, "bare", 0))("MicroTime")
	check(decodeItem[struct {
		KeepsNulls
		Price float64
	}](t, r, "bare", 0))("Decimal=SCALE")
	check(decodeItem[struct {
		KeepsNulls
		Photo []byte
	}](t, r, "bare", 0))("Bytes")
	for _, form := range []string{"json", "avro"} {
		check(decodeItem[struct{ Color *string }](t, r, form, 1))("replace.null.with.default=false")
		check(decodeItem[struct {
			Color sql.NullString `debezium:"default"`
		}](t, r, form, 1))(struct{ C sql.NullString }{sql.NullString{String: "red", Valid: true}})
		check(decodeItem[struct{ Price, Ratio float64 }](t, r, form, 0))(struct{ A, B any }{-12.34, "NaN"})
		check(decodeItem[struct{ Made, Changed int64 }](t, r, form, 0))(struct{ A, B int64 }{-1, 1767614400123456})
		check(decodeItem[struct{ Made time.Time }](t, r, form, 0))(struct{ T time.Time }{time.Unix(-86400, 0).UTC()})
		check(decodeItem[struct{ Price int64 }](t, r, form, 0))("-12.34 of type")
		check(decodeItem[struct{ ID time.Time }](t, r, form, 0))("does not fit time.Time")
		check(decodeItem[struct{ Price string }](t, r, form, 1))("make the field a pointer")
		check(decodeItem[struct{ Colour *string }](t, r, form, 0))("it has no column colour")
	}
}
