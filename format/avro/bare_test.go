package avro_test

import (
	"bytes"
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

// warnsOfUnits reads a field of type V from some writers, twice: by a registry, and from their containers.
func warnsOfUnits[V any](t *testing.T, want int, reader, body string, writers ...string) {
	t.Helper()
	type Value struct {
		V V `avro:"v"`
	}
	r := registryOf(t, func(r *http.Request) (string, string) {
		id, _ := strconv.Atoi(path.Base(r.URL.Path))
		return holding(writers[id%len(writers)]), ""
	})
	registered, container := avro.Registered[Value](r, holding(reader)), avro.Container[Value](holding(reader))
	ctx, byID := listen(t)
	fileCtx, byFile := listen(t)
	for i := range 2 * len(writers) {
		must.Do(t, must.Get(registered.NewDecoder()).Decode(ctx, append([]byte{0, 0, 0, 0, byte(len(writers) + i)}, body...), new(Value)))

		header := "Obj\x01" + long(1) + text("avro.schema") + text(holding(writers[i%len(writers)])) + long(0) + strings.Repeat("s", 16)
		d := must.Get(container.NewDecoder())
		var unpacked bytes.Buffer
		must.Get(unpacked.ReadFrom(d.(plaintext.Unpacker).Unpack(strings.NewReader(header))))
		must.Get(d.(format.FileDecoder).Header(unpacked.Bytes(), true))
		must.Do(t, d.Decode(fileCtx, []byte(body), new(Value)))
	}
	for _, w := range []*warnings{byID, byFile} {
		if len(w.all) != want || want > 0 && !strings.Contains(w.all[0], "field v gets bare values") {
			t.Errorf("%s as %T: the warnings are %q", writers, *new(V), w.all)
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
	warnsOfUnits[int64](t, 1, "", long(1), millis, micros, logical("timestamp-nanos"))
	warnsOfUnits[int64](t, 1, `"long"`, long(1), millis, `"long"`, micros)
	warnsOfUnits[int64](t, 1, "", long(1), `{"type":"int","logicalType":"time-millis"}`, logical("time-micros"))
	warnsOfUnits[*int64](t, 1, "", long(1)+long(1), `["null",`+millis+`]`, `["null",`+micros+`]`)
	warnsOfUnits[[]int64](t, 1, "", long(1)+long(1)+long(0), `{"type":"array","items":`+millis+`}`, `{"type":"array","items":`+micros+`}`)
	warnsOfUnits[any](t, 1, "", long(1), debezium("Timestamp"), debezium("MicroTimestamp"))
	warnsOfUnits[[]byte](t, 1, "", text("a"), decimal(9, 2), decimal(9, 4))
	warnsOfUnits[[]byte](t, 1, `"bytes"`, text("a"), decimal(9, 2), decimal(9, 4))

	warnsOfUnits[int64](t, 0, "", long(1), `"long"`, millis, debezium("Timestamp"), logical("local-timestamp-millis"))
	warnsOfUnits[[]byte](t, 0, "", text("a"), decimal(9, 2), decimal(12, 2))
	warnsOfUnits[float64](t, 0, "", text("a"), decimal(9, 2), decimal(9, 4))
	warnsOfUnits[time.Time](t, 0, "", long(1), millis, micros)
	warnsOfUnits[any](t, 0, "", long(1), millis, micros)
}
