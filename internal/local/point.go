package local

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/executor"
	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/savepoint/natsstore"
)

// points is the part of a run that keeps a restore point: the newest savepoint that its stores have
// had. Only a newer one replaces it, so it outlasts starts that fail.
type points struct {
	noting sync.Mutex // settle changes the log's Life too

	taking bool
	tried  time.Time // when the last attempt of this run ended
	cost   time.Duration
	warned bool // since the last success

	outgrown int64 // see natsstore.Need
}

// pointLook is how often a run looks whether a restore point is due.
const pointLook = 10 * time.Second

var (
	errPutOff = errors.New("the restore point is put off")
	errNoRoom = errors.New("the task log may need the room that is left on the disk: make room there")
)

func (r *run) keepsPoints() bool { return r.keeps() && r.drains() && r.opt.PointEvery >= 0 }

// pointLooks returns the ticks for tendPoint; nil if the run keeps no restore point.
func (r *run) pointLooks() <-chan time.Time {
	if !r.keepsPoints() {
		return nil
	}
	return time.Tick(min(cmp.Or(r.opt.PointEvery/4, pointLook), pointLook))
}

// tendPoint takes a restore point if one is due. A request breaks that off, and is served.
func (r *run) tendPoint(ctx context.Context) {
	r.yieldRoom(ctx)
	if err := r.prunePoints(ctx, false); err != nil && ctx.Err() == nil {
		r.opt.Log.Warn("earlier restore points stay for now", "error", err)
	}
	p, tasks := &r.points, r.view().Reports
	last := *cmp.Or(r.log.Life().Point, &savepoint.Point{At: r.began})
	if !p.tried.IsZero() {
		last.At, last.Cost = p.tried, p.cost
	}
	pace := lifecycle.Pace{
		Every: r.opt.PointEvery.Milliseconds(), Work: last.Work,
		Age: time.Since(last.At).Abs().Milliseconds(), Cost: last.Cost.Milliseconds(),
	}
	if !pace.Due(r.life, tasks) {
		return
	}
	var q *request
	attempt, yield := context.WithCancelCause(ctx)
	defer yield(nil)
	unwatch := routine.Start(attempt, func(ctx context.Context) {
		select {
		case q = <-r.requests:
			yield(errPutOff)
		case <-ctx.Done():
		}
	})
	began := time.Now()
	err := r.takePoint(ctx, attempt, tasks.Work())
	unwatch()
	switch p.tried, p.cost = time.Now(), time.Since(began); {
	case err == nil:
		p.warned = false
		r.opt.Log.Debug("took a restore point", "took", p.cost)
	case attempt.Err() != nil || broken(err) || errors.Is(err, errPutOff):
		r.opt.Log.Info("no new restore point for now", "reason", err)
	default:
		r.warnPoint(err)
	}
	if q != nil {
		r.serve(ctx, q)
	}
}

func (r *run) warnPoint(err error) {
	if !r.points.warned {
		r.points.warned = true
		r.onNotice(slog.LevelWarn, "state", fmt.Sprintf("the job goes on without a recent restore point: %v; --restore-point-every 0 turns them off", err))
	}
}

