package jetstream

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/msgid"
)

// A sweep looks for another job in a gap that is too long to wait for; see search. It has a goroutine while
// there is something to read, which Close waits for.
type sweep struct {
	running sync.WaitGroup
	stop    context.CancelFunc // nil: it has not run
	awaited atomic.Bool        // it does not pause
	found   atomic.Bool        // it has met a message of another job, and has stopped before that

	mu   sync.Mutex
	left unswept
}

// unswept is what a sweep has yet to read. A snapshot passes it on to the next incarnation.
type unswept struct {
	After, To  uint64
	Signatures []uint64 `json:",omitempty"` // see cut
}

// sweepRest is how many times as long as it has read a block a sweep pauses, to spare the stream's leader.
const sweepRest = 4

// sweepWait is the longest time for which a sweep holds up a savepoint or the end of the job.
const sweepWait = 2 * time.Second

// end ends the goroutine, if there is one.
func (w *sweep) end() {
	if w.stop != nil {
		w.stop()
		w.running.Wait()
	}
}

// rest returns what is left to read; nil if nothing is.
func (w *sweep) rest() *unswept {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.left.After >= w.left.To {
		return nil
	}
	return new(w.left)
}

func (w *sweep) pass(seq uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.left.After = seq
}

// startSweep has some messages read in the background. If earlier ones are left, those between are read too.
func (s *publisher) startSweep(more unswept) {
	w := &s.sweep
	w.end()
	if left := w.rest(); left != nil {
		more.After, more.To = min(more.After, left.After), max(more.To, left.To)
		more.Signatures = left.Signatures
	}
	w.left = more
	// A publisher is for one goroutine, so the sweep reads with one of its own.
	reader := &publisher{SinkConfig: s.SinkConfig, leader: s.leader, blockLength: max(s.blockLength, stripeLength)}
	own := s.origin
	rival := func(m sighting) bool { return s.rivalsAmong(own, more.Signatures, m) }
	var ctx context.Context
	ctx, w.stop = context.WithCancel(s.Context())
	w.running.Go(func() { w.run(ctx, reader, rival) })
}

// concludeSearch precedes a savepoint and the end of the job, after which nobody continues with the search for another
// job. It waits a little for that search.
func (s *publisher) concludeSearch() {
	w := &s.sweep
	if w.rest() != nil {
		w.awaited.Store(true)
		routine.Within(sweepWait, routine.Done(&w.running))
		w.awaited.Store(false)
	}
	if w.found.Load() {
		s.noteOverlap()
	}
}

// run reads until it has found a rival's message, or nothing is left, or it may not read, or ctx ends.
func (w *sweep) run(ctx context.Context, reader *publisher, rival func(sighting) bool) {
	ctx, enough := context.WithCancel(ctx)
	defer enough()
	for left := w.rest(); left != nil && !reader.denied && ctx.Err() == nil; left = w.rest() {
		began := time.Now()
		err := reader.forward(ctx, ">", left.After, left.To, func(block []sighting, last uint64, _ msgid.Ranges) {
			if w.found.Load() || slices.ContainsFunc(block, rival) {
				w.found.Store(true)
				enough()
				return
			}
			w.pass(last)
			if !w.awaited.Load() {
				_ = retry.Sleep(ctx, sweepRest*time.Since(began)) // the next request fails if ctx has ended
			}
			began = time.Now()
		})
		if err != nil {
			_ = retry.Sleep(ctx, askTimeout) // the task reports an outage
		}
	}
}
