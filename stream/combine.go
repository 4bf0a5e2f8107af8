package stream

import (
	"bytes"
	"encoding/binary"
	"reflect"
	"time"
	"unsafe"

	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/codec/short"
	"github.com/askback/askback/internal/stored/meaning"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/tuple"
)

// Combine has the aggregation of the stream combine the values of frequent keys before they travel, in the tasks where they are
// made. That is worth it where few keys make up most of the values, as in a text. The result is the same, if the function of
// Reduce is associative. With Every a value may be an interval older when it comes out. Aggregate has no function that joins two
// accumulators, and strategy acker follows each value by itself: neither combines, and both refuse to.
func (k Keyed[K, T]) Combine() Keyed[K, T] {
	k.g.combine = true
	return k
}

// A partial is the type of the combined value of some values of one key. Such a value begins with the encoded key.
type partial struct {
	*valueType
	at    uintptr // where the beginning of its slice is; 0: it has none
	value uintptr // where the value is
}

// partialOf returns the type for combined values of a type: a struct of the fields Key and Value. With windows Value is a struct of At and Value.
func partialOf(t *valueType, windows bool) partial {
	value, inner := t.Type, uintptr(0)
	if windows {
		value = reflect.StructOf([]reflect.StructField{{Name: "At", Type: reflect.TypeFor[int64]()}, {Name: "Value", Type: value}})
		inner = value.Field(1).Offset
	}
	whole := reflect.StructOf([]reflect.StructField{{Name: "Key", Type: bytesType}, {Name: "Value", Type: value}})
	p := partial{value: whole.Field(1).Offset + inner}
	if windows {
		p.at = whole.Field(1).Offset
	}
	p.valueType = knownType(whole, func(to, from unsafe.Pointer) { reflect.NewAt(whole, to).Elem().Set(reflect.NewAt(whole, from).Elem()) })
	return p
}

// aggregateCombined adds a step that combines, as a part of the operator where the values are made if that can be, and the step that
// aggregates what it emits.
func (g *grouped) aggregateCombined(name string, f foldSpec) *output {
	switch {
	case f.join == nil:
		g.t.reject(name, "Combine has no function that joins two accumulators of Aggregate: use Count or Reduce, or leave it out")
		plain := *g
		plain.combine = false
		return plain.aggregate(name, f)
	case g.expire > 0:
		g.t.reject(name, "Combine holds values of frequent keys back, and ExpireAfter would take these for silent: leave out one of the two")
	}
	form := partialOf(f.results, false)
	n := g.combining(name+"-combine", f.values)
	n.tick = g.every
	out := n.output(form.valueType)
	n.make = func(x *instance) []push {
		if g.route.err != nil {
			return refusing(x, n, g.route.err)
		}
		key, c := g.route.keyer(), newCombiner(f.states, f.results, f.at, f.join, form, x.push(out).at)
		p := x.part(n)
		p.writer, p.finish = c, c.flush
		p.tick = func(time.Time) { c.flush() }
		add := func(text []byte, v unsafe.Pointer) {
			if s := c.slot(text); s != nil {
				if !s.used {
					s.begin(text)
				}
				f.add(s.value(), v)
				return
			}
			c.alone(text, 0, func(state unsafe.Pointer) { f.add(state, v) })
		}
		in := push{at: func(v unsafe.Pointer) { add(key.text(v), v) }}
		if bytes := key.bytes; bytes != nil {
			own := new([]byte)
			in.of = func(v []byte) {
				*own = v
				add(bytes(v), unsafe.Pointer(own))
			}
		}
		return []push{in}
	}
	final := g.combined(out)
	f.values, f.combined = form.valueType, true
	join := f.join
	f.take = func(to *folding) push {
		if to.counts {
			return push{at: func(v unsafe.Pointer) { to.count(*(*[]byte)(v), *(*int64)(unsafe.Add(v, form.value))) }}
		}
		return push{at: func(v unsafe.Pointer) { join(to.state(*(*[]byte)(v)), unsafe.Add(v, form.value)) }}
	}
	return final.aggregate(name, f)
}

