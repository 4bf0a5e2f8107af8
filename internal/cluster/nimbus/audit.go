package nimbus

import (
	"context"
	"errors"

	"go.uber.org/zap"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/cluster"
)

// auditLogs audits the log of each running topology at intervals, since workers lack the permission. It reports each
// finding once.
func (t *term) auditLogs(ctx context.Context) {
	told := map[cluster.Instance]string{}
	for retry.Sleep(ctx, natslog.AuditEvery) == nil {
		records, _ := inLoop(ctx, t, t.Core.Logs)
		found := map[cluster.Instance]string{}
		for _, r := range records {
			text, err := t.audit(ctx, r.Instance, natslog.Durability(r.Durability))
			if err != nil { // NATS is away or full, which others report; the notes of earlier audits hold
				t.log.Debug("a task log is not audited", zap.String("instance", string(r.Instance)), zap.Error(err))
				text = told[r.Instance]
			}
			if text != "" && text != told[r.Instance] {
				t.publish(cluster.Event{Kind: cluster.CheckpointError, Instance: r.Instance, Text: text})
			}
			found[r.Instance] = text
		}
		told = found
	}
}

// audit returns what is wrong with a log; "" if nothing is.
func (t *term) audit(ctx context.Context, i cluster.Instance, d natslog.Durability) (string, error) {
	t.editing.Lock()
	defer t.editing.Unlock()
	opt := natslog.Options{Prefix: string(t.subjects), Topology: string(i), Durability: d, Attach: true}
	log, err := natslog.Open(ctx, t.nc, opt)
	if err != nil {
		return "", err
	}
	shortened, err := log.Audit(ctx)
	switch {
	case errors.Is(err, checkpoint.ErrDamaged):
		return err.Error() + "; check the disk of the NATS server", nil
	case shortened:
		return natslog.Shortened, nil
	}
	return "", err
}
