package natstest

import (
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/testkit/suite"
)

// Patient is an option for a test's own connection, which must not take a server for dead because the machine stalls.
// By default a client gives a server two seconds to let it in, and a control connection as long to answer a ping.
func Patient(o *nats.Options) error {
	for _, wait := range []*time.Duration{&o.Timeout, &o.PingInterval, &o.FlusherTimeout} {
		*wait = max(*wait, startTimeout)
	}
	return nil
}

// Admit calls connect until it succeeds. A handshake that a busy machine has delayed fails however Patient the client is: after
// two seconds the server sends a ping that the client does not expect, and after five it hangs up.
func Admit(t testing.TB, connect func() error) {
	t.Helper()
	for deadline := time.Now().Add(startTimeout); ; time.Sleep(50 * time.Millisecond) {
		err := connect()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			suite.OutOfTime(t, "the NATS server lets no client in after %v: %v", startTimeout, err)
		}
	}
}
