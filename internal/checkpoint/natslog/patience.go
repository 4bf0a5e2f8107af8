package natslog

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
)

// firstPatience is how long the answer to an append may take at first. Answers take some milliseconds.
const firstPatience = 250 * time.Millisecond

// A patience is how long the answer to a request may take. A NATS server that dies takes the requests with it that it has
// received, and a client of another server is not told: until the request counts as lost, the task's output stands still. So the
// patience is short at first, and follows the answers of a slow server: a request that counts as lost too soon costs the log a
// reading and a second append, which it refuses.
type patience struct {
	d     atomic.Int64
	least time.Duration // tests raise it
}

func (p *patience) get() time.Duration { return max(time.Duration(p.d.Load()), firstPatience, p.least) }

// note notes how long an answer took. The patience is four times as long, and forgets slow answers within some dozen.
func (p *patience) note(took time.Duration) {
	now := p.get()
	p.d.Store(int64(max(4*took, now-now/16)))
}

// lost notes that no answer came in time.
func (p *patience) lost(limit time.Duration) { p.d.Store(int64(min(2*p.get(), limit))) }

// unwatched is how long a request goes without a goroutine that watches it. Most are answered sooner.
const unwatched = 10 * time.Millisecond

// request sends a request whose answer is one message, and returns it within the log's patience. It
// also ends as an operation under Log.limit does.
func (l *Log) request(ctx context.Context, m *nats.Msg) (*nats.Msg, error) {
	sent, most := time.Now(), l.patience.get()
	if _, limited := ctx.Deadline(); !limited {
		most = min(most, l.opt.Timeout)
	}
	patient, end := context.WithCancelCause(ctx)
	defer end(nil)
	broken := l.nc.StatusChanged(nats.RECONNECTING, nats.DISCONNECTED)
	defer l.nc.RemoveStatusListener(broken)
	watch := time.AfterFunc(min(most, unwatched), func() {
		select {
		case <-patient.Done():
		case <-broken:
			end(nats.ErrDisconnected)
		case <-time.After(most - time.Since(sent)):
			end(context.DeadlineExceeded)
		}
	})
	defer watch.Stop()
	reply, err := l.nc.RequestMsgWithContext(patient, m)
	switch {
	case err == nil:
		l.patience.note(time.Since(sent))
	case patient.Err() != nil && ctx.Err() == nil:
		if err = context.Cause(patient); errors.Is(err, context.DeadlineExceeded) {
			l.patience.lost(l.opt.Timeout)
		}
	}
	return reply, err
}
