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
	const user, leaf, none = "any user", "leaf node", "<nil>"
	warning := func(url string) string {
		nc := must.Get(nats.Connect(url))
		defer nc.Close()
		return fmt.Sprint(natscheck.Bypass(nc))
	}
	for version, want := range map[string]string{
		"2.11.0": user, "2.11.15": user, "v2.12.6": user, "2.12.1-RC.1": user,
		"2.11.16": leaf, "2.12.7": leaf, "2.12.11": leaf, "2.14.0": leaf, "2.14.2": leaf,
		"2.12.12": none, "2.14.3": none, "2.15.0": none, "3.0.0": none, "main": none, server.VERSION: none,
	} {
		if got := warning(natstest.PretendSecured(t, version)); !strings.Contains(got, want) {
			t.Errorf("version %s: %s, want %s", version, got, want)
		}
	}
	if got := warning(natstest.Pretend(t, "2.11.0")); got != none {
		t.Errorf("a server without users: %s", got)
	}
}
