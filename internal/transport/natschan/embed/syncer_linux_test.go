package embed_test

import (
	"math"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/testkit/disktest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/transport/natschan/embed"
)

func TestSyncer(t *testing.T) {
	dir, ctx := t.TempDir(), t.Context()
	disktest.NeedsDirtyPages(t, dir)
	s := must.Get(embed.Start(embed.Options{Dir: dir, SyncOnRequest: true, SyncInterval: time.Hour}))
	defer func() { must.Do(t, s.Stop()) }()
	nc := must.Get(nats.Connect("", nats.InProcessServer(s.InProcess())))
	defer nc.Close()
	js := must.Get(jetstream.New(nc))
	var syncs atomic.Int64
	syncer := s.Syncer("S", 0, func(uint64) { syncs.Add(1) })
	publish := func(n int) {
		for range n {
			must.Get(js.Publish(ctx, "S", make([]byte, 512<<10)))
		}
	}
	check := func(when string, least int) {
		t.Helper()
		blocks := must.Get(filepath.Glob(filepath.Join(dir, "jetstream/$G/streams/S/msgs/*.blk")))
		if len(blocks) < least {
			t.Fatalf("%s there are the blocks %q, want %d", when, blocks, least)
		}
		for _, block := range blocks {
			if disktest.Unsynced(t, block) {
				t.Errorf("%s %s is not on the disk", when, block)
			}
		}
	}
	for range 2 { // the second stream has the name of the first, and lower numbers
		stream := must.Get(js.CreateStream(ctx, jetstream.StreamConfig{Name: "S"}))
		publish(1)
		must.Do(t, syncer.Sync(ctx, math.MaxUint64))
		check("after the first sync", 1)

		publish(20)
		syncs.Store(0)
		var waiters sync.WaitGroup
		for range 64 {
			waiters.Go(func() { must.Do(t, syncer.Sync(ctx, math.MaxUint64)) })
		}
		waiters.Wait()
		check("after a new block", 2)
		if syncs.Load() != 1 || syncer.Last() != 21 {
			t.Errorf("%d syncs up to message %d, want 1 up to 21", syncs.Load(), syncer.Last())
		}

		// This fails with a new nats-server: read its filestore.go before you raise groupingServer.
		if !embed.SyncsReplacedFiles(s, "S") {
			t.Error("the server does not sync a block that it writes anew")
		}
		must.Do(t, stream.Purge(ctx))
		publish(1)
		must.Do(t, syncer.Sync(ctx, math.MaxUint64))
		check("after a purge", 1)
		must.Do(t, js.DeleteStream(ctx, "S"))
	}
}
