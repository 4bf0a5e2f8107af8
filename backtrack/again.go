package backtrack

import (
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/msgid"
)

// Until returns the factory of machines that execute a task again for a debugger, and halt: at the given position of each input, or, of a spout, of
// each output.
func Until(at []msgid.Seq) recovery.Factory {
	return func(cfg recovery.Config, h recovery.History) (recovery.Machine, error) {
		m, err := newMachine(cfg, h, "")
		if err != nil {
			return nil, err
		}
		m.(*Machine).until = at
		return m, nil
	}
}

// Recorded returns the position of each input up to which the log says in which order this task consumed, as a machine that was just restored
// knows. Without a record of turns that is where it was restored; the order then follows from the input. Whole reports whether the
// log has all determinants of the task up to its newest snapshot.
func (m *Machine) Recorded() (at []msgid.Seq, whole bool) {
	for i := range m.in {
		at = append(at, m.in[i].recorded)
	}
	return at, !m.determinants.gap && m.cfg.Pessimism == recovery.Optimistic
}

// left returns how many items of an input the task may still consume.
func (m *Machine) left(in *input) uint64 {
	if m.until == nil {
		return 1 << 62
	}
	return uint64(max(m.until[in.index], in.consumed) - in.consumed)
}

// halted reports whether a replay for a debugger has come to its end.
func (m *Machine) halted() bool {
	if m.until == nil {
		return false
	}
	for i := range m.in {
		if m.left(&m.in[i]) > 0 {
			return false
		}
	}
	for o := range m.out {
		if m.cfg.Spout && m.out[o].emitted < m.until[o] {
			return false
		}
	}
	return true
}
