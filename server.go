package askback

import (
	"github.com/askback/askback/internal/transport/natschan"
	"github.com/askback/askback/internal/transport/natscheck"
)

// WithCredentials logs in at the server of WithServer with a .creds file, which has a user's JWT and the seed of its key.
// The file is read for each connection, so it may be renewed while the topology runs. Default: none.
func WithCredentials(file string) Option { return func(c *config) { c.creds = file } }

// WithCA requires TLS of the server of WithServer, and checks its certificate against the authorities in a PEM file.
// Default: TLS if the URL or the server asks for it, checked against the system's authorities.
func WithCA(file string) Option { return func(c *config) { c.ca = file } }

// WithDomain keeps the log in a JetStream domain that the server of WithServer reaches, such as that of the hub when the
// server is a leaf node. Default: that server's own JetStream.
func WithDomain(name string) Option { return func(c *config) { c.domain = name } }

// checkServer finds what is wrong with the options about a server.
func (c *config) checkServer(wrong func(format string, args ...any)) {
	for _, o := range [][2]string{{"WithCredentials", c.creds}, {"WithCA", c.ca}, {"WithDomain", c.domain}} {
		if o[1] != "" && c.server == "" {
			wrong("%s is for WithServer; the server in this process needs none", o[0])
		}
	}
	if c.domain != "" && !natscheck.ValidDomain(c.domain) {
		wrong("WithDomain(%.80q): want a name without spaces, dots, * and >", c.domain)
	}
}

// dial returns how a topology's connections reach the server of WithServer.
func (c *config) dial(topology string) natschan.Config {
	return natschan.Config{URL: c.server, Creds: c.creds, CA: c.ca, Prefix: c.prefix, Topology: topology}
}
