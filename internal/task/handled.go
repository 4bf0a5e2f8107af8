package task

// A parked task repeats the work whose output its targets have seen (K1). If a ForEach is among its
// steps, that would call a service which may be the very reason for the parking. But output leaves a
// task only when its call has succeeded. So the ForEach has had each value that begins while such
// output is still owed, and need not get it again.

// owes reports whether a target of a parked task has seen output that the task is yet to emit again.
func (l *loop) owes() bool {
	for o, seen := range l.machine.Status().Seen {
		if seen > l.emitted(o) {
			return true
		}
	}
	return false
}

// handledBefore reports whether an earlier incarnation has taken a value through all fused steps.
// A source asks before each of its values, and a bolt when one reaches a ForEach.
func (c *Core) handledBefore() bool {
	if c.op.spout != nil { // no read of a failed call is recorded
		return c.phase.parked && (c.owes() || c.machine.Status().Replaying)
	}
	return c.paysDebt && (!c.mayHaveLeft() || c.owes())
}

// mayHaveLeft reports whether the running call has emitted so much that it may have been suspended in an
// earlier incarnation, and have failed after some of its output had left (L4). The volume counts whole
// frames, so it errs by up to one for each channel, then and now.
func (c *Core) mayHaveLeft() bool {
	return c.outputs.volume.call+2*len(c.cfg.Task.Out)*c.cfg.FrameSize >= c.cfg.Portion
}
