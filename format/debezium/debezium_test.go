package debezium_test

import (
	"fmt"
	"math/big"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/format/debezium"
)

// decode returns the row of an event as text, or its error. Package kafka tests recorded events.
func decode[T any](t *testing.T, event string) string {
	var c debezium.Change[T]
	d, err := debezium.JSON[T]().NewDecoder()
	for i := 0; i < 2 && err == nil; i++ { // the second time its schema is known
		c = debezium.Change[T]{}
		err = d.Decode(t.Context(), []byte(event), &c)
	}
	if err != nil {
		return err.Error()
	}
	return fmt.Sprint(c.Row)
}

// column decodes an event whose one column has a schema.
func column[V any](t *testing.T, schema, value string) string {
	return decode[struct{ V V }](t, `{"schema":{"fields":[{"field":"after","fields":[{"field":"v",`+schema+`}]}]},"payload":{"op":"c","after":{"v":`+value+`}}}`)
}

// keepsNulls declares that the converter writes no defaults.
type keepsNulls[V any] struct {
	V V `debezium:"default"`
}

func TestColumns(t *testing.T) {
	named := func(name string) string { return `"type":"int64","name":"io.debezium.time.` + name + `"` }
	decimal := func(scale string) string {
		return `"type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"` + scale + `"}`
	}
	for _, c := range []struct{ got, want string }{
		{column[time.Time](t, named("NanoTimestamp"), "1767614400123456789"), "2026-01-05 12:00:00.123456789"},
		{column[time.Time](t, named("MicroTimestamp"), "-1"), "1969-12-31 23:59:59.999999"},
		{column[time.Time](t, `"type":"int64","name":"org.apache.kafka.connect.data.Timestamp"`, "1500"), "00:00:01.5 "},
		{column[time.Time](t, named("MicroTimestamp"), "9223372036825200000"), "is infinity"},
		{column[time.Time](t, named("Date"), "-2147472692"), "is infinity"},
		{column[time.Time](t, `"type":"string"`, `"infinity"`), "no time of RFC 3339"},
		{column[time.Duration](t, named("MicroDuration"), "9223372036854775807"), "too long"},
		{column[string](t, named("Date"), "3"), "does not fit string"},
		{column[string](t, decimal("-2"), `"BQ=="`), "{500}"},
		{column[int64](t, decimal("2"), `"AMg="`), "{2}"},
		{column[*big.Rat](t, decimal("2"), `"GQ=="`), "{1/4}"},
		{column[string](t, decimal("2"), `1.25`), "{1.25}"},
		{column[float64](t, `"type":"string"`, `"1.25"`), "{1.25}"},
		{column[int8](t, `"type":"int32"`, "300"), "out of range"},
		{column[int64](t, `"type":"int64"`, "9007199254740993"), "{9007199254740993}"},
		{column[*float64](t, `"type":"double","optional":true,"default":1.0`, "1"), "the column's default"},
		{decode[keepsNulls[*big.Rat]](t, `{"op":"c","after":{"v":"1234"}}`), "has no schema"},
		{decode[struct {
			UserID, HTTPCode int `debezium:"default"`
		}](t, `{"op":"r","after":{"user_id":1,"http_code":2}}`), "{1 2}"},
		{decode[struct {
			V int `debezium:"optional,default"`
			W int `db:"-"`
		}](t, `{"op":"r","after":{}}`), "{0 0}"},
		{decode[struct {
			V int `debezium:"Decimal"`
		}](t, ""), "Decimal=SCALE"},
		{decode[struct{ V int }](t, `{"v":1}`), "ExtractNewRecordState"},
		{decode[struct{ V int }](t, "\x00\x00\x00\x00\x01"), "avro.Debezium"},
		{decode[keepsNulls[[]float64]](t, `{"op":"u","after":{"v":null}}`), "a large array"},
		{decode[keepsNulls[[]float64]](t, `{"op":"u","before":{"v":null},"after":{"v":null}}`), "{[]}"},
		{decode[keepsNulls[[]string]](t, `{"op":"u","after":{"v":null}}`), "{[]}"},
		{decode[int](t, ""), "give a struct"},
	} {
		if !strings.Contains(c.got, c.want) {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
}
