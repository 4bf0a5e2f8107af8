package sink

import (
	"context"
	"testing"
	"time"

	"github.com/askback/askback/internal/connector/gather"
)

// An eagerHealer always has something to do.
type eagerHealer struct {
	Healer
	calls int
}

func (h *eagerHealer) Due() time.Time { return time.Time{} }

func (h *eagerHealer) Tend(context.Context) error {
	h.calls++
	return nil
}

func TestADrainedHealerLeavesItsOutputAlone(t *testing.T) {
	healer, draining := new(eagerHealer), true
	w := &Writer{opt: Options{Timeout: time.Minute}}
	w.healer = healer
	w.move.Outage = &gather.Outage{Parked: func() bool { return false }}
	w.move.Draining = func() bool { return draining }
	c := &committer{of: w, ctx: t.Context()}
	tend := func(when string, want int) {
		t.Helper()
		c.tend()
		if healer.calls != want {
			t.Fatalf("%s: %d calls of Tend, want %d", when, healer.calls, want)
		}
	}
	tend("after a claim during a drain", 1)
	tend("later in that drain", 1)
	draining = false
	tend("when the job goes on", 2)
	draining = true
	tend("in the next drain", 2)
}
