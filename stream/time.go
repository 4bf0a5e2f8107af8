package stream

import (
	"encoding/binary"
	"time"
	"unsafe"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/eventtime"
	"github.com/askback/askback/internal/stored/meaning"
	"github.com/askback/askback/tuple"
)

// AssignTime declares the event time of a stream: of tells when a value happened, and a value may come at most late after one
// that happened later. The steps that read the stream learn how far event time has come, by watermarks, and so do those behind them: it
// closes their windows. The values stay as they are, and Window, Join and Enrich find their times by the same function. The step fails for a value whose time is not between the years 1750 and 2200, such as
// the zero time.Time.
//
// Watermarks follow from the values alone. So a value that comes too late for its window is the same one whatever fails. A single
// value that is more than MaxAhead, two days by default, ahead of all before it does not move event time, as its clock is more likely wrong.
func AssignTime[T any](in Stream[T], name string, of func(v T) time.Time, late time.Duration) Stream[T] {
	n := in.t.reader(name, step, in.from, typeOf[T](), of != nil)
	n.keeps, n.small, n.assigns = true, true, true
	n.state.Kind, n.bound, n.maxAhead = meaning.AssignTime, late, defaultMaxAhead
	if late < 0 || late > maxWindow {
		n.t.reject(name, "AssignTime: values come %v late: take 0 to %v", late, maxWindow)
	}
	out := n.output(n.ports[0].typ)
	out.when = of
	n.make = func(x *instance) []push {
		next := byAddress[T](x.push(out))
		c := &assigner{step: name, late: int64(late), ahead: int64(n.maxAhead), next: int64(eventtime.None), last: int64(eventtime.None), leap: int64(eventtime.None)}
		x.part(n).writer = c
		x.part(n).prepare = func(bolt.Context) error {
			if c.forgets = x.rules.LeapsByTwoDays(); c.forgets {
				c.ahead = int64(defaultMaxAhead)
			}
			return nil
		}
		return []push{inPlace(func(v *T) {
			t := of(*v)
			at, ok := unixNano(t)
			if !ok {
				x.fail(n, errTime(t), n.ports[0].typ, unsafe.Pointer(v))
				return
			}
			next(v)
			switch {
			case x.err != nil:
			case at > c.next:
				if c.pass(at) {
					x.advance(time.Unix(0, c.last))
				}
			case c.leap != int64(eventtime.None):
				c.leap = int64(eventtime.None)
				c.ledger.NoteAhead()
				fallthrough
			default:
				if at < c.last {
					c.ledger.Note(c.last - at)
				}
			}
		})}
	}
	return streamOf[T](out)
}

// MaxAhead sets how far ahead of all values before it a single value may be and still move event time. It is for the stream that
// AssignTime returns. The default is 48 hours; take 100ms or more. It does not depend on how late values may come.
//
// A value that is further ahead is counted, and its window stays open until event time gets there. Event time follows it only if
// the task's very next value is at most d before it, or later: then the source has been silent. So where all values are more than d
// apart, event time is one value behind. The first value of a task needs such a second one, too.
//
// A deploy may change d.
func (s Stream[T]) MaxAhead(d time.Duration) Stream[T] {
	if n := producer(s.t, s.from, "MaxAhead"); n != nil {
		n.setMaxAhead(d)
	}
	return s
}

const defaultMaxAhead = 48 * time.Hour

func (n *node) setMaxAhead(d time.Duration) {
	switch {
	case !n.assigns:
		n.t.reject(n.name, "MaxAhead(%v): the step assigns no event time: call it on the stream that AssignTime returns", d)
	case d < eventtime.Step || d > maxWindow:
		n.t.reject(n.name, "MaxAhead(%v): take %v to %v", d, eventtime.Step, maxWindow)
	default:
		n.maxAhead = d
	}
}

// An assigner decides when a watermark follows a value, and keeps the ledger of those that come behind it.
type assigner struct {
	step    string
	late    int64
	ahead   int64 // MaxAhead
	forgets bool  // see rules.Rules.LeapsByTwoDays
	next    int64 // no value up to this time is followed by a watermark
	last    int64 // the last watermark
	leap    int64 // the time of the last value, if that was too far ahead to move event time alone; else None
	ledger  eventtime.Ledger
	shown   *eventtime.Assigned // the last answer
}

// watermarkEvery is the progress of event time, in nanoseconds, at which a watermark is emitted.
const watermarkEvery = int64(eventtime.Step)

