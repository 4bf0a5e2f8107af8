package probe

import (
	"context"
	"flag"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/askback/askback/internal/base/profile"
	"github.com/askback/askback/internal/testkit/surface"
)

var _ = flag.Bool("update", false, "add new lines to testdata/surface.list")

func TestSurface(t *testing.T) {
	l := surface.New(t)
	for pattern := range (Handlers{Page: http.NotFoundHandler()}).routes() {
		l.Add("route %s", pattern)
	}
	// One pattern stands for all profiles, so its handler is asked which ones it knows.
	here := context.WithValue(t.Context(), http.LocalAddrContextKey, &net.TCPAddr{IP: net.IPv6loopback})
	for _, name := range append([]string{"profile"}, profile.Kinds...) {
		w := httptest.NewRecorder() // it has no deadlines, so a known path ends with 500 and no profile
		answerProfile(w, httptest.NewRequestWithContext(here, "GET", "http://localhost"+Profiles+name, nil))
		if w.Code != http.StatusBadRequest {
			l.Add("route GET %s%s", Profiles, name)
		}
	}
	for meaning, ready := range map[string]bool{"ready": true, "not ready": false} {
		w := httptest.NewRecorder()
		Answer(w, ready, nil)
		l.Add("status /readyz: %s: %d", meaning, w.Code)
	}
	l.Check()
}
