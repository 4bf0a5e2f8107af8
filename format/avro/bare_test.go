package avro_test

import (
	"bytes"
	"cmp"
	"fmt"
	"net/http"
	"path"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/format"
	"github.com/askback/askback/format/avro"
	"github.com/askback/askback/internal/connector/plaintext"
	"github.com/askback/askback/internal/testkit/must"
)

// refusesUnits reads a field of type V from some writers, twice: by a registry, and from their containers.
func refusesUnits[V any](t *testing.T, refused bool, reader, body string, writers ...string) {
	t.Helper()
	type Value struct {
		V V `avro:"v"`
	}
	r := registryOf(t, func(r *http.Request) (string, string) {
		id, _ := strconv.Atoi(path.Base(r.URL.Path))
		return holding(writers[id%len(writers)]), ""
	})
	registered, container := avro.Registered[Value](r, holding(reader)), avro.Container[Value](holding(reader))
	var byID, byFile error
	for i := range 2 * len(writers) {
		record := append([]byte{0, 0, 0, 0, byte(len(writers) + i)}, body...)
		byID = cmp.Or(byID, must.Get(registered.NewDecoder()).Decode(t.Context(), record, new(Value)))

		header := "Obj\x01" + long(1) + text("avro.schema") + text(holding(writers[i%len(writers)])) + long(0) + strings.Repeat("s", 16)
		d := must.Get(container.NewDecoder())
		var unpacked bytes.Buffer
		must.Get(unpacked.ReadFrom(d.(plaintext.Unpacker).Unpack(strings.NewReader(header))))
		must.Get(d.(format.FileDecoder).Header(unpacked.Bytes(), true))
		byFile = cmp.Or(byFile, d.Decode(t.Context(), []byte(body), new(Value)))
	}
	for _, err := range []error{byID, byFile} {
		if refused {
			wantFailure(t, err, "field v gets bare values")
		} else if err != nil {
			t.Errorf("%s as %T: %v", writers, *new(V), err)
		}
	}
}

func TestBareValuesOfTwoUnits(t *testing.T) {
	logical := func(unit string) string { return `{"type":"long","logicalType":"` + unit + `"}` }
	debezium := func(name string) string { return `{"type":"long","connect.name":"io.debezium.time.` + name + `"}` }
	decimal := func(precision, scale int) string {
		return fmt.Sprintf(`{"type":"bytes","logicalType":"decimal","precision":%d,"scale":%d}`, precision, scale)
	}
	millis, micros := logical("timestamp-millis"), logical("timestamp-micros")
	refusesUnits[int64](t, true, "", long(1), millis, micros, logical("timestamp-nanos"))
	refusesUnits[int64](t, true, `"long"`, long(1), millis, `"long"`, micros)
	refusesUnits[int64](t, true, "", long(1), `{"type":"int","logicalType":"time-millis"}`, logical("time-micros"))
	refusesUnits[*int64](t, true, "", long(1)+long(1), `["null",`+millis+`]`, `["null",`+micros+`]`)
	refusesUnits[[]int64](t, true, "", long(1)+long(1)+long(0),
		`{"type":"array","items":`+millis+`}`, `{"type":"array","items":`+micros+`}`)
	refusesUnits[any](t, true, "", long(1), debezium("Timestamp"), debezium("MicroTimestamp"))
	refusesUnits[[]byte](t, true, "", text("a"), decimal(9, 2), decimal(9, 4))
	refusesUnits[[]byte](t, true, `"bytes"`, text("a"), decimal(9, 2), decimal(9, 4))

	refusesUnits[int64](t, false, "", long(1), `"long"`, millis,
		debezium("Timestamp"), logical("local-timestamp-millis"))
	refusesUnits[[]byte](t, false, "", text("a"), decimal(9, 2), decimal(12, 2))
	refusesUnits[float64](t, false, "", text("a"), decimal(9, 2), decimal(9, 4))
	refusesUnits[time.Time](t, false, "", long(1), millis, micros)
	refusesUnits[any](t, false, "", long(1), millis, micros)
}
