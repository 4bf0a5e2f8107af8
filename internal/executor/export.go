package executor

import (
	"context"
	"math"
	"sync/atomic"
	"time"

	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/task"
)

// An Export describes a task's part of a savepoint. Its functions may be nil, and must not block.
type Export struct {
	ID       string
	Store    savepoint.Store
	MaxBlock int // in bytes; 0: as package savepoint likes
	// NoSamples leaves out the samples of the steps' input, which may have keys that are deleted since.
	NoSamples bool

	// OnAhead is called once, when all is stored that can be while the task works. The task goes on
	// writing what changes.
	OnAhead func()
	// Cut is closed when the whole topology stands still, as package lifecycle confirms it.
	Cut <-chan struct{}
	// OnTaken is called when the task has written its end. The topology may go on once all tasks have.
	OnTaken func()
}

const (
	exportQueue = 256                   // blocks that wait to be stored at a standstill; then the task waits
	exportEvery = 10 * time.Millisecond // how often changes are written
	exportTurn  = time.Second           // the longest that it keeps a task from its frames
)

// Export writes the task's part of a savepoint, and returns when all of it is stored. It fails with
// ErrNotRunning if the task is restored before that: the savepoint cannot be completed then.
func (e *Executor) Export(ctx context.Context, x Export) error {
	in, err := e.running()
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	queue, ended := &blockQueue{blocks: make(chan []byte, exportQueue), storedOne: make(chan struct{}, 1)}, make(chan struct{})
	go func() {
		defer close(ended)
		for block := range queue.blocks {
			if ctx.Err() == nil {
				if err := x.Store.Put(ctx, block); err != nil {
					stop(err)
					continue
				}
				queue.stored.Add(1)
			}
			select {
			case queue.storedOne <- struct{}{}:
			default:
			}
		}
	}()
	err = in.export(ctx, &x, queue)
	if err != nil {
		stop(err)
	}
	close(queue.blocks)
	<-ended
	return context.Cause(ctx)
}

// A blockQueue holds the blocks between the task and the store.
type blockQueue struct {
	blocks    chan []byte
	put       int64 // by the task, during visits
	stored    atomic.Int64
	storedOne chan struct{}
}

func (q *blockQueue) add(block []byte) {
	q.put++
	q.blocks <- block
}

// ample reports whether the store has enough to do.
func (q *blockQueue) ample() bool { return len(q.blocks) >= exportQueue/16 }

func (in *incarnation) export(ctx context.Context, x *Export, queue *blockQueue) error {
	var out *task.Export
	err := in.visit(ctx, func(c *task.Core) (err error) {
		if x.NoSamples {
			out, err = c.ExportWithoutSamples(x.ID, x.MaxBlock, queue.add)
			return err
		}
		out, err = c.Export(x.ID, x.MaxBlock, queue.add)
		return err
	})
	if err != nil {
		return err
	}
	defer in.inbox.invite(func(*task.Core) { out.Close() }) // without waiting for a task that is in a long call
	if err := in.exportAhead(ctx, x, out, queue); err != nil {
		return err
	}
	if err := in.visit(ctx, func(*task.Core) error { return out.Rest() }); err != nil {
		return err
	}
	if x.OnTaken != nil {
		x.OnTaken()
	}
	return nil
}

// exportAhead has the task write between its frames until the cut: no faster than the store takes it, and for about half
// of the time. Frames in memory take much less than a piece, so it pauses. Frames on disk take much more, so it writes for
// as long as it has waited for its turn.
func (in *incarnation) exportAhead(ctx context.Context, x *Export, out *task.Export, queue *blockQueue) error {
	next := time.NewTimer(0)
	defer next.Stop()
	ahead, onAhead := int64(math.MaxInt64), x.OnAhead // so many blocks were put when the task had no more for the first time
	for full := false; ; {
		select {
		case <-x.Cut:
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-queue.storedOne:
			if full {
				next.Reset(0)
			}
		case <-next.C:
			if full = queue.ample(); full {
				continue
			}
			more, took, asked := false, time.Duration(0), time.Now()
			err := in.visit(ctx, func(*task.Core) (err error) {
				began := time.Now()
				for turn := min(began.Sub(asked), exportTurn); ; {
					more, err = out.Ahead()
					if took = time.Since(began); !more || err != nil || took >= turn || queue.ample() {
						return err
					}
				}
			})
			if err != nil {
				return err
			}
			if !more {
				ahead, took = min(ahead, queue.put), exportEvery
			}
			next.Reset(min(took, exportEvery))
		}
		if onAhead != nil && queue.stored.Load() >= ahead {
			onAhead()
			onAhead = nil
		}
	}
}
