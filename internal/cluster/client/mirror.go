package client

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/msgid"
)

// mirrorEvery is how often a tap renews its mirrors, and so how long it misses the frames within a worker that has just started.
const mirrorEvery = time.Second

// mirrorTimeout is how long a tap waits for one worker.
const mirrorTimeout = 2 * time.Second

// A mirror has workers publish the frames of a route that would stay in their memory, or travel in bundles.
type mirror struct {
	client  *Client
	query   *TapQuery
	failing bool // the last request has failed, and the user knows
}

// request asks each worker that runs both ends of a channel of the route, or bundles for its source. If there is none,
// it asks one all the same: by that request nimbus learns of the tap, and leaves an event.
func (m *mirror) request(ctx context.Context, d *cluster.Description) error {
	var asked sync.WaitGroup
	errs := make([]error, len(d.Workers))
	r, bundled := m.query.Route, d.Record.Bundled() != nil
	needed := false
	for i := range d.Workers {
		tasks := d.Workers[i].Tasks
		source := indexOfEnd(tasks, r.from, r.source)
		if source < 0 || !bundled && indexOfEnd(tasks, r.to, r.target) < 0 {
			continue
		}
		needed = true
		asked.Go(func() {
			if err := m.ask(ctx, tasks[source]); err != nil {
				errs[i] = fmt.Errorf("ask worker %v: %w", d.Workers[i].Slot, err)
			}
		})
	}
	if !needed {
		_ = m.ask(ctx, msgid.Alias{Operator: r.from, Index: max(0, r.source)}) // no tuple depends on the answer
	}
	asked.Wait()
	return cmp.Or(errs...)
}

// ask asks the worker of a task. It gives up soon, so that a lost worker does not let the mirrors of the others end.
func (m *mirror) ask(ctx context.Context, task msgid.Alias) error {
	ctx, stop := context.WithTimeout(ctx, mirrorTimeout)
	defer stop()
	c, q := m.client, cluster.MirrorRequest{Name: m.query.Topology, Task: task, To: m.query.Route.to}
	_, err := natscluster.RequestAs[struct{}](ctx, c.nc, c.user, c.subjects.UserAPI(cluster.Operate, cluster.VerbMirror, c.user.Key()), q)
	return err
}

// indexOfEnd returns the first of tasks that an end of a route selects, or -1.
func indexOfEnd(tasks []msgid.Alias, operator string, index int) int {
	return slices.IndexFunc(tasks, func(a msgid.Alias) bool { return a.Operator == operator && (index < 0 || a.Index == index) })
}

// renew repeats the request until ctx ends, wherever the tasks then run.
func (m *mirror) renew(ctx context.Context) {
	for retry.Sleep(ctx, mirrorEvery) == nil {
		d, err := m.client.Describe(ctx, m.query.Topology)
		if err == nil {
			err = m.request(ctx, d)
		}
		m.report(ctx, err)
	}
}

// report tells the user of the first of several failures in a row.
func (m *mirror) report(ctx context.Context, err error) {
	if err != nil && !m.failing && ctx.Err() == nil && m.query.OnPartial != nil {
		m.query.OnPartial(fmt.Errorf("tuples that stay within a worker, or leave it in bundles, may be missing: %w", err))
	}
	m.failing = err != nil
}
