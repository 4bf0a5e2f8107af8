package nimbus_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/cluster/nimbus"
	"github.com/askback/askback/internal/testkit/natstest"
)

// A nimbus on NATS servers that lack what it needs waits, and logs what that is and the remedy; the same reason once.
func TestLacking(t *testing.T) {
	t.Parallel()
	off := natstest.Serve(t, &server.Options{Host: "127.0.0.1", Port: server.RANDOM_PORT})
	natstest.Ready(t, off)
	for want, url := range map[string]string{
		"replace it by 2.11 or newer": natstest.Pretend(t, "2.10.29"),
		"start the server with -js":   off.ClientURL(),
	} {
		core, logs := observer.New(zap.WarnLevel)
		n, err := nimbus.New(nimbus.Config{Connection: natscluster.Connection{Servers: url}, Name: "n", Log: zap.New(core)})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		done := make(chan error, 1)
		go func() { done <- n.Run(ctx) }()
		said := func() (n int) {
			for _, entry := range logs.All() {
				if strings.Contains(entry.ContextMap()["error"].(string), want) {
					n++
				}
			}
			return n
		}
		for said() == 0 && ctx.Err() == nil {
			time.Sleep(10 * time.Millisecond)
		}
		time.Sleep(600 * time.Millisecond) // it tries again meanwhile
		cancel()
		if err := <-done; err != nil {
			t.Errorf("%s: %v", want, err)
		}
		if said() != 1 {
			t.Errorf("%q was logged %d times: %v", want, said(), logs.All())
		}
	}
}
