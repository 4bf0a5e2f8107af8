package stream

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/askback/askback/state"
)

// OpenExpiringState is OpenState for keys that expire when they have not been written for that long, in event time and
// at least a millisecond. At and Put write; Get and All do not. At least one input of the step must have event time.
//
// Each call has a time: that of its value or timer, and the step's event time for a tick, the end and an input without
// event time. A key lives from the latest time at which it was written. A call does not see a key that has expired by
// its own time, wherever the watermark is, and At begins such a key anew. A timer still sees a key that expires at its
// very time. OnEnd sees the keys that were left when event time stopped.
//
// If values with event time come from several sources or tasks, they wait until the watermark has passed them. The step
// then takes them in the order of their times, so its results do not depend on which source is read first. Late values
// do not wait. No value waits in a step with Retry, Drop or DeadLetters, or with an input whose values cannot be stored
// or have an unknown time. Nor does one in a step without CloseIdle, if its sources may all be idle while a later step
// goes on, by CloseIdle or with another source: the value would be late there.
//
// The time of a value is unknown behind a step that changes its type, and behind a Process; declare it with TimeBy. Without
// that a write gets its time when event time moves next: the newest watermark of the step's inputs, plus the bound of
// AssignTime. So keys live longer than asked.
//
// CloseIdle moves the step's event time to the last expiry. A value that comes afterwards still goes by its own time, so
// it sees the keys that it would have seen without the idle time, unless a call at the step's time has begun them anew.
//
// Where the step goes by processing time (ByProcessingTime), the time of a value is that at which the step takes it.
func OpenExpiringState[K, V any](c *Context, name string, after time.Duration) (*State[K, V], error) {
	s, err := OpenState[K, V](c, name)
	if err != nil {
		return nil, err
	}
	if err := s.keys.expire(c, name, after, func(key string) { s.values.Delete(key) }); err != nil {
		return nil, c.refuse("expiring state", name, err)
	}
	return s, nil
}

// expire has the keys of a state expire.
func (s *stateKeys) expire(c *Context, name string, after time.Duration, forget func(key string)) (err error) {
	p := c.run
	switch {
	case after < time.Millisecond || after > maxWindow:
		return fmt.Errorf("keys expire after %v: take 1ms to %v", after, maxWindow)
	case !p.inTime:
		return c.untimed("keys expire")
	case p.opened:
		return errOpenedLate
	case c.x.rules.ProcessGoesByWatermarks():
		s.expiry, err = openExpiry(c, name, after, forget)
		p.expiries = append(p.expiries, s.expiry)
		return err
	}
	l := &lifetimes{p: p, after: int64(after), forget: forget}
	own := c.State().Within(name)
	var errs [4]error
	l.written, errs[0] = state.Open[string, int64](own, "written")
	l.unstamped, errs[1] = state.Open[string, bool](own, "unstamped")
	l.fallback, errs[2] = state.Open[string, int64](own, "fallback")
	l.clock, errs[3] = state.Open[string, int64](own, "clock")
	s.lifetimes, p.lifetimes = l, append(p.lifetimes, l)
	return errors.Join(errs[:]...)
}

// lifetimes are those of the keys of one expiring state. A key is hidden from a call for which it has expired, and is
// removed when the step's time gets there. So a value from a wrong clock removes no key but its own.
type lifetimes struct {
	p       *processing
	after   int64
	forget  func(key string)
	written *state.Map[string, int64] // the latest time at which each key was written
	due     calendar                  // the keys, by the numbers of written, at the time when they expire or earlier
	ranks   *ranks                    // the times in written; nil until Len needs them

	// The keys that were written at an unknown time since the last watermark. They do not expire before the next one.
	unstamped *state.Map[string, bool]

	// For a key that was written far ahead of the step's time, the time that counts if that clock was wrong. Without it
	// one value of the year 2106 would keep its key alive for good.
	fallback *state.Map[string, int64]

	clock *state.Map[string, int64] // of formats 1 and 2; see upgrade
}

// write takes note that the running call writes a key. A key that has expired for the call is forgotten first.
func (l *lifetimes) write(key []byte) {
	p := l.p
	at := p.callAt()
	stored, had := l.written.Peek(key)
	was := minTime
	if had {
		was = l.counted(key, stored)
		if l.lapsed(key, was) {
			l.forget(viewOf(key))
		}
		if was < stored { // its entry in the calendar is too late
			l.remove(key)
			had = false
		}
	}
	next := max(was, at)
	switch {
	case p.call.kind == atUnknown || at == minTime:
		*l.unstamped.At(key) = true
	case p.call.kind == atValue && p.doubts(at):
		if _, ok := l.fallback.Peek(key); !ok || !p.doubts(was) {
			*l.fallback.At(key) = max(was, p.now)
		}
	}
	if had {
		l.move(key, stored, next)
		return
	}
	l.due.add(due{next + l.after, l.written.NextNumber()})
	*l.written.At(key) = next
	l.ranks.add(next)
}

// move gives a key a later time, or the same. Its entry in the calendar is moved when it is due.
func (l *lifetimes) move(key []byte, from, to int64) {
	if to > from {
		*l.written.At(key) = to
		l.ranks.remove(from)
		l.ranks.add(to)
	}
}

