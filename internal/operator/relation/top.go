package relation

import (
	"bytes"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/bag"
)

// A Top describes the first N rows of each group.
type Top struct {
	Name string
	Types
	N     int64
	Group *operator.Keying // nil: equal rows are a group
	Order Order
	// Rank returns a function for one task that tells the value by which a row is ordered.
	Rank func() func(row operator.Ref) operator.Ref
}

// Itemizer returns that of one task. The data is the rank and the row, so the row's bytes break ties.
func (t Top) Itemizer() Itemizer {
	if t.Group == nil {
		return distinctRows(t.Row)
	}
	rows := newCoder(t.Row)
	keyer, rank := t.Group.Keyer(), t.Rank()
	return func(key, data []byte, row operator.Ref) (_, _ []byte, err error) {
		data, err = rows.appendTail(t.Order(data, rank(row)), row)
		return keyer.Append(key, row), data, err
	}
}

// A ranking is one task of a Top. A group has two bags: the rows that are emitted, and all others.
// So a change costs the same for any N.
type ranking struct {
	Top
	x                operator.Host
	out              outlet
	bags             *bag.Bags
	top, rest, count []byte // name the bags of the present key; the third has one item, whose weight is that of the first
	best, worst      bag.Cursor
	in, gone         []byte
}

// Part returns the part of one task.
func (t Top) Part(x operator.Host) *operator.Part {
	return (&derived{name: t.Name, x: x, kernel: &ranking{Top: t, x: x, out: newOutlet(x, t.Types)}}).part(1)
}

func (s *ranking) open(ctx bolt.Context) (err error) {
	s.bags, err = bag.Open(ctx, "rows", nodeSize(s.x, storedNode))
	return err
}

func (s *ranking) apply(c *changes, first bool) (err error) {
	if first {
		s.bags.Reset()
	}
	for err == nil && !s.x.Failed() && c.nextKey() {
		err = s.applyKey(c)
	}
	return err
}

func (s *ranking) applyKey(c *changes) error {
	top, rest := tagged(&s.top, c.key, 0), tagged(&s.rest, c.key, 1)
	had := s.bags.Weight(tagged(&s.count, c.key, 2), nil)
	has := had
	for c.next() {
		n := c.n
		if n < 0 {
			n = max(n, -s.bags.Weight(rest, c.data))
		}
		if n != 0 {
			s.bags.Add(rest, c.data, n)
		}
		if n = c.n - n; n == 0 {
			continue
		}
		if has += n; s.bags.Add(top, c.data, n) < 0 {
			return errRetracted("the row " + s.out.show(tail(c.data)))
		}
		if err := s.out.emitBytes(tail(c.data), n, c.round); err != nil {
			return err
		}
	}
	for s.best.First(s.bags, rest); s.best.Valid() && !s.x.Failed(); s.best.First(s.bags, rest) {
		s.in = append(s.in[:0], s.best.Item...)
		n := min(s.best.Weight, s.N-has)
		if has += n; n == 0 {
			if s.worst.Last(s.bags, top); bytes.Compare(s.in, s.worst.Item) >= 0 {
				break
			}
			n, s.gone = min(s.best.Weight, s.worst.Weight), append(s.gone[:0], s.worst.Item...)
			if err := s.move(s.gone, -n, c.round); err != nil {
				return err
			}
		}
		if err := s.move(s.in, n, c.round); err != nil {
			return err
		}
	}
	if has != had {
		s.bags.Add(s.count, nil, has-had)
	}
	return nil
}

// move moves a row to the top, or from it if n is negative.
func (s *ranking) move(item []byte, n, round int64) error {
	s.bags.Add(s.rest, item, -n)
	s.bags.Add(s.top, item, n)
	return s.out.emitBytes(tail(item), n, round)
}
