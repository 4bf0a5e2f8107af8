package natscluster

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/transport/natscheck"
)

func TestTooOld(t *testing.T) {
	c := Connection{Servers: natstest.Pretend(t, "2.10.29")}
	nc, err := c.Connect("test", &User{})
	if !errors.Is(err, natscheck.ErrTooOld) || !strings.Contains(err.Error(), c.Servers) || !strings.Contains(err.Error(), "2.10.29") {
		t.Errorf("a server of version 2.10.29: %v", err)
	}
	if nc != nil {
		t.Error("it is connected")
	}
}

// Without JetStream neither Setup nor a reader of the bucket is left without a reason.
func TestWithoutJetStream(t *testing.T) {
	natstest.Bubble(t, func(t *testing.T) {
		off := natstest.Serve(t, &server.Options{DontListen: true})
		accounts := &server.Options{DontListen: true, JetStream: true, StoreDir: t.TempDir(), NoAuthUser: "a"}
		account := server.NewAccount("A") // JetStream is on in no account
		accounts.Accounts = []*server.Account{account}
		accounts.Users = []*server.User{{Username: "a", Password: "a", Account: account}}
		without := natstest.Serve(t, accounts)
		natstest.Ready(t, off, without)
		for name, c := range map[string]struct {
			server *server.Server
			remedy string
		}{
			"server": {off, "start the server with -js"}, "account": {without, "enable it for the account"},
		} {
			nc, err := nats.Connect("", nats.InProcessServer(c.server))
			if err != nil {
				t.Fatal(err)
			}
			defer nc.Close()
			ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
			defer cancel()
			for what, err := range map[string]error{"Setup": Setup(ctx, nc, prefix, 0), "Check": OpenReader(nc, prefix).Check(t.Context())} {
				if !errors.Is(err, natscheck.ErrNoJetStream) || !strings.Contains(err.Error(), c.remedy) {
					t.Errorf("%s, %s: %v, want %q", name, what, err, c.remedy)
				}
			}
		}
	})
}
