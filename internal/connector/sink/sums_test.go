package sink

import (
	"testing"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/bolt/bolttest"
	"github.com/askback/askback/internal/stored/rules"
)

// The context of bolttest hides the task, as that of a wrapper does.
func TestSinkWithoutAChecksumIsRefused(t *testing.T) {
	for name, c := range map[string]struct {
		rules rules.Rules
		void  bool
		want  error
	}{"exactly once": {want: errBlind}, "at least once": {void: true}, "release 0.4": {rules: rules.Eighth}} {
		ctx := bolttest.NewContext("out", 0, 1)
		ctx.Who.Strategy, ctx.Who.Rules = bolt.Strategy{Name: "backtrack", ExactlyOnce: true}, int(c.rules)
		var r Runtime
		if r.Attach(ctx, "test", nil); c.void {
			r.Void()
		}
		if err := r.Own(t.Context()); err != c.want {
			t.Errorf("%s: error %v, want %v", name, err, c.want)
		}
	}
}
