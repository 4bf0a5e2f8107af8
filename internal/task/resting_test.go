package task

import (
	"testing"
	"time"

	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/task/demand"
	"github.com/askback/askback/internal/testkit/must"
	streams "github.com/askback/askback/stream"
	tables "github.com/askback/askback/table"
)

func TestWatermarksRestUntilATaskWaitsForThem(t *testing.T) {
	top := streams.New("view")
	rows := tables.Load(streams.From(top, "in", streams.Slice[int64](1)), "rows", func(n int64) int64 { return n })
	tables.Changes(rows, "changes")
	plan := must.Get(top.Builder().Build())
	cfg := Config{Plan: plan, Task: plan.Operator("rows").Tasks[0], Demand: demand.Of(plan, TableSteps(plan))}
	cfg.applyDefaults()
	o := newOutputs(&cfg, 1, make([]recovery.Position, len(cfg.Task.Out)))
	emit := func(at time.Duration) {
		if err := o.main.EmitWatermark(time.Unix(0, int64(at))); err != nil {
			t.Fatal(err)
		}
	}
	sends := func(when string, want int) {
		t.Helper()
		o.rouse(false)
		o.seal(0)
		got := 0
		for _, f := range o.sealed {
			got += int(f.frame.Last() - f.frame.First + 1)
		}
		o.taken()
		if got != want {
			t.Errorf("%s: %d items were sent, want %d", when, got, want)
		}
	}
	emit(time.Hour)
	sends("at the first round", 1)
	emit(2 * time.Hour)
	emit(3 * time.Hour)
	sends("while nothing changes", 0)
	cfg.Demand.Changed(cfg.Task.Out[0].Target, int64(3*time.Hour))
	sends("after a change by another sender", 2)
	emit(4 * time.Hour)
	o.now += longestRest - 1
	sends("before the time is over", 0)
	o.now++
	sends("when it is over", 1)
	emit(5 * time.Hour)
	emit(6*time.Hour + 1)
	sends("at a new generation", 2)
	emit(7*time.Hour + 1)
	o.put(&o.channels[0], []byte{0x90})
	sends("with a tuple", 2)
}
