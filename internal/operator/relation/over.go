package relation

import (
	"fmt"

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

// A recomputing is one task of an Over. A group has three bags: its rows, the results that were emitted, and the fault
// that was emitted in their place.
type recomputing struct {
	step     *derived
	faults   faults
	x        operator.Host
	out      outlet
	coder    *coder
	function GroupFunction
	bags     *bag.Bags

	rows, emitted, failed []byte // name the bags of the present key
	at                    bag.Cursor
	group                 net // a copy of its rows, which the decoded ones may refer to
	differences           net
	result                []byte
	err                   error // of encoding a result
}

// Part returns the part of one task.
func (o Over) Part(x operator.Host) *operator.Part {
	s := &recomputing{x: x, out: newOutlet(x, o.Results), coder: newCoder(o.Row)}
	s.function = o.Function(s.take)
	s.step = &derived{name: o.Name, x: x, kernel: s}
	return s.step.part(1)
}

func (s *recomputing) open(ctx bolt.Context) (err error) {
	s.bags, err = bag.Open(ctx, "rows", nodeSize(s.x, storedNode))
	s.faults.bags = s.bags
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
	s.takeFaultBack(c)
	if err := s.compute(c); err != nil {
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

func (s *recomputing) takeFaultBack(c *changes) {
	if s.bags.Empty(tagged(&s.failed, c.key, 2)) {
		return
	}
	for fault, n := range s.faults.all(s.failed) {
		s.step.fault(fault, -n, c.round)
	}
	s.bags.Clear(s.failed)
}

// compute adds the results of the present group to the differences, or emits its fault.
func (s *recomputing) compute(c *changes) error {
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
	why := s.call()
	if why == nil || !s.x.Rules().KeepsBadRows() {
		return why
	}
	s.differences.reset()
	first := s.function.Row(0)
	if err := s.coder.decode(s.group.row(s.group.entries[0]), first); err != nil { // the function may have changed it
		return err
	}
	why = fmt.Errorf("in the group that begins with this row: %w", why)
	fault := faultAt(s.step.name, s.coder.Type, first, why)
	s.faults.add(s.failed, fault.ID[:], []byte(fault.Text), 1)
	s.step.fault(fault, 1, c.round)
	return nil
}

// call calls the user's function.
func (s *recomputing) call() (err error) {
	defer caught(s.x, &err)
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
