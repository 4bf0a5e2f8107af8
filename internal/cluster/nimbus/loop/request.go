package loop

import (
	"context"
	"errors"
	"fmt"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/nimbus/core"
)

// commit writes a decision, and the decisions that follow at once, and returns the record after them.
func (l *Loop) commit(ctx context.Context, verb string, w *core.Write, r *cluster.Record, err error) (*cluster.Record, error) {
	if err != nil {
		return nil, err
	}
	if w != nil {
		l.attribute(ctx, verb, r, w)
		if err := l.write(ctx, w); err != nil {
			return nil, err
		}
		l.Decide(ctx)
	}
	if now := l.Record(r.Spec.Name); now != nil && now.Instance == r.Instance {
		return now.Shown(), nil
	}
	return r, nil
}

// Kill ends a topology, at once or after a while.
func (l *Loop) Kill(ctx context.Context, q *cluster.KillRequest) (*cluster.Record, error) {
	w, r, err := l.Core.Kill(l.cfg.Now(), q)
	return l.commit(ctx, cluster.VerbKill, w, r, err)
}

// Activate has the spouts of a topology emit, or not.
func (l *Loop) Activate(ctx context.Context, name string, active bool) (*cluster.Record, error) {
	verb := cluster.VerbDeactivate
	if active {
		verb = cluster.VerbActivate
	}
	w, r, err := l.Core.Activate(l.cfg.Now(), name, active)
	return l.commit(ctx, verb, w, r, err)
}

// Skip has a failed topology go on without a tuple.
func (l *Loop) Skip(ctx context.Context, q *cluster.SkipRequest) (*cluster.Record, error) {
	w, r, err := l.Core.Skip(l.cfg.Now(), q)
	return l.commit(ctx, cluster.VerbSkip, w, r, err)
}

// Rebalance places a topology afresh.
func (l *Loop) Rebalance(ctx context.Context, q *cluster.RebalanceRequest) (*cluster.Record, error) {
	w, r, err := l.Core.Rebalance(l.cfg.Now(), q)
	return l.commit(ctx, cluster.VerbRebalance, w, r, err)
}

// StartRescale begins the handover of a topology to an instance with that Spec.
func (l *Loop) StartRescale(
	ctx context.Context, q *cluster.RebalanceRequest, spec *cluster.Spec,
) (*cluster.Record, error) {
	w, r, err := l.Core.StartRescale(l.cfg.Now(), q, spec)
	return l.commit(ctx, cluster.VerbRebalance, begunBy(ctx, w), r, err)
}

// Savepoint has the tasks of a topology write their state.
func (l *Loop) Savepoint(ctx context.Context, q *cluster.SavepointRequest) (*cluster.Record, error) {
	w, r, err := l.Core.Savepoint(l.cfg.Now(), q)
	return l.commit(ctx, cluster.VerbSavepoint, begunBy(ctx, w), r, err)
}

// EndSavepoint records what has become of the file of a savepoint.
func (l *Loop) EndSavepoint(ctx context.Context, q *cluster.EndSavepointRequest) (*cluster.Record, error) {
	w, r, err := l.Core.EndSavepoint(l.cfg.Now(), q)
	return l.commit(ctx, cluster.VerbSavepoint, w, r, err)
}

// Rollback returns a topology to the program before its last upgrade.
func (l *Loop) Rollback(ctx context.Context, q *cluster.RollbackRequest) (*cluster.Record, error) {
	w, r, err := l.Core.Rollback(l.cfg.Now(), q)
	return l.commit(ctx, cluster.VerbRollback, begunBy(ctx, w), r, err)
}

// Scrub has a topology go on with only its present state.
func (l *Loop) Scrub(ctx context.Context, q *cluster.ScrubRequest) (*cluster.Record, error) {
	w, r, err := l.Core.Scrub(l.cfg.Now(), q)
	return l.commit(ctx, cluster.VerbScrub, begunBy(ctx, w), r, err)
}

// Restore has a topology go on from its restore point.
func (l *Loop) Restore(ctx context.Context, q *cluster.RestoreRequest) (*cluster.Record, error) {
	w, r, err := l.Core.Restore(l.cfg.Now(), q)
	return l.commit(ctx, cluster.VerbRestore, begunBy(ctx, w), r, err)
}

// Inspect parks the tasks of a topology that could not answer questions about their state. It then
// returns a refusal, after which the request is repeated.
func (l *Loop) Inspect(ctx context.Context, name, only string) error {
	w := l.Core.Inspect(l.cfg.Now(), name, only)
	if w == nil {
		return nil
	}
	if err := l.write(ctx, w); err != nil {
		return err
	}
	return cluster.CodeUnavailable.Errorf("tasks of %s are being restored, so that their state can be read: try again in a moment", name)
}

// Level sets how much the workers of a topology log.
func (l *Loop) Level(ctx context.Context, q *cluster.LevelRequest) (*cluster.Record, error) {
	w, r, err := l.Core.Level(l.cfg.Now(), q)
	return l.commit(ctx, cluster.VerbLevel, w, r, err)
}

// Secret gives a topology other secrets.
func (l *Loop) Secret(ctx context.Context, q *cluster.SecretRequest) (*cluster.Record, error) {
	w, r, err := l.Core.Secret(l.cfg.Now(), q)
	return l.commit(ctx, cluster.VerbSecret, begunFor(ctx, w, q.ID), r, err)
}

