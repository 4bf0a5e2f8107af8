package natstest

import (
	"bufio"
	"fmt"
	"net"
	"strings"
	"testing"
)

// Pretend listens as a NATS server of some version does, until the test ends, and returns its address. It lets clients
// connect, and answers their pings.
func Pretend(t testing.TB, version string) (url string) {
	t.Helper()
	return pretend(t, version, false)
}

// PretendSecured is Pretend for a server that asks for credentials. It takes any, or none.
func PretendSecured(t testing.TB, version string) (url string) {
	t.Helper()
	return pretend(t, version, true)
}

func pretend(t testing.TB, version string, secured bool) (url string) {
	t.Helper()
	const info = `INFO {"server_id":"TEST","version":"%s","proto":1,"headers":true,"jetstream":true,` +
		`"auth_required":%t,"max_payload":1048576}` + "\r\n"
	return fmt.Sprint("nats://127.0.0.1:", listen(t, func(c net.Conn) {
		fmt.Fprintf(c, info, version, secured)
		for lines := bufio.NewScanner(c); lines.Scan(); {
			if strings.HasPrefix(lines.Text(), "PING") {
				fmt.Fprint(c, "PONG\r\n")
			}
		}
	}))
}
