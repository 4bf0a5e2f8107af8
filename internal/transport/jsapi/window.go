package jsapi

import (
	"context"
	"iter"
	"slices"
	"sync"
	"time"
)

// A Window bounds the bytes that the readers of one connection have asked for and not yet received.
//
// A server sends a whole batch at once, and the answers to pings queue behind it. After two seconds
// of that the client takes the server for dead, and all batches are lost. So once a batch was slow,
// readers share what the link carries in half a second. Until then nobody waits.
//
// The zero value is ready for use.
type Window struct {
	mu      sync.Mutex
	size    int       // bytes
	until   time.Time // when size ceases to hold
	used    int
	waiting []claim // oldest first; one for each reader at most
}

// A claim waits for a part of the window.
type claim struct {
	want    int
	granted chan int
}

const (
	windowTime = 500 * time.Millisecond
	windowLife = 10 * time.Second // after the last slow batch
	// The time of a batch below bulk is that of the server, and says nothing of the link.
	bulk       = 64 << 10
	leastClaim = 256 << 10 // a batch has at least one message, which may be that long
	mostWindow = 1 << 28
)

// Batch is Stream.Batch with at most the bytes that the window allows. It receives the whole batch
// before it yields, so a slow reader does not hold the window.
func (w *Window) Batch(ctx context.Context, s Stream, q Query, patience time.Duration) iter.Seq2[Message, error] {
	return func(yield func(Message, error) bool) {
		all, err := w.receive(ctx, s, q, patience)
		for _, m := range all {
			if !yield(m, nil) {
				return
			}
		}
		if err != nil {
			yield(Message{}, err)
		}
	}
}

func (w *Window) receive(ctx context.Context, s Stream, q Query, patience time.Duration) (all []Message, _ error) {
	c := claim{max(q.MaxBytes, leastClaim), make(chan int, 1)}
	w.change(func() { w.waiting = append(w.waiting, c) })
	select {
	case n := <-c.granted:
		q.MaxBytes = min(q.MaxBytes, n)
		defer w.change(func() { w.used -= n })
	case <-ctx.Done():
		w.change(func() { w.withdraw(c) })
		return nil, ctx.Err()
	}
	began, before, got, took := time.Now(), s.Conn.Stats().InBytes, 0, time.Duration(0)
	defer func() {
		if got >= bulk {
			carried := s.Conn.Stats().InBytes - before // for all readers
			w.change(func() { w.adapt(carried, took) })
		}
	}()
	for m, err := range s.Batch(ctx, q, patience) {
		if err != nil {
			return all, err
		}
		all, got, took = append(all, m), got+len(m.Data), time.Since(began)
	}
	return all, nil
}

// change calls edit under the lock, and then grants the claims that fit.
func (w *Window) change(edit func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for edit(); len(w.waiting) > 0; w.waiting = w.waiting[1:] {
		n := w.waiting[0].want
		if time.Now().Before(w.until) {
			if n = min(n, w.size-w.used); n < leastClaim {
				return
			}
		}
		w.used += n
		w.waiting[0].granted <- n
	}
}

func (w *Window) withdraw(c claim) {
	if i := slices.Index(w.waiting, c); i >= 0 {
		w.waiting = slices.Delete(w.waiting, i, i+1)
	} else {
		w.used -= <-c.granted
	}
}

// adapt notes that the connection has carried so many bytes while a batch came.
func (w *Window) adapt(carried uint64, took time.Duration) {
	fits := min(float64(carried)*float64(windowTime)/float64(took+1), mostWindow)
	if w.size = max(int(fits), leastClaim); took > windowTime/2 {
		w.until = time.Now().Add(windowLife)
	}
}
