package expiry

import (
	"errors"

	"github.com/askback/askback/internal/operator/timeline"
)

// A Time is the time of a Process in one task, and that of its running call.
type Time struct {
	Now   int64 // the step's time, which never goes back; timeline.Min: there is none yet
	Mark  int64 // the last watermark; after CloseIdle it may be before Now
	Call  Call
	Far   int64        // how far a value can be ahead of the watermark before it, unless its clock is wrong or the source was silent
	Alone bool         // values with event time come in one order, by one channel
	Clock func() int64 // reads the machine's
}

// A Call is the time of the running call of a processor.
type Call struct {
	At   int64
	Kind Kind
}

// A Kind tells where the time of a call comes from.
type Kind uint8

const (
	AtStep    Kind = iota // a tick, the end, or a value without event time: the step's time
	AtValue               // a value's own time
	AtHeld                // that of a value that has waited
	AtTimer               // a timer's time
	AtUnknown             // a value whose time is not known; At is the last watermark
	AtClock               // a value by processing time, and the clock has not been read yet
)

// CallAt returns the time of the running call. The clock is read only if that is needed, since each reading is logged.
func (t *Time) CallAt() int64 {
	if t.Call.Kind == AtClock {
		t.Call = Call{max(t.Now, t.Clock()), AtValue}
	}
	return t.Call.At
}

// horizon returns the time up to which keys have expired for the running call.
func (t *Time) horizon() int64 {
	if t.Call.Kind == AtTimer {
		return t.Call.At - 1
	}
	return t.CallAt()
}

// Ahead reports whether a time is so far ahead of the step's that it may come from a wrong clock.
func (t *Time) Ahead(at int64) bool { return t.Now != timeline.Min && at-t.Far > t.Now }

// doubts reports whether the time of a value may come from a wrong clock. Where channels interleave, one may rightly be
// any distance ahead.
func (t *Time) doubts(at int64) bool { return t.Alone && (t.Now == timeline.Min || t.Ahead(at)) }

// ErrUnknownTimes refuses a step whose keys expire, if it does not know when its values happened.
var ErrUnknownTimes = errors.New("keys expire by the times of the values, which are not known after a Process or a " +
	"step that changes their type: declare them with TimeBy, or call ByProcessingTime on the stream")
