package stream

import (
	"fmt"
	"reflect"
	"slices"
	"time"
	"unsafe"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/stored/meaning"
)

// Windows tell how event time is divided. Tumbling, Hopping, Days, Weeks, Months, Sessions and AllTime make them.
type Windows struct {
	size   time.Duration // of a session: the gap; of calendar windows: the usual one
	every  time.Duration // from the start of a window to that of the next one; 0 for sessions
	offset time.Duration // 0 or more and less than every, except for calendar windows

	zone    *time.Location // nil unless they are calendar windows
	unit    meaning.Kind   // of these: Days, Weeks or Months
	weekday time.Weekday   // the first of a week

	err string
}

// maxWindow keeps the ends of windows in the range of Unix nanoseconds.
const maxWindow = 50 * 365 * 24 * time.Hour

// maxOverlap is how many windows may hold a value: each has a result for its key.
const maxOverlap = 100_000

func windowsOf(name string, size, every time.Duration) Windows {
	w := Windows{size: size, every: every}
	if size < time.Millisecond || size > maxWindow {
		w.err = fmt.Sprintf("%s(%v): take 1ms to %v", name, size, maxWindow)
	}
	return w
}

// Tumbling windows follow each other: with a size of a minute, from each full minute (UTC) to the next.
func Tumbling(size time.Duration) Windows { return windowsOf("Tumbling", size, size) }

// Hopping windows overlap: of a size of an hour and every minute, one begins at each full minute (UTC), and a value is in 60 of them. A value is
// added once all the same, and windows merge the accumulators of the minutes. So they cost little more than tumbling windows of a minute.
func Hopping(size, every time.Duration) Windows {
	w := windowsOf("Hopping", size, every)
	switch {
	case w.err != "":
	case every < time.Millisecond:
		w.err = fmt.Sprintf("Hopping(%v, %v): take windows at least 1ms apart", size, every)
	case every > size:
		w.err = fmt.Sprintf("Hopping(%v, %v): values between two windows would be in none: take windows at most %v apart", size, every, size)
	case size/every > maxOverlap:
		w.err = fmt.Sprintf("Hopping(%v, %v): a value would be in %d windows: take at most %d", size, every, size/every, maxOverlap)
	}
	return w
}

// Sessions are windows that activity makes: a value belongs to the session of its key if it is less than gap before or after one of its
// values. A session begins with its first value, and ends gap after its last one.
func Sessions(gap time.Duration) Windows { return windowsOf("Sessions", gap, 0) }

// AllTime is one window that ends with the input. Nothing is late for it, and it needs no event time. Start and End of its results are zero.
func AllTime() Windows { return Windows{size: endOfTime, every: endOfTime} }

// Offset returns windows that begin and end d later, or earlier if d is negative. Tumbling(time.Hour) with an offset of
// 15 minutes goes from a quarter past each hour to the next. A second call replaces the first.
//
// Calendar windows are moved on the clocks of their zone: Days with an offset of 6 hours begin at 06:00 on every day of
// the year. Their offset is in whole seconds, and less than a day, a week or 28 days. Sessions and AllTime have none.
func (w Windows) Offset(d time.Duration) Windows {
	switch {
	case w.err != "" || w == Windows{}:
	case w.sessions():
		w.err = fmt.Sprintf("Offset(%v): a session begins with its first value: leave Offset out", d)
	case w.all():
		w.err = fmt.Sprintf("Offset(%v): AllTime is one window without a beginning: leave Offset out", d)
	case w.zone != nil:
		return w.calendarOffset(d)
	default:
		if w.offset = d % w.every; w.offset < 0 {
			w.offset += w.every
		}
	}
	return w
}

// in returns a time as the results of the windows have it.
func (w *Windows) in(at int64) time.Time {
	if w.zone != nil {
		return time.Unix(0, at).In(w.zone)
	}
	return time.Unix(0, at).UTC()
}

