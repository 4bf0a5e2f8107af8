package stream

import (
	"fmt"
	"reflect"
	"time"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/process"
	"github.com/askback/askback/internal/operator/timeline"
	"github.com/askback/askback/state"
)

// A State is keyed state of a Process: values of type V by keys of type K, which may be any type that KeyBy takes. It is
// part of the task's snapshots. Entries are kept in the order in which they were inserted. A pointer from At, and the
// slices, maps and pointers in a value from Get or All, lead to the entry itself: a change through them is saved. They
// are valid until the processor's method returns; package state has one exception, for a loop over a large state on
// disk. If the method fails, its changes are undone.
type State[K, V any] struct {
	values *state.Map[string, V]
	keys   *process.State
	key    *K
}

// OpenState opens keyed state by a name that is unique within the step; a restored task finds its entries. It is called in
// Open of a processor. Its errors are permanent: the task is not restarted.
func OpenState[K, V any](ctx *Context, name string) (*State[K, V], error) {
	key := new(K)
	keys, values, err := process.OpenState[V](ctx.run, name, reflect.TypeFor[K](), operator.RefTo(key))
	if err != nil {
		return nil, ctx.refuse("state", name, err)
	}
	return &State[K, V]{values, keys, key}, nil
}

// OpenExpiringState is OpenState for keys that expire when they have not been written for that long, in event time and
// at least a millisecond. At and Put write; Get and All do not. At least one input of the step must have event time.
//
// Each call has a time: that of its value or timer, and the step's event time for a tick, the end and an input without
// event time. A key lives from the latest time at which it was written. A call does not see a key that has expired by
// its own time, wherever the watermark is, and At begins such a key anew. A timer still sees a key that expires at its
// very time. OnEnd sees the keys that were left when event time stopped.
//
// If values with event time come from several sources or tasks, they wait until the watermark has passed them. The step
// then takes them in the order of their times, so its results do not depend on which source is read first. Late values
// do not wait. No value waits in a step with Retry, Drop or DeadLetters, or with an input whose values cannot be
// stored. Nor does one in a step without CloseIdle, if its sources may all be idle while a later step
// goes on, by CloseIdle or with another source: the value would be late there.
//
// The time of a value is unknown behind a step that changes its type, and behind a Process. Declare it with TimeBy, or
// the step refuses to start.
//
// CloseIdle moves the step's event time to the last expiry. A value that comes afterwards still goes by its own time, so
// it sees the keys that it would have seen without the idle time, unless a call at the step's time has begun them anew.
//
// Where the step goes by processing time (ByProcessingTime), the time of a value is that at which the step takes it.
func OpenExpiringState[K, V any](c *Context, name string, after time.Duration) (*State[K, V], error) {
	s, err := OpenState[K, V](c, name)
	if err != nil {
		return nil, err
	}
	if err := c.expire(s.keys, after, func(key string) { s.values.Delete(key) }); err != nil {
		return nil, c.refuse("expiring state", name, err)
	}
	return s, nil
}

// expire has the keys of a state expire.
func (c *Context) expire(s *process.State, after time.Duration, forget func(key string)) error {
	switch {
	case after < time.Millisecond || after > timeline.MaxSpan:
		return fmt.Errorf("keys expire after %v: take 1ms to %v", after, timeline.MaxSpan)
	case !c.run.InTime:
		return c.untimed("keys expire")
	}
	return s.Expire(after, forget)
}

// At returns the value of k for reading and changing, and makes a zero value if there is none. A []byte of an input
// value may be stored there: a Process whose state holds []byte is given copies.
func (s *State[K, V]) At(k K) *V {
	*s.key = k
	return s.values.At(s.keys.Written())
}

// Get returns the value of k, and whether there is one.
func (s *State[K, V]) Get(k K) (v V, ok bool) {
	*s.key = k
	text := s.keys.Text()
	if s.keys.Hidden(text) {
		return v, false
	}
	return s.values.Peek(text)
}

// Put sets the value of k. It copies each []byte in v, so v may hold those of an input value.
func (s *State[K, V]) Put(k K, v V) {
	kept := s.At(k)
	if *kept = v; s.keys.Detach != nil {
		s.keys.Detach(operator.RefTo(kept))
	}
}

// Delete removes k, and reports whether it was there.
func (s *State[K, V]) Delete(k K) bool {
	*s.key = k
	text := s.keys.Text()
	if s.keys.Hidden(text) { // an earlier value or timer may still need it
		return false
	}
	s.keys.Removed(text)
	return s.values.Delete(operator.View(text))
}

// Len returns the number of entries.
func (s *State[K, V]) Len() int { return s.values.Len() - s.keys.CountHidden() }

// All returns the entries, in the order in which they were inserted: the same order in a replay and after a restore.
// A stored key that is not a K ends the iteration and fails the task.
func (s *State[K, V]) All() func(yield func(K, V) bool) {
	return func(yield func(K, V) bool) {
		var buf []byte
		for text, v := range s.values.All() {
			if s.keys.Views { // the caller may keep the key
				buf = nil
			}
			if buf = append(buf[:0], text...); s.keys.Hidden(buf) {
				continue
			}
			var k K
			if !s.keys.Read(buf, operator.RefTo(&k)) || !yield(k, v) {
				return
			}
		}
	}
}
