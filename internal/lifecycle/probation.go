package lifecycle

import (
	"fmt"

	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/status/health"
)

const (
	// quietProbation is how long the tasks must run without a failure while no sink has a value.
	quietProbation Millis = 3000
	// parkedProbation is the same after a move around parked operators, whatever sinks have. The
	// program gets the tuples at which the last one has failed, and no other input.
	parkedProbation Millis = 1000
	// longestProbation bounds the wait for a step that is busy with its first tuple. All output waits too.
	longestProbation Millis = 20_000
	// busyLook is how often the machine looks at such a step. An outage that it meets is no news.
	busyLook Millis = 250
)

// probation ends when all tasks run, no step is busy with its first tuple, and either a sink has a
// value or none is to be expected.
func (m *Machine) probation(now Millis, s State, r Reports, v *View) Decision {
	if r.Missing != "" {
		return s.wait("of the new program, " + r.Missing)
	}
	late := r.first(func(t *status.Task) bool { return down(t) || !t.Probation && !complete(t) })
	if late != nil && m.Bug != CommitEarly {
		m.begun = false
		return s.wait(fmt.Sprintf("task %s of the new program has yet to begin", late.Alias))
	}
	if !m.begun {
		m.begun, m.begunSince, m.quietSince = true, now, now
	}
	limit := m.begunSince + longestProbation
	if s.phase == Cutting && v.Patience != 0 { // a step that is only slow must not cost the upgrade
		limit = min(limit, m.atSince+v.Patience)
	}
	afterParking := s.goal == ToMove && s.parked != ""
	busy, doing := r.busyWithFirst(), "is busy with"
	if busy == nil && afterParking {
		busy, doing = r.awaitingFirst(), "waits for"
	}
	if busy != nil && now < limit {
		m.quietSince = now
		why := fmt.Sprintf("task %s of the new program %s its first tuple", busy.Alias, doing)
		return Decision{Next: s, Why: why, Wake: min(now+busyLook, limit)}
	}
	eager := r.first(func(t *status.Task) bool { return t.Eager }) != nil
	over := v.Inactive || r.all(complete) || eager && r.firstTuplesArrived()
	due := m.quietSince + quietProbation
	if afterParking {
		over, due = false, m.quietSince+parkedProbation
	}
	due = min(due, limit)
	if !over && now < due {
		return Decision{Next: s, Why: "no sink has had work yet", Wake: due}
	}
	s.unsettled = true
	if s.goal == ToMove {
		s.flush, s.parked, s.hold = s.parked != "", "", false
	}
	return Decision{Do: Commit, Next: s.ended(), After: now - m.begunSince}
}

// tried returns the operators of which a task has got past its first tuple.
func (r Reports) tried() map[string]bool {
	tried := map[string]bool{}
	for i := range r.Tasks {
		if r.Tasks[i].FirstTuple == status.FirstPassed {
			tried[r.Tasks[i].Alias.Operator] = true
		}
	}
	return tried
}

// busyWithFirst returns a task that processes or retries the first tuple of its operator, or nil.
// One that waits out an outage does not count: that says nothing about the program.
func (r Reports) busyWithFirst() *status.Task {
	tried := r.tried()
	return r.first(func(t *status.Task) bool {
		away := t.Problem != nil && t.Problem.Kind == health.Outage
		return t.FirstTuple == status.FirstRunning && !tried[t.Alias.Operator] && !away
	})
}

// awaitingFirst returns a task of an operator that was sent a tuple, and of which no task has begun with one; or nil.
func (r Reports) awaitingFirst() *status.Task {
	awaiting := map[string]bool{}
	for i := range r.Tasks {
		for _, target := range r.Tasks[i].Feeds {
			awaiting[target] = awaiting[target] || !r.Tasks[i].Eager // the output of an eager task waits with it
		}
	}
	for i := range r.Tasks {
		if t := &r.Tasks[i]; t.FirstTuple != "" || t.Eager {
			delete(awaiting, t.Alias.Operator)
		}
	}
	return r.first(func(t *status.Task) bool { return awaiting[t.Alias.Operator] })
}

// firstTuplesArrived reports whether each operator that was sent a tuple has got past one. Else a sink
// on a short branch would end the probation before the longer branches have run.
//
// The reports are of different moments. If an operator has had a tuple that no task says it has sent,
// the sender's report is too old, and may lack other targets too.
func (r Reports) firstTuplesArrived() bool {
	tried, fed := r.tried(), map[string]bool{}
	for i := range r.Tasks {
		t := &r.Tasks[i]
		for _, target := range t.Feeds {
			fed[target] = true
			if !tried[target] && !t.Eager { // the output of an eager task waits with it
				return false
			}
		}
	}
	for operator := range tried {
		if !fed[operator] {
			return false
		}
	}
	return true
}
