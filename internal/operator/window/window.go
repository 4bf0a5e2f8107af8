// Package window executes aggregations by windows. A Task has what all kinds share: event time, late
// values, results and revisions. Its Kind keeps the open windows: tumbling, hopping and calendar
// windows are slices (slices.go, hopping.go), and sessions are in package session. Count windows
// (count.go) need no time.
package window

import (
	"errors"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/timeline"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/state"
	"github.com/askback/askback/tuple"
)

// A Spec describes an aggregation by windows to code that is not compiled for its types.
type Spec struct {
	Shape
	Lateness time.Duration // how long windows are kept after their end
	Early    time.Duration // the interval of revisions before the end of a window; 0: there are none
	Clocked  bool          // they are windows of processing time
	Hurried  bool          // CloseIdle may move the step's event time
	Combined bool          // its values are those that Combine emits

	Key            *operator.Keying
	Values, States *operator.Type
	Results        *operator.Type // a struct of key, start, end and value
	Large          bool           // accumulators grow with the values
	Merge          func(into, from operator.Ref)
	Result         func(to, acc operator.Ref) // sets the value of a result

	// Under returns Merge and Result as they are under some rules. A nil result is that of the Spec.
	Under func(rules.Rules) (merge, result func(to, from operator.Ref))

	// Take makes the port; see Add.
	Take func(*Task) operator.Push
}

// Outputs take what a step with windows emits.
type Outputs struct {
	Result, Late func(operator.Ref)
	Revision     func(result operator.Ref, gone bool) // nil if results are told only when they are final
}

// A Kind is the open windows of one kind in one task: slices, or sessions.
type Kind interface {
	adder
	Prepare(bolt.Context) error
	Find()                 // finds the open windows of a restored task
	Advance(now int64)     // closes windows
	End(limit int64) int64 // when the last open window ends that holds a value up to limit; timeline.Min: there is none
	Count() int            // how many are open; see operator.Instance.OpenWindows

	// Revised returns the key, the window and the accumulator of an entry, for reading; nil if it is closed.
	Revised(d timeline.Item) (key string, start, end int64, acc operator.Ref)
}

// An adder finds the accumulators for a value.
type adder interface {
	// Begin returns the first one; nil if there is none.
	Begin(at int64, v operator.Ref) operator.Ref
	// More returns the next one, or nil. It is called after each, if the task's again is set.
	More(v operator.Ref) operator.Ref
}

// A Task is what the windows of one task have in common, whatever their kind.
type Task struct {
	Spec
	operator.Clock
	Host      operator.Host
	Keyer     *operator.Keyer
	Revisions *Revisions        // nil if results are told only when they are final
	Acc       operator.Ref      // the accumulator of the result that is emitted next
	None      operator.Ref      // the zero accumulator
	Former    func(rules.Rules) // gives the port the function that adds under some rules; may be nil

	kind              Kind
	adder             adder // the kind, or a combiner
	again             bool  // there is more to do when a value has been added
	to                Outputs
	reports           bool         // a value that misses a part of its windows is late
	spare             operator.Ref // room for such a value
	text              []byte       // the key of the result that is emitted
	out               operator.Ref // the result
	start, end, value uintptr      // where its parts are

	// During an import: the event time of the task that was furthest behind, and for hopping windows
	// that of each old task. The slices that a key has left are also parts of windows before then.
	least   int64
	emitted []int64
	hops    bool
}

func newTask(x operator.Host, s Spec) *Task {
	return &Task{Spec: s, Clock: operator.Clock{Now: timeline.Min}, least: timeline.End, Host: x, Keyer: s.Key.Keyer(), Acc: s.States.Make(), None: s.States.Make()}
}

// New makes the step. Kind is Slices, or that of package session.
func New(x operator.Host, s Spec, kind func(*Task) Kind, to Outputs) *operator.Part {
	f := newTask(x, s)
	f.to, f.out = to, s.Results.Make()
	f.start, f.end, f.value = s.Results.Field(1).Offset, s.Results.Field(2).Offset, s.Results.Field(3).Offset
	if to.Revision != nil {
		f.again, f.Revisions = true, &Revisions{f: f, due: x.Index().Queue("revised"), event: timeline.Min}
	}
	f.kind = kind(f)
	f.adder = f.kind
	return &operator.Part{Ports: []operator.Push{s.Take(f)}, Prepare: f.prepare, Advance: f.advance, End: f.waitsUntil, Late: f.LateSoFar, Open: f.kind.Count, Imported: f.imported,
		Absorber: f.absorber()}
}

// Add returns the port that adds values by the function at add. When is nil if their windows need no time.
//
//go:noinline
func Add[T, A any](f *Task, when func(T) time.Time, add *func(*A, T)) operator.Push {
	to := f.adder
	return operator.InPlace(func(v *T) {
		at := int64(0)
		if when != nil {
			t, ok := when(*v), false
			if at, ok = timeline.Nanos(t); !ok {
				f.Host.FailValue(timeline.Invalid(t), f.Values, operator.RefTo(v))
				return
			}
		} else if f.Clocked {
			at = f.present()
		}
		for acc := to.Begin(at, operator.RefTo(v)); acc != nil; acc = to.More(operator.RefTo(v)) {
			(*add)(operator.As[A](acc), *v)
			if !f.again {
				return
			}
		}
	})
}

