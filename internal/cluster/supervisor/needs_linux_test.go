package supervisor

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/internal/transport/natscheck"
)

// A supervisor on a NATS server without JetStream logs that, with the remedy, and one on a server that is too old ends.
func TestLacking(t *testing.T) {
	suite.System(t)
	off := natstest.Serve(t, &server.Options{Host: "127.0.0.1", Port: server.RANDOM_PORT})
	natstest.Ready(t, off)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	run := func(url string, log *zap.Logger) error {
		s, err := New(Config{Connection: natscluster.Connection{Servers: url}, Name: "s", Dir: t.TempDir(), Slots: 1, Log: log})
		if err != nil {
			t.Fatal(err)
		}
		return s.Run(ctx)
	}
	if err := run(natstest.Pretend(t, "2.10.29"), zap.NewNop()); !errors.Is(err, natscheck.ErrTooOld) {
		t.Errorf("on a server of version 2.10.29: %v", err)
	}
	core, logs := observer.New(zap.WarnLevel)
	done := make(chan error, 1)
	go func() { done <- run(off.ClientURL(), zap.New(core)) }()
	said := false
	for !said && ctx.Err() == nil {
		time.Sleep(10 * time.Millisecond)
		for _, entry := range logs.All() {
			text, _ := entry.ContextMap()["error"].(string)
			said = said || strings.Contains(text, "start the server with -js")
		}
	}
	cancel()
	if err := <-done; err != nil {
		t.Error(err)
	}
	if !said {
		t.Errorf("logged was %v", logs.All())
	}
}

// A supervisor that cannot connect logs the cause, whether the dial fails or the login.
func TestLogsWhyItCannotConnect(t *testing.T) {
	suite.System(t)
	t.Parallel()
	closed := natstest.Serve(t, &server.Options{Host: "127.0.0.1", Port: server.RANDOM_PORT, Authorization: "token"})
	natstest.Ready(t, closed)
	for want, url := range map[string]string{"connection refused": "nats://" + natstest.FreeAddress(t), "authorization violation": closed.ClientURL()} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			core, logs := observer.New(zap.WarnLevel)
			s := must.Get(New(Config{Connection: natscluster.Connection{Servers: url}, Name: "s", Dir: t.TempDir(), Slots: 1, Log: zap.New(core)}))
			defer routine.Start(t.Context(), func(ctx context.Context) { _ = s.Run(ctx) })()
			says := func(e observer.LoggedEntry) bool {
				return strings.HasPrefix(e.Message, "no NATS server") && strings.Contains(strings.ToLower(fmt.Sprint(e.ContextMap()["error"])), want)
			}
			for deadline := time.Now().Add(limit); logs.Filter(says).Len() == 0; time.Sleep(10 * time.Millisecond) {
				if time.Now().After(deadline) {
					t.Fatalf("logged was %v", logs.All())
				}
			}
		})
	}
}
