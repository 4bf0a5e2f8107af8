package process

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/expiry"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/state"
)

// keys encodes the keys of a state or of timers.
type keys struct {
	operator.KeyType
	Views bool         // a decoded key refers to its text
	key   operator.Ref // of the running method
	buf   []byte

	homes *keyed.Homes // nil unless the step is divisible
}

// openKeys checks the name and the keys of a state or of timers.
func openKeys(name string, t reflect.Type, key operator.Ref) (keys, error) {
	if !msgid.ValidName(name) {
		return keys{}, fmt.Errorf("%w: want 1 to 64 of A-Z a-z 0-9 _ -", state.ErrName)
	}
	typ, err := operator.KeyTypeFor(t)
	return keys{KeyType: typ, Views: typ.HoldsViews(), key: key}, err
}

// Text encodes the key. The result is valid until the next call.
func (k *keys) Text() []byte {
	k.buf = k.Encode(k.buf[:0], k.key)
	return k.buf
}

// A State is the part of a stream.State that is not compiled for its types.
type State struct {
	keys
	Detach    func(operator.Ref) // of values; nil: they hold no views
	p         *Task
	name      string
	values    *keyed.Map
	lifetimes *expiry.Lifetimes // nil: keys are kept until they are deleted
	former    *expiry.Former    // in place of lifetimes, under the rules of formats 1 and 2
}

// OpenState opens a state whose keys are of a type. Its methods go by the key at the address key.
func OpenState[V any](p *Task, name string, typ reflect.Type, key operator.Ref) (*State, *state.Map[string, V], error) {
	k, err := openKeys(name, typ, key)
	if err != nil {
		return nil, nil, err
	}
	values, err := state.Open[string, V](p.own, name)
	if err != nil {
		return nil, nil, err
	}
	s := &State{keys: k, Detach: operator.TypeOf[V]().Detach(), p: p, name: name}
	p.Copies = p.Copies || s.Detach != nil
	s.values = (*keyed.Map)(values)
	if err := (*keyed.Store)(p.own.State()).Entrust(s.values); err != nil {
		return nil, nil, err
	}
	if err := p.track(&s.keys, s.values); err != nil {
		return nil, nil, err
	}
	t := operator.ByKey(name, values)
	p.export(&s.keys, t)
	t.Homes = s.homes
	p.x.Serves(&operator.Served{Table: t.After(p.begin), State: name, Keys: typ, Value: t.Type})
	return s, values, nil
}

// errOpenedLate occurs when a method opens timers or expiring state. Time would not pass for them, and no restore would find them.
var errOpenedLate = errors.New("the step is running already: open it in the processor's method Open(*stream.Context) error")

// Expire has the keys expire. Forget deletes the value of one.
func (s *State) Expire(after time.Duration, forget func(key string)) (err error) {
	switch p := s.p; {
	case p.opened:
		return errOpenedLate
	case p.x.Rules().ProcessGoesByWatermarks():
		s.former, err = expiry.OpenFormer(p.own, s.name, after, forget)
		p.expiries = append(p.expiries, s.former)
	default:
		s.lifetimes, err = expiry.OpenLifetimes(p.x, p.own, s.name, after, &p.Time, forget)
		p.lifetimes = append(p.lifetimes, s.lifetimes)
		p.expiring = append(p.expiring, s)
		p.export(&s.keys, s.lifetimes.Tables(s.name)...)
	}
	return err
}

// Written is Text for a key that is written.
func (s *State) Written() []byte {
	text := s.Text()
	switch {
	case s.lifetimes != nil:
		s.lifetimes.Write(text)
	case s.former != nil:
		s.former.Write(text)
	}
	return text
}

// Hidden reports whether a key is there, and has expired for the running call.
func (s *State) Hidden(text []byte) bool { return s.lifetimes != nil && s.lifetimes.Hidden(text) }

// CountHidden returns how many keys are hidden.
func (s *State) CountHidden() int {
	if s.lifetimes == nil {
		return 0
	}
	return s.lifetimes.CountHidden()
}

// Removed takes note that a key is deleted.
func (s *State) Removed(text []byte) {
	switch {
	case s.lifetimes != nil:
		s.lifetimes.Remove(text)
	case s.former != nil:
		s.former.Remove(operator.View(text))
	}
}

// Read decodes a stored key. If it is of another type, the task fails.
func (s *State) Read(text []byte, key operator.Ref) bool {
	err := s.Decode(text, key)
	if err != nil {
		s.p.x.Fail(bolt.Permanent(fmt.Errorf("state %q holds a key of another type: open it with the type that it was written with: %w", s.name, err)))
	}
	return err == nil
}

// export declares tables. Their keys count as those of the inputs if all of these have their type,
// until a call uses another one.
func (p *Task) export(k *keys, tables ...operator.Table) {
	for _, t := range tables {
		if !p.keyedBy(k) {
			t.Scope = operator.OfTask
		}
		t.Key, t.Homes = k.Form.Layout(), k.homes
		p.x.Exports(t.After(p.begin)) // which converts what formats 1 and 2 stored
	}
}

// keyedBy reports whether all inputs come by keys of that type.
func (p *Task) keyedBy(k *keys) bool {
	return !slices.ContainsFunc(p.Ports, func(in Port) bool { return in.Key == nil || in.Key.Type != k.Type })
}

// imported begins the lifetimes of keys that were exported or loaded without any: they are written at an unknown time.
func (p *Task) imported() {
	for _, s := range p.expiring {
		if s.lifetimes.Len() == s.values.Len() {
			continue
		}
		p.begin()
		p.Call = expiry.Call{At: p.Mark, Kind: expiry.AtUnknown}
		for r := s.values.From(0); r.Value != nil; r = s.values.From(r.Number + 1) {
			if !s.lifetimes.Has(r.Key()) {
				s.lifetimes.Write(r.Key())
			}
		}
	}
}
