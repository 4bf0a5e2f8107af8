package manual_test

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"os/signal"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
)

// The blocks of guides/service.md that make a job the guest of a service.
func TestGuestOfAService(t *testing.T) {
	var health askback.Health
	registry, mux := prometheus.NewRegistry(), http.NewServeMux()
	isAdmin := func(r *http.Request) bool { return r.Header.Get("Role") == "admin" }
	registry.MustRegister(health.Collector())
	mux.Handle("/debug/orders/", http.StripPrefix("/debug/orders", health.Page()))
	mux.Handle("/admin/orders/", http.StripPrefix("/admin/orders", health.PageFor(isAdmin)))
	server := httptest.NewServer(mux)
	defer server.Close()

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	orders := stream.New("orders")
	numbers := stream.From(orders, "in", stream.Generate(0, func(i int64) int64 { return i }).Rate(1000))
	works := make(chan struct{})
	stream.ForEach(numbers, "out", func(_ context.Context, i int64) error {
		if i == 0 {
			close(works)
		}
		return nil
	})
	dir, logger := t.TempDir(), slog.New(slog.NewTextHandler(t.Output(), nil))
	run := func(ctx context.Context) error {
		ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
		defer stop()
		_, err := askback.Run(ctx, orders,
			askback.WithDir(dir),
			askback.WithDrain(ctx.Done(), 20*time.Second),
			askback.WithLogger(logger),
			askback.WithHealth(&health))
		return err
	}
	ended := make(chan error, 1)
	go func() { ended <- run(ctx) }()
	select {
	case <-works:
	case err := <-ended:
		t.Fatal(err)
	}

	path := "/debug/orders/" + health.PageKey() + "/"
	for prefix, want := range map[string]int{path: http.StatusOK, "/admin/orders/": http.StatusForbidden} {
		answer := must.Get(server.Client().Get(server.URL + prefix + "topology/orders"))
		must.Do(t, answer.Body.Close())
		if answer.StatusCode != want {
			t.Errorf("%s: status %d, want %d", prefix, answer.StatusCode, want)
		}
	}
	if len(must.Get(registry.Gather())) == 0 {
		t.Error("the registry has no metrics")
	}
	cancel()
	must.Do(t, <-ended)
}
