package journal

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/transport/jsapi"
)

// An ack is JetStream's answer to a message that it has stored.
type ack = jetstream.PubAck

// A writer publishes messages, many at a time and each in the order of its sender, and learns the outcome of each by
// its reply. It bounds the messages on their way.
type writer struct {
	nc      *nats.Conn
	stream  string
	domain  string
	limit   int64
	timeout time.Duration
	stats   *stats
	answers *nats.Subscription
	inbox   string       // a message's replies go to inbox.NUMBER
	fullAt  atomic.Int64 // when a write found no room, in ns; 0 if room has been found or made since

	mu      sync.Mutex
	room    sync.Cond // signalled whenever pending falls
	pending int64     // bytes reserved
	waiting map[uint64]write
	number  uint64 // of the last write
	closed  bool

	stop func() // ends expire
}

// errTooLarge occurs for a message that will never be written, so its sender need not try again.
var errTooLarge = errors.New("journal: the message is too large")

var errUnsent = fmt.Errorf("%w: not connected", ErrUnknown)

// maxSubject leaves room for the rest of a line of the protocol. A server closes the connection at
// a line above its max_control_line, 4096 bytes by default.
const maxSubject = 4000

// A write is a message that is not answered yet.
type write struct {
	size   int64  // reserved
	bytes  int    // of the message
	link   uint64 // how often the connection had been restored before
	due    time.Time
	report func(ack, error)
}

func newWriter(nc *nats.Conn, opt *Options, stats *stats) (*writer, error) {
	w := &writer{
		nc: nc, stream: opt.Stream, domain: opt.Domain, limit: opt.MaxPending, timeout: opt.Timeout, stats: stats, inbox: nc.NewInbox(),
		waiting: make(map[uint64]write),
	}
	w.room.L = &w.mu
	var err error
	if w.answers, err = nc.Subscribe(w.inbox+".*", w.onAnswer); err != nil {
		return nil, err
	}
	w.stop = routine.Start(context.Background(), w.expire)
	return w, nil
}

// reserve takes room for n bytes that are about to come. If there is none, it waits or counts a
// failure. A message larger than the limit goes alone.
func (w *writer) reserve(n int64, wait bool) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	for ; !w.closed; w.room.Wait() {
		if w.pending == 0 || w.pending+n <= w.limit {
			w.pending += n
			return nil
		}
		if !wait {
			w.stats.failed.Add(1)
			return ErrBusy
		}
	}
	w.stats.failed.Add(1)
	return ErrClosed
}

// release gives back reserved room.
func (w *writer) release(n int64) {
	w.mu.Lock()
	w.pending -= n
	w.mu.Unlock()
	w.room.Broadcast()
}

// write publishes a message for which size bytes are reserved; it gives them back when the outcome is known. It reports
// the outcome once, from any goroutine; report must not block.
func (w *writer) write(m *nats.Msg, size int64, report func(ack, error)) {
	this := write{size: size, bytes: len(m.Data), link: w.nc.Stats().Reconnects, due: time.Now().Add(w.timeout), report: report}
	if len(m.Subject) > maxSubject {
		w.finish(this, ack{}, fmt.Errorf("%w: its subject would have %d bytes, want at most %d", errTooLarge, len(m.Subject), maxSubject))
		return
	}
	// While the connection is away the client would keep the message until its sender no longer waits for it.
	if !w.nc.IsConnected() {
		w.finish(this, ack{}, errUnsent)
		return
	}
	w.mu.Lock()
	if w.closed { // since room was reserved
		w.mu.Unlock()
		w.finish(this, ack{}, ErrClosed)
		return
	}
	w.number++
	number := w.number
	w.waiting[number] = this
	w.mu.Unlock()
	m.Reply = w.inbox + "." + strconv.FormatUint(number, 36)
	if err := w.nc.PublishMsg(m); err != nil {
		kind := ErrUnknown
		if errors.Is(err, nats.ErrMaxPayload) {
			kind = errTooLarge
		}
		w.settle(number, ack{}, fmt.Errorf("%w: %w", kind, err))
	}
}

// put writes a message for which its caller holds room, and waits for the outcome, at most for the timeout.
func (w *writer) put(m *nats.Msg) (got ack, err error) {
	done := make(chan struct{})
	w.write(m, 0, func(a ack, e error) {
		got, err = a, e
		close(done)
	})
	<-done
	return got, err
}

