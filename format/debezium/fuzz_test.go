package debezium_test

import (
	"math/big"
	"testing"
	"time"

	"github.com/askback/askback/decimal"
)

// An event is read or refused.
func FuzzEvent(f *testing.F) {
	f.Add(`{"op":"u","before":{"id":1},"after":{"id":1,"tags":["a"],"note":null},"source":{"ts_ms":1,"lsn":2}}`)
	f.Add(`{"op":"t","source":{"table":"a","snapshot":"last"},"transaction":{"id":"1:2"}}`)
	f.Add(`{"schema":{"fields":[{"field":"after","fields":[{"field":"id","type":"int32"},` +
		`{"field":"tags","type":"array","items":{"type":"string"}}]}]},"payload":{"op":"c","after":{"id":1}}}`)
	type row struct {
		ID   int
		Tags []string `debezium:"optional"`
		Note *string  `debezium:"optional"`
	}
	f.Fuzz(func(t *testing.T, event string) { decode[row](t, event) })
}

// A column is converted or refused, whatever its schema says.
func FuzzColumn(f *testing.F) {
	const scaled = `"type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":`
	f.Add(scaled+`"2"}`, `"AMg="`)
	f.Add(scaled+`"2000000000"}`, `"AMg="`)
	f.Add(scaled+`"-2000000000"}`, `"AMg="`)
	f.Add(`"type":"struct","name":"io.debezium.data.VariableScaleDecimal"`, `{"scale":2000000000,"value":"AMg="}`)
	f.Add(`"type":"double"`, `1e999999999`)
	f.Add(`"type":"int64","name":"io.debezium.time.MicroTimestamp"`, `-1`)
	f.Add(`"type":"string","name":"io.debezium.time.ZonedTimestamp"`, `"2026-01-05T12:00:00Z"`)
	f.Add(`"type":"array","optional":true,"default":[],"items":{"type":"int32"}`, `[1,null]`)
	f.Fuzz(func(t *testing.T, schema, value string) {
		for _, read := range []func(*testing.T, string, string) string{
			column[string], column[int64], column[*float64], column[bool], column[[]byte], column[[]int32], column[any],
			column[time.Time], column[time.Duration], column[*big.Rat], column[decimal.Decimal],
		} {
			read(t, schema, value)
		}
	})
}
