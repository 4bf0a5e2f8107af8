package stream

import (
	"time"

	"github.com/askback/askback/internal/eventtime"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/timeline"
	"github.com/askback/askback/internal/operator/watermark"
	"github.com/askback/askback/internal/stored/meaning"
)

// AssignTime declares the event time of a stream: of tells when a value happened, and a value may come at most late after one
// that happened later. The steps that read the stream learn how far event time has come, by watermarks, and so do those behind them: it
// closes their windows. The values stay as they are, and Window, Join and Enrich find their times by the same function. The step fails for a value whose time is not between the years 1750 and 2200, such as
// the zero time.Time. Its own Drop or DeadLetters apply then, or else those of a source that it is fused with.
//
// Watermarks follow from the values alone. So the same values are late, whatever fails. A
// timestamp that is more than a minute ahead of the machine's clock moves no watermark, and neither does a single one
// that is two days ahead of all before it; see MaxAhead.
//
// Right behind windows of processing time, with Result.Time, watermarks follow the clock of those windows instead, and
// late has no effect. To recognise that function, the step calls it with a Result whose key and value are zero.
func AssignTime[T any](in Stream[T], name string, of func(v T) time.Time, late time.Duration) Stream[T] {
	n := in.t.reader(name, step, in.from, operator.TypeOf[T](), of != nil)
	n.keeps, n.small, n.assigns = true, true, true
	n.state.Kind, n.bound, n.maxAhead = meaning.AssignTime, late, watermark.DefaultMaxAhead
	n.tolerance = watermark.DefaultTolerance
	if late < 0 || late > timeline.MaxSpan {
		n.t.reject(name, "AssignTime: values come %v late: take 0 to %v", late, timeline.MaxSpan)
	}
	out := n.output(n.ports[0].typ)
	out.when, n.timeOf = of, readTime[T](of)
	n.make = func(x site) *operator.Part {
		return watermark.Assign(x.Host, x.assignment(), of, x.push(out))
	}
	return streamOf[T](out)
}

// assignment describes an AssignTime in a task.
func (x site) assignment() watermark.Spec {
	s := watermark.Spec{Bound: x.node.bound, MaxAhead: x.node.maxAhead, Tolerance: x.node.tolerance}
	if x.chain.follows != nil {
		s.Leaders = x.chain.channels()
	}
	return s
}

// MaxAhead sets how far ahead a timestamp may be and still move event time. It is for the stream that AssignTime
// returns; take 100ms or more. A value that is further ahead is counted, and its window stays open until event time
// gets there. D replaces two limits:
//
//   - A timestamp may be a minute ahead of the machine's clock, or d if that is longer. A job that simulates future
//     times needs a d that covers them. A clock before 2020, as in streamtest, counts as unset and limits nothing.
//   - A single timestamp may be 48 hours ahead of all before it. Event time follows a later one only if the task's very
//     next value is at most d before it, or later: then the source has been silent. So where all values are more than
//     d apart, event time is one value behind. The first value of a task needs such a second one, too.
//
// A deploy may change d.
func (s Stream[T]) MaxAhead(d time.Duration) Stream[T] {
	stepOf(s.t, s.from, "MaxAhead").setMaxAhead(d)
	return s
}

func (n *node) setMaxAhead(d time.Duration) {
	switch {
	case !n.assigns:
		n.t.reject(n.name, "MaxAhead(%v): the step assigns no event time: call it on the stream that AssignTime returns", d)
	case d < eventtime.Step || d > timeline.MaxSpan:
		n.t.reject(n.name, "MaxAhead(%v): take %v to %v", d, eventtime.Step, timeline.MaxSpan)
	default:
		n.maxAhead, n.tolerance = d, max(d, watermark.DefaultTolerance)
	}
}
