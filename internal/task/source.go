package task

import (
	"cmp"
	"context"
	"errors"
	"io"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/source/position"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/contract"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// A source drives a spout: it polls it, lets it rest, and tells it which input it may release. It
// is the spout's reading.Task. That of a bolt's task does nothing.
type source struct {
	*loop
	pollAt    recovery.Tick // an idle spout is asked again
	held      bool          // a standstill has set pollAt, and no poll has followed
	yielding  atomic.Bool   // see Core.Yield
	bound     *time.Timer   // see boundPoll
	calls     int           // of the spout in one poll, at most
	hurried   bool          // the spout was asked to hurry
	unhurried bool          // it need not hurry any more
	outage    error         // that its last call has returned
	idleness  idleness
	cursor    tuple.Cursor // see takeAnswers

	spared, sealAt int // polls of a quiescent spout; see spare

	share share
	rate  rate

	// See blocked.go.
	nextCtx context.Context // of the calls of Next
	nexts   uint64          // counts the beginnings and the ends of these, so it is odd during one
	blocked blockWatch

	// See release.go.
	innermost reading.Capabilities // of the source within all wrappers, since the first snapshot
	positions []storedPosition     // in snapshots that a restore may begin at

	// What the spout has asked for:
	woken  atomic.Bool
	pace   atomic.Int64  // see reading.Task
	rest   recovery.Tick // that the running call has asked for; 0: none
	idle   bool          // it rests, and has read all that there is
	vacant bool          // see reading.Task

	// Of a spout that is polled:
	items      uint64        // emitted, when it last had nothing
	quiet      recovery.Tick // it has had nothing since
	briskUntil recovery.Tick
	owingAt    recovery.Tick // when checkOwing reports; 0: the last call had a record
	owingItems uint64        // emitted when that was set

	away      error
	awaySince time.Time
	awayUntil recovery.Tick // when it counts no more, unless the spout repeats it
}

// awayFor is how long a reported outage counts, in milliseconds. A spout that is held back or
// deactivated is not called, so it could not report the end.
const awayFor = 3000

// resting reports whether the spout is not to be polled now.
func (d *source) resting() bool {
	if d.pollAt > d.now && !d.woken.Load() {
		return true
	}
	if d.pollAt = 0; d.op.spout != nil && d.phase.quiesce() != 0 && !d.repeating() {
		d.pollAt, d.idle = d.now+quietPoll, false // input may come meanwhile, so only a poll shows that it is idle still
		d.held = true
	}
	return d.pollAt != 0
}

// repeating reports whether a restored task has yet to emit tuples again that its targets have from the incarnation before, or
// miss.
func (d *source) repeating() bool {
	s := d.machine.Status()
	return s.ReplayDebt || s.Behind || s.Replaying
}

// quietPoll is the interval at which a quiescent spout task checks Orders.Quiesce, in milliseconds.
const quietPoll = 10

// pollCalls is how often a spout is called at the most before the task takes its messages again.
const pollCalls = 64

// poll calls the spout until a frame is full. It reports whether the spout emitted a tuple, or has ended.
func (d *source) poll() bool {
	d.hurry()
	d.woken.Store(false)
	d.rest, d.idle, d.vacant = 0, false, false
	d.held = false
	if d.lacksRoom() {
		return false
	}
	d.outputs.birth = d.cfg.Now().UnixNano()
	sparing := d.phase.quiesce() != 0
	if sparing {
		d.yielding.Store(true)
	}
	if d.cfg.Wake != nil && d.op.hasEffects(d.cfg.Task) {
		defer d.boundPoll().Stop()
	}
	if skips := d.cfg.Skips(); len(skips) > 0 && d.op.typed != nil {
		d.op.typed.HoldFor(skips)
	}
	d.beginRun()
	for n := range d.calls {
		if d.throttled() {
			d.consumed()
			return n > 0
		}
		d.nexts++
		err := d.op.spout.Next(d.nextCtx, d.outputs.main)
		d.nexts++
		if d.opening.calls > 0 {
			err = cmp.Or(d.checkOpening(), err)
		}
		switch {
		case err == nil:
			err = d.outputs.err
		case contract.OfStep(err), bolt.IsPermanent(err):
		case err == io.EOF: // a broken connection often is a wrapped one
			if d.tracker != nil {
				d.tracker.Pending().InputEnded()
				d.consumed()
			} else {
				d.end()
			}
			return true
		case errors.Is(err, position.ErrAnchor):
			d.handle(recovery.Event{Kind: recovery.Anchor})
			d.consumed()
			return true
		case errors.Is(err, spout.ErrIdle):
			d.outage = nil
			if err != spout.ErrIdle && bolt.IsOutage(err) {
				d.outage = err
			}
			d.checkOwing()
			d.pause(n > 0)
			d.consumed()
			return n > 0
		}
		if err != nil {
			d.failCall("next", err)
			return false
		}
		if d.quiet, d.owingAt = d.now, 0; d.called() || d.err != nil || d.yielding.Load() {
			d.yielding.Store(false)
			break
		}
	}
	d.timePoll()
	if sparing {
		d.spare()
	}
	d.outage = nil
	d.polled(false)
	d.consumed()
	return true
}

// boundPoll has a spout yield that calls a slow sink. It fills no frame, so its snapshots would wait for a whole batch.
func (d *source) boundPoll() *time.Timer {
	const longest = 100 * time.Millisecond
	if d.bound == nil {
		d.bound = time.AfterFunc(longest, func() { d.yielding.Store(true) })
	}
	d.bound.Reset(longest)
	return d.bound
}

// spare follows a poll of a quiescent spout, which only repeats earlier output and makes one short call. New input must
// wait for the drain, since an earlier release's rules may hold until then. But the machine sees only sealed frames, and
// may not know how much is to be repeated. So frames are sealed whenever the polls have grown by a sixteenth.
func (d *source) spare() {
	if d.spared++; d.spared >= d.sealAt {
		d.sealAt = d.spared + d.spared/16
		d.seal()
	}
}

// hurry reports to a spout that paces itself whether its task repeats earlier output. Once that has ended it does not begin
// again.
func (d *source) hurry() {
	if d.unhurried {
		return
	}
	first := d.cfg.Start != nil && d.incarnation == d.cfg.Start.Incarnation+1 // of its plan: there is no earlier output
	on := d.cfg.Hurry || !first && d.machine.Status().Recovery.Open()
	if p := d.op.pacer; p != nil && on != d.hurried {
		p.Hurry(on)
	}
	d.hurried, d.unhurried = on, !on
}

// pause follows a call of the spout that had nothing to emit. Earlier calls of the poll may have had.
func (d *source) pause(emitted bool) {
	if d.rest == 0 {
		d.pollAt = d.now + d.pollPause()
		d.polled(!emitted && d.outage == nil)
		return
	}
	if d.share.bytes > purgedAbove {
		d.rest = min(d.rest, purgePoll)
	}
	if d.pollAt = d.now + d.rest; len(d.cfg.Task.In) > 0 {
		d.pollAt = d.now + 1 // the strategy's frames and timeouts have their turn only with a poll
	}
	if d.idle = d.idle && d.outage == nil; emitted {
		d.polled(false)
	}
	d.polled(d.idle)
}

// The pause of a spout that cannot wake its task follows its tuples. It is brisk after so many, and a
// share of the time for which there were none, up to a longest one in milliseconds.
const (
	briskItems  = 32
	quietShare  = 32
	longestPoll = 50
)

// pollPause returns the pause after a call that had nothing to emit.
func (d *source) pollPause() recovery.Tick {
	if d.cfg.Wake == nil || len(d.cfg.Task.In) > 0 {
		return 1
	}
	emitted := d.sent()
	if emitted-d.items >= briskItems {
		d.briskUntil = d.now + 2
	}
	if emitted != d.items { // perhaps by the very call that has returned ErrIdle
		d.items, d.quiet = emitted, d.now
	}
	return min(1+(d.now-d.quiet)/quietShare, longestPoll)
}

// sent returns a count that grows with each item that the task emits, or gives to a fused sink.
func (d *source) sent() (items uint64) {
	if d.op.typed != nil {
		items = d.op.typed.Written()
	}
	for i := range d.outputs.channels {
		items += uint64(d.outputs.next(&d.outputs.channels[i]))
	}
	return items
}

// The methods of reading.Task follow.

func (d *source) Waker() func() {
	woken, wake := &d.woken, d.cfg.Wake
	if wake == nil {
		return nil
	}
	return func() {
		woken.Store(true)
		wake()
	}
}

func (d *source) Rest(pause time.Duration, idle bool) {
	ms := (pause + time.Millisecond - 1) / time.Millisecond
	d.rest, d.idle = recovery.Tick(max(1, ms)), idle
}

func (d *source) Pace() time.Duration {
	return time.Duration(d.pace.Load()) * time.Millisecond
}

func (d *source) Vacant() { d.vacant = true }

func (d *source) Away(reason error) {
	if d.away == nil {
		d.awaySince = d.cfg.Now()
	}
	d.away, d.awayUntil = reason, d.now+awayFor
}

func (d *source) Warn(what string, cause error) {
	d.warn(d.cfg.Task.Operator.Name, what+": "+cause.Error())
}

func (d *source) Now() time.Duration { return time.Duration(d.now) * time.Millisecond }

func (d *source) IdleAfter() time.Duration { return d.cfg.Task.Operator.IdleAfter }

func (d *source) Recorded() (read string, free bool) {
	return d.askRead(recovery.Event{Kind: recovery.ReadAsked})
}

func (d *source) RecordedVerdicts() (read string, free bool) {
	return d.askRead(recovery.Event{Kind: recovery.ReadAsked, Value: recovery.SomeReads})
}

// askRead asks the machine. One that repeats nothing does not answer.
func (d *source) askRead(question recovery.Event) (read string, free bool) {
	d.machine.Step(question, &d.answers)
	defer d.answers.Reset()
	if len(d.answers.List) == 0 {
		return "", true
	}
	return d.answers.List[0].Read, false
}

func (d *source) Repeated() {
	d.machine.Step(recovery.Event{Kind: recovery.ReadRepeated}, &d.answers)
}

// Record logs a read, unless the spout has no channel. No task has then seen its order, and a parked one must not
// repeat it: its sink may be down.
func (d *source) Record(read string) {
	if d.op.closed {
		return
	}
	d.machine.Step(recovery.Event{Kind: recovery.ReadMade, Reason: read}, &d.answers)
}

func (d *source) GiveUp(raw []byte, cause error, dead bool) {
	g := GivenUp{Err: cause, Policy: topology.Drop}
	if dead {
		g.Policy = topology.DeadLetter
		d.lost.Dead++
	} else {
		d.lost.Dropped++
	}
	d.logGivenUp(zap.Skip(), cause)
	if d.cfg.OnLost != nil {
		_ = tuple.NewRow(RecordFields, (*operator.LastRow)(&g.Tuple)).Begin().Bytes(raw).Emit() // it has its one field
		d.cfg.OnLost(g)
	}
}

// RecordFields are those of a record that a source has given up.
var RecordFields, _ = tuple.NewFields("record")

// Yield implements reading.Task.
func (d *source) Yield() *atomic.Bool { return &d.yielding }
