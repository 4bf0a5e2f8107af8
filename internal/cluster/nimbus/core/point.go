package core

import (
	"cmp"
	"slices"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/lifecycle"
)

// pointing is what a leader knows of the attempts at a restore point, beyond the record.
type pointing struct {
	looked time.Time
	tried  time.Time // when the last one began, or has ended
	cost   time.Duration
	work   uint64 // when it began
	warned bool   // since the last success

	outgrown int64 // see Outgrown

	needless []string // see PointsNeedless
	fellBack string   // the nonce of the restore that has found the newest damaged
}

// pointLook is how often nimbus looks whether one is due.
const pointLook = time.Second

func keepsPoints(r *cluster.Record) bool { return r.Spec.Points.Keep && drains(&r.Spec) }

// beginPoint begins the handover of a restore point, if one is due.
func (c *Core) beginPoint(now time.Time, t *topology) *Write {
	r, p := t.record, &t.pointing
	if !keepsPoints(r) && r.Point != nil {
		next := t.change()
		next.Point = nil
		return t.write(next)
	}
	if w := t.prunePoints(); w != nil {
		return w
	}
	if !keepsPoints(r) || r.Handover != nil || r.Move != "" || now.Sub(p.looked) < pointLook {
		return nil
	}
	last := *cluster.PointOf(cluster.Start{}, r.Submitted)
	if p.looked = now; r.Point != nil {
		last = *r.Point
	}
	if !p.tried.IsZero() {
		last.At, last.Cost = p.tried, p.cost
	}
	tasks, pace := c.reports(t), lifecycle.Pace{
		Every: r.Spec.Points.Every.Milliseconds(), Work: last.Work,
		Age: now.Sub(last.At).Abs().Milliseconds(), Cost: last.Cost.Milliseconds(),
	}
	if !pace.Due(r.Lifecycle(), tasks) || c.exportable(t) != nil || c.leaving(t) {
		return nil
	}
	p.tried, p.cost, p.work = now, last.Cost, tasks.Work()
	return t.write(c.begin(now, t, &cluster.Handover{Kind: cluster.ForPoint}, "").Record)
}

// leaving reports whether a topology is on a drained host. A handover would hold it there.
func (c *Core) leaving(t *topology) bool {
	for p := range t.all {
		if c.hosts[p.Supervisor].barred() {
			return true
		}
	}
	return false
}

// advancePoint is advance for such a handover. It has one attempt.
func (c *Core) advancePoint(now time.Time, t *topology) *Write {
	s, h, p := t.record.Lifecycle(), t.record.Handover, &t.pointing
	v := c.view(now, t, s)
	if v.Parks = false; s.Pauses() {
		v.Patience = lifecycle.PointPatience
	}
	d := t.machine.Step(now.Sub(c.began).Milliseconds(), s, v)
	if d.Do != lifecycle.Saved && d.Do != lifecycle.Retry && d.Do != lifecycle.GiveUp && !c.leaving(t) {
		return c.perform(now, t, d)
	}
	next := t.withoutPoint().record
	p.outgrown = 0
	switch p.tried, p.cost = now, now.Sub(h.Since); {
	case d.Do == lifecycle.Saved:
		next.Point = cluster.PointOf(cluster.Start{ID: h.ID}, wall(now))
		next.Point.Cost, next.Point.Work = p.cost, p.work
		next.Point.Follow(t.neededPoints()) // Follow may drop the one that has made the others needless
		p.needless = nil
		for _, w := range t.placed {
			for _, its := range w.tasks() {
				next.Point.Start.Incarnation = max(next.Point.Start.Incarnation, its.Incarnation)
			}
		}
		p.warned = false
	case t.storeIsFull(): // the next attempt asks for more room, and warns if the servers lack it
		p.outgrown = t.attempt.room
	case !p.warned && (t.attempt.lack != "" || v.Obstacle != "" && !v.Transient):
		p.warned = true
		return t.write(next, cluster.Event{At: wall(now), Kind: cluster.CheckpointError,
			Text: shorten("the topology goes on without a recent restore point: " + cmp.Or(v.Obstacle, t.attempt.lack))})
	}
	return t.write(next)
}

// storeIsFull reports whether a worker has found no room in the store of the handover.
func (t *topology) storeIsFull() bool {
	for _, w := range t.placed {
		if w.exports(t.record.Handover.ID).Full {
			return true
		}
	}
	return false
}

// PointHasRoom notes how many bytes fit into the store of a restore point that is under way.
func (c *Core) PointHasRoom(s Store, room int64) {
	if t := c.topologies[s.Topology]; t != nil && t.attempt.id == s.ID {
		t.attempt.room = room
	}
}

// Outgrown returns the room of a topology's last attempt at a restore point if the state did not fit into it, or 0.
func (c *Core) Outgrown(name string) int64 {
	if t := c.topologies[name]; t != nil {
		return t.pointing.outgrown
	}
	return 0
}

// withoutPoint returns the topology as a request finds it: a restore point under way is given up.
func (t *topology) withoutPoint() *topology {
	if !t.record.Handover.Is(cluster.ForPoint) {
		return t
	}
	free := *t
	free.record = t.change()
	free.record.Handover = nil
	return &free
}

// keepStart makes what an instance begins from its restore point.
func keepStart(r *cluster.Record, at time.Time) {
	if keepsPoints(r) {
		r.Point = cluster.PointOf(*r.Start, at)
	}
}

// IsPoint reports whether a store is a restore point, and so complete.
func (c *Core) IsPoint(s Store) bool {
	r := c.Record(s.Topology)
	return r != nil && slices.ContainsFunc(r.Point.All(), func(p cluster.Point) bool { return p.ID == s.ID })
}

// PointsNeedless notes which restore points of a record are damaged, or older than a synced one. That is
// void if another point has been taken since: it may have replaced the synced one.
func (c *Core) PointsNeedless(checked *cluster.Record, ids []string) {
	name := checked.Spec.Name
	t := c.topologies[name]
	if t == nil || t.record.Point == nil {
		return
	}
	if !slices.ContainsFunc(checked.Point.All(), func(p cluster.Point) bool { return p.ID == t.record.Point.ID }) {
		return
	}
	all := append(t.pointing.needless, ids...)
	slices.Sort(all)
	t.pointing.needless = slices.DeleteFunc(slices.Compact(all), func(id string) bool { return !c.IsPoint(Store{name, id}) })
}

// neededPoints returns the record's Point without the needless ones; the very same if there is nothing to take out.
func (t *topology) neededPoints() *cluster.Point {
	all := t.record.Point.All()
	left := slices.DeleteFunc(all, func(p cluster.Point) bool { return slices.Contains(t.pointing.needless, p.ID) })
	if len(left) == len(all) || len(left) == 0 {
		return t.record.Point
	}
	left[0].Before = left[1:]
	return &left[0]
}

// prunePoints takes them out of the record, unless a restore reads one.
func (t *topology) prunePoints() *Write {
	if len(t.pointing.needless) == 0 || t.next != nil {
		return nil
	}
	needed := t.neededPoints()
	if needed == t.record.Point {
		t.pointing.needless = nil
		return nil
	}
	next := t.change()
	next.Point = needed
	return t.write(next)
}
