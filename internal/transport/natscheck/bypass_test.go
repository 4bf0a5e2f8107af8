package natscheck_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/transport/natscheck"
)

func TestBypass(t *testing.T) {
	const many, reply, none = "several ways", "subject of a reply", "<nil>"
	warning := func(url string) string {
		nc := must.Get(nats.Connect(url))
		defer nc.Close()
		return fmt.Sprint(natscheck.Bypass(nc))
	}
	for version, want := range map[string]string{
		"2.11.0": many, "2.11.15": many, "v2.12.6": many, "2.12.1-RC.1": many,
		"2.11.16": reply, "2.12.15": reply, "2.14.0": reply, "2.14.9": reply, "2.15.0": reply, "2.15.2": reply,
		"2.14.10": none, "2.16.0": none, "3.0.0": none, "main": none, server.VERSION: none,
	} {
		if got := warning(natstest.PretendSecured(t, version)); !strings.Contains(got, want) {
			t.Errorf("version %s: %s, want %s", version, got, want)
		}
	}
	if got := warning(natstest.Pretend(t, "2.11.0")); got != none {
		t.Errorf("a server without users: %s", got)
	}
}
