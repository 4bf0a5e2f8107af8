package journal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/base/guest"
	"github.com/askback/askback/internal/transport/jsapi"
	"github.com/askback/askback/internal/transport/natscheck"
	"github.com/askback/askback/msgid"
)

// Errors of writing.
var (
	// ErrFull occurs when the stream, the account or the disk has no room. The message was not written.
	ErrFull = errors.New("journal: stream is full")
	// ErrBusy occurs when more than MaxPending bytes are on their way. The message was not written.
	ErrBusy = errors.New("journal: too much is on its way")
	// ErrUnknown occurs when JetStream cannot be reached or did not answer. It may have written or not.
	ErrUnknown = errors.New("journal: JetStream did not acknowledge")
	// ErrClosed occurs after Close.
	ErrClosed = errors.New("journal: closed")
)

// Options of Open.
type Options struct {
	// Stream is the stream's name, 1 to 64 of A-Z a-z 0-9 _ -. Its subjects are journal.STREAM.>.
	Stream string
	// MaxBytes bounds the stream; when it is full, writing fails with ErrFull until old messages have gone. Default 1
	// GiB. Given, it also changes a stream that exists, unless that holds more.
	MaxBytes int64
	// MaxAge is how long a line is kept, read or not; default: for ever. Given, it also changes a stream that exists.
	MaxAge time.Duration
	// Window is how long an Idempotency-Key is remembered; default 10 minutes. Given, it also changes a stream that exists.
	// The server holds the keys in memory.
	Window time.Duration
	// Replicas of the stream; default 1. A stream that exists with fewer is refused.
	Replicas int
	// MaxBody bounds one request in bytes; default 512 KiB. It must fit the server's max_payload and the stream's
	// max_msg_size; the default gives way to them. For a Webhook it need not, and its default is the longest record of
	// the run (askback.WithMaxRecord), within MaxPending and a quarter of MaxBytes.
	MaxBody int
	// MaxPending bounds the messages on their way, in bytes: bodies that are being read, and messages that JetStream
	// has not acknowledged. Default 16 MiB, or twice MaxBody if that is more.
	MaxPending int64
	// Timeout is how long JetStream may take to acknowledge; default 5 s.
	Timeout time.Duration
	// Domain is the JetStream domain of the stream. Default: that of the server to which the connection leads.
	Domain string
}

// headroom is the headers' share of the server's max_payload, generously.
const headroom = 1 << 10

// smallBody is the default of MaxBody where a request is one message.
const smallBody = 512 << 10

func (o *Options) check(maxPayload int64) error {
	if o.Window <= 0 {
		o.Window = defaultWindow
	}
	o.MaxBody = cmp.Or(o.MaxBody, int(min(smallBody, max(maxPayload-headroom, 1))))
	o.MaxPending = cmp.Or(o.MaxPending, max(16<<20, 2*int64(o.MaxBody)))
	if o.Timeout <= 0 {
		o.Timeout = 5 * time.Second
	}
	o.Replicas = max(o.Replicas, 1)
	switch {
	case !msgid.ValidName(o.Stream):
		return fmt.Errorf("journal: stream %.80q: want 1 to %d of A-Z a-z 0-9 _ -", o.Stream, msgid.MaxName)
	case o.Domain != "" && !natscheck.ValidDomain(o.Domain):
		return fmt.Errorf("journal: Domain: %.80q is not the name of a domain", o.Domain)
	case o.MaxBody < 0 || int64(o.MaxBody) > maxPayload-headroom:
		return fmt.Errorf("journal: MaxBody of %d bytes: want at most %d, or raise the server's max_payload", o.MaxBody, maxPayload-headroom)
	case o.MaxPending < int64(o.MaxBody):
		return fmt.Errorf("journal: MaxPending of %d bytes is less than MaxBody of %d", o.MaxPending, o.MaxBody)
	case o.MaxBytes < 0 || o.MaxAge < 0:
		return fmt.Errorf("journal: MaxBytes %d and MaxAge %v: want 0 (the default) or more", o.MaxBytes, o.MaxAge)
	case o.MaxAge > 0 && o.MaxAge < o.Window:
		return fmt.Errorf("journal: MaxAge of %v is less than Window of %v: JetStream does not allow that", o.MaxAge, o.Window)
	}
	return nil
}

