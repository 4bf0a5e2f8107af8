package table

import (
	"time"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/relation"
	"github.com/askback/askback/internal/stored/meaning"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/stream"
)

// A Change adds a row to a table N times, or takes it away if N is negative.
type Change[T any] struct {
	Row  T
	N    int64
	At   time.Time // of its round, in UTC; it is the change's event time
	Last bool      // it is the last one of its round
}

// Changes returns the net changes of each round, first those that take rows away. The first round
// adds all rows. The changes up to one that is Last add up to the table after that round.
//
// The step has one task, and keeps the table. So when a deploy has changed a function, it emits
// how the new table differs from what it has emitted.
func Changes[T any](in Table[T], name string) stream.Stream[Change[T]] {
	s := step{Name: name, Output: operator.TypeOf[Change[T]]()}
	s.When = func(any) any { return func(c Change[T]) time.Time { return c.At } }
	return stream.Stream[Change[T]](in.output(&s, relation.Output{}, func(next func(operator.Ref)) relation.Receiver {
		c, detach := new(Change[T]), in.types.Row.Detach()
		flush := func(last bool) {
			if c.Last = last; c.N != 0 {
				next(operator.RefTo(c))
			}
			c.N = 0
		}
		return relation.Receiver{Begin: func() {}, Commit: func(int) { flush(true) }, Change: func(_ []byte, row operator.Ref, was, is, round int64) {
			flush(false)
			if *c = (Change[T]{Row: *operator.As[T](row), N: is - was, At: time.Unix(0, round).UTC()}); detach != nil {
				detach(operator.RefTo(&c.Row))
			}
		}}
	}))
}

// A Mirror is a sink that keeps a copy of a table outside, with one row for each key.
//
// One task gets all Writes, in their order. A snapshot may fall between any two of them, also
// within a round. A mirror that is to show whole transactions publishes only at a Commit.
type Mirror[T any] interface {
	stream.Sink[Write[T]]
	// NewKey returns the function of one task that appends the key of a row. It must be deterministic.
	NewKey() func(dst []byte, row T) ([]byte, error)
}

// A Write is what a Mirror is told. Within a round each key has at most one, in no useful order.
type Write[T any] struct {
	Op   Op
	Key  []byte // for a Delete as it was for the Insert, even if a deploy has changed the function
	Row  T      // of a Delete, the row that was there
	Rows int64  // of a Commit: how many the table has now
	// Serial is one more than that of the Write before, unless this is a Begin. So a mirror that stores
	// it with its copy can tell whether the Writes continue that copy.
	Serial int64
}

// An Op is a kind of Write.
type Op uint8

// The kinds of Write.
const (
	Begin  Op = iota + 1 // begins a round that is the whole table: no row has been written, or none is remembered
	Insert               // adds the row of a key that had none
	Update               // replaces the row of a key
	Delete               // deletes the row of a key
	Commit               // ends a round; the first one after a deploy has it even if nothing has changed
)

// To keeps a copy of a table in a mirror. Two rows with one key are a bad row.
//
// A step of one task before the sink, whose name ends in "-rows", keeps the table. So when a deploy has
// changed a function, the mirror is told how the new table differs from its copy.
func To[T any](in Table[T], name string, to Mirror[T]) {
	s := step{Name: name + "-rows", Output: operator.TypeOf[Write[T]](), Internal: true}
	newKey := func(under rules.Rules) func([]byte, operator.Ref) ([]byte, error) {
		keyOf := keyUnder(to, under)
		return func(dst []byte, row operator.Ref) ([]byte, error) { return keyOf(dst, *operator.As[T](row)) }
	}
	o := relation.Output{NewKey: newKey}
	asker, asks := to.(relation.Asker)
	if asks {
		s.Watches, o.Watch = relation.WatchEvery, func(job string) relation.Watch { return asker.Watch(job, name) }
	}
	if asks && asker.Keyless() {
		o.NewKey, o.Singly = nil, true
	}
	mixed, isMixed := to.(relation.Mixed)
	if isMixed {
		o.Repeats = mixed.Repeats
	}
	writes := in.output(&s, o, func(next func(operator.Ref)) relation.Receiver {
		w, serial := new(Write[T]), new(int64)
		return relation.Receiver{
			Serial: serial,
			Begin: func() {
				*w = Write[T]{Op: Begin, Serial: *serial}
				next(operator.RefTo(w))
			},
			Change: func(key []byte, row operator.Ref, was, is, _ int64) {
				*w = Write[T]{Op: opOf(was, is), Key: key, Row: *operator.As[T](row), Serial: *serial}
				next(operator.RefTo(w))
			},
			Commit: func(rows int) {
				*w = Write[T]{Op: Commit, Rows: int64(rows), Serial: *serial}
				next(operator.RefTo(w))
			},
		}
	})
	stream.To(stream.Stream[Write[T]](writes.Global()), name, to)
}

func keyUnder[T any](of Mirror[T], under rules.Rules) func([]byte, T) ([]byte, error) {
	if ruled, is := of.(relation.Ruled[T]); is {
		return ruled.NewKeyUnder(under)
	}
	return of.NewKey()
}

func opOf(was, is int64) Op {
	switch {
	case is == 0:
		return Delete
	case was == 0:
		return Insert
	}
	return Update
}

func (h handle) output(s *step, o relation.Output, to func(next func(operator.Ref)) relation.Receiver) untyped {
	o.Name, o.Row, s.Refusal = s.Name, h.types.Row, h.unfilled
	s.Kind, s.Semantics = meaning.TableOutput, "changes of a table"
	s.Inputs = []operator.DeclaredInput{h.hostedItems(s.Name+"-keys", nil, o.Itemizer)}
	s.Make = func(x operator.Host) *operator.Part { return o.Part(x, to(x.Output(0).At)) }
	s.keeps(h.types.Row)
	return s.add()
}
