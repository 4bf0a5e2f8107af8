package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/askback/askback/internal/cluster"
)

// A NATSServer is the state of a NATS server.
type NATSServer struct {
	Ready             bool
	Connections       int
	SlowConsumers     int64
	Received, Sent    int64  // bytes
	Stored, StoreSize uint64 // bytes; StoreSize is the limit
	Expiries          []cluster.Expiry
	ReloadFailed      bool
}

// Server returns the metrics of a NATS server.
func Server(state func() NATSServer) prometheus.Collector {
	return collector{[]describer{processes, expiries, servers}, func(to chan<- prometheus.Metric) {
		s := state()
		process{s.Ready, nil}.collect(to)
		expiries.collect(to, s.Expiries)
		servers.collect(to, &s)
	}}
}

var servers = newSet(nil,
	gauge("askback_server_connections", "Clients of the NATS server.", func(s *NATSServer) int { return s.Connections }),
	counter("askback_server_slow_consumers_total", "Clients that the server has cut off, since they did not read.", func(s *NATSServer) int64 { return s.SlowConsumers }),
	counter("askback_server_received_bytes_total", "Bytes received from clients and other servers.", func(s *NATSServer) int64 { return s.Received }),
	counter("askback_server_sent_bytes_total", "Bytes sent to them.", func(s *NATSServer) int64 { return s.Sent }),
	gauge("askback_server_store_bytes", "Size of the server's copies of all streams.", func(s *NATSServer) uint64 { return s.Stored }),
	gauge("askback_server_store_limit_bytes", "Room for them.", func(s *NATSServer) uint64 { return s.StoreSize }),
	is("askback_server_reload_failed", "1 if the last SIGHUP has failed, so that revocations and certificates "+
		"are not in force.",
		func(s *NATSServer) bool { return s.ReloadFailed }),
)
