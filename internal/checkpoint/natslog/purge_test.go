package natslog_test

import (
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/testkit/natstest"
)

// What is synced is known in spite of reconnects, and of restarts of the process.
func TestSynced(t *testing.T) {
	natstest.Bubble(t, func(t *testing.T) {
		s := serve(t, unlistening)
		const interval = 300 * time.Millisecond
		opt := natslog.Options{Topology: "synced", SyncInterval: interval}
		var now time.Time // of the logs; the server stamps entries with the real time
		clocked := func(nc *nats.Conn, opt natslog.Options) *natslog.Log {
			t.Helper()
			l := open(t, nc, opt)
			l.UseClock(func() time.Time { return now })
			return l
		}
		nc := connect(t, s)
		l := clocked(nc, opt)
		put := func(l *natslog.Log, expect checkpoint.Pos) checkpoint.Pos {
			t.Helper()
			pos, err := l.Append(ctx, alias, expect, []byte("entry"))
			if err != nil {
				t.Fatal(err)
			}
			return pos
		}
		check := func(when string, l *natslog.Log, at checkpoint.Pos, want bool) {
			t.Helper()
			if got, err := l.Synced(ctx, alias, at); err != nil || got != want {
				t.Errorf("%s: position %d is synced: %v, %v, want %v", when, at, got, err, want)
			}
		}
		beforeFirst := time.Now()
		now = beforeFirst
		first := put(l, 0)
		afterFirst := time.Now()
		check("at once", l, first, false)
		other := clocked(connect(t, s), opt)
		check("in another process at once", other, first, false)
		check("an entry that is not there", l, first+100, false)
		now = afterFirst.Add(2 * interval)
		if err := nc.ForceReconnect(); err != nil {
			t.Fatal(err)
		}
		check("after two intervals and a reconnect", l, first, true)
		check("in another process after two intervals", other, first, true)

		attached := clocked(nc, natslog.Options{Topology: "synced", Attach: true})
		check("with the interval of the stream", attached, first, true)
		check("with another interval", clocked(nc, natslog.Options{Topology: "synced", SyncInterval: time.Hour}), first, false)

		time.Sleep(interval + time.Millisecond) // the next entries are younger by more than an interval
		last := first
		for range 20 {
			last = put(l, last)
		}
		settled := func(want checkpoint.Pos) {
			t.Helper()
			if got, err := clocked(nc, opt).Settled(ctx, alias); err != nil || got != want {
				t.Errorf("settled up to %d, %v, want %d", got, err, want)
			}
		}
		now = beforeFirst.Add(5 * interval / 2)
		settled(0) // the oldest is not old enough for a sweep to be worth while
		now = afterFirst.Add(3 * interval)
		settled(first)
		old := last
		now = time.Now().Add(2 * interval)
		time.Sleep(time.Millisecond) // the next entries are not quite two intervals old
		for range 20 {
			last = put(l, last)
		}
		settled(old)
		check("the newest", l, last, false)
	})
}

// The log of a task that is restarted in a new process again and again stays bounded, though no process lives for two sync
// intervals.
func TestBoundedUnderRestarts(t *testing.T) {
	natstest.Bubble(t, func(t *testing.T) {
		s := serve(t, unlistening)
		opt := natslog.Options{Topology: "restarts", SyncInterval: 200 * time.Millisecond}
		nc := connect(t, s)
		const each = 100 << 10
		most, began := uint64(0), time.Now()
		for time.Since(began) < 4*time.Second {
			l := open(t, connect(t, s), opt)
			w, _, err := checkpoint.Open(ctx, l, alias, checkpoint.Options{})
			if err != nil {
				t.Fatal(err)
			}
			up := w.Begin([][]byte{make([]byte, each)}, true)
			for done := false; !done; {
				if done, err = up.Step(ctx); err != nil {
					t.Fatal(err)
				}
			}
			if err := w.Purge(ctx); err != nil {
				t.Fatal(err)
			}
			time.Sleep(50 * time.Millisecond)
			most = max(most, size(t, nc, l.Stream()))
		}
		// Three intervals pass before a sweep, which leaves two, and two snapshots.
		if bound := uint64((3*200/50 + 12) * each); most > bound {
			t.Errorf("the log has taken %d bytes, want %d at most", most, bound)
		}
	})
}

func size(t testing.TB, nc *nats.Conn, stream string) uint64 {
	t.Helper()
	js, err := jetstream.New(nc)
	if err != nil {
		t.Fatal(err)
	}
	s, err := js.Stream(ctx, stream)
	if err != nil {
		t.Fatal(err)
	}
	return s.CachedInfo().State.Bytes
}
