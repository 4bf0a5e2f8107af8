package local

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/savepoint"
)

// checkSchedule refuses a schedule that could never write a file.
func (r *run) checkSchedule() error {
	s := r.opt.Schedule
	if s == nil {
		return nil
	}
	if s.Dir == "" || s.Check() != nil {
		return fmt.Errorf("askback: WithSavepointEvery(%q, %v, %d): want a directory, an interval above 0, and 0 or more files", s.Dir, s.Every, s.Keep)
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
	s := *r.opt.Schedule
	s.Name = r.plan.Name
	s.Take = func(ctx context.Context, to savepoint.File) error {
		_, err := r.save(ctx, to)
		return err
	}
	failed := func(err error) { r.tell(slog.LevelWarn, Event{Kind: NotSaved, Source: "state", Err: err}) }
	s.Report = func(t savepoint.Turn) error {
		switch {
		case errors.Is(t.Err, errEnding):
		case t.Err != nil:
			failed(fmt.Errorf("%w; the next try is at %s", t.Err, t.Next.Format(time.TimeOnly)))
		default:
			r.tell(slog.LevelInfo, Event{Kind: Saved, Source: "state", Err: errors.New(string(t.File))})
		}
		if t.Stuck != nil {
			r.onNotice(slog.LevelWarn, "state", "older savepoints stay: "+t.Stuck.Error())
		}
		return nil
	}
	if retry.Sleep(ctx, time.Until(s.Due())) != nil {
		return
	}
	if err := s.Run(ctx); err != nil {
		failed(err)
	}
}
