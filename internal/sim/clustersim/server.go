package clustersim

import (
	"slices"
	"time"
)

// servers are the names of the NATS servers.
var servers = []string{"server-0", "server-1", "server-2"}

// A freeze is the standstill of one NATS server.
type freeze struct {
	server int
	until  time.Duration
}

// mostAway is how long a client may need to leave a frozen server: it notices, and may try the same one once more.
const mostAway = noticed + 2*time.Second

// serverFreezes has the next server stand still, unless the cluster is still getting over the last one. Which connections
// it has is left to chance. They are silent until it goes on, or until they are made anew with another server.
func (w *World) serverFreezes(d time.Duration) {
	if w.frozen.until > 0 && w.now < w.frozen.until+mostAway {
		return
	}
	w.frozen = freeze{(w.frozen.server + 1) % len(servers), w.now + d}
	w.log(servers[w.frozen.server], "is frozen for %v", d)
	if w.chance(len(servers)) { // it leads the bucket
		w.bucket.leader = max(w.bucket.leader, w.now+min(d, w.between(4*time.Second, 9*time.Second)))
	}
	var nodes []*node
	for _, n := range w.nimbuses {
		nodes = append(nodes, n.node)
	}
	for _, h := range w.hosts {
		nodes = append(nodes, h.supervisor.node)
		for _, wk := range h.workers {
			nodes = append(nodes, wk.node)
		}
	}
	for _, n := range nodes {
		if w.chance(2) || !n.connected(w.now) {
			continue
		}
		away := min(d, w.between(noticed-time.Second, mostAway))
		n.in = cut{until: w.now + away, lost: away < d}
		if n.out = n.in; n.in.lost {
			w.at(away, func() { w.reconnected(n) })
		}
	}
}

// knownServers returns the servers that a leader listens for. Where none can freeze, they are as one.
func (w *World) knownServers() []string {
	if !w.has(ServerFreeze) || w.bug(FreezeIsSilence) {
		return nil
	}
	return servers
}

// heardServers returns those through which a message comes now.
func (w *World) heardServers() []string {
	all := w.knownServers()
	if len(all) == 0 || w.now >= w.frozen.until {
		return all
	}
	return slices.Delete(slices.Clone(all), w.frozen.server, w.frozen.server+1)
}

// hearServers tells the loop of servers that were heard, or are new to it.
func (t *term) hearServers(names []string) {
	for _, name := range names {
		t.heartbeat(name, func(time.Time) { t.loop.ServerHeard(name) })
	}
}
