package relation

import (
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/bag"
)

// An Over describes rows that are computed from all rows of a group, in their order. Its items are those of a Top.
type Over struct {
	Name    string
	Row     *operator.Type
	Results Types
	// Function returns that of one task, which passes each result to out.
	Function func(out func(result operator.Ref)) GroupFunction
}

// A GroupFunction is the user's function of a group, in one task.
type GroupFunction struct {
	// Begin makes room for the rows of a group.
	Begin func(rows int)
	// Row returns where a row is to be set.
	Row func(i int) operator.Ref
	// Call calls the function with the rows.
	Call func()
}

// A recomputing is one task of an Over. A group has two bags: its rows, and the results that were emitted.
type recomputing struct {
	x        operator.Host
	out      outlet
	coder    *coder
	function GroupFunction
	bags     *bag.Bags

	rows, emitted []byte // name the bags of the present key
	at            bag.Cursor
	group         net // a copy of its rows, which the decoded ones may refer to
	differences   net
	result        []byte
	err           error // of encoding a result
}

// Part returns the part of one task.
func (o Over) Part(x operator.Host) *operator.Part {
	s := &recomputing{x: x, out: newOutlet(x, o.Results), coder: newCoder(o.Row)}
	s.function = o.Function(s.take)
	return (&derived{name: o.Name, x: x, kernel: s}).part(1)
}

func (s *recomputing) open(ctx bolt.Context) (err error) {
	s.bags, err = bag.Open(ctx, "rows", nodeSize(s.x, storedNode))
	return err
}

func (s *recomputing) apply(c *changes, first bool) (err error) {
	if first {
		s.bags.Reset()
	}
	for err == nil && !s.x.Failed() && c.nextKey() {
		err = s.applyKey(c)
	}
	return err
}

func (s *recomputing) applyKey(c *changes) error {
	tagged(&s.rows, c.key, 0)
	tagged(&s.emitted, c.key, 1)
	for c.next() {
		weight := s.bags.Add(s.rows, c.data, c.n)
		if weight < 0 {
			return errRetracted("the row " + s.coder.show(tail(c.data)))
		}
	}
	s.differences.reset()
	if err := s.compute(); err != nil {
		return err
	}
	for s.at.First(s.bags, s.emitted); s.at.Valid(); s.at.Next() {
		s.differences.add(s.at.Item, -s.at.Weight)
	}
	for _, e := range s.differences.sums() {
		item := s.differences.row(e)
		s.bags.Add(s.emitted, item, e.n)
		if err := s.out.emitBytes(item[1:], e.n, c.round); err != nil {
			return err
		}
	}
	return nil
}

// compute adds the results of the present group to the differences.
func (s *recomputing) compute() error {
	s.group.reset()
	size := 0
	for s.at.First(s.bags, s.rows); s.at.Valid(); s.at.Next() {
		s.group.add(tail(s.at.Item), s.at.Weight)
		size += int(s.at.Weight)
	}
	if size == 0 {
		return nil
	}
	s.function.Begin(size)
	next := 0
	for _, e := range s.group.entries {
		for range e.n {
			if err := s.coder.decode(s.group.row(e), s.function.Row(next)); err != nil {
				return err
			}
			next++
		}
	}
	s.err = nil
	s.function.Call()
	return s.err
}

// take takes a result. A byte precedes it, since an item of a bag has at least one.
func (s *recomputing) take(result operator.Ref) {
	if s.err == nil {
		s.result, s.err = s.out.append(append(s.result[:0], 0), result)
		s.differences.add(s.result, 1)
	}
}
