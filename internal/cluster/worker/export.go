package worker

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/executor"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/savepoint/natsstore"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/task"
)

// An export is the part of a savepoint that a worker's tasks write.
type export struct {
	id      string
	end     context.CancelFunc
	cut     chan struct{}
	cutNow  func()
	changed func() // there is news for nimbus
	blocks  atomic.Uint64
	bytes   atomic.Int64

	mu                          sync.Mutex
	tasks, ahead, taken, stored int
	err                         error // the first
}

// errExportLost occurs when a process is ordered to export before its tasks run. An earlier one may have begun, and a second
// beginning would spoil the store.
var errExportLost = fmt.Errorf("a task %w", executor.ErrNotRunning)

// followExport begins, cuts or ends the export as an assignment asks. It belongs to the loop.
func (w *worker) followExport(order *cluster.Export) {
	x := w.export.Load()
	if x != nil && (order == nil || order.ID != x.id) {
		x.end()
		x = nil
	}
	if x == nil && order != nil {
		x = w.beginExport(order)
	}
	if w.export.Store(x); x != nil && order.Cut {
		x.cutNow()
	}
}

func (w *worker) beginExport(order *cluster.Export) *export {
	id := order.ID
	x := &export{id: id, end: func() {}, cut: make(chan struct{}), changed: env{w}.Heartbeat, tasks: len(w.members), err: errExportLost}
	x.cutNow = sync.OnceFunc(func() { close(x.cut) })
	if x.tasks == 0 {
		return x
	}
	var store *natsstore.Store
	if store, x.err = w.openStore(id); x.err != nil {
		return x
	}
	var ctx context.Context
	ctx, x.end = context.WithCancel(w.starting)
	for _, m := range w.members {
		w.group.Go(func() { x.write(ctx, m.Executor, store, order.NoSamples) })
	}
	return x
}

func (w *worker) openStore(id string) (*natsstore.Store, error) {
	return natsstore.Open(w.network.Control(), natsstore.Name{Prefix: string(w.subjects), Topology: w.launch.Slot.Instance.Name(), ID: id})
}

// write has one task write its part.
func (x *export) write(ctx context.Context, e *executor.Executor, store *natsstore.Store, noSamples bool) {
	to := &countedStore{Store: store, of: x}
	err := e.Export(ctx, executor.Export{
		ID: x.id, Store: to, MaxBlock: store.MaxBlock(), Cut: x.cut, NoSamples: noSamples,
		OnAhead: func() { to.revises.Store(true); x.count(&x.ahead) },
		OnTaken: func() { x.count(&x.taken) },
	})
	if err == nil {
		x.count(&x.stored)
		return
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.err == nil && ctx.Err() == nil {
		x.err = err
		x.changed()
	}
}

// count notes that one more task has come so far.
func (x *export) count(n *int) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if *n++; *n == x.tasks {
		x.changed()
	}
}

// status returns how the export stands; nil if it is nil.
func (x *export) status() *cluster.ExportStatus {
	if x == nil {
		return nil
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	s := &cluster.ExportStatus{ID: x.id, Blocks: x.blocks.Load(), Bytes: x.bytes.Load()}
	if x.err != nil {
		s.Error = status.MarkedLine(x.err)
		s.Broken = errors.Is(x.err, executor.ErrNotRunning) || errors.Is(x.err, task.ErrMoving) || errors.Is(x.err, natsstore.ErrGone)
		s.Full = errors.Is(x.err, natsstore.ErrFull)
		return s
	}
	s.Ahead, s.Taken, s.Stored = x.ahead == x.tasks, x.taken == x.tasks, x.stored == x.tasks
	return s
}

// A countedStore counts the blocks of one task. Revisions are no progress: they would hide that another task hangs.
type countedStore struct {
	savepoint.Store
	of      *export
	revises atomic.Bool
}

// Put implements savepoint.Store.
func (s *countedStore) Put(ctx context.Context, block []byte) error {
	err := s.Store.Put(ctx, block)
	if routine.Ready(s.of.cut) {
		s.revises.Store(false)
	}
	if err == nil && !s.revises.Load() {
		s.of.blocks.Add(1)
		s.of.bytes.Add(int64(len(block)))
	}
	return err
}

// stepsTimeout is shorter than nimbus's patience, so that the answer can name the task that is in the way.
const stepsTimeout = 1500 * time.Millisecond

// onSteps answers with the steps of all tasks.
func (w *worker) onSteps() (any, error) {
	w.mu.Lock()
	members := slices.Collect(maps.Values(w.members))
	w.mu.Unlock()
	if len(members) < len(*w.local.Load()) {
		return nil, cluster.CodeUnavailable.Errorf("the tasks of worker %s have yet to begin", w.launch.Slot)
	}
	ctx, cancel := context.WithTimeout(context.Background(), stepsTimeout)
	defer cancel()
	var all savepoint.Manifest
	for _, member := range members {
		its, err := member.Describe(ctx)
		switch {
		case err == nil:
			all.Add(its)
		case ctx.Err() != nil:
			return nil, cluster.CodeUnavailable.Errorf("task %v is busy, and does not describe its state", member.alias)
		case errors.Is(err, executor.ErrNotRunning):
			return nil, cluster.CodeUnavailable.Errorf("%s", status.OneLine(err))
		default:
			return nil, cluster.CodeConflict.Errorf("%s", status.OneLine(err))
		}
	}
	return all, nil
}
