// Package watermark executes AssignTime: it decides when a watermark follows a value (docs/design/time.md).
package watermark

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/eventtime"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/timeline"
)

// DefaultMaxAhead is the default of stream.Stream.MaxAhead.
const DefaultMaxAhead = 48 * time.Hour

// DefaultTolerance is how far a timestamp may be ahead of the clock, unless MaxAhead allows more.
const DefaultTolerance = time.Minute

// A Spec describes an AssignTime.
type Spec struct {
	Bound, MaxAhead time.Duration
	Tolerance       time.Duration // how far a timestamp may be ahead of the clock
	Leaders         int           // how many tasks send it their clocks (lead.go); 0: it follows its values
}

// Assign makes the step that passes values on to next, and emits the watermarks that follow them.
func Assign[T any](x operator.Host, s Spec, of func(T) time.Time, next operator.Push) *operator.Part {
	a, p := newAssigner(x, s)
	inPlace, byValue := operator.ByAddress[T](next), operator.ByValue[T](next)
	refuse := func(t time.Time, v T) { x.FailRecord(timeline.Invalid(t), operator.TypeOf[T](), operator.RefTo(&v)) }
	port := operator.InPlace(func(v *T) {
		t := of(*v)
		if at, ok := timeline.Nanos(t); !ok {
			refuse(t, *v)
		} else if inPlace(v); a.notable(at) {
			a.follow(at)
		}
	})
	if next.Of != nil && operator.TypeOf[T]().Size() <= 32 { // it stays in registers
		port.Of = func(v T) {
			t := of(v)
			if at, ok := timeline.Nanos(t); !ok {
				refuse(t, v)
			} else if byValue(v); a.notable(at) {
				a.follow(at)
			}
		}
	}
	p.Ports = []operator.Push{port}
	return p
}

// notable reports whether follow has anything to do. For most values it has not.
func (a *assigner) notable(at int64) bool {
	c := a.clocks.Current
	return at > c.Next || c.Leap != none || at < a.last
}

// follow takes the time of a value that has been passed on.
func (a *assigner) follow(at int64) {
	if a.x.Failed() || a.x.Landing() {
		return
	}
	if at < a.last {
		a.ledger.Note(a.last - at)
	}
	switch c := a.clocks.Current; {
	case a.leaders > 0:
	case at > c.Next:
		if !a.inFuture(at) && a.pass(at) {
			a.settle()
		}
	case c.Leap != none:
		c.Leap = none
		a.ledger.NoteAhead()
	}
}

// inFuture reports whether a timestamp is too far ahead of the clock to move the watermark, and counts it then.
func (a *assigner) inFuture(at int64) bool {
	if !a.x.Rules().IgnoresFutureTimestamps() || !a.x.InFuture(at, a.tolerance) {
		return false
	}
	a.ledger.NoteAhead()
	if !a.warned {
		a.warned = true
		a.x.WarnOnce(fmt.Sprintf("a timestamp is more than %v ahead of this machine's clock, so it does not move "+
			"event time, and its results wait. If the job simulates future times, raise MaxAhead", a.tolerance))
	}
	return true
}

// sample takes the time of a leader, or else that of a value which another task passes on, and counts if it is late.
func (a *assigner) sample(channel int, at int64) {
	if a.leaders > 0 {
		a.lead(channel, at)
		return
	}
	a.follow(max(at, a.last))
}

const none = int64(eventtime.None)

// An assigner decides when a watermark follows a value, and keeps the ledger of those that come behind it.
type assigner struct {
	x       operator.Host
	step    string
	late    int64
	ahead   int64             // MaxAhead
	forgets bool              // see rules.Rules.LeapsByTwoDays
	last    int64             // the last watermark
	own     eventtime.Clock   // of an input without partitions
	clocks  *eventtime.Clocks // the own one, or those of the source's partitions, which the source stores
	carried bool              // it has imported a watermark
	leaders int               // see Spec
	leads   []int64           // their times; nil before the first
	ledger  eventtime.Ledger
	shown   *eventtime.Assigned // the last answer

	tolerance time.Duration // see Spec
	warned    bool          // of a timestamp in the future
}

func newAssigner(x operator.Host, s Spec) (*assigner, *operator.Part) {
	a := &assigner{step: x.StepName(), late: int64(s.Bound), ahead: int64(s.MaxAhead), x: x, tolerance: s.Tolerance}
	a.set(none, none, none)
	prepare := func(bolt.Context) error {
		if a.forgets = x.Rules().LeapsByTwoDays(); a.forgets {
			a.ahead = int64(DefaultMaxAhead)
		}
		if x.Rules().AssignTimeFollowsClocks() {
			a.leaders = s.Leaders
		}
		x.Exports(a.table())
		return nil
	}
	return a, &operator.Part{
		Prepare: prepare, Writer: a, Assigned: a.assigned, Partitions: a.partitions, Sample: a.sample,
		KeptTime: func() bool { return a.carried },
		Busy:     func() bool { return a.leaders > 0 }, // a clock goes on while the sources are idle
	}
}

