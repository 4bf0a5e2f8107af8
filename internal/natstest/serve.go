package natstest

import (
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// startTimeout is how long a server may take to be ready.
const startTimeout = 20 * time.Second

// Serve starts a server in this process, which ends with the test. One of several that need each other is not Ready before
// they are.
func Serve(t testing.TB, o *server.Options) *server.Server {
	t.Helper()
	o.NoSigs, o.NoLog = true, true
	s, err := server.NewServer(o)
	if err != nil {
		t.Fatal(err)
	}
	s.Start()
	t.Cleanup(func() { s.Shutdown(); s.WaitForShutdown() })
	return s
}

// Configured starts a server with its configuration file; see Serve.
func Configured(t testing.TB, file string) *server.Server {
	t.Helper()
	o, err := server.ProcessConfigFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return Serve(t, o)
}

// Ready waits until clients can connect.
func Ready(t testing.TB, servers ...*server.Server) {
	t.Helper()
	for _, s := range servers {
		if !s.ReadyForConnections(startTimeout) {
			t.Fatal("the server is not ready")
		}
	}
}

// given are the ports that FreePort has tried in this process.
var given sync.Map

// FreePort returns a port of 127.0.0.1 that was free a moment ago, and that it has not returned before. The port is below those that
// the system gives to connections and to listeners on port 0, so none of them takes it while its server is down.
func FreePort(t testing.TB) int {
	t.Helper()
	const lowest, ephemeral = 20000, 32768
	var err error
	for range 1000 {
		port := lowest + rand.IntN(ephemeral-lowest)
		if _, again := given.LoadOrStore(port, true); again {
			continue
		}
		var l net.Listener
		if l, err = net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port)); err == nil {
			_ = l.Close()
			return port
		}
	}
	t.Fatalf("no port is free: %v", err)
	return 0
}
