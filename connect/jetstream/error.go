package jetstream

import (
	"errors"
	"fmt"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/connector/source/reading"
)

var (
	// ErrUnfit occurs when a task begins and the stream's settings do not suit it: a source would lose messages that may
	// have to be read again, a sink's replay would be stored twice, or its subject is not one of the stream's.
	ErrUnfit = errors.New("jetstream: stream is unfit")
	// ErrChanged occurs in Next when the stream is not the one that the position was made for, or has gone back.
	ErrChanged = failure.New(failure.InputGone, "jetstream: stream has changed")
)

// A MissingError occurs in Next when the stream no longer holds messages that were not read yet, or must be read
// again. The subject of a message that is gone is unknown, so it occurs for those of any subject.
type MissingError struct {
	Stream string
	// From and To are sequence numbers, both included. If the stream had holes when the source began, the messages that
	// are gone lie among these; else they are these.
	From, To uint64
}

// Error names the stream, the messages and the remedy.
func (e *MissingError) Error() string {
	return fmt.Sprintf("jetstream: stream %s no longer holds all of messages %d to %d, which must be read: "+
		"they have expired, or were purged, deleted or damaged\n%s", e.Stream, e.From, e.To, withoutMissing)
}

const withoutMissing = "to do without them " + reading.Restore + ", " +
	"or give the source AllowGaps if they were never read; " +
	"to keep messages longer raise its limits (max_age, max_bytes, max_msgs)"

// Unwrap returns the cause, by which the runtime chooses its advice.
func (e *MissingError) Unwrap() error { return errMissing }

var errMissing = failure.WithRemedy(failure.New(failure.InputGone, "jetstream: messages are missing"), withoutMissing)

// A RejectedError names the message that the stream does not take.
type RejectedError struct {
	Stream, Subject string
	ID              string // "tuple" and its message id
	Err             error
}

// Error names the stream, the tuple and, where there is one, the remedy.
func (e *RejectedError) Error() string {
	return fmt.Sprintf("jetstream: stream %s does not take %s on subject %s: %v%s", e.Stream, e.ID, e.Subject, e.Err, remedy(e.Err))
}

// Unwrap returns the error of the server or the client.
func (e *RejectedError) Unwrap() error { return e.Err }

// Codes of the server's errors that the client library has no name for.
const (
	codeWrongStream = 10060
	codeWrongLastID = 10070
	codeStoreFailed = 10077 // a full stream that discards new messages, among others
	codeInProcess   = 10158 // an earlier try of the same message is being stored
)

func remedy(err error) string {
	var api *jetstream.APIError
	switch {
	case errors.Is(err, jetstream.ErrNoStreamResponse):
		return ": no stream has the subject, or its server is away; add it to the stream's subjects, " +
			"and import it if the stream is another account's"
	case errors.Is(err, nats.ErrConnectionClosed):
		return ": the connection must outlive the topology, and reconnect (nats.MaxReconnects(-1))"
	case !errors.As(err, &api):
		return ""
	case api.ErrorCode == codeWrongStream:
		return ": the subject is another stream's"
	case api.ErrorCode == codeStoreFailed:
		return ": if it is full, raise its limits (max_msgs, max_bytes), or let it discard old messages"
	case api.ErrorCode == jetstream.JSErrCodeStreamMessageExceedsMaximum:
		return ": raise max_msg_size"
	}
	return ""
}
