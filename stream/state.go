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

// A stateKeys is the part of a State that is not compiled for its types.
type stateKeys struct {
	form      *codec.KeyForm
	views     bool                 // a decoded key refers to its text
	detach    func(unsafe.Pointer) // of values; nil: they hold no views
	lifetimes *lifetimes           // nil: keys are kept until they are deleted
	expiry    *expiry              // in place of lifetimes, under the rules of formats 1 and 2
	buf       []byte
}

// OpenState opens keyed state by a name that is unique within the step; a restored task finds its entries. It is called in
// Open of a processor. Its errors are permanent: the task is not restarted.
func OpenState[K, V any](ctx *Context, name string) (*State[K, V], error) {
	key := reflect.TypeFor[K]()
	form, err := openKeys(name, key)
	if err != nil {
		return nil, ctx.refuse("state", name, err)
	}
	values, err := state.Open[string, V](ctx, name)
	if err != nil {
		return nil, ctx.refuse("state", name, err)
	}
	keys := &stateKeys{form: form, views: holdsViews(key), detach: codec.Detacher(reflect.TypeFor[V]())}
	ctx.keepsBytes = ctx.keepsBytes || keys.detach != nil
	return &State[K, V]{values, keys, new(K), ctx.x, name}, nil
}

// openKeys returns the form of the keys of a state or of timers, and checks their name.
func openKeys(name string, t reflect.Type) (*codec.KeyForm, error) {
	if !msgid.ValidName(name) {
		return nil, fmt.Errorf("%w: want 1 to 64 of A-Z a-z 0-9 _ -", state.ErrName)
	}
	return codec.KeyFor(t)
}

// holdsViews reports whether a decoded key refers to the bytes that it was decoded from.
func holdsViews(key reflect.Type) bool { return codec.Detacher(key) != nil }

// viewOf returns bytes as a string that is valid as long as they do not change.
func viewOf(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// text encodes a key. The result is valid until the next call.
func (s *stateKeys) text(k unsafe.Pointer) []byte {
	s.buf = s.form.Append(s.buf[:0], k)
	return s.buf
}

// written is text for a key that is written.
func (s *stateKeys) written(k unsafe.Pointer) []byte {
	text := s.text(k)
	switch {
	case s.lifetimes != nil:
		s.lifetimes.write(text)
	case s.expiry != nil:
		s.expiry.write(text)
	}
	return text
}

// hidden reports whether a key is there, and has expired for the running call.
func (s *stateKeys) hidden(text []byte) bool { return s.lifetimes != nil && s.lifetimes.hidden(text) }

// removed takes note that a key is deleted.
func (s *stateKeys) removed(text []byte) {
	switch {
	case s.lifetimes != nil:
		s.lifetimes.remove(text)
	case s.expiry != nil:
		s.expiry.remove(viewOf(text))
	}
}

// At returns the value of k for reading and changing, and makes a zero value if there is none. A []byte of an input
// value may be stored there: a Process whose state holds []byte is given copies.
func (s *State[K, V]) At(k K) *V {
	*s.key = k
	return s.values.At(s.keys.written(unsafe.Pointer(s.key)))
}

// Get returns the value of k, and whether there is one.
func (s *State[K, V]) Get(k K) (v V, ok bool) {
	*s.key = k
	text := s.keys.text(unsafe.Pointer(s.key))
	if s.keys.hidden(text) {
		return v, false
	}
	return s.values.Peek(text)
}

// Put sets the value of k. It copies each []byte in v, so v may hold those of an input value.
func (s *State[K, V]) Put(k K, v V) {
	kept := s.At(k)
	if *kept = v; s.keys.detach != nil {
		s.keys.detach(unsafe.Pointer(kept))
	}
}

// Delete removes k, and reports whether it was there.
func (s *State[K, V]) Delete(k K) bool {
	*s.key = k
	text := s.keys.text(unsafe.Pointer(s.key))
	if s.keys.hidden(text) { // an earlier value or timer may still need it
		return false
	}
	s.keys.removed(text)
	return s.values.Delete(viewOf(text))
}

// Len returns the number of entries.
func (s *State[K, V]) Len() int {
	if l := s.keys.lifetimes; l != nil {
		return s.values.Len() - l.countHidden()
	}
	return s.values.Len()
}

// All returns the entries, in the order in which they were inserted: the same order in a replay and after a restore.
// A stored key that is not a K ends the iteration and fails the task.
func (s *State[K, V]) All() func(yield func(K, V) bool) {
	return func(yield func(K, V) bool) {
		var buf []byte
		for text, v := range s.values.All() {
			if s.keys.views { // the caller may keep the key
				buf = nil
			}
			if buf = append(buf[:0], text...); s.keys.hidden(buf) {
				continue
			}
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
