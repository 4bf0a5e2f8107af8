package nimbus

import (
	"context"
	"fmt"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/nimbus/loop"
)

// rescale begins to give a topology other numbers of tasks. Nimbus does not run programs: a worker computes the new Spec.
func (t *term) rescale(ctx context.Context, who sender, q *cluster.RebalanceRequest, r reply) error {
	slot, steps, record, err := t.Core.CheckRescale(time.Now(), q)
	if err != nil || record != nil {
		r.send(record, err)
		return nil
	}
	if err := t.Inspect(ctx, q.Name, ""); err != nil {
		return err
	}
	of := t.Core.Record(q.Name)
	exporters, err := t.Exporters(q.Name)
	if err != nil {
		return err
	}
	return t.runAsync(func() {
		ask := cluster.SpecRequest{Parallel: of.Parallel, Rescaled: steps, Choices: q.Choices}
		spec, err := t.prepareRescale(ctx, slot, ask, exporters)
		if err != nil {
			r.send(nil, err)
			return
		}
		t.enqueueWait(ctx, func(ctx context.Context) {
			if is := t.Record(q.Name); is != nil && (is.Instance != of.Instance || is.Nonce != of.Nonce) {
				r.send(nil, unavailable(fmt.Errorf("%s has changed meanwhile: try again", q.Name)))
				return
			}
			r.send(t.StartRescale(loop.WithUser(ctx, who.name()), q, spec))
		})
	})
}

// prepareRescale requests the new Spec from a worker, with what would become of the state of the exporters.
func (t *term) prepareRescale(
	ctx context.Context, slot cluster.WorkerSlot, ask cluster.SpecRequest, exporters []cluster.WorkerSlot,
) (_ *cluster.Spec, err error) {
	if ask.State, err = t.gatherSteps(ctx, exporters); err != nil {
		return nil, err
	}
	const silent = " does not describe its program at other numbers of tasks"
	spec, err := askWorker[cluster.Spec](ctx, t, slot, cluster.VerbSpec, ask, silent)
	return &spec, err
}
