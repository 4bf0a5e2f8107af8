package stream

import (
	"fmt"
	"reflect"
	"time"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/session"
	"github.com/askback/askback/internal/operator/window"
	"github.com/askback/askback/internal/stored/meaning"
	"github.com/askback/askback/internal/stored/rules"
)

// A Windowed is a stream by key and by windows of event time.
type Windowed[K, T any] struct{ w windowed }

// A windowed is a Windowed to code that is not compiled for its types.
type windowed struct {
	g        grouped
	windows  Windows
	drop     bool
	idle     bool          // CloseIdle
	whole    bool          // there is one key only
	lateness time.Duration // how long windows are kept after their end
	early    time.Duration // the interval of revisions before the end of a window; 0: there are none
}

// Window groups the values of each key by windows of event time. The stream knows when its values happened; see AssignTime and TimeBy. A window is
// closed, and its results are emitted, when event time has reached its end. Values that come when all their windows are closed are on the
// stream Late, unless they are dropped (DropLate). A value that comes when some of its hopping windows are closed
// is late too, and still goes into the others. With sessions, a value behind the watermark is late unless it falls
// into an open session of its key, so the sessions of a key never overlap.
//
// Results are in the order in which their windows end, and those of one window in the order in which their keys came. The step fails for a
// value whose time is not between the years 1750 and 2200, such as the zero time.Time.
func Window[K, T any](k Keyed[K, T], windows Windows) Windowed[K, T] {
	return Windowed[K, T]{k.g.window(windows)}
}

func (g grouped) window(windows Windows) windowed {
	t := declared(g.t, "Window")
	switch {
	case windows.err != "":
		t.reject("", "%s", windows.err)
	case windows == Windows{}:
		t.reject("", "Window: its windows are the zero Windows: make them with Tumbling, Hopping, Days, Weeks, Months, Sessions or AllTime")
	case g.every > 0 || g.expire > 0:
		t.reject("", "Window: windows emit their results when they are closed, and keep nothing after: leave out Every and ExpireAfter")
	}
	if from := untimed(g.port(nil)); from != "" && !windows.all() && !g.port(nil).clocked() {
		t.reject("", "Window: event time does not reach its stream, so it would emit all results at the end of the input: call AssignTime between it and step %q, or "+
			"ByProcessingTime on the stream to go by the time of the machine", from)
	}
	return windowed{g: g, windows: windows}
}

// WindowAll is Window for a stream without a key. One task has the windows of all values.
func WindowAll[T any](in Stream[T], windows Windows) Windowed[struct{}, T] {
	w := Window(KeyBy(in, func(T) struct{} { return struct{}{} }), windows)
	w.w.whole = true
	return w
}

// DropLate drops the values that come when their windows are closed. The report counts them.
//
// A step needs neither this nor Late if it reads the results of windows, a join or a Sort, at most through a Filter,
// since these are not late. Behind IdleAfter that holds only if it reads one task and has no CloseIdle.
func (w Windowed[K, T]) DropLate() Windowed[K, T] {
	w.w.drop = true
	return w
}

// A Result is the aggregated values of a key in a window, which holds the times from Start on and before End. A session ends a gap after its last
// value; Last finds that. Start and End are in UTC, and for calendar windows in their location.
type Result[K, V any] struct {
	Key        K
	Start, End time.Time
	Value      V
}

// Time returns the last nanosecond of the window. Windows that read results have it for their event time: no result is late then, and those
// of windows that end together stay together.
func (r Result[K, V]) Time() time.Time { return r.End.Add(-1) }

// Count counts the values of each key in each window.
func (w Windowed[K, T]) Count(name string) Stream[Result[K, int64]] {
	return AggregateWindow(w, name, Count[T]())
}

// AggregateWindow aggregates the values of each key in each window.
func AggregateWindow[K, T, A, R any](w Windowed[K, T], name string, agg Aggregation[T, A, R]) Stream[Result[K, R]] {
	s := windowStep{windowed: w.w, emitted: reflect.TypeFor[R](), time: Result[K, R].Time}
	if p := s.g.port(operator.TypeOf[T]()); agg.timed != nil {
		at, _ := commonTime(p)
		if p.clocked() {
			at = func(T) time.Time { return time.Time{} } // the first that comes is the first
		}
		agg = timedBy(agg, at)
	}
	s.problem, s.name = agg.problem, agg.name
	s.spec = window.Spec{Values: operator.TypeOf[T](), States: operator.TypeOf[A](), Results: operator.TypeOf[Result[K, R]](), Large: agg.large}
	s.spec.Merge, s.spec.Result = untyped(&agg)
	s.spec.Under = func(r rules.Rules) (merge, result func(to, from operator.Ref)) { return untyped(new(agg.under(r))) }
	var when func(T) time.Time
	if agg.Add != nil {
		s.spec.Take = func(f *window.Task) operator.Push {
			add := agg.Add
			f.Former = func(r rules.Rules) { add = agg.under(r).Add }
			return window.Add(f, when, &add)
		}
	}
	when, _ = s.findTime(name).(func(T) time.Time)
	return streamOf[Result[K, R]](s.add(name).keeping(s.spec.States, agg.copies))
}

// untyped returns Merge and Result for code that is not compiled for their types; nil for nil.
func untyped[T, A, R any](agg *Aggregation[T, A, R]) (merge, result func(to, from operator.Ref)) {
	if of := agg.Result; of != nil {
		result = operator.Untyped(func(to *R, acc *A) { *to = of(acc) })
	}
	return operator.Untyped(agg.Merge), result
}

// A windowStep is an aggregation by windows as declared, to code that is not compiled for its types.
type windowStep struct {
	windowed
	spec    window.Spec
	emitted reflect.Type // the type of the value in a result
	time    any          // tells when a result happened
	when    any          // a func(T) time.Time; nil if the windows need none
	problem string
	name    string // of the aggregation
}

