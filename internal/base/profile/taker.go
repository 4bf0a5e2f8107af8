package profile

import (
	"context"
	"sync"
	"time"
)

// A Taker takes profiles for requests that cannot wait for the answer: the first one begins a profile, and the same request returns
// it as soon as it is done. Its methods may be called from any goroutine. The zero value is ready for use.
type Taker struct {
	mu    sync.Mutex
	last  *taken
	ended bool
	work  sync.WaitGroup
}

// taken is a profile that was asked for.
type taken struct {
	by     string
	cancel context.CancelFunc
	done   bool
	data   []byte
	err    error
}

// keep is how long a profile waits for the request that returns it.
const keep = 30 * time.Second

// Ask returns the profile that was asked for by that name, or nil while it is being taken. Another one meanwhile is ErrBusy.
func (t *Taker) Ask(by string, q Query) ([]byte, error) {
	if err := q.Check(); err != nil {
		return nil, err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.last != nil && t.last.by == by:
		return t.last.data, t.last.err
	case t.ended || t.last != nil && !t.last.done:
		return nil, ErrBusy
	}
	ctx, cancel := context.WithCancel(context.Background())
	p := &taken{by: by, cancel: cancel}
	t.last = p
	t.work.Go(func() {
		defer cancel()
		data, err := Take(ctx, q)
		t.mu.Lock()
		defer t.mu.Unlock()
		p.data, p.err, p.done = data, err, true
		time.AfterFunc(keep, func() { t.forget(p) })
	})
	return nil, nil
}

func (t *Taker) forget(p *taken) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.last == p {
		t.last = nil
	}
}

// Close breaks off a profile that is being taken, and waits for its end. No other begins after it.
func (t *Taker) Close() {
	t.mu.Lock()
	t.ended = true
	if t.last != nil {
		t.last.cancel()
	}
	t.mu.Unlock()
	t.work.Wait()
}
