package executor

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/task"
)

// A logger appends to the task log on a goroutine of its own, so that the task never waits for it.
type logger struct {
	writer   *task.LogWriter
	log      *checkpoint.Writer         // that of writer
	inbox    *inbox                     // for its answers
	writes   chan func(*task.LogWriter) // each hands a record, a snapshot or a file to writer
	refusal  *refusal                   // why the log takes nothing
	end      func(error)                // ends the incarnation's calls when the log has failed for good
	appended func(took time.Duration)   // is called for each record of determinants that is durable
	stored   atomic.Uint64              // the position of its last snapshot
}

// There is room for one write of each kind: a core gives no more before it has an answer. After a
// loss of the log it does, and may wait until the logger has dropped the old ones.
func newLogger(w *checkpoint.Writer, inbox *inbox, refusal *refusal, end func(error), appended func(time.Duration)) *logger {
	return &logger{
		writer: task.NewLogWriter(w), log: w, inbox: inbox, refusal: refusal, end: end, appended: appended,
		writes: make(chan func(*task.LogWriter), 3),
	}
}

// Files are purged with snapshots, and only some minutes after their last use. So a task that has
// stopped taking snapshots, as after a bulk load, purges by the clock for a while.
const (
	tidyAfter = 30 * time.Second
	tidyTimes = 30
)

// run serves until ctx ends, or until the log fails for good.
func (l *logger) run(ctx context.Context) {
	w := l.writer
	defer w.Close()
	tidy := time.NewTimer(tidyAfter)
	defer tidy.Stop()
	for tidied := 0; ; {
		if !w.Busy() {
			select {
			case <-tidy.C:
				if tidied++; l.log.HasFiles() && tidied <= tidyTimes {
					_ = l.log.PurgeAll(ctx) // the next write finds what is wrong with the log
					tidy.Reset(tidyAfter)
				}
				continue
			case write := <-l.writes:
				write(w)
			case <-ctx.Done():
				return
			}
		}
		began := time.Now()
		a, err := l.retry(ctx)
		if a.Kind == task.RecordAppended {
			l.appended(time.Since(began))
		}
		if a.Kind == task.SnapshotStored {
			l.stored.Store(uint64(l.log.Last()))
		}
		if a.Kind == task.SnapshotStored && l.log.HasFiles() {
			tidied = 0
			tidy.Reset(tidyAfter)
		}
		switch {
		case ctx.Err() != nil:
			return
		case err != nil:
			l.end(err) // a blocked operator must not keep a superseded incarnation running
			l.inbox.post(func(*task.Core) error { return err })
			return
		case a.Kind != task.NoAnswer:
			l.inbox.post(func(c *task.Core) error {
				c.Answered(a)
				return nil
			})
		}
	}
}

// retry repeats a step that fails because the log is full, with growing pauses, until there is room again. Meanwhile the
// task continues until its bounds stop it, and its Info has the reason.
func (l *logger) retry(ctx context.Context) (a task.Answer, err error) {
	err = retry.Do(ctx, retry.Policy{
		Min: 50 * time.Millisecond, Max: 2 * time.Second,
		Again:  func(err error) bool { return errors.Is(err, checkpoint.ErrFull) },
		Failed: l.refusal.set,
	}, func() error {
		// A record goes between the chunks of a snapshot, and both between those of a file.
		for len(l.writes) > 0 {
			(<-l.writes)(l.writer)
		}
		a, err = l.writer.Step(ctx)
		return err
	})
	overtook := (a.Kind == task.RecordAppended || a.Kind == task.SnapshotStored) && l.writer.Busy() // a larger write, which may still not fit
	if !errors.Is(err, checkpoint.ErrFull) && !overtook {
		l.refusal.clear()
	}
	return a, err
}
