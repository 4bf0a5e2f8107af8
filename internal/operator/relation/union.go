package relation

import (
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/operator"
)

// A Union describes the rows of several tables together.
type Union struct {
	Name string
	Types
	Tables int
}

// Itemizer returns that of one task. The key is the row.
func (u Union) Itemizer() Itemizer {
	rows := newCoder(u.Row)
	return func(key, data []byte, row operator.Ref) (_, _ []byte, err error) {
		key, err = rows.append(key, row)
		return key, append(data, 0), err
	}
}

// A uniting is one task of a Union. It keeps no rows: it is a step so that its output has the rounds of all inputs.
type uniting struct {
	x   operator.Host
	out outlet
}

// Part returns the part of one task.
func (u Union) Part(x operator.Host) *operator.Part {
	return (&derived{name: u.Name, x: x, kernel: &uniting{x, newOutlet(x, u.Types)}}).part(u.Tables)
}

func (*uniting) open(bolt.Context) error { return nil }

func (s *uniting) apply(c *changes, _ bool) (err error) {
	for err == nil && !s.x.Failed() && c.nextKey() {
		c.next()
		err = s.out.emitBytes(c.key, c.n, c.round)
	}
	return err
}
