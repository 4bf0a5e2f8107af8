package natscluster

import (
	"context"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/follow"
	"github.com/askback/askback/internal/transport/jsapi"
)

// A watch is one run of Watch. Package follow decides.
type watch struct {
	*follow.Follower
	b      *Bucket
	f      func(cluster.Change)
	hinted atomic.Uint64 // newest revision hinted at
	wake   chan struct{}
}

// Watch calls f for each existing record, then caughtUp once, then f for each change, until ctx
// ends (it returns nil). It goes on through losses of the connection; changes missed meanwhile are
// reported afterwards as one.
//
// Removals without a message, such as those of a bucket that was lost, are detected within
// a minute or so. A record that cannot be read leaves the previous one in force. One of another format
// ends the watch (see OtherFormat): to pass over it would stop the workers of its topology.
func (b *Bucket) Watch(ctx context.Context, f func(cluster.Change), caughtUp func()) error {
	w := &watch{Follower: follow.New(time.Now(), b.times), b: b, f: f, wake: make(chan struct{}, 1)}
	sub, err := b.nc.Subscribe(b.p.Changed(recordKey+"*"), w.hint)
	if err != nil {
		return err
	}
	defer func() { _ = sub.Unsubscribe() }()
	for told := false; ctx.Err() == nil; {
		if err := w.step(ctx); jsapi.Closed(err) || OtherFormat(err) {
			return err
		}
		if !told && w.CaughtUp() {
			told = true
			caughtUp()
		}
	}
	return nil
}

// hint notes the revision of a hint. It runs on a goroutine of the connection.
func (w *watch) hint(m *nats.Msg) {
	revision, _ := strconv.ParseUint(m.Header.Get("Nats-Sequence"), 10, 64)
	w.hinted.Store(revision)
	routine.Wake(w.wake)
}

// step makes the next request, or waits.
func (w *watch) step(ctx context.Context) (err error) {
	w.takeHint()
	switch s := w.Next(time.Now()); s.Request {
	case follow.Wait:
		wait(ctx, s.At, w.wake)
	case follow.ReadNewest:
		var newest uint64
		newest, err = w.b.newest(ctx)
		w.Newest(time.Now(), newest, err)
	case follow.Read:
		var next uint64
		next, err = w.b.read(ctx, s.From, w.onEntry)
		w.takeHint()
		w.Read(time.Now(), next, err)
	case follow.ReadKey:
		err = w.readKey(ctx, s.Key)
	}
	return err
}

// takeHint passes on a hint that has come meanwhile.
func (w *watch) takeHint() {
	if routine.Ready(w.wake) {
		w.Hint(time.Now(), w.hinted.Load())
	}
}

// onEntry passes an entry on if it is newer than the known one.
func (w *watch) onEntry(e entry) error {
	if strings.HasPrefix(e.key, recordKey) {
		c, err := change(e)
		if OtherFormat(err) {
			return err
		}
		if w.Entry(follow.Entry{Key: e.key, Revision: e.revision, Gone: e.gone}, err == nil) {
			w.f(c)
		}
	}
	return nil
}

// readKey reads a key in doubt from the stream's leader.
func (w *watch) readKey(ctx context.Context, key string) error {
	e, err := w.b.last(ctx, key)
	if err != nil {
		w.Key(time.Now(), follow.Entry{Key: key}, false, err)
		return err
	}
	if e.revision == 0 {
		e.key, e.gone = key, true
	}
	c, damage := change(e)
	if OtherFormat(damage) {
		return damage
	}
	if w.Key(time.Now(), follow.Entry{Key: key, Revision: e.revision, Gone: e.gone}, damage == nil, nil) {
		w.f(c)
	}
	return nil
}
