package natschan_test

import (
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/transport/natschan"
	"github.com/askback/askback/internal/transport/natschan/embed"
	"github.com/askback/askback/internal/transport/pieces"
)

// A sender waits for its receiver. One that has missed the first pieces gets nothing of that message, and all of the next.
func TestLongMessageWithLostPieces(t *testing.T) {
	s := startServer(t, embed.Options{MaxPayload: 64 << 10})
	tr := dial(t, natschan.Config{Topology: "wc", InProcess: s.InProcess()})
	nc := must.Get(nats.Connect("", nats.InProcessServer(s.InProcess()), nats.Timeout(timeout)))
	defer nc.Close()
	wire := must.Get(nc.SubscribeSync("askback.wc.data.>"))
	must.Do(t, nc.Flush())
	from, text := join(t, tr, split1), strings.Repeat("0123456789", 600_000)
	var sender sync.WaitGroup
	sender.Go(func() { _ = from.Send(channel.Data, count3, []byte("lost"+text)) })
	for p := (pieces.Piece{}); p.Kind != pieces.Probe; {
		if p = pieces.Decode(must.Get(wire.NextMsg(time.Minute)).Data); p.Offset > 3<<20 {
			t.Fatalf("%d bytes were sent without a receipt", p.Offset)
		}
	}
	to := join(t, tr, count3)
	sender.Wait()
	alike := string(pieces.Piece{}.Append(nil))
	from.send(t, channel.Data, count3, text)
	from.send(t, channel.Data, count3, alike)
	if to.wait(t, 2); to.text() != text+alike {
		t.Errorf("got %.20q", to.all())
	}
}
