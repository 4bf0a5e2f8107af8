package auth_test

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/askback/askback/internal/cluster/auth"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/nightly"
)

// stranger connects without credentials, up to the point where these would be sent.
func (y *yard) stranger(t *testing.T) (net.Conn, error) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(y.dir, "ca.pem"))
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(text)
	plain, err := net.Dial("tcp", y.servers[0].Addr().String())
	if err != nil {
		return nil, err
	}
	t.Cleanup(func() { _ = plain.Close() })
	_ = plain.SetDeadline(time.Now().Add(timeout))
	if _, err := bufio.NewReaderSize(plain, 16<<10).ReadString('\n'); err != nil { // INFO
		return nil, err
	}
	c := tls.Client(plain, &tls.Config{RootCAs: pool, ServerName: "127.0.0.1"})
	return c, c.Handshake()
}

// A client that has not been identified cannot have the server keep more than a control line for it.
func TestUnfinishedConnection(t *testing.T) {
	t.Parallel()
	y := newYard(t, 1)
	c, err := y.stranger(t)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.Write([]byte(`CONNECT {"name":"` + strings.Repeat("x", 70<<10))); err != nil {
		t.Fatal(err)
	}
	if answer, err := io.ReadAll(c); !strings.Contains(string(answer), "maximum control line exceeded") {
		t.Errorf("to 70 KiB of a first line the server answers %q, %v", answer, err)
	}
}

// heap is the memory in use.
func heap() uint64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}

// Three hundred clients that never finish their first line cost the server little memory: they cost 537 MiB when it took a line
// of 1 MiB.
func TestUnfinishedConnectionsMemory(t *testing.T) {
	y := newYard(t, 1)
	before, peak := heap(), uint64(0)
	chunk := []byte(strings.Repeat("x", 16<<10))
	var group sync.WaitGroup
	for range 300 {
		group.Go(func() {
			c, err := y.stranger(t)
			if err != nil {
				return // the server has closed it already
			}
			_, _ = c.Write([]byte(`CONNECT {"name":"`))
			for sent := 0; sent < 1000<<10; sent += len(chunk) {
				if _, err := c.Write(chunk); err != nil {
					return
				}
			}
			_, _ = io.ReadAll(c)
		})
	}
	ended := make(chan struct{})
	go func() { group.Wait(); close(ended) }()
	for running := true; running; {
		select {
		case <-ended:
			running = false
		case <-time.After(20 * time.Millisecond):
		}
		peak = max(peak, heap())
	}
	t.Logf("%d MiB more", (peak-before)>>20)
	if peak > before+120<<20 {
		t.Errorf("unfinished connections cost %d MiB, want at most 120", (peak-before)>>20)
	}
}

// Strangers and workers take up no more connections than there are for them.
func TestConnectionsAreBounded(t *testing.T) {
	t.Parallel()
	y := newYard(t, 1, func(o *auth.Options) { o.MaxConnections = 16 })
	refused := 0
	for n := range 40 { // more than three quarters of 16
		u := y.worker(t, first, time.Hour, "split.0")
		c := y.connection()
		nc, err := c.Connect(fmt.Sprint("worker ", n), u, nats.Timeout(timeout), nats.PingInterval(timeout))
		if err != nil {
			refused++
			continue
		}
		t.Cleanup(nc.Close)
	}
	if refused != 40-12 {
		t.Errorf("%d of 40 workers were refused, want 28: three quarters of 16 connections are for workers", refused)
	}
	y.as(t, "nimbus")
	y.as(t, "operate")
	for range 40 {
		_, _ = y.stranger(t)
	}
	if n := y.servers[0].NumClients(); n > 16 {
		t.Errorf("the server has %d clients, want at most 16", n)
	}
}

// A user cannot make subscriptions without end.
func TestSubscriptionsAreBounded(t *testing.T) {
	t.Parallel()
	y := newYard(t, 1)
	for name, c := range map[string]*client{
		"worker": y.connect(t, y.worker(t, first, time.Hour, "split.0")), "view": y.as(t, "view"), "supervisor": y.as(t, "supervisor-host-1"),
	} {
		inbox := c.NewInbox()
		for n := 0; n < 3000 && len(c.errors) == 0; n++ {
			if _, err := c.SubscribeSync(fmt.Sprintf("%s.%d", inbox, n)); err != nil {
				break
			}
			if n%100 == 99 {
				_ = c.Flush()
			}
		}
		select {
		case err := <-c.errors:
			if !errors.Is(err, nats.ErrMaxSubscriptionsExceeded) && !strings.Contains(err.Error(), "maximum subscriptions") {
				t.Errorf("%s: %v", name, err)
			}
		case <-time.After(timeout):
			t.Errorf("%s has 3000 subscriptions", name)
		}
	}
}

// pending counts the answers that the server is ready to bring back.
func pending(t *testing.T, s *server.Server, y *yard) (all int) {
	t.Helper()
	account, err := s.LookupAccount(y.issuer(t).Account(words))
	if err != nil {
		t.Fatal(err)
	}
	all = account.NumPendingAllResponses()
	for _, file := range []string{"account.nk", "users.nk"} {
		key := must.Get(nkeys.FromSeed(must.Get(os.ReadFile(filepath.Join(y.dir, "offline", file)))))
		all += must.Get(s.LookupAccount(must.Get(key.PublicKey()))).NumPendingAllResponses()
	}
	return all
}

// A worker that asks for answers to its heartbeats, which never come, does not have the server keep a way back for each for
// long.
func TestUnansweredHeartbeats(t *testing.T) {
	y := newYard(t, 1)
	y.as(t, "nimbus") // which listens to heartbeats
	nimbus := y.as(t, "nimbus")
	if _, err := nimbus.Subscribe("askback.heartbeat.>", func(*nats.Msg) {}); err != nil {
		t.Fatal(err)
	}
	if err := nimbus.Flush(); err != nil {
		t.Fatal(err)
	}
	c := y.connect(t, y.worker(t, first, time.Hour, "split.0"))
	inbox := c.NewInbox()
	before, peak, memory := heap(), 0, uint64(0)
	for n := range nightly.Pick(100_000, 300_000) {
		for c.PublishRequest(p.WorkerHeartbeat(first), fmt.Sprintf("%s.%d", inbox, n), nil) != nil {
			c.flush(t) // a ping that waits behind many messages looks like a dead server: the client connects again
		}
		if n%20_000 == 0 {
			c.flush(t)
			peak, memory = max(peak, pending(t, y.servers[0], y)), max(memory, heap())
		}
	}
	c.flush(t)
	peak = max(peak, pending(t, y.servers[0], y))
	if peak == 0 {
		t.Fatal("the server keeps no way back at all: this test shows nothing")
	}
	t.Logf("%d ways back at a time, %d MiB", peak, (max(memory, before)-before)>>20)
	if memory > before+100<<20 {
		t.Errorf("unanswered heartbeats cost %d MiB, want at most 100", (memory-before)>>20)
	}
	for end, sent := time.Now().Add(timeout), time.Now(); pending(t, y.servers[0], y) > 0; time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("the server still keeps %d of %d ways back after %v", pending(t, y.servers[0], y), peak, timeout)
		}
		// The server may stop its timer although requests came while it cleaned up. The next one starts it again.
		if time.Since(sent) > timeout/4 {
			_ = c.PublishRequest(p.WorkerHeartbeat(first), inbox, nil)
			sent = time.Now()
		}
	}
}