// set sets the own clock, and goes by it.
func (a *assigner) set(next, last, leap int64) {
	a.last, a.own = last, eventtime.Clock{Next: next, Last: last, Leap: leap}
	a.clocks = &eventtime.Clocks{Current: &a.own, Newest: last}
	a.clocks.Add(&a.own)
}

func (a *assigner) partitions(clocks *eventtime.Clocks) (settle func()) {
	a.clocks = clocks
	return a.settle
}

// settle emits a watermark if the least of the clocks has passed the last one.
func (a *assigner) settle() {
	if least := a.clocks.Least(); least > a.last && !a.x.Failed() {
		a.last = least
		a.x.Advance(least)
	}
}

// table exports the last watermark, and the time that waits to be confirmed. A new task may get the
// input of any old one, so it goes on from the least. The ledger begins anew.
func (a *assigner) table() operator.Table {
	return operator.Table{Name: "watermark", Scope: operator.OfStep, Notes: 2,
		Export: func(yield func([]byte, operator.Ref, ...int64)) { yield(nil, nil, a.last, a.own.Leap) },
		Import: func(_ []byte, _ operator.Ref, notes []int64) {
			if !a.carried || slices.Compare(notes, []int64{a.last, a.own.Leap}) < 0 {
				a.set(none, notes[0], notes[1])
				a.carried = true
			}
			if a.last != none {
				a.own.Next = a.last + timeline.Step + a.late - 1
			}
		},
	}
}

// pass takes note of a value's time, and reports whether that has moved the current clock.
func (a *assigner) pass(at int64) bool {
	c := a.clocks.Current
	before, last := c.Leap, c.Last
	if c.Leap = none; last == none {
		last = a.clocks.Newest // other partitions confirm the first value of this one
	}
	switch {
	case last != none && at-a.late <= last+a.ahead:
		if before != none && !a.forgets {
			a.ledger.NoteAhead()
		}
	case before == none || at < before-a.ahead:
		if before != none {
			a.ledger.NoteAhead()
		}
		c.Leap = at
		return false
	case at > before+a.ahead: // it confirms the one before, but not itself
		if !a.forgets {
			c.Leap = at
		}
		at = before
	default:
		at = max(at, before)
	}
	mark := at - a.late
	mark -= timeline.FloorMod(mark, timeline.Step)
	c.Next = mark + timeline.Step + a.late - 1
	if mark <= c.Last {
		return false
	}
	a.clocks.Raise(mark)
	return true
}

// Snapshot implements bolt.Snapshotter.
func (a *assigner) Snapshot() ([]byte, error) {
	b := make([]byte, 0, 32)
	leap := a.own.Leap
	if a.leads != nil {
		leap = hasLeads
	}
	for _, at := range []int64{a.own.Next, a.last, leap} {
		b = binary.BigEndian.AppendUint64(b, uint64(at))
	}
	if a.leads != nil {
		b = a.appendLeads(b)
	}
	return a.ledger.Append(b), nil
}

// Restore implements bolt.Snapshotter.
func (a *assigner) Restore(b []byte) error {
	if len(b) < 24 {
		return operator.ErrSnapshot
	}
	at := func(i int) int64 { return int64(binary.BigEndian.Uint64(b[8*i:])) }
	a.set(at(0), at(1), at(2))
	if at(2) != hasLeads {
		return a.ledger.Decode(b[24:])
	}
	a.own.Leap = none
	rest, err := a.cutLeads(b[24:])
	if err != nil {
		return err
	}
	return a.ledger.Decode(rest)
}

// assigned describes the event time as it is now. The description is made anew when that has changed.
func (a *assigner) assigned() *eventtime.Assigned {
	partition, vacant := "", a.clocks.Vacant
	if c := a.clocks.Holder(); c != nil {
		partition, vacant = c.Partition, false
	}
	if a.shown == nil || a.shown.Partition != partition || a.shown.Vacant != vacant || a.shown.Now != eventtime.Moment(a.last) || a.shown.Behind != a.ledger.Behind() || a.shown.Ahead != a.ledger.Ahead() {
		late := time.Duration(a.late)
		a.shown = &eventtime.Assigned{Step: a.step, Now: eventtime.Moment(a.last), Bound: late, Partition: partition, Vacant: vacant, Lateness: a.ledger.Lateness(late)}
	}
	return a.shown
}
