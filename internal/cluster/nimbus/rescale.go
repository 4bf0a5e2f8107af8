package nimbus

import (
	"context"
	"fmt"
	"time"

	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/nimbus/loop"
)

// rescale begins to give a topology other numbers of tasks. Nimbus does not run programs: a worker computes the new Spec.
// For a program of an earlier release the new instance's log is made before the decision; without one it is deleted as an orphan.
func (t *term) rescale(ctx context.Context, who sender, q *cluster.RebalanceRequest, r reply) error {
	slot, parallel, record, err := t.Core.CheckRescale(time.Now(), q)
	if err != nil || record != nil {
		r.send(record, err)
		return nil
	}
	if err := t.Inspect(ctx, q.Name); err != nil {
		return err
	}
	of, as := t.Core.Record(q.Name), t.Core.NewInstance(q.Name)
	var exporters []cluster.WorkerSlot
	if of.Spec.Savepoint != 0 {
		if exporters, err = t.Exporters(q.Name); err != nil {
			return err
		}
	}
	return t.runAsync(func() {
		spec, err := t.prepareRescale(ctx, as, slot, parallel, of, exporters)
		if err != nil {
			r.send(nil, err)
			return
		}
		t.enqueueWait(ctx, func(ctx context.Context) {
			if is := t.Record(q.Name); is != nil && (is.Instance != of.Instance || is.Nonce != of.Nonce) {
				r.send(nil, unavailable(fmt.Errorf("%s has changed meanwhile: try again", q.Name)))
				return
			}
			r.send(t.StartRescale(loop.WithUser(ctx, who.name()), q, as, spec))
		})
	})
}

// prepareRescale requests the new Spec from a worker, with what would become of the state if there are exporters.
func (t *term) prepareRescale(ctx context.Context, as cluster.Instance, slot cluster.WorkerSlot, parallel map[string]int, of *cluster.Record, exporters []cluster.WorkerSlot) (*cluster.Spec, error) {
	ask := cluster.SpecRequest{Parallel: parallel}
	if len(exporters) > 0 {
		state, err := t.gatherSteps(ctx, exporters)
		if err != nil {
			return nil, err
		}
		ask = cluster.SpecRequest{Parallel: of.Parallel, Rescaled: parallel, State: state}
	}
	spec, err := askWorker[cluster.Spec](ctx, t, slot, cluster.VerbSpec, ask, " does not describe its program at other numbers of tasks")
	if err != nil || len(exporters) > 0 { // each attempt of a handover has a log of its own
		return &spec, err
	}
	if err := t.makeLog(ctx, as, natslog.Durability(of.Durability), of.TaskLogSize); err != nil {
		return nil, unavailable(fmt.Errorf("no task log can be made for %s: %w", as.Name(), err))
	}
	return &spec, nil
}
