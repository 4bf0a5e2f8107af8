package cluster

import (
	"context"
	"errors"
)

// Errors of a Writer.
var (
	// ErrDeposed occurs when another nimbus has taken over. The write had no effect.
	ErrDeposed = errors.New("another nimbus leads")
	// ErrUnknown occurs without a definite answer: the write may have happened, or not.
	ErrUnknown = errors.New("no definite answer from the NATS servers")
	// ErrFull occurs when the servers' store has no room. The write had no effect.
	ErrFull = errors.New("the store of the NATS servers is full")
)

// A Change is a record that was written or removed.
type Change struct {
	Name     string  // of the topology
	Record   *Record // nil: it was removed
	Revision uint64  // of the bucket
	Upgraded bool    // the bucket has the record in an older format
}

// A Reader reads decisions.
type Reader interface {
	// Records returns all records, with their revisions.
	Records(ctx context.Context) ([]Change, error)
	// Hosts returns all supervisors that have joined.
	Hosts(ctx context.Context) ([]Host, error)
}

// A Writer writes the decisions of one leader. All its writes fail with ErrDeposed once another has taken over, even
// before the leader notices: each is a compare-and-set on the epoch.
type Writer interface {
	Reader
	Epoch() uint64
	// Leads reports whether the leader's lease holds, by its own clock. A process that was stopped for longer finds out at
	// once, before it has noticed anything else: another may have led since.
	Leads() bool
	PutRecord(ctx context.Context, r *Record) (revision uint64, err error)
	DeleteRecord(ctx context.Context, name string) error
	PutHost(ctx context.Context, h *Host) error
	DeleteHost(ctx context.Context, name string) error
}
