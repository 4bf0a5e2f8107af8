package task

import (
	"testing"

	"github.com/askback/askback/backtrack"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/topology"
)

// A source that has never run under release 0.2 must not look like a new one after the upgrade; see
// docs/design/sources.md.
func TestDrainOfRelease02LeavesASnapshot(t *testing.T) {
	b := topology.New("drain")
	b.Spout("a", spout.Func(func() spout.Spout { return new(once) })).Fields("n")
	b.Bolt("b", bolt.Func(nil)).Global("a")
	plan := must.Get(b.Build())
	var stored eras
	c := must.Get(NewCore(t.Context(), Config{
		Plan: plan, Task: plan.Tasks[0], Strategy: backtrack.New, Rules: rules.Sixth,
		Orders: func() *lifecycle.Orders { return &lifecycle.Orders{Quiesce: 7} },
	}, &checkpoint.History{Incarnation: 1}, &stored))
	c.Start()
	for now := range recovery.Tick(20) {
		c.Tick(now + 1)
		for c.Work() {
		}
		c.Idle()
		if _, still := c.Quiesced(); still {
			t.Fatal("the task stands still before a snapshot is durable")
		}
	}
	if len(stored) != 1 {
		t.Errorf("the drain has stored %d snapshots", len(stored))
	}
}
