package executor

import (
	"context"
	"errors"
	"time"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/keyed/changelog"
	"github.com/askback/askback/internal/task"
)

// A logger appends to the task log on a goroutine of its own, so that the task never waits for it.
type logger struct {
	writer    *task.LogWriter
	log       *checkpoint.Writer // that of writer
	inbox     *inbox             // for its answers
	records   chan record
	snapshots chan snapshot
	files     chan file
	refusal   *refusal                 // why the log takes nothing
	end       func(error)              // ends the incarnation's calls when the log has failed for good
	appended  func(took time.Duration) // is called for each record of determinants that is durable
}

// A record of determinants and a snapshot belong to an era; see task.LogWriter.
type record struct {
	era  int
	data []byte
}

type snapshot struct {
	era   int
	parts [][]byte
	full  bool
}

type file struct {
	era int
	changelog.Upload
}

// An answer reports the outcome of a write to the task's goroutine, or the loss of the log.
type answer struct {
	task.Answer
	err error // the log has failed for good
}

// The logger's channels have room for one each: a core gives no more before it has an answer. After a loss of the log it does, and
// may wait until the logger has dropped the old one.
func newLogger(w *checkpoint.Writer, inbox *inbox, refusal *refusal, end func(error), appended func(time.Duration)) *logger {
	return &logger{
		writer: task.NewLogWriter(w), log: w, inbox: inbox, refusal: refusal, end: end, appended: appended,
		records: make(chan record, 1), snapshots: make(chan snapshot, 1), files: make(chan file, 1),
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
			case r := <-l.records:
				w.Append(r.era, r.data)
			case s := <-l.snapshots:
				w.Store(s.era, s.parts, s.full)
			case f := <-l.files:
				w.StoreFile(f.era, f.Upload)
			case <-ctx.Done():
				return
			}
		}
		began := time.Now()
		a, err := l.retry(ctx)
		if a.Kind == task.RecordAppended {
			l.appended(time.Since(began))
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
			l.inbox.post(&answer{err: err})
			return
		case a.Kind != task.NoAnswer:
			l.inbox.post(&answer{Answer: a})
		}
	}
}

// take passes on what waits: a record goes between the chunks of a snapshot, and both between those of a file.
func (l *logger) take() {
	for {
		select {
		case r := <-l.records:
			l.writer.Append(r.era, r.data)
		case s := <-l.snapshots:
			l.writer.Store(s.era, s.parts, s.full)
		case f := <-l.files:
			l.writer.StoreFile(f.era, f.Upload)
		default:
			return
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
		l.take()
		a, err = l.writer.Step(ctx)
		return err
	})
	overtook := (a.Kind == task.RecordAppended || a.Kind == task.SnapshotStored) && l.writer.Busy() // a larger write, which may still not fit
	if !errors.Is(err, checkpoint.ErrFull) && !overtook {
		l.refusal.clear()
	}
	return a, err
}
