package stream

import (
	"errors"
	"slices"
	"unsafe"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/eventtime"
	"github.com/askback/askback/state"
)

// A processing runs a Process in one task. It gives each call its time, and puts timers, the expiry of keys and waiting
// values into the order of their times. At one time the timers come first, then keys expire, then the values follow.
type processing struct {
	x      *instance
	node   *node
	part   *part
	lanes  []lane
	inTime bool // time passes in the step: it has an input with event time, or goes by processing time
	edge   int  // of the value that comes to a port with several edges

	timers    []*timerSet
	lifetimes []*lifetimes
	expiries  []*expiry // in place of lifetimes, under the rules of formats 1 and 2
	holding   []*lane   // a lane of each port that has a hold
	alone     bool      // values with event time come in one order, by one channel
	waits     bool      // values wait there until event time has passed them
	origin    *origin   // orders the values of one port and time by their channels
	late      int64     // how far a value can be ahead of the watermark that follows it
	far       int64     // how far it can be ahead of the one before, unless its clock is wrong or the source was silent
	unknown   bool      // some lane has event time, and does not know the times of its values

	// Only a step with timers or expiring state stores its time. Any other stays without state, so it can be rescaled.
	active bool
	opened bool                      // Open has returned
	kept   *state.Map[string, int64] // the next four; nil under the rules of formats 1 and 2
	now    int64                     // the step's time, which never goes back; minTime: there is none yet
	mark   int64                     // the last watermark; after CloseIdle it may be before now
	reach  int64                     // the largest distance from a call to a timer that it has set
	ended  bool                      // event time has ended
	loaded bool                      // these and the calendars have been read from the state
	once   bool                      // timers fire for the last time: those that they set do not
	call   callTime

	closing bool // CloseIdle moves the step's time, and no watermark
}

// A callTime is the time of the running call of a processor.
type callTime struct {
	at   int64
	kind callKind
}

type callKind uint8

const (
	atStep    callKind = iota // a tick, the end, or a value without event time: the step's time
	atValue                   // a value's own time
	atHeld                    // that of a value that has waited
	atTimer                   // a timer's time
	atUnknown                 // a value whose time is not known; at is the last watermark
	atClock                   // a value by processing time, and the clock has not been read yet
)

func newProcessing(x *instance, own *part) *processing {
	p := &processing{x: x, node: own.node, part: own, now: minTime, mark: minTime, call: callTime{at: minTime}}
	p.inTime = p.node.clocked || p.node.hasEventTime()
	own.advance, own.end, own.settle, own.edge = p.advance, p.end, p.settle, &p.edge
	return p
}

// errOpenedLate occurs when a method opens timers or expiring state. Time would not pass for them, and no restore would find them.
var errOpenedLate = errors.New("the step is running already: open it in the processor's method Open(*stream.Context) error")

// open is called when the processor has opened its timers and its state.
func (p *processing) open(ctx state.Opener) (err error) {
	p.opened = true
	p.active = len(p.timers)+len(p.lifetimes)+len(p.expiries) > 0
	if !p.active || p.x.rules.ProcessGoesByWatermarks() {
		return nil
	}
	own := ctx.State().Within("process")
	if p.kept, err = state.Open[string, int64](own, "time"); err != nil || p.node.clocked {
		return err
	}
	bounds := trustOf(p.node)
	p.late, p.far = bounds.bound(), bounds.slack+bounds.ahead
	p.unknown = slices.ContainsFunc(p.lanes, func(l lane) bool { return l.timed && l.when == nil })
	if len(p.lifetimes) == 0 {
		return nil
	}
	return p.openHolds(own)
}

