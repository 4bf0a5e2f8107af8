// Package guest tells the local runs of a process apart, and finds the logger that the program has given to each.
//
// A run comes in the context of its tasks, so it passes through a user's wrappers. No other library code may use
// the default logger; package internal/tests/house checks that.
package guest

import (
	"context"
	"log/slog"
	"slices"
	"sync"

	"github.com/askback/askback/internal/base/failure"
)

// A Run is one call of askback.Run or askback.Replay. The nil Run stands for an unknown one, or for a worker.
type Run struct {
	log *slog.Logger // nil: the program has given none
}

// present has the runs that have entered and not left.
var present struct {
	sync.Mutex
	runs []*Run
}

type key struct{}

// Enter returns the context for the tasks of a run, and the function that ends its stay. The logger may be nil.
func Enter(ctx context.Context, log *slog.Logger) (_ context.Context, leave func()) {
	r := &Run{log}
	present.Lock()
	defer present.Unlock()
	present.runs = append(present.runs, r)
	return context.WithValue(ctx, key{}, r), func() {
		present.Lock()
		defer present.Unlock()
		present.runs = slices.DeleteFunc(present.runs, func(other *Run) bool { return other == r })
	}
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

// WarnAll warns all runs of something that belongs to no single one, such as the time zones of the process.
func WarnAll(text string, attrs ...any) {
	for _, log := range loggers() {
		log.Warn(text, attrs...)
	}
}

// loggers returns those of all runs, each once. Without a run it returns the default logger.
func loggers() []*slog.Logger {
	present.Lock()
	defer present.Unlock()
	if len(present.runs) == 0 {
		return []*slog.Logger{slog.Default()}
	}
	var all []*slog.Logger
	for _, r := range present.runs {
		if !slices.Contains(all, r.logger()) {
			all = append(all, r.logger())
		}
	}
	return all
}
