package kafka

import (
	"testing"

	"github.com/twmb/franz-go/pkg/sr/srfake"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/format"
	"github.com/askback/askback/format/avro"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/testkit/must"
)

// A task that resumes a job of release 0.2 writes the empty key, as that did.
func TestNullKeyFollowsTheRules(t *testing.T) {
	sink := Sink(Config{Brokers: []string{"127.0.0.1:1"}}, format.JSON[Record[string]](), "out").
		Key(func(r Record[string]) string { return string(r.Key) })
	for under, null := range map[rules.Rules]bool{rules.Sixth: false, rules.Latest: true} {
		o := must.Get(sink.open(bolt.Task{Topology: "copy", Rules: int(under)})) // it connects only when it claims
		if r := must.Get(o.Encode(t.Context(), Record[string]{})); (r.key == nil) != null || len(r.key) > 0 {
			t.Errorf("under rules %d the key is %#v", under, r.key)
		}
	}
}

// Release 0.4 has written such a key with its length.
func TestMirrorKeyFollowsTheRules(t *testing.T) {
	registry := srfake.New()
	defer registry.Close()
	keys := avro.Registered[[]byte](format.Registry{URL: registry.URL(), Subject: "out-key", Register: true}, `"bytes"`)
	m := mirror[string]{WithKey(Sink(Config{}, format.Text(), "out"), keys, func(s string) []byte { return []byte(s) })}
	for under, want := range map[rules.Rules]string{rules.Eighth: "\x02a", rules.Latest: "a"} {
		if key := must.Get(m.NewKeyUnder(under)(nil, "a")); string(key[5:]) != want {
			t.Errorf("under rules %d the key is %q", under, key)
		}
	}
}