// counted returns the time from which a key lives for the running call. That is the stored one, unless the call's value
// is on time and shows that the key was written by a wrong clock.
func (l *lifetimes) counted(key []byte, stored int64) int64 {
	p := l.p
	if l.fallback.Len() > 0 && p.call.kind == atValue && p.call.at >= p.mark && p.ahead(stored) && stored-p.far > p.call.at {
		if at, ok := l.fallback.Peek(key); ok {
			return at
		}
	}
	return stored
}

// lapsed reports whether a key that lives from a time has expired for the running call.
func (l *lifetimes) lapsed(key []byte, from int64) bool {
	if from+l.after > l.p.horizon() {
		return false
	}
	_, unstamped := l.unstamped.Peek(key)
	return !unstamped
}

// hidden reports whether a key is there, and has expired for the running call.
func (l *lifetimes) hidden(key []byte) bool {
	stored, ok := l.written.Peek(key)
	return ok && l.lapsed(key, l.counted(key, stored))
}

// countHidden returns how many keys are hidden.
func (l *lifetimes) countHidden() (n int) {
	horizon := l.p.horizon()
	if len(l.due) > 0 && l.due[0].at <= horizon {
		if l.ranks == nil {
			l.ranks = new(ranks)
			for _, at := range l.written.All() {
				l.ranks.add(at)
			}
		}
		n = l.ranks.upTo(horizon - l.after)
		if horizon > l.p.mark { // else none of these was counted: their times are not before the watermark
			for key := range l.unstamped.All() {
				if at, _ := l.written.Get(key); at+l.after <= horizon {
					n--
				}
			}
		}
	}
	for key := range l.fallback.All() {
		if at, _ := l.written.Get(key); at+l.after > horizon && l.hidden([]byte(key)) {
			n++
		}
	}
	return n
}

// remove takes note that a key is deleted.
func (l *lifetimes) remove(key []byte) {
	if at, ok := l.written.Peek(key); ok {
		l.drop(viewOf(key), at)
	}
	if len(l.due) > 2*l.written.Len()+64 { // most are of keys that were deleted
		l.schedule()
	}
}

func (l *lifetimes) drop(key string, at int64) {
	if l.unstamped.Len() > 0 {
		l.unstamped.Delete(key)
	}
	if l.fallback.Len() > 0 {
		l.fallback.Delete(key)
	}
	l.written.Delete(key)
	l.ranks.remove(at)
}

// stamp gives a time to the keys that were written at an unknown one.
func (l *lifetimes) stamp(at int64) {
	var buf []byte
	for key := range l.unstamped.All() {
		buf = append(buf[:0], key...)
		was, _ := l.written.Peek(buf)
		l.move(buf, was, at)
		l.unstamped.Delete(key)
	}
}

// expire removes the keys that have expired by a time. All keys have been stamped.
func (l *lifetimes) expire(until int64) {
	for len(l.due) > 0 && l.due[0].at <= until {
		number := l.due[0].number
		switch key, at := l.written.ByNumber(number); {
		case at == nil: // it was deleted
			l.due.remove()
		case *at+l.after > until: // it was written since
			l.due.replace(due{*at + l.after, number})
		default:
			l.due.remove()
			l.forget(key)
			l.drop(key, *at)
		}
	}
}

// last returns when the last key expires that was written up to a time; minTime if there is none.
func (l *lifetimes) last(limit int64) int64 {
	last := minTime
	for _, at := range l.written.All() {
		if at <= limit && at != minTime {
			last = max(last, at+l.after)
		}
	}
	return last
}

// schedule makes the calendar anew.
func (l *lifetimes) schedule() {
	l.due = l.due[:0]
	for number, _, at := l.written.From(0); at != nil; number, _, at = l.written.From(number + 1) {
		l.due.add(due{*at + l.after, number})
	}
}

// load reads the state of a restored task, and returns the event time that a snapshot of format 1 or 2 holds; else minTime.
func (l *lifetimes) load() (now int64) {
	now, old := l.clock.Get("now")
	if old {
		l.upgrade(now)
		l.clock.Delete("now")
	} else {
		now = minTime
	}
	for key, at := range l.written.All() {
		if at == minTime {
			l.unstamped.Put(key, true)
		}
	}
	l.ranks = nil
	l.schedule()
	return now
}

// upgrade corrects the times of formats 1 and 2, which are those of the watermark or tick before each write. The value
// came before the next tick. Or it was at most the bound of AssignTime ahead of the next watermark, and that one was not
// after the next later time that the state holds.
func (l *lifetimes) upgrade(now int64) {
	marks := []int64{now}
	for _, at := range l.written.All() {
		marks = append(marks, at)
	}
	slices.Sort(marks)
	marks = slices.Compact(marks)
	for key, at := range l.written.All() {
		if l.p.node.clocked {
			l.written.Put(key, at+int64(l.p.node.tick))
			continue
		}
		i, _ := slices.BinarySearch(marks, at)
		l.written.Put(key, marks[min(i+1, len(marks)-1)]+l.p.late)
	}
}
