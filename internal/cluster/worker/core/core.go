package core

import (
	"maps"
	"slices"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/msgid"
)

// FencedTimeout is how long a fenced task may wait for the assignment that takes it away. Tasks move in normal operation,
// and the assignment may be slower than the task's next incarnation.
//
// Then the whole worker ends, although only one of its tasks may have moved. A worker that gets no assignments cannot know which
// others have, and those without a log are fenced by nobody: they would go on beside their successors for as long as the worker
// is cut off. And a supervisor starts an ended worker with the newest record, which a task that ended alone would wait for.
const FencedTimeout = 2 * time.Second

// An Env does what a Core decides.
type Env interface {
	// Check returns an error if an assignment names tasks that are not there.
	Check(*cluster.Assignment) error
	// Apply puts an assignment in force, but for its tasks.
	Apply(*cluster.Assignment)
	// Start starts a task, from its standby if there is one; Over must follow when it has ended.
	Start(msgid.Alias)
	// Follow starts a standby, and Unfollow orders it to end; Unfollowed must follow when it has.
	Follow(msgid.Alias)
	Unfollow(msgid.Alias)
	// Revive starts a task again that has failed; Over must follow likewise.
	Revive(msgid.Alias)
	// Leave orders a task to end.
	Leave(msgid.Alias)
	// Left forgets a task that has ended as ordered.
	Left(msgid.Alias)
	// Failed publishes that a task has ended for good though it is wanted, Stuck that it has not ended in time.
	Failed(msgid.Alias)
	Stuck(msgid.Alias)
	// Settled notes that an assignment has been followed to its end.
	Settled(revision uint64)
	// Heartbeat has a heartbeat sent at once.
	Heartbeat()
}

// A Core follows assignments.
type Core struct {
	env        Env
	stopWait   time.Duration // a task that is ordered to end is stuck after it
	assignment cluster.Assignment
	wanted     map[msgid.Alias]bool
	members    map[msgid.Alias]*member
	standbys   map[msgid.Alias]*standby
	ready      bool
	revision   uint64 // of the last assignment that was followed to its end
	revivals   int    // of the last assignment that was reconciled
}

// A member is one task that the worker runs.
type member struct {
	leaving  bool      // it has been ordered to end
	leftAt   time.Time // when it was
	over     bool
	overAt   time.Time
	fenced   bool // it is over since its next incarnation runs elsewhere
	parked   bool // it has been since it began
	reported bool // that it has failed, or that it is stuck
}

// New returns a core without an assignment.
func New(env Env, stopWait time.Duration) *Core {
	return &Core{env: env, stopWait: stopWait, members: map[msgid.Alias]*member{}, standbys: map[msgid.Alias]*standby{}}
}

// Assignment returns the one that is in force.
func (c *Core) Assignment() *cluster.Assignment { return &c.assignment }

// Ready notes that tasks can be started.
func (c *Core) Ready() { c.ready = true }

// Assign puts an assignment in force unless it is older than the present one, or names tasks that are not there: then it is
// refused whole. It reports whether it is in force.
func (c *Core) Assign(a *cluster.Assignment) (bool, error) {
	if a.Revision < c.assignment.Revision {
		return false, nil // it was overtaken
	}
	if err := c.env.Check(a); err != nil {
		return false, err
	}
	c.assignment, c.wanted = *a, map[msgid.Alias]bool{}
	if !a.Stop {
		for _, alias := range a.Tasks {
			c.wanted[alias] = true
		}
	}
	c.env.Apply(a)
	return true, nil
}

// Over notes that a task has ended, and whether it was fenced.
func (c *Core) Over(now time.Time, alias msgid.Alias, fenced bool) {
	if m := c.members[alias]; m != nil {
		m.over, m.overAt, m.fenced = true, now, fenced
	}
}

// BeganParked reports whether a task has been parked since it began. If it fails all the same, it is
// not restored again.
func (c *Core) BeganParked(alias msgid.Alias) bool { return c.members[alias].parked }

// An Outcome is what a Step has led to.
type Outcome struct {
	Done   bool        // the worker is to end, as ordered
	Fenced bool        // the worker is to end, since its task runs elsewhere
	Task   msgid.Alias // which is fenced
	Wake   time.Time   // call Step then; zero: only after the next event
}

// Step starts the tasks that are wanted and ends those that are not.
func (c *Core) Step(now time.Time) (o Outcome) {
	if c.ready || c.assignment.Stop {
		c.dropStandbys()
		c.reconcile(now)
		o.Wake = c.startStandbys(now)
	}
	o.Done = c.assignment.Stop && len(c.members) == 0
	for _, alias := range c.inOrder() {
		var at time.Time
		switch m := c.members[alias]; {
		case m.leaving && !m.over && !m.reported:
			at = m.leftAt.Add(c.stopWait)
		case m.over && m.fenced && !m.leaving && c.wanted[alias]:
			if at = m.overAt.Add(FencedTimeout); !at.After(now) {
				o.Fenced, o.Task = true, alias
			}
		}
		if !at.IsZero() && (o.Wake.IsZero() || at.Before(o.Wake)) {
			o.Wake = at
		}
	}
	return o
}

func (c *Core) inOrder() []msgid.Alias {
	return slices.SortedFunc(maps.Keys(c.members), msgid.Alias.Compare)
}

func (c *Core) reconcile(now time.Time) {
	settled, revive := true, c.revivals != c.assignment.Revivals
	c.revivals = c.assignment.Revivals
	for _, alias := range c.inOrder() {
		m, parked := c.members[alias], c.assignment.Parked.Has(alias.Operator)
		switch m.parked = m.parked && parked; {
		case m.over && (m.leaving || !c.wanted[alias]):
			delete(c.members, alias)
			c.env.Left(alias)
		case !c.wanted[alias]:
			settled = false
			c.leave(now, alias, m)
		case m.leaving: // it is wanted again, and starts anew when it has left
			settled = false
		case m.over && !m.fenced && (revive || parked && !m.parked):
			*m = member{parked: parked}
			c.env.Revive(alias)
		case m.over && !m.fenced && !m.reported:
			m.reported = true
			c.env.Failed(alias)
			c.env.Heartbeat()
		}
	}
	for _, alias := range c.assignment.Tasks {
		if s := c.standbys[alias]; s != nil && s.leaving {
			settled = false
		} else if c.wanted[alias] && c.members[alias] == nil {
			delete(c.standbys, alias)
			c.members[alias] = &member{parked: c.assignment.Parked.Has(alias.Operator)}
			c.env.Start(alias)
		}
	}
	if settled && c.revision != c.assignment.Revision {
		c.revision = c.assignment.Revision
		c.env.Settled(c.revision)
		c.env.Heartbeat()
	}
}

// leave orders a member to end, and reports once if it has not in time.
func (c *Core) leave(now time.Time, alias msgid.Alias, m *member) {
	switch {
	case !m.leaving:
		m.leaving, m.leftAt, m.reported = true, now, false
		c.env.Leave(alias)
	case !m.reported && now.Sub(m.leftAt) >= c.stopWait:
		m.reported = true
		c.env.Stuck(alias)
	}
}
