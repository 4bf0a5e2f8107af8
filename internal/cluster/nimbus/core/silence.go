package core

import (
	"time"

	"github.com/askback/askback/internal/cluster"
)

// A clock measures the silence of others. While somebody is late (see Rest), it goes on only with the
// answers of nimbus's own NATS server, when a message has come through each of the other servers too, and by
// at most one cluster.KeepaliveEvery with each. So a pause of nimbus or of any server, or a machine on which all
// are slow, is not taken for the silence of others.
type clock struct {
	now      moment
	answered time.Time // when nimbus's server answered last, or up to when a rest has counted
	rests    time.Time // until then it goes on by itself
	due      moment    // by which it goes on when all servers are heard
	servers  map[string]*server
	deaf     moment // until then heartbeats may not have arrived
}

// A moment is the reading of a clock: the time since nimbus began to lead.
type moment time.Duration

// Answered must be called for each answer of nimbus's NATS server, after the heartbeats that came before it. Detection is as
// exact as the answers are frequent.
func (c *Core) Answered(now time.Time) {
	c.clock.run(now)
	passed := min(max(0, now.Sub(c.clock.answered)), cluster.KeepaliveEvery)
	c.clock.answered, c.clock.due = now, min(c.clock.due+moment(passed), moment(cluster.KeepaliveEvery))
	if c.heardServers(passed) {
		c.clock.now, c.clock.due = c.clock.now+c.clock.due, 0
	}
}

// RestartDetection must be called when messages may not have arrived until now.
func (c *Core) RestartDetection() {
	c.clock.now++ // it may have stood still since the last signs of life, which must count as earlier
	c.clock.deaf = c.clock.now
}

// Bounds of what is learned about a sender.
const (
	manySigns = 5                // after as many signs of life its gaps are known
	gapsKept  = 30 * time.Second // for that long at least, and at most twice as long
	gapFactor = 3                // a silence that many times as long as the longest gap is no gap
)

// A signs is the signs of life of a supervisor or a worker: its heartbeats, and the keepalives between them.
type signs struct {
	last  moment
	count int // since its process began
	// The longest gaps between two of them: of the present period, and of the one before.
	gap, gapBefore time.Duration
	period         moment
}

// add notes a sign of life.
func (s *signs) add(c *clock, now time.Time) {
	c.run(now)
	if gap := time.Duration(c.now - max(s.last, c.deaf)); s.count > 0 && gap < cluster.MostDetection { // else it was away
		s.gap = max(s.gap, gap)
	}
	if c.now-s.period >= moment(gapsKept) {
		s.gapBefore, s.gap, s.period = s.gap, 0, c.now
	}
	s.last = c.now
	s.count++
}

// begin forgets the gaps: another process sends from now on.
func (s *signs) begin() { s.count, s.gap, s.gapBefore = 0, 0, 0 }

// silence returns how long nimbus has not heard a sender that exists since a moment, though it could have.
func (c *Core) silence(since moment, s *signs) time.Duration {
	return time.Duration(c.clock.now - max(since, s.last, c.clock.deaf))
}

// silent reports whether a sender is given up. One that is punctual is after Config.Detection, and one whose signs of life
// come with gaps is later. Until its gaps are known, and while nimbus has yet to hear it again, it has the longest time.
func (c *Core) silent(since moment, s *signs) bool {
	patience := c.cfg.MostDetection
	if s.count >= manySigns && s.last >= c.clock.deaf {
		patience = min(patience, max(c.cfg.Detection, gapFactor*max(s.gap, s.gapBefore)))
	}
	return c.silence(since, s) >= patience
}
