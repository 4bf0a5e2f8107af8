package natscluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/lease"
	"github.com/askback/askback/internal/transport/jsapi"
)

// ErrNotSetUp occurs when a bucket or stream of the cluster does not exist. A nimbus makes them at its start: see Setup.
var ErrNotSetUp = errors.New("the cluster is not set up")

// tryTimeout is how long one request to JetStream may take, unless the lease is longer. A server that is killed answers none.
const tryTimeout = time.Second

// A message is one of a stream.
type message struct {
	subject  string
	revision uint64 // its sequence number
	header   nats.Header
	data     []byte
}

// A batch stays well below the server's max_pending, beyond which it closes the connection.
const (
	batchCount = 1024
	batchBytes = 8 << 20
)

// readStream calls f for a stream's messages on a subject from a sequence number on, oldest first, as any replica has them.
// It returns the sequence number to go on with. It fails when no message has come for the time of patience: a long stream takes its
// time on a slow network.
func readStream(ctx context.Context, nc *nats.Conn, stream, subject string, from uint64, patience time.Duration, f func(message) error) (next uint64, err error) {
	api := jsapi.Stream{Conn: nc, Name: stream}
	ask := jsapi.Query{Seq: max(from, 1), NextFor: subject, Batch: batchCount, MaxBytes: batchBytes}
	for more := true; more; {
		more = false
		for m, err := range api.Batch(ctx, ask, patience) {
			if more = err == jsapi.ErrMore; more {
				break
			}
			if err = requestError(err); err == nil {
				ask.Seq, err = m.Seq+1, f(message{m.Subject, m.Seq, m.Header, m.Data})
			}
			if err != nil {
				return ask.Seq, fmt.Errorf("read stream %s: %w", stream, err)
			}
		}
	}
	return ask.Seq, nil
}

// nextMessage returns the next message of a subscription, which must come within the time of patience.
func nextMessage(ctx context.Context, sub *nats.Subscription, patience time.Duration) (*nats.Msg, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	return sub.NextMsgWithContext(ctx)
}

// readLast reads the newest message on a subject from a stream's leader; its revision is 0 if there is none.
func readLast(ctx context.Context, nc *nats.Conn, stream, subject string, patience time.Duration) (message, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	m, err := jsapi.Stream{Conn: nc, Name: stream}.Get(ctx, jsapi.Query{LastFor: subject})
	if err != nil {
		return message{}, fmt.Errorf("read stream %s: %w", stream, requestError(err))
	}
	return message{m.Subject, m.Seq, m.Header, m.Data}, nil
}

// errConflict occurs when the condition of a write does not hold, or another such write is under way.
var errConflict = lease.ErrConflict

// publish publishes to a stream and returns the message's sequence number.
func publish(ctx context.Context, nc *nats.Conn, m *nats.Msg, patience time.Duration) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	var ack struct{ Seq uint64 }
	reply, err := nc.RequestMsgWithContext(ctx, m)
	if err == nil {
		err = jsapi.Decode(reply, &ack)
	}
	if err == nil && ack.Seq == 0 {
		err = errors.New("an answer without a sequence number")
	}
	return ack.Seq, requestError(err)
}

// errMessageIDInProcess occurs while the first copy of a message is being stored.
const errMessageIDInProcess jetstream.ErrorCode = 10158

// apiError translates an error of JetStream.
func apiError(e *jetstream.APIError) error {
	switch {
	case e.ErrorCode == jetstream.JSErrCodeStreamWrongLastSequence, e.ErrorCode == jetstream.JSErrCodeStreamWrongLastSequenceConstant:
		return fmt.Errorf("%w: %w", errConflict, e)
	case e.ErrorCode == jetstream.JSErrCodeStreamNotFound:
		return fmt.Errorf("%w: %w", ErrNotSetUp, e)
	case e.ErrorCode == codeNoResources, e.ErrorCode == codeStoreExceeded, e.ErrorCode == codeAccountFull,
		e.ErrorCode == codeStoreFailed && strings.Contains(e.Description, "maximum bytes"):
		return fmt.Errorf("%w: %w", cluster.ErrFull, e)
	case e.ErrorCode == errMessageIDInProcess, e.Code >= 500:
		return fmt.Errorf("%w: %w", cluster.ErrUnknown, e)
	}
	return e
}

// requestError translates the error of a request; nil stays nil.
func requestError(err error) error {
	if e, refused := errors.AsType[*jetstream.APIError](err); refused {
		return apiError(e)
	}
	if err == nil || jsapi.Closed(err) || errors.Is(err, nats.ErrMaxPayload) {
		return err
	}
	return fmt.Errorf("%w: %w", cluster.ErrUnknown, err)
}

// inOrder returns the entries that are not deleted, oldest first.
func inOrder(entries map[string]entry) []entry {
	all := slices.SortedFunc(maps.Values(entries), func(a, b entry) int { return cmp.Compare(a.revision, b.revision) })
	return slices.DeleteFunc(all, func(e entry) bool { return e.gone })
}
