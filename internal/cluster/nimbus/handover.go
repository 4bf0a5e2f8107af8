package nimbus

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"go.uber.org/zap"

	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/cluster/nimbus/core"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/savepoint/natsstore"
	"github.com/askback/askback/internal/stored"
)

// listSteps answers with the steps of a topology, as its tasks describe them.
func (t *term) listSteps(ctx context.Context, _ sender, q *cluster.NameRequest, r reply) error {
	if err := t.Inspect(ctx, q.Name, ""); err != nil {
		return err
	}
	workers, err := t.Exporters(q.Name)
	if err != nil {
		return err
	}
	return t.runAsync(func() { r.send(t.gatherSteps(ctx, workers)) })
}

// gatherSteps asks all workers at once for their steps.
func (t *term) gatherSteps(ctx context.Context, workers []cluster.WorkerSlot) (*savepoint.Manifest, error) {
	parts, errs := make([]savepoint.Manifest, len(workers)), make([]error, len(workers))
	var asking sync.WaitGroup
	for i, slot := range workers {
		asking.Go(func() {
			parts[i], errs[i] = askWorker[savepoint.Manifest](ctx, t, slot, cluster.VerbSteps, struct{}{}, " does not describe its state")
		})
	}
	asking.Wait()
	all := new(savepoint.Manifest)
	for i, err := range errs {
		if err != nil {
			return nil, err
		}
		all.Add(&parts[i])
	}
	return all, nil
}

// prepareHandover makes the store of an attempt, and the log of its next instance.
func (t *term) prepareHandover(ctx context.Context, r *cluster.Record) {
	h := r.Handover
	s := core.Store{Topology: r.Spec.Name, ID: h.ID}
	var err error
	if h.Next != nil {
		if err = t.makeLog(ctx, h.Next.Instance, natslog.Durability(r.Durability), r.TaskLogSize); err != nil {
			err = fmt.Errorf("no task log can be made for the next instance: %w", err)
		}
	}
	if h.Is(cluster.ForPoint) {
		err = t.makePoint(ctx, s, r.Instance)
	} else if err == nil && h.Is(cluster.ForRestore) {
		err = t.checkPoints(ctx, r, true)
	} else if err == nil { // after the log, which keeps its share for good
		err = t.makeStore(ctx, s, r.Instance)
	}
	t.enqueueWait(ctx, func(context.Context) { t.Prepared(s, err) })
}

// makeStore makes a store with as many replicas as the bucket has, for the state that the log of an instance holds. Without a limit
// it could fill the servers, which then refuse the write that gives the attempt up.
func (t *term) makeStore(ctx context.Context, s core.Store, of cluster.Instance) error {
	ctx, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()
	replicas, err := t.replicas(ctx)
	if err != nil {
		return err
	}
	logRoom := natscluster.TaskLogShare.Most
	if log, err := t.js.Stream(ctx, natslog.StreamName(string(t.subjects), string(of))); err == nil && log.CachedInfo().Config.MaxBytes > 0 {
		logRoom = log.CachedInfo().Config.MaxBytes
	}
	room, err := natscluster.Reserve(ctx, t.js, t.subjects, replicas, natscluster.SavepointShare(logRoom))
	if err == nil {
		_, err = natsstore.Create(ctx, t.nc, t.nameOf(s), natsstore.Options{Replicas: replicas, MaxBytes: room, Metadata: map[string]string{logOwnerKey: string(t.subjects)}})
	}
	switch {
	case errors.Is(err, jetstream.ErrStreamNameAlreadyInUse): // an earlier leader has made it
		return nil
	case natscluster.NoRoom(err):
		err = cluster.ErrFull
	}
	return t.noRoom(ctx, room, err)
}

func (t *term) nameOf(s core.Store) natsstore.Name {
	return natsstore.Name{Prefix: string(t.subjects), Topology: s.Topology, ID: s.ID}
}

// sweepStores passes the cluster's stores to the loop.
func (t *term) sweepStores(ctx context.Context) error {
	all, err := natsstore.List(ctx, t.nc, t.nameOf(core.Store{}))
	t.enqueueWait(ctx, func(context.Context) {
		for _, s := range all {
			if s.Metadata[logOwnerKey] == string(t.subjects) {
				t.StoreFound(time.Now(), core.Store{Topology: s.Topology, ID: s.ID}, s.Written)
			}
		}
	})
	t.shrinkPoints(ctx, all)
	t.prunePoints(ctx, all)
	return err
}

// deleteStores deletes the stores that are not needed any more.
func (t *term) deleteStores(ctx context.Context) {
	spent, _ := inLoop(ctx, t, t.DeletableStores)
	for _, s := range spent {
		if err := natsstore.Delete(ctx, t.nc, t.nameOf(s)); err != nil && !errors.Is(err, stored.ErrNewer) {
			t.log.Warn("the store of a savepoint cannot be deleted, will try again", zap.String("savepoint", s.ID), zap.Error(err))
			return
		}
		t.enqueueWait(ctx, func(context.Context) { t.StoreDeleted(s) })
	}
}
