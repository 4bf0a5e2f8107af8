package journal_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/askback/askback/connect/journal"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/natstest"
)

func TestStreamThatExists(t *testing.T) {
	nc, js := fixture(t)
	url := serve(t, open(t, nc, journal.Options{}), journal.ServerOptions{})
	line := `"` + strings.Repeat("x", 3000) + `"`
	post(t, url, line)

	open(t, nc, journal.Options{Window: time.Hour})
	open(t, nc, journal.Options{})
	config := must.Get(js.Stream(t.Context(), "lines")).CachedInfo().Config
	if config.Duplicates != time.Hour {
		t.Errorf("the window is %v, want the one that was given", config.Duplicates)
	}

	_, err := journal.Open(t.Context(), nc, journal.Options{Stream: "lines", MaxBytes: 1000, Timeout: time.Minute})
	if n := len(contents(t, js, "lines")); err == nil || n != 1 {
		t.Errorf("MaxBytes below what the stream holds: error %v, and %d messages are left", err, n)
	}

	config.MaxMsgSize = 2000
	must.Get(js.UpdateStream(t.Context(), config))
	for _, url := range []string{url, serve(t, open(t, nc, journal.Options{}), journal.ServerOptions{})} {
		if answer, text := post(t, url, line); answer.StatusCode != http.StatusRequestEntityTooLarge {
			t.Errorf("above max_msg_size: %d %s", answer.StatusCode, text)
		}
	}
}

// A subject that fits a line of the protocol may not fit it with the journal's before it.
func TestLongSubject(t *testing.T) {
	nc, _ := fixture(t)
	must.Do(t, open(t, nc, journal.Options{Stream: strings.Repeat("s", 64)}).Listen("raw.>"))
	for subject, want := range map[string]string{strings.Repeat("x", 4020): "-ERR journal: the message is too large", "x": "+OK"} {
		if got := must.Get(nc.Request("raw."+subject, nil, time.Minute)).Data; !strings.HasPrefix(string(got), want) {
			t.Errorf("answer %q, want %q", got, want)
		}
	}
}

func TestDomainAndPermission(t *testing.T) {
	s := natstest.Serve(t, &server.Options{DontListen: true, JetStream: true, StoreDir: t.TempDir(), JetStreamDomain: "hub",
		Users: []*server.User{{Username: "u", Password: "p", Permissions: &server.Permissions{Subscribe: &server.SubjectPermission{Deny: []string{"secret"}}}}}})
	natstest.Ready(t, s)
	nc := must.Get(nats.Connect("", nats.InProcessServer(s), nats.UserInfo("u", "p"), nats.Timeout(time.Minute),
		nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {})))
	t.Cleanup(nc.Close)
	if _, err := journal.Open(t.Context(), nc, journal.Options{Stream: "s", Domain: "leaf", Timeout: time.Minute}); err == nil || !strings.Contains(err.Error(), "domain leaf") {
		t.Errorf("another domain: error %v", err)
	}
	j := open(t, nc, journal.Options{Domain: "hub"})
	if answer, text := post(t, serve(t, j, journal.ServerOptions{}), "1"); answer.StatusCode != http.StatusOK {
		t.Errorf("%d %s", answer.StatusCode, text)
	}
	if err := j.Listen("secret"); err == nil || !strings.Contains(err.Error(), "permit the user") {
		t.Errorf("a subject that is not permitted: error %v", err)
	}
}