// settle finishes a write, unless that is done.
func (w *writer) settle(number uint64, a ack, err error) {
	w.mu.Lock()
	wrote, waits := w.waiting[number]
	delete(w.waiting, number)
	w.mu.Unlock()
	if waits {
		w.finish(wrote, a, err)
	}
}

// finish reports the outcome of a write.
func (w *writer) finish(wrote write, a ack, err error) {
	switch {
	case errors.Is(err, errTooLarge):
		w.stats.refused.Add(1)
	case err != nil:
		if w.stats.failed.Add(1); errors.Is(err, ErrFull) {
			w.fullAt.Store(time.Now().UnixNano())
		}
	default:
		w.fullAt.Store(0)
		w.stats.written.Add(1)
		w.stats.bytes.Add(uint64(wrote.bytes))
		if a.Duplicate {
			w.stats.duplicates.Add(1)
		}
	}
	w.release(wrote.size) // first, for who hears of the outcome may send the next message at once
	wrote.report(a, err)
}

// onAnswer is called by the client's goroutine for each answer.
func (w *writer) onAnswer(m *nats.Msg) {
	number, _ := strconv.ParseUint(strings.TrimPrefix(m.Subject, w.inbox+"."), 36, 64) // no write has 0
	a, err := w.understand(m)
	w.settle(number, a, err)
}

// JetStream's error codes that mean that there is no room, with the remedies.
var full = map[jetstream.ErrorCode]string{
	10002: "raise the account's limits", 10023: "raise the server's limits (max_file_store)",
	10047: "raise the server's limits (max_file_store)",
	10077: "raise MaxBytes, or lower MaxAge; if the disk is full, free space and restart the server",
}

// More of JetStream's error codes.
const (
	codeTooMany  = 10167 // its own backpressure
	codeTooLarge = 10054 // above the stream's max_msg_size
)

// understand reads an answer.
func (w *writer) understand(m *nats.Msg) (ack, error) {
	if m.Header.Get("Status") == "503" {
		return ack{}, fmt.Errorf("%w: no server answers for stream %s: is it gone, or JetStream not running?", ErrUnknown, w.stream)
	}
	var a ack
	err := jsapi.Decode(m, &a)
	switch e, refused := errors.AsType[*jetstream.APIError](err); {
	case refused && full[e.ErrorCode] != "":
		return a, fmt.Errorf("%w: %s; %s", ErrFull, e.Description, full[e.ErrorCode])
	case refused && e.ErrorCode == codeTooLarge:
		return a, fmt.Errorf("%w for the max_msg_size of stream %s: send less at a time", errTooLarge, w.stream)
	case refused && e.ErrorCode == codeTooMany:
		return a, fmt.Errorf("%w: JetStream: %s", ErrBusy, e.Description)
	case refused:
		return a, fmt.Errorf("%w: JetStream error %d: %s", ErrUnknown, e.ErrorCode, e.Description)
	case err != nil:
		return a, fmt.Errorf("%w: %w", ErrUnknown, err)
	case a.Stream != w.stream || a.Sequence == 0:
		return a, fmt.Errorf("%w: stream %q took the message, want %q: another stream has these subjects too", ErrUnknown, a.Stream, w.stream)
	case w.domain != "" && a.Domain != w.domain:
		return a, fmt.Errorf("%w: a stream %s in domain %q took the message too: give each journal its own name", ErrUnknown, w.stream, a.Domain)
	}
	return a, nil
}

// expire gives up messages that are not answered in time, or were sent over an earlier connection. It is the writer's goroutine.
func (w *writer) expire(ctx context.Context) {
	for retry.Sleep(ctx, max(w.timeout/10, time.Millisecond)) == nil {
		w.mu.Lock()
		waiting, now := maps.Clone(w.waiting), time.Now()
		w.mu.Unlock()
		for number, wrote := range waiting {
			if wrote.due.Before(now) || wrote.link != w.nc.Stats().Reconnects {
				w.settle(number, ack{}, fmt.Errorf("%w within %v, or before the connection broke", ErrUnknown, w.timeout))
			}
		}
	}
}

// close refuses new messages and waits for those on their way, at most for the timeout.
func (w *writer) close() error {
	w.mu.Lock()
	w.closed = true
	w.room.Broadcast()
	for len(w.waiting) > 0 {
		w.room.Wait()
	}
	w.mu.Unlock()
	w.stop()
	if err := w.answers.Unsubscribe(); err != nil && !errors.Is(err, nats.ErrConnectionClosed) {
		return err
	}
	return nil
}
