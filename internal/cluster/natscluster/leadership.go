package natscluster

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/lease"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/transport/jsapi"
	"github.com/askback/askback/msgid"
)

// A Leadership is the right of one nimbus to write, for one epoch. It implements cluster.Writer. Its methods may be
// called from any goroutine; Close it when it is over.
//
// Each write is conditional on the sequence number of the epoch's key: the server itself rejects the writes of a leader
// that was paused or cut off and has not noticed that another has taken over. If the bucket is lost and made anew, the
// leader is deposed too: everything starts over from the new bucket.
type Leadership struct {
	*Bucket
	holder *lease.Holder // belongs to keep, but for its Epoch and Fence
	until  atomic.Pointer[time.Time]

	// writing holds one token: JetStream with replicas rejects two concurrent writes with the same condition.
	writing chan struct{}
	// inDoubt is a write whose outcome is unknown. The next write waits for it, since it might overtake it.
	inDoubt *nats.Msg
	full    atomic.Bool // the store had no room for the last renewal

	ctx      context.Context // ends with the leadership
	end      context.CancelCauseFunc
	renewing sync.WaitGroup
	close    sync.Once
}

var _ cluster.Writer = (*Leadership)(nil)

func newLeadership(b *Bucket, h *lease.Holder) *Leadership {
	l := &Leadership{Bucket: b, holder: h, writing: make(chan struct{}, 1)}
	l.writing <- struct{}{}
	l.floor.Store(h.Fence)
	l.noteUntil()
	l.ctx, l.end = context.WithCancelCause(context.Background())
	return l
}

func (l *Leadership) start(p *pace) { l.renewing.Go(func() { l.keep(p) }) }

// keep renews the lease until a renewal is late, or the leadership ends otherwise.
func (l *Leadership) keep(pace *pace) {
	for l.ctx.Err() == nil {
		s := l.holder.Next(time.Now())
		ctx, cancel := context.WithDeadline(l.ctx, s.At)
		sent := time.Now()
		var v lease.Value
		var err error
		switch s.Request {
		case lease.Over:
			l.end(l.holder.Err())
		case lease.Wait:
			<-ctx.Done()
		case lease.WriteLease:
			v.Revision, err = l.writeLease(ctx, s)
			l.holder.LeaseWritten(time.Now(), sent, v.Revision, err)
			l.full.Store(l.holder.Full())
			pace.noteWrite(sent, err)
		case lease.ReadLease:
			v, err = l.value(ctx, leaseKey)
			l.holder.LeaseRead(time.Now(), v, err)
		case lease.ReadEpoch:
			v, err = l.value(ctx, epochKey)
			l.holder.EpochRead(time.Now(), v, err)
		}
		cancel()
		l.noteUntil()
		if jsapi.Closed(err) {
			l.end(err)
		}
	}
}

// Epoch implements Writer.
func (l *Leadership) Epoch() uint64 { return l.holder.Epoch }

func (l *Leadership) noteUntil() {
	until := l.holder.Until()
	l.until.Store(&until)
}

// Leads implements Writer.
func (l *Leadership) Leads() bool { return l.ctx.Err() == nil && time.Now().Before(*l.until.Load()) }

// Done is closed when the leadership is over. No other nimbus leads before that.
func (l *Leadership) Done() <-chan struct{} { return l.ctx.Done() }

// Full reports whether the store had no room for the last renewal of the lease, so that nothing can be written.
func (l *Leadership) Full() bool { return l.full.Load() }

// Err returns why the leadership is over, and nil before that.
func (l *Leadership) Err() error { return context.Cause(l.ctx) }

// ErrClosed occurs after Close.
var ErrClosed = errors.New("leadership closed")

// Close ends the leadership and gives the lease up, so that another candidate need not wait for it to expire.
func (l *Leadership) Close() error {
	var err error
	l.close.Do(func() {
		held := l.ctx.Err() == nil
		l.end(ErrClosed)
		l.renewing.Wait()
		if held {
			ctx, cancel := context.WithTimeout(context.Background(), tryTimeout)
			defer cancel()
			err = l.releaseLease(ctx, l.holder.Revision())
		}
	})
	return err
}

// PutRecord implements Writer. It sets the record's Epoch.
func (l *Leadership) PutRecord(ctx context.Context, r *cluster.Record) (uint64, error) {
	if err := r.Instance.Check(); err != nil {
		return 0, err
	}
	r.Epoch = l.holder.Epoch
	return l.put(ctx, recordKey+r.Instance.Name(), struct {
		*cluster.Record
		Format int `json:"format"` // see checkFormat
	}{r, stored.Format})
}

// DeleteRecord implements Writer.
func (l *Leadership) DeleteRecord(ctx context.Context, name string) error {
	if err := cluster.CheckName("topology", name, cluster.MaxName); err != nil {
		return err
	}
	return l.remove(ctx, recordKey+name)
}

// PutHost implements Writer.
func (l *Leadership) PutHost(ctx context.Context, h *cluster.Host) error {
	if err := cluster.CheckName("supervisor", h.Name, msgid.MaxName); err != nil {
		return err
	}
	_, err := l.put(ctx, hostKey+h.Name, h)
	return err
}