func (w Windows) sessions() bool { return w.every == 0 }
func (w Windows) all() bool      { return w.size == endOfTime }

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
// stream Late, unless they are dropped (DropLate). A value that comes when some of its hopping windows are closed goes into the others. It is
// late as well only if this step or one before it has CloseIdle.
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
	s := windowStep{windowed: w.w, values: typeOf[T](), states: typeOf[A](), results: typeOf[Result[K, R]](), emitted: reflect.TypeFor[R](), time: Result[K, R].Time}
	if agg.timed != nil {
		at, _ := commonTime(s.g.port(s.values))
		if s.g.port(s.values).clocked() {
			at = func(T) time.Time { return time.Time{} } // the first that comes is the first
		}
		agg = timedBy(agg, at)
	}
	s.merge = *(*func(into, from unsafe.Pointer))(unsafe.Pointer(&agg.Merge)) // a pointer is passed as an address is
	if result := agg.Result; result != nil {
		s.result = func(to, acc unsafe.Pointer) { *(*R)(to) = result((*A)(acc)) }
	}
	s.problem, s.large = agg.problem, agg.large
	if add := agg.Add; add != nil {
		s.take = func(f *windowing) push {
			add := add
			agg.followRules(f, &add)
			when, _ := f.when.(func(T) time.Time)
			return inPlace(func(v *T) {
				at := int64(0)
				if when != nil {
					t, ok := when(*v), false
					if at, ok = unixNano(t); !ok {
						f.x.fail(f.node, errTime(t), f.values, unsafe.Pointer(v))
						return
					}
				}
				for acc := f.begin(at, unsafe.Pointer(v)); acc != nil; acc = f.more(unsafe.Pointer(v)) {
					add((*A)(acc), *v)
					if !f.again {
						return
					}
				}
			})
		}
	}
	return streamOf[Result[K, R]](s.add(name).keeping(s.states, agg.copies))
}

// A windowStep is an aggregation by windows as declared, to code that is not compiled for its types.
type windowStep struct {
	windowed
	values, states, results *valueType
	emitted                 reflect.Type // the type of the value in a result
	time                    any          // tells when a result happened
	when                    any          // a func(T) time.Time; nil if the windows need none
	merge                   func(into, from unsafe.Pointer)
	result                  func(to, acc unsafe.Pointer) // sets the value of a result
	take                    func(f *windowing) push      // nil: the aggregation has no Add
	problem                 string
	large                   bool // accumulators grow with the values
	clocked                 bool // they are windows of processing time
}

// add adds the step.
func (s *windowStep) add(name string) *output {
	t := declared(s.g.t, name)
	switch p := s.g.port(s.values); {
	case p.clocked():
		s.clocked = true
		s.rejectClocked(name)
	case !s.windows.all():
		s.when = timeOf(t, name, p)
	}
	if s.g.combine {
		return s.addCombined(name)
	}
	n := t.add(name, step, s.g.port(s.values))
	s.complete(n)
	return s.finish(n)
}

// finish declares the outputs of the step, and what makes its tasks.
func (s *windowStep) finish(n *node) *output {
	n.keeps, n.timed, n.dropsLate, n.closeIdle = true, true, s.drop || s.windows.all() || s.clocked, s.idle
	n.state, n.semantics = s.state(), s.semantics()
	if s.clocked {
		n.goByClock(max(time.Millisecond, s.clockedBy()))
	}
	if s.whole {
		n.parallel = 1
	}
	out := n.output(s.results)
	out.when = s.time
	late := n.output(s.values)
	late.tag, late.when = &tagging{name: "late", typ: late.typ}, s.when
	n.late = []*output{late}
	if s.revises() {
		s.addRevisions(n)
	}
	n.make = func(x *instance) []push {
		if s.g.route.err != nil {
			return refusing(x, n, s.g.route.err)
		}
		f := s.task(x, n)
		f.next, f.tooLate, f.out, f.head = x.push(out).at, x.push(late).at, s.results.make(), headOf(s.results)
		if s.revises() {
			f.again = true
			f.revisions = &revising{windowing: f, every: int64(s.early), event: minTime, show: n.revise(x.push(n.revisions).at)}
		}
		f.connect(x.part(n))
		return []push{s.take(f)}
	}
	return out
}

