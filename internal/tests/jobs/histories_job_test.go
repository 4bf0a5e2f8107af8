package jobs

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/faults"
)

// A historyJob is a run beside the test.
type historyJob struct {
	drain   chan struct{}
	abort   func()
	control atomic.Pointer[faults.Controller] // nil until the tasks run
	done    chan struct{}
	err     error
}

func (h *tableHistory) version() version { return h.versions[len(h.versions)-1] }

// resume starts the version that has run last.
func (h *tableHistory) resume() {
	if h.job != nil {
		return
	}
	h.tell("start %+v", h.version())
	ctx, cancel := context.WithCancel(context.Background())
	j := &historyJob{drain: make(chan struct{}), done: make(chan struct{})}
	j.abort = func() {
		cancel()
		<-j.done
	}
	top := h.version().topology(h.name, h.sourceDSN, h.targetDSN)
	options := []askback.Option{
		askback.WithDir(h.dir), askback.WithDrain(j.drain, time.Minute), askback.WithLogger(h.log),
		askback.WithSnapshotEvery(pick(h.r, 300*time.Millisecond, 5*time.Second)),
		faults.Control(j.control.Store),
	}
	if h.declares {
		options = append(options, askback.WithVersion(fmt.Sprint(h.version())))
	}
	go func() {
		defer close(j.done)
		_, j.err = askback.Run(ctx, top, options...)
	}()
	h.Cleanup(j.abort)
	h.job = j
	h.until(func() string {
		if j.control.Load() == nil {
			return "the job does not start"
		}
		return ""
	})
}

// checkJob fails if the job has ended by itself.
func (h *tableHistory) checkJob() {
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

func (h *tableHistory) drain() {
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
	h.job = nil
}

func (h *tableHistory) abort() {
	if h.job == nil {
		return
	}
	h.checkJob()
	h.tell("abort")
	h.job.abort()
	if !errors.Is(h.job.err, context.Canceled) {
		h.Fatalf("the job has ended: %v", h.job.err)
	}
	h.job = nil
}

func (h *tableHistory) killTask() {
	if h.job == nil {
		return
	}
	control := h.job.control.Load()
	r := rand.New(rand.NewPCG(h.r.Uint64(), 0)) // other plans leave the later events as they are
	alias := pick(r, control.Plan().Tasks...).Alias
	h.tell("kill task %v", alias)
	control.Kill(alias)
}

func (h *tableHistory) upgrade() {
	v := h.version()
	for range 1 + h.r.IntN(3) {
		v = v.changed(h.r)
	}
	h.deploy(v)
}

func (h *tableHistory) rollBack() {
	back := 2 + h.r.IntN(2)
	h.deploy(h.versions[max(0, len(h.versions)-back)])
}

// deploy adds the columns that a version needs, and replaces the program.
func (h *tableHistory) deploy(v version) {
	if v.readsDiscount() {
		h.addDiscount()
	}
	if v.Largest {
		h.exec(h.target, "ALTER TABLE totals ADD IF NOT EXISTS largest numeric")
	}
	pick(h.r, h.drain, h.drain, h.abort)()
	h.start(v)
}

func (h *tableHistory) start(v version) {
	h.versions = append(h.versions, v)
	h.resume()
}
