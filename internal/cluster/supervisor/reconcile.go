package supervisor

import (
	"context"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/cluster/supervisor/core"
)

// housekeeping is how often unused files are removed.
const housekeeping = 10 * time.Minute

// A reconciler compares the records with the worker managers that there are. One goroutine owns it.
type reconciler struct {
	*Supervisor
	*core.Reconciler
	life  context.Context
	ahead chan []*cluster.Record // whose programs are to be fetched ahead; the newest list counts
}

// reconcile does so until ctx ends, or the connection has been closed for good.
func (s *Supervisor) reconcile(ctx, life context.Context) error {
	r := &reconciler{Supervisor: s, life: life, ahead: make(chan []*cluster.Record, 1)}
	r.Reconciler = core.NewReconciler(s.cfg.Name, r)
	changes, caughtUp := make(chan cluster.Change), make(chan struct{}, 1)
	if s.cfg.StopWorkers {
		defer r.stopAll()
	}
	watched := make(chan error, 1)
	defer routine.Start(ctx,
		func(ctx context.Context) { watched <- s.watchRecords(ctx, changes, caughtUp) },
		func(ctx context.Context) { s.fetchAhead(ctx, r.ahead) },
	)()
	for tidy := time.Tick(housekeeping); ; {
		select {
		case c := <-changes:
			r.Change(&c)
			sendLatest(r.ahead, r.Running())
		case <-caughtUp:
			r.onCaughtUp()
		case m := <-s.done:
			r.forget(m)
			r.Ended(m.slot)
		case <-tidy:
			r.tidy()
		case err := <-watched:
			return err
		case <-ctx.Done():
			return nil
		}
	}
}

// watchRecords watches the records once the supervisor has joined: until then it might not be the one of its name.
func (s *Supervisor) watchRecords(ctx context.Context, changes chan<- cluster.Change, caughtUp chan<- struct{}) error {
	if !routine.Await(ctx, s.joined) {
		return nil
	}
	return natscluster.OpenReader(s.nc, s.subjects).Watch(ctx, func(c cluster.Change) {
		_ = routine.Send(ctx, changes, c)
	}, func() { routine.Wake(caughtUp) })
}

// Managed implements core.Slots.
func (r *reconciler) Managed() (slots []cluster.WorkerSlot) {
	for _, m := range r.all() {
		slots = append(slots, m.slot)
	}
	slices.SortFunc(slots, core.Compare)
	return slots
}

// Update implements core.Slots.
func (r *reconciler) Update(slot cluster.WorkerSlot, w *core.Desired) {
	if m := r.manager(slot); m != nil {
		sendLatest(m.updates, update{desired: w, forget: w == nil})
	}
}

// Launch implements core.Slots.
func (r *reconciler) Launch(slot cluster.WorkerSlot, w *core.Desired) {
	m := r.newManager(slot)
	sendLatest(m.updates, update{desired: w})
	r.launch(r.life, m)
}

// onCaughtUp notes that all records are known.
func (r *reconciler) onCaughtUp() {
	r.cfg.Log.Info("all records are known")
	r.CaughtUp()
	r.tidy()
}

// forget forgets a worker manager that has ended.
func (r *reconciler) forget(m *workerManager) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.managers, m.slot)
}

// tidy removes programs that no slot needs, and old output.
func (r *reconciler) tidy() {
	if !r.Known() {
		return
	}
	sendLatest(r.ahead, r.Running()) // those that could not be fetched
	keep := map[string]bool{}
	for _, record := range r.Running() {
		keep[record.Artefact.SHA256] = true
	}
	if err := r.cache.Prune(keep); err != nil {
		r.cfg.Log.Warn("old programs cannot be removed", zap.Error(err))
	}
	r.dir.pruneLogs(time.Now().Add(-r.cfg.KeepLogs), func(s cluster.WorkerSlot) bool { return r.manager(s) != nil }, r.cfg.Name)
}

// stopAll stops all workers, and waits for them for a while.
func (r *reconciler) stopAll() {
	for _, m := range r.all() {
		sendLatest(m.updates, update{})
	}
	limit := time.After(r.cfg.StopWait + 5*time.Second)
	for len(r.all()) > 0 {
		select {
		case m := <-r.done:
			r.forget(m)
		case <-limit:
			r.cfg.Log.Warn("workers are left that do not end")
			return
		}
	}
}
