package journal_test

import (
	"fmt"
	"hash/crc32"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/journal"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
)

type gitPush struct{ Text string }

func (p gitPush) String() string { return fmt.Sprint(len(p.Text), crc32.ChecksumIEEE([]byte(p.Text))) }
func (p gitPush) body() string   { return `{"text":"` + p.Text + `"}` }

func pushOf(bytes int) gitPush { return gitPush{strings.Repeat("0123456789", bytes/10)} }

func pushes() *journal.WebhookSource[gitPush] {
	return journal.Webhook("127.0.0.1:0", format.JSON[gitPush]())
}

func TestPushOf22MB(t *testing.T) {
	h, p := startHook(t, pushes().Journal(journal.Options{Timeout: time.Minute})), pushOf(22e6)
	h.post(200, `"lines":1`, p.body())
	h.finish(p.String())
}

// A leaf node closes its link at an answer above max_payload, and the server answers with a message in base64.
func TestRequestFitsIntoAnAnswer(t *testing.T) {
	s := natstest.Serve(t, &server.Options{Host: "127.0.0.1", Port: -1, JetStream: true, StoreDir: t.TempDir()})
	natstest.Ready(t, s)
	nc := must.Get(nats.Connect(s.ClientURL()))
	t.Cleanup(nc.Close)
	h, p := startHook(t, pushes().Conn(nc).Journal(journal.Options{Stream: "pushes"})), pushOf(900e3)
	h.post(200, `"lines":1`, p.body())
	answer := must.Get(nc.Request("$JS.API.STREAM.MSG.GET.pushes", []byte(`{"seq":1}`), time.Minute))
	if size := int64(len(answer.Data)); size < 1000 || size > nc.MaxPayload() {
		t.Errorf("the first message comes in %d bytes: %.200s", size, answer.Data)
	}
	h.finish(p.String())
}

// Requests in parts come side by side and twice, while tasks are killed.
func TestRequestsInParts(t *testing.T) {
	h := startHook(t, pushes().Journal(journal.Options{Timeout: time.Minute}), askback.WithMaxPayload(128<<10), askback.WithMaxRecord(1<<20))
	h.url()
	var want []string
	var senders sync.WaitGroup
	for i := range 4 {
		a, b := pushOf(400_000+10*i), pushOf(300_000+10*i)
		want = append(want, a.String(), b.String())
		senders.Go(func() {
			body := a.body() + "\n" + b.body()
			h.post(200, `"lines":2`, body, "Idempotency-Key: k")
			h.kill()
			h.post(200, "duplicate", gzipped(body), "Idempotency-Key: k", "Content-Encoding: gzip")
		})
	}
	senders.Wait()
	for range 2 {
		h.post(413, "1048576", gzipped(pushOf(2<<20).body()), "Content-Encoding: gzip")
	}
	h.until("the refusals are logged", func() bool {
		return strings.Contains(h.log, "413 (2 so far)") && strings.Contains(h.log, "--max-record")
	})
	h.finish(want...)
}
