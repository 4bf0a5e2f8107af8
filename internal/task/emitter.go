package task

import (
	"fmt"

	"github.com/askback/askback/internal/codec/lane"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// A stream is the emitter of one stream, and the sink of its rows.
type stream struct {
	to     *outputs
	name   string
	row    *tuple.Row
	routes []route
	only   *route // the one route, if it is plain and no tracker follows the tuples
	roots  bool   // its tuples are roots of trees, which the tracker follows
	rows   uint64 // emitted as rows, each once however many operators read it
}

type route struct {
	router   *topology.Router
	keys     []int // see keyFields
	outs     []*outputChannel
	numbers  []int32 // of outs, for a sheaf: a look at the channel itself would miss the cache
	grouping topology.Grouping
	tag      []byte         // of its stream; nil unless some of outs have a carrier
	steering *lane.Steering // nil: the router picks
	stateful bool           // the router must remember its state at the beginning of the running call
	call     uint64         // in which it has done so last
	decimals []decimalKey
}

// on returns the emitter of a stream; for an undeclared stream, one that fails with that error.
func (o *outputs) on(name string) *stream {
	for _, s := range o.streams {
		if s.name == name {
			return s
		}
	}
	err := fmt.Errorf("operator %q emits on stream %q, which it does not declare; add .Stream(%[2]q, fields…) to the topology", o.operator, name)
	if name == "" {
		err = fmt.Errorf("operator %q emits, but declares no fields; add .Fields(…) to the topology", o.operator)
	}
	s := &stream{to: o, name: name}
	s.row = tuple.NewBrokenRow(err, s)
	return s
}

// Row implements tuple.Emitter.
func (s *stream) Row() *tuple.Row { return s.row.Begin() }

// Emit implements tuple.Emitter.
func (s *stream) Emit(values ...any) error { return s.Row().Values(values...).Emit() }

// Refuse implements tuple.Refuser.
func (s *stream) Refuse(err error) { s.to.refuse(err) }

// On implements tuple.Emitter.
func (s *stream) On(name string) tuple.Emitter { return s.to.on(name) }

// Take implements tuple.Sink: it routes a row and appends it to the open frames of its channels.
func (s *stream) Take(r *tuple.Row) error {
	o := s.to
	item := r.Encoded()
	if len(item) > o.most {
		return o.refuse(s.tooLarge(len(item)))
	}
	s.rows++
	rt := s.only
	if rt == nil {
		return s.route(r)
	}
	var k int
	if hash, ok := r.Hashed(); ok {
		k = rt.router.OfHash(hash)
	} else if hash, ok := r.KeyHash(); ok && rt.grouping == topology.Keyed {
		k = rt.router.OfHash(hash)
	} else {
		var err error
		if k, err = o.pick(rt, r); err != nil {
			return o.refuse(err)
		}
	}
	if o.sheaf != nil && o.sheaf.AppendShort(int(rt.numbers[k]), item) {
		return nil
	}
	if ch := rt.outs[k]; ch.appends != o.call || !ch.builder.AppendShort(item) {
		o.put(ch, item)
		return o.stopped
	}
	return nil
}

// route is Take for a stream with any routes.
func (s *stream) route(r *tuple.Row) error {
	o, item := s.to, r.Encoded()
	if s.roots {
		o.tracker.Begin()
	}
	for i := range s.routes {
		rt := &s.routes[i]
		if rt.stateful {
			if rt.call != o.call {
				rt.call = o.call
				rt.router.Mark()
			}
			if rt.router.Asks() {
				o.settle(rt.router)
			}
		}
		item := item
		if rt.steering != nil {
			item = o.steer(rt, item)
		}
		if size := len(rt.tag) + len(item); size > o.most {
			return o.refuse(s.tooLarge(size))
		}
		k, err := o.pick(rt, r)
		switch {
		case err != nil:
			return o.refuse(err)
		case k == topology.AllTargets:
			for k := range rt.outs {
				o.putTuple(rt, k, item)
			}
		case k == topology.SomeTargets:
			for _, k := range rt.router.Picked() {
				o.putTuple(rt, k, item)
			}
		default:
			o.putTuple(rt, k, item)
		}
	}
	if s.roots {
		o.tracker.Emitted(item, o.birth, o.now)
	}
	return o.stopped
}

func (s *stream) tooLarge(size int) error {
	return fmt.Errorf("a tuple of %d bytes on stream %q of operator %q is larger than a message may be (%d bytes); emit it in parts",
		size, s.name, s.to.operator, s.to.most)
}

// Err returns the error of the running call's outputs. An operator that is composed of others reads it.
func (s *stream) Err() error { return s.to.err }

// Forgive lets the running call go on after a tuple was refused: the operator has applied a policy to it.
func (s *stream) Forgive() { s.to.err = nil }
