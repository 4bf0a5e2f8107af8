package task

import (
	"bytes"
	"errors"
	"fmt"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/task/fields"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/tuple"
)

// A task that continues after a failed call takes back its changes of state:
//
//	keyed state of a bolt, a sink or a Process    by a keyed.Journal; a Process has its own
//	a small Snapshotter                           by Restore, from a Snapshot before each call
//	small plain fields                            by a fields.Journal
//	larger ones, and the library's other steps    by a restart of the task
//	a Snapshotter that is a sink or a Committer   by a restart too, since its Snapshot may write outside
//
// Without an error policy a failure ends the incarnation, and nothing here is needed.

// ErrUndo ends an incarnation whose state a failed call may have changed. The next one begins after Panics.Pause, and
// tries the tuple again or gives it up.
var ErrUndo = errors.New("the task restarts to undo a failed call")

// smallSnapshot is the size in bytes up to which a Snapshotter is copied before each call.
const smallSnapshot = 4 << 10

// An undo holds the state of an operator as the running call has found it.
type undo struct {
	active  bool
	journal *keyed.Journal // may be nil
	own     []ownState
	plain   []*fields.Journal
	unknown bool // a snapshot was too large, has failed, or must not be taken
}

// An ownState is a Snapshotter with its snapshot before the running call.
type ownState struct {
	bolt.Snapshotter
	before []byte
}

// planUndo follows the restore of the operator.
func (c *consumer) planUndo() {
	op, u := &c.op, &c.undo
	if op.bolt == nil || !survivesErrors(c.cfg.Task.Operator) || !c.cfg.Rules.UndoesFailedCalls() {
		return
	}
	u.active = true
	if op.typed == nil || op.typed.HasSink() {
		u.journal = c.maps.Journal()
	}
	for _, s := range c.fields.steps {
		if s.set != nil {
			u.plain = append(u.plain, s.set.Journal())
		}
	}
	add := func(_ string, b bolt.Bolt) { u.add(b, c.cfg.Task.Sink()) }
	switch {
	case op.typed != nil:
		u.add(op.typed.First())
	case op.chain != nil:
		op.chain.Parts(add)
	default:
		add("", op.bolt)
	}
}

// add adds user code that has a snapshot of its own. A failed call of a connector changes nothing.
func (u *undo) add(part any, sink bool) {
	s, saves := part.(bolt.Snapshotter)
	_, commits := part.(bolt.Committer)
	switch {
	case !saves:
	case !sink && !commits:
		u.own = append(u.own, ownState{Snapshotter: s})
	case !isConnector(part):
		u.unknown = true
	}
}

// begin precedes a call.
func (u *undo) begin() {
	if u.journal != nil {
		u.journal.Begin()
	}
	for _, j := range u.plain {
		j.Begin()
	}
	for i := 0; i < len(u.own) && !u.unknown; i++ {
		s := &u.own[i]
		data, err := s.Snapshot()
		s.before = append(s.before[:0], data...)
		u.unknown = err != nil || len(data) > smallSnapshot
	}
}

// commit follows a call that has succeeded.
func (u *undo) commit() {
	if u.journal != nil {
		u.journal.Commit()
	}
}

// rollback follows one that has failed. It reports whether the state is certainly as before.
func (u *undo) rollback() bool {
	if u.journal != nil {
		u.journal.Undo()
	}
	undone := true
	for _, j := range u.plain {
		undone = j.Undo() && undone
	}
	for i := 0; i < len(u.own) && !u.unknown; i++ {
		if !u.own[i].restore() {
			return false
		}
	}
	return undone && !u.unknown
}

// explain adds to the error of a tuple's last try that a plain field was undone. If that counts the tries, each has
// looked like the first.
func (u *undo) explain(err error) error {
	for _, j := range u.plain {
		if field := j.Undone(); field != "" {
			return fmt.Errorf("%w (each try has changed the field %s, and that was undone: "+
				"if it must outlast a failed call, tag it `askback:\"transient\"`)", err, field)
		}
	}
	return err
}

// restore reports whether the state is as before. It checks, since a Restore may count on an empty bolt.
func (s *ownState) restore() bool {
	return s.unchanged() || s.Restore(bytes.Clone(s.before)) == nil && s.unchanged()
}

func (s *ownState) unchanged() bool {
	now, err := s.Snapshot()
	return err == nil && bytes.Equal(now, s.before)
}

// takeBack undoes a failed call, and reports whether that needs a restart. Only a strategy that keeps message ids
// lets the next incarnation find the tuple again.
func (c *consumer) takeBack() (restart bool) {
	if !c.undo.active || c.sink.group.sink != nil {
		return false
	}
	undone := c.undo.rollback()
	if x := c.op.typed; x != nil && x.Irrevocable() {
		undone = false
	}
	return !undone && c.cfg.Plan.Strategy.KeepsIDs()
}

// retryAfterRestart leaves the next try of a tuple to the next incarnation.
func (c *consumer) retryAfterRestart(t tuple.Tuple) {
	p := c.cfg.Panics
	if p.tries == nil || len(p.tries) >= maxPoison {
		p.tries = map[msgid.ID]int{}
	}
	p.tries[t.ID()], p.pause = c.retry.tries, c.cfg.Task.Operator.Retry.Backoff
	c.fail(ErrUndo)
}

// giveUpAfterRestart has the next incarnation give a tuple up without a call. Any number of them may come before
// the next snapshot, and none may be forgotten until then: the task would fail at them in turns for ever.
func (c *consumer) giveUpAfterRestart(t tuple.Tuple, err error) {
	p := c.cfg.Panics
	p.poison = append(p.poison, poison{c.suspect(t), byBoth, recovery.Reason(err.Error())})
	p.pause = 0
	c.fail(ErrUndo)
}

// Pause returns how long the next incarnation waits after ErrUndo.
func (p *Panics) Pause() time.Duration { return p.pause }