// takePoint makes one attempt. Only the tasks' part ends with that context: a store whose making
// is broken off may appear after tidy.
func (r *run) takePoint(ctx, attempt context.Context, work uint64) error {
	r.points.noting.Lock()
	defer r.points.noting.Unlock()
	began, id, o := time.Now(), newID(), natsstore.Options{Replicas: r.log.Replicas()}
	if used, free, known := r.disk(); known {
		if o.MaxBytes = (free - used) / 2; o.MaxBytes <= 0 {
			return errNoRoom
		}
	}
	if err := r.log.Note(ctx, func(life *natslog.Life) { life.Stores = append(life.Stores, id) }); err != nil {
		return err
	}
	need := natsstore.Need{Log: r.plan.Name, Outgrown: r.points.outgrown}
	r.points.outgrown = 0
	store, room, err := natsstore.CreateSpare(ctx, r.nats.Control(), r.storeName(id), need, o)
	if err == nil {
		r.points.taking = true
		x := executor.Export{ID: id, Store: store, MaxBlock: store.MaxBlock()}
		err = r.export(attempt, x, lifecycle.Saving{Routine: true})
		r.points.taking = false
	}
	full, capped := errors.Is(err, natsstore.ErrFull), room == o.MaxBytes
	switch {
	case full && !capped:
		r.points.outgrown = room
		err = fmt.Errorf("%w: the state has outgrown its store, and the next one is larger", errPutOff)
	case full: // its remedy is that of a cluster
		err = errors.New("it needs more room than the task log can spare: give the store more room")
	}
	if err == nil {
		err = store.Shrink(ctx, 0)
	}
	if err == nil {
		if err := r.notePoint(ctx, &savepoint.Point{ID: id, At: time.Now(), Cost: time.Since(began), Work: work}); err != nil {
			return err // the log may name either store
		}
	}
	r.tidy(ctx)
	return err
}

// notePoint replaces the restore point. Its store is on the disk before the note, and that before
// tidy deletes the earlier one. If the server cannot be made to sync, that stays: see prunePoints.
func (r *run) notePoint(ctx context.Context, p *savepoint.Point) error {
	synced, err := r.sync()
	if err == nil {
		err = r.log.Note(ctx, func(life *natslog.Life) {
			if synced || p == nil || life.Point == nil {
				life.Before = nil
			} else {
				life.Before = savepoint.Before(*life.Point, life.Before)
			}
			life.Point = p
		})
	}
	if err == nil {
		_, err = r.sync()
	}
	return err
}

// prunePoints gives up the restore points that are natsstore.Needless.
func (r *run) prunePoints(ctx context.Context, restore bool) error {
	r.points.noting.Lock()
	defer r.points.noting.Unlock()
	life := r.log.Life()
	if life.Point == nil {
		return nil
	}
	all := append([]savepoint.Point{*life.Point}, life.Before...)
	ids, err := natsstore.Needless(ctx, r.nats.Control(), r.storeName(""), all, r.log.SyncLag(), restore)
	if len(ids) == 0 {
		return err
	}
	all = slices.DeleteFunc(all, func(p savepoint.Point) bool { return slices.Contains(ids, p.ID) })
	if err = r.log.Note(ctx, func(life *natslog.Life) { life.Point, life.Before = &all[0], all[1:] }); err == nil && !restore {
		r.tidy(ctx)
	}
	return err
}

// keepParting makes the savepoint of a stop the restore point. It reports whether that has changed.
func (r *run) keepParting(ctx context.Context, stop natslog.Stop, at time.Time) bool {
	was := r.log.Life().Point
	p := was
	switch {
	case stop.Complete || r.opt.PointEvery < 0:
		p = nil
	case stop.Parting != "" && (was == nil || was.ID != stop.Parting):
		p = &savepoint.Point{ID: stop.Parting, At: at}
	}
	if p == was {
		return false
	}
	err := r.notePoint(ctx, p)
	if err != nil {
		r.opt.Log.Warn("cannot note the restore point in the log", "error", err)
	}
	return err == nil
}

// disk returns the bytes of the embedded server's store, and those that are free beside it.
func (r *run) disk() (used, free int64, known bool) {
	used, limit := r.room.used.Load(), r.room.limit.Load()
	return used, limit - used, limit > 0
}

// yieldRoom gives the restore point up before the task log lacks its room.
func (r *run) yieldRoom(ctx context.Context) {
	p := r.log.Life().Point
	if used, free, known := r.disk(); !known || free >= used/4 || p == nil || p.ID == "" {
		return
	}
	r.points.noting.Lock()
	defer r.points.noting.Unlock()
	if r.notePoint(ctx, nil) == nil {
		r.tidy(ctx)
		r.points.warned = false
		r.warnPoint(fmt.Errorf("the last one is deleted, since %w", errNoRoom))
	}
}
