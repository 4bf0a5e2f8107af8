package natslog_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/msgid"
)

// A slowLink carries 1 MiB a second from a server. Each connection breaks after so many bytes.
type slowLink struct {
	server  *server.Server
	breaks  int
	carried atomic.Int64
	pumps   sync.WaitGroup
}

func (l *slowLink) InProcessConn() (net.Conn, error) {
	far, err := l.server.InProcessConn()
	if err != nil {
		return nil, err
	}
	client, near := net.Pipe()
	l.pumps.Go(func() { _, _ = io.Copy(far, near); _ = far.Close() })
	l.pumps.Go(func() {
		defer near.Close()
		for buf, left := make([]byte, 16<<10), l.breaks; left > 0; {
			n, err := far.Read(buf)
			time.Sleep(time.Duration(n>>10) * time.Millisecond)
			if _, failed := near.Write(buf[:n]); err != nil || failed != nil {
				return
			}
			left -= n
			l.carried.Add(int64(n))
		}
	})
	return client, nil
}

var pausing = checkpoint.Options{Pause: func(ctx context.Context, _ int) error { return retry.Sleep(ctx, 20*time.Millisecond) }}

// each calls f for so many tasks at once, each with a state of its own.
func each(t *testing.T, tasks, size int, f func(context.Context, msgid.Alias, []byte) error) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var all sync.WaitGroup
	for i := range tasks {
		all.Go(func() {
			if err := f(ctx, msgid.Alias{Operator: "keep", Index: i}, bytes.Repeat([]byte{byte(i)}, size)); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
}

func snapshotAll(t *testing.T, l checkpoint.Log, tasks, size int) {
	each(t, tasks, size, func(ctx context.Context, task msgid.Alias, state []byte) error {
		w, _, err := checkpoint.Open(ctx, l, task, pausing)
		if err != nil {
			return err
		}
		for up, done := w.Begin([][]byte{state}, true), false; !done && err == nil; {
			done, err = up.Step(ctx)
		}
		return err
	})
}

func restoreAll(t *testing.T, l checkpoint.Log, tasks, size int) {
	each(t, tasks, size, func(ctx context.Context, task msgid.Alias, state []byte) error {
		_, h, err := checkpoint.Open(ctx, l, task, pausing)
		if err == nil && (len(h.Chain) != 1 || !bytes.Equal(h.Chain[0], state)) {
			err = fmt.Errorf("%v is restored with another state", task)
		}
		return err
	})
}

func TestRestoreOverSlowLink(t *testing.T) {
	const size = 14 << 20
	for name, c := range map[string]struct{ tasks, breaks int }{
		"one task": {1, 1 << 30}, "many tasks": {14, 1 << 30}, "a link that breaks": {1, 3 << 20},
	} {
		t.Run(name, func(t *testing.T) {
			natstest.Bubble(t, func(t *testing.T) {
				link := &slowLink{server: serve(t, unlistening), breaks: c.breaks}
				defer link.pumps.Wait()
				opt := natslog.Options{Topology: "slow", Timeout: 5 * time.Second}
				snapshotAll(t, open(t, connect(t, link.server), opt), c.tasks, size/c.tasks)
				nc := must.Get(nats.Connect("", nats.InProcessServer(link), nats.PingInterval(time.Second), nats.ReconnectWait(20*time.Millisecond)))
				defer nc.Close()
				restoreAll(t, open(t, nc, opt), c.tasks, size/c.tasks)
				t.Logf("%d KiB were carried, with %d reconnects", link.carried.Load()>>10, nc.Stats().Reconnects)
				if link.carried.Load() > size*3/2 {
					t.Errorf("that is too much for a state of %d KiB", size>>10)
				}
			})
		})
	}
}

// The server answers 429 while more than max_buffered_size waits for a stream. That fails no task.
func TestUploadsMeetTooManyRequests(t *testing.T) {
	s := serve(t, func(o *server.Options) { o.StreamMaxBufferedSize, o.SyncAlways = 300<<10, true })
	var refused atomic.Bool
	nc := connect(t, s)
	must.Get(nc.Subscribe("_INBOX.>", func(m *nats.Msg) {
		if bytes.Contains(m.Data, []byte(`"code":429`)) {
			refused.Store(true)
		}
	}))
	l := open(t, nc, natslog.Options{Topology: "busy"})
	for round := 0; !refused.Load() && !t.Failed(); round++ {
		if round == 50 {
			t.Fatal("the server has refused nothing")
		}
		snapshotAll(t, l, 16, 512<<10)
	}
	restoreAll(t, l, 16, 512<<10)
}
