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
	Unkept         bool // the task log is removed then, wherever it is
	Replay         bool // sources read again, and change nothing
	Restored       bool // the state is from a restore, and may not know what a source has made since
	// Notice tells the user something, by an event and in the log. It is nil in a replay and in a worker.
	Notice func(level slog.Level, source, text string)
	// Syncer returns a function that waits until a stream on Conn has its messages on the disk, up to a sequence
	// number. It is nil unless the run syncs that store itself.
	Syncer func(stream string) func(ctx context.Context, upTo uint64) error
	// Journal returns a journal of the job, with those limits that are not 0. It is nil outside of a worker.
	Journal func(context.Context, jetstream.StreamConfig) (*Journal, error)

	mu       sync.Mutex
	services map[string]Service
}

// ReadKey is set in the metadata of a webhook's journal once a job has read from it.
const ReadKey = "askback.read"

// A Journal is a stream that a cluster keeps for a source, with a connection that reaches it alone.
type Journal struct {
	Conn     *nats.Conn
	Stream   string
	Subjects string // one more token makes a subject of the stream
	Close    func()
}

// A Service is a part of a source that outlives the incarnations of its task, such as a listener.
type Service interface {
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

// Close closes the services.
func (r *Run) Close() {
	for _, s := range r.ending() {
		s.Close()
	}
}

func (r *Run) ending() []Service {
	r.mu.Lock()
	defer r.mu.Unlock()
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
