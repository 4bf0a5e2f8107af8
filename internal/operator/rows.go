package operator

import (
	"bytes"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/source/position"
	"github.com/askback/askback/internal/operator/contract"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/stored/meaning"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/spout"
)

// Rows describes an operator of package topology in one task.
type Rows struct {
	Name      string
	Made      any      // the bolt or the spout, prepared
	Fused     []string // the bolts that a spout's rows run through, which keep no state
	Sink      bool     // no operator reads it
	Semantics string   // as declared

	Meaning  savepoint.Meaning
	Position savepoint.Position // of its first step
}

// Stateless returns the instance of an operator without steps.
func Stateless(ctx bolt.Context) *Instance {
	return &Instance{op: &Operator{Meaning: func() *meaning.Operator { return new(meaning.Operator) }}, task: ctx, rules: rules.Rules(ctx.Task().Rules)}
}

// Instance returns what exports and imports the operator's state. It executes nothing. A bolt or a spout is one
// step, and so is each bolt of a chain.
func (r Rows) Instance(ctx bolt.Context) *Instance {
	x := Stateless(ctx)
	x.semantics = r.Semantics
	add := func(name string, user any) *step {
		_, commits := user.(bolt.Committer)
		s := &step{Step: &Step{Name: name, Sink: commits, Meaning: r.Meaning}, Part: &Part{User: user}, ofRows: true}
		s.Position, r.Position = r.Position, r.Position.After(name)
		s.heir = contract.TaskOf(ctx).Adopted(name)
		x.steps = append(x.steps, s)
		return s
	}
	switch made := r.Made.(type) {
	case spout.Spout:
		source := unwrapped(made)
		if typed, ok := source.(*reader); ok {
			return typed.Instance
		}
		s := add(r.Name, nil)
		s.Source, s.Reading, s.raw = source, &Reading{Reader: source}, ctx.State()
		for _, name := range r.Fused {
			add(name, nil)
		}
	case contract.Chain[bolt.Bolt]:
		made.Parts(func(name string, b bolt.Bolt) { add(name, b).raw = ctx.State().Within(name) })
	case MutedBolt:
		add(r.Name, nil).muted = &muted{saves: true}
	default:
		add(r.Name, made).raw = ctx.State()
	}
	if last := x.steps[len(x.steps)-1]; r.Sink {
		last.Sink = true
	}
	return x
}

// unwrapped returns the spout in all wrappers that add nothing of worth to its position. Any other
// wrapper, such as spout.Repeat, is the source itself, and its position stays with its task.
func unwrapped(s spout.Spout) spout.Spout {
	for {
		switch w := s.(type) {
		case *reader:
			return s
		case contract.Through[spout.Spout]:
			s = w.Source()
		case position.Wrapper:
			at := s.Position(nil)
			source, own := w.Unwrap(at)
			inner, ok := source.(spout.Spout)
			if !ok || !bytes.Equal(own, at) {
				return s
			}
			s = inner
		default:
			return s
		}
	}
}
