package stream

import (
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/stored/meaning"
)

// Meaning implements meaning.Describer.
func (x *instance) Meaning() *meaning.Operator { return x.op.meaning() }

// Meaning implements meaning.Describer.
func (r readers) Meaning() *meaning.Operator { return r.op.meaning() }

// meaning describes the operator for the plan's version.
func (o *operator) meaning() *meaning.Operator {
	m := &meaning.Operator{Identifies: o.nodes[0].identified()}
	for _, n := range o.nodes {
		if s := n.meaning(); s.Kind != "" {
			m.Steps = append(m.Steps, s)
		}
	}
	for _, s := range o.streams {
		if form, err := codec.For(s.from.typ.Type); err == nil { // else Build fails
			m.Values = append(m.Values, form.Layout())
		}
	}
	return m
}

// meaning describes the state of a step. Its kind is empty if the step keeps none.
func (n *node) meaning() meaning.Step {
	s := n.state
	s.Name, s.Clocked = n.name, n.clocked
	if n.writer != nil {
		if _, saves := n.writer().(bolt.Snapshotter); saves {
			s.Kind = meaning.Sink
		}
	}
	for _, p := range n.ports {
		if p.key != nil {
			s.Keys = append(s.Keys, p.key.form.Layout())
		}
	}
	return s
}