// combining adds a step that combines the values of a type, as a part of the operator where they are made if that can be.
func (g *grouped) combining(name string, values *valueType) *node {
	n := g.t.add(name, step, port{edges: regrouped(g.from, forward), typ: values})
	n.keeps, n.small, n.combines = true, true, true
	n.state.Kind = meaning.Combine
	return n
}

// combined groups combined values by the key that they had.
func (g *grouped) combined(out *output) grouped {
	to := *g
	to.combine = false
	to.route = &keying{typ: g.route.typ, form: g.route.form, err: g.route.err}
	to.from = []edge{{from: out, grouping: keyed, key: to.route}}
	return to
}

// A combiner holds the combined values of the frequent keys of one task. It is a table with one place for each key. A key whose
// place is taken replaces the other one if that has not been seen for a while, and else passes, so that a rare key does not
// displace a frequent one. All follows from the values, so that a replay has the same output.
type combiner struct {
	states, results *valueType // what is kept of a key, and the part of that which is emitted
	part            uintptr    // where that part is
	join            func(state, value unsafe.Pointer)
	form            partial
	next            func(unsafe.Pointer)
	out             unsafe.Pointer // what is emitted
	none, own       unsafe.Pointer // states: the zero one, and that of a value that is emitted alone
	slots           unsafe.Pointer // nil until the first value
	stride          uintptr
	rules           rules.Rules
}

func newCombiner(states, results *valueType, part uintptr, join func(state, value unsafe.Pointer), form partial, next func(unsafe.Pointer)) *combiner {
	return &combiner{states: states, results: results, part: part, join: join, form: form, next: next, out: form.make(), none: states.make(), own: states.make()}
}

const (
	combinedKeys = 4096 // a power of two; with a count each, 224 KiB
	combinedKey  = 20   // bytes of the longest key that is combined
	combinedAge  = 7    // how many other keys a key survives at the most
)

// A combined is the place of a key. Its state follows it in memory.
type combined struct {
	at     int64  // the beginning of the slice, of windows
	lo, hi uint64 // the halves of a short key
	used   bool
	age    uint8 // how many other keys it survives now
	length uint8
	key    [combinedKey]byte
}

func (s *combined) begin(key []byte) {
	s.used, s.age, s.length = true, 0, uint8(copy(s.key[:], key))
	s.lo, s.hi = short.Halves(key)
}

func (s *combined) text() []byte { return s.key[:s.length] }
func (s *combined) value() unsafe.Pointer {
	return unsafe.Add(unsafe.Pointer(s), unsafe.Sizeof(combined{}))
}

// fill makes the places.
func (c *combiner) fill() {
	t := reflect.StructOf([]reflect.StructField{{Name: "Place", Type: reflect.TypeFor[combined]()}, {Name: "State", Type: c.states.Type}})
	c.slots, c.stride = reflect.MakeSlice(reflect.SliceOf(t), combinedKeys, combinedKeys).UnsafePointer(), t.Size()
}

func (c *combiner) place(i uint64) *combined {
	return (*combined)(unsafe.Add(c.slots, uintptr(i)*c.stride))
}

// slot returns the place of a key, with its value or free; nil if the key passes.
func (c *combiner) slot(key []byte) *combined {
	if len(key) > combinedKey {
		return nil
	}
	if c.slots == nil {
		c.fill()
	}
	s, same := c.find(key)
	switch {
	case !s.used:
	case same:
		s.age = min(s.age+1, combinedAge)
	case s.age > 0:
		s.age--
		return nil
	default:
		c.release(s)
	}
	return s
}

// find returns the place of a key, and whether the last key there was the same.
func (c *combiner) find(key []byte) (s *combined, same bool) {
	if len(key) > short.Max {
		s = c.place(tuple.Hash(key) >> 32 % combinedKeys)
		return s, string(s.text()) == string(key)
	}
	lo, hi := short.Halves(key)
	s = c.place(short.Hash(lo, hi, len(key)) >> 32 % combinedKeys)
	return s, (s.lo^lo)|(s.hi^hi)|uint64(int(s.length)^len(key)) == 0
}

