package natstest

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/askback/askback/internal/testkit/must"
)

// Pretend listens as a NATS server of some version does, until the test ends, and returns its address. It lets clients
// connect, and answers their pings.
func Pretend(t testing.TB, version string) (url string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must.Do(t, err)
	var clients sync.WaitGroup
	t.Cleanup(func() {
		_ = l.Close()
		clients.Wait()
	})
	clients.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			clients.Go(func() {
				defer context.AfterFunc(t.Context(), func() { _ = c.Close() })()
				pretend(c, version)
			})
		}
	})
	return "nats://" + l.Addr().String()
}

// pretend greets a client and answers its pings until it goes.
func pretend(c net.Conn, version string) {
	defer func() { _ = c.Close() }()
	fmt.Fprintf(c, `INFO {"server_id":"TEST","version":"%s","proto":1,"headers":true,"jetstream":true,"max_payload":1048576}`+"\r\n", version)
	for lines := bufio.NewScanner(c); lines.Scan(); {
		if strings.HasPrefix(lines.Text(), "PING") {
			fmt.Fprint(c, "PONG\r\n")
		}
	}
}
