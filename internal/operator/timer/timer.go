// Package timer keeps the timers of a Process. Those of one time fire in the order in which they were
// set, also in a restored task. Package process decides when.
package timer

import (
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/timeline"
	"github.com/askback/askback/state"
)

// A Set is the timers of one name in one task, at most one for each key.
type Set struct {
	Times *state.Map[string, int64] // by the texts of the keys
	due   *timeline.Queue           // by the numbers of Times; items of timers that were set anew or deleted are passed over
}

// Open opens the state.
func (t *Set) Open(x operator.Host, ctx state.Opener, name string) (err error) {
	if t.Times, err = state.Open[string, int64](ctx, name); err == nil {
		t.due = x.Index().Queue(name)
		timeline.Follow(t.due, t.Times)
	}
	return err
}

// Put sets the timer of a key, and reports whether that has changed it. It fires only after Schedule.
func (t *Set) Put(key []byte, at int64) bool {
	if was, ok := t.Times.Peek(key); ok {
		if was == at {
			return false
		}
		t.Times.Delete(operator.View(key))
	}
	*t.Times.At(key) = at
	return true
}

// Schedule has the timer fire that Put has just set.
func (t *Set) Schedule(at int64) { t.due.Add(at, t.Times.NextNumber()-1) }

// Table returns that of the timers. Those that it imports are scheduled.
func (t *Set) Table(name string) operator.Table {
	return operator.Scheduled(name, t.Times, t.due, func(at *int64) int64 { return *at })
}

// Find schedules the timers of a restored task, unless its index has them. If time has ended, none will fire.
func (t *Set) Find(ended bool) {
	switch whole := t.due.Load(); {
	case ended:
		t.due.Clear()
	case !whole:
		for number, _, at := t.Times.From(0); at != nil; number, _, at = t.Times.From(number + 1) {
			t.due.Add(*at, number)
		}
	}
}

// Next returns the time of the first item, and whether there is one.
func (t *Set) Next() (at int64, ok bool) {
	first, ok := t.due.First()
	return first.At, ok
}

// Pop removes the first item, and returns the key of its timer; false if that is gone.
func (t *Set) Pop() (text string, ok bool) {
	first, _ := t.due.First()
	t.due.Delete(first)
	text, at := t.Times.ByNumber(first.Number)
	return text, at != nil
}

// Last returns the time of the last timer that is at most reach after limit; timeline.Min if there is none.
func (t *Set) Last(limit, reach int64) int64 {
	last := timeline.Min
	for _, at := range t.Times.All() {
		if at-reach <= limit {
			last = max(last, at)
		}
	}
	return last
}