// all yields the places in use, with their numbers.
func (c *combiner) all(yield func(uint64, *combined) bool) {
	for i := uint64(0); c.slots != nil && i < combinedKeys; i++ {
		if s := c.place(i); s.used && !yield(i, s) {
			return
		}
	}
}

// release emits a value and frees its place.
func (c *combiner) release(s *combined) {
	c.put(s.text(), s.at, s.value())
	s.used = false
	c.states.set(s.value(), c.none)
}

// alone emits a value that is combined with none. Add adds it to a state.
func (c *combiner) alone(key []byte, at int64, add func(state unsafe.Pointer)) {
	c.states.set(c.own, c.none)
	add(c.own)
	c.put(key, at, c.own)
}

// put emits a value.
func (c *combiner) put(key []byte, at int64, state unsafe.Pointer) {
	c.write(key, at, state)
	c.next(c.out)
}

func (c *combiner) write(key []byte, at int64, state unsafe.Pointer) {
	*(*[]byte)(c.out) = key
	if c.form.at > 0 {
		*(*int64)(unsafe.Add(c.out, c.form.at)) = at
	}
	c.results.set(unsafe.Add(c.out, c.form.value), unsafe.Add(state, c.part))
}

// empty reports whether there is no value.
func (c *combiner) empty() bool {
	for range c.all {
		return false
	}
	return true
}

// flush emits all values.
func (c *combiner) flush() {
	for _, s := range c.all {
		c.release(s)
	}
}

// Snapshot implements bolt.Snapshotter: for each place in use its number, its age, and the value as a tuple after its length.
func (c *combiner) Snapshot() (all []byte, err error) {
	form, f, err := c.tuples()
	if err != nil {
		return nil, err
	}
	var value keeper
	row := tuple.NewRow(f, &value)
	for i, s := range c.all {
		c.write(s.text(), s.at, s.value())
		row.Begin()
		form.Append(row, c.out)
		if err := row.Emit(); err != nil {
			return nil, err
		}
		all = append(binary.AppendUvarint(all, i), s.age)
		all = append(binary.AppendUvarint(all, uint64(len(value))), value...)
	}
	return all, nil
}

// Restore implements bolt.Snapshotter.
func (c *combiner) Restore(data []byte) error {
	form, f, err := c.tuples()
	if err != nil {
		return err
	}
	read, err := form.Bind(f)
	if err != nil {
		return err
	}
	c.fill()
	for len(data) > 0 {
		i, n := binary.Uvarint(data)
		if n <= 0 || i >= combinedKeys || n == len(data) {
			return errParts
		}
		s, age := c.place(i), data[n]
		length, m := binary.Uvarint(data[n+1:])
		if data = data[n+1:]; m <= 0 || length > uint64(len(data)-m) {
			return errParts
		}
		t, err := tuple.Parse(f, bytes.Clone(data[m:m+int(length)])) // a value may hold views of it
		if err != nil {
			return err
		}
		out := c.form.make() // a value must not share memory with the one before
		if err := read.Decode(t, out); err != nil {
			return err
		}
		key := *(*[]byte)(out)
		if len(key) > combinedKey {
			return errParts
		}
		s.begin(key)
		if s.age = age; c.form.at > 0 {
			s.at = *(*int64)(unsafe.Add(out, c.form.at))
		}
		c.join(s.value(), unsafe.Add(out, c.form.value))
		data = data[m+int(length):]
	}
	return nil
}

// tuples returns how combined values are written as tuples.
func (c *combiner) tuples() (*codec.Form, *tuple.Fields, error) {
	form, err := formUnder(c.rules, c.form.Type, false)
	if err != nil {
		return nil, nil, err
	}
	f, err := tuple.NewFields(form.Fields()...)
	return form, f, err
}
