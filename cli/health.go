package cli

import (
	"errors"
	"fmt"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/metrics/probe"
)

// serveHealth serves the page, /readyz, /livez and /metrics on an address of loopback, until the servers are closed.
func serveHealth(address string, all *servers) (*askback.Health, error) {
	h := &askback.Health{}
	handlers := probe.Handlers{Ready: h, Metrics: all.metrics(h.Metrics()), Page: all.page(h.Page())}
	_, stop, err := probe.Serve(probe.Address{Listen: address}, handlers)
	switch {
	case errors.Is(err, probe.ErrAddress):
		return nil, wrong("--http: %w", err)
	case err != nil:
		return nil, fmt.Errorf("--http: %w", err)
	}
	all.closers = append(all.closers, stop)
	return h, nil
}