// Adopt gives the programs of a topology other signatures.
func (l *Loop) Adopt(ctx context.Context, q *cluster.AdoptRequest) (*cluster.Record, error) {
	w, r, err := l.Core.Adopt(l.cfg.Now(), q)
	return l.commit(ctx, cluster.VerbAdopt, w, r, err)
}

// TaskLog notes the room that a topology's log has got.
func (l *Loop) TaskLog(ctx context.Context, q *cluster.TaskLogRequest) (*cluster.Record, error) {
	w, r, err := l.Core.TaskLog(l.cfg.Now(), q)
	return l.commit(ctx, cluster.VerbTaskLog, w, r, err)
}

// Join adds a supervisor to the cluster.
func (l *Loop) Join(ctx context.Context, h *cluster.Host) error {
	joined, err := l.Core.Join(l.cfg.Now(), h)
	if err != nil {
		if refused := (*cluster.RequestError)(nil); errors.As(err, &refused) && refused.Code != cluster.CodeUnavailable {
			l.cfg.Publish(cluster.Event{Kind: cluster.Refused, Text: refused.Text})
		}
		return err
	}
	if !l.Unchanged(joined) {
		if err := l.cfg.Writer.PutHost(ctx, joined); err != nil {
			return l.notWritten(ctx, err)
		}
		l.Joined(l.cfg.Now(), joined)
	}
	return nil
}

// Remove forgets a supervisor that is gone.
func (l *Loop) Remove(ctx context.Context, name string) (*cluster.Host, error) {
	h, err := l.Core.Remove(l.cfg.Now(), name)
	if err != nil {
		return nil, err
	}
	if err := l.cfg.Writer.DeleteHost(ctx, name); err != nil {
		return nil, l.notWritten(ctx, err)
	}
	l.Removed(name)
	return h, nil
}

// DrainHost has the workers of a supervisor moved away, or lets it have some again.
func (l *Loop) DrainHost(ctx context.Context, q *cluster.DrainHostRequest) (*cluster.DrainHostReply, error) {
	h, err := l.Core.DrainHost(l.cfg.Now(), q)
	if err != nil {
		return nil, err
	}
	if h != nil {
		if err := l.cfg.Writer.PutHost(ctx, h); err != nil {
			return nil, l.notWritten(ctx, err)
		}
		l.Drained(h)
		e := cluster.Event{Kind: cluster.HostDrained, By: userOf(ctx), Text: "supervisor " + h.Name + " is being drained"}
		if q.Undo {
			e.Text = "supervisor " + h.Name + " takes workers again"
		}
		if e.By != "" {
			e.Text += ", by " + e.By
		}
		l.cfg.Publish(e)
		l.Decide(ctx)
	}
	return l.LeftOn(l.cfg.Now(), q.Name), nil
}

// Offer has standbys take over from a worker that has died.
func (l *Loop) Offer(ctx context.Context, q *cluster.Offer) (*cluster.OfferReply, error) {
	if w := l.Core.Offer(l.cfg.Now(), q); w != nil {
		if err := l.write(ctx, w); err != nil {
			return nil, err
		}
	}
	return &cluster.OfferReply{Revision: l.Revision(q.Slot.Instance)}, nil
}

// Submit has a submission prepared, unless it is already. A repeated request meanwhile gets the same answer.
func (l *Loop) Submit(q *cluster.SubmitRequest, answer Answer) {
	s, first, record, err := l.Admit(q)
	if err != nil || record != nil {
		answer(record, err)
		return
	}
	if len(l.waiting[s]) >= maxWaiting {
		answer(nil, ErrBusy)
		return
	}
	l.waiting[s] = append(l.waiting[s], answer)
	if first && !l.cfg.Prepare(s) {
		l.reject(s, ErrBusy)
	}
}

// Submitted writes a submission that was prepared by a user, or refuses it with the error of its preparation.
func (l *Loop) Submitted(ctx context.Context, s *core.Submission, by string, err error) {
	if ctx.Err() != nil {
		l.reject(s, ErrOver)
		return
	}
	var w *core.Write
	if err == nil {
		w, err = l.Accept(l.cfg.Now(), s, by, l.cfg.Durability)
	}
	if err == nil {
		err = l.write(ctx, w)
	}
	if err != nil {
		l.reject(s, err)
		return
	}
	l.Decide(ctx)
	l.answer(s, l.Record(s.Request.Spec.Name), nil)
}

// reject gives a submission up. Its log, if there is one, is deleted as an orphan.
func (l *Loop) reject(s *core.Submission, err error) {
	l.Core.Reject(s)
	l.LogsFound([]cluster.Instance{s.Instance})
	var refused *cluster.RequestError
	if errors.As(err, &refused) && refused.Code == cluster.CodeBadRequest {
		l.cfg.Publish(cluster.Event{Kind: cluster.Refused, Text: fmt.Sprintf("submission of %s: %s", s.Request.Spec.Name, refused.Text)})
	}
	l.answer(s, nil, err)
}

func (l *Loop) answer(s *core.Submission, record *cluster.Record, err error) {
	for _, answer := range l.waiting[s] {
		answer(record, err)
	}
	delete(l.waiting, s)
}
