package nimbus

import (
	"context"
	"errors"
	"fmt"

	"github.com/nats-io/nats.go/jetstream"
	"go.uber.org/zap"

	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/cluster/nimbus/core"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/savepoint/natsstore"
)

// makePoint is makeStore for a restore point. It takes no share of the free room, which a log that
// is made meanwhile would lack for good.
func (t *term) makePoint(ctx context.Context, s core.Store, of cluster.Instance) error {
	ctx, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()
	outgrown, err := inLoop(ctx, t, func() int64 { return t.Outgrown(s.Topology) })
	if err != nil {
		return err
	}
	replicas, err := t.replicas(ctx)
	if err != nil {
		return err
	}
	need := natsstore.Need{Log: string(of), Outgrown: outgrown}
	o := natsstore.Options{Replicas: replicas, Metadata: map[string]string{logOwnerKey: string(t.subjects)}}
	_, room, err := natsstore.CreateSpare(ctx, t.nc, t.nameOf(s), need, o)
	switch {
	case err == nil:
		t.enqueueWait(ctx, func(context.Context) { t.PointHasRoom(s, room) })
	case errors.Is(err, jetstream.ErrStreamNameAlreadyInUse): // an earlier leader has made it
		return nil
	case natscluster.NoRoom(err):
		return fmt.Errorf("%w: raise the servers' max_file_store, or give the program --restore-point-every 0", natsstore.ErrFull)
	}
	return err
}

// pointSlack is the room that a restore point keeps beyond its blocks, for some that come twice.
const pointSlack = 1 << 20

// shrinkPoints gives back the room that the restore points among some stores do not use.
func (t *term) shrinkPoints(ctx context.Context, all []natsstore.Info) {
	for _, s := range all {
		if s.Room <= s.Bytes+2*pointSlack {
			continue
		}
		if is, _ := inLoop(ctx, t, func() bool { return t.IsPoint(core.Store{Topology: s.Topology, ID: s.ID}) }); !is {
			continue
		}
		store, err := natsstore.Open(t.nc, s.Name)
		if err == nil {
			err = store.Shrink(ctx, pointSlack)
		}
		if err != nil && ctx.Err() == nil && !errors.Is(err, jetstream.ErrStreamNotFound) {
			t.log.Warn("a restore point reserves more room than it needs, will try again", zap.String("savepoint", s.ID), zap.Error(err))
		}
	}
}

// prunePoints checks the restore points of the topologies that have several of some stores.
func (t *term) prunePoints(ctx context.Context, all []natsstore.Info) {
	stores := map[string]int{}
	for _, s := range all {
		if stores[s.Topology]++; stores[s.Topology] != 2 {
			continue
		}
		r, _ := inLoop(ctx, t, func() *cluster.Record { return t.Record(s.Topology) })
		if err := t.checkPoints(ctx, r, false); err != nil && ctx.Err() == nil {
			t.log.Warn("earlier restore points stay, will try again", zap.String("topology", s.Topology), zap.Error(err))
		}
	}
}

// checkPoints tells the loop which restore points of a record, which may be nil, are natsstore.Needless.
func (t *term) checkPoints(ctx context.Context, r *cluster.Record, restore bool) error {
	if r == nil || r.Point == nil {
		return nil
	}
	var all []savepoint.Point
	for _, p := range r.Point.All() {
		all = append(all, p.Point)
	}
	limited, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()
	lag := natslog.SyncLag(natslog.Durability(r.Durability), t.cfg.SyncInterval)
	ids, err := natsstore.Needless(limited, t.nc, t.nameOf(core.Store{Topology: r.Spec.Name}), all, lag, restore)
	t.enqueueWait(ctx, func(context.Context) { t.PointsNeedless(r, ids) })
	return err
}
