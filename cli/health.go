package cli

import (
	"errors"
	"fmt"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/metrics/probe"
)

// serveHealth serves the page, /readyz, /livez and /metrics on an address of loopback, until close is called.
func serveHealth(address string) (h *askback.Health, close func(), err error) {
	h = &askback.Health{}
	_, close, err = probe.Serve(probe.Address{Listen: address}, probe.Handlers{Ready: h, Metrics: h.Metrics(), Page: h.Page()})
	switch {
	case errors.Is(err, probe.ErrAddress):
		return nil, nil, wrong("--http: %w", err)
	case err != nil:
		return nil, nil, fmt.Errorf("--http: %w", err)
	}
	return h, close, nil
}
