package local

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/checkpoint/natslog"
)

// A run cannot check the files of a user's server, so it asks the server about a log that it keeps there.

// audits reports whether the run audits its log.
func (r *run) audits() bool { return r.server == nil && r.keeps() }

// auditAtStart finds damage before any task writes.
func (r *run) auditAtStart(ctx context.Context) error {
	if !r.audits() {
		return nil
	}
	shortened, err := r.log.Audit(ctx)
	if shortened {
		r.onNotice(slog.LevelWarn, "log", natslog.Shortened)
	}
	if errors.Is(err, natslog.ErrShortened) {
		r.audited = err.Error() + " (give it \"sync_interval: always\"; " +
			"--durability process goes on from what is left, " +
			"and may repeat output)"
		return nil
	}
	damage, found := errors.AsType[*checkpoint.DamagedError](err)
	if found {
		r.audited = fmt.Sprintf("the task log of %s: %s", damage.Alias, damage.What)
		return nil
	}
	if errors.Is(err, checkpoint.ErrUnknown) && r.log.Replicas() <= 1 {
		return err // an emptied log would pass for a new one
	}
	r.unaudited(err)
	return ctx.Err()
}

// keepAuditing audits a log until ctx ends. A task that runs replaces what the log has lost, so damage is a warning.
func (r *run) keepAuditing(ctx context.Context, log *natslog.Log) {
	for told := false; retry.Sleep(ctx, natslog.AuditEvery) == nil; {
		_, err := log.Audit(ctx)
		damaged := errors.Is(err, checkpoint.ErrDamaged)
		if damaged && !told {
			r.onNotice(slog.LevelWarn, "log", err.Error()+"; check the disk of the NATS server")
		}
		told = damaged
		r.unaudited(err)
	}
}

// auditAtEnd notes where the log ends.
func (r *run) auditAtEnd(ctx context.Context) {
	if r.audits() {
		_, err := r.log.Audit(ctx)
		r.unaudited(err)
	}
}

// unaudited notes an audit that has failed. The notes of earlier ones hold, and the tasks report a server that is away.
func (r *run) unaudited(err error) {
	if err != nil {
		r.opt.Log.Debug("the task log is not audited", "error", err)
	}
}
