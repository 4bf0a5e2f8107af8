package expiry

import (
	"time"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/timeline"
	"github.com/askback/askback/state"
)

// A Former forgets the keys of a state that have not been written for a time, by the watermark
// before each write, as formats 1 and 2 did.
type Former struct {
	operator.Clock
	after   int64
	written *state.Map[string, int64] // event time at the last write of a key
	due     *timeline.Queue           // the keys, at a time when they may expire or earlier
	ready   bool                      // those of a restored task are in the queue
	forget  func(key string)
}

// OpenFormer opens the expiry of a state by the state's name.
func OpenFormer(ctx state.Opener, name string, after time.Duration, forget func(key string)) (*Former, error) {
	e := &Former{Clock: operator.Clock{Now: timeline.Min}, after: int64(after), forget: forget}
	own := ctx.State().Within(name)
	if err := e.Clock.Open(own); err != nil {
		return nil, err
	}
	written, err := state.Open[string, int64](own, "written")
	e.written, e.due = written, new(timeline.Index).Queue(name) // these formats store no index
	timeline.Follow(e.due, written)
	return e, err
}

// Write takes note that a key is written.
func (e *Former) Write(key []byte) {
	e.find()
	number := e.written.NextNumber()
	at := e.written.At(key)
	if *at = e.Now; e.written.NextNumber() != number {
		e.due.Add(e.Now+e.after, number)
	}
}

// Remove takes note that a key is deleted.
func (e *Former) Remove(key string) {
	e.find()
	e.written.Delete(key)
}

// find puts the keys into the queue, in a restored task.
func (e *Former) find() {
	if e.ready {
		return
	}
	e.ready = true
	e.Clock.Read()
	e.due.Load()
	for number, _, at := e.written.From(0); at != nil; number, _, at = e.written.From(number + 1) {
		e.due.Add(*at+e.after, number)
	}
}

// Advance forgets the keys that are due. None is when the input ends: what is there then is the result.
func (e *Former) Advance(now int64) {
	e.find()
	if now <= e.Now || now == timeline.End {
		return
	}
	e.Clock.Set(now)
	for d, ok := e.due.First(); ok && d.At <= now; d, ok = e.due.First() {
		switch key, at := e.written.ByNumber(d.Number); {
		case at == nil: // it was deleted
			e.due.Delete(d)
		case *at == timeline.Min: // it was written before there was event time, which begins now
			e.written.Put(key, now)
			e.due.Postpone(d, now+e.after)
		case *at+e.after > d.At: // written since: keys expire in the order of their last writes, also after a restore
			e.due.Postpone(d, *at+e.after)
		default:
			e.due.Delete(d)
			e.forget(key)
			e.written.Delete(key)
		}
	}
}