// DeleteHost implements Writer.
func (l *Leadership) DeleteHost(ctx context.Context, name string) error {
	if err := cluster.CheckName("supervisor", name, msgid.MaxName); err != nil {
		return err
	}
	return l.remove(ctx, hostKey+name)
}

func (l *Leadership) put(ctx context.Context, key string, value any) (uint64, error) {
	data, err := json.Marshal(value)
	if err != nil {
		return 0, fmt.Errorf("write %s: %w", key, err)
	}
	m := nats.NewMsg(l.subject(key))
	m.Data = data
	return l.write(ctx, m)
}

// remove leaves a marker for watchers, which expires.
func (l *Leadership) remove(ctx context.Context, key string) error {
	m := nats.NewMsg(l.subject(key))
	m.Header.Set(operation, "PURGE")
	m.Header.Set(rollup, "sub")
	m.Header.Set(ttlHeader, deletedTTL.String())
	_, err := l.write(ctx, m)
	return err
}

// write stores a message if this is still the newest epoch. When ctx ends before the outcome is known (ErrUnknown), the
// message may still be stored, but before any later one.
func (l *Leadership) write(ctx context.Context, m *nats.Msg) (revision uint64, err error) {
	ctx, cancel := l.bound(ctx)
	defer cancel()
	select {
	case <-l.writing:
		defer func() { l.writing <- struct{}{} }()
	case <-ctx.Done():
		return 0, fmt.Errorf("write %s: %w", m.Subject, context.Cause(ctx))
	}
	m.Header.Set(expectSequence, strconv.FormatUint(l.holder.Fence, 10))
	m.Header.Set(expectSubject, l.subject(epochKey))
	m.Header.Set(nats.MsgIdHdr, rand.Text())
	if l.inDoubt != nil {
		if _, err := l.writeUntilKnown(ctx, l.inDoubt); err != nil && l.inDoubt != nil {
			return 0, fmt.Errorf("write %s: an earlier write: %w", m.Subject, err)
		}
	}
	if revision, err = l.writeUntilKnown(ctx, m); err != nil {
		return 0, fmt.Errorf("write %s: %w", m.Subject, err)
	}
	return revision, nil
}

// writeUntilKnown sends a message until its outcome is known.
func (l *Leadership) writeUntilKnown(ctx context.Context, m *nats.Msg) (revision uint64, err error) {
	l.inDoubt = m
	w, doubtful := lease.NewWrite(l.holder.Fence), false
	for over := false; !over && ctx.Err() == nil; {
		switch s := w.Next(time.Now()); s.Request {
		case lease.Over:
			over = true
		case lease.Wait:
			_ = retry.Sleep(ctx, time.Until(s.At))
		case lease.Store:
			revision, err := l.publish(ctx, m)
			if doubtful && errors.Is(err, cluster.ErrFull) { // the earlier try may have been stored
				revision, err = l.stored(ctx, m, err)
			}
			doubtful = doubtful || unknown(err)
			w.Stored(time.Now(), revision, err)
		case lease.ReadEpoch:
			v, err := l.value(ctx, epochKey)
			w.EpochRead(time.Now(), v, err)
		}
	}
	revision, err = w.Outcome()
	switch {
	case err == nil:
		l.floor.Store(revision)
	case errors.Is(err, cluster.ErrDeposed):
		l.end(err)
	case ctx.Err() != nil:
		return 0, fmt.Errorf("%w: %w", cluster.ErrUnknown, context.Cause(ctx))
	case unknown(err):
		return 0, err
	}
	l.inDoubt = nil
	return revision, err
}

// stored returns the revision of a message if the bucket has it, and otherwise the error with which a repetition was refused.
func (l *Leadership) stored(ctx context.Context, m *nats.Msg, refused error) (uint64, error) {
	e, err := readLast(ctx, l.nc, l.stream(), m.Subject, l.patience)
	switch {
	case err != nil:
		return 0, err
	case e.header.Get(nats.MsgIdHdr) == m.Header.Get(nats.MsgIdHdr):
		return e.revision, nil
	}
	return 0, refused
}

// unknown reports whether a write may or may not have been stored.
func unknown(err error) bool { return errors.Is(err, cluster.ErrUnknown) }

// bound returns a context that also ends with the leadership.
func (l *Leadership) bound(ctx context.Context) (context.Context, context.CancelFunc) {
	both, cancel := context.WithCancelCause(ctx)
	stop := context.AfterFunc(l.ctx, func() { cancel(context.Cause(l.ctx)) })
	return both, func() { stop(); cancel(nil) }
}

// Records implements Reader.
func (l *Leadership) Records(ctx context.Context) ([]cluster.Change, error) {
	return readWhileLeading(ctx, l, l.Bucket.Records)
}

// Hosts implements Reader.
func (l *Leadership) Hosts(ctx context.Context) ([]cluster.Host, error) {
	return readWhileLeading(ctx, l, l.Bucket.Hosts)
}

// readWhileLeading ends a read with the leadership, and then adds the reason to its error.
func readWhileLeading[T any](ctx context.Context, l *Leadership, read func(context.Context) (T, error)) (T, error) {
	ctx, cancel := l.bound(ctx)
	defer cancel()
	all, err := read(ctx)
	if err != nil && ctx.Err() != nil {
		err = fmt.Errorf("%w: %w", context.Cause(ctx), err)
	}
	return all, err
}
