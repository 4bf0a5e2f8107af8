package stream

import (
	"fmt"
	"reflect"
	"unsafe"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/state"
)

// A State is keyed state of a Process: values of type V by keys of type K, which may be any type that KeyBy takes. It is
// part of the task's snapshots. Entries are kept in the order in which they were inserted. A value that Get or All returns,
// or At points to, is valid until the next call.
type State[K, V any] struct {
	values *state.Map[string, V]
	keys   *stateKeys
	key    *K
	x      *instance
	name   string
}

// A stateKeys encodes the keys of a State.
type stateKeys struct {
	form   *codec.KeyForm
	expiry *expiry // nil: keys are kept until they are deleted
	buf    []byte
}

// OpenState opens keyed state by a name that is unique within the step; a restored task finds its entries. It is called in
// Open of a processor.
func OpenState[K, V any](ctx *Context, name string) (*State[K, V], error) {
	keys, err := openKeys(name, reflect.TypeFor[K]())
	if err != nil {
		return nil, err
	}
	values, err := state.Open[string, V](ctx, name)
	if err != nil {
		return nil, err
	}
	return &State[K, V]{values, keys, new(K), ctx.x, name}, nil
}

func openKeys(name string, t reflect.Type) (*stateKeys, error) {
	form, err := codec.KeyFor(t)
	if err != nil {
		return nil, err
	}
	if !msgid.ValidName(name) {
		return nil, fmt.Errorf("open state %.80q: %w: want 1 to 64 of A-Z a-z 0-9 _ -", name, state.ErrName)
	}
	return &stateKeys{form: form}, nil
}

// text encodes a key. The result is valid until the next call.
func (s *stateKeys) text(k unsafe.Pointer) []byte {
	s.buf = s.form.Append(s.buf[:0], k)
	return s.buf
}

// written is text for a key that is written.
func (s *stateKeys) written(k unsafe.Pointer) []byte {
	text := s.text(k)
	if s.expiry != nil {
		s.expiry.write(text)
	}
	return text
}

// removed is text for a key that is deleted.
func (s *stateKeys) removed(k unsafe.Pointer) string {
	text := s.text(k)
	if s.expiry != nil {
		s.expiry.remove(unsafe.String(unsafe.SliceData(text), len(text)))
	}
	return unsafe.String(unsafe.SliceData(text), len(text))
}

// At returns the value of k for reading and changing, and makes a zero value if there is none.
func (s *State[K, V]) At(k K) *V {
	*s.key = k
	return s.values.At(s.keys.written(unsafe.Pointer(s.key)))
}

// Get returns the value of k, and whether there is one.
func (s *State[K, V]) Get(k K) (V, bool) {
	*s.key = k
	return s.values.Peek(s.keys.text(unsafe.Pointer(s.key)))
}

// Put sets the value of k.
func (s *State[K, V]) Put(k K, v V) { *s.At(k) = v }

// Delete removes k, and reports whether it was there.
func (s *State[K, V]) Delete(k K) bool {
	*s.key = k
	return s.values.Delete(s.keys.removed(unsafe.Pointer(s.key)))
}

// Len returns the number of entries.
func (s *State[K, V]) Len() int { return s.values.Len() }

// All returns the entries, in the order in which they were inserted: the same order in a replay and after a restore.
// A stored key that is not a K ends the iteration and fails the task.
func (s *State[K, V]) All() func(yield func(K, V) bool) {
	return func(yield func(K, V) bool) {
		var buf []byte
		for text, v := range s.values.All() {
			buf = append(buf[:0], text...)
			var k K
			if err := s.keys.form.Decode(buf, unsafe.Pointer(&k)); err != nil {
				s.x.setErr(bolt.Permanent(fmt.Errorf("state %q holds a key of another type: open it with the type that it was written with: %w", s.name, err)))
				return
			}
			if !yield(k, v) {
				return
			}
		}
	}
}
