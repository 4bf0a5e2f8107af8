package journal

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/transport/natschan/embed"
)

// A request of unknown length holds only its own size while it waits for the stream.
func TestWaitingRequestsHoldTheirSize(t *testing.T) {
	server := must.Get(embed.Start(embed.Options{Listen: "127.0.0.1:0"}))
	defer func() { _ = server.Stop() }()
	nc := must.Get(nats.Connect(server.URL(), natstest.Patient))
	defer nc.Close()
	stream := make(chan *nats.Msg, 1) // it answers only at the end
	must.Get(nc.ChanSubscribe("journal.S.>", stream))
	j := &Journal{opt: Options{Stream: "S", MaxBody: 1000, MaxPending: 1500, Timeout: time.Minute}, nc: nc}
	j.writer = must.Get(newWriter(nc, &j.opt, &j.stats))
	defer func() { _ = j.writer.close() }()

	var senders sync.WaitGroup
	defer senders.Wait()
	for range 10 {
		answered := make(chan int, 1)
		senders.Go(func() {
			w := httptest.NewRecorder()
			j.post(w, httptest.NewRequest(http.MethodPost, "/", io.MultiReader(strings.NewReader("{}"))))
			answered <- w.Code
		})
		select {
		case m := <-stream:
			defer func() { _ = m.Respond([]byte(`{"stream":"S","seq":1}`)) }()
		case status := <-answered:
			t.Fatalf("status %d", status)
		}
	}
}
