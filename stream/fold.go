package stream

import (
	"cmp"
	"reflect"
	"time"
	"unsafe"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/stored/meaning"
	"github.com/askback/askback/state"
)

// A keying is the routing of a stream's values by key.
type keying struct {
	typ     reflect.Type // of the key
	form    *codec.KeyForm
	err     error                                               // the reason for which the type cannot be a key
	compute func() (f func(unsafe.Pointer), key unsafe.Pointer) // makes a function for one task that sets the key to that of a value; nil: a value begins with its encoded key
	bytes   func([]byte) []byte                                 // the key of a value, if both are one []byte in memory
}

// direct keeps the function at f that computes the key of a value, if it takes and returns one []byte: such values and keys, those of
// lines and words, are passed on in registers.
func (r *keying) direct(values *valueType, f unsafe.Pointer) {
	if c, err := codec.For(values.Type); err == nil && c.IsBytes() && r.typ == bytesType {
		r.bytes = *(*func([]byte) []byte)(f)
	}
}

// A keyer encodes the keys of values in one task.
type keyer struct {
	compute func(unsafe.Pointer)
	key     unsafe.Pointer
	form    *codec.KeyForm
	whole   bool // the key is a []byte, and its own text
	bytes   func([]byte) []byte
	buf     []byte
}

func (r *keying) keyer() *keyer {
	k := &keyer{form: r.form, whole: r.typ == bytesType, bytes: r.bytes, buf: []byte{}} // never nil: Combine sends it
	if r.compute != nil {
		k.compute, k.key = r.compute()
	}
	return k
}

var bytesType = reflect.TypeFor[[]byte]()

// text returns the encoded key of a value. It is valid until the next call.
func (k *keyer) text(v unsafe.Pointer) []byte {
	if k.compute == nil {
		return *(*[]byte)(v)
	}
	k.compute(v)
	if k.whole {
		return *(*[]byte)(k.key)
	}
	k.buf = k.form.Append(k.buf[:0], k.key)
	return k.buf
}

// append appends the encoded key of a value.
func (k *keyer) append(dst []byte, v unsafe.Pointer) []byte {
	if k.compute == nil {
		return append(dst, *(*[]byte)(v)...)
	}
	k.compute(v)
	return k.form.Append(dst, k.key)
}

// A foldSpec is an aggregation of the values of each key, to code that is not compiled for its types.
type foldSpec struct {
	kind            meaning.Kind
	values, entries *valueType                    // what comes and what is emitted
	states, results *valueType                    // what is kept of a key, and the part of that which is its result
	at              uintptr                       // where that part is
	add, join       func(state, v unsafe.Pointer) // add a value, or the result of others; for Combine
	take            func(f *folding) push         // nil: the function is missing
	counts          bool                          // it is a Count
	combined        bool                          // its values are those that Combine emits
}

// aggregate adds the step.
func (g *grouped) aggregate(name string, f foldSpec) *output {
	declared(g.t, name)
	if g.combine && f.take != nil {
		return g.aggregateCombined(name, f)
	}
	n := g.t.add(name, step, g.port(f.values))
	n.keeps, n.tick, n.timed = true, g.every, g.expire > 0
	n.state = meaning.Step{Kind: f.kind, Changes: g.every > 0, Expires: g.expire > 0}
	if g.expire > 0 && g.port(nil).clocked() {
		n.goByClock(cmp.Or(g.every, hundredth(g.expire)))
	}
	n.needs(f.take != nil)
	out := n.output(f.entries)
	n.make = func(x *instance) []push {
		if g.route.err != nil {
			return refusing(x, n, g.route.err)
		}
		t := &folding{foldSpec: f, x: x, key: g.route.keyer(), next: x.push(out).at, entry: f.entries.make(), value: f.entries.Field(1).Offset,
			changes: g.every > 0, plain: g.every == 0 && g.expire == 0}
		p := x.part(n)
		p.prepare, p.finish = t.open, t.finish
		if g.expire > 0 {
			return []push{t.expiring(p, g.expire, g.read)}
		}
		if t.changes {
			p.tick = func(time.Time) { t.flush() }
		}
		if f.counts && t.plain && x.op.nodes[0] == n {
			x.count = t
		}
		return []push{f.take(t)}
	}
	return out
}

// refusing makes the ports of a step whose type of keys is none. Build has reported that.
func refusing(x *instance, n *node, err error) []push {
	all := make([]push, len(n.ports))
	for i := range all {
		all[i] = push{at: func(unsafe.Pointer) { x.setErr(bolt.Permanent(err)) }}
	}
	return all
}

// A folding is an aggregation in one task.
type folding struct {
	foldSpec
	x       *instance
	key     *keyer
	next    func(unsafe.Pointer)
	entry   unsafe.Pointer // what is emitted, which begins with the key
	value   uintptr        // where its value is
	kept    *untyped
	plain   bool // neither changes nor expiry
	changes bool
	marks   *state.Map[string, bool] // the keys that have changed since the last flush
	expiry  *expiry                  // of ExpireAfter under earlier rules; else nil
	aside   unsafe.Pointer           // if set, the state that takes the next value in place of its key's
	buf     []byte
	tally   tally
}

func (f *folding) open(ctx bolt.Context) (err error) {
	if f.kept, err = openUntyped(ctx, "results", f.states.Type); err != nil || !f.changes {
		return err
	}
	f.marks, err = state.Open[string, bool](ctx, "changed")
	return err
}

// state returns the state of a key for a new value.
func (f *folding) state(key []byte) unsafe.Pointer {
	if !f.plain {
		if f.aside != nil {
			return f.aside
		}
		f.changed(key)
	}
	return f.kept.at(key)
}

// changed marks a key for the next flush.
func (f *folding) changed(key []byte) {
	if f.changes {
		*f.marks.At(key) = true
	}
	if f.expiry != nil {
		f.expiry.write(key)
	}
}

// expire emits the value of a key, and forgets it.
func (f *folding) expire(key string) {
	f.put(key, f.kept.peek([]byte(key)))
	f.kept.Delete(key)
	if f.changes {
		f.marks.Delete(key)
	}
}

// flush emits the changed values.
func (f *folding) flush() {
	for key := range f.marks.All() {
		if s := f.kept.peek([]byte(key)); s != nil {
			f.put(key, s)
		}
		f.marks.Delete(key)
	}
}

// finish emits all values.
func (f *folding) finish() {
	for number, key, s := f.kept.from(0); s != nil && f.x.err == nil; number, key, s = f.kept.from(number + 1) {
		f.put(key, s)
	}
}

func (f *folding) put(key string, s unsafe.Pointer) {
	f.buf = append(f.buf[:0], key...) // a copy: the value may hold a view of it, and the map's own keys must not change
	if err := f.key.form.Decode(f.buf, f.entry); err != nil {
		f.x.setErr(bolt.Permanent(err))
		return
	}
	f.results.set(unsafe.Add(f.entry, f.value), unsafe.Add(s, f.at))
	f.next(f.entry)
}
