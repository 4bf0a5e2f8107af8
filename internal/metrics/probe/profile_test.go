package probe_test

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/askback/askback/internal/metrics/probe"
)

// Profiles are answered where Go's own tools look for them, to requests that name loopback.
func TestProfiles(t *testing.T) {
	nothing := http.NotFoundHandler()
	at, stop, err := probe.Serve(probe.Address{Listen: "127.0.0.1:0"}, probe.Handlers{Ready: nothing, Metrics: nothing})
	if err != nil {
		t.Fatal(err)
	}
	defer stop()
	defer http.DefaultClient.CloseIdleConnections()
	for _, c := range []struct {
		path, host string
		status     int
		text       string
	}{
		{"heap", at, 200, "\x1f\x8b"}, {"goroutine", "localhost", 200, "\x1f\x8b"}, {"profile?seconds=0.1", at, 200, "\x1f\x8b"},
		{"heap", "evil.example", 403, "loopback only"}, {"profile?seconds=x", at, 400, "duration 0s"}, {"cmdline", at, 400, "profile?seconds=10"}, {"", at, 400, "cpu, heap"},
	} {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+at+probe.Profiles+c.path, nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Host = c.host
		answer, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(answer.Body)
		_ = answer.Body.Close()
		if err != nil || answer.StatusCode != c.status || !strings.Contains(string(body), c.text) {
			t.Errorf("%s of %s: status %d, %v, %.200q", c.path, c.host, answer.StatusCode, err, body)
		}
	}
}
