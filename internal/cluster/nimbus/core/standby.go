package core

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/schedule"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/msgid"
)

// wantsStandby reports whether the program declares a standby for a task.
func (t *topology) wantsStandby(alias msgid.Alias) bool {
	o := t.record.Spec.Operator(alias.Operator)
	return o != nil && o.Standby && t.record.HasWorkers()
}

// unfollowable returns why no standby can be made for a topology just now; "" if one can.
func unfollowable(r *cluster.Record) string {
	switch {
	case r.Status == cluster.Killing:
		return "the topology is being killed"
	case (r.Start != nil || r.From != nil) && r.Status != cluster.Active:
		return "it is made when all tasks have their first snapshots: activate the topology"
	case r.Start != nil || r.From != nil:
		return "it is made when all tasks have their first snapshots"
	}
	return ""
}

// barred reports whether a host is known to be no place for standbys. Silence alone does not bar it.
func (h *host) barred() bool { return h == nil || h.Drained }

// placeStandbys removes the standbys that cannot stay, and places those that are missing. It returns
// one write at most, since the room that it takes counts as free until it is stored.
func (c *Core) placeStandbys(now time.Time, _ losses) []Write {
	for _, t := range c.inOrder() {
		l := t.layout()
		u, has := c.usage(t, l), map[msgid.Alias]bool{}
		for i := range l {
			p, h := &l[i], c.hosts[l[i].Supervisor]
			p.Standbys = without(p.Standbys, func(a msgid.Alias) bool { return !t.wantsStandby(a) })
			if h.barred() || !u.fits(h, schedule.Resources{}) {
				l.vacate(p)
			}
			for _, alias := range p.Standbys {
				has[alias] = true
			}
		}
		if next, changed := t.rearranged(slices.Clone(l)); changed {
			return []Write{*t.write(next)}
		}
		var placed []string
		for home := range t.placed {
			for _, alias := range home.Tasks {
				if has[alias] || !t.wantsStandby(alias) {
					continue
				}
				if at, lack := c.standbySlot(t, l, u, home, alias); lack == "" {
					p := l.at(at)
					p.Standbys = plus(p.Standbys, alias)
					u.take(at, t.need(alias))
					placed = append(placed, fmt.Sprintf("%s in %s", alias, at))
				}
			}
		}
		if next, changed := t.rearranged(l); changed {
			return []Write{*t.write(next, assigned(now, "standbys are placed: %s", strings.Join(placed, ", ")))}
		}
	}
	return nil
}

func assigned(now time.Time, format string, args ...any) cluster.Event {
	return cluster.Event{At: wall(now), Kind: cluster.Assigned, Text: shorten(fmt.Sprintf(format, args...))}
}

// standbySlot returns the place for the standby of a task, or what is lacking. The standbys of one
// worker stay together, in a worker of their own if a slot is free: a takeover then changes neither
// which tasks share a process nor how much each process has to do.
func (c *Core) standbySlot(t *topology, l layout, u *usage, home *cluster.Placement, alias msgid.Alias) (best schedule.Slot, lack string) {
	if why := unfollowable(t.record); why != "" {
		return best, why
	}
	const together, alone, shared = 0, 1, 2
	var least []int
	consider := func(s schedule.Slot, cost ...int) {
		if least == nil || slices.Compare(cost, least) < 0 {
			best, least = s, cost
		}
	}
	var reasons []string
	for _, name := range slices.Sorted(maps.Keys(c.hosts)) {
		h, why := c.hosts[name], "has no free slot"
		switch {
		case name == home.Supervisor:
			continue
		case h.Drained:
			why = "is drained"
		case !c.up(h):
			why = "is silent"
		case slices.ContainsFunc(t.record.Tags, func(tag string) bool { return !slices.Contains(h.Tags, tag) }):
			why = "lacks a tag of the topology"
		case !u.fits(h, t.need(alias)):
			why = "has too little memory or CPU left"
		default:
			if s, ok := u.freeSlot(h); ok {
				consider(s, alone, u.workers[name]-h.Slots)
			}
			for i := range l {
				switch p := &l[i]; {
				case p.Supervisor != name:
				case slices.ContainsFunc(p.Followed(), func(a msgid.Alias) bool { return slices.Contains(home.Tasks, a) }):
					consider(slot(p), together)
				default:
					consider(slot(p), shared, len(p.Held()))
				}
			}
		}
		reasons = append(reasons, name+" "+why)
	}
	switch {
	case least != nil:
		return best, ""
	case len(reasons) == 0:
		return best, "it needs another host than " + home.Supervisor + ": start a second supervisor"
	}
	return best, fmt.Sprintf("no other host can take it (%s): change that, or add a supervisor", strings.Join(reasons[:min(len(reasons), maxPlaces)], ", "))
}

