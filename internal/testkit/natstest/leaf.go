package natstest

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/askback/askback/internal/testkit/must"
)

// HubAndLeaf starts a server with the JetStream domain "hub" and a leaf node of it, and returns their URLs. If own is
// set, the leaf has JetStream too, with the domain "leaf". More is added to the leaf's configuration.
func HubAndLeaf(t testing.TB, own bool, more string) (hub, leaf string) {
	t.Helper()
	start := func(format string, args ...any) *server.Server {
		file := filepath.Join(t.TempDir(), "server.conf")
		must.Do(t, os.WriteFile(file, fmt.Appendf(nil, "listen: 127.0.0.1:-1\n"+format, args...), 0o600))
		s := Configured(t, file)
		Ready(t, s)
		return s
	}
	at := FreeAddress(t)
	h := start("jetstream { store_dir: %q, domain: hub }\nleafnodes { listen: %q }", t.TempDir(), at)
	if own {
		more += fmt.Sprintf("\njetstream { store_dir: %q, domain: leaf }", t.TempDir())
	}
	l := start("leafnodes { remotes: [{url: %q}] }\n%s", "nats://"+at, more)
	reaches := func(subject string) bool { return l.GlobalAccount().SubscriptionInterest("$JS.hub.API." + subject) }
	await(t, "the leaf node does not reach its hub", func() bool {
		return reaches("INFO") && reaches("STREAM.INFO.x") && reaches("DIRECT.GET.x") && reaches("$KV.x")
	})
	return h.ClientURL(), l.ClientURL()
}
