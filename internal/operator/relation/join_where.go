package relation

import "github.com/askback/askback/bolt"

// A residual is what a join with a condition needs. The rows of a key then differ in their partners. So a side that
// emits rows alone has a second bag for each key, in which the weight of a row is the number of its partners.
type residual struct {
	step    *derived
	counts  [2][]byte // name those bags of the present key
	singles [2]net    // the changes of the rows that are emitted alone
}

// applyWhere is applyKey for a join with a condition. It takes rows away before it adds any, so the condition sees
// only rows that were in their tables at the same time.
func (s *joining) applyWhere(c *changes) error {
	for side := range byte(2) {
		tagged(&s.names[side], c.key, side)
		tagged(&s.counts[side], c.key, 2+side)
		s.singles[side].reset()
	}
	for _, adds := range [2]bool{false, true} {
		for c.again(); c.next(); {
			if adds != (c.n > 0) {
				continue
			}
			if err := s.changeWhere(c); err != nil {
				return err
			}
		}
	}
	for side := range s.singles {
		for _, e := range s.singles[side].sums() {
			if err := s.rows[side].decode(s.singles[side].row(e), s.read[side]); err != nil {
				return err
			}
			s.emit(side, nil, e.n)
		}
	}
	return nil
}

// changeWhere applies the present change.
func (s *joining) changeWhere(c *changes) error {
	if c.data[0] >= keyless {
		return s.change(c, [2]bool{})
	}
	side, row := int(c.data[0]), c.data[1:]
	weight := s.bags.Add(s.names[side], row, c.n)
	if weight < 0 {
		return s.retracted(side, row)
	}
	if err := s.rows[side].decode(row, s.read[side]); err != nil {
		return err
	}
	partners, err := s.meet(side, row, c.n)
	if err != nil || !s.counted(side) {
		return err
	}
	if s.Sides[side].shows(partners > 0) {
		s.singles[side].add(row, c.n)
	}
	isNew := weight == c.n
	switch {
	case !isNew && partners != s.bags.Weight(s.counts[side], row):
		return errRetracted("a partner of the row " + s.rows[side].show(row))
	case partners == 0:
	case isNew:
		s.bags.Add(s.counts[side], row, partners)
	case weight == 0:
		s.bags.Add(s.counts[side], row, -partners)
	}
	return nil
}

// counted reports whether the step keeps the number of partners of each row of a side.
func (s *joining) counted(side int) bool { return s.Sides[side].Outer || s.Sides[side].Matched }

// meet applies the change of the row that has been read of a side to its partners, and returns their number.
func (s *joining) meet(side int, changed []byte, n int64) (partners int64, err error) {
	other := 1 - side
	for s.other.First(s.bags, s.names[other]); s.other.Valid() && !s.x.Failed(); s.other.Next() {
		row, weight := s.other.Item, s.other.Weight
		if err := s.rows[other].decode(row, s.read[other]); err != nil {
			return 0, err
		}
		holds, why := s.holds()
		if why != nil {
			var pair [2][]byte
			pair[side], pair[other] = changed, row
			s.step.fault(s.faultOf(pair, why), n*weight, s.round)
		}
		if !holds {
			continue
		}
		partners += weight
		if !s.Unpaired {
			s.emit(other, s.read[side], n*weight)
		}
		if !s.counted(other) {
			continue
		}
		count := s.bags.Add(s.counts[other], row, n)
		if count < 0 {
			return 0, errRetracted("a partner of the row " + s.rows[other].show(row))
		}
		sign := s.Sides[other].flip(count-n > 0, count > 0)
		if sign != 0 {
			s.singles[other].add(row, sign*weight)
		}
	}
	return partners, nil
}

// holds calls the condition with the rows that have been read.
func (s *joining) holds() (holds bool, err error) {
	defer caught(s.x, &err)
	return s.Where(s.read[0], s.read[1]), nil
}

// faultOf returns the fault that stands for the pair that has been read. It is taken back with either row.
func (s *joining) faultOf(pair [2][]byte, why error) *Fault {
	rows := s.rows[0].Summary(s.read[0]) + " with " + s.rows[1].Summary(s.read[1])
	return newFault(&bolt.TupleError{Step: s.Name, Tuple: rows, Err: why}, s.Name, pair[0], pair[1])
}
