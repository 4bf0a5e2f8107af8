package window

import (
	"time"

	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/timeline"
	"github.com/askback/askback/state"
)

// The notes of an accumulator are about its revisions.
type notes struct {
	Changed bool // it has changed since the last one, and is in the queue
	Shown   bool // there was one, with the present start of its window
}

// Revisions tell the results of one task before they are final. They know accumulators by their numbers in the task's state.
type Revisions struct {
	f      *Task
	rows   *keyed.Map // of the accumulators
	notes  *state.Map[uint64, notes]
	due    *timeline.Queue // the accumulators that have changed, by the ends of their windows
	event  int64           // how far event time has come: further than that which closes windows, by the lateness
	begins bool            // the session that has changed has another start than it was told with
}

// Found takes note of an accumulator of a restored task.
func (u *Revisions) Found(d timeline.Item) {
	if u == nil {
		return
	}
	if n, _ := u.notes.Get(d.Number); n.Changed {
		u.due.Add(d.At, d.Number)
	}
}

// changed takes note of a value that was added to an accumulator.
func (u *Revisions) changed(d timeline.Item) {
	if n := u.notes.Entry(d.Number); !n.Changed {
		n.Changed = true
		u.due.Add(d.At, d.Number)
	}
}

// Revise is changed for a session. If Leave has just withdrawn its revision, the next follows at once.
func (u *Revisions) Revise(d timeline.Item, key []byte, start int64, acc operator.Ref) {
	if u.begins {
		u.begins = false
		u.tell(d.Number, string(key), start, d.At, acc)
	} else {
		u.changed(d)
	}
}

// Move takes note that the session of a number has another one now, and still ends when d is due.
func (u *Revisions) Move(from uint64, d timeline.Item) {
	n, _ := u.notes.Get(from)
	u.notes.Delete(from)
	u.notes.Put(d.Number, n)
	u.Found(d)
}

// Closed forgets an accumulator.
func (u *Revisions) Closed(number uint64) {
	if u != nil {
		u.notes.Delete(number)
	}
}

// advance emits the revisions that are due when event time comes to now. It comes before windows are closed.
func (u *Revisions) advance(now int64) {
	if now <= u.event {
		return
	}
	until := now
	if every := int64(u.f.Early); every > 0 && timeline.FloorDiv(now, every) > timeline.FloorDiv(u.event, every) {
		until = timeline.End
	}
	u.event = now
	u.f.Kept.Put("event", now)
	u.tellUntil(until)
}

// tellUntil emits the revisions of the changed windows that end by a time.
func (u *Revisions) tellUntil(until int64) {
	for d, ok := u.due.First(); ok && d.At <= until; d, ok = u.due.First() {
		key, start, end, acc := u.f.kind.Revised(d)
		n, _ := u.notes.Get(d.Number)
		switch {
		case acc == nil || !n.Changed:
			u.due.Delete(d)
		case end > d.At: // a session has continued
			u.due.Postpone(d, end)
		default:
			u.due.Delete(d)
			u.tell(d.Number, key, start, end, acc)
		}
	}
}

// tell emits a revision. The accumulator goes on, and its result is made of a copy.
func (u *Revisions) tell(number uint64, key string, start, end int64, acc operator.Ref) {
	u.notes.Put(number, notes{Shown: true})
	u.f.States.Set(u.f.Acc, u.f.None)
	u.f.Merge(u.f.Acc, acc)
	u.rows.Revise(number) // which ends acc
	if u.f.fill(key, start, end) {
		u.f.to.Revision(u.f.out, false)
	}
}

// Leave tells that a session does not begin at start any more, if there was a revision that said so.
func (u *Revisions) Leave(number uint64, key []byte, start int64) {
	if n, _ := u.notes.Get(number); !n.Shown {
		return
	}
	u.notes.Entry(number).Shown, u.begins = false, true
	if u.f.decode(string(key)) {
		*operator.As[time.Time](operator.Field(u.f.out, u.f.start)) = time.Unix(0, start).UTC()
		u.f.to.Revision(u.f.out, true)
	}
}
