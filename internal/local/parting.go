package local

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/executor"
	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/internal/savepoint/natsstore"
	"github.com/askback/askback/internal/status"
)

// A drained run leaves a parting savepoint in a store beside its log, since only its own program can read its snapshots.
// The log's Life names every store, and says which ones are needed.

// keeps reports whether the run has a log that outlives it.
func (r *run) keeps() bool { return r.log != nil && r.opt.Keeps() }

// part writes the parting savepoint of a topology that is drained, and returns the stop to note.
func (r *run) part(ctx context.Context) natslog.Stop {
	stop := natslog.Stop{Drained: true, Complete: !r.drained}
	if !r.keeps() || stop.Complete {
		return stop
	}
	var err error
	if stop.Parting, err = r.writeParting(ctx); err != nil {
		stop.Parting, stop.Failed = "", status.OneLine(err)
		r.tellUnsaved(fmt.Errorf("%w; the stop is clean, and a program with the same plan goes on; "+
			"for one with another plan remove the cause, and run this one with --drain first", err))
	}
	return stop
}

// writeParting returns the ID of a new store with the state of all tasks.
func (r *run) writeParting(ctx context.Context) (id string, err error) {
	err = retry.Do(ctx, attempts, func() (err error) {
		r.tidy(ctx)
		var store *natsstore.Store
		if id, store, err = r.makeStore(ctx); err != nil {
			return err
		}
		return r.export(ctx, executor.Export{ID: id, Store: store, MaxBlock: store.MaxBlock()}, lifecycle.Saving{})
	})
	if err != nil {
		return "", cmp.Or(context.Cause(ctx), err)
	}
	return id, nil
}

func (r *run) tellUnsaved(err error) {
	r.tell(slog.LevelWarn, Event{Kind: NotSaved, Source: "state", Err: Classify(err, lifecycle.ErrUnsaved)})
}

// rest notes how the run has stopped. Its tasks have ended.
func (r *run) rest(ctx context.Context, stop natslog.Stop) {
	if !r.keeps() {
		return
	}
	if r.log.Life().Start != nil && r.all(hasSnapshot) && (stop.Drained || !r.life.Flush()) {
		if synced, _ := r.sync(); synced {
			r.forgetStart(ctx)
		}
	}
	if err := r.log.NoteStop(ctx, stop); err != nil && !stop.Complete {
		r.tellUnsaved(fmt.Errorf("%w; the stop is clean; before a program with another plan run this one with --drain", err))
	}
	if r.keepParting(ctx, stop, r.ended) || stop.Failed != "" || r.start != nil {
		r.tidy(ctx)
	}
}

// fail is rest for a run that has ended with an error. If a task has refused to begin, the log stays
// drained. Otherwise --write-again cannot be applied to it, which a sink that names the flag cannot know.
func (r *run) fail(ctx context.Context, err error) error {
	switch {
	case !r.keeps() || !r.failed.Load() || errors.Is(err, checkpoint.ErrFenced):
	case (r.intact || r.life.Trial() != 0 && r.stopped.Parting != "" && !r.opt.Park) && r.stuck == nil:
		if unnoted := r.log.NoteStop(ctx, r.stopped); unnoted != nil {
			return fmt.Errorf("%w\ncannot note that the log is still drained: %v", err, unnoted)
		}
	case r.life.Phase() != lifecycle.Starting && failure.CauseOf(err) == failure.OutputDiffers:
		return failure.WithRemedy(err, "this log is not drained, so "+againElsewhere)
	}
	return err
}

const againElsewhere = "give " + WriteAgain + " together with --from SAVEPOINT and a new --dir (with --server, another name for the topology)"

// noteStop takes back some of the note of the last stop. If that fails, the position in the note tells that it is void.
func (r *run) noteStop(ctx context.Context, stop natslog.Stop) {
	if err := r.log.Note(ctx, func(life *natslog.Life) { life.Stop = stop }); err != nil && ctx.Err() == nil {
		r.opt.Log.Warn("cannot note in the log that it goes on", "error", err)
	}
}

func hasSnapshot(i *executor.Info) bool { return i.HasSnapshot }

// settle deletes what the tasks have begun from, once each has a snapshot that a power cut leaves.
func (r *run) settle(ctx context.Context) {
	if !routine.Await(ctx, r.snapshotted) {
		return
	}
	for pause := (retry.Backoff{Min: attempts.Min, Max: attempts.Max}); pause.Wait(ctx) == nil; {
		epoch := r.log.Epoch()
		if synced, _ := r.sync(); synced || retry.Sleep(ctx, r.log.SyncLag()) == nil && r.log.Epoch() == epoch {
			r.points.noting.Lock()
			r.forgetStart(ctx)
			r.tidy(ctx)
			r.points.noting.Unlock()
			return
		}
	}
}

func (r *run) forgetStart(ctx context.Context) {
	if err := r.log.Note(ctx, func(life *natslog.Life) { life.Start = nil }); err != nil && ctx.Err() == nil {
		r.opt.Log.Warn("cannot note in the log that its savepoint is no longer needed", "error", err)
	}
}

func (r *run) storeName(id string) natsstore.Name {
	return natsstore.Name{Domain: r.opt.Domain, Prefix: r.opt.Prefix, Topology: r.plan.Name, ID: id}
}

// makeStore makes an empty store, which tidy deletes unless the log's Life comes to need it.
func (r *run) makeStore(ctx context.Context) (string, *natsstore.Store, error) {
	id := newID()
	if err := r.log.Note(ctx, func(life *natslog.Life) { life.Stores = append(life.Stores, id) }); err != nil {
		return "", nil, err
	}
	store, err := natsstore.Create(ctx, r.nats.Control(), r.storeName(id), natsstore.Options{Replicas: r.log.Replicas()})
	return id, store, err
}

// tidy deletes the stores, and the entries of other instances, that the log does not need. What stays goes at a later start.
func (r *run) tidy(ctx context.Context) {
	life := r.log.Life()
	unused := slices.DeleteFunc(life.Stores, func(id string) bool { return id == life.Stop.Parting || life.Start != nil && id == life.Start.Store })
	if r.scrub != nil {
		unused = without(unused, []string{r.scrub.store})
	}
	if life.Point != nil {
		unused = without(unused, []string{life.Point.ID})
		for _, p := range life.Before {
			unused = without(unused, []string{p.ID})
		}
	} else if len(unused) == 0 && life.Instance == "" {
		return // each other instance has had a store, or a restore point
	}
	var err error
	if life.Start == nil {
		err = r.log.PurgeOthers(ctx)
	}
	if err == nil {
		err = r.deleteStores(ctx, unused)
	}
	if err == nil {
		err = r.log.Note(ctx, func(life *natslog.Life) { life.Stores = without(life.Stores, unused) })
	}
	if err != nil && ctx.Err() == nil {
		r.opt.Log.Warn("cannot delete a savepoint that is no longer needed", "error", err)
	}
}

func (r *run) deleteStores(ctx context.Context, ids []string) (err error) {
	for _, id := range ids {
		err = errors.Join(err, natsstore.Delete(ctx, r.nats.Control(), r.storeName(id)))
	}
	return err
}
