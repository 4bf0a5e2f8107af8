package jobs

import (
	"context"
	"log/slog"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/stream"
)

// guestPatience bounds each wait.
const guestPatience = time.Minute

// guestCounting returns a topology without end, whose step "count" counts under one key.
func guestCounting(name, key string, tasks int) *stream.Topology {
	top := stream.New(name)
	numbers := stream.From(top, "in", stream.Generate(0, func(i int64) int64 { return i }).Rate(1000))
	stream.KeyBy(numbers, func(int64) string { return key }).Count("count").Parallel(tasks)
	return top
}

// A run is a job in the background.
type run struct {
	*testing.T
	job    askback.Job
	log    lines
	cancel context.CancelFunc
	done   chan struct{}
	report *askback.Report
	err    error
}

// startGuest starts a job that the end of its context stops at once.
func startGuest(t *testing.T, top *stream.Topology, options ...askback.Option) *run {
	return launch(t, top, func(context.Context) []askback.Option { return options })
}

// serveGuest starts a job as a service should: the end of its context drains it.
func serveGuest(t *testing.T, top *stream.Topology, options ...askback.Option) *run {
	return launch(t, top, func(ctx context.Context) []askback.Option {
		return append(options, askback.WithDrain(ctx.Done(), guestPatience))
	})
}

func launch(t *testing.T, top *stream.Topology, options func(context.Context) []askback.Option) *run {
	ctx, cancel := context.WithCancel(t.Context())
	r := &run{T: t, cancel: cancel, done: make(chan struct{})}
	all := append([]askback.Option{askback.WithJob(&r.job), r.log.option()}, options(ctx)...)
	go func() {
		defer close(r.done)
		r.report, r.err = askback.Run(ctx, top, all...)
	}()
	t.Cleanup(func() { _ = r.stop() })
	return r
}

func (r *run) stop() error {
	r.cancel()
	return r.wait()
}

func (r *run) wait() error {
	r.Helper()
	select {
	case <-r.done:
	case <-time.After(guestPatience):
		r.Fatalf("the run has not ended within %v", guestPatience)
	}
	return r.err
}

// until waits for a condition while the job runs.
func (r *run) until(what string, holds func() bool) {
	r.Helper()
	deadline := time.After(guestPatience)
	for !holds() {
		select {
		case <-r.done:
			r.Fatalf("%s: the run has ended with %v", what, r.err)
		case <-deadline:
			r.Fatalf("%s: not within %v", what, guestPatience)
		case <-time.After(10 * time.Millisecond):
		}
	}
}

// count returns that of a key; 0 if there is none yet.
func (r *run) count(key string) int {
	for e, err := range r.job.State(r.Context(), "count", key) {
		if err == nil && e.Kind == "value" {
			n, _ := strconv.Atoi(string(e.Value))
			return n
		}
	}
	return 0
}

// counts waits until the count of a key is above n, and returns it.
func (r *run) counts(key string, n int) (count int) {
	r.Helper()
	r.until("it counts "+key, func() bool {
		count = r.count(key)
		return count > n
	})
	return count
}

// lines are the warnings of a log.
type lines struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *lines) option() askback.Option {
	return askback.WithLogger(slog.New(slog.NewTextHandler(l, &slog.HandlerOptions{Level: slog.LevelWarn})))
}

func (l *lines) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *lines) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}
