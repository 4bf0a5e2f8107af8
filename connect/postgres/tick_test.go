package postgres

import (
	"database/sql"
	"testing"
	"time"

	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/topology"
)

// A typed sink is ticked although its program does not ask for it, where rows could wait.
func TestTypedSinkTicks(t *testing.T) {
	config := Config{Open: func() (*sql.DB, error) { return nil, sql.ErrConnDone }, Table: "words"}
	held, single := config, config
	held.Hold, single.Batch = true, 1
	for name, c := range map[string]struct {
		Config
		tick, want time.Duration
	}{
		"direct":          {config, 0, time.Second},
		"direct, its own": {config, time.Minute, time.Minute},
		"held":            {held, 0, 0},
		"batches of one":  {single, 0, 0},
	} {
		top := stream.New("words")
		out := stream.To(stream.From(top, "words", stream.Slice[word]()), "out", Sink[word](c.Config))
		if c.tick > 0 {
			out.Tick(c.tick)
		}
		plan, err := top.Builder().Build()
		check(t, err)
		if got := plan.Operator("out").Tick; got != c.want {
			t.Errorf("%s: ticked every %v, want %v", name, got, c.want)
		}
	}
}

// The size of a batch changes neither the plan nor the form of the log.
func TestPlanSurvivesBatch(t *testing.T) {
	with := func(batch int) *topology.Plan {
		top := stream.New("p")
		stream.To(numbers(top, 1), "out", Sink[number](Config{Open: opener(""), Table: "t", Batch: batch})).Drop()
		plan, err := top.Builder().Build()
		check(t, err)
		return plan
	}
	many, one := with(500), with(1)
	if many.Version != one.Version {
		t.Errorf("plan %x becomes %x", many.Version, one.Version)
	}
	if out := one.Operator("out"); !out.TimedUnder(int(rules.Latest)) || out.TimedUnder(int(rules.First)) {
		t.Error("the log of batches of one has a place for timers, but for one of release 0.1")
	}
}
