package stream

import (
	"errors"
	"fmt"
	"reflect"
	"sync"
	"unsafe"

	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/codec/wire"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/tuple"
)

// A push takes the values that reach a step. It is not generic: a value travels by its address, and what handles values without looking
// into them is compiled once, not for each type. It may have a second form, because Go copies a struct of more than four words through
// memory at each call, while a smaller value that was just computed fits into registers.
type push struct {
	at func(unsafe.Pointer) // takes a value in place, and may change it; the caller does not read it afterwards
	of any                  // a func(T) that takes a value; nil: it would do no more than at
}

// inPlace makes a push of a function that takes values in place. A *T is passed as an address is, so the function is the same.
func inPlace[T any](f func(*T)) push { return push{at: *(*func(unsafe.Pointer))(unsafe.Pointer(&f))} }

// byAddress returns the function of a push that takes values in place.
func byAddress[T any](p push) func(*T) { return *(*func(*T))(unsafe.Pointer(&p.at)) }

// byValue returns the function of a push that takes values.
func byValue[T any](p push) func(T) {
	switch of := p.of.(type) {
	case func(T):
		return of
	case func([]byte): // of a T that is one []byte in memory
		return *(*func(T))(unsafe.Pointer(&of))
	}
	own := new(T) // one for all: there is no allocation per value
	return func(v T) {
		*own = v
		p.at(unsafe.Pointer(own))
	}
}

// ofBytes returns the function of a push whose values are one []byte in memory.
func (p push) ofBytes() func([]byte) {
	if p.of != nil {
		return *(*func([]byte))(unsafe.Pointer(&(*[2]unsafe.Pointer)(unsafe.Pointer(&p.of))[1])) // whatever the name of the type
	}
	own := new([]byte)
	return func(v []byte) {
		*own = v
		p.at(unsafe.Pointer(own))
	}
}

// A valueType is a type of values to the code that is not compiled for it.
type valueType struct {
	reflect.Type
	set  func(to, from unsafe.Pointer) // copies a value
	dead *valueType                    // of dead letters: the type of the value in one
}

var valueTypes sync.Map // by reflect.Type

func typeOf[T any]() *valueType { return knownType(reflect.TypeFor[T](), copyOf[T]) }

func copyOf[T any](to, from unsafe.Pointer) { *(*T)(to) = *(*T)(from) }

func knownType(t reflect.Type, set func(to, from unsafe.Pointer)) *valueType {
	known, ok := valueTypes.Load(t)
	if !ok {
		known, _ = valueTypes.LoadOrStore(t, &valueType{Type: t, set: set})
	}
	return known.(*valueType)
}

// make returns the address of a zero value.
func (t *valueType) make() unsafe.Pointer { return reflect.New(t.Type).UnsafePointer() }

// detach returns the function that replaces the views in a value by copies, so that it may be kept; nil if the type holds none.
func (t *valueType) detach() func(v unsafe.Pointer) { return codec.Detacher(t.Type) }

// fields returns those of the tuples that carry values; an error if these cannot be encoded.
func (t *valueType) fields() ([]string, error) {
	c, err := codec.Exact(t.Type)
	if err != nil {
		return nil, err
	}
	return c.Fields(), nil
}

// fan joins several pushes to one that calls them in order, all but the last with a copy; of one it is that one, of none one that drops.
func (t *valueType) fan(to []push) push {
	switch len(to) {
	case 0:
		return push{at: func(unsafe.Pointer) {}}
	case 1:
		return to[0]
	}
	own, others, last := t.make(), to[:len(to)-1], to[len(to)-1].at
	return push{at: func(v unsafe.Pointer) {
		for i := range others {
			t.set(own, v)
			others[i].at(own)
		}
		last(v)
	}}
}

// An emitting is one stream of an operator, with the emitter of the running call.
type emitting struct {
	stream *channelOut
	form   *codec.Form
	to     tuple.Emitter
}

// follow takes the form that the rules of the task ask for.
func (e *emitting) follow(x *instance) (err error) {
	e.form, err = formUnder(x.rules, e.stream.from.typ.Type, x.op.exact(e.stream))
	return err
}

