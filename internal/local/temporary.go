package local

import (
	"context"
	"errors"
	"fmt"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/checkpoint/natslog"
)

// A run with WithServer and without WithKeep has a temporary log. It deletes that log at its end, and at its start it
// deletes the one that such a run has left in a crash.

// shared reports whether the run has a temporary log on a server that others use.
func (r *run) shared() bool { return r.server == nil && !r.opt.Keep && r.strategy.Log != nil }

// findLog opens the topology's log as it is. It returns nil if there is none.
func (r *run) findLog(ctx context.Context) (*natslog.Log, error) {
	opt := natslog.Options{Domain: r.opt.Domain, Prefix: r.opt.Prefix, Topology: r.plan.Name, Attach: true}
	log, err := natslog.Open(ctx, r.nats.Control(), opt)
	if errors.Is(err, checkpoint.ErrGone) {
		return nil, nil
	}
	return log, err
}

// isKept reports whether a log has state that an earlier run has kept.
func isKept(ctx context.Context, log *natslog.Log) (bool, error) {
	logged, err := log.Tasks(ctx)
	life := log.Life()
	return !life.Temporary && (len(logged) > 0 || life.Instance != "" || len(life.Stores) > 0), err
}

// checkNoLog refuses to start a strategy without a log beside kept state.
func (r *run) checkNoLog(ctx context.Context) error {
	if !r.opt.Keeps() {
		return nil
	}
	found, err := r.findLog(ctx)
	if err != nil || found == nil {
		return err
	}
	kept, err := isKept(ctx, found)
	if err != nil || !kept {
		return err
	}
	return fmt.Errorf("askback: the strategy %v would begin empty beside the state that an earlier run of topology %q "+
		"has kept: give the strategy of that run, or take another directory or name", r.strategy, r.plan.Name)
}

// deleteLeftover deletes a temporary log. It refuses to start beside a log that an earlier run has kept.
func (r *run) deleteLeftover(ctx context.Context) error {
	found, err := r.findLog(ctx)
	if err != nil || found == nil {
		return err
	}
	kept, err := isKept(ctx, found)
	if err != nil {
		return err
	}
	if kept {
		return fmt.Errorf("askback: the server has state that an earlier run of topology %q has kept: "+
			"give --keep (askback.WithKeep) to resume from it, add %s=%s to discard it, or take another name",
			r.plan.Name, Restore, EmptySource)
	}
	return r.deleteLog(ctx, found)
}

// deleteLog deletes a log with its savepoints.
func (r *run) deleteLog(ctx context.Context, log *natslog.Log) error {
	if err := r.deleteStores(ctx, log.Life().Stores); err != nil {
		return err
	}
	return natslog.DeleteIn(ctx, r.nats.Control(), r.opt.Domain, r.opt.Prefix, r.plan.Name)
}
