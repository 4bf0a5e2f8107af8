package web_test

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/client"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/cluster/standin"
	"github.com/askback/askback/internal/testkit/natstest"
	"github.com/askback/askback/internal/web"
)

// When no nimbus can lead, the pages give its reason, and do not claim that all goes on.
func TestStoresFull(t *testing.T) {
	natstest.Bubble(t, func(t *testing.T) {
		const reason = "nimbus m cannot lead: the store of the NATS servers is full"
		s := standin.StartInProcess(t)
		s.Answer("askback.api.>", &cluster.RequestError{Code: cluster.CodeUnavailable, Text: reason})
		c, err := client.Dial(client.Options{Connection: natscluster.Connection{InProcess: s.InProcess()}})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		pages := web.New(c)
		defer pages.Close()
		here := context.WithValue(t.Context(), http.LocalAddrContextKey, &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
		for _, path := range []string{"/", "/topology/words", "/topology/words/count"} {
			r, w := httptest.NewRequestWithContext(here, http.MethodGet, "http://localhost"+path, nil), httptest.NewRecorder()
			pages.ServeHTTP(w, r)
			if body := w.Body.String(); w.Code != http.StatusServiceUnavailable || !strings.Contains(body, reason) || strings.Contains(body, "go on without it") {
				t.Errorf("%s: status %d\n%s", path, w.Code, body)
			}
		}
	})
}
