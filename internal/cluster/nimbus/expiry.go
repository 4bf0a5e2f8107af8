package nimbus

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
	"go.uber.org/zap"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
)

// expiries holds the ends that a nimbus learns from others.
type expiries struct {
	mu      sync.Mutex
	servers map[string][]cluster.Expiry // by URL: the certificate, and its authority
	users   map[string]cluster.Expiry   // by public key: those who have sent a request
}

// Times between two looks at the servers' certificates. The shorter one lets a notice end soon after its remedy.
const (
	certificatesEvery = time.Minute
	certificatesSoon  = 5 * time.Second
)

// watchCertificates looks at the certificate of each NATS server, until ctx ends. It connects anew for that: a
// connection keeps the certificate that it began with.
func (n *Nimbus) watchCertificates(ctx context.Context, nc *nats.Conn, user *natscluster.User) {
	for nc.Opts.Secure {
		pause := certificatesEvery
		urls := nc.Servers()
		n.expiries.keepServers(urls)
		for _, url := range urls {
			ends, err := n.cfg.Connection.Certificates(ctx, url, user)
			if err != nil { // others report a server that is down
				n.log.Debug("the certificate of a NATS server is not checked", zap.String("server", url),
					zap.Error(err))
			}
			if len(ends) > 0 {
				n.expiries.noteServer(url, ends)
			}
			if slices.ContainsFunc(ends, func(e cluster.Expiry) bool { return e.Soon(time.Now()) }) {
				pause = certificatesSoon
			}
		}
		if retry.Sleep(ctx, pause) != nil {
			return
		}
	}
}

// keepServers forgets the servers that have left the cluster.
func (e *expiries) keepServers(urls []string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	maps.DeleteFunc(e.servers, func(url string, _ []cluster.Expiry) bool { return !slices.Contains(urls, url) })
}

func (e *expiries) noteServer(url string, ends []cluster.Expiry) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.servers == nil {
		e.servers = map[string][]cluster.Expiry{}
	}
	e.servers[url] = ends
}

// noteUser notes the end of the credentials that a user has last sent a request with.
func (e *expiries) noteUser(key string, end cluster.Expiry) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.users == nil {
		e.users = map[string]cluster.Expiry{}
	}
	e.users[key] = end
}

// forgetUsers is for the end of a term: their next requests, with renewed credentials, go to another nimbus.
func (e *expiries) forgetUsers() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.users = nil
}

// Expiries returns the ends of this nimbus's own files, of the servers' certificates, and of the credentials of the
// users that it has heard from. It forgets a user who has expired or is revoked.
func (n *Nimbus) Expiries() []cluster.Expiry {
	e := &n.expiries
	e.mu.Lock()
	defer e.mu.Unlock()
	maps.DeleteFunc(e.users, func(key string, end cluster.Expiry) bool {
		return end.At.Before(time.Now()) || n.cfg.Trust.IsRevoked(key)
	})
	lists := append(slices.Collect(maps.Values(e.servers)), slices.Collect(maps.Values(e.users)))
	if n.cfg.Expiries != nil {
		lists = append(lists, n.cfg.Expiries())
	}
	return cluster.Earliest(lists...)
}
