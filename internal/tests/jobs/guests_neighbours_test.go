package jobs

import (
	"errors"
	"strings"
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
)

func serveNATS(t *testing.T) askback.Option {
	s := natstest.Serve(t, &server.Options{Host: "127.0.0.1", Port: -1, JetStream: true, StoreDir: t.TempDir()})
	natstest.Ready(t, s)
	return askback.WithServer(s.ClientURL())
}

// Each job has its own state, and goes on when the other one stops.
func TestTwoJobsShareAProcess(t *testing.T) {
	t.Parallel()
	type options = []askback.Option
	shared := serveNATS(t)
	for name, c := range map[string]struct {
		second string // the name of the first is "a"
		a, b   options
	}{
		"directories":            {"b", options{askback.WithDir(t.TempDir())}, options{askback.WithDir(t.TempDir())}},
		"directories, one name":  {"a", options{askback.WithDir(t.TempDir())}, options{askback.WithDir(t.TempDir())}},
		"no directory, one name": {"a", nil, nil},
		"one server":             {"b", options{shared}, options{shared, askback.WithKeep()}},
		"one server and name, two prefixes": {
			"a", options{shared, askback.WithPrefix("x")}, options{shared, askback.WithPrefix("y")},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := serveGuest(t, guestCounting("a", "ant", 1), c.a...)
			b := serveGuest(t, guestCounting(c.second, "bee", 1), c.b...)
			a.counts("ant", 0)
			b.counts("bee", 0)
			if a.count("bee") != 0 || b.count("ant") != 0 {
				t.Error("a job has the state of the other")
			}
			must.Do(t, a.stop())
			b.counts("bee", b.count("bee"))
			must.Do(t, b.stop())
			if warnings := a.log.String() + b.log.String(); warnings != "" {
				t.Errorf("healthy jobs warn: %s", warnings)
			}
		})
	}
}

// A second job is refused the store of the first, which goes on.
func TestTwoJobsShareNoStore(t *testing.T) {
	t.Parallel()
	for want, store := range map[error]askback.Option{
		askback.ErrInUse:  askback.WithDir(t.TempDir()),
		askback.ErrExists: serveNATS(t),
	} {
		first := startGuest(t, guestCounting("a", "k", 1), store)
		first.counts("k", 0)
		if err := startGuest(t, guestCounting("a", "k", 1), store).wait(); !errors.Is(err, want) {
			t.Errorf("%v, want %v", err, want)
		}
		first.counts("k", first.count("k"))
	}
}

func TestSharedHealthWarns(t *testing.T) {
	t.Parallel()
	var health askback.Health
	startGuest(t, guestCounting("a", "k", 1), askback.WithHealth(&health)).counts("k", 0)
	second := startGuest(t, guestCounting("b", "k", 1), askback.WithHealth(&health))
	second.until("it warns", func() bool { return strings.Contains(second.log.String(), "give each run its own") })
}
