package kafka

import (
	"testing"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/format"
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
