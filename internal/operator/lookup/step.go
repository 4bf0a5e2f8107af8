package lookup

import (
	"context"
	"slices"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/tuple"
)

// Step makes the step of a Lookup, which is the only one of its operator. Key is that of the cache, or
// nil. Since no step is fused behind it, a result is only encoded: no step can change an answer that
// the cache holds. Question returns the call for a value, which shares no view with the value.
func Step(x operator.Host, calls *Calls, typ *operator.Type, key *operator.Keying, question func(operator.Ref) func(context.Context) (any, error),
	emit func(v operator.Ref, answer any),
) *operator.Part {
	l := &step{calls: calls, typ: typ, zero: typ.Make()}
	keyOf := func(operator.Ref) []byte { return nil }
	if key != nil {
		keyOf = key.Keyer().Text
	}
	take := func(v operator.Ref) {
		if len(l.of) == 0 || l.begun != nil {
			defer typ.Set(v, l.zero) // the call or the ticket keeps the value: the next one is not decoded into its slices and maps
		}
		if t := l.begun; t != nil {
			text := keyOf(v)
			call := calls.Find(text)
			if t.holds = call != nil && len(t.Calls) == 0 && t.value != nil; t.holds {
				typ.Set(t.value, v)
			} else if call == nil {
				call = calls.Begin(text, question(v))
			}
			t.Calls = append(t.Calls, call)
			return
		}
		if len(l.of) == 0 {
			keyOf(v) // if that has panicked in Begin, it does so again, where the runtime knows the tuple
			l.of = []*Call{calls.Make(question(v))}
		}
		answer, err := l.of[0].Result()
		if l.of = l.of[1:]; err != nil {
			x.FailValue(err, typ, v)
		} else {
			emit(v, answer)
		}
	}
	return &operator.Part{Ports: []operator.Push{{At: take}}, Bolt: func(x *operator.Instance) bolt.Bolt {
		l.Instance = x
		return l
	}}
}

// A Ticket is what Begin has made of a tuple. A value that a call was given is decoded again for
// Execute, since the call may keep it. The ticket holds any other.
type Ticket struct {
	Calls []*Call // several if the step reads a stream twice

	value operator.Ref // nil if the step has no cache, or its type is large
	holds bool
}

// maxHeld is the size of the largest type that tickets hold. No window bounds what is decoded.
const maxHeld = 1 << 10

// Done reports whether all calls are done. A nil ticket has none.
func (t *Ticket) Done() bool {
	return t == nil || !slices.ContainsFunc(t.Calls, func(c *Call) bool { return !c.Done() })
}

// A step is a Lookup in one task.
type step struct {
	*operator.Instance
	calls *Calls
	typ   *operator.Type
	zero  operator.Ref

	begun    *Ticket   // while values come from Begin, and not from Execute
	answered *Ticket   // the last one
	of       []*Call   // those of its calls that Execute has yet to take
	spare    []*Ticket // as many as were begun at a time; see Ahead
}

var _ Operator = (*step)(nil)

// Calls implements Operator.
func (l *step) Calls() *Calls { return l.calls }

// Begin implements Operator.
func (l *step) Begin(t tuple.Tuple) (ticket *Ticket) {
	if n := len(l.spare) - 1; n >= 0 {
		ticket, l.spare = l.spare[n], l.spare[:n]
	} else if ticket = new(Ticket); l.calls.of.CacheSize > 0 && l.typ.Size() <= maxHeld {
		ticket.value = l.typ.Make()
	}
	l.begun = ticket
	defer func() {
		_ = recover() // of the user's decoder or key: Execute calls these again
		l.begun = nil
	}()
	_ = l.Push(t)
	return ticket
}

// Answer implements Operator.
func (l *step) Answer(t *Ticket) {
	if was := l.answered; was != nil {
		if clear(was.Calls); was.value != nil {
			l.typ.Set(was.value, l.zero)
		}
		was.Calls, was.holds, l.spare = was.Calls[:0], false, append(l.spare, was)
	}
	if l.answered, l.of = t, nil; t != nil {
		if l.of = t.Calls; t.holds {
			l.Decoded(t.value)
		}
	}
}

// Close implements io.Closer.
func (l *step) Close() error {
	l.calls.Close()
	return nil
}
