package backtrack

import (
	"errors"
	"testing"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/recovery"
)

// No target frees frames during a trial. An operator that emits without end, and never what a proof waits for, is stopped before
// the memory is.
func TestTrialIsBounded(t *testing.T) {
	cfg := ports()
	cfg.Trial = 1
	d := drive(mustMachine(t, cfg, recovery.History{Incarnation: 2}))
	f := channel.Frame{Raw: make([]byte, 1<<20)}
	f.Count = 1
	for f.First = 1; f.First <= leastRunaway>>20; f.First++ {
		if did := d.step(recovery.Event{Kind: recovery.Sealed, Frame: f}); len(did) > 0 {
			t.Fatalf("at %d MiB: %v", f.First, did[0].Kind)
		}
	}
	var replay *recovery.ReplayError
	if did := d.step(recovery.Event{Kind: recovery.Sealed, Frame: f}); len(did) != 1 || !errors.As(did[0].Err, &replay) {
		t.Errorf("%d actions, want a failure", len(did))
	}
}
