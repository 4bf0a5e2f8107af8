package auth

import (
	"fmt"
	"net"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
)

// conf returns the configuration of one NATS server. Everything that varies in it has been checked to hold no quote and
// no line break.
func conf(o *Options, n int, k keys, t tokens) string {
	s, name := o.Servers[n], serverName(n)
	host := s.Hosts[0]
	b := &strings.Builder{}
	line := func(format string, args ...any) { fmt.Fprintf(b, format+"\n", args...) }
	line("# NATS server %s of the Askback cluster %s, made by \"askback auth init\".", name, o.Prefix)
	line("# Start it with: askback server --config %s.conf  (or nats-server -c %s.conf)", name, name)
	line("server_name: %q", name)
	line("listen: %q", listen(host, s.Port))
	line("client_advertise: %q", address(host, s.Port))
	line("max_payload: %d  # bytes: the longest message", o.MaxPayload)
	line("max_connections: %d  # of clients; workers may have three quarters of them", o.MaxConnections)
	line("max_control_line: %d  # bytes that a client may send before the server knows it; credentials are shorter", maxControlLine)
	line("max_pending: %d  # bytes that wait for a client that does not read; then it is cut off", maxPending)
	line("")
	line("tls {")
	line("  cert_file: %q", filepath.Join(o.Installed, name+".pem"))
	line("  key_file: %q", filepath.Join(o.Installed, name+".key"))
	line("  min_version: \"1.2\"")
	line("  timeout: 5  # seconds")
	line("}")
	line("")
	line("# JWTs that the account signs allow users to connect; the account's own keys are listed here.")
	line("operator: %q", t.operator)
	line("system_account: %q", k.system.public)
	line("resolver: MEMORY")
	line("resolver_preload: {")
	line("  %s: %q", k.system.public, t.system)
	line("  %s: %q", k.account.public, t.account)
	line("  %s: %q", k.users.public, t.users)
	for n := range cluster.Accounts {
		line("  %s: %q", k.workers[n].public, t.workers[n])
	}
	line("}")
	line("")
	line("jetstream {")
	line("  store_dir: %q", filepath.Join(o.StoreDir, name))
	line("  sync_interval: always  # with a duration a power cut loses writes, and nimbus needs --durability process")
	line("}")
	if len(o.Servers) == 1 {
		return b.String()
	}
	line("")
	line("cluster {")
	line("  name: %q", o.Prefix)
	line("  listen: %q", listen(host, s.RoutePort))
	line("  cluster_advertise: %q", address(host, s.RoutePort))
	line("  tls {")
	line("    cert_file: %q", filepath.Join(o.Installed, name+"-route.pem"))
	line("    key_file: %q", filepath.Join(o.Installed, name+"-route.key"))
	line("    ca_file: %q", filepath.Join(o.Installed, "ca.pem"))
	line("    verify: true")
	line("    timeout: 5  # seconds")
	line("  }")
	line("  routes: [")
	for _, other := range o.Servers {
		line("    %q", "nats-route://"+address(other.Hosts[0], other.RoutePort))
	}
	line("  ]")
	line("}")
	return b.String()
}

// Limits of each connection, so that a client cannot use up a server's memory.
const (
	// maxControlLine bounds the first message of a client, which holds its JWT, and what a client may send before it has been
	// identified. IssueWorker keeps JWTs shorter.
	maxControlLine = 64 << 10
	// maxPending holds more than a task's credit of many channels; a worker that stands still stays connected that long.
	maxPending = 64 << 20
)

func serverName(n int) string { return "server-" + strconv.Itoa(n+1) }

// listen returns where a server listens. One that others reach by loopback does not listen to the network.
func listen(host string, port int) string {
	if !natscluster.Loopback(host) {
		host = "0.0.0.0" // for Go that includes IPv6
	}
	return address(host, port)
}

func address(host string, port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }

// urls returns where clients connect.
func urls(servers []Server) string {
	var all []string
	for _, s := range servers {
		all = append(all, "tls://"+address(s.Hosts[0], s.Port))
	}
	return strings.Join(all, ",")
}
