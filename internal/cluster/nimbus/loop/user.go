package loop

import (
	"context"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/nimbus/core"
)

// userKey is the key of a context's user.
type userKey struct{}

// WithUser returns the context of a step that a user has asked for.
func WithUser(ctx context.Context, name string) context.Context {
	return context.WithValue(ctx, userKey{}, name)
}

// userOf returns the name of the user who has asked for a step; "" in an open cluster.
func userOf(ctx context.Context) string {
	name, _ := ctx.Value(userKey{}).(string)
	return name
}

// attribute records in a decision, and in its events, who has asked for it.
func (l *Loop) attribute(ctx context.Context, verb string, r *cluster.Record, w *core.Write) {
	by := userOf(ctx)
	if by == "" {
		return
	}
	if w.Record != nil {
		w.Record.Last = &cluster.Asked{Verb: verb, By: by, At: l.cfg.Now().UTC().Round(0)}
	}
	if len(w.Events) == 0 {
		w.Events = []cluster.Event{{At: l.cfg.Now().UTC().Round(0), Kind: cluster.StatusChanged, Instance: r.Instance, Text: verb}}
	}
	w.Events[0].By = by
	w.Events[0].Text += ", by " + by
}

// begunFor is begunBy for a request that need not begin a handover, and may leave another one under way.
func begunFor(ctx context.Context, w *core.Write, nonce string) *core.Write {
	if w != nil && w.Record.Handover != nil && w.Record.Handover.Nonce == nonce {
		return begunBy(ctx, w)
	}
	return w
}

// begunBy records who has asked for the handover that a decision begins, if it does.
func begunBy(ctx context.Context, w *core.Write) *core.Write {
	if w != nil && w.Record.Handover != nil {
		w.Record.Handover.By = userOf(ctx)
	}
	return w
}
