package histories

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/faults"
)

// A job is a run beside the test.
type job struct {
	drain   chan struct{}
	abort   func()
	control chan *faults.Controller // has it once the tasks run
	done    chan struct{}
	err     error
}

func (h *history) version() version { return h.versions[len(h.versions)-1] }

// resume starts the version that has run last.
func (h *history) resume() {
	if h.job != nil {
		return
	}
	h.tell("start %+v", h.version())
	ctx, cancel := context.WithCancel(context.Background())
	j := &job{drain: make(chan struct{}), done: make(chan struct{}), control: make(chan *faults.Controller, 1)}
	j.abort = func() {
		cancel()
		<-j.done
	}
	top := h.version().topology(h.name, h.sourceDSN, h.targetDSN)
	options := []askback.Option{
		askback.WithDir(h.dir), askback.WithDrain(j.drain, time.Minute), askback.WithLogger(h.log),
		askback.WithSnapshotEvery(pick(h.r, 300*time.Millisecond, time.Minute)),
		faults.Control(func(c *faults.Controller) { j.control <- c }),
	}
	go func() {
		defer close(j.done)
		_, j.err = askback.Run(ctx, top, options...)
	}()
	h.Cleanup(j.abort)
	h.job = j
	h.controller()
}

// controller waits until the tasks run.
func (h *history) controller() *faults.Controller {
	select {
	case c := <-h.job.control:
		h.job.control <- c
		return c
	case <-h.job.done:
		h.Fatalf("the job does not start: %v", h.job.err)
		return nil
	}
}

// checkJob fails if the job has ended by itself.
func (h *history) checkJob() {
	h.Helper()
	if h.job == nil {
		return
	}
	select {
	case <-h.job.done:
		h.Fatalf("the job has ended: %v", h.job.err)
	default:
	}
}

func (h *history) drain() {
	if h.job == nil {
		return
	}
	h.checkJob()
	h.tell("drain")
	close(h.job.drain)
	<-h.job.done
	if h.job.err != nil {
		h.Fatalf("the drain has failed: %v", h.job.err)
	}
	h.job, h.killed = nil, false
}

func (h *history) abort() {
	if h.job == nil {
		return
	}
	h.checkJob()
	h.tell("abort")
	h.job.abort()
	if !errors.Is(h.job.err, context.Canceled) {
		h.Fatalf("the job has ended: %v", h.job.err)
	}
	h.job, h.killed = nil, true
}

func (h *history) killTask() {
	if h.job == nil {
		return
	}
	control := h.controller()
	r := rand.New(rand.NewPCG(h.r.Uint64(), 0)) // other plans leave the later events as they are
	alias := pick(r, control.Plan().Tasks...).Alias
	h.tell("kill task %v", alias)
	control.Kill(alias)
}

func (h *history) upgrade() {
	v := h.version()
	for range 1 + h.r.IntN(3) {
		v = v.changed(h.r)
	}
	h.deploy(v)
}

func (h *history) rollBack() {
	back := 2 + h.r.IntN(2)
	h.deploy(h.versions[max(0, len(h.versions)-back)])
}

// deploy adds the columns that a version needs, and replaces the program.
func (h *history) deploy(v version) {
	if v.readsDiscount() {
		h.addDiscount()
	}
	if v.Largest {
		h.exec(h.target, "ALTER TABLE totals ADD IF NOT EXISTS largest numeric")
	}
	if h.job == nil && h.killed {
		h.resume()
	}
	h.drain()
	h.versions = append(h.versions, v)
	h.resume()
}