// pass takes note of a value's time, and reports whether a watermark, the last one, follows the value.
func (a *assigner) pass(at int64) bool {
	none := int64(eventtime.None)
	before := a.leap
	a.leap = none
	switch {
	case a.last != none && at-a.late <= a.last+a.ahead:
		if before != none && !a.forgets {
			a.ledger.NoteAhead()
		}
	case before == none || at < before-a.ahead:
		if before != none {
			a.ledger.NoteAhead()
		}
		a.leap = at
		return false
	case at > before+a.ahead: // it confirms the one before, but not itself
		if !a.forgets {
			a.leap = at
		}
		at = before
	default:
		at = max(at, before)
	}
	mark := at - a.late
	mark -= floorMod(mark, watermarkEvery)
	a.next = mark + watermarkEvery + a.late - 1
	if mark <= a.last {
		return false
	}
	a.last = mark
	return true
}

// Snapshot implements bolt.Snapshotter.
func (a *assigner) Snapshot() ([]byte, error) {
	b := make([]byte, 0, 32)
	for _, at := range []int64{a.next, a.last, a.leap} {
		b = binary.BigEndian.AppendUint64(b, uint64(at))
	}
	return a.ledger.Append(b), nil
}

// Restore implements bolt.Snapshotter.
func (a *assigner) Restore(b []byte) error {
	if len(b) < 24 {
		return errParts
	}
	for i, at := range []*int64{&a.next, &a.last, &a.leap} {
		*at = int64(binary.BigEndian.Uint64(b[8*i:]))
	}
	return a.ledger.Decode(b[24:])
}

// assigned describes the event time as it is now. The description is made anew when that has changed.
func (a *assigner) assigned() *eventtime.Assigned {
	if a.shown == nil || a.shown.Now != eventtime.Moment(a.last) || a.shown.Behind != a.ledger.Behind() || a.shown.Ahead != a.ledger.Ahead() {
		late := time.Duration(a.late)
		a.shown = &eventtime.Assigned{Step: a.step, Now: eventtime.Moment(a.last), Bound: late, Lateness: a.ledger.Lateness(late)}
	}
	return a.shown
}

// Assigned implements eventtime.Assigner. An operator has one step at most that assigns event time.
func (x *instance) Assigned() *eventtime.Assigned {
	for _, p := range x.parts {
		if a, ok := p.writer.(*assigner); ok {
			return a.assigned()
		}
	}
	return nil
}

// newest returns the newest watermark of the task's inputs, as the steps behind the first one would get it; minTime if
// there is none. The order of the inputs is logged, so a replay gets the same.
func (x *instance) newest() int64 {
	task, ok := x.task.(interface{ Watermarks() eventtime.Watermarks })
	if !ok || x.op.assigns() || !task.Watermarks().Newest.Known() {
		return minTime
	}
	return max(minTime, int64(task.Watermarks().Newest)-int64(x.op.nodes[0].lateness))
}

// latest returns the latest time that a value before a watermark can have. It stands for a time that is unknown. The
// value may be from the input that is furthest ahead.
func (x *instance) latest(mark, bound int64) int64 {
	return plus(max(mark, x.newest()), bound+watermarkEvery)
}

// advance processes the progress of event time in each step, those before that are read by others, and passes it on. All steps behind one with lateness
// read it, for it is the first: its input is by key.
//
// At eventtime.Over the steps that go by event time come to their end, and those that go by the end of the input do not.
// Such a step does not pass it on, or its results would be late for the steps behind it.
func (x *instance) advance(at time.Time) {
	ended, over := at.Equal(bolt.EndOfTime), at.UnixNano() == int64(eventtime.Over)
	for _, p := range x.parts {
		switch {
		case p.advance == nil || x.err != nil:
		case ended || over && !p.node.clocked && p.node.state.Kind != meaning.AllTime:
			x.at = &place{node: p.node}
			p.advance(endOfTime)
		case !over && !p.node.clocked:
			x.at = &place{node: p.node}
			p.advance(at.UnixNano())
		}
		switch {
		case !over || x.err != nil:
		case p.over != nil:
			p.over()
		case p.finish != nil && !p.node.combines, p.node.state.Kind == meaning.AllTime:
			return
		}
		if p.node.lateness > 0 && !ended && !over {
			at = at.Add(-p.node.lateness)
		}
	}
	if x.err == nil {
		if out, ok := x.out.(tuple.WatermarkEmitter); ok {
			x.setErr(out.EmitWatermark(at))
		}
	}
}
