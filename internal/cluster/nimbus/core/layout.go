package core

import (
	"slices"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/schedule"
	"github.com/askback/askback/msgid"
)

// A layout is a copy of a record's placement that is being changed. It shares its lists of tasks
// with the record, so they are replaced, never changed.
type layout []cluster.Placement

func (t *topology) layout() layout { return slices.Clone(t.record.Placement) }

// at returns the worker in a slot, which it adds if there is none. The pointer is valid until the next call.
func (l *layout) at(s schedule.Slot) *cluster.Placement {
	i := slices.IndexFunc(*l, func(p cluster.Placement) bool { return slot(&p) == s })
	if i < 0 {
		i, *l = len(*l), append(*l, cluster.Placement{Supervisor: s.Supervisor, Slot: s.Number, Tasks: []msgid.Alias{}})
	}
	return &(*l)[i]
}

// homes returns where each task runs.
func (l layout) homes() map[msgid.Alias]schedule.Slot {
	all := map[msgid.Alias]schedule.Slot{}
	for i := range l {
		for _, alias := range l[i].Tasks {
			all[alias] = slot(&l[i])
		}
	}
	return all
}

// move gives a task to another worker. With swap, and if that has its standby, the two change roles:
// then both keep their permissions, their limits and their files.
func (l *layout) move(spec *cluster.Spec, alias msgid.Alias, from, to schedule.Slot, why *cluster.Loss, swap bool) {
	rank := func(a msgid.Alias) int {
		return slices.IndexFunc(spec.Operators, func(o cluster.Operator) bool { return o.Name == a.Operator })
	}
	p := l.at(to)
	swap = swap && slices.Contains(p.Standbys, alias)
	p.Tasks, p.Lost = plus(p.Tasks, alias), why
	slices.SortStableFunc(p.Tasks, func(a, b msgid.Alias) int { return rank(a) - rank(b) }) // as the scheduler has them
	p = l.at(from)
	p.Tasks = without(p.Tasks, func(a msgid.Alias) bool { return a == alias })
	if swap {
		p.Standbys = plus(p.Standbys, alias)
	}
}

// cancelMove forgets where tasks were to move.
func (l layout) cancelMove() {
	for i := range l {
		l[i].Incoming = nil
	}
}

// vacate takes all standbys from a worker. A move that needed it is planned anew.
func (l layout) vacate(p *cluster.Placement) {
	if p.Standbys = nil; len(p.Incoming) > 0 {
		l.cancelMove()
	}
}

// tidy returns the placement for a record.
//
// Invariant: a standby is on another host than its task, and every worker holds something.
func (l layout) tidy() []cluster.Placement {
	homes := l.homes()
	for i := range l {
		p := &l[i]
		p.Standbys = without(p.Standbys, func(a msgid.Alias) bool { return homes[a].Supervisor == "" || homes[a].Supervisor == p.Supervisor })
		p.Incoming = without(p.Incoming, func(a msgid.Alias) bool { return homes[a].Supervisor == "" || homes[a] == slot(p) })
	}
	l = slices.DeleteFunc(l, func(p cluster.Placement) bool { return len(p.Held()) == 0 })
	slices.SortFunc(l, func(a, b cluster.Placement) int { return slot(&a).Compare(slot(&b)) })
	return l
}

// rearranged returns a copy of the record with a layout, and whether that differs from its own.
func (t *topology) rearranged(l layout) (next *cluster.Record, changed bool) {
	next = t.change()
	next.Placement = l.tidy()
	return next, !slices.EqualFunc(next.Placement, t.record.Placement, func(a, b cluster.Placement) bool {
		return samePlace(a, b) && slices.Equal(a.Standbys, b.Standbys) && slices.Equal(a.Incoming, b.Incoming)
	})
}

// working returns the workers that have tasks.
func working(all []cluster.Placement) []cluster.Placement {
	return without(all, func(p cluster.Placement) bool { return len(p.Tasks) == 0 })
}

// plus returns a new, sorted list with one more task.
func plus(list []msgid.Alias, alias msgid.Alias) []msgid.Alias {
	list = append(slices.Clone(list), alias)
	slices.SortFunc(list, msgid.Alias.Compare)
	return list
}

func without[T any](list []T, drop func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(list), drop)
}

// need adds up what some tasks, or their standbys, take of a supervisor.
func (t *topology) need(tasks ...msgid.Alias) (sum schedule.Resources) {
	for _, alias := range tasks {
		if o := t.record.Spec.Operator(alias.Operator); o != nil {
			sum.CPU, sum.Memory = sum.CPU+o.CPU, sum.Memory+o.Reserved()
		}
	}
	return sum
}

// A usage is what workers take of the supervisors.
type usage struct {
	slots   map[schedule.Slot]bool
	workers map[string]int
	room    map[string]schedule.Resources
}

// usage returns that of all topologies, if one of them had a layout.
func (c *Core) usage(of *topology, l layout) *usage {
	u := &usage{slots: map[schedule.Slot]bool{}, workers: map[string]int{}, room: map[string]schedule.Resources{}}
	for _, t := range c.topologies {
		for ; t != nil; t = t.next {
			all := t.record.Placement
			if t == of {
				all = l
			}
			for i := range all {
				u.take(slot(&all[i]), t.need(all[i].Held()...))
			}
		}
	}
	return u
}

func (u *usage) take(s schedule.Slot, need schedule.Resources) {
	if !u.slots[s] {
		u.slots[s] = true
		u.workers[s.Supervisor]++
	}
	used := u.room[s.Supervisor]
	u.room[s.Supervisor] = schedule.Resources{CPU: used.CPU + need.CPU, Memory: used.Memory + need.Memory}
}

// fits reports whether a host has room for that much more.
func (u *usage) fits(h *host, need schedule.Resources) bool {
	used := u.room[h.Name]
	return (h.CPU == 0 || used.CPU+need.CPU <= h.CPU) && (h.Memory == 0 || used.Memory+need.Memory <= h.Memory)
}

// freeSlot returns the first slot of a host that has no worker.
func (u *usage) freeSlot(h *host) (s schedule.Slot, ok bool) {
	for s.Supervisor = h.Name; s.Number < h.Slots; s.Number++ {
		if !u.slots[s] {
			return s, true
		}
	}
	return s, false
}
