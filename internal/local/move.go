package local

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/terminal"
	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/savepoint/natsstore"
	"github.com/askback/askback/internal/task"
	"github.com/askback/askback/msgid"
)

// A move gives the state of a savepoint to the tasks of a new log. They begin on probation, and the
// earlier log stays the topology's until one update of its label: see natslog.Life.

// refused returns the error of state that this program cannot take.
func (r *run) refused(which string, err error, spent []string) error {
	if again := r.leftOver(spent); again != "" {
		err = fmt.Errorf("%w\n%s", err, again)
	}
	return fmt.Errorf("topology %q cannot go on with the state %s, and nothing has changed:\n%w", r.plan.Name, which, err)
}

// startOf returns what the tasks of a log begin from while they have no snapshot; nil: nothing.
func (r *run) startOf(life natslog.Life) (*savepoint.Start, error) {
	if life.Start == nil {
		return nil, nil
	}
	blocks, err := r.blocksOf(life, life.Start.Store)
	if err != nil {
		return nil, err
	}
	return &savepoint.Start{Blocks: blocks, Choices: life.Start.Choices, Incarnation: life.Start.Incarnation}, nil
}

// skips returns the tuples that tasks skip. Each import of a savepoint must skip the same, with or without the flag.
func (r *run) skips() []string {
	if r.log == nil || r.log.Life().Start == nil {
		return r.opt.Skips
	}
	return slices.Concat(r.opt.Skips, r.log.Life().Start.Skips)
}

// blocksOf returns those of a complete store; for "", those of the job's start.
func (r *run) blocksOf(life natslog.Life, id string) (savepoint.Blocks, error) {
	if id == "" {
		return savepoint.Empty(cmp.Or(life.Job, r.plan.Name)), nil
	}
	store, err := natsstore.Open(r.nats.Control(), r.storeName(id))
	if err != nil {
		return nil, err
	}
	return store.Written(), nil
}

// checkFile checks the file of WithSavepoint, before anything is made.
func (r *run) checkFile(ctx context.Context) (err error) {
	if r.opt.From == "" {
		return nil
	}
	if !r.drains() {
		return fmt.Errorf("askback: the strategy %v takes no snapshots of bolts, so it cannot begin from a savepoint: take another one", r.strategy)
	}
	r.file, err = r.opt.From.Check(ctx)
	return err
}

// moveFromFile copies the file into a store, so that the run no longer depends on it. The new
// log has From and Spent of life. The sinks in again may write again, which spends no choice.
func (r *run) moveFromFile(ctx context.Context, life natslog.Life, again []string) error {
	choices, err := r.unspent(life.Spent)
	if err != nil {
		return err
	}
	choices.Again = slices.Compact(slices.Sorted(slices.Values(append(choices.Again, again...))))
	changes := task.Compare(r.plan, r.file, choices)
	if err := changes.Err(); err != nil {
		return Classify(r.refused("of savepoint "+string(r.opt.From), err, life.Spent), ErrOtherPlan)
	}
	r.tidy(ctx)
	id, store, err := r.makeStore(ctx)
	if err != nil {
		return err
	}
	copied, err := savepoint.Copy(ctx, savepoint.Resized(r.opt.From, store.MaxBlock()), store.Put)
	if err == nil && copied.ID != r.file.ID {
		err = errors.New("it was replaced meanwhile")
	}
	if err != nil {
		return fmt.Errorf("load savepoint %s: %w", r.opt.From, err)
	}
	life.History, life.Stores = r.backups.history, r.log.Life().Stores
	what := fmt.Sprintf("savepoint %s of %s", r.opt.From, r.file.Created.UTC().Format(time.DateTime+" MST"))
	if choices.Restore {
		what += ": " + savepoint.Repeats
	}
	return r.beginMove(ctx, life, id, store.Written(), r.file, choices, changes, what)
}

// beginMove replaces r.log by its successor, whose tasks begin from a store.
func (r *run) beginMove(ctx context.Context, life natslog.Life, store string, blocks savepoint.Blocks, was *savepoint.Manifest,
	choices savepoint.Choices, changes savepoint.Changes, from string,
) error {
	r.tellLeftOver(life.Spent)
	life = r.lifeAfterMove(life, store, was, choices)
	next, err := r.log.Successor(ctx, life)
	if err != nil {
		return err
	}
	r.log, r.start = next, &savepoint.Start{Blocks: blocks, Choices: choices, Incarnation: was.Incarnation}
	r.changes, r.life = changes, lifecycle.StartFromSavepoint(life.Start.Flush)
	text := "from " + terminal.Line(from) + "\n" + strings.TrimSuffix(changes.String(), "\n")
	r.tell(slog.LevelInfo, Event{Kind: StateMoves, Source: "state", Err: errors.New(text)})
	return nil
}

// lifeAfterMove returns the Life of a new instance that begins from a store.
func (r *run) lifeAfterMove(
	life natslog.Life, store string, was *savepoint.Manifest, choices savepoint.Choices,
) natslog.Life {
	id := newID()
	life.Instance = r.plan.Name[:min(len(r.plan.Name), msgid.MaxName-1-len(id))] + "-" + id
	life.Job, life.Spent, life.Stop = cmp.Or(was.Job, was.Topology), r.spend(life.Spent), natslog.Stop{}
	if life.Point, life.Before = nil, nil; r.keepsPoints() {
		life.Point = &savepoint.Point{ID: store, At: was.Created, Began: choices}
	}
	life.Damage, life.Stuck, life.Lapsed, life.Moved = "", false, r.absent(life), time.Now()
	life.Start = &natslog.Start{Store: store, Choices: choices, Incarnation: was.Incarnation, Flush: len(was.Flights) > 0}
	life.Start.Skips, life.Cache = r.opt.Skips, r.isCache
	life.Restored = life.Restored || choices.Restore
	return life
}

// newID returns a name that no other store or instance has.
func newID() string { return strings.ToLower(rand.Text()[:12]) }

// commit passes the point of no return of a move.
func (r *run) commit(ctx context.Context) error {
	if r.opt.DryRun {
		return errDryRun
	}
	// The store is on the disk before the label that needs it, and that before any output.
	_, err := r.sync()
	if err = cmp.Or(context.Cause(ctx), err); err != nil {
		return r.notMoved(err)
	}
	if err = r.insist(ctx, func() error { return r.log.Succeed(context.WithoutCancel(ctx)) }); err == nil {
		_, err = r.sync()
	}
	if err != nil {
		return fmt.Errorf("note that the state of topology %q has moved: %w; no output was written, so start this program again", r.plan.Name, err)
	}
	r.moved = true
	return nil
}

func (r *run) notMoved(err error) error {
	if r.file != nil && r.stopped.Parting == "" {
		first := ""
		if errors.As(err, new(*bolt.TupleError)) {
			first = "repair the program, or give the step Drop or DeadLetters, and "
		} else if r.failed.Load() {
			first = "remove the cause, and "
		}
		return fmt.Errorf("%w\nno output was written: %sbegin from savepoint %s again", err, first, r.opt.From)
	}
	return fmt.Errorf("%w\nno output was written, and the state has not moved: the earlier program can go on, and so can a changed one", err)
}
