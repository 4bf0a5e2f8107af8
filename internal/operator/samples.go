package operator

import (
	"math"
	"math/bits"

	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/codec/shape"
	"github.com/askback/askback/internal/codec/wire"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/tuple"
)

// A KeyedPort is an input of a step with state, as the user has given it to KeyBy.
type KeyedPort struct {
	Port int
	Type *Type
	Key  *Keying
}

// A Sampler keeps a few of the first values that come to a keyed port, and later ones whose keys are
// of a new sort; see savepoint.Samples.
type Sampler struct {
	KeyedPort
	looks int    // at so many values
	skips int    // so many before the next look
	met   uint32 // the traits of their keys
	keyer *Keyer
	form  *valueForm // nil until it is needed

	// A task that gets no input must pass on the samples that it began with.
	fresh, inherited savepoint.Samples
}

// A sampler tries to keep its first values. It passes over one more value after each so many looks,
// up to a limit, so a job at full speed does not notice it.
const (
	sampleTries = 32
	looksASkip  = 1024
	mostSkips   = 1020 // one of 1021 values, which is a prime and so follows no period of the input
)

func newSamplers(ports []KeyedPort) (all []*Sampler) {
	for _, p := range ports {
		all = append(all, &Sampler{KeyedPort: p, keyer: p.Key.Keyer()})
	}
	return all
}

// Sampler returns that of a step which combines: its values do not come by a keyed input.
func (h Host) Sampler() *Sampler {
	if len(h.step.samplers) == 0 {
		return &Sampler{skips: math.MaxInt}
	}
	return h.step.samplers[0]
}

// See looks at a value before the step does.
func (s *Sampler) See(v Ref) {
	if s.skips--; s.skips < 0 {
		s.look(v)
	}
}

func (s *Sampler) look(v Ref) {
	defer func() { _ = recover() }() // the step meets the same panic, under its policy
	s.looks++
	s.skips = min(s.looks/looksASkip, mostSkips)
	if traits := traitsOf(s.keyer.Text(v)); s.looks <= sampleTries || traits&^s.met != 0 {
		s.met |= traits
		s.keep(&s.fresh, v)
	}
}

// The traits of an encoded key: what a function may come to fold, trim, replace or cut. The bits
// from hasLength on tell the magnitude of its length, which for an integer is its width.
const (
	hasUpper = 1 << iota
	hasLower
	hasDigit
	hasBlank
	hasBlankEnd
	hasSign
	hasHighBit
	beginsZero
	isNegative
	hasLength
)

var traitsOfByte = func() (traits [256]uint8) {
	for c := range traits {
		switch {
		case c >= 0x80:
			traits[c] = hasHighBit
		case c <= ' ':
			traits[c] = hasBlank
		case 'A' <= c && c <= 'Z':
			traits[c] = hasUpper
		case 'a' <= c && c <= 'z':
			traits[c] = hasLower
		case '0' <= c && c <= '9':
			traits[c] = hasDigit
		default:
			traits[c] = hasSign
		}
	}
	return traits
}()

func traitsOf(key []byte) uint32 {
	traits := uint32(hasLength) << min(bits.Len(uint(len(key))), 12)
	if len(key) == 0 {
		return traits
	}
	for _, c := range key {
		traits |= uint32(traitsOfByte[c])
	}
	switch first := key[0]; {
	case first <= ' ' || key[len(key)-1] <= ' ':
		traits |= hasBlankEnd
	case first == '0':
		traits |= beginsZero
	case first >= 0xe0 || first >= wire.Int8 && first <= wire.Int64: // as msgpack
		traits |= isNegative
	}
	return traits
}

// keep adds a value to some samples, without all that its key does not depend on. It must have the same key when it is
// read back.
func (s *Sampler) keep(to *savepoint.Samples, v Ref) {
	defer func() { _ = recover() }() // the step meets the same panic, under its policy
	key := s.keyer.Text(v)
	sample := savepoint.Sample{Hash: tuple.Hash(key), Traits: traitsOf(key)}
	if !to.Wants(sample) {
		return
	}
	if s.form == nil {
		if s.form, _ = (&Table{Type: s.Type.Type}).form(); s.form == nil {
			s.skips = math.MaxInt
			return
		}
	}
	encode := func(v Ref) bool {
		var err error
		sample.Value, err = s.form.empty.WriteValue(nil, pointer(v))
		return err == nil
	}
	readBack := func() (own Ref) {
		s.judge(savepoint.Samples{Form: s.form.form, Values: []savepoint.Sample{sample}}, func(v Ref) { own = v })
		return own
	}
	if !encode(v) || !to.Wants(sample) {
		return
	}
	own := readBack()
	same := func() bool { return tuple.Hash(s.keyer.Text(own)) == sample.Hash && encode(own) }
	if own != nil && scrub(reflected(s.Type.Type, own), same) && encode(own) && readBack() != nil {
		to.Add(sample)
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

// samples returns those to store. Disputed ones stay, so that the next program is compared with them too.
func (s *step) samples() (all []savepoint.Samples) {
	if s.disputed != nil {
		return s.disputed
	}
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
			if p.Port == t.Port && in.Key != nil && in.Key.compute != nil {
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
		left := b.Len
		for s.skips < left {
			left -= s.skips + 1
			s.look(b.Enter(b.Len - left - 1))
		}
		s.skips -= left
	}
}
