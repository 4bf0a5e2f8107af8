package backtrack

// clean reports whether this task has no work and could crash without a replay: durable snapshots, its own and its
// targets', cover all tuples that it has consumed and emitted. Once all tasks are clean at one moment, and no spout emits
// and no timer runs, they stay clean.
//
// Positions of inputs need no look: what was received and not consumed, or asked for, is not stable at its source, which is
// not clean then. Before a target has answered, it may have more than this task has regenerated.
func (m *Machine) clean() bool {
	if m.replaying() || m.trial.on() || !m.snap.Covers(m.stage, m.inputsEnded()) {
		return false
	}
	for o := range m.out {
		if out := &m.out[o]; !out.open || out.stable < out.emitted || out.released > out.emitted {
			return false
		}
	}
	return true
}
