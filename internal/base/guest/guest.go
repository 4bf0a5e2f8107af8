// Package guest tells the local runs of a process apart, and finds the logger that the program has given to each.
//
// A run comes in the context of its tasks, so it passes through a user's wrappers. No other library code may use
// the default logger; package internal/tests/house checks that.
package guest

import (
	"context"
	"log/slog"

	"github.com/askback/askback/internal/base/failure"
)

// A Run is one call of askback.Run or askback.Replay. The nil Run stands for an unknown one, or for a worker.
type Run struct {
	log *slog.Logger // nil: the program has given none
}

type key struct{}

// Enter returns the context for the tasks of a new run. The logger may be nil.
func Enter(ctx context.Context, log *slog.Logger) context.Context {
	return context.WithValue(ctx, key{}, &Run{log})
}

// Of returns the run of a call; nil if its context has none.
func Of(ctx context.Context) *Run {
	r, _ := ctx.Value(key{}).(*Run)
	return r
}

// Warn is Log for a warning.
func (r *Run) Warn(text string, attrs ...any) { r.Log(slog.LevelWarn, text, attrs...) }

// Log writes to the run's logger, or to the default logger if it has none.
func (r *Run) Log(level slog.Level, text string, attrs ...any) {
	failure.Redacting(r.logger()).Log(context.Background(), level, text, attrs...)
}

func (r *Run) logger() *slog.Logger {
	if r == nil || r.log == nil {
		return slog.Default()
	}
	return r.log
}
