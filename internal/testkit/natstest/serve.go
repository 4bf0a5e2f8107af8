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
