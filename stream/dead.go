package stream

import (
	"fmt"
	"unsafe"

	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// declareDead declares the policy DeadLetter for a step that reads values of one type.
func (n *node) declareDead(typ *valueType) {
	for _, p := range n.ports {
		if p.typ != typ {
			n.t.reject(n.name, "its dead letters are values of %s: DeadLetters[%s] was called", p.typ, typ)
			return
		}
	}
	n.policies = append(n.policies, topology.DeadLetter)
}

// takeDead is take for dead letters: t is the type of Dead[T], and they have the fields id, error and tuple.
func (t *valueType) takeDead(f *tuple.Fields, to push, under rules.Rules) (func(tuple.Tuple) error, error) {
	c, err := formUnder(under, t.dead.Type, false)
	if err != nil {
		return nil, err
	}
	fields, err := tuple.NewFields(c.Fields()...)
	if err != nil {
		return nil, err
	}
	r, err := c.Bind(fields)
	if err != nil {
		return nil, err
	}
	id, reason, value := f.Index("id"), f.Index("error"), f.Index("tuple")
	if id < 0 || reason < 0 || value < 0 {
		return nil, fmt.Errorf("stream: the stream of dead letters has the fields %v", f)
	}
	d := t.make()
	head, v := (*deadHead)(d), unsafe.Add(d, t.Field(2).Offset)
	return func(t tuple.Tuple) error {
		*head = deadHead{t.String(id), t.String(reason)}
		letter, err := tuple.Parse(fields, t.Bytes(value))
		if err != nil {
			return err
		}
		if err := r.Decode(letter, v); err != nil {
			return err
		}
		to.at(d)
		return nil
	}, nil
}

// A deadHead is what each Dead begins with.
type deadHead struct{ id, reason string }
