package results

import (
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
)

func overOf(d time.Duration, agg stream.Aggregation[timedEvent, int64, int64]) func(*job) {
	return func(j *job) { rescaleStep(j, stream.AggregateOver(j.keyed(0), "step", d, agg).DropLate()) }
}

func TestChangedOver(t *testing.T) {
	sum := overOf(time.Minute, stream.Sum(timedEvent.n))
	for want, c := range map[string]change{
		"its range was 1m0s and is 1h0m0s now":     {after: overOf(time.Hour, stream.Sum(timedEvent.n))},
		"its aggregation was Sum and is Count now": {after: overOf(time.Minute, stream.Count[timedEvent]())},
		"--drop-state step.ranges: nothing":        {after: sum, flags: "drop:step.ranges"},
		"--drop-state step.keys: nothing":          {after: sum, flags: "drop:step.keys"},
	} {
		c.before = sum
		if plan, _, _ := c.run(t); !strings.Contains(plan, "refused step "+want) {
			t.Errorf("the plan is %q, want a refusal with %q", plan, want)
		}
	}
}

// When event time begins anew, since the state of AssignTime is dropped, no range has values of its future.
func TestOverAfterAReset(t *testing.T) {
	largest := func(j *job) {
		rescaleStep(j, stream.AggregateOver(j.keyed(0), "step", time.Minute, stream.Max(timedEvent.n)).DropLate())
	}
	j := newJob(1, false)
	before := j.start(t, 2, largest)
	j.pause = length / 2
	before.read()
	ranges := slices.DeleteFunc(must.Get(before.export(j.top)), func(e operator.Entry) bool {
		return e.Table != "keys" && e.Table != "ranges"
	})
	j = newJob(1, false)
	after := j.start(t, 3, largest)
	must.Do(t, after.load(ranges))
	after.finish()
	rescaleSame(t, slices.Sorted(slices.Values(j.results)), uninterrupted(t, largest, 0))
}

// The slices of a key include each other, so none can be deleted alone.
func TestSliceOfOverIsNotDeleted(t *testing.T) {
	ctx, dir, j := t.Context(), t.TempDir(), newJob(3, false)
	before := j.start(t, 2, overOf(time.Minute, stream.Sum(timedEvent.n)))
	copies := before.copyAhead(rand.New(rand.NewPCG(3, 0)))
	j.pause = length / 2
	before.read()
	saved := copies.file(filepath.Join(dir, "saved"))
	edit := askback.StateEdit{Step: "step", Delete: askback.SavedState(ctx, saved, "step", "k0")}
	err := askback.EditSavepoint(ctx, saved, filepath.Join(dir, "less"), edit)
	if err == nil || !strings.Contains(err.Error(), `give only "key"`) {
		t.Errorf("error %v", err)
	}
}
