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
	return at, !m.determinants.gap && m.Pessimism == recovery.Optimistic
}

// left returns how many items of an input the task may consume before recovery.Config.Until.
func (m *machine) left(in *input) uint64 {
	if m.Until == nil {
		return 1 << 62
	}
	return uint64(max(m.Until[in.Index], in.Consumed) - in.Consumed)
}

// halted reports whether a replay for a debugger has come to its end.
func (m *machine) halted() bool {
	return m.Until != nil && recovery.All(m.in, func(in *input) bool { return m.left(in) == 0 }) &&
		(!m.Spout || recovery.All(m.out, func(out *output) bool { return out.Emitted >= m.Until[out.Index] }))
}
