// Package localrun holds what a local run lends to its sources: its NATS connection, and its
// lifetime. It comes in the context of Next, so it passes through a user's wrappers. A worker of a
// cluster lends each task a Run too, with journals in place of its connection, which may use no
// stream but the task log.
package localrun

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// A Run is one call of askback.Run or askback.Replay, or the stay of a task in a worker.
type Run struct {
	Conn           *nats.Conn // nil in the replay of a copied log
	Prefix, Domain string
	Temporary      bool // the server's store is removed when the run ends
	Replay         bool // sources read again, and change nothing
	Restored       bool // the state is from a restore, and may not know what a source has made since
	// Notice tells the user something, by an event and in the log. It is nil in a replay and in a worker.
	Notice func(level slog.Level, source, text string)
	// Acknowledged notes that a stream on Conn has stored a message. It is nil unless the run keeps that
	// store, and syncs each message.
	Acknowledged func(stream string, seq uint64)
	// Journal returns a journal of the job, with those limits that are not 0. It is nil outside of a worker.
	Journal func(context.Context, jetstream.StreamConfig) (*Journal, error)

	mu       sync.Mutex
	services map[string]Service
	draining bool
}

// A Journal is a stream that a cluster keeps for a source, with a connection that reaches it alone.
type Journal struct {
	Conn     *nats.Conn
	Stream   string
	Subjects string // one more token makes a subject of the stream
	Close    func()
}

// A Service is a part of a source that outlives the incarnations of its task, such as a listener.
type Service interface {
	// Drain returns when the sources may stop.
	Drain(ctx context.Context) error
	// Close is called when the tasks have ended, and before the connection is closed.
	Close()
}

// Service returns the service of a name. The first call makes it.
func (r *Run) Service(name string, begin func() Service) Service {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.services == nil {
		r.services = map[string]Service{}
	}
	if r.services[name] == nil {
		r.services[name] = begin()
	}
	return r.services[name]
}

// Draining reports whether Drain has been called. It does not wait for a service that comes later.
func (r *Run) Draining() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.draining
}

// Drain drains the services.
func (r *Run) Drain(ctx context.Context) error {
	for _, s := range r.ending() {
		if err := s.Drain(ctx); err != nil {
			return err
		}
	}
	return nil
}

// Close closes the services.
func (r *Run) Close() {
	for _, s := range r.ending() {
		s.Close()
	}
}

func (r *Run) ending() []Service {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.draining = true
	return slices.Collect(maps.Values(r.services))
}

type key struct{}

// With returns the context for the tasks of a run.
func With(ctx context.Context, r *Run) context.Context { return context.WithValue(ctx, key{}, r) }

// Of returns the run of a call; nil if there is none.
func Of(ctx context.Context) *Run {
	r, _ := ctx.Value(key{}).(*Run)
	return r
}
