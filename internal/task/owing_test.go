package task

import (
	"testing"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/recovery/none"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/topology"
)

// behind is the machine of a restored task whose targets have more than it has emitted.
type behind struct{ recovery.Machine }

func (m behind) Status() *recovery.Status {
	s := *m.Machine.Status()
	s.Behind, s.Recovery = true, recovery.Recovery{Restored: true}
	return &s
}

// A source has nothing to read only if it was asked in vain for owingAfter.
func TestOwing(t *testing.T) {
	type turn struct {
		at              recovery.Tick
		inactive, emits bool
		reported        bool
	}
	for name, turns := range map[string][]turn{
		"it has nothing":   {{at: 1}, {at: 2900}, {at: 3100, reported: true}},
		"it is asked late": {{at: 5000}, {at: 7900}, {at: 8100, reported: true}},
		"it is inactive":   {{at: 1, inactive: true}, {at: 5000, inactive: true}, {at: 7900}, {at: 8100, reported: true}},
		"idle calls emit":  {{at: 1}, {at: 5000, emits: true}, {at: 7900}, {at: 8100, reported: true}},
	} {
		t.Run(name, func(t *testing.T) {
			b := topology.New("owing")
			b.Spout("a", spout.Func(func() spout.Spout { return new(once) })).Fields("n")
			b.Bolt("b", bolt.Func(nil)).Global("a")
			plan := must.Get(b.Build())
			var now turn
			c := must.Get(NewCore(t.Context(), Config{
				Plan: plan, Task: plan.Tasks[0], Strategy: none.New, Wake: func() {}, Inactive: func() bool { return now.inactive },
			}, &checkpoint.History{Incarnation: 1}, &eras{}))
			c.machine = behind{c.machine}
			c.Start()
			for _, now = range turns {
				*c.op.spout.(*once) = once{emitted: !now.emits, then: spout.ErrIdle}
				if c.Turn(now.at); (c.source.away == errOwing) != now.reported {
					t.Fatalf("at %d ms it reports: %v", now.at, c.source.away)
				}
			}
		})
	}
}
