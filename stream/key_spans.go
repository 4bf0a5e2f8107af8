package stream

import "github.com/askback/askback/state"

// KeySpans tell which keys have had no value for a time. Keys end in the order of their last values, and then in the
// order in which they began, also in a restored task.
type keySpans struct {
	after int64
	spans *state.Map[string, keySpan]
	due   calendar // the keys, at the time when they end or earlier
}

// A keySpan holds the times of the first and the last value of a key. Invariant: Last never goes back.
type keySpan struct {
	First, Last int64
	Fresh       bool // a value of unknown time has come since the last watermark
}

func (l *keySpans) open(ctx state.Opener) (err error) {
	l.spans, err = state.Open[string, keySpan](ctx, "spans")
	return err
}

// find puts the keys of a restored task into the calendar.
func (l *keySpans) find() {
	for number, _, s := l.spans.From(0); s != nil; number, _, s = l.spans.From(number + 1) {
		l.due.add(due{s.Last + l.after, number})
	}
}

// begin adds a key that is not there.
func (l *keySpans) begin(key []byte, s keySpan) {
	l.due.add(due{s.Last + l.after, l.spans.NextNumber()})
	*l.spans.At(key) = s
}

// ended removes and returns the next key whose time is over.
func (l *keySpans) ended(now int64) (key string, ok bool) {
	for len(l.due) > 0 && l.due[0].at <= now {
		d := l.due[0]
		switch number, key, s := l.spans.From(d.number); {
		case s == nil || number != d.number: // it was deleted
			l.due.remove()
		case s.Last+l.after > d.at:
			l.due.replace(due{s.Last + l.after, number})
		default:
			l.due.remove()
			l.spans.Delete(key)
			return key, true
		}
	}
	return "", false
}
