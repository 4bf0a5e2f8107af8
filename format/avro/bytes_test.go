package avro_test

import (
	"fmt"
	"testing"

	"github.com/askback/askback/format/avro"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/testkit/must"
)

func TestWholeSchemaIsBytes(t *testing.T) {
	// This is the reason of a dead letter in a log of format 8.
	const noLength = `its schema is just "bytes", and it has no length: ` +
		`if Confluent's clients write it, set Registry.BareBytes`
	bodies := [...]string{"", "abc", "\x02ab", "\x00", "\x02a"}
	type values = [len(bodies)]string // or errors
	for _, c := range []struct {
		under   rules.Rules
		bare    bool
		written string // for "a"
		read    values
	}{
		{rules.Latest, false, "a", bodies},
		{rules.Latest, true, "a", bodies},
		{rules.Eighth, true, "a", bodies},
		{rules.Eighth, false, "\x02a", values{noLength, noLength, noLength, "", "a"}},
	} {
		t.Run(fmt.Sprint("rules ", c.under, ", bare ", c.bare), func(t *testing.T) {
			r := registryWith(t, `"bytes"`)
			r.RejectUnreadable = true
			r.ReplayBareBytes = c.bare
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
