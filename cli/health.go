package cli

import (
	"errors"
	"fmt"
	"io"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/metrics/probe"
	"github.com/askback/askback/internal/web"
)

// serveHealth serves the page, /readyz, /livez and /metrics on an address of loopback, until the servers are closed.
// It prints the URL of the page, which holds a key.
func serveHealth(address string, all *servers, notes io.Writer) (*askback.Health, error) {
	key, shown, err := web.ChooseKey()
	if err != nil {
		return nil, wrong("--http: %w", err)
	}
	h := &askback.Health{}
	page := web.Keyed(key, all.page(h.PageFor(probe.FromHere)))
	handlers := probe.Handlers{Ready: h, Metrics: all.metrics(h.Metrics()), Page: page}
	at, stop, err := probe.Serve(probe.Address{Listen: address}, handlers)
	switch {
	case errors.Is(err, probe.ErrAddress):
		return nil, wrong("--http: %w", err)
	case err != nil:
		return nil, fmt.Errorf("--http: %w", err)
	}
	all.closers = append(all.closers, stop)
	(&story{out: notes, err: notes}).line("web UI", "http://%s/%s/", at, shown)
	return h, nil
}
