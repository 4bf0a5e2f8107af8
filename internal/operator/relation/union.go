package relation

import (
	"hash/crc32"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/bag"
)

// A Union describes the rows of several tables together.
type Union struct {
	Name string
	Types
	Tables int
}

// WholeRows returns the itemizer of one task whose key is the row, and whose data is a mark.
func WholeRows(row *operator.Type, mark byte) Itemizer {
	rows := newCoder(row)
	return func(key, data []byte, row operator.Ref) (_, _ []byte, err error) {
		key, err = rows.append(key, row)
		return key, append(data, mark), err
	}
}

// Checksum returns one of some rows, whatever their order.
func Checksum(t *operator.Type, rows []operator.Ref) (sum uint32, err error) {
	if err := Check(t.Type); err != nil {
		return 0, err
	}
	coder := newCoder(t)
	var encoded []byte
	for _, row := range rows {
		encoded, err = coder.append(encoded[:0], row)
		if err != nil {
			return 0, err
		}
		sum += crc32.ChecksumIEEE(encoded)
	}
	return sum, nil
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

// An Except describes the different rows of one table that another does not have. Their items are marked 0 and 1.
type Except struct {
	Name string
	Types
}

// An excepting is one task of an Except. The bag of a row has the mark of each table that has the row.
type excepting struct {
	x    operator.Host
	out  outlet
	bags *bag.Bags
	last bag.Cursor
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

func (s *excepting) applyKey(c *changes) error {
	was := s.weight(c.key)
	for c.next() {
		weight := s.bags.Add(c.key, c.data, c.n)
		if weight < 0 {
			return errRetracted("the row " + s.out.show(c.key))
		}
	}
	is := s.weight(c.key)
	if is == was {
		return nil
	}
	return s.out.emitBytes(c.key, is-was, c.round)
}

// weight returns how often the result has a row.
func (s *excepting) weight(row []byte) int64 {
	s.last.Last(s.bags, row)
	if s.last.Valid() && s.last.Item[0] == 0 {
		return 1
	}
	return 0
}
