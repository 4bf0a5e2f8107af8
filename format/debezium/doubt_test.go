package debezium_test

import (
	"database/sql"
	"strings"
	"testing"

	"github.com/askback/askback/format/debezium"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/testkit/must"
)

// refusal returns the error of an event, or "". The log of release 0.4 is replayed without it.
func refusal[T any](t *testing.T, event string) string {
	d := must.Get(debezium.JSON[T]().NewDecoder())
	must.Do(t, d.Decode(rules.NewContext(t.Context(), rules.Eighth), []byte(event), new(debezium.Change[T])))
	if err := d.Decode(t.Context(), []byte(event), new(debezium.Change[T])); err != nil {
		return err.Error()
	}
	return ""
}

func TestRefusesDoubtfulValues(t *testing.T) {
	type (
		omitting struct {
			V int `debezium:"default,omitzero"`
		}
		tagged struct {
			V string `debezium:"default,String"`
		}
	)
	bare := func(value string) string { return `{"op":"u","after":{"id":1,"v":` + value + `}}` }
	described := func(schema, value string) string {
		return `{"schema":{"fields":[{"field":"after","fields":[{"field":"v","type":"string",` + schema + `}]}]},` +
			`"payload":` + bare(value) + `}`
	}
	const nullable = `"optional":true,"default":"blue"`
	for i, c := range []struct {
		got  string
		want string
	}{
		{refusal[struct{ V int }](t, bare("1")), "have no schema"},
		{refusal[keepsNulls[int]](t, bare("1")), ""},
		{refusal[keepsNulls[string]](t, bare(`"AMg="`)), "in base64"},
		{refusal[keepsNulls[sql.Null[string]]](t, bare(`"AMg="`)), "in base64"},
		{refusal[keepsNulls[[]*string]](t, bare(`["a","AMg="]`)), "in base64"},
		{refusal[keepsNulls[string]](t, bare(`"a text"`)), ""},
		{refusal[omitting](t, bare("null")), ""},
		{refusal[keepsNulls[struct{ N int }]](t, bare(`"{\"n\":null}"`)), "field N: it is NULL"},
		{refusal[tagged](t, bare(`"AMg="`)), ""},
		{refusal[keepsNulls[[]int]](t, bare("null")), "smallint[]"},
		{refusal[keepsNulls[[]int]](t, bare("[1]")), ""},
		{refusal[struct{ V string }](t, described(nullable, `"blue"`)), "also writes for NULL"},
		{refusal[struct{ V string }](t, described(nullable, `"gray"`)), ""},
		{refusal[struct{ V string }](t, described(`"default":"blue"`, `"blue"`)), ""},
		{refusal[tagged](t, described(nullable, `"blue"`)), ""},
	} {
		if (c.got == "") != (c.want == "") || !strings.Contains(c.got, c.want) {
			t.Errorf("case %d: got %q, want %q", i, c.got, c.want)
		}
	}
}
