package backtrack

import (
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/msgid"
)

// Recorded implements recovery.Recorder.
func (m *machine) Recorded() (at []msgid.Seq, whole bool) {
	for i := range m.in {
		at = append(at, m.in[i].recorded)
	}
	return at, !m.determinants.gap && m.cfg.Pessimism == recovery.Optimistic
}

// left returns how many items of an input the task may consume before recovery.Config.Until.
func (m *machine) left(in *input) uint64 {
	if m.cfg.Until == nil {
		return 1 << 62
	}
	return uint64(max(m.cfg.Until[in.index], in.consumed) - in.consumed)
}

// halted reports whether a replay for a debugger has come to its end.
func (m *machine) halted() bool {
	if m.cfg.Until == nil {
		return false
	}
	for i := range m.in {
		if m.left(&m.in[i]) > 0 {
			return false
		}
	}
	for o := range m.out {
		if m.cfg.Spout && m.out[o].emitted < m.cfg.Until[o] {
			return false
		}
	}
	return true
}
