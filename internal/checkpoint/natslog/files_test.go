package natslog_test

import (
	"context"
	"io"
	"net"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/keyed/changelog"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/msgid"
)

var keeper = msgid.Alias{Operator: "keeper"}

// storeFiles stores so many files of the usual size.
func storeFiles(t *testing.T, l *natslog.Log, n uint64) (files []changelog.File) {
	w, _, err := checkpoint.Open(t.Context(), l, keeper, checkpoint.Options{})
	must.Do(t, err)
	up := changelog.InMemory(make([]byte, changelog.DefaultFileSize))
	for up.ID.Number = range n {
		for u, done := w.BeginFile(up), false; !done; {
			done = must.Get(u.Step(t.Context()))
		}
		files = append(files, up.File)
	}
	return files
}

// A narrow connection receives about a gigabit a second.
type narrow struct {
	net.Conn
	bytes int
}

func (*narrow) Dial(network, address string) (net.Conn, error) {
	c, err := net.Dial(network, address)
	return &narrow{Conn: c}, err
}

func (c *narrow) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if c.bytes += n; c.bytes > 1<<20 {
		c.bytes = 0
		time.Sleep(8 * time.Millisecond)
	}
	return n, err
}

// Twelve tasks of one worker read three files each.
func TestManyRestoresKeepTheConnection(t *testing.T) {
	s := serve(t)
	nc := must.Get(nats.Connect(s.ClientURL(), nats.SetCustomDialer(&narrow{}), nats.ReconnectWait(20*time.Millisecond)))
	defer nc.Close()
	l := open(t, nc, natslog.Options{Topology: "many"})
	file := storeFiles(t, l, 1)[0]
	h := must.Get(checkpoint.Peek(t.Context(), l, keeper, checkpoint.Options{}))
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	var all sync.WaitGroup
	for range 36 {
		all.Go(func() {
			if err := h.Fetch(ctx, file, io.Discard); err != nil {
				t.Error(err)
			}
		})
	}
	if all.Wait(); s.NumSlowConsumers() > 0 {
		t.Errorf("%d times a slow consumer, and %d reconnects", s.NumSlowConsumers(), nc.Stats().Reconnects)
	}
}

// A server that cannot open a block answers that there is no such message.
func TestUnreadableBlockIsNoDamage(t *testing.T) {
	dir, opt := t.TempDir(), natslog.Options{Topology: "blocks"}
	inDir := func(o *server.Options) { o.StoreDir = dir }
	s := serve(t, inDir)
	nc := connect(t, s)
	l := open(t, nc, opt)
	file := storeFiles(t, l, 8)[3]
	block := filepath.Join(dir, "jetstream", "$G", "streams", l.Stream(), "msgs", "2.blk")
	log, paused := &struct{ checkpoint.Log }{l}, false
	h := must.Get(checkpoint.Peek(t.Context(), log, keeper, checkpoint.Options{Pause: func(context.Context, int) error {
		paused = true
		return os.Rename(block+".away", block)
	}}))
	info := must.Get(must.Get(jetstream.New(nc)).Stream(t.Context(), l.Stream())).CachedInfo()
	s.Shutdown()
	s.WaitForShutdown()
	// The next server must not have the block in memory. At its start it reads what is in the window for duplicates.
	for time.Since(info.State.LastTime) <= info.Config.Duplicates {
		time.Sleep(time.Millisecond)
	}
	log.Log = open(t, connect(t, serve(t, inDir)), opt)
	must.Do(t, os.Rename(block, block+".away"))
	must.Do(t, os.Symlink(block, block)) // to open it fails, as with too many open files
	if err := h.Fetch(t.Context(), file, io.Discard); err != nil || !paused {
		t.Errorf("%v; it has waited: %v", err, paused)
	}
}
