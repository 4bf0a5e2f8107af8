package main

import (
	"crypto/tls"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/daemon"
	"github.com/askback/askback/internal/cluster/natscluster"
)

// loaded is what a server has in force of its files. Its methods may be called from any goroutine.
type loaded struct {
	failed atomic.Bool // the last reload

	mu   sync.Mutex
	ends []cluster.Expiry // of the certificates for clients, and for the other servers
}

// note notes that a configuration is in force.
func (l *loaded) note(o *server.Options) {
	l.failed.Store(false)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ends = nil
	for _, config := range []*tls.Config{o.TLSConfig, o.Cluster.TLSConfig} {
		for i := 0; config != nil && i < len(config.Certificates); i++ {
			if leaf := config.Certificates[i].Leaf; leaf != nil {
				l.ends = append(l.ends, natscluster.ServerExpiry(leaf))
			}
		}
	}
}

// expiries returns the ends of all certificates of a server.
func (l *loaded) expiries(http daemon.Listeners, s *server.Server) []cluster.Expiry {
	l.mu.Lock()
	ends := slices.Clone(l.ends)
	l.mu.Unlock()
	return cluster.Earliest(ends, http.Expiry("NATS server "+s.Name()))
}