// findTime returns the function that tells when a value happened, if the windows need one.
func (s *windowStep) findTime(name string) any {
	t := declared(s.g.t, name)
	switch p := s.g.port(s.spec.Values); {
	case p.clocked():
		s.spec.Clocked = true
		s.rejectClocked(name)
	case !s.windows.all():
		s.when = timeOf(t, name, p)
	}
	return s.when
}

// add adds the step.
func (s *windowStep) add(name string) *output {
	s.spec.Shape, s.spec.Lateness, s.spec.Early, s.spec.Key = s.windows.shape, s.lateness, s.early, s.g.route
	if s.g.combine {
		s.combine(name)
	}
	n := s.g.t.add(name, step, s.g.port(s.spec.Values))
	s.complete(n)
	n.keeps, n.timed, n.dropsLate, n.closeIdle = true, true, s.drop || s.windows.all() || s.spec.Clocked, s.idle
	n.state, n.semantics, n.aggregation = s.state(), s.semantics(), s.name
	if s.spec.Clocked {
		n.goByClock(max(time.Millisecond, s.clockedBy()))
	}
	if s.whole {
		n.parallel, n.anyKey = 1, true
	}
	out, late := n.output(s.spec.Results), n.output(s.spec.Values)
	out.when, late.when, late.tag = s.time, s.when, &tagging{name: "late", typ: late.typ}
	n.late = []*output{late}
	if s.revises() {
		s.addRevisions(n)
	}
	n.make = func(x site) *operator.Part {
		spec, kind, to := s.spec, window.Slices, window.Outputs{Result: x.push(out).At, Late: x.pushLate(late)}
		spec.Hurried = x.chain.hurried(map[*chain]bool{})
		if s.windows.sessions() {
			kind = session.New
		}
		switch {
		case n.revise != nil:
			to.Revision = n.revise(x.push(n.revisions))
		case s.revises(): // only the program reads the windows
			to.Revision = func(operator.Ref, bool) {}
		}
		return window.New(x.Host, spec, kind, to)
	}
	return out
}

// complete rejects a step whose aggregation lacks a function.
func (s *windowStep) complete(n *node) {
	if s.spec.Result == nil && s.emitted == s.spec.States.Type {
		s.spec.Result = s.spec.States.Set
	}
	switch merges := s.windows.shape.Size != s.windows.shape.Every || s.revises(); {
	case s.problem != "":
		n.t.reject(n.name, "%s", s.problem)
	case s.spec.Take == nil:
		n.t.reject(n.name, "the aggregation has no Add: give it one")
	case s.spec.Result == nil:
		n.t.reject(n.name, "the aggregation has no Result, and its accumulator, %s, is no %s: give it one", s.spec.States, s.emitted)
	case merges && s.spec.Merge == nil:
		n.t.reject(n.name, "the aggregation has no Merge, which hopping windows, sessions, Lateness and Early need: give it one, or take tumbling windows alone")
	}
}

// state returns the settings by which the windows of a snapshot are read.
func (w *windowed) state() meaning.Step {
	s := meaning.Step{Kind: meaning.Windows, Size: w.windows.shape.Size, Every: w.windows.shape.Every, Lateness: w.lateness, Early: w.early, Offset: w.windows.shape.Offset}
	switch {
	case w.windows.shape.Zone != nil:
		s.Kind, s.Size, s.Every = w.windows.shape.Unit, 0, 0
		s.Weekday, s.Zone, s.ZoneOffset = w.windows.shape.Weekday, w.windows.shape.Zone.String(), w.windows.zoneOffset()
	case w.windows.all():
		s.Kind, s.Size, s.Every = meaning.AllTime, 0, 0
	case w.windows.sessions():
		s.Kind = meaning.Sessions
	}
	return s
}

// semantics describes the windows for the printed plan.
func (w *windowed) semantics() (text string) {
	switch of := w.windows; {
	case of.all():
		text = "one window of all time"
	case of.sessions():
		text = fmt.Sprintf("sessions with a gap of %v", of.shape.Size)
	case of.shape.Zone != nil:
		text = of.calendarText()
	case of.shape.Size == of.shape.Every:
		text = fmt.Sprintf("windows of %v", of.shape.Size)
	default:
		text = fmt.Sprintf("windows of %v every %v", of.shape.Size, of.shape.Every)
	}
	if w.windows.shape.Offset != 0 {
		text += fmt.Sprintf(", offset %v", w.windows.shape.Offset)
	}
	if w.lateness > 0 {
		text += fmt.Sprintf(", lateness %v", w.lateness)
	}
	if w.early > 0 {
		text += fmt.Sprintf(", early every %v", w.early)
	}
	return text
}

// Late returns the stream of the values that came too late for a step with windows, a Sort, an AggregateOver or a
// Deduplicate, as they came. A value that has missed only some of its hopping windows is also in the open ones.
func Late[T, U any](of Stream[U]) Stream[T] {
	return Stream[T]{declared(of.t, "of Late"), lateOf(of.t, of.from, operator.TypeOf[T]())}
}

func lateOf(t *Topology, from []edge, typ *operator.Type) []edge {
	n := producer(t, from, "Late")
	if n != nil && len(n.late) == 1 && n.late[0].typ != typ {
		t.reject(n.name, "Late[%s]: its late values are of type %s: call Late[%[2]s]", typ, n.late[0].typ)
		return nil
	}
	if n == nil || len(n.late) != 1 {
		t.reject("", "Late of a step that has no windows of %s: give it the stream of one", typ)
		return nil
	}
	return []edge{{from: n.late[0]}}
}
