package stream

import (
	"time"

	"github.com/askback/askback/state"
)

func (g *grouped) setExpire(d time.Duration) {
	if problem := expires(g.port(nil), g.port(nil).clocked(), d); problem != "" {
		declared(g.t, "ExpireAfter").reject("", "ExpireAfter(%v): %s", d, problem)
	}
	g.expire = d
}

// expires returns why the state of a step cannot expire after a time; "" if it can.
func expires(p port, clocked bool, after time.Duration) string {
	if after < time.Millisecond || after > maxWindow {
		return "take 1ms to " + maxWindow.String()
	}
	if from := untimed(p); from != "" && !clocked {
		return "keys expire by event time, which does not reach the step: call AssignTime between it and step " + from + ", or ByProcessingTime on the stream to go by the time of the machine"
	}
	return ""
}

// An expiry forgets the keys of a state that have not been written for a time. When each was written is in the task's keyed state, too.
type expiry struct {
	clock
	after   int64
	written *state.Map[string, int64] // event time at the last write of a key
	due     calendar                  // the keys, at a time when they may expire or earlier
	ready   bool                      // those of a restored task are in the calendar
	forget  func(key string)
}

// openExpiry opens the expiry of a state by the state's name.
func openExpiry(ctx state.Opener, name string, after time.Duration, forget func(key string)) (*expiry, error) {
	e := &expiry{clock: clock{now: minTime}, after: int64(after), forget: forget}
	own := ctx.State().Within(name)
	if err := e.clock.open(own); err != nil {
		return nil, err
	}
	written, err := state.Open[string, int64](own, "written")
	e.written = written
	return e, err
}

// write takes note that a key is written.
func (e *expiry) write(key []byte) {
	e.find()
	number := e.written.NextNumber()
	at := e.written.At(key)
	if *at = e.now; e.written.NextNumber() != number {
		e.due.add(due{e.now + e.after, number})
	}
}

// remove takes note that a key is deleted.
func (e *expiry) remove(key string) {
	e.find()
	e.written.Delete(key)
	if len(e.due) > 2*e.written.Len()+64 { // most are of keys that were deleted
		e.ready, e.due = false, e.due[:0]
	}
}

// find puts the keys into the calendar, in a restored task or after many have been deleted.
func (e *expiry) find() {
	if e.ready {
		return
	}
	e.ready = true
	e.clock.read()
	for number, _, at := e.written.From(0); at != nil; number, _, at = e.written.From(number + 1) {
		e.due.add(due{*at + e.after, number})
	}
}

// advance forgets the keys that are due. None is when the input ends: what is there then is the result.
func (e *expiry) advance(now int64) {
	e.find()
	if now <= e.now || now == endOfTime {
		return
	}
	e.clock.set(now)
	for len(e.due) > 0 && e.due[0].at <= now {
		d := e.due[0]
		number, key, at := e.written.From(d.number)
		switch {
		case at == nil || number != d.number: // it was deleted
			e.due.remove()
		case *at == minTime: // it was written before there was event time, which begins now
			e.written.Put(key, now)
			e.due.replace(due{now + e.after, number})
		case *at+e.after > d.at: // written since: keys expire in the order of their last writes, also after a restore
			e.due.replace(due{*at + e.after, number})
		default:
			e.due.remove()
			e.forget(key)
			e.written.Delete(key)
		}
	}
}
