package daemon

import (
	"context"
	"net/http"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/client"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/internal/cluster/nimbus"
	"github.com/askback/askback/internal/metrics"
	"github.com/askback/askback/internal/metrics/probe"
	"github.com/askback/askback/internal/web"
)

// Answers returns how a nimbus answers over HTTP: its health, its metrics, and its page below a key. A cluster with
// credentials has no page here, since each of its users has a role. The caller calls close at the end.
func Answers(n *nimbus.Nimbus, c natscluster.Connection, key string) (h probe.Handlers, close func()) {
	h = probe.Handlers{Ready: nimbusReady(n), Metrics: metrics.Handler(metrics.Nimbus(clusterOf(n)), nil), Page: guarded}
	if c.Creds != "" {
		return h, func() {}
	}
	p := &page{client.Lazy{Dial: func() (*client.Client, error) {
		return client.Dial(client.Options{Connection: c, Name: "askback page", Timeout: pageTimeout})
	}}}
	pages := web.NewOperable(p, p.Dial, key)
	h.Page = pages
	return h, func() { pages.Close(); p.Close() }
}

var guarded = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
	http.Error(w, "This cluster needs credentials, and a page here would show it to whoever is on this host. Run \"askback ui\" with yours.", http.StatusForbidden)
})

// A page asks a cluster as any user does, when somebody looks.
type page struct{ client.Lazy }

// pageTimeout is how long a page waits for nimbus.
const pageTimeout = 3 * time.Second

// answer sends a request when there is a connection.
func answer[A any](p *page, ask func(*client.Client) (*A, error)) (*A, error) {
	c, err := p.Get()
	if err != nil {
		return nil, err
	}
	return ask(c)
}

// List implements web.Source.
func (p *page) List(ctx context.Context) (*cluster.ListReply, error) {
	return answer(p, func(c *client.Client) (*cluster.ListReply, error) { return c.List(ctx) })
}

// Describe implements web.Source.
func (p *page) Describe(ctx context.Context, name string) (*cluster.Description, error) {
	return answer(p, func(c *client.Client) (*cluster.Description, error) { return c.Describe(ctx, name) })
}

// Explain implements web.Source.
func (p *page) Explain(ctx context.Context, name string, limit int) (*cluster.ExplainReply, error) {
	return answer(p, func(c *client.Client) (*cluster.ExplainReply, error) { return c.Explain(ctx, name, limit) })
}

// History implements web.Source.
func (p *page) History(ctx context.Context, name string) (*cluster.History, error) {
	return answer(p, func(c *client.Client) (*cluster.History, error) { return c.History(ctx, name) })
}
