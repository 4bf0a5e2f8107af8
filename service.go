package askback

import (
	"crypto/rand"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/askback/askback/internal/web"
)

// Collector returns the metrics of the run for a registry of the program's own. They are those of Metrics that have
// the label topology, without those of channels. So jobs with different names can register in one registry.
//
// Register it once, at any time. It follows each later run that gets h, and no counter goes back while these go on
// from one log. To Prometheus it is an unchecked collector, which cannot be unregistered.
func (h *Health) Collector() prometheus.Collector { return h.run.Collector() }

// PageKey returns the random key that keeps other users of the machine out of Page. It is the first part of the path:
// a Page that is served below /debug/orders is at "/debug/orders/" + h.PageKey() + "/". Whoever has it can read all
// state, so show it only to those who may.
func (h *Health) PageKey() string {
	h.keyOnce.Do(func() { h.key = rand.Text() })
	return h.key
}

// PageFor is Page for a server with its own authentication. It answers each request for which allow returns true, from
// any address and without a key, and others with status 403. A nil allow keeps the rule of Page.
//
// Whoever is allowed can read all state and whole errors, and download a savepoint. Requests that another site makes a
// browser send are still refused.
func (h *Health) PageFor(allow func(*http.Request) bool) http.Handler {
	if allow == nil {
		return h.Page()
	}
	return web.NewGuarded(&h.run, allow)
}
