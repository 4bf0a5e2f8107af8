package core

import (
	"time"

	"github.com/askback/askback/internal/cluster"
)

// EchoEvery is how often a message must come through each NATS server while nimbus rests.
const EchoEvery = time.Second

// overdue is when a sender is late. So much of its silence counts without an answer of NATS, and
// gapFactor times as much is still less than cluster.Detection.
const overdue = cluster.KeepaliveEvery * 3 / 2

// Rest returns for how long nobody can be late. Meanwhile the signs of life show that nimbus hears, and
// its clock goes on by itself. If it returns 0, ask the NATS servers: see Answered and ServerHeard.
func (c *Core) Rest(now time.Time) time.Duration {
	c.clock.run(now)
	rest := c.untilLate(now)
	if rest <= 0 {
		return 0
	}
	c.clock.answered, c.clock.rests, c.clock.due = now, now.Add(rest), 0
	for _, s := range c.clock.servers {
		s.heard = false // it may freeze before it is asked again
	}
	return rest
}

// untilLate returns the time until the first silence begins that could lead to a decision.
func (c *Core) untilLate(now time.Time) time.Duration {
	if len(c.retired) > 0 {
		return 0
	}
	for _, s := range c.clock.servers {
		if c.clock.now-s.last > moment(EchoEvery+overdue) {
			return 0 // it is given up now, lest it delay the loss of a host later
		}
	}
	left := overdue
	expect := func(since moment, s *signs, last time.Time) {
		if c.silence(since, s) < c.cfg.MostDetection { // else it is given up already
			left = min(left, last.Add(overdue).Sub(now))
		}
	}
	for _, h := range c.hosts {
		expect(0, &h.signs, h.lastHeartbeat)
	}
	for _, t := range c.topologies {
		for ; t != nil; t = t.next {
			for _, w := range t.workers {
				expect(w.placed, &w.signs, w.lastHeartbeat)
			}
		}
	}
	return left
}

// run has the clock follow the time, up to the end of the last rest.
func (c *clock) run(now time.Time) {
	if now.After(c.rests) {
		now = c.rests
	}
	if passed := now.Sub(c.answered); passed > 0 {
		c.now, c.answered = c.now+moment(passed), now
	}
}
