// Package combine holds the partial results of frequent keys in the task where their values are made,
// for Combine of folds and of windows (docs/design/operators.md).
package combine

import (
	"reflect"
	"unsafe"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/codec/short"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/tuple"
)

// A Partial is the type of the combined value of some values of one key. Such a value begins with the encoded key.
type Partial struct {
	*operator.Type
	At    uintptr // where the beginning of its slice is; 0: it has none
	Value uintptr // where the value is
}

// PartialOf returns the type for combined values of a type: a struct of the fields Key and Value. With windows Value is a struct of At and Value.
func PartialOf(t *operator.Type, windows bool) Partial {
	value, inner := t.Type, uintptr(0)
	if windows {
		value = reflect.StructOf([]reflect.StructField{{Name: "At", Type: reflect.TypeFor[int64]()}, {Name: "Value", Type: value}})
		inner = value.Field(1).Offset
	}
	whole := reflect.StructOf([]reflect.StructField{{Name: "Key", Type: reflect.TypeFor[[]byte]()}, {Name: "Value", Type: value}})
	p := Partial{Value: whole.Field(1).Offset + inner}
	if windows {
		p.At = whole.Field(1).Offset
	}
	p.Type = operator.TypeFor(whole)
	return p
}

// A Table holds the combined values of the frequent keys of one task. It is a table with one place for each key. A key whose
// place is taken replaces the other one if that has not been seen for a while, and else passes, so that a rare key does not
// displace a frequent one. All follows from the values, so that a replay has the same output.
type Table struct {
	states, results *operator.Type // what is kept of a key, and the part of that which is emitted
	part            uintptr        // where that part is
	join            func(state, value operator.Ref)
	form            Partial
	next            func(operator.Ref)
	out             operator.Ref // what is emitted
	none, own       operator.Ref // states: the zero one, and that of a value that is emitted alone
	slots           operator.Ref // nil until the first value
	stride          uintptr
	rules           rules.Rules
}

// New returns an empty table, which emits to next.
func New(states, results *operator.Type, part uintptr, join func(state, value operator.Ref), form Partial, next func(operator.Ref)) *Table {
	return &Table{states: states, results: results, part: part, join: join, form: form, next: next, out: form.Make(), none: states.Make(), own: states.Make()}
}

const (
	combinedKeys = 4096 // a power of two; with a count each, 224 KiB
	combinedKey  = 20   // bytes of the longest key that is combined
	combinedAge  = 7    // how many other keys a key survives at the most
)

// A Place is the place of a key. Its state follows it in memory.
type Place struct {
	At     int64  // the beginning of the slice, of windows
	lo, hi uint64 // the halves of a short key
	Used   bool
	age    uint8 // how many other keys it survives now
	length uint8
	key    [combinedKey]byte
}

// Begin gives a free place to a key.
func (s *Place) Begin(key []byte) {
	s.Used, s.age, s.length = true, 0, uint8(copy(s.key[:], key))
	s.lo, s.hi = short.Halves(key)
}

func (s *Place) text() []byte { return s.key[:s.length] }

// Value returns the key's state.
func (s *Place) Value() operator.Ref {
	return operator.Field(operator.RefTo(s), unsafe.Sizeof(Place{}))
}

// fill makes the places.
func (c *Table) fill() {
	t := reflect.StructOf([]reflect.StructField{{Name: "Place", Type: reflect.TypeFor[Place]()}, {Name: "State", Type: c.states.Type}})
	c.slots, c.stride = operator.MakeArray(t, combinedKeys), t.Size()
}

func (c *Table) place(i uint64) *Place {
	return operator.As[Place](operator.Field(c.slots, uintptr(i)*c.stride))
}

// Slot returns the place of a key, with its value or free; nil if the key passes.
func (c *Table) Slot(key []byte) *Place {
	if len(key) > combinedKey {
		return nil
	}
	if c.slots == nil {
		c.fill()
	}
	s, same := c.find(key)
	switch {
	case !s.Used:
	case same:
		s.age = min(s.age+1, combinedAge)
	case s.age > 0:
		s.age--
		return nil
	default:
		c.Release(s)
	}
	return s
}

// find returns the place of a key, and whether the last key there was the same.
func (c *Table) find(key []byte) (s *Place, same bool) {
	if len(key) > short.Max {
		s = c.place(tuple.Hash(key) >> 32 % combinedKeys)
		return s, string(s.text()) == string(key)
	}
	lo, hi := short.Halves(key)
	s = c.place(short.Hash(lo, hi, len(key)) >> 32 % combinedKeys)
	return s, (s.lo^lo)|(s.hi^hi)|uint64(int(s.length)^len(key)) == 0
}

// All yields the places in use, with their numbers.
func (c *Table) All(yield func(uint64, *Place) bool) {
	for i := uint64(0); c.slots != nil && i < combinedKeys; i++ {
		if s := c.place(i); s.Used && !yield(i, s) {
			return
		}
	}
}

// Release emits a value and frees its place.
func (c *Table) Release(s *Place) {
	c.Put(s.text(), s.At, s.Value())
	s.Used = false
	c.states.Set(s.Value(), c.none)
}

// Alone returns an empty state for a value that is combined with none. It is valid until the next call.
func (c *Table) Alone() operator.Ref {
	c.states.Set(c.own, c.none)
	return c.own
}

// Put emits a value.
func (c *Table) Put(key []byte, at int64, state operator.Ref) {
	c.write(key, at, state)
	c.next(c.out)
}

func (c *Table) write(key []byte, at int64, state operator.Ref) {
	*operator.As[[]byte](c.out) = key
	if c.form.At > 0 {
		*operator.As[int64](operator.Field(c.out, c.form.At)) = at
	}
	c.results.Set(operator.Field(c.out, c.form.Value), operator.Field(state, c.part))
}

// holds reports whether there is a value.
func (c *Table) holds() bool {
	for range c.All {
		return true
	}
	return false
}

// Flush emits all values.
func (c *Table) Flush() {
	for _, s := range c.All {
		c.Release(s)
	}
}

// Part returns the part of a step that combines in the table. The caller adds the port.
func (c *Table) Part(x operator.Host) *operator.Part {
	return &operator.Part{Writer: c, Finish: c.Flush, Holds: c.holds, Prepare: func(bolt.Context) error {
		c.rules = x.Rules() // they decide the form of the values in a snapshot
		x.Exports(c.table())
		return nil
	}}
}
