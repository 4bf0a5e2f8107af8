package local_test

import (
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/strategy"
)

func TestRestorePointsChangeNoResult(t *testing.T) {
	seed := uint64(time.Now().UnixNano())
	t.Log("seed", seed)
	for _, s := range []strategy.Strategy{strategy.Backtrack, strategy.Barrier} {
		dir, out := t.TempDir(), new(sums)
		version{tasks: 3, upTo: 20_000, last: true, paced: true, out: out}.must(t,
			askback.WithDir(dir), askback.WithStrategy(s), askback.WithRestorePointEvery(5*time.Millisecond), faults.Kill(5, seed))
		if out.check(t, 0, 0, 20_000); stores(t, dir) > 0 {
			t.Errorf("%v: the complete job leaves a store", s)
		}
	}
}
