package journal

import (
	"cmp"
	"context"
	"crypto/rand"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/base/routine"
)

const (
	defaultPending = 64 << 20
	// messageCost is about what a message takes in memory beside its bytes.
	messageCost = 192
	// batchBytes is the size at which a batch takes no further message.
	batchBytes = 128 << 10
)

// A backlog holds the messages of a subject until the journal has them. Core NATS has no backpressure, so a full
// one drops the newest, and counts them.
//
// Its goroutine writes one batch at a time, with a message on each line. That keeps their order when a write must
// be repeated. Each batch has an id, so that the journal stores it once.
type backlog struct {
	to           *receiver
	limit        int64
	acknowledges bool
	more         chan struct{} // has a token when messages have come, or the backlog is closed
	ended        chan struct{}
	stop         func()

	mu      sync.Mutex
	waiting []*nats.Msg
	bytes   int64 // of those, and of the messages that are being written
	closed  bool
	lost    uint64 // messages that were dropped, and whose senders do not know that
	stalled error  // why the journal does not take the batch that is being written
}

func newBacklog(to *receiver) *backlog {
	b := &backlog{to: to, acknowledges: to.subscription.acknowledges}
	b.limit = cmp.Or(to.journal.MaxPending, defaultPending)
	b.more, b.ended = make(chan struct{}, 1), make(chan struct{})
	b.stop = routine.Start(context.Background(), b.run)
	return b
}

func costOf(m *nats.Msg) int64 { return int64(m.Size()) + messageCost }

// add takes a message from the client's goroutine. A message above the limit is taken if it is the only one.
func (b *backlog) add(m *nats.Msg) {
	b.mu.Lock()
	fits := !b.closed && (b.bytes == 0 || b.bytes+costOf(m) <= b.limit)
	if fits {
		b.waiting = append(b.waiting, m)
		b.bytes += costOf(m)
	}
	b.mu.Unlock()
	if fits {
		routine.Wake(b.more)
	} else {
		b.drop(m, ErrBusy)
	}
}

// drop gives a message up.
func (b *backlog) drop(m *nats.Msg, why error) {
	if b.answers(m) {
		_ = m.Respond([]byte("-ERR " + why.Error())) // without an answer its sender repeats it too
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.lost++
}

func (b *backlog) answers(m *nats.Msg) bool { return b.acknowledges && m.Reply != "" }

func (b *backlog) state() (lost uint64, stalled error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.lost, b.stalled
}

// close takes no more messages, and stores those that wait. It drops those that are left after the timeout.
func (b *backlog) close(timeout time.Duration) {
	b.mu.Lock()
	b.closed = true
	b.mu.Unlock()
	routine.Wake(b.more)
	routine.Within(timeout, b.ended)
	b.stop()
}

func (b *backlog) run(ctx context.Context) {
	defer close(b.ended)
	for closed := false; !closed; {
		<-b.more
		b.mu.Lock()
		messages := b.waiting
		b.waiting, closed = nil, b.closed
		b.mu.Unlock()
		b.store(ctx, messages)
	}
}

// store writes messages to the journal, waits once for the disk, and answers them.
func (b *backlog) store(ctx context.Context, messages []*nats.Msg) {
	written, last := b.write(ctx, messages)
	synced := written > 0 && b.insist(ctx, func() error { return b.to.settle(ctx, last) })
	var cost int64
	for i, m := range messages {
		cost += costOf(m)
		switch {
		case i >= written:
			b.drop(m, ErrClosed)
		case synced && b.answers(m):
			_ = m.Respond([]byte("+OK")) // without an answer its sender repeats it
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.bytes -= cost
}

// write returns how many messages it has written, which is all unless ctx has ended, and the number of the last batch.
func (b *backlog) write(ctx context.Context, messages []*nats.Msg) (written int, last uint64) {
	for written < len(messages) {
		lines, id, n := b.nextBatch(messages[written:])
		put := func() error {
			header := nats.Header{nats.MsgIdHdr: {id}}
			stored, err := b.to.put(&nats.Msg{Subject: b.to.base + "nats", Header: header, Data: lines})
			last = max(last, stored.Sequence)
			return err
		}
		if !b.insist(ctx, put) {
			break
		}
		written += n
	}
	return written, last
}

// nextBatch returns the lines and the id of a batch of the first n messages. A message that its sender may repeat is
// a batch of its own.
func (b *backlog) nextBatch(messages []*nats.Msg) (lines []byte, id string, n int) {
	first := messages[0]
	lines = b.appendLine(nil, first)
	if key := b.keyOf(first); key != "" {
		return lines, messageID(first.Subject, key, first.Data), 1
	}
	for n = 1; n < len(messages) && len(lines) < batchBytes && b.keyOf(messages[n]) == ""; n++ {
		lines = append(lines, '\n')
		lines = b.appendLine(lines, messages[n])
	}
	return lines, rand.Text(), n
}

func (b *backlog) keyOf(m *nats.Msg) string {
	if !b.acknowledges {
		return ""
	}
	return m.Header.Get(nats.MsgIdHdr)
}

// appendLine leaves out a reply subject that the backlog answers itself.
func (b *backlog) appendLine(dst []byte, m *nats.Msg) []byte {
	if b.answers(m) {
		m = &nats.Msg{Subject: m.Subject, Header: m.Header, Data: m.Data}
	}
	return appendLine(dst, m)
}

// insist repeats a step until it succeeds. It reports false if ctx ends first.
func (b *backlog) insist(ctx context.Context, step func() error) bool {
	pause := retry.Backoff{Min: 10 * time.Millisecond, Max: time.Second}
	for ctx.Err() == nil {
		err := step()
		b.mu.Lock()
		b.stalled = err
		b.mu.Unlock()
		if err == nil {
			return true
		}
		_ = pause.Wait(ctx) // the loop looks at ctx
	}
	return false
}
