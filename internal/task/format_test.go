package task

import (
	"errors"
	"strings"
	"testing"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/checkpoint/memlog"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/msgid"
)

// A log with a version that this program cannot read is refused as such, and gets no record.
func TestVersionsOfParts(t *testing.T) {
	const core, machine, state, determinants = stored.Core, stored.Backtrack, stored.State, stored.Determinants
	for name, c := range map[string]struct {
		core, machine, state, determinants byte
		want                               error
		says                               string
	}{
		"present":            {core, machine, state, determinants, nil, ""},
		"format 0":           {1, machine, state, 1, nil, ""},
		"newer core":         {core + 1, machine, state, determinants, stored.ErrNewer, "a snapshot"},
		"newer machine":      {core, max(machine, stored.Ack, stored.Barrier) + 1, state, determinants, stored.ErrNewer, "a snapshot"},
		"newer state":        {core, machine, stored.Manifest + 1, determinants, stored.ErrNewer, "a snapshot"},
		"newer determinants": {core, machine, state, determinants + 1, stored.ErrNewer, "determinants"},
		"unreleased core":    {2, machine, state, determinants, ErrSnapshot, "development version"},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, log, alias := t.Context(), memlog.New(memlog.Options{}), msgid.Alias{Operator: "count"}
			w, _, err := checkpoint.Open(ctx, log, alias, checkpoint.Options{})
			must.Do(t, err)
			upload := w.Begin([][]byte{{1, c.core}, {1, c.machine}, {'A', 'S', c.state}}, true)
			for done := false; !done; {
				done = must.Get(upload.Step(ctx))
			}
			must.Do(t, w.Append(ctx, []byte{c.determinants}))

			_, _, opened := Open(ctx, log, alias, nil, checkpoint.Options{})
			if appended := must.Get(log.Last(ctx, alias)).Pos != w.Last(); appended != (c.want == nil) {
				t.Errorf("a record was appended: %v", appended)
			}
			// A replay and a migration do not call Open.
			peeked := checkHistory(must.Get(checkpoint.Peek(ctx, log, alias, checkpoint.Options{})))
			for _, err := range []error{opened, peeked} {
				if !errors.Is(err, c.want) || errors.Is(err, checkpoint.ErrDamaged) || err != nil && !strings.Contains(err.Error(), c.says) {
					t.Errorf("got %v, want %v with %q", err, c.want, c.says)
				}
			}
		})
	}
}

func TestEarlierRulesRejectALaterSnapshot(t *testing.T) {
	own := []byte{stored.Core, 0, 0, 0, 0, stored.Format} // no marks, and no description
	if err := checkRules(own, rules.Latest); err != nil {
		t.Error(err)
	}
	err := assemble(Config{Rules: rules.Eighth}).snapshots.decode(own)
	if !errors.Is(err, ErrSnapshot) || !strings.Contains(err.Error(), "label") {
		t.Error(err)
	}
}