// state returns the settings by which the windows of a snapshot are read.
func (w *windowed) state() meaning.Step {
	s := meaning.Step{Kind: meaning.Windows, Size: w.windows.size, Every: w.windows.every, Lateness: w.lateness, Early: w.early, Offset: w.windows.offset}
	switch {
	case w.windows.zone != nil:
		s.Kind, s.Size, s.Every = w.windows.unit, 0, 0
		s.Weekday, s.Zone, s.ZoneOffset = w.windows.weekday, w.windows.zone.String(), w.windows.zoneOffset()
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
		text = fmt.Sprintf("sessions with a gap of %v", of.size)
	case of.zone != nil:
		text = of.calendarText()
	case of.size == of.every:
		text = fmt.Sprintf("windows of %v", of.size)
	default:
		text = fmt.Sprintf("windows of %v every %v", of.size, of.every)
	}
	if w.windows.offset != 0 {
		text += fmt.Sprintf(", offset %v", w.windows.offset)
	}
	if w.lateness > 0 {
		text += fmt.Sprintf(", lateness %v", w.lateness)
	}
	if w.early > 0 {
		text += fmt.Sprintf(", early every %v", w.early)
	}
	return text
}

// task makes the windowing of a task.
func (s *windowStep) task(x *instance, n *node) *windowing {
	return &windowing{windowStep: *s, x: x, node: n, key: s.g.route.keyer(), clock: clock{now: minTime}, acc: s.states.make(), none: s.states.make()}
}

// connect makes the windows of their kind, and has them called.
func (f *windowing) connect(p *part) {
	if f.windows.sessions() {
		f.sessions = newSessions(f, int64(f.windows.size))
		f.of = f.sessions
	} else {
		f.sliced = newSlicing(f, f.windows)
		f.of = f.sliced
	}
	of := f.of
	p.advance, p.late, p.open = of.advance, f.lateSoFar, of.count
	p.prepare = func(ctx bolt.Context) error {
		if f.x.rules.ReportsMissedWindows() && !f.clocked && f.x.op.hurried(map[*operator]bool{}) {
			f.spare = f.values.make()
		}
		if f.revisions != nil {
			if err := f.revisions.prepare(ctx); err != nil {
				return err
			}
		}
		return of.prepare(ctx)
	}
	p.end = func(limit int64) int64 {
		if end := of.end(limit); end > minTime && end < endOfTime {
			return min(end, endOfTime-1-int64(f.lateness)) + int64(f.lateness)
		}
		return minTime
	}
	if f.revisions == nil {
		return
	}
	p.advance = func(now int64) {
		of.find()
		f.revisions.advance(now)
		if now != endOfTime {
			now = max(now, minTime) - int64(f.lateness)
		}
		of.advance(now)
	}
}

// hurried reports whether CloseIdle may move the operator's event time: its own, or that of an operator before it.
func (o *operator) hurried(seen map[*operator]bool) bool {
	if seen[o] {
		return false
	}
	seen[o] = true
	return slices.ContainsFunc(o.nodes, func(n *node) bool { return n.closeIdle }) ||
		!o.assigns() && slices.ContainsFunc(o.inputs, func(in *channelIn) bool { return in.from.hurried(seen) })
}

// Late returns the stream of the values that came when their windows were closed, as they came.
//
// If the step or one before it has CloseIdle, the stream also has the values that came for a closed window and went into an open one: those
// that missed some of their hopping windows, and those that happened before the end of a closed session of their key.
func Late[T, U any](of Stream[U]) Stream[T] {
	return Stream[T]{declared(of.t, "of Late"), lateOf(of.t, of.from, typeOf[T]())}
}

func lateOf(t *Topology, from []edge, typ *valueType) []edge {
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