// A Journal writes pushed messages to a stream. Its goroutines are the client library's, which call back with answers
// and messages, and one that times out unanswered messages; Close ends them.
type Journal struct {
	opt     Options
	nc      *nats.Conn
	writer  *writer
	stats   stats
	verdict verdict
	guest   *guest.Run
	found   uint64 // the messages that the stream had when it was opened

	longest int    // data of a message that the server and the stream take
	boundBy string // the setting behind MaxBody

	mu        sync.Mutex
	listeners []*nats.Subscription
	closed    bool

	stopWarning func() // ends warnOfLost; nil until the journal listens
	toldLost    uint64 // see tellLost
}

// stats are the counters behind Stats.
type stats struct {
	written, bytes, duplicates, refused, failed, unanswerable atomic.Uint64
}

// Stats counts events since Open.
type Stats struct {
	Written    uint64 // messages that are durable: HTTP requests, and messages of subjects
	Bytes      uint64 // in them
	Duplicates uint64 // of them, those that had been written before
	Refused    uint64 // requests refused as invalid: 4xx, except for 429
	Failed     uint64 // not written, or perhaps: 429, 503, 507, "-ERR"
	// Lost are messages of plain subjects that are not in the stream and whose senders do not know: they named no
	// reply subject, or the client library dropped them because too many were waiting. The journal warns of them.
	Lost uint64
}

// Open opens a journal. It makes its stream if there is none, and otherwise checks that the stream would neither
// lose nor refuse lines unnoticed.
func Open(ctx context.Context, nc *nats.Conn, opt Options) (*Journal, error) {
	return open(ctx, nc, opt, 0, false)
}

// open is Open. MaxRecord is the setting of a webhook's run; with 0 a request must fit into one message. A stream
// that is lent has its limits already.
func open(ctx context.Context, nc *nats.Conn, opt Options, maxRecord int, lent bool) (*Journal, error) {
	given := opt
	if maxRecord > 0 {
		opt.MaxBody = 1 // see widen
	}
	if lent {
		opt.Stream = "lent" // its name is none that a user may give
	}
	if err := opt.check(nc.MaxPayload()); err != nil {
		return nil, err
	}
	opt.Stream = given.Stream
	if _, ok := ctx.Deadline(); !ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, opt.Timeout)
		defer cancel()
	}
	stream, err := openStream(ctx, jsapi.Client(nc, opt.Domain), &opt, &given, lent)
	if err != nil {
		return nil, err
	}
	j := &Journal{opt: opt, nc: nc, guest: guest.Of(ctx), found: stream.State.Msgs}
	if maxRecord > 0 {
		j.widen(&given, &stream.Config, maxRecord)
	}
	j.writer, err = newWriter(nc, &j.opt, &j.stats)
	if err != nil {
		return nil, fmt.Errorf("journal: open: %w", err)
	}
	return j, nil
}

// Stream returns the stream's name.
func (j *Journal) Stream() string { return j.opt.Stream }

// Stats returns the counts.
func (j *Journal) Stats() Stats {
	s := Stats{
		Written: j.stats.written.Load(), Bytes: j.stats.bytes.Load(), Duplicates: j.stats.duplicates.Load(),
		Refused: j.stats.refused.Load(), Failed: j.stats.failed.Load(), Lost: j.stats.unanswerable.Load(),
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, sub := range j.listeners {
		if n, err := sub.Dropped(); err == nil {
			s.Lost += uint64(n)
		}
	}
	return s
}

// Close stops listening, writes the messages that have arrived, and waits for their acknowledgements, at most Timeout
// for each of the three. Later messages are refused with ErrClosed. Closing twice is allowed.
func (j *Journal) Close() error {
	defer j.lastWarning()
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.closed {
		return nil
	}
	j.closed = true
	var errs []error
	for _, sub := range j.listeners {
		if n, err := sub.Dropped(); err == nil { // a subscription that has ended does not tell
			j.stats.unanswerable.Add(uint64(n))
		}
		errs = append(errs, drain(sub, j.opt.Timeout))
	}
	j.listeners = nil
	errs = append(errs, j.writer.close())
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("journal: close: %w", err)
	}
	return nil
}
