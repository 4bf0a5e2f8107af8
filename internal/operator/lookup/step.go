package lookup

import (
	"context"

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
	l, zero := &step{calls: calls}, typ.Make()
	keyOf := func(operator.Ref) []byte { return nil }
	if key != nil {
		keyOf = key.Keyer().Text
	}
	take := func(v operator.Ref) {
		if len(l.of) == 0 || l.beginning {
			defer typ.Set(v, zero) // the call keeps the value: the next one is not decoded into its slices and maps
		}
		if l.beginning {
			l.of = append(l.of, calls.Begin(keyOf(v), question(v)))
			return
		}
		if len(l.of) == 0 {
			keyOf(v) // if that has panicked in Begin, it does so again, where the runtime knows the tuple
			l.of = append(l.of, calls.Make(question(v)))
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

// A step is a Lookup in one task. Each tuple is decoded twice: when its calls begin, and when it is executed.
type step struct {
	*operator.Instance
	calls     *Calls
	beginning bool    // values come from Begin, and not from Execute
	of        []*Call // of the tuple; it has several if the step reads a stream twice
}

var _ Operator = (*step)(nil)

// Calls implements Operator.
func (l *step) Calls() *Calls { return l.calls }

// Begin implements Operator.
func (l *step) Begin(t tuple.Tuple) (calls []*Call) {
	l.beginning, l.of = true, nil
	defer func() {
		_ = recover() // of the user's decoder or key: Execute calls these again
		calls, l.beginning, l.of = l.of, false, nil
	}()
	_ = l.Push(t)
	return nil
}

// Answer implements Operator.
func (l *step) Answer(calls []*Call) { l.of = calls }

// Close implements io.Closer.
func (l *step) Close() error {
	l.calls.Close()
	return nil
}
