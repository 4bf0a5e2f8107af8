package executor

import (
	"sync"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/task"
)

// An inbox is the one way to a task's goroutine, for messages from the transport and for answers of its log. It is
// bounded: a message beyond the bound is dropped and counted, and is asked for again like any other that was lost.
// Credits keep the task away from there. Answers are never dropped; there are few.
type inbox struct {
	mu      sync.Mutex
	in      []letter
	bytes   int
	dropped uint64
	dozing  bool          // see doze
	notify  chan struct{} // holds a token while in may be non-empty
}

// A letter is a message, or a call: an answer of the log, or a visit.
type letter struct {
	message channel.Message
	call    func(*task.Core) error // its error ends the incarnation
	visits  bool                   // the call may touch the operator
}

const (
	inboxLetters = 1 << 18
	inboxBytes   = 128 << 20
	dozeBytes    = 128 << 10
)

func newInbox() *inbox { return &inbox{notify: make(chan struct{}, 1)} }

// deliver takes a message from the transport. It does not block.
func (b *inbox) deliver(m channel.Message) {
	b.mu.Lock()
	if len(b.in) >= inboxLetters || b.bytes >= inboxBytes {
		b.dropped++
		b.mu.Unlock()
		return
	}
	b.bytes += len(m.Payload)
	b.put(letter{message: m})
}

// post has a function called on the task's goroutine.
func (b *inbox) post(call func(*task.Core) error) {
	b.mu.Lock()
	b.put(letter{call: call})
}

// invite is post for a function that must not run within a call of the operator.
func (b *inbox) invite(visit func(*task.Core)) {
	b.mu.Lock()
	b.put(letter{call: func(c *task.Core) error { visit(c); return nil }, visits: true})
}

// put appends a letter and unlocks the inbox.
func (b *inbox) put(l letter) {
	b.in = append(b.in, l)
	wakes := len(b.in) == 1
	if b.dozing {
		wakes = b.bytes >= dozeBytes || !mayWait(l.message)
		b.dozing = !wakes
	}
	b.mu.Unlock()
	if wakes {
		b.wake()
	}
}

// doze lets routine messages gather until the next take, up to dozeBytes. The task must set a timer.
func (b *inbox) doze() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.dozing = true
}

// mayWait reports whether a message is a frame, a mark or an ACK, and so no part of an ASK or a hello.
func mayWait(m channel.Message) bool {
	return len(m.Payload) > 3 && (m.Kind == channel.Data || m.Kind == channel.Control && channel.SignalKind(m.Payload[3]) == channel.Ack)
}

// wake ends the sleep of the task's goroutine.
func (b *inbox) wake() {
	select {
	case b.notify <- struct{}{}:
	default:
	}
}

// take returns all letters, in the order they came. The slice that it took before is used again.
func (b *inbox) take(spare []letter) []letter {
	b.mu.Lock()
	defer b.mu.Unlock()
	taken := b.in
	b.in, b.bytes, b.dozing = spare[:0], 0, false
	return taken
}

// lost returns how many messages were dropped.
func (b *inbox) lost() uint64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.dropped
}
