package state

import (
	"iter"
	"reflect"
	"unsafe"

	"github.com/askback/askback/internal/keyed"
)

// A Map is one keyed part of a task's state. Its entries are kept in order of insertion. A key that is deleted
// and inserted again goes to the end.
//
// Threading: a map belongs to its store's goroutine.
type Map[K Key, V any] keyed.Map

// The methods of Map are compiled for each K and V, and so only convert (docs/design/code.md).

// Key is what may key a map: text or an integer.
type Key interface {
	~string | ~int | ~int32 | ~int64 | ~uint32 | ~uint64
}

// Open makes the map of a name, or the one restored under that name. K is a text or an integer type, and V any type
// that can be stored whole; see the package's comment. A value that cannot be stored (a channel, a function, an interface with methods,
// a type that contains itself) is an error here rather than at the first snapshot.
func Open[K Key, V any](o Opener, name string) (*Map[K, V], error) {
	m, err := storeOf(o).Open(name, reflect.TypeOf((*K)(nil)).Elem(), reflect.TypeOf((*V)(nil)).Elem())
	return (*Map[K, V])(m), err
}

func storeOf(o Opener) *keyed.Store {
	if o == nil {
		return nil
	}
	return (*keyed.Store)(o.State())
}

// At returns the value of a text key, given as bytes, and makes an entry of the zero value if there is none. An
// entry that exists is found without allocating. The entry counts as changed. The pointer is valid until the
// bolt's method returns; see the package's comment.
//
// At is for maps with text keys. On any other it panics: integer keys go to Entry.
func (m *Map[K, V]) At(key []byte) *V { return (*V)((*keyed.Map)(m).At(key)) }

// Entry is At for a typed key.
func (m *Map[K, V]) Entry(k K) *V {
	return (*V)((*keyed.Map)(m).Entry((*keyed.Map)(m).Probe(unsafe.Pointer(&k))))
}

// AtEach yields At of each key in turn, with the key's index. It is faster than calls of At for a map that is larger than the processor's
// cache, since it waits for the memory of many keys at once. The loop may change the map, but not the keys.
func (m *Map[K, V]) AtEach(keys [][]byte) iter.Seq2[int, *V] {
	return func(yield func(int, *V) bool) {
		(*keyed.Map)(m).WantText("AtEach", "EntryEach")
		var g keyed.Group
		for first := 0; first < len(keys); first += keyed.GroupSize {
			for i := range (*keyed.Map)(m).LookUp(&g, unsafe.Pointer(&keys[first]), unsafe.Sizeof(keys[0]), len(keys)-first) {
				v := (*keyed.Map)(m).Marked(&g, i)
				if v == nil {
					v = (*keyed.Map)(m).Member(&g, i)
				}
				if !yield(first+i, (*V)(v)) {
					return
				}
			}
		}
	}
}

// EntryEach is AtEach for typed keys.
func (m *Map[K, V]) EntryEach(keys []K) iter.Seq2[int, *V] {
	return func(yield func(int, *V) bool) {
		var g keyed.Group
		for first := 0; first < len(keys); first += keyed.GroupSize {
			for i := range (*keyed.Map)(m).LookUp(&g, unsafe.Pointer(&keys[first]), unsafe.Sizeof(keys[0]), len(keys)-first) {
				v := (*keyed.Map)(m).Marked(&g, i)
				if v == nil {
					v = (*keyed.Map)(m).Member(&g, i)
				}
				if !yield(first+i, (*V)(v)) {
					return
				}
			}
		}
	}
}

// Get returns the value of k, and whether there is one. If the value has slices, maps or pointers, the entry counts as
// changed, so that a change through them is saved.
func (m *Map[K, V]) Get(k K) (v V, ok bool) {
	if p := (*keyed.Map)(m).Get((*keyed.Map)(m).Probe(unsafe.Pointer(&k))); p != nil {
		return *(*V)(p), true
	}
	return v, false
}

// Peek is Get for a text key, given as bytes. Like At, it panics on a map with integer keys.
func (m *Map[K, V]) Peek(key []byte) (v V, ok bool) {
	if p := (*keyed.Map)(m).Peek(key); p != nil {
		return *(*V)(p), true
	}
	return v, false
}

// Put sets the value of k.
func (m *Map[K, V]) Put(k K, v V) { *m.Entry(k) = v }

// Delete removes k, and reports whether it was there.
func (m *Map[K, V]) Delete(k K) bool {
	return (*keyed.Map)(m).Delete((*keyed.Map)(m).Probe(unsafe.Pointer(&k)))
}

// Len returns the number of entries.
func (m *Map[K, V]) Len() int { return (*keyed.Map)(m).Counted() }

// All returns the entries that are there when the iteration begins, in order of insertion: the same order in a
// replay and after a restore. The map may be changed during the iteration: an entry that is deleted before it is
// reached is left out, one that is inserted is not reached, and one that is changed has its new value.
func (m *Map[K, V]) All() iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		var k K
		for w := (*keyed.Map)(m).Walk(); ; {
			p := w.Next(unsafe.Pointer(&k))
			if p == nil || !yield(k, *(*V)(p)) {
				return
			}
		}
	}
}

// NextNumber returns the number that the next new entry will have. Numbers go up in the order of insertion. An entry keeps its number until it
// is deleted, in a restored map too.
func (m *Map[K, V]) NextNumber() uint64 { return (*keyed.Map)(m).Numbers().NextNumber() }

// Number returns the number of the entry of a text key, given as bytes. It panics if there is none.
func (m *Map[K, V]) Number(key []byte) uint64 { return (*keyed.Map)(m).Numbers().Number(key) }

// From returns the first entry whose number is n or more, with its number; the pointer is nil if there is none. The value is for reading, until the
// next call on the map. From is fast for numbers near the one before.
func (m *Map[K, V]) From(n uint64) (number uint64, k K, v *V) {
	number, p := (*keyed.Map)(m).Numbers().FromNumber(n, unsafe.Pointer(&k))
	return number, k, (*V)(p)
}

// ByNumber returns the entry of a number; the pointer is nil if it has been deleted. Unlike From it does not search for
// the next entry, so its cost does not grow with the deleted ones. The value is for reading, until the next call on the map.
func (m *Map[K, V]) ByNumber(n uint64) (k K, v *V) {
	v = (*V)((*keyed.Map)(m).Numbers().ByNumber(n, unsafe.Pointer(&k)))
	return k, v
}

// A program compiles the methods of Map itself. It can inline there only the functions of package
// keyed that this package has inlined.
var _ = func(m *keyed.Map, g *keyed.Group) {
	_, _, _, _ = m.Counted(), m.Numbers().NextNumber(), m.Walk(), m.Marked(g, 0)
}
