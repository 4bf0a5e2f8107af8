package local

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/savepoint"
)

// backups is what a run knows of the files of its schedule.
type backups struct {
	history string                    // see savepoint.Manifest
	last    atomic.Pointer[time.Time] // when the newest was taken, or else a moment before; nil: there is no schedule
}

func (r *run) schedule() *savepoint.Schedule {
	s := *r.opt.Schedule
	s.Name = r.plan.Name
	return &s
}

// nameHistory finds the history of the log, or begins one.
func (r *run) nameHistory(ctx context.Context) error {
	b, life := &r.backups, r.log.Life()
	if r.opt.Schedule == nil && life.History == "" {
		return nil
	}
	logged, err := r.log.Tasks(ctx)
	if err != nil {
		return err
	}
	begun := len(logged) > 0 || life.Instance != "" || life.Damage != ""
	if b.history = life.History; !begun || b.history == "" {
		b.history = savepoint.NewHistory(newID(), time.Now())
	}
	if r.opt.Schedule != nil {
		// The place may be down, and no file of a history is older than its beginning. The start of
		// the process would not do: a job that restarts often would seem to have fresh backups.
		began := savepoint.BeginningOf(b.history)
		if began.IsZero() || began.After(time.Now()) {
			began = time.Unix(0, 0)
		}
		b.last.Store(&began)
	}
	if !r.shared() {
		if err := r.log.Note(ctx, func(life *natslog.Life) { life.History = b.history }); err != nil {
			r.onNotice(slog.LevelWarn, "state", "later runs will not remove the backups of this one: "+err.Error())
		}
	}
	return nil
}

// backup returns the figures of the schedule.
func (r *run) backup() (b cluster.Backup) {
	if s := r.opt.Schedule; s != nil {
		b.Every = s.Every
	}
	if at := r.backups.last.Load(); at != nil {
		b.At = *at
	}
	return b
}

// checkSchedule refuses a schedule that could never write a file.
func (r *run) checkSchedule() error {
	s := r.opt.Schedule
	if s == nil {
		return nil
	}
	if s.Dir == "" || s.Check() != nil {
		return fmt.Errorf("askback: WithSavepointEvery(%q, %v, %d): want a directory, an interval above 0, and 0 or more files", savepoint.File(s.Dir), s.Every, s.Keep)
	}
	if err := r.canSave(); err != nil {
		return fmt.Errorf("askback: WithSavepointEvery: %w", err)
	}
	return s.MakeDir()
}

// backUp runs the schedule until ctx ends.
func (r *run) backUp(ctx context.Context) {
	if r.opt.Schedule == nil {
		return
	}
	s := r.schedule()
	s.Take = func(ctx context.Context, to savepoint.File) error {
		_, err := live{run: r, routine: true}.save(ctx, to)
		return err
	}
	failed := func(err error) { r.tell(slog.LevelWarn, Event{Kind: NotSaved, Source: "state", Err: err}) }
	s.Report = func(t savepoint.Turn) error {
		switch {
		case errors.Is(t.Err, errEnding):
		case t.Err != nil:
			failed(fmt.Errorf("%w; the next try is at %s", t.Err, t.Next.Format(time.TimeOnly)))
		default:
			r.backups.last.Store(new(s.TakenAt(t.File)))
			r.tell(slog.LevelInfo, Event{Kind: Saved, Source: "state", Err: errors.New(string(t.File))})
		}
		if t.Others != nil {
			r.onNotice(slog.LevelInfo, "state", savepoint.OthersText(t.Others))
		}
		if t.Stuck != nil {
			r.onNotice(slog.LevelWarn, "state", "older savepoints stay: "+t.Stuck.Error())
		}
		return nil
	}
	last, own := s.Last(ctx, r.backups.history)
	if !own.IsZero() {
		r.backups.last.Store(&own)
	} else if !last.IsZero() && last.Before(r.backup().At) { // a job that has resumed has only that one
		r.backups.last.Store(new(last))
	}
	// A lost log must not go back to a backup of an earlier history, or to one that may not fit this program.
	last = own
	if last.Before(r.log.Life().Moved) {
		last = time.Time{}
	}
	if retry.Sleep(ctx, time.Until(last.Add(s.Every))) != nil {
		return
	}
	if err := s.Run(ctx); err != nil {
		failed(err)
	}
}
