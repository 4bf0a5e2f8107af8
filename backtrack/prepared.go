package backtrack

import (
	"slices"

	"github.com/askback/askback/internal/recovery"
)

// An operator may ask for time and chance while it is prepared, before any run. The task's snapshots hold the answers,
// so it requests only those that its snapshot lacks. They are no part of the record that it must repeat: a later
// Prepare may ask for more or for fewer.

var preparedKind = kindOf(recovery.DeterminantPrepare)

func (e entry) isPrepared() bool { return e.kind == preparedKind }

// prepared holds these answers.
type prepared struct {
	recorded []uint64 // by earlier incarnations, and not requested again yet
	waiting  []entry  // for the end of the trial, in which they would gate the frames that a proof needs
}

// setPreparedAside takes the answers out of the record.
func (m *machine) setPreparedAside() {
	l := &m.determinants
	for _, e := range l.replay {
		if e.isPrepared() {
			m.prepared.recorded = append(m.prepared.recorded, e.value)
		}
	}
	l.replay = slices.DeleteFunc(l.replay, entry.isPrepared)
}

// answerPrepare returns the next recorded answer, or else the fresh one.
func (m *machine) answerPrepare(fresh entry) uint64 {
	p := &m.prepared
	if len(p.recorded) > 0 {
		value := p.recorded[0]
		p.recorded = p.recorded[1:]
		return value
	}
	if m.Pessimism == recovery.Optimistic { // else no frame is released without a snapshot
		p.waiting = append(p.waiting, fresh)
		m.recordPrepared()
	}
	return fresh.value
}

// recordPrepared records the fresh answers, unless the task is on trial.
func (m *machine) recordPrepared() {
	if m.trial.on() {
		return
	}
	for _, e := range m.prepared.waiting {
		m.determinants.add(e)
	}
	m.prepared.waiting = nil
}
