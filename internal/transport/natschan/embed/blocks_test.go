package embed

import (
	"bytes"
	"reflect"
	"runtime/debug"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
)

// blocksInMemory returns how many blocks the server has, and how many of them have a cache.
func blocksInMemory(s *Server) (all, cached int) {
	for _, store := range storesOf(s) {
		locked(store, "blks", reflect.Slice, func(blocks reflect.Value) {
			for _, block := range blocks.Seq2() {
				locked(block, "ecache", reflect.Struct, func(cache reflect.Value) {
					if all++; !cache.FieldByName("weak").IsZero() {
						cached++
					}
				})
			}
		})
	}
	return all, cached
}

// By itself the server would keep them for ten seconds.
func TestBlocksLeaveMemory(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // it would take some of them
	natstest.Bubble(t, func(t *testing.T) {
		s := must.Get(Start(Options{Dir: t.TempDir()}))
		defer s.Stop()
		nc := must.Get(nats.Connect("", nats.InProcessServer(s.InProcess())))
		defer nc.Close()
		js := must.Get(nc.JetStream())
		// The size of its blocks follows from the first limit of a stream.
		must.Get(js.AddStream(&nats.StreamConfig{Name: "log", MaxBytes: 100_000}))
		must.Get(js.UpdateStream(&nats.StreamConfig{Name: "log"}))
		const messages = 60
		body := func(i int) []byte { return bytes.Repeat([]byte{byte(i)}, 10_000) }
		check := func(after string) {
			time.Sleep(4 * evictEvery)
			if all, cached := blocksInMemory(s); all < 3*keptBlocks || cached == 0 || cached > keptBlocks+1 {
				t.Errorf("after %s, %d of %d blocks are in memory", after, cached, all)
			}
		}
		for i := range messages {
			must.Get(js.Publish("log", body(i)))
		}
		check("writing")
		for i := 0; i < messages; i += 3 { // the first of each block: the server drops one whose last is read
			if m := must.Get(js.GetMsg("log", uint64(i+1))); !bytes.Equal(m.Data, body(i)) {
				t.Fatalf("message %d differs", i)
			}
		}
		check("reading")
	})
}
