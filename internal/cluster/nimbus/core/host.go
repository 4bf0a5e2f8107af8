package core

import (
	"fmt"
	"slices"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/msgid"
)

// A host is a supervisor that has joined.
type host struct {
	cluster.Host
	joinedAt      time.Time // by this leader's clock; zero: it was read
	signs         signs
	lastHeartbeat time.Time // or keepalive; zero: never by this leader
	heartbeat     *cluster.HostHeartbeat
	reportedLost  bool   // its silence was reported
	successor     *rival // another process that wants to be it
}

// A rival is a process that asks to join by a name that has been another's.
type rival struct {
	started time.Time
	since   time.Time
}

// owns reports whether a heartbeat is of the process that has joined last by the host's name.
func (h *host) owns(b *cluster.HostHeartbeat) bool {
	return h.Started.IsZero() || h.Started.Equal(b.Started)
}

// HostHeartbeat records a supervisor's heartbeat, which arrived at a moment.
func (c *Core) HostHeartbeat(now time.Time, b *cluster.HostHeartbeat) {
	h := c.hosts[b.Name]
	if h == nil || !h.owns(b) {
		return // it has yet to join
	}
	if h.reportedLost {
		h.reportedLost = false
		c.clusterEvent(now, cluster.HostJoined, "supervisor %s is back", b.Name)
	}
	if h.heartbeat == nil {
		c.unchangedFor = nil
	}
	h.signs.add(&c.clock, now)
	h.lastHeartbeat, h.heartbeat = now, b
	c.noteProcesses(now, b)
}

// HostKeepalive records a keepalive of a supervisor, which arrived at a moment.
func (c *Core) HostKeepalive(now time.Time, name string, k cluster.Keepalive) {
	if h := c.hosts[name]; h != nil && !h.lastHeartbeat.IsZero() && k.Of(h.Started) {
		h.signs.add(&c.clock, now)
		h.lastHeartbeat = now
	}
}

// up reports whether a host sends heartbeats, so that workers may be placed there.
func (c *Core) up(h *host) bool { return !h.lastHeartbeat.IsZero() && !c.silent(0, &h.signs) }

// ready reports whether all live hosts have sent a heartbeat since nimbus began to lead.
func (c *Core) ready(now time.Time) bool {
	if now.Sub(c.began) >= 2*cluster.HeartbeatEvery {
		return true
	}
	for _, h := range c.hosts {
		if h.lastHeartbeat.IsZero() {
			return false
		}
	}
	return len(c.hosts) > 0
}

// reportSilentHosts publishes an event for each host that has fallen silent.
func (c *Core) reportSilentHosts(now time.Time) {
	for _, h := range c.hosts {
		if !h.reportedLost && !h.lastHeartbeat.IsZero() && !c.up(h) {
			h.reportedLost = true
			c.clusterEvent(now, cluster.HostLost, "supervisor %s has been silent for %v", h.Name, c.silence(0, &h.signs).Round(100*time.Millisecond))
		}
	}
}

// Join decides whether a supervisor may join. It returns the host as it is to be stored; call Joined when it is.
func (c *Core) Join(now time.Time, h *cluster.Host) (*cluster.Host, error) {
	if why := cluster.Mismatch(fmt.Sprintf("supervisor %.80q", h.Name), h.Runtime, "this nimbus"); why != "" {
		return nil, cluster.CodeConflict.Errorf("%s: upgrade the older of the two", why)
	}
	if err := h.Check(); err != nil {
		return nil, cluster.CodeBadRequest.Errorf("%v", err)
	}
	joined := *h
	joined.Joined = wall(now)
	old := c.hosts[h.Name]
	joined.Drained = old != nil && old.Drained
	if old != nil && !old.Started.IsZero() && !h.Started.IsZero() && !old.Started.Equal(h.Started) {
		if err := c.checkReplacement(now, old, h); err != nil {
			return nil, err
		}
	}
	return &joined, nil
}

// checkReplacement returns an error unless the process that has had a host's name is gone. Both would start each worker, so
// that can take three heartbeats.
func (c *Core) checkReplacement(now time.Time, old *host, h *cluster.Host) error {
	if old.successor == nil || !old.successor.started.Equal(h.Started) {
		old.successor = &rival{started: h.Started, since: now}
	}
	switch {
	case c.silence(0, &old.signs) >= 3*cluster.HeartbeatEvery:
		return nil
	case old.lastHeartbeat.Sub(old.successor.since) > cluster.HeartbeatEvery/5: // an earlier heartbeat may have been on its way
		return cluster.CodeConflict.Errorf("supervisor %s is run by another process already, which was started %s and is alive: stop it, or give this one another name",
			h.Name, old.Started.Format(time.RFC3339))
	}
	return cluster.CodeUnavailable.Errorf("supervisor %s sent a heartbeat a moment ago as another process: waiting until that is gone", h.Name)
}

// Joined must be called when a host is in the bucket.
func (c *Core) Joined(now time.Time, joined *cluster.Host) {
	if c.hosts[joined.Name] == nil {
		c.clusterEvent(now, cluster.HostJoined, "supervisor %s joined with %d slots", joined.Name, joined.Slots)
	}
	c.joined(joined)
	c.hosts[joined.Name].joinedAt = now
}

func (c *Core) joined(joined *cluster.Host) {
	c.unchangedFor = nil
	h := c.hosts[joined.Name]
	if h == nil {
		h = &host{}
		c.hosts[joined.Name] = h
	}
	if !h.Started.Equal(joined.Started) {
		h.signs.begin()
	}
	h.Host, h.successor = *joined, nil
}

// Unchanged reports whether a host has already joined with the same properties.
func (c *Core) Unchanged(h *cluster.Host) bool {
	old := c.hosts[h.Name]
	return old != nil && old.Slots == h.Slots && old.CPU == h.CPU && old.Memory == h.Memory && old.Runtime == h.Runtime &&
		old.Started.Equal(h.Started) && slices.Equal(old.Tags, h.Tags)
}

// Remove decides whether a supervisor may be forgotten. Call Removed when it is.
func (c *Core) Remove(now time.Time, name string) (*cluster.Host, error) {
	if err := cluster.CheckName("supervisor", name, msgid.MaxName); err != nil {
		return nil, cluster.CodeBadRequest.Errorf("%v", err)
	}
	h := c.hosts[name]
	switch {
	case h == nil:
		return nil, cluster.CodeNotFound.Errorf("no supervisor is called %s", name)
	case c.up(h) || !c.ready(now) || !h.joinedAt.IsZero() && now.Sub(h.joinedAt) < c.cfg.MostDetection:
		return nil, cluster.CodeConflict.Errorf("supervisor %s is up, or was a moment ago: stop it and wait some seconds, or it would join again", name)
	}
	return &h.Host, nil
}

// Removed must be called when a host is no longer in the bucket.
func (c *Core) Removed(name string) {
	c.unchangedFor = nil
	delete(c.hosts, name)
}
