package natscluster_test

import (
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/transport/natschan/embed"
)

// A slowConn receives half a MiB a second.
type slowConn struct{ net.Conn }

func (c slowConn) InProcessConn() (net.Conn, error) { return c, nil }

func (c slowConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	time.Sleep(time.Duration(n>>10) * 2 * time.Millisecond)
	return n, err
}

func TestRequestIsNotRepeatedWhileItsAnswerComes(t *testing.T) {
	natstest.Bubble(t, func(t *testing.T) {
		s := must.Get(embed.Start(embed.Options{Dir: t.TempDir()}))
		defer func() { must.Do(t, s.Stop()) }()
		near := must.Get(nats.Connect("", nats.InProcessServer(s.InProcess())))
		defer near.Close()
		far := must.Get(nats.Connect("", nats.InProcessServer(slowConn{must.Get(s.InProcess().InProcessConn())})))
		defer far.Close()
		var asked atomic.Int64
		must.Get(near.Subscribe("page", func(m *nats.Msg) {
			asked.Add(1)
			_ = m.Respond([]byte(`"` + strings.Repeat("x", 700<<10) + `"`))
		}))
		must.Do(t, near.Flush())
		if _, err := natscluster.Request[string](t.Context(), far, "page", nil); err != nil || asked.Load() != 1 {
			t.Errorf("it has asked %d times: %v", asked.Load(), err)
		}
	})
}
