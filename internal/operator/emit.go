package operator

import (
	"encoding/binary"
	"unsafe"

	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/codec/lane"
	"github.com/askback/askback/internal/codec/short"
	"github.com/askback/askback/internal/codec/wire"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/tuple"
)

// An emitting is one stream of an operator, with the emitter of the running call.
type emitting struct {
	Stream
	Host  // of the step that emits
	typ   *Type
	form  *codec.Form
	key   *Keyer // nil unless it is read by key
	to    tuple.Emitter
	route *lane.Route // of that emitter; nil: it takes rows only
	item  []byte      // the last tuple that was not written in place

	aside [codec.WordsRoom]byte // for a short tuple whose lane has no room

	steerings []*steering
}

// follow takes the form that the rules of the task ask for.
func (e *emitting) follow(r rules.Rules) (err error) {
	e.form, err = FormUnder(r, e.typ.Type, e.Exact)
	return err
}

func (e *emitting) bind(out tuple.Emitter) {
	e.to, e.route = out, nil
	if e.Name != "" {
		e.to = out.On(e.Name)
	}
	if r, ok := e.to.(lane.Router); ok {
		e.route = r.Route()
	}
}

// emit makes a push that emits on a stream of the instance's operator.
func (t *Type) emit(h Host, s Stream) Push {
	x := h.x
	e := &emitting{Stream: s, Host: h, typ: t}
	if err := e.follow(x.rules); err != nil { // compile has checked this, so the step was made in another way
		return Push{At: func(Ref) { x.setErr(err) }}
	}
	x.emits = append(x.emits, e)
	e.findSteerings()
	if x.out != nil { // a side output is made during a call
		e.bind(x.out)
	}
	if s.Key != nil {
		e.key = s.Key.Keyer()
	}
	p := Push{At: e.value()}
	if e.form.IsBytes() && e.key != nil && e.key.Bytes != nil {
		slow := p
		p.Lent = func(o *Outlet) func([]byte) { return e.word(o, Lend[[]byte](o, slow)) }
		p.Of = p.Lent(new(Outlet))
	}
	return p
}

// value returns the function that emits a value.
//
//go:noinline
func (e *emitting) value() func(Ref) {
	return func(v Ref) {
		if e.x.err != nil {
			return // no step is executed after the first error of a call
		}
		for _, s := range e.steerings {
			s.aim(v, e.x.lastKey)
		}
		r, target := e.route, 0
		switch {
		case r == nil:
			if err := e.row(v); err != nil {
				e.unsent(err, e.typ, v)
			}
			return
		case e.key == nil:
			target = r.Next()
		default:
			hash, err := e.key.hash(v)
			if err != nil {
				e.unsent(err, e.typ, v)
				return
			}
			target = r.OfHash(hash)
		}
		if l := r.Lanes[target]; e.form.IsWords() && l.Room() >= codec.WordsRoom {
			if n := e.form.PutWords((*[codec.WordsRoom]byte)(l.Raw[len(l.Raw):l.Limit]), pointer(v)); n > 0 {
				l.Wrote(n)
				return
			}
		}
		if err := e.write(target, v); err != nil {
			e.unsent(err, e.typ, v)
		}
	}
}

// write writes a value in place if it is likely to fit: one that does not would move to new memory.
func (e *emitting) write(target int, v Ref) (err error) {
	if e.form.IsWords() {
		if n := e.form.PutWords(&e.aside, pointer(v)); n > 0 {
			return e.route.Put(target, e.aside[:n])
		}
	}
	l, dst := e.route.Lanes[target], e.item[:0]
	inPlace := l.Room() > 2*len(e.item)+16
	if inPlace {
		dst = l.Raw[len(l.Raw):len(l.Raw):l.Limit]
	}
	item, err := e.form.Write(dst, pointer(v))
	switch {
	case err != nil:
		return err
	case inPlace && unsafe.SliceData(item) == unsafe.SliceData(dst):
		l.Wrote(len(item))
		return nil
	}
	e.item = item
	return e.route.Put(target, item)
}

func (e *emitting) row(v Ref) error {
	row := e.to.Row()
	if e.form.Append(row, pointer(v)); e.key != nil {
		hash, err := e.key.hash(v)
		if err != nil {
			return err
		}
		row.Key(hash)
	}
	return row.Emit()
}

// word returns the function that emits a value which is one []byte. A short one that is its own key
// is read once, for its hash and its tuple. Others go to slow.
//
//go:noinline
func (e *emitting) word(o *Outlet, slow func([]byte)) func([]byte) {
	keyOf, own := e.key.Bytes, true
	return func(v []byte) {
		r, n := e.route, len(v)
		if r == nil || !own || o.state != 0 || e.x.err != nil || uint(n-1) >= short.Max {
			slow(v)
			return
		}
		if !sameBytes(keyOf(v), v) {
			own = false // or most keys would be computed twice
			slow(v)
			return
		}
		o.state = outletBusy
		lo, hi := short.Halves(v)
		target := r.OfHash(short.Hash(lo, hi, n))
		l, to := r.Lanes[target], (*[2 + short.Max]byte)(e.aside[:])
		inPlace := l.Room() >= len(to)
		if inPlace {
			to = (*[2 + short.Max]byte)(l.Raw[len(l.Raw):l.Limit])
			l.Wrote(2 + n)
		}
		to[0], to[1] = wire.FixArray|1, wire.FixStr|byte(n)
		switch {
		case n >= 8:
			binary.LittleEndian.PutUint64(to[2:], lo)
			binary.LittleEndian.PutUint64(to[n-6:], hi)
		case n >= 4:
			binary.LittleEndian.PutUint32(to[2:], uint32(lo))
			binary.LittleEndian.PutUint32(to[n-2:], uint32(hi))
		default:
			to[2], to[2+n>>1], to[1+n] = byte(lo>>16), byte(lo>>8), byte(lo)
		}
		if !inPlace {
			if err := r.Put(target, e.aside[:2+n]); err != nil {
				word := v // v itself must not move to the heap
				e.unsent(err, e.typ, RefTo(&word))
			}
		}
		o.Leave()
	}
}

func sameBytes(a, b []byte) bool {
	return len(a) == len(b) && unsafe.SliceData(a) == unsafe.SliceData(b)
}
