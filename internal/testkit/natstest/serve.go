package natstest

import (
	"fmt"
	"math/rand/v2"
	"net"
	"runtime"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
)

// startTimeout is how long a server may take to be ready.
const startTimeout = time.Minute

// Serve starts a server in this process, which ends with the test. One of several that need each other is not Ready before
// they are.
func Serve(t testing.TB, o *server.Options) *server.Server {
	t.Helper()
	o.NoSigs, o.NoLog = true, true
	s, err := server.NewServer(o)
	must.Do(t, err)
	s.Start()
	t.Cleanup(func() { s.Shutdown(); s.WaitForShutdown() })
	return s
}

// Configured starts a server with its configuration file; see Serve.
func Configured(t testing.TB, file string) *server.Server {
	t.Helper()
	o, err := server.ProcessConfigFile(file)
	must.Do(t, err)
	return Serve(t, o)
}

// Ready waits until clients can connect.
func Ready(t testing.TB, servers ...*server.Server) {
	t.Helper()
	for _, s := range servers {
		if !s.ReadyForConnections(startTimeout) {
			suite.OutOfTime(t, "the NATS server is not ready after %v", startTimeout)
		}
	}
}

// await polls until the servers are as a test needs them. The text says what is wrong until then.
func await(t testing.TB, wrong string, ready func() bool) {
	t.Helper()
	for deadline := time.Now().Add(startTimeout); !ready(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			suite.OutOfTime(t, "%s after %v", wrong, startTimeout)
		}
	}
}

// listen serves each connection to a port of 127.0.0.1 on a goroutine, and returns the port. The
// cleanup of the test closes the connections, and waits for serve.
func listen(t testing.TB, serve func(net.Conn)) int {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must.Do(t, err)
	var all sync.WaitGroup
	t.Cleanup(func() {
		_ = l.Close()
		all.Wait()
	})
	all.Go(func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			defer c.Close()
			all.Go(func() {
				defer c.Close()
				serve(c)
			})
		}
	})
	return l.Addr().(*net.TCPAddr).Port
}

// given are the ports that FreePort has tried in this process.
var given sync.Map

// FreePort returns a TCP port of 127.0.0.1 that is free, and that it has not returned before. No
// other process gets it from FreePort until the test ends. The port is below those that the system
// gives to connections and to listeners on port 0, so none of them takes it while its server is down.
func FreePort(t testing.TB) int {
	t.Helper()
	const lowest, ephemeral = 20000, 32768
	var err error
	for range 1000 {
		port := lowest + rand.IntN(ephemeral-lowest)
		if _, again := given.LoadOrStore(port, true); again {
			continue
		}
		// The UDP port of the same number is the reservation.
		address := fmt.Sprintf("127.0.0.1:%d", port)
		var reserved net.PacketConn
		if reserved, err = net.ListenPacket("udp", address); err != nil {
			continue
		}
		t.Cleanup(func() { _ = reserved.Close() })
		if err = probe(address); err == nil {
			return port
		}
	}
	t.Fatalf("no port is free: %v", err)
	return 0
}

// probe listens on an address for a moment.
func probe(address string) error {
	// A child that is forked meanwhile would listen until it executes. Elsewhere than on Linux
	// package net may take this lock itself.
	if runtime.GOOS == "linux" {
		syscall.ForkLock.RLock()
		defer syscall.ForkLock.RUnlock()
	}
	l, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	return l.Close()
}

// FreeAddress is FreePort with the host, "127.0.0.1:20001".
func FreeAddress(t testing.TB) string {
	t.Helper()
	return fmt.Sprintf("127.0.0.1:%d", FreePort(t))
}
