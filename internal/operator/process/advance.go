package process

import (
	"github.com/askback/askback/internal/operator/expiry"
	"github.com/askback/askback/internal/operator/timeline"
)

// advance takes a watermark, or the time of a tick.
func (p *Task) advance(to int64) {
	if !p.active {
		return
	}
	if p.begin(); p.ended && !p.closing && to > p.Mark {
		p.revive(to != timeline.End)
	}
	switch {
	case p.kept == nil:
		p.advanceByName(to)
	case p.ended:
	case to == timeline.End:
		p.conclude()
	case p.closing:
		p.run(to)
		p.Now = max(p.Now, to)
		p.save()
	default:
		p.pass(to)
	}
	p.closing = false
	p.begin()
}

// pass takes a watermark.
func (p *Task) pass(mark int64) {
	p.stamp(mark)
	p.run(mark)
	p.expire(mark - p.lag())
	p.Now, p.Mark = max(p.Now, mark), mark
	p.save()
}

// advanceByName is advance under the rules of formats 1 and 2.
func (p *Task) advanceByName(to int64) {
	p.once = to == timeline.End
	for _, t := range p.timers {
		for d, ok := t.due.First(); ok && d.At <= to && !p.x.Failed(); d, ok = t.due.First() {
			p.fire(t, d.At)
		}
	}
	p.once = false
	for _, e := range p.expiries {
		e.Advance(to)
	}
}

// lag returns how far event time must be past a timer for it to fire. Keys are freed that much later too, since a timer
// sees those that expire at its time.
func (p *Task) lag() int64 {
	if p.timersLast {
		return 1
	}
	return 0
}

// run fires the timers and releases the values before a time. Those of that very time wait, since other values of the
// same time may still come.
func (p *Task) run(to int64) {
	for !p.x.Failed() {
		t, due := p.nextTimer()
		l, at := p.nextHeld()
		switch {
		case t != nil && due+p.lag() <= min(to, at):
			p.fire(t, due)
		case l != nil && at < to:
			p.release(l)
		default:
			return
		}
	}
}

// nextTimer returns the timers that have the earliest one, and its time; nil if none is set.
func (p *Task) nextTimer() (first *Timers, due int64) {
	for _, t := range p.timers {
		if d, ok := t.due.First(); ok && (first == nil || d.At < due) {
			first, due = t, d.At
		}
	}
	return first, due
}

// fire fires the first timer of a name, unless it has been deleted or set anew. Such an entry must have no effect, since
// a restored task may not have it.
func (p *Task) fire(t *Timers, at int64) {
	first, _ := t.due.First()
	t.due.Delete(first)
	key, set := t.Times.ByNumber(first.Number)
	if set == nil {
		return
	}
	if p.kept != nil && !p.once {
		p.expire(at - 1)
		p.Now = max(p.Now, at)
	}
	p.Call = expiry.Call{At: at, Kind: expiry.AtTimer}
	if err := t.ring(first.Number, key, at); err != nil {
		p.x.Fail(p.x.Named(err))
	}
}

// stamp gives a time to the keys that were written at an unknown one, when the next watermark has come.
func (p *Task) stamp(mark int64) {
	for _, l := range p.lifetimes {
		switch {
		case !l.Unstamped():
		case p.unknown:
			l.Stamp(p.x.Latest(mark, p.Trust.Bound()))
		default:
			l.Stamp(mark)
		}
	}
}

// expire frees the keys that have expired. CloseIdle frees none: a value that comes after the idle time may need them.
func (p *Task) expire(until int64) {
	if p.closing {
		return
	}
	for _, l := range p.lifetimes {
		l.Expire(until)
	}
}

// conclude ends event time. It first goes to the newest watermark, as if that input had been the last to end. The values
// that wait move it further, up to one that may have a wrong clock. Then all others are released, and all timers fire once.
func (p *Task) conclude() {
	if newest := p.x.Newest(); newest > p.Mark {
		p.pass(newest)
	}
	for l, at := p.nextHeld(); l != nil && !p.Ahead(at) && !p.x.Failed(); l, at = p.nextHeld() {
		p.stamp(at)
		p.run(at + 1)
	}
	p.once = true
	p.run(timeline.End)
	p.ended = true
	p.kept.Put("ended", 1)
	p.save()
}

// endedEarlier is the value of "ended" if event time has ended in an earlier plan, and this one has
// yet to show whether it has live input. Without any, the last timers must not fire again.
const endedEarlier = 2

// revive decides that.
func (p *Task) revive(live bool) {
	if how, _ := p.kept.Get("ended"); how != endedEarlier {
		return
	}
	if !live {
		p.kept.Put("ended", 1)
		return
	}
	p.kept.Delete("ended")
	p.ended, p.once = false, false
	for _, t := range p.timers {
		t.due.Clear()
		t.schedule()
	}
}

// FireLeft fires the timers that a call has set after the end of event time. Their errors are not those of its value.
func (p *Task) FireLeft() {
	if !p.ended || p.x.Failed() {
		return
	}
	p.once = true
	p.run(timeline.End)
	p.x.Escalate()
}

// noteTimer takes note of how far ahead the running call sets a timer, for end.
func (p *Task) noteTimer(at int64) {
	from := max(p.Call.At, p.Now)
	if from == timeline.Min || at-p.reach <= from || p.Call.Kind == expiry.AtUnknown && p.Ahead(at) {
		return
	}
	if p.reach = at - from; p.reach < 0 { // more than 292 years
		p.reach = timeline.Max
	}
	p.kept.Put("reach", p.reach)
}

// end implements operator.Part.End.
func (p *Task) end(limit int64) int64 {
	end := timeline.Min
	if p.kept == nil || limit <= timeline.Min {
		return end
	}
	p.begin()
	limit = max(limit, p.Now) // an earlier CloseIdle has believed that time
	for _, l := range p.holding {
		if last := l.hold.Last(limit); last != timeline.Min {
			end = max(end, last+1)
		}
	}
	for _, t := range p.timers {
		for _, at := range t.Times.All() {
			if at-p.reach <= limit {
				end = max(end, at+p.lag())
			}
		}
	}
	for _, l := range p.lifetimes {
		end = max(end, l.Last(limit))
	}
	return end
}

// settle implements operator.Part.Settle. The call of advance that follows is that of CloseIdle.
func (p *Task) settle(end int64) {
	if p.closing = true; p.Mark != timeline.Min {
		p.stamp(p.Mark)
	}
	for l, at := p.nextHeld(); l != nil && at < end && !p.x.Failed(); l, at = p.nextHeld() {
		p.run(at + 1)
	}
	p.save()
}
