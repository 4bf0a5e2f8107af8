package journal_test

import (
	"bytes"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/transport/natschan/embed"
)

// A cutter makes connections that break when a text is sent, as that of a JWT which expires.
type cutter struct {
	at      atomic.Pointer[string]
	arrives atomic.Bool // the text reaches the server first
}

type cutConn struct {
	net.Conn
	by *cutter
}

func (c *cutter) Dial(network, address string) (net.Conn, error) {
	conn, err := net.Dial(network, address)
	return cutConn{conn, c}, err
}

func (c cutConn) Write(p []byte) (int, error) {
	if at := c.by.at.Load(); at == nil || !bytes.Contains(p, []byte(*at)) || !c.by.at.CompareAndSwap(at, nil) {
		return c.Conn.Write(p)
	}
	defer c.Close()
	if c.by.arrives.Load() {
		return c.Conn.Write(p)
	}
	return len(p), nil
}

// A sender that never retries does not notice a connection that breaks.
func TestDeliveryOutlastsABrokenConnection(t *testing.T) {
	t.Parallel()
	server := must.Get(embed.Start(embed.Options{Listen: "127.0.0.1:0"}))
	t.Cleanup(func() { _ = server.Stop() })
	var cut cutter
	nc := must.Get(nats.Connect(server.URL(), nats.SetCustomDialer(&cut), nats.MaxReconnects(-1), nats.ReconnectWait(100*time.Millisecond)))
	t.Cleanup(nc.Close)
	h := startHook(t, events().Conn(nc))
	h.url()
	for _, c := range []struct {
		body, key, at string
		arrives       bool
	}{
		{`{"N":1}`, "a", `{"N":1}`, false},
		{`{"N":2}`, "b", `{"N":2}`, true},
		{`{"N":3,"Padding":"` + strings.Repeat("x", int(nc.MaxPayload())) + `"}`, "", `{"N":3`, true}, // a part needs no key
	} {
		cut.arrives.Store(c.arrives)
		cut.at.Store(&c.at)
		h.post(200, "", c.body, "X-GitHub-Delivery: "+c.key)
		if cut.at.Load() != nil {
			t.Errorf("the connection did not break at %s", c.at)
		}
	}
	must.Do(t, nc.ForceReconnect())
	h.post(200, "", `{"N":4}`) // it has no key, and waits for the connection
	h.finish("{1 }", "{2 }", "{3 }", "{4 }")
}