// evict removes the standbys of one worker if tasks need their room; else it returns nil.
func (c *Core) evict(now time.Time, lost losses, with *schedule.Assignment) *Write {
	if len(with.Shortages) == 0 {
		return nil
	}
	gain := func(a *schedule.Assignment) []int {
		tasks := 0
		for _, w := range a.Workers {
			tasks += len(w.Tasks)
		}
		return []int{tasks, len(a.Workers)}
	}
	free := schedule.Schedule(c.schedulerState(lost))
	if slices.Compare(gain(&free), gain(with)) <= 0 {
		return nil
	}
	for _, w := range free.Workers {
		if slices.ContainsFunc(with.Workers, func(x schedule.Worker) bool {
			return x.Slot == w.Slot && x.Topology == w.Topology && len(x.Tasks) >= len(w.Tasks)
		}) {
			continue
		}
		for _, t := range slices.Backward(c.inOrder()) {
			for p := range t.all {
				h := c.hosts[p.Supervisor]
				inSlot := slot(p) == w.Slot && len(p.Tasks) == 0
				inRoom := p.Supervisor == w.Slot.Supervisor && h != nil && h.CPU+h.Memory > 0 && t.need(p.Followed()...) != schedule.Resources{}
				if inSlot || inRoom {
					l := t.layout()
					l.vacate(l.at(slot(p)))
					next, _ := t.rearranged(l)
					return t.write(next, assigned(now, "the standbys in %s make room for tasks of %s", slot(p), w.Topology))
				}
			}
		}
	}
	return nil
}

// report returns how a live worker says that its standby of a task stands.
func (c *Core) report(w *worker, alias msgid.Alias) (s status.Standby, ok bool) {
	if c.responsive(w) && !c.silent(w.placed, &w.signs) {
		for _, s := range w.heartbeat.Standbys {
			if s.Alias == alias {
				return s, true
			}
		}
	}
	return status.Standby{Alias: alias}, false
}

// countStandbys returns how many standbys the program declares, and how many of them are ready.
func (c *Core) countStandbys(t *topology) (wanted, ready int) {
	for _, o := range t.record.Spec.Operators {
		if t.wantsStandby(msgid.Alias{Operator: o.Name}) {
			wanted += o.Parallel
		}
	}
	for p, w := range t.all {
		for _, alias := range p.Standbys {
			if s, _ := c.report(w, alias); s.Ready {
				ready++
			}
		}
	}
	return wanted, ready
}

// describeStandbys returns the standbys of a topology, and those that it lacks.
func (c *Core) describeStandbys(now time.Time, t *topology) (all []cluster.StandbyStatus) {
	of := map[msgid.Alias][]cluster.StandbyStatus{}
	for p, w := range t.all {
		for _, alias := range p.Followed() {
			report, ok := c.report(w, alias)
			s := cluster.StandbyStatus{Standby: report, Worker: slot(p).String(), Incoming: slices.Contains(p.Incoming, alias)}
			if problem := c.workerProblem(now, p, w); problem != nil && !s.Ready {
				s.Why = problem.Text
			} else if !ok {
				s.Why = "its worker has yet to report it"
			}
			of[alias] = append(of[alias], s)
		}
	}
	l := t.layout()
	u, homes := c.usage(t, l), l.homes()
	for _, alias := range t.record.Spec.Tasks() {
		if all = append(all, of[alias]...); of[alias] != nil || !t.wantsStandby(alias) {
			continue
		}
		s := cluster.StandbyStatus{Standby: status.Standby{Alias: alias}, Why: "its task runs nowhere"}
		if home, ok := homes[alias]; ok {
			if _, s.Why = c.standbySlot(t, l, u, l.at(home), alias); s.Why == "" {
				s.Why = "it is about to be placed"
			}
		}
		all = append(all, s)
	}
	return all
}
