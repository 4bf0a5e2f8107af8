package expiry

import (
	"errors"
	"slices"
	"time"

	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/timeline"
	"github.com/askback/askback/state"
)

// Lifetimes are those of the keys of one expiring state. A key is hidden from a call for which it has expired, and is
// removed when the step's time gets there. So a value from a wrong clock removes no key but its own.
type Lifetimes struct {
	time    *Time
	after   int64
	forget  func(key string)
	written *state.Map[string, int64] // the latest time at which each key was written
	due     *timeline.Queue           // the keys, by the numbers of written, at their times there or earlier
	ranks   *timeline.Ranks           // the times in written; nil until Len needs them

	// The keys that were written at an unknown time since the last watermark. They do not expire before the next one.
	unstamped *state.Map[string, bool]

	// For a key that was written far ahead of the step's time, the time that counts if that clock was wrong. Without it
	// one value of the year 2106 would keep its key alive for good.
	fallback *state.Map[string, int64]

	clock *state.Map[string, int64] // of formats 1 and 2; see upgrade
}

// OpenLifetimes opens the lifetimes of a state by the state's name. Forget deletes a key there.
func OpenLifetimes(x operator.Host, ctx state.Opener, name string, after time.Duration, t *Time, forget func(key string)) (*Lifetimes, error) {
	l := &Lifetimes{time: t, after: int64(after), forget: forget, due: x.Index().Queue(name + ".written")}
	own := ctx.State().Within(name)
	var errs [4]error
	l.written, errs[0] = state.Open[string, int64](own, "written")
	l.unstamped, errs[1] = state.Open[string, bool](own, "unstamped")
	l.fallback, errs[2] = state.Open[string, int64](own, "fallback")
	l.clock, errs[3] = state.Open[string, int64](own, "clock")
	if err := errors.Join(errs[:]...); err != nil {
		return l, err
	}
	timeline.Follow(l.due, l.written)
	(*keyed.Map)(l.written).OnUndo(func(r keyed.Row, gone bool) {
		l.ranks = nil
		l.due.Undone(r, gone)
	})
	return l, nil
}

// Tables returns those of the lifetimes, with names that begin with that of their state.
func (l *Lifetimes) Tables(name string) []operator.Table {
	written := operator.Scheduled(name+".written", l.written, l.due, func(at *int64) int64 { return *at })
	return []operator.Table{written, operator.ByKey(name+".unstamped", l.unstamped), operator.ByKey(name+".fallback", l.fallback)}
}

// Len returns how many keys have a lifetime.
func (l *Lifetimes) Len() int { return l.written.Len() }

// Has reports whether a key has one.
func (l *Lifetimes) Has(key []byte) bool {
	_, ok := l.written.Peek(key)
	return ok
}

// Unstamped reports whether a key waits for Stamp.
func (l *Lifetimes) Unstamped() bool { return l.unstamped.Len() > 0 }

// Write takes note that the running call writes a key. A key that has expired for the call is forgotten first.
func (l *Lifetimes) Write(key []byte) {
	t := l.time
	at := t.CallAt()
	stored, had := l.written.Peek(key)
	was := timeline.Min
	if had {
		was = l.counted(key, stored)
		if l.lapsed(key, was) {
			l.forget(operator.View(key))
		}
		if was < stored { // its item in the queue is too late
			l.Remove(key)
			had = false
		}
	}
	next := max(was, at)
	switch {
	case t.Call.Kind == AtUnknown || at == timeline.Min:
		*l.unstamped.At(key) = true
	case t.Call.Kind == AtValue && t.doubts(at):
		if _, ok := l.fallback.Peek(key); !ok || !t.doubts(was) {
			*l.fallback.At(key) = max(was, t.Now)
		}
	}
	if had {
		l.move(key, stored, next)
		return
	}
	*l.written.At(key) = next
	l.due.Add(next, l.written.NextNumber()-1)
	l.ranks.Add(next)
}

// move gives a key a later time, or the same. Its item in the queue is moved when it is due.
func (l *Lifetimes) move(key []byte, from, to int64) {
	if to > from {
		*l.written.At(key) = to
		l.ranks.Remove(from)
		l.ranks.Add(to)
	}
}

// counted returns the time from which a key lives for the running call. That is the stored one, unless the call's value
// is on time and shows that the key was written by a wrong clock.
func (l *Lifetimes) counted(key []byte, stored int64) int64 {
	t := l.time
	if l.fallback.Len() > 0 && t.Call.Kind == AtValue && t.Call.At >= t.Mark && t.Ahead(stored) && stored-t.Far > t.Call.At {
		if at, ok := l.fallback.Peek(key); ok {
			return at
		}
	}
	return stored
}

