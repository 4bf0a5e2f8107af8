package core

import (
	"maps"
	"slices"
	"time"

	"github.com/askback/askback/msgid"
)

// followDelay is how long a new standby waits. It is often made because another has just taken over,
// and to load a whole state would take the log's servers from that one.
const followDelay = 500 * time.Millisecond

// A standby is one that the worker keeps, or is about to.
//
// Invariant: a task has a member or a standby, never both, since they would share their files.
type standby struct {
	due     time.Time // when it is to start
	started bool
	format  int // whose rules it follows by
	leaving bool
}

// Unfollowed notes that a standby has ended as ordered.
func (c *Core) Unfollowed(alias msgid.Alias) { delete(c.standbys, alias) }

// dropStandbys ends those that are of no use any more.
func (c *Core) dropStandbys() {
	a := &c.assignment
	for _, alias := range slices.SortedFunc(maps.Keys(c.standbys), msgid.Alias.Compare) {
		useful := c.wanted[alias] || !a.Stop && slices.Contains(a.Standbys, alias)
		switch s := c.standbys[alias]; {
		case !s.started && !useful:
			delete(c.standbys, alias)
		case s.started && !s.leaving && (!useful || s.format != a.Format):
			s.leaving = true
			c.env.Unfollow(alias)
		}
	}
}

// startStandbys starts those that are due, and returns when the next one is.
func (c *Core) startStandbys(now time.Time) (wake time.Time) {
	for _, alias := range c.assignment.Standbys {
		if c.assignment.Stop || c.members[alias] != nil {
			continue
		}
		if c.standbys[alias] == nil {
			c.standbys[alias] = &standby{due: now.Add(followDelay)}
		}
		switch s := c.standbys[alias]; {
		case s.started:
		case !now.Before(s.due):
			s.started, s.format = true, c.assignment.Format
			c.env.Follow(alias)
		case wake.IsZero() || s.due.Before(wake):
			wake = s.due
		}
	}
	return wake
}
