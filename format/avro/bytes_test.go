package avro_test

import (
	"fmt"
	"testing"

	"github.com/askback/askback/format/avro"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/testkit/must"
)

func TestWholeSchemaIsBytes(t *testing.T) {
	const (
		ambiguous = `its schema is just "bytes", and it begins with what may be its length: ` +
			`set Registry.BytesHaveLength if its writer adds one, ` +
			`or Registry.BareBytes if not, as with Confluent's clients`
		// The reason of a dead letter in a log of format 8.
		noLength = `its schema is just "bytes", and it has no length: ` +
			`if Confluent's clients write it, set Registry.BareBytes`
	)
	bodies := [...]string{"", "abc", "\x02ab", "\x00", "\x02a"}
	type values = [len(bodies)]string // or errors
	for _, c := range []struct {
		under        rules.Rules
		bare, length bool
		written      string // for "a"
		read         values
	}{
		{rules.Latest, false, false, "a", values{"", "abc", "\x02ab", ambiguous, ambiguous}},
		{rules.Latest, true, false, "a", bodies},
		{rules.Latest, false, true, "\x02a", values{noLength, noLength, noLength, "", "a"}},
		{rules.Eighth, false, false, "\x02a", values{noLength, noLength, noLength, "", "a"}},
		{rules.Eighth, true, false, "a", bodies},
	} {
		t.Run(fmt.Sprintf("rules %d, bare %v, length %v", c.under, c.bare, c.length), func(t *testing.T) {
			r := registryWith(t, `"bytes"`)
			r.BareBytes, r.BytesHaveLength, r.RejectUnreadable = c.bare, c.length, true
			f := avro.Registered[[]byte](r, `"bytes"`)
			ctx := rules.NewContext(t.Context(), c.under)
			record := must.Get(must.Get(f.NewEncoder()).Append(ctx, nil, new([]byte("a"))))
			if string(record) != one+c.written {
				t.Errorf("written as %q, want %q", record, one+c.written)
			}
			for i, body := range bodies {
				var got []byte
				if err := must.Get(f.NewDecoder()).Decode(ctx, []byte(one+body), &got); err != nil {
					got = []byte(err.Error())
				}
				if string(got) != c.read[i] {
					t.Errorf("%q is read as %q, want %q", body, got, c.read[i])
				}
			}
		})
	}
}

func TestAmbiguousBytesFailTheTopology(t *testing.T) {
	_, err := decode(t, avro.Registered[[]byte](registryWith(t, `"bytes"`), `"bytes"`), one+"\x02a")
	wantFailure(t, err, "set Registry.BytesHaveLength")
}

func TestBytesHaveOneForm(t *testing.T) {
	r := registryWith(t, `"bytes"`)
	r.BareBytes, r.BytesHaveLength = true, true
	_, err := avro.Registered[[]byte](r, `"bytes"`).NewDecoder()
	wantFault(t, err, "both BareBytes and BytesHaveLength")
}
