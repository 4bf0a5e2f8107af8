package local

import (
	"context"
	"errors"
	"fmt"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/lifecycle"
)

// wayOut returns the last line of an error about a log that cannot go on; "" if there is no restore point.
func (r *run) wayOut() string {
	restore := r.restoreRemedy()
	if restore == "" {
		return ""
	}
	return "\nif the input or the program that the log needs is gone, " + restore
}

// restoreRemedy says how to restore the job, and at what cost; "" if there is no restore point.
func (r *run) restoreRemedy() string {
	if !r.keeps() || r.log.Life().Point == nil {
		return ""
	}
	life := r.log.Life()
	return fmt.Sprintf("%s goes on from %v; --restore-dry-run prints what that loses and repeats",
		r.restoreFlag(life), life.Point)
}

// outcome returns the error of a run whose tasks have ended.
func (r *run) outcome(ctx context.Context, err error) error {
	if err == nil || errors.Is(err, errDryRun) {
		return nil
	}
	r.opt.Postmortem.record(r)
	if !r.failed.Load() || r.life.Phase() == lifecycle.Starting {
		return err
	}
	if r.keeps() && failure.CauseOf(err).NeedsRestore() {
		unnoted := r.log.Note(ctx, func(life *natslog.Life) { life.Stuck = true })
		if unnoted != nil {
			r.opt.Log.Warn("cannot note in the log that the run has failed", "error", unnoted)
		}
	}
	return r.withRestore(err)
}

// withRestore gives the error of a task the remedy of a restore, if that mends its cause. A restore
// repeats output, so an exact remedy that the error already has comes first.
func (r *run) withRestore(err error) error {
	restore := r.restoreRemedy()
	cause := failure.CauseOf(err)
	atTuple := errors.As(err, new(*bolt.TupleError))
	if restore == "" || atTuple || !cause.NeedsRestore() {
		return err
	}
	exact := failure.RemedyOf(err)
	life := r.log.Life()
	switch {
	case cause == failure.ReplayDiffers && exact != "": // the sink knows whether a restore helps it
		return err
	case cause == failure.InputGone && exact != "" && !leftInPlace(life): // the source names the restore
		restore = fmt.Sprintf("%s; --restore-dry-run prints what %v loses and repeats", exact, life.Point)
	case cause == failure.InputGone && exact != "": // the flag needs a number
		restore = exact + "; " + restore
	case cause == failure.ProgramDiffers && exact != "":
		restore = exact + "; if that program is gone, " + restore
	case cause != failure.Damaged:
		restore = "if the job cannot go on from its log, " + restore
	}
	return failure.WithRemedy(err, restore)
}
