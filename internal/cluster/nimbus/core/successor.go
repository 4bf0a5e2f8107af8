package core

import (
	"cmp"
	"slices"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/schedule"
	"github.com/askback/askback/msgid"
)

// nextInstance returns the instance that a handover is to make of a topology, or "".
func nextInstance(r *cluster.Record) cluster.Instance {
	if h := r.Handover; h != nil && h.Next != nil {
		return h.Next.Instance
	}
	return ""
}

// instance returns the knowledge of an instance that has workers, or nil.
func (c *Core) instance(i cluster.Instance) *topology {
	for t := c.topologies[i.Name()]; t != nil; t = t.next {
		if t.record.Instance == i {
			return t
		}
	}
	return nil
}

// updateSuccessor makes t.next that of the record.
func (t *topology) updateSuccessor(now time.Time, placed moment) {
	r := t.record.Successor()
	if r == nil {
		t.next = nil
		return
	}
	if t.next == nil || t.next.record.Instance != r.Instance {
		t.next = newTopology()
	}
	t.next.record, t.next.revision = r, t.revision
	t.next.updateWorkers(now, placed)
}

// placeSuccessor returns the workers of a topology's next instance, or what is lacking. They get free slots, unless they would be
// fewer or on fewer hosts than in the slots of the present ones. A supervisor's limits must hold for both instances together.
func (c *Core) placeSuccessor(now time.Time, t *topology) ([]cluster.Placement, string) {
	beside, lack := c.trySuccessor(now, t, true)
	within, lackWithin := c.trySuccessor(now, t, false)
	switch {
	case lack == "" && len(beside) >= len(within) && spread(beside) >= spread(within):
		return beside, ""
	case lackWithin == "":
		return within, ""
	}
	return nil, "the new workers run beside the old ones for a while, and find no room: " + c.withDrained(lackWithin)
}

func (c *Core) trySuccessor(now time.Time, t *topology, freeSlots bool) (all []cluster.Placement, lack string) {
	r := t.record
	s := c.schedulerState(nil)
	// Other topologies only keep what they have: those that wait are not to get the slots that this one shares.
	for _, other := range c.inOrder() {
		other.reserve(&s, other != t || freeSlots)
	}
	next := &topology{record: &cluster.Record{Spec: r.Handover.Next.Spec, Workers: r.Workers, Tags: r.Tags}}
	s.Topologies, s.Workers = []schedule.Topology{next.schedulerTopology()}, nil
	a := schedule.Schedule(s)
	next.record.Placement = next.placement(now, &a, nil)
	if next.unplaced() > 0 {
		return nil, cmp.Or(shortage(r.Spec.Name, &a), "no slot is free")
	}
	return next.record.Placement, ""
}

// spread returns on how many hosts workers are.
func spread(all []cluster.Placement) int {
	hosts := map[string]bool{}
	for i := range all {
		hosts[all[i].Supervisor] = true
	}
	return len(hosts)
}

// reserve takes the room that an instance's workers need from the supervisors of a state, and perhaps their slots.
func (t *topology) reserve(s *schedule.State, slots bool) {
	for p := range t.all {
		t.reserveIn(s, p, p.Held(), slots)
	}
}

// reserveIn is reserve for some tasks of one worker.
func (t *topology) reserveIn(s *schedule.State, p *cluster.Placement, tasks []msgid.Alias, slot bool) {
	i := slices.IndexFunc(s.Supervisors, func(h schedule.Supervisor) bool { return h.Name == p.Supervisor })
	if i < 0 {
		return
	}
	less := func(room, need int64) int64 { return min(room, max(1, room-need)) } // 0 would be no limit
	h, need := &s.Supervisors[i], t.need(tasks...)
	h.Room = schedule.Resources{CPU: less(h.Room.CPU, need.CPU), Memory: less(h.Room.Memory, need.Memory)}
	if slot {
		h.Slots = slices.DeleteFunc(h.Slots, func(n int) bool { return n == p.Slot })
	}
}
