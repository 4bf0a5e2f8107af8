package local

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/internal/stored/rules"
)

// A plan that could give a wrong result gets no input; see topology.Plan.Refusal. But an earlier release may have run
// it, and only that plan can replay the log. So such a run resumes, drains and saves its state for the corrected
// program, and reports the refusal then.

// checkRefusal returns the refusal of the plan at once if the run cannot have a log to drain.
func (r *run) checkRefusal() error {
	r.unsafe = r.plan.Refusal()
	_, err := os.Stat(r.opt.Dir)
	if !r.drains() || !r.opt.Keep && errors.Is(err, fs.ErrNotExist) {
		return r.unsafe
	}
	return nil
}

// mayDrainRefused reports whether a refused plan may start: on the log of an earlier release, or if the caller asks
// only for a drain.
func (r *run) mayDrainRefused(start lifecycle.Start) bool {
	earlier := !rules.OfFormat(r.log.Label().Format).RefusesRisks()
	return start.From == lifecycle.FromLog && (earlier || routine.Ready(r.opt.Drain))
}

// refusalAfterDrain returns the refusal of a plan that has been drained, unless that is what the caller wanted.
func (r *run) refusalAfterDrain() error {
	if r.unsafe == nil || routine.Ready(r.opt.Drain) || !r.drained {
		return nil
	}
	return fmt.Errorf("%w\nthe job is drained, and the corrected program resumes from its state", r.unsafe)
}
