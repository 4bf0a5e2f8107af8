package barrier

import (
	"slices"

	"github.com/askback/askback/internal/recovery"
)

// A drain is what a task knows about coming to a standstill (B8). Any run of the operator counts, since one without
// output may have changed its state or its position.
type drain struct {
	on          bool
	ran         bool          // the operator has run since the last barrier
	uncommitted bool          // and before it, since the one that is committed
	askAt       recovery.Tick // the request for a checkpoint is repeated
}

// wantsCheckpoint reports whether a drain waits for another checkpoint. That one's barrier follows all tuples on their way, so the task
// need not wait for them.
func (m *Task) wantsCheckpoint() bool {
	return m.drain.on && m.drain.ran && m.joined && m.passed == m.committed
}

func (m *Task) askForCheckpoint() {
	if m.wantsCheckpoint() && m.Now >= m.drain.askAt {
		m.report()
	}
}

// clean reports whether the committed checkpoint covers all that the operator has done. It then covers what the targets have made of that too.
func (m *Task) clean() bool {
	inEpoch := m.joined || m.Stage == recovery.StageDone
	return inEpoch && !m.drain.ran && !m.drain.uncommitted && m.snapshot == recovery.NoSnapshot && m.Stage.Rests(m.InputsEnded())
}

// due reports whether a checkpoint is to begin before its time.
func (m *Coordinator) due() bool {
	return slices.ContainsFunc(m.members, func(x member) bool { return x.wants }) || m.finished()
}
