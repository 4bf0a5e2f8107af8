package relation

import (
	"bytes"
	"reflect"
	"strings"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/bag"
)

// A Compare describes the rows of a table whose value comes after a bound, which another table has. Each task has some
// of the rows, and all bounds.
//
// The key of an item is its value in the form of an Order. The data of a row is 0 and the row. That of a bound is one
// byte: 0 if rows of its own value pass, and else 1. So a row passes if its key and data are not before those of the
// first bound.
type Compare struct {
	name string
	Types
	order  Order
	null   null
	strict bool // a row whose value equals the bound does not pass
}

// NewCompare takes the type of the values, and one of the comparisons >, >=, < and <=.
func NewCompare(name string, rows Types, values reflect.Type, comparison string) (c Compare, err error) {
	c = Compare{name: name, Types: rows, null: nullOf(values), strict: !strings.HasSuffix(comparison, "=")}
	c.order, err = OrderOf(c.null.of, strings.HasPrefix(comparison, "<"))
	return c, err
}

// Rows returns the itemizer of the rows, in one task.
func (c Compare) Rows(value func(row operator.Ref) operator.Ref) Itemizer {
	rows := newCoder(c.Row)
	return func(key, data []byte, row operator.Ref) (_, _ []byte, err error) {
		v := value(row)
		if c.null.is(v) {
			return key, data, nil
		}
		data, err = rows.appendTail(append(data, 0), row)
		return c.order(key, c.null.value(v)), data, err
	}
}

// Bounds is Rows for the bounds.
func (c Compare) Bounds(value func(row operator.Ref) operator.Ref) Itemizer {
	mark := byte(0)
	if c.strict {
		mark = 1
	}
	return func(key, data []byte, row operator.Ref) (_, _ []byte, _ error) {
		v := value(row)
		if c.null.is(v) {
			return key, data, nil
		}
		return c.order(key, c.null.value(v)), append(data, mark), nil
	}
}

// A comparing is one task of a Compare. It has two bags: all rows, and all bounds.
type comparing struct {
	x            operator.Host
	out          outlet
	bags         *bag.Bags
	rows, bounds []byte // name the bags
	at           bag.Cursor
	item         []byte
	was, is      []byte // the first bound before the round and after it; empty if there is none
}

// Part returns the part of one task.
func (c Compare) Part(x operator.Host) *operator.Part {
	s := &comparing{x: x, out: newOutlet(x, c.Types), rows: []byte{0}, bounds: []byte{1}}
	return (&derived{name: c.name, x: x, kernel: s}).part(2)
}

func (s *comparing) open(ctx bolt.Context) (err error) {
	s.bags, err = bag.Open(ctx, "rows", nodeSize(s.x, storedNode))
	return err
}

// apply takes rows away under the old bound, moves the bound over the rows that stay, and adds rows under the new one.
func (s *comparing) apply(c *changes, first bool) error {
	if first {
		s.bags.Reset()
	}
	s.was = s.firstBound(s.was)
	if err := s.pass(c, false); err != nil {
		return err
	}
	s.is = s.firstBound(s.is)
	if err := s.move(c.round); err != nil {
		return err
	}
	c.rewind()
	return s.pass(c, true)
}

func (s *comparing) firstBound(buffer []byte) []byte {
	s.at.First(s.bags, s.bounds)
	return append(buffer[:0], s.at.Item...)
}

func passes(item, bound []byte) bool { return len(bound) > 0 && bytes.Compare(item, bound) >= 0 }

// pass applies the changes that add rows, or all others.
func (s *comparing) pass(c *changes, adds bool) (err error) {
	for err == nil && !s.x.Failed() && c.nextKey() {
		for err == nil && c.next() {
			isBound := len(c.data) == 1
			s.item = append(append(s.item[:0], c.key...), c.data...)
			switch {
			case isBound && !adds:
				err = s.changeBound(c.n)
			case !isBound && adds && c.n > 0:
				err = s.changeRow(c, s.is)
			case !isBound && !adds && c.n < 0:
				err = s.changeRow(c, s.was)
			}
		}
	}
	return err
}

func (s *comparing) changeBound(n int64) error {
	weight := s.bags.Add(s.bounds, s.item, n)
	if weight < 0 {
		return errRetracted("a bound")
	}
	return nil
}

func (s *comparing) changeRow(c *changes, bound []byte) error {
	weight := s.bags.Add(s.rows, s.item, c.n)
	switch {
	case weight < 0:
		return errRetracted("the row " + s.out.show(tail(s.item)))
	case passes(s.item, bound):
		return s.out.emitBytes(tail(s.item), c.n, c.round)
	}
	return nil
}

// move emits the rows between the old bound and the new one.
func (s *comparing) move(round int64) (err error) {
	from, to, sign := s.is, s.was, int64(1)
	if len(s.is) == 0 || passes(s.is, s.was) {
		from, to, sign = s.was, s.is, -1
	}
	if len(from) == 0 {
		return nil
	}
	s.at.Seek(s.bags, s.rows, from)
	for err == nil && !s.x.Failed() && s.at.Valid() && !passes(s.at.Item, to) {
		err = s.out.emitBytes(tail(s.at.Item), sign*s.at.Weight, round)
		s.at.Next()
	}
	return err
}
