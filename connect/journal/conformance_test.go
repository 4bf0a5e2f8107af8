package journal_test

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/connect/connecttest"
	"github.com/askback/askback/connect/journal"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/internal/transport/natschan/embed"
	"github.com/askback/askback/stream"
)

func TestWebhookConformance(t *testing.T) {
	suite.System(t)
	connecttest.Source[string]{
		New: newOutside,
		Open: func(t *testing.T, address string) stream.Source[string] {
			url, addr, _ := strings.Cut(address, " ")
			return journal.Webhook(addr, format.JSON[string]()).Conn(dial(t, url)).Journal(journal.Options{Stream: "lines"})
		},
		Text: func(v string) string { return v },
		Live: true,
		Skip: map[string]string{"tasks": "one task listens"},
	}.Test(t)
}

func dial(t *testing.T, url string) *nats.Conn {
	nc := must.Get(nats.Connect(url, nats.MaxReconnects(-1), nats.ReconnectWait(10*time.Millisecond), nats.Timeout(time.Minute)))
	t.Cleanup(nc.Close)
	return nc
}

// newOutside has the journal on a server of its own. While no webhook listens, a Journal writes to it.
func newOutside(t *testing.T) connecttest.Outside {
	opt, addr := embed.Options{Dir: t.TempDir(), Listen: freeAddr(t)}, freeAddr(t)
	server := must.Get(embed.Start(opt))
	t.Cleanup(func() { _ = server.Stop() })
	nc := dial(t, server.URL())
	js := must.Get(jetstream.New(nc))
	handler, requests := open(t, nc, journal.Options{}).Handler(), 0
	send := func(lines string) {
		requests++
		key := fmt.Sprint(requests)
		try := func() bool { return push(addr, []byte(lines), key) }
		if c, err := net.Dial("tcp", addr); err != nil || c.Close() != nil {
			try = func() bool {
				r, w := httptest.NewRequest("POST", "/", strings.NewReader(lines)), httptest.NewRecorder()
				r.Header.Set("Idempotency-Key", key)
				handler.ServeHTTP(w, r)
				return w.Code == http.StatusOK
			}
		}
		if !untilAccepted(try) {
			t.Fatal("a request is not accepted")
		}
		http.DefaultClient.CloseIdleConnections()
	}
	return connecttest.Outside{
		Address: server.URL() + " " + addr,
		Append: func(_ int, records []string) {
			for ; len(records) > 0; records = records[min(150, len(records)):] {
				var lines strings.Builder
				for _, record := range records[:min(150, len(records))] {
					must.Do(t, json.NewEncoder(&lines).Encode(record))
				}
				send(lines.String())
			}
		},
		AppendBad: func(int) { send("{}") },
		Down:      func() { must.Do(t, server.Stop()) },
		Up:        func() { server = must.Get(embed.Start(opt)) },
		Damage: map[string]func(){
			"purged": func() { must.Do(t, must.Get(js.Stream(t.Context(), "lines")).Purge(t.Context())) },
			"replaced": func() {
				must.Do(t, js.DeleteStream(t.Context(), "lines"))
				open(t, nc, journal.Options{})
				for range 100 {
					send(`"other"`)
				}
			},
		},
	}
}