// applyRules makes the aggregation what it is under the rules of the task's log.
func (f *Task) applyRules() {
	if f.Former != nil {
		f.Former(f.Host.Rules())
	}
	merge, result := f.Under(f.Host.Rules())
	if f.Merge = merge; result != nil {
		f.Result = result
	}
}

func (f *Task) prepare(ctx bolt.Context) (err error) {
	f.applyRules()
	if f.reports = f.ClosesEarly() || !f.Clocked && f.Host.Rules().ReportsAllLateValues(); f.reports {
		f.spare = f.Values.Make()
	}
	if f.Revisions != nil {
		if f.Revisions.notes, err = state.Open[uint64, notes](ctx, "revisions"); err != nil {
			return err
		}
	}
	if err := f.Open(ctx); err != nil {
		return err
	}
	f.Host.Exports(operator.Greatest(f.Host, "clock", f.Kept).After(f.kind.Find), f.behind())
	return f.kind.Prepare(ctx)
}

// Read reads the times of a restored task.
func (f *Task) Read() {
	f.Clock.Read()
	if at, ok := f.Kept.Get("event"); ok && f.Revisions != nil {
		f.Revisions.event = at
	}
}

// present returns the time at which the task has looked at its clock last: a value that comes now belongs to it.
func (f *Task) present() int64 {
	if f.Now == timeline.Min {
		if f.kind.Find(); f.Now == timeline.Min { // there was no tick yet
			f.kind.Advance(f.Host.Now())
		}
	}
	return f.Now
}

func (f *Task) advance(now int64) {
	if now == timeline.End {
		f.kind.Find()
		f.Ending(f.kind.End(timeline.Max))
	}
	if f.Revisions != nil {
		f.kind.Find()
		f.Revisions.advance(now)
		if now != timeline.End {
			now = max(now, timeline.Min) - int64(f.Lateness)
		}
	}
	f.kind.Advance(now)
}

// waitsUntil implements operator.Part.End.
func (f *Task) waitsUntil(limit int64) int64 {
	if end := f.kind.End(limit); end > timeline.Min && end < timeline.End {
		return min(end, timeline.End-1-int64(f.Lateness)) + int64(f.Lateness)
	}
	return timeline.Min
}

var errAllTime = errors.New("its window of AllTime was emitted when its earlier input ended, and the step holds nothing more: " +
	"begin another window with --drop-state and the step's name")

// Reject counts a value whose windows are all closed, and emits it as late. It returns no accumulator.
func (f *Task) Reject(v operator.Ref) operator.Ref {
	// Nobody has declared DropLate for a window of AllTime.
	if f.Size == timeline.End && f.Now == timeline.End && !f.Host.Rules().AllTimeDropsLate() {
		f.Host.Fail(bolt.Permanent(f.Host.Named(errAllTime)))
		return nil
	}
	f.CountLate()
	f.to.Late(v)
	return nil
}

// ClosesEarly reports whether CloseIdle may close windows on values that are within the bound, and the step keeps what
// it needs to tell these.
func (f *Task) ClosesEarly() bool {
	return f.Hurried && !f.Clocked && f.Host.Rules().ReportsMissedWindows()
}

// Missed reports a value as late that goes into open windows, too. Other steps may run meanwhile, so
// the caller must not hold an accumulator.
func (f *Task) Missed(v operator.Ref) {
	if f.spare == nil { // see absorber
		f.CountLate()
		return
	}
	f.Values.Set(f.spare, v) // they may change what they get
	f.Reject(f.spare)
}

// Put emits the result of a window for a key, made of f.Acc.
func (f *Task) Put(key string, start, end int64) {
	if (f.emitted == nil || end > f.emitted[savepoint.Owner(tuple.Hash([]byte(key)), len(f.emitted))]) && f.fill(key, start, end) {
		f.to.Result(f.out)
	}
}

// fill makes the result of a window for a key, of f.Acc.
func (f *Task) fill(key string, start, end int64) bool {
	if !f.decode(key) {
		return false
	}
	from, to := time.Time{}, time.Time{}
	if end != timeline.End {
		from, to = f.in(start), f.in(end)
	}
	*operator.As[time.Time](operator.Field(f.out, f.start)), *operator.As[time.Time](operator.Field(f.out, f.end)) = from, to
	f.Result(operator.Field(f.out, f.value), f.Acc)
	return true
}

// decode reads the key of a result.
func (f *Task) decode(key string) bool {
	f.text = append(f.text[:0], key...) // a copy: the result may hold a view of it
	if err := f.Keyer.Decode(f.text, f.out); err != nil {
		f.Host.Fail(bolt.Permanent(err))
		return false
	}
	return true
}