// lapsed reports whether a key that lives from a time has expired for the running call.
func (l *Lifetimes) lapsed(key []byte, from int64) bool {
	if from+l.after > l.time.horizon() {
		return false
	}
	_, unstamped := l.unstamped.Peek(key)
	return !unstamped
}

// Hidden reports whether a key is there, and has expired for the running call.
func (l *Lifetimes) Hidden(key []byte) bool {
	stored, ok := l.written.Peek(key)
	return ok && l.lapsed(key, l.counted(key, stored))
}

// CountHidden returns how many keys are hidden.
func (l *Lifetimes) CountHidden() (n int) {
	horizon := l.time.horizon()
	if first, ok := l.due.First(); ok && first.At+l.after <= horizon {
		if l.ranks == nil {
			l.ranks = new(timeline.Ranks)
			for _, at := range l.written.All() {
				l.ranks.Add(at)
			}
		}
		n = l.ranks.UpTo(horizon - l.after)
		if horizon > l.time.Mark { // else none of these was counted: their times are not before the watermark
			for key := range l.unstamped.All() {
				if at, _ := l.written.Get(key); at+l.after <= horizon {
					n--
				}
			}
		}
	}
	for key := range l.fallback.All() {
		if at, _ := l.written.Get(key); at+l.after > horizon && l.Hidden([]byte(key)) {
			n++
		}
	}
	return n
}

// Remove takes note that a key is deleted.
func (l *Lifetimes) Remove(key []byte) {
	if at, ok := l.written.Peek(key); ok {
		l.drop(operator.View(key), at)
	}
}

func (l *Lifetimes) drop(key string, at int64) {
	if l.unstamped.Len() > 0 {
		l.unstamped.Delete(key)
	}
	if l.fallback.Len() > 0 {
		l.fallback.Delete(key)
	}
	l.written.Delete(key)
	l.ranks.Remove(at)
}

// Stamp gives a time to the keys that were written at an unknown one.
func (l *Lifetimes) Stamp(at int64) {
	var buf []byte
	for key := range l.unstamped.All() {
		buf = append(buf[:0], key...)
		was, _ := l.written.Peek(buf)
		l.move(buf, was, at)
		l.unstamped.Delete(key)
	}
}

// Expire removes the keys that have expired by a time. All keys have been stamped.
func (l *Lifetimes) Expire(until int64) {
	for d, ok := l.due.First(); ok && d.At+l.after <= until; d, ok = l.due.First() {
		switch key, at := l.written.ByNumber(d.Number); {
		case at == nil: // it was deleted
			l.due.Delete(d)
		case *at+l.after > until: // it was written since
			l.due.Postpone(d, *at)
		default:
			l.due.Delete(d)
			l.forget(key)
			l.drop(key, *at)
		}
	}
}

// Last returns when the last key expires that was written up to a time; timeline.Min if there is none.
func (l *Lifetimes) Last(limit int64) int64 {
	last := timeline.Min
	for _, at := range l.written.All() {
		if at <= limit && at != timeline.Min {
			last = max(last, at+l.after)
		}
	}
	return last
}

// Load reads the state of a restored task, and returns the event time that a snapshot of format 1 or 2 holds; else timeline.Min.
// Tick is the interval of a step that goes by processing time, else 0; late is the bound of AssignTime.
func (l *Lifetimes) Load(tick time.Duration, late int64) (now int64) {
	if l.due.Load() {
		return timeline.Min
	}
	now, old := l.clock.Get("now")
	if old {
		l.upgrade(now, int64(tick), late)
		l.clock.Delete("now")
	} else {
		now = timeline.Min
	}
	for number, key, at := l.written.From(0); at != nil; number, key, at = l.written.From(number + 1) {
		if *at == timeline.Min {
			l.unstamped.Put(key, true)
		}
		l.due.Add(*at, number)
	}
	return now
}

// upgrade corrects the times of formats 1 and 2, which are those of the watermark or tick before each write. The value
// came before the next tick. Or it was at most the bound of AssignTime ahead of the next watermark, and that one was not
// after the next later time that the state holds.
func (l *Lifetimes) upgrade(now, tick, late int64) {
	marks := []int64{now}
	for _, at := range l.written.All() {
		marks = append(marks, at)
	}
	slices.Sort(marks)
	marks = slices.Compact(marks)
	for key, at := range l.written.All() {
		if tick > 0 {
			l.written.Put(key, at+tick)
			continue
		}
		i, _ := slices.BinarySearch(marks, at)
		l.written.Put(key, marks[min(i+1, len(marks)-1)]+late)
	}
}
