package avro_test

import (
	"strings"
	"testing"
	"time"

	"github.com/askback/askback/format/avro"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/testkit/must"
)

func TestValueThatFitsTwoBranchesIsRefused(t *testing.T) {
	const (
		enum   = `{"type":"enum","name":"E","symbols":["A"]}`
		fixed  = `{"type":"fixed","name":"F","size":1}`
		times  = `{"type":"int","logicalType":"date"},{"type":"long","logicalType":"timestamp-micros"}`
		object = `{"type":"record","name":"R","fields":[{"name":"n","type":"long"}]},{"type":"map","values":"long"}`
	)
	for _, c := range []struct {
		branches string
		value    any
		refused  bool
	}{
		{`"string",` + enum, "A", true},
		{`"string",` + enum, "B", false},
		{`"null","string","bytes"`, "A", false},
		{`"int","long","double"`, int64(1), false},
		{`"bytes",` + fixed, []byte("a"), true},
		{`"bytes",` + fixed, []byte("ab"), false},
		{times, time.Unix(86400, 0).UTC(), true},
		{times, time.Unix(1, 0).UTC(), false},
		{object, map[string]any{"n": int64(1)}, true},
		{object, map[string]any{"m": int64(1)}, false},
	} {
		type Value struct {
			V any `avro:"v"`
		}
		e := must.Get(avro.Plain[Value](holding("[" + c.branches + "]")).NewEncoder())
		must.Get(e.Append(rules.NewContext(t.Context(), rules.Eighth), nil, &Value{c.value}))
		_, err := e.Append(t.Context(), nil, &Value{c.value})
		if (err != nil) != c.refused || c.refused && !strings.Contains(err.Error(), "fits two branches") {
			t.Errorf("%v in %s: %v", c.value, c.branches, err)
		}
	}
}
