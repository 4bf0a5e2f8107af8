package recovery

import (
	"cmp"
	"fmt"

	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/msgid"
)

// A DivergedError occurs when a source's history differs from the one that its target consumed: the operator is
// nondeterministic and not declared so (T5). It occurs before any tuple of the frame is consumed.
type DivergedError struct {
	ID        msgid.ID // the first tuple after the common history, as far as the target can determine
	Want, Got uint32   // running checksums before it: the target's and the source's
	Steps     string   // of a fused operator, in words; filled in by the task, which knows the plan
	Spout     bool     // the operator is a spout; filled in likewise
}

func (e *DivergedError) Error() string {
	op := e.ID.Channel.Source.Operator
	remedy := "keep its state in a state.Map or a snapshot, take time and chance from the context, or " + declareIt
	if e.Spout {
		remedy = spoutRemedy(e.Steps)
	}
	return fmt.Sprintf("operator %q is not deterministic%s: "+
		"the tuples that %v sent before %v have checksum %08x, its target consumed %08x; %s; %s",
		op, among(e.Steps), e.ID.Channel.Source, e.ID, e.Got, e.Want, remedy, sameZone)
}

// FailureCause implements failure.Causer.
func (e *DivergedError) FailureCause() failure.Cause { return failure.ProgramDiffers }

// A ReplayError occurs when an operator, consuming recorded input again, requests other determinants than those recorded.
type ReplayError struct {
	Alias msgid.Alias
	What  string
	// Source is the operator that is at fault if that is not the task's own: it did not emit the recorded input again.
	Source string
	Steps  string // see DivergedError
	Spout  bool   // likewise
}

// Operator returns the operator that is at fault.
func (e *ReplayError) Operator() string { return cmp.Or(e.Source, e.Alias.Operator) }

func (e *ReplayError) Error() string {
	remedy := "repair it, or " + declareIt
	if e.Spout {
		remedy = spoutRemedy(e.Steps)
	}
	return fmt.Sprintf("operator %q is not deterministic%s: while %v repeated its recorded order, %s; %s",
		e.Operator(), among(e.Steps), e.Alias, e.What, remedy)
}

// FailureCause implements failure.Causer.
func (e *ReplayError) FailureCause() failure.Cause { return failure.ProgramDiffers }

const declareIt = "declare the operator Nondeterministic (in package stream: call Nondeterministic on the step's stream, or ask the outside with Lookup)"

// spoutRemedy is for a spout, which cannot be declared Nondeterministic. A step that is fused with it can.
func spoutRemedy(steps string) string {
	const remedy = "a spout or source must emit the same again: keep all its state in Position and Seek, " +
		"since its fields are not saved, or declare LogAhead(true) on it if its input cannot be read again"
	if steps == "" {
		return remedy
	}
	return remedy + "; if a later step is at fault, repair that, or " + declareIt
}

// sameZone is for times in time.Local, which travel with the offset that they have on the host.
const sameZone = "if it emits local times, as time.Unix makes them, run it under the TZ that it had before"

// among says that the fault is in one of several steps.
func among(steps string) string {
	if steps == "" {
		return ""
	}
	return ", in one of its steps (" + steps + ")"
}

// A WentBackError occurs when a target was restored at a position before the one that it had reported as stable: its log
// was damaged, or replaced by an older copy, and its source has rightly dropped the frames between (S4). With Source, a
// source was restored at a position before one that it had reported as final.
type WentBackError struct {
	Channel          msgid.Channel
	Restored, Stable msgid.Seq
	Source           bool
}

func (e *WentBackError) Error() string {
	if e.Source {
		return fmt.Sprintf("the log of %v is too old: restored at %v#%d, its target has consumed the end of the stream at #%d; bring back the newest log, or start the topology over with a new one",
			e.Channel.Source, e.Channel, e.Restored, e.Stable)
	}
	return fmt.Sprintf("the log of %v is too old: restored at %v#%d, acknowledged as stable up to #%d; bring back the newest log, or start the topology over with a new one",
		e.Channel.Target, e.Channel, e.Restored, e.Stable)
}

// FailureCause implements failure.Causer.
func (e *WentBackError) FailureCause() failure.Cause { return failure.Damaged }

// A RollbackError occurs when a task has to begin again from a checkpoint that all tasks go back to. The task is not at
// fault, so its supervisor restarts it at once. A Stale one is cured by reading the decision again, or, if the
// coordinator's log is damaged, not at all.
type RollbackError struct {
	Alias   msgid.Alias
	To      string // the checkpoint
	Stale   bool   // the task was restored from an older checkpoint, and has not worked yet
	Channel uint32 // 1 + the number of the channel by which the culprit reports; 0: the coordinator itself
	Culprit string // filled in by the task, which knows the plan
}

func (e *RollbackError) Error() string {
	if e.Stale {
		return fmt.Sprintf("%v was restored from a checkpoint before %s, which is committed: the coordinator's log was read too early, or has lost its newest decision", e.Alias, e.To)
	}
	culprit := cmp.Or(e.Culprit, "another task")
	return fmt.Sprintf("%v was rolled back to checkpoint %s, because %s was restarted", e.Alias, e.To, culprit)
}
