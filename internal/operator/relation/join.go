package relation

import (
	"unsafe"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/bag"
)

// A Join describes the join of two tables.
type Join struct {
	Name  string
	Sides [2]Side
	Pairs Types
	// Pair sets a pair. One of its rows may be nil.
	Pair func(pair, left, right operator.Ref)
	// Where reports whether two rows of one key are partners. If it is nil, all are.
	Where func(left, right operator.Ref) bool
	// Unpaired makes it a semi join or an anti join, which emits only single rows.
	Unpaired bool
}

// A Side is one input of a join.
type Side struct {
	Row     *operator.Type
	Key     *operator.Keying
	Keyless func(key operator.Ref) bool // may be nil
	Outer   bool                        // its rows without a partner are emitted alone
	Matched bool                        // its rows with a partner are emitted alone
	Bare    bool                        // only the keys of its rows are kept
}

// shows reports whether the side emits a row alone that has a partner, or that has none.
func (s Side) shows(partner bool) bool { return s.Outer && !partner || s.Matched && partner }

// flip returns by how much a row that stays is emitted alone when it gets its first partner or loses its last.
func (s Side) flip(had, has bool) int64 {
	switch {
	case s.shows(had) == s.shows(has):
		return 0
	case s.shows(has):
		return 1
	}
	return -1
}

// The data of an item is its side, plus keyless if its key stands for none, and its row.
const keyless = 2

// Itemizer returns that of the left side, 0, or the right one, 1.
func (s Side) Itemizer(side byte) Itemizer {
	keyer, rows := s.Key.Keyer(), newCoder(s.Row)
	hasNil := s.Key.Form.NilTest()
	return func(key, data []byte, row operator.Ref) (_, _ []byte, err error) {
		key = keyer.Append(key, row)
		keyed := !hasNil(unsafe.Pointer(keyer.Key)) && (s.Keyless == nil || !s.Keyless(keyer.Key))
		switch {
		case keyed && s.Bare:
			data = append(data, side, 0)
		case keyed:
			data, err = rows.append(append(data, side), row)
		case s.Outer:
			data, err = rows.append(append(data, side+keyless), row)
		}
		return key, data, err
	}
}

// A joining is one task of a Join. Each key has a bag for each side.
type joining struct {
	Join
	x     operator.Host
	out   outlet
	bags  *bag.Bags
	rows  [2]*coder
	read  [2]operator.Ref
	names [2][]byte // of the bags of the present key
	other bag.Cursor
	round int64
	residual
}

// Part returns the part of one task.
func (j Join) Part(x operator.Host) *operator.Part {
	s := &joining{Join: j, x: x, out: newOutlet(x, j.Pairs)}
	for i, side := range j.Sides {
		s.rows[i], s.read[i] = newCoder(side.Row), side.Row.Make()
	}
	s.step = &derived{name: j.Name, x: x, kernel: s}
	return s.step.part(2)
}

func (s *joining) open(ctx bolt.Context) (err error) {
	s.bags, err = bag.Open(ctx, "rows", nodeSize(s.x, storedNode))
	return err
}

func (s *joining) apply(c *changes, first bool) (err error) {
	if s.round = c.round; first {
		s.bags.Reset()
	}
	for err == nil && !s.x.Failed() && c.nextKey() {
		if s.Where == nil {
			err = s.applyKey(c)
		} else {
			err = s.applyWhere(c)
		}
	}
	return err
}

// applyKey takes rows away before it adds any. So each pair that it emits is one of the table
// before the round or after it, and none is emitted that the round takes back.
func (s *joining) applyKey(c *changes) error {
	var had, adds [2]bool
	for side := range byte(2) {
		had[side] = !s.bags.Empty(tagged(&s.names[side], c.key, side))
	}
	has, again := had, false
	for c.next() {
		if side := c.data[0]; c.n > 0 {
			adds[side%keyless], again = adds[side%keyless] || side < keyless, true
		} else if err := s.change(c, had); err != nil {
			return err
		}
	}
	for side := range 2 {
		has[side] = adds[side] || had[side] && !s.bags.Empty(s.names[side])
	}
	for side := range 2 {
		sign := s.Sides[side].flip(had[1-side], has[1-side])
		if sign != 0 {
			if err := s.pairAll(side, nil, sign); err != nil {
				return err
			}
		}
	}
	if again {
		for c.again(); c.next(); {
			if c.n < 0 {
				continue
			}
			if err := s.change(c, has); err != nil {
				return err
			}
		}
	}
	return nil
}

// change applies the present change. Partners tells which sides count as having rows.
func (s *joining) change(c *changes, partners [2]bool) error {
	side, row := int(c.data[0]%keyless), c.data[1:]
	alone := c.data[0] >= keyless || !partners[1-side]
	if c.data[0] < keyless && s.bags.Add(s.names[side], row, c.n) < 0 {
		return s.retracted(side, row)
	}
	paired := !alone && !s.Unpaired
	if !paired && !s.Sides[side].shows(!alone) {
		return nil
	}
	if err := s.rows[side].decode(row, s.read[side]); err != nil {
		return err
	}
	if paired {
		return s.pairAll(1-side, s.read[side], c.n)
	}
	s.emit(side, nil, c.n)
	return nil
}

func (s *joining) retracted(side int, row []byte) error {
	if s.Sides[side].Bare {
		return errRetracted("a row")
	}
	return errRetracted("the row " + s.rows[side].show(row))
}

// pairAll emits each row of a side with a partner, which may be nil.
func (s *joining) pairAll(side int, partner operator.Ref, n int64) error {
	for s.other.First(s.bags, s.names[side]); s.other.Valid() && !s.x.Failed(); s.other.Next() {
		if err := s.rows[side].decode(s.other.Item, s.read[side]); err != nil {
			return err
		}
		s.emit(side, partner, n*s.other.Weight)
	}
	return nil
}

// emit emits the row that has been read of a side.
func (s *joining) emit(side int, partner operator.Ref, n int64) {
	if side == 0 {
		s.Pair(s.out.row, s.read[0], partner)
	} else {
		s.Pair(s.out.row, partner, s.read[1])
	}
	s.out.emit(n, s.round)
}
