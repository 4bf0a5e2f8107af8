//go:build linux

package jobs

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
)

// A shape is one version of the job, with its numbers of tasks.
type shape struct {
	version     int64
	audit, hold bool
	tasks       map[string]int // by step
	overlaps    bool           // rows of the version before were in flight, and may follow its first ones
}

// groups are the steps that are rescaled.
var groups = []struct {
	name  string
	steps []string
}{
	{"sources", []string{"orders", "payments"}},
	{"keyed steps", []string{"revenue", "paid", "accounts", "audit"}},
	{"sink", []string{"rows"}},
}

// mostTasks is more than a topic has partitions.
const mostTasks = 5

// asWritten returns the shape with the program's own numbers of tasks.
func (s shape) asWritten() shape {
	s.tasks = map[string]int{"orders": 2, "payments": 2, "revenue": 2, "paid": 2, "accounts": 2, "rows": 2}
	if s.audit {
		s.tasks["audit"] = 2
	}
	return s
}

func (s shape) flags() []string {
	return []string{"-edition", strconv.FormatInt(s.version, 10), "-audit=" + strconv.FormatBool(s.audit), "-hold=" + strconv.FormatBool(s.hold)}
}

// A kind is a kind of change.
type kind string

const (
	function      kind = "another function"
	add           kind = "one more step"
	remove        kind = "one step less"
	up            kind = "more tasks"
	down          kind = "fewer tasks"
	rollback      kind = "rollback"
	move          kind = "move"
	lifeSavepoint kind = "savepoint"
)

var kinds = []kind{function, add, remove, up, down, rollback, move, lifeSavepoint}

// A change leads from one shape to another.
type change struct {
	kind     kind
	from, to shape
}

// feats names what a change does. A rescale may do several things.
func (c change) feats() (all []string) {
	if c.kind != up && c.kind != down {
		return []string{string(c.kind)}
	}
	for _, g := range groups {
		if slices.ContainsFunc(g.steps, func(step string) bool { return c.from.tasks[step] != c.to.tasks[step] }) {
			all = append(all, string(c.kind)+" for the "+g.name)
		}
	}
	return all
}

// allFeats is their number: both ways to rescale count for each group.
var allFeats = len(kinds) + 2*(len(groups)-1)

// plan draws n changes, among which is every feat. So n is at least the number of kinds.
func plan(random *rand.Rand, first shape, n int) []change {
	for {
		p, feats := planner{random: random, is: first, newest: first.version}, map[string]bool{}
		var all []change
		for len(all) < n {
			if c, ok := p.draw(); ok {
				all = append(all, c)
				for _, feat := range c.feats() {
					feats[feat] = true
				}
			}
		}
		if len(feats) == allFeats {
			return all
		}
	}
}

// A planner knows what the job is after the changes that it has drawn.
type planner struct {
	random   *rand.Rand
	is       shape
	previous *shape // to which a rollback returns
	newest   int64  // version
}

// draw returns a change, unless the job cannot have one of the kind that it has drawn.
func (p *planner) draw() (c change, ok bool) {
	c = change{kind: kinds[p.random.IntN(len(kinds))], from: p.is, to: p.is}
	c.to.tasks = maps.Clone(p.is.tasks)
	switch c.kind {
	case function, add, remove:
		if c.kind == add && p.is.audit || c.kind == remove && !p.is.audit {
			return c, false
		}
		p.upgrade(&c)
	case up, down:
		if p.rescale(&c); len(c.feats()) == 0 {
			return c, false
		}
	case rollback:
		if p.previous == nil {
			return c, false
		}
		c.to, p.previous = *p.previous, nil
	case move: // with another version, which tells its rows from those of the job that is left behind
		p.newest++
		c.to.version = p.newest
		c.to, p.previous = c.to.asWritten(), nil
	}
	p.is = c.to
	return c, true
}

func (p *planner) upgrade(c *change) {
	p.newest++
	c.to.version, c.to.hold, p.previous = p.newest, p.random.IntN(3) == 0, &c.from
	switch c.kind {
	case add:
		c.to.audit, c.to.tasks["audit"] = true, 2
	case remove:
		c.to.audit = false
		delete(c.to.tasks, "audit")
	}
}

func (p *planner) rescale(c *change) {
	for _, g := range groups {
		if p.random.IntN(4) == 0 {
			continue
		}
		for _, step := range g.steps {
			if n, by := c.to.tasks[step], 1+p.random.IntN(2); n > 0 && c.kind == up {
				c.to.tasks[step] = min(n+by, mostTasks)
			} else if n > 0 {
				c.to.tasks[step] = max(n-by, 1)
			}
		}
	}
}