// load reads the state. It is called at the first call, for a task is restored after it is prepared.
func (p *processing) load() {
	p.loaded = true
	if p.kept != nil {
		if now, ok := p.kept.Get("now"); ok {
			p.now = now
		}
		for _, l := range p.lifetimes {
			if now := l.load(); now != minTime {
				p.now, p.mark = now, now
				p.save()
			}
		}
		p.mark = p.now
		if mark, ok := p.kept.Get("mark"); ok {
			p.mark = mark
		}
		p.reach, _ = p.kept.Get("reach")
		_, p.ended = p.kept.Get("ended")
	}
	for _, t := range p.timers {
		t.index()
	}
}

// begin begins a call at the step's time.
func (p *processing) begin() {
	if !p.loaded {
		p.load()
	}
	p.call = callTime{p.now, atStep}
}

// take gives a value to the processor, or has it wait.
func (p *processing) take(l *lane, v unsafe.Pointer) error {
	p.begin()
	switch {
	case p.kept == nil:
	case p.node.clocked:
		p.call.kind = atClock
	case l.timed && (len(p.lifetimes) > 0 || p.node.closeIdle):
		p.call = callTime{p.mark, atUnknown}
		if l.when == nil {
			break
		}
		at, ok := unixNano(l.when(v))
		if !ok {
			break
		}
		if p.waits && at >= p.mark && !p.ended {
			l.hold.put(p.origin.channel, at, v)
			return nil
		}
		p.call = callTime{at, atValue}
	}
	err := l.call(v)
	if p.ended && err == nil {
		p.fireLeft()
	}
	return err
}

// besides makes a call that has no value: a tick, or the end.
func (p *processing) besides(call func() error) {
	if p.x.err != nil {
		return
	}
	p.begin()
	if err := call(); err != nil {
		p.x.setErr(p.x.named(p.part, err))
	}
}

// callAt returns the time of the running call. The clock is read only if that is needed, since each reading is logged.
func (p *processing) callAt() int64 {
	if p.call.kind == atClock {
		p.call = callTime{max(p.now, p.x.task.Now().UnixNano()), atValue}
	}
	return p.call.at
}

// horizon returns the time up to which keys have expired for the running call.
func (p *processing) horizon() int64 {
	if p.call.kind == atTimer {
		return p.call.at - 1
	}
	return p.callAt()
}

// eventTime implements Context.EventTime.
func (p *processing) eventTime() eventtime.Moment {
	switch kind := p.call.kind; {
	case kind == atTimer || kind == atHeld && p.call.at > p.now:
		return eventtime.Moment(p.call.at)
	case p.node.clocked && (kind == atClock || p.call.at != minTime):
		return eventtime.Moment(p.callAt())
	case p.node.clocked:
		return eventtime.Moment(p.x.task.Now().UnixNano())
	case p.kept == nil:
		return p.taskTime()
	case p.ended:
		return eventtime.End
	case p.now == minTime:
		return eventtime.None
	}
	return eventtime.Moment(p.now)
}

// taskTime returns the event time of a step that does not store its own.
func (p *processing) taskTime() eventtime.Moment {
	task, ok := p.x.task.(interface{ EventTime() eventtime.Moment })
	if !ok || !p.inTime {
		return eventtime.None
	}
	now := task.EventTime()
	if now.Known() {
		now -= eventtime.Moment(p.x.op.nodes[0].lateness)
	}
	return now
}

// save stores the step's time, if it has one.
func (p *processing) save() {
	if p.now == minTime {
		return
	}
	p.kept.Put("now", p.now)
	if p.mark != p.now {
		p.kept.Put("mark", p.mark)
	} else if p.kept.Len() > 1 {
		p.kept.Delete("mark")
	}
}

// advance takes a watermark, or the time of a tick.
func (p *processing) advance(to int64) {
	if !p.active {
		return
	}
	p.begin()
	switch {
	case p.kept == nil:
		p.advanceByName(to)
	case p.ended:
	case to == endOfTime:
		p.conclude()
	case p.closing:
		p.run(to)
		p.now = max(p.now, to)
		p.save()
	default:
		p.pass(to)
	}
	p.closing = false
	p.begin()
}

