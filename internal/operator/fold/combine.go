package fold

import (
	"time"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/combine"
)

// Combine makes the step that combines values for a fold, and emits them as values of the type form.
func Combine(x operator.Host, s Spec, form combine.Partial, next func(operator.Ref)) *operator.Part {
	key, c := s.Key.Keyer(), combine.New(s.States, s.Results, s.At, s.Join, form, next)
	sampler := x.Sampler()
	add := func(text []byte, v operator.Ref) {
		if place := c.Slot(text); place != nil {
			if !place.Used {
				place.Begin(text)
				sampler.See(v)
			}
			s.add(place.Value(), v)
			return
		}
		sampler.See(v)
		own := c.Alone()
		s.add(own, v)
		c.Put(text, 0, own)
	}
	in := operator.Push{At: func(v operator.Ref) { add(key.Text(v), v) }}
	if bytes := key.Bytes; bytes != nil {
		own := new([]byte)
		in.Lent = func(o *operator.Outlet) func([]byte) {
			return func(v []byte) {
				if o.Enter() {
					*own = v
					add(bytes(v), operator.RefTo(own))
					o.Leave()
				}
			}
		}
		in.Of = in.Lent(new(operator.Outlet))
	}
	p := c.Part(x)
	p.Ports, p.Tick = []operator.Push{in}, func(time.Time) { c.Flush() }
	return p
}

// Combined returns the spec of the same fold for what Combine emits.
//
//go:noinline
func (s Spec) Combined(form combine.Partial) Spec {
	join := s.Join
	s.combined, s.counts = true, false
	s.add = func(state, v operator.Ref) { join(state, operator.Field(v, form.Value)) }
	return s
}