func (e *emitting) bind(out tuple.Emitter) {
	e.to = out
	if e.stream.name != "" {
		e.to = out.On(e.stream.name)
	}
}

// emit makes a push that emits on a stream of the instance's operator.
func (t *valueType) emit(x *instance, s *channelOut) push {
	e := &emitting{stream: s}
	if err := e.follow(x); err != nil { // compile has checked this, so the step was made in another way
		return push{at: func(unsafe.Pointer) { x.setErr(err) }}
	}
	x.emits = append(x.emits, e)
	var key *keyer
	if s.key != nil {
		key = s.key.keyer()
	}
	mayFail := key != nil && key.form != nil && key.form.MayFail()
	at := func(v unsafe.Pointer) {
		if x.err != nil {
			return // no step is executed after the first error of a call
		}
		row := e.to.Row()
		e.form.Append(row, v)
		if mayFail {
			text, err := key.tryText(v)
			if err != nil {
				x.setErr(err)
				return
			}
			row.Key(tuple.Hash(text))
		} else if key != nil {
			row.Key(tuple.Hash(key.text(v)))
		}
		if err := row.Emit(); err != nil {
			x.setErr(err)
		}
	}
	if !e.form.IsBytes() || key != nil && key.bytes == nil {
		return push{at: at}
	}
	return push{at: at, of: func(v []byte) {
		if x.err != nil {
			return
		}
		row := e.to.Row()
		if len(v) > 0 || v == nil || !e.form.KeepsEmpty() {
			row.Bytes(v)
		} else {
			row.Binary(v)
		}
		if key != nil {
			row.Key(tuple.Hash(key.bytes(v)))
		}
		if err := row.Emit(); err != nil {
			x.setErr(err)
		}
	}}
}

// take makes the function that decodes tuples with these fields and pushes the values.
func (t *valueType) take(f *tuple.Fields, to push, under rules.Rules, toExact bool) (func(tuple.Tuple) error, error) {
	if t.dead != nil {
		return t.takeDead(f, to, under)
	}
	c, err := formUnder(under, t.Type, toExact)
	if err != nil {
		return nil, err
	}
	r, err := c.Bind(f)
	if err != nil {
		return nil, err
	}
	if c.IsBytes() && f.Len() == 1 {
		next := to.ofBytes() // by value: it fits into registers
		return func(t tuple.Tuple) error {
			b := t.Bytes(0)
			if len(b) == 0 {
				if err := t.Err(); err != nil {
					return err
				}
				if !c.KeepsEmpty() || !wire.IsBinary(t.From(0)[0]) {
					b = nil
				}
			}
			next(b)
			return nil
		}, nil
	}
	v := t.make() // one for all: there is no allocation per tuple
	return func(t tuple.Tuple) error {
		if err := r.Decode(t, v); err != nil {
			return err
		}
		to.at(v)
		return nil
	}, nil
}

// summary renders a value for an error of a step. It is called for a value that failed, and may be slow.
func (t *valueType) summary(v unsafe.Pointer) string {
	if t, err := t.encoded(v); err == nil {
		return t.Summary(maxSummary)
	}
	return fmt.Sprintf("%.*v", maxSummary, reflect.NewAt(t.Type, v).Elem())
}

// maxSummary bounds the text of a value in an error, in bytes.
const maxSummary = 512

var errNoTuple = errors.New("stream: no tuple was encoded")

// encoded returns a value as a tuple.
func (t *valueType) encoded(v unsafe.Pointer) (tuple.Tuple, error) {
	c, err := codec.Exact(t.Type)
	if err != nil {
		return tuple.Tuple{}, err
	}
	f, err := tuple.NewFields(c.Fields()...)
	if err != nil {
		return tuple.Tuple{}, err
	}
	var kept keeper
	row := tuple.NewRow(f, &kept).Begin()
	c.Append(row, v)
	if err := row.Emit(); err != nil {
		return tuple.Tuple{}, err
	}
	if kept == nil {
		return tuple.Tuple{}, errNoTuple
	}
	return tuple.Parse(f, kept)
}

// A keeper is a sink of rows that keeps the last one's bytes.
type keeper []byte

func (k *keeper) Take(r *tuple.Row) error {
	*k = append((*k)[:0], r.Encoded()...)
	return nil
}
