package local

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/executor"
	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/task"
)

// A scrub leaves in the directory only the state that the job has now:
//
//  1. The job stops at a savepoint without samples, and its tasks end. If that fails, it goes on as it was.
//  2. One update of the label makes an empty log the job's, which begins from that savepoint. A move that is
//     killed right after its probation leaves the same, so a kill needs no rule of its own.
//  3. The whole stream is emptied, since only that makes the server remove all of its files. The other savepoints and
//     the tasks' directories go too.
//  4. Run makes another attempt, whose tasks load the savepoint.

// A scrub is one that has made its first step.
type scrub struct {
	store    string // the ID of the savepoint's
	manifest *savepoint.Manifest
	answer   func(error)
}

// askToScrub hands a scrub to the coordinator. Answer is called once, perhaps after the attempt has ended.
func (r *run) askToScrub(answer func(error)) {
	if err := r.ask(&request{ctx: context.Background(), scrub: answer}); err != nil {
		answer(err)
	}
}

// stopToScrub makes the first step. After it the coordinator takes no more requests.
func (r *run) stopToScrub(ctx context.Context, answer func(error)) {
	r.points.noting.Lock()
	defer r.points.noting.Unlock()
	s := &scrub{answer: answer}
	err := retry.Do(ctx, attempts, func() error { return r.saveToScrub(ctx, s) })
	if err == nil {
		r.scrub = s
		return
	}
	r.enter(r.life.WithStopped(false).Abandon("", false).Next)
	r.tidy(ctx)
	answer(fmt.Errorf("topology %q is not scrubbed: %w", r.plan.Name, err))
}

// saveToScrub makes one attempt at the savepoint, and makes sure that this program can begin from it.
func (r *run) saveToScrub(ctx context.Context, s *scrub) error {
	if r.server == nil || r.life.Outdated() {
		return errors.New("its log is on another server, or has an earlier format: stop it, and start it with --dir")
	}
	id, store, err := r.makeStore(ctx)
	if err != nil {
		return err
	}
	x := executor.Export{ID: id, Store: store, MaxBlock: store.MaxBlock(), NoSamples: true}
	if err := r.export(ctx, x, lifecycle.Saving{Stop: true}); err != nil {
		return err
	}
	ends := savepoint.Reader{Steps: []string{}}
	if err := ends.Read(ctx, store.Written()); err != nil {
		return err
	}
	s.store, s.manifest = id, &ends.Manifest
	if parked := r.life.Parked(); parked != "" || len(s.manifest.Flights) > 0 {
		return errors.New("tuples wait for a step in trouble: ask again when all its tasks are healthy")
	}
	finished := func(step savepoint.Step) bool { return step.Finished && step.Role == "" }
	if i := slices.IndexFunc(s.manifest.Steps, finished); i >= 0 {
		return fmt.Errorf("the input of step %q has ended, so its state cannot move: stop the job, "+
			"start it with %s %[1]s, and ask again", s.manifest.Steps[i].Name, DropState)
	}
	return task.Compare(r.plan, s.manifest, savepoint.Choices{}).Err()
}

// empty makes the second and the third step. The tasks have ended.
func (r *run) empty(ctx context.Context) error {
	if len(r.stuck) > 0 {
		return errors.New("a task has not returned from a call of its operator")
	}
	life := r.lifeAfterMove(r.log.Life(), r.scrub.store, r.scrub.manifest, savepoint.Choices{})
	next, err := r.log.Successor(ctx, life)
	if err != nil {
		return err
	}
	if err := r.succeed(ctx, next); err != nil {
		return err
	}
	if err := next.Empty(ctx); err != nil {
		return err
	}
	others := without(life.Stores, []string{r.scrub.store})
	if err := r.deleteStores(ctx, others); err != nil {
		return err
	}
	err = next.Note(ctx, func(life *natslog.Life) { life.Stores = without(life.Stores, others) })
	return errors.Join(err, os.RemoveAll(r.stateDir()))
}

// succeed makes a successor the job's log. Its savepoint is on the disk before that, and its label afterwards.
func (r *run) succeed(ctx context.Context, next *natslog.Log) error {
	if _, err := r.sync(); err != nil {
		return err
	}
	if err := r.insist(ctx, func() error { return next.Succeed(ctx) }); err != nil {
		return err
	}
	_, err := r.sync()
	return err
}

// endScrub ends an attempt whose tasks have stopped for a scrub, or have failed meanwhile. It answers after the server
// has ended, which removes files in the background until then.
func (r *run) endScrub(ctx context.Context, failed error) error {
	err := failed
	if failed == nil {
		err = r.empty(ctx)
	}
	closed := r.close()
	if err = errors.Join(err, closed); err != nil {
		err = fmt.Errorf("topology %q is not scrubbed, and has lost nothing: %w; ask again", r.plan.Name, err)
	}
	r.scrub.answer(err)
	return errors.Join(failed, closed)
}
