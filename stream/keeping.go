package stream

import "github.com/askback/askback/state"

// OnDisk keeps the keyed state of the step, and of the steps fused with it, on disk; see package state/disk.
func (s Stream[T]) OnDisk(d *state.Disk) Stream[T] {
	stepOf(s.t, s.from, "OnDisk").disk = d
	return s
}

// OnDisk is Stream.OnDisk for all steps that declare no disk of their own.
func (t *Topology) OnDisk(d *state.Disk) *Topology {
	t.builder.OnDisk(d)
	return t
}

// Standby gives each task of the step a standby: a copy of its keyed state on another host, which
// takes over when the task is lost. It takes as much memory or disk as the task's state.
func (s Stream[T]) Standby() Stream[T] {
	stepOf(s.t, s.from, "Standby").standby = true
	return s
}

// Standby is Stream.Standby for all steps.
func (t *Topology) Standby() *Topology {
	t.builder.Standby()
	return t
}

// checkDisks rejects an operator whose steps declare disks with different memory: they share one.
func (c *compiler) checkDisks(o *chain) {
	var last *node
	for _, n := range o.nodes {
		if n.disk == nil {
			continue
		}
		if last != nil && last.disk.Memory() != n.disk.Memory() {
			c.reject(n.name, "declares another disk than step %q, which it is fused with: call OnDisk on one of them, or Isolate", last.name)
		}
		last = n
	}
}
