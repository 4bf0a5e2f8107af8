package operator

import (
	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/codec/shape"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/tuple"
)

// A KeyedPort is an input of a step with state, as the user has given it to KeyBy.
type KeyedPort struct {
	Port int
	Type *Type
	Key  *Keying
}

// A Sampler keeps a few of the first values that come to a keyed port; see savepoint.Samples.
type Sampler struct {
	KeyedPort
	tries int // how many more values it looks at
	keyer *Keyer
	form  *valueForm // nil until it is needed

	// A task that gets no input must pass on the samples that it began with.
	fresh, inherited savepoint.Samples
}

const sampleTries = 32

func newSamplers(ports []KeyedPort) (all []*Sampler) {
	for _, p := range ports {
		all = append(all, &Sampler{KeyedPort: p, tries: sampleTries, keyer: p.Key.Keyer()})
	}
	return all
}

// Sampler returns that of a step which combines: its values do not come by a keyed input.
func (h Host) Sampler() *Sampler {
	if len(h.step.samplers) == 0 {
		return new(Sampler)
	}
	return h.step.samplers[0]
}

// See looks at a value before the step does.
func (s *Sampler) See(v Ref) {
	if s.tries > 0 {
		s.tries--
		s.keep(&s.fresh, v)
	}
}

// keep adds a value to some samples, if it has the same key when it is read back.
func (s *Sampler) keep(to *savepoint.Samples, v Ref) {
	defer func() { _ = recover() }() // the step meets the same panic, under its policy
	hash := tuple.Hash(s.keyer.Text(v))
	if !to.Wants(hash) {
		return
	}
	if s.form == nil {
		if s.form, _ = (&Table{Type: s.Type.Type}).form(); s.form == nil {
			s.tries = 0
			return
		}
	}
	value, err := s.form.empty.WriteValue(nil, pointer(v))
	one := savepoint.Samples{Form: s.form.form, Values: []savepoint.Sample{{Value: value, Hash: hash}}}
	if err == nil && s.judge(one, func(Ref) {}) == savepoint.SameKeys && !to.Add(one.Values...) && len(to.Values) > 0 && to == &s.fresh {
		s.tries = 0 // there is no more room
	}
}

// judge computes the keys of samples again. It yields the whole values that have kept theirs.
func (s *Sampler) judge(samples savepoint.Samples, yield func(Ref)) (verdict savepoint.Verdict) {
	defer func() {
		if recover() != nil {
			verdict = max(verdict, savepoint.UnknownKeys)
		}
	}()
	form, ok := shape.Parse(samples.Form)
	if !ok {
		return savepoint.UnknownKeys
	}
	fit := form.Fit(shape.Target{Type: s.Type.Type, ShapeOf: codec.Shapes(form.Encoding, s.Type.Type), Drops: func(string) bool { return true }})
	whole := len(fit.Added)+len(fit.Dropped) == 0
	for _, sample := range samples.Values {
		v := s.Type.Make()
		if len(fit.Misfits) > 0 || fit.Read(sample.Value, pointer(v)) != nil {
			return max(verdict, savepoint.UnknownKeys)
		}
		switch same := tuple.Hash(s.keyer.Text(v)) == sample.Hash; {
		case same && whole:
			yield(v)
		case whole:
			verdict = savepoint.OtherKeys
		case !same:
			verdict = savepoint.UnknownKeys
		}
	}
	return verdict
}

// judge implements savepoint.Declared.Keys. The inputs of a Process have no fixed places, so any
// port will do that gives the same keys.
func (s *step) judge(samples savepoint.Samples) savepoint.Verdict {
	verdict := savepoint.UnknownKeys
	for _, p := range s.samplers {
		if joins := len(s.Meaning.Inputs) > 0; joins && p.Port != samples.Port {
			continue
		}
		v := p.judge(samples, func(Ref) {})
		if v == savepoint.SameKeys {
			return v
		}
		verdict = max(verdict, v)
	}
	return verdict
}

func (s *step) samples() (all []savepoint.Samples) {
	for _, p := range s.samplers {
		own := p.fresh
		if own.Add(p.inherited.Values...); len(own.Values) > 0 {
			own.Port, own.Form = p.Port, p.form.form
			all = append(all, own)
		}
	}
	return all
}

// samplersOf returns the samplers of the ports that read an input.
func (x *Instance) samplersOf(in *Input) (all []*Sampler) {
	for _, t := range in.Targets {
		for _, p := range x.steps[t.Step].samplers {
			if p.Port == t.Port && in.Key != nil && in.Key.compute != nil && x.rules.DescribesState() {
				all = append(all, p)
			}
		}
	}
	return all
}

// sampled returns the push as one whose values some samplers see first. It is for the tuples that
// are taken one by one.
func (p Push) sampled(by []*Sampler) Push {
	for _, s := range by {
		next := p.At
		p = Push{At: func(v Ref) {
			s.See(v)
			next(v)
		}}
	}
	return p
}

// sample shows the values of a batch to its samplers.
func (b *Batch) sample() {
	for _, s := range b.samplers {
		for i := range min(b.Len, s.tries) {
			s.See(b.Enter(i))
		}
	}
}
