//go:build unix

package kafkatest

import (
	"context"
	"crypto/tls"
	"net"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/askback/askback/internal/testkit/must"
)

// Fake starts a kfake of its own for the test.
func Fake(t testing.TB, o Options) *Broker {
	t.Helper()
	g := &gate{conns: map[*gatedConn]bool{}}
	g.moved.L = &g.mu
	b := &Broker{t: t, server: g}
	options := []kfake.Opt{kfake.NumBrokers(1), kfake.ListenFn(g.listen), kfake.BrokerConfigs(o.Settings)}
	if o.Security != Plaintext {
		server := &tls.Config{Certificates: ClientTLS().Certificates, ClientCAs: ClientTLS().RootCAs}
		if o.Security == MutualTLS {
			server.ClientAuth = tls.RequireAndVerifyClientCert
		}
		options, b.access = append(options, kfake.TLS(server)), append(b.access, kgo.DialTLSConfig(ClientTLS()))
	}
	if o.Security == SASL {
		options = append(options, kfake.EnableSASL(), kfake.Superuser("PLAIN", "admin", Password))
		for _, mechanism := range []string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"} {
			options = append(options, kfake.User(mechanism, User, Password))
		}
		b.access = append(b.access, kgo.SASL(plain.Auth{User: "admin", Pass: Password}.AsMechanism()))
	}
	var err error
	b.Fake, err = kfake.NewCluster(append(options, o.Fake...)...)
	must.Do(b.t, err)
	t.Cleanup(func() {
		g.Kill()
		b.Fake.Close()
	})
	b.Addr = b.Fake.ListenAddrs()[0]
	b.access = append(b.access, kgo.SeedBrokers(b.Addr))
	return b.connect()
}

// A gate stands between kfake and its clients. It keeps the ports while the broker counts as dead.
type gate struct {
	mu           sync.Mutex
	moved        sync.Cond
	dead, frozen bool
	conns        map[*gatedConn]bool
}

func (g *gate) set(change func()) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	change()
	g.moved.Broadcast()
	return nil
}

func (g *gate) Kill() {
	_ = g.set(func() {
		for c := range g.conns {
			_ = c.Conn.Close()
		}
		clear(g.conns)
		g.dead, g.frozen = true, false
	})
}

func (g *gate) Restart(context.Context) error {
	g.Kill()
	return g.set(func() { g.dead = false })
}

func (g *gate) Freeze() error { return g.set(func() { g.frozen = true }) }
func (g *gate) Thaw()         { _ = g.set(func() { g.frozen = false }) }

func (g *gate) listen(network, address string) (net.Listener, error) {
	l, err := net.Listen(network, address)
	return gatedListener{l, g}, err
}

type gatedListener struct {
	net.Listener
	gate *gate
}

func (l gatedListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		c, alive := &gatedConn{conn, l.gate}, false
		_ = l.gate.set(func() {
			if alive = !l.gate.dead; alive {
				l.gate.conns[c] = true
			}
		})
		if alive {
			return c, nil
		}
		_ = conn.Close()
	}
}

type gatedConn struct {
	net.Conn
	gate *gate
}

// pass waits while the broker is frozen, and reports whether the connection has outlived that.
func (c *gatedConn) pass() bool {
	c.gate.mu.Lock()
	defer c.gate.mu.Unlock()
	for c.gate.frozen {
		c.gate.moved.Wait()
	}
	return c.gate.conns[c]
}

func (c *gatedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if !c.pass() {
		return 0, net.ErrClosed
	}
	return n, err
}

func (c *gatedConn) Write(p []byte) (int, error) {
	c.pass()
	return c.Conn.Write(p)
}

func (c *gatedConn) Close() error {
	_ = c.gate.set(func() { delete(c.gate.conns, c) })
	return c.Conn.Close()
}
