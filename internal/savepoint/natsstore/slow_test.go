package natsstore_test

import (
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/savepoint/natsstore"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
)

// A slowLink carries 1 MiB a second to a server, and buffers 8 MiB as a socket may.
type slowLink struct {
	server *server.Server
	pumps  sync.WaitGroup
}

func (l *slowLink) InProcessConn() (net.Conn, error) {
	far, err := l.server.InProcessConn()
	if err != nil {
		return nil, err
	}
	client, near := net.Pipe()
	pieces := make(chan []byte, 512)
	l.pumps.Go(func() { _, _ = io.Copy(near, far); _ = near.Close() })
	l.pumps.Go(func() {
		defer close(pieces)
		for {
			piece := make([]byte, 16<<10)
			n, err := near.Read(piece)
			if err != nil {
				return
			}
			pieces <- piece[:n]
		}
	})
	l.pumps.Go(func() {
		defer far.Close()
		for piece := range pieces {
			time.Sleep(time.Duration(len(piece)) * time.Second >> 20)
			_, _ = far.Write(piece) // the other pump notices an end
		}
	})
	return client, nil
}

// A block that waits for the link is not lost. Sent again it would take the link, and the store's room.
func TestPutOverSlowLink(t *testing.T) {
	natstest.Bubble(t, func(t *testing.T) {
		link := &slowLink{server: natstest.Serve(t, &server.Options{DontListen: true, JetStream: true, StoreDir: t.TempDir()})}
		defer link.pumps.Wait()
		nc := must.Get(nats.Connect("", nats.InProcessServer(link), nats.PingInterval(time.Second), nats.ReconnectWait(20*time.Millisecond)))
		defer nc.Close()
		s := must.Get(natsstore.Create(t.Context(), nc, words, natsstore.Options{}))
		const tasks = 8
		var putting sync.WaitGroup
		want, began := 0, time.Now()
		for task := range tasks {
			blocks := blocksOf(task, tasks, 10, 120<<10)
			want += len(blocks)
			putting.Go(func() { put(t, s, blocks) })
		}
		putting.Wait()
		if got := must.Get(s.Holds(t.Context(), nil)); got != uint64(want) || nc.Stats().Reconnects > 0 {
			t.Errorf("%d blocks for %d after %v and %d reconnects", got, want, time.Since(began), nc.Stats().Reconnects)
		}
	})
}
