package metrics

import (
	"github.com/nats-io/nats.go"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/askback/askback/internal/base/build"
)

// A process is what nimbus, a supervisor and a local run have in common.
type process struct {
	ready bool
	nats  *nats.Conn // nil: none
}

var processes = newSet(nil,
	is("askback_ready", "1 while /readyz answers that the process does its work.", func(p process) bool { return p.ready }),
	some("askback_build_info", "1, with the version and the commit of Askback, and the version of Go.", "version,commit,go_version", func(_ process, emit emit) {
		b := build.Current()
		emit(1, b.Version, b.Commit, b.Go)
	}),
)

// connections are the metrics of a connection to the NATS servers.
var connections = newSet(nil,
	is("askback_nats_connected", "1 while the process is connected to a NATS server.", (*nats.Conn).IsConnected),
	counter("askback_nats_reconnects_total", "Connections that broke and were replaced.", func(c *nats.Conn) uint64 { return c.Stats().Reconnects }),
	counter("askback_nats_sent_bytes_total", "Bytes of the messages sent.", func(c *nats.Conn) uint64 { return c.Stats().OutBytes }),
	counter("askback_nats_received_bytes_total", "Bytes of the messages received.", func(c *nats.Conn) uint64 { return c.Stats().InBytes }),
)

func (p process) collect(to chan<- prometheus.Metric) {
	processes.collect(to, p)
	if p.nats != nil {
		connections.collect(to, p.nats)
	}
}