// pass takes a watermark.
func (p *processing) pass(mark int64) {
	p.stamp(mark)
	p.run(mark)
	p.expire(mark)
	p.now, p.mark = max(p.now, mark), mark
	p.save()
}

// advanceByName is advance under the rules of formats 1 and 2.
func (p *processing) advanceByName(to int64) {
	p.once = to == endOfTime
	for _, t := range p.timers {
		for at, ok := t.next(); ok && at <= to && p.x.err == nil; at, ok = t.next() {
			p.fire(t, at)
		}
	}
	p.once = false
	for _, e := range p.expiries {
		e.advance(to)
	}
}

// run fires the timers up to a time, and releases the values before it. Values of that very time wait, since others of
// the same time may still come.
func (p *processing) run(to int64) {
	for p.x.err == nil {
		t, due := p.nextTimer()
		l, at := p.nextHeld()
		switch {
		case t != nil && due <= min(to, at):
			p.fire(t, due)
		case l != nil && at < to:
			p.release(l)
		default:
			return
		}
	}
}

// nextTimer returns the timers that have the earliest one, and its time; nil if none is set.
func (p *processing) nextTimer() (first *timerSet, due int64) {
	for _, t := range p.timers {
		if at, ok := t.next(); ok && (first == nil || at < due) {
			first, due = t, at
		}
	}
	return first, due
}

// fire fires the first timer of a name, unless it has been deleted or set anew. Such an entry must have no effect, since
// a restored task does not have it.
func (p *processing) fire(t *timerSet, at int64) {
	key, ok := t.pop()
	if !ok {
		return
	}
	if p.kept != nil && !p.once {
		p.expire(at - 1)
		p.now = max(p.now, at)
	}
	p.call = callTime{at, atTimer}
	if err := t.ring(key, at); err != nil {
		p.x.setErr(p.x.named(p.part, err))
	}
}

// stamp gives a time to the keys that were written at an unknown one, when the next watermark has come.
func (p *processing) stamp(mark int64) {
	for _, l := range p.lifetimes {
		switch {
		case l.unstamped.Len() == 0:
		case p.unknown:
			l.stamp(p.x.latest(mark, p.late))
		default:
			l.stamp(mark)
		}
	}
}

// expire frees the keys that have expired. CloseIdle frees none: a value that comes after the idle time may need them.
func (p *processing) expire(until int64) {
	if p.closing {
		return
	}
	for _, l := range p.lifetimes {
		l.expire(until)
	}
}

// conclude ends event time. It first goes to the newest watermark, as if that input had been the last to end. The values
// that wait move it further, up to one that may have a wrong clock. Then all others are released, and all timers fire once.
func (p *processing) conclude() {
	if newest := p.x.newest(); newest > p.mark {
		p.pass(newest)
	}
	for l, at := p.nextHeld(); l != nil && !p.ahead(at) && p.x.err == nil; l, at = p.nextHeld() {
		p.stamp(at)
		p.run(at + 1)
	}
	p.once = true
	p.run(endOfTime)
	p.ended = true
	p.kept.Put("ended", 1)
	p.save()
}

// fireLeft fires the timers that a call has set after the end of event time. Their errors are not those of its value.
func (p *processing) fireLeft() {
	if !p.ended || p.x.err != nil {
		return
	}
	p.once = true
	p.run(endOfTime)
	if p.x.err != nil && !bolt.IsOutage(p.x.err) {
		p.x.err = bolt.Permanent(p.x.err)
	}
}

// ahead reports whether a time is so far ahead of the step's that it may come from a wrong clock.
func (p *processing) ahead(at int64) bool { return p.now != minTime && at-p.far > p.now }

// doubts reports whether the time of a value may come from a wrong clock. Where channels interleave, one may rightly be
// any distance ahead.
func (p *processing) doubts(at int64) bool { return p.alone && (p.now == minTime || p.ahead(at)) }
