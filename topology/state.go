package topology

import (
	"cmp"

	"github.com/askback/askback/internal/base/numeral"
	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/state"
)

// keeping is how an operator, or each one of a topology, keeps its keyed state.
type keeping struct {
	disk    *state.Disk
	standby bool
}

// OnDisk keeps the keyed state of the operator's tasks on disk; see package state/disk.
func (n *Node) OnDisk(d *state.Disk) *Node {
	n.keeping.disk = d
	return n
}

// OnDisk is Node.OnDisk for all operators that declare no disk of their own.
func (b *Builder) OnDisk(d *state.Disk) *Builder {
	b.keeping.disk = d
	return b
}

// Standby gives each task of the operator a standby: a copy of its keyed state on another host,
// which takes over when the task is lost. It takes as much memory or disk as the task's state.
func (n *Node) Standby() *Node {
	n.keeping.standby = true
	return n
}

// Standby is Node.Standby for all operators.
func (b *Builder) Standby() *Builder {
	b.keeping.standby = true
	return b
}

// checkKeeping checks what an operator or the topology has declared.
func (c *compiler) checkKeeping(at Error, k keeping) {
	switch {
	case k.disk == nil:
	case (*keyed.Disk)(k.disk).Settings().Open == nil:
		c.fail(at, "OnDisk has an empty state.Disk: make one with New of package state/disk")
	case k.disk.Memory() < keyed.LeastMemory:
		c.fail(at, "OnDisk with %d bytes of memory: take at least %s, such as disk.New(512 << 20)",
			k.disk.Memory(), numeral.Bytes(keyed.LeastMemory))
	}
	const remedy = "choose the strategy backtrack, or leave Standby out"
	switch s := c.plan.Strategy; {
	case !k.standby || s.Name == "": // Build names none
	case !s.Snapshots:
		c.fail(at, "Standby under the strategy %s, whose bolts have no log to follow: %s", s.Name, remedy)
	case s.RollsBack:
		c.fail(at, "Standby under the strategy %s, which rolls all tasks back at a failure: %s", s.Name, remedy)
	}
}

// over returns what holds for an operator in a topology that has declared all.
func (k keeping) over(all keeping) (disk *state.Disk, standby bool) {
	return cmp.Or(k.disk, all.disk), k.standby || all.standby
}
