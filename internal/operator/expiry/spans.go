// Package expiry tells which keys have expired. Spans serve ExpireAfter and Deduplicate, whose values
// are taken in the order of their times; on disk Periods relieve those of Deduplicate. Lifetimes serve the state of a Process, where each call
// has a Time of its own. Former is the expiry of both under the rules of formats 1 and 2.
package expiry

import (
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/timeline"
	"github.com/askback/askback/state"
)

// Spans tell which keys have had no value for a time. Keys end in the order of their last values, and then in the
// order in which they began, also in a restored task.
type Spans struct {
	After int64
	Keys  *state.Map[string, Span]
	Due   *timeline.Queue // the keys, at the time of their last values or earlier
}

// A Span holds the times of the first and the last value of a key. Invariant: Last never goes back.
type Span struct {
	First, Last int64
	Fresh       bool // a value of unknown time has come since the last watermark
}

// Open opens the state.
func (l *Spans) Open(x operator.Host, ctx state.Opener) (err error) {
	l.Due = x.Index().Queue("spans")
	l.Keys, err = state.Open[string, Span](ctx, "spans")
	return err
}

// Table returns that of the keys. Those that it imports are in the queue.
func (l *Spans) Table(name string) operator.Table {
	return operator.Scheduled(name, l.Keys, l.Due, func(s *Span) int64 { return s.Last })
}

// Find puts the keys of a restored task into the queue.
func (l *Spans) Find() {
	for number, _, s := l.Keys.From(0); s != nil; number, _, s = l.Keys.From(number + 1) {
		l.Due.Add(s.Last, number)
	}
}

// Begin adds a key that is not there.
func (l *Spans) Begin(key []byte, s Span) {
	l.Due.Add(s.Last, l.Keys.NextNumber())
	*l.Keys.At(key) = s
}

// Ended removes and returns the next key whose time is over.
func (l *Spans) Ended(now int64) (key string, ok bool) {
	for d, ok := l.Due.First(); ok && d.At+l.After <= now; d, ok = l.Due.First() {
		switch key, s := l.Keys.ByNumber(d.Number); {
		case s == nil: // it was deleted
			l.Due.Delete(d)
		case s.Last > d.At:
			l.Due.Postpone(d, s.Last)
		default:
			l.Due.Delete(d)
			l.Keys.Delete(key)
			return key, true
		}
	}
	return "", false
}
