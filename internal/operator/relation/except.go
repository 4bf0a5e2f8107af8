package relation

import (
	"bytes"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/bag"
)

// An Except describes the different rows of one table that another does not have.
type Except struct {
	Name string
	Types
}

// Left returns the itemizer of the first table, in one task. The data is 0 and the row.
func (e Except) Left() Itemizer {
	rows := distinctRows(e.Row)
	return func(key, data []byte, row operator.Ref) (_, _ []byte, _ error) {
		return rows(key, append(data, 0), row)
	}
}

// Right returns that of the other table. The data is 1.
func (e Except) Right() Itemizer {
	rows := distinctRows(e.Row)
	return func(key, data []byte, row operator.Ref) (_, _ []byte, err error) {
		key, data, err = rows(key, data, row)
		return key, append(data[:0], 1), err
	}
}

// An excepting is one task of an Except. Equal rows have one bag.
type excepting struct {
	x       operator.Host
	out     outlet
	bags    *bag.Bags
	at      bag.Cursor
	was, is []byte
}

// Part returns the part of one task.
func (e Except) Part(x operator.Host) *operator.Part {
	return (&derived{name: e.Name, x: x, kernel: &excepting{x: x, out: newOutlet(x, e.Types)}}).part(2)
}

func (s *excepting) open(ctx bolt.Context) (err error) {
	s.bags, err = bag.Open(ctx, "rows", nodeSize(s.x, storedNode))
	return err
}

func (s *excepting) apply(c *changes, first bool) (err error) {
	if first {
		s.bags.Reset()
	}
	for err == nil && !s.x.Failed() && c.nextKey() {
		err = s.applyKey(c)
	}
	return err
}

func (s *excepting) applyKey(c *changes) (err error) {
	s.was = s.result(s.was[:0], c.key)
	for c.next() {
		weight := s.bags.Add(c.key, c.data, c.n)
		if weight < 0 {
			return errRetracted("a row")
		}
	}
	s.is = s.result(s.is[:0], c.key)
	if bytes.Equal(s.was, s.is) {
		return nil
	}
	if len(s.was) > 0 {
		err = s.out.emitBytes(tail(s.was), -1, c.round)
	}
	if len(s.is) > 0 && err == nil {
		err = s.out.emitBytes(tail(s.is), 1, c.round)
	}
	return err
}

// result appends the item that stands for the rows of a key, unless the second table has one of them.
func (s *excepting) result(dst, key []byte) []byte {
	s.at.Last(s.bags, key)
	if s.at.Valid() && s.at.Item[0] == 0 {
		return append(dst, s.at.Item...)
	}
	return dst
}
