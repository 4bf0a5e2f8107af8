package relation

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/bag"
	"github.com/askback/askback/state"
)

// A Function is an aggregate function.
type Function uint8

// The functions. The first three subtract, and the others keep all values in a bag.
const (
	Count Function = iota
	Sum
	Mean
	Min
	Max
	Distinct
)

// MaxCells bounds the functions of one group: a byte names the bag of each.
const MaxCells = 256

// A Cell is one aggregate function in one task.
type Cell struct {
	Function Function
	Type     *operator.Type                  // of the values
	Value    func(operator.Ref) operator.Ref // of a row
	Where    []func(operator.Ref) bool       // the rows that count
	Result   operator.Ref                    // an int64, of Mean a float64, else a value
}

// Check returns why the function cannot take its values.
func (c Cell) Check() (err error) {
	switch c.Function {
	case Min, Max:
		if _, err = OrderOf(c.Type.Type, false); err == nil {
			err = Check(c.Type.Type)
		}
	case Distinct:
		_, err = operator.KeyTypeFor(c.Type.Type)
	}
	return err
}

// measure returns the function that appends what the cell needs of a row.
func (c Cell) measure() func(dst []byte, row operator.Ref) ([]byte, error) {
	switch c.Function {
	case Sum, Mean:
		bits := numberAt(c.Type.Type)
		return func(dst []byte, row operator.Ref) ([]byte, error) {
			return binary.AppendVarint(dst, int64(bits(c.Value(row)))), nil
		}
	case Min, Max:
		order, _ := OrderOf(c.Type.Type, c.Function == Max)
		values := newCoder(c.Type)
		return func(dst []byte, row operator.Ref) ([]byte, error) {
			v := c.Value(row)
			return values.appendTail(order(dst, v), v)
		}
	case Distinct:
		keys, _ := operator.KeyTypeFor(c.Type.Type)
		return func(dst []byte, row operator.Ref) ([]byte, error) { return keys.Encode(dst, c.Value(row)), nil }
	}
	return func(dst []byte, _ operator.Ref) ([]byte, error) { return dst, nil }
}

// A Group describes one row for each key of a table.
type Group struct {
	Name    string
	Key     *operator.Keying
	Results Types
	// Cells returns those of one task, and the function that sets a row from a key and their results.
	Cells func() (_ []Cell, result func(row, key operator.Ref))
}

// Itemizer returns that of one task. The data has the measure of each cell after its length; -1 if the row does not count.
func (g Group) Itemizer() Itemizer {
	keyer := g.Key.Keyer()
	cells, _ := g.Cells()
	measures := make([]func([]byte, operator.Ref) ([]byte, error), len(cells))
	for i, c := range cells {
		measures[i] = c.measure()
	}
	var measured []byte
	return func(key, data []byte, row operator.Ref) (_, _ []byte, err error) {
		for i := 0; i < len(cells) && err == nil; i++ {
			if slices.ContainsFunc(cells[i].Where, func(counts func(operator.Ref) bool) bool { return !counts(row) }) {
				data = binary.AppendVarint(data, -1)
				continue
			}
			measured, err = measures[i](measured[:0], row)
			data = append(binary.AppendVarint(data, int64(len(measured))), measured...)
		}
		return keyer.Append(key, row), data, err
	}
}

// A grouping is one task of a Group. The state of a key is bytes: its number of rows, the row that
// was emitted, and each cell.
type grouping struct {
	Group
	x      operator.Host
	out    outlet
	groups *state.Map[string, []byte]
	bags   *bag.Bags
	cells  []cell
	result func(row, key operator.Ref)
	key    operator.Ref

	was, is, name []byte
	first         bag.Cursor
}

// A cell is a Cell with its state for the present key.
type cell struct {
	Cell
	kind   numberKind
	values *coder
	n      int64 // values; of Distinct, different ones
	sum    sum
}

// Part returns the part of one task.
func (g Group) Part(x operator.Host) *operator.Part {
	s := &grouping{Group: g, x: x, out: newOutlet(x, g.Results), key: operator.TypeFor(g.Key.Type).Make()}
	cells, result := g.Cells()
	s.cells, s.result = make([]cell, len(cells)), result
	for i, c := range cells {
		switch s.cells[i].Cell = c; c.Function {
		case Sum, Mean:
			s.cells[i].kind = kindOf(c.Type.Type)
		case Min, Max:
			s.cells[i].values = newCoder(c.Type)
		}
	}
	return (&derived{name: g.Name, x: x, kernel: s}).part(1)
}

func (s *grouping) open(ctx bolt.Context) error {
	var err1, err2 error
	s.groups, err1 = state.Open[string, []byte](ctx, "groups")
	s.bags, err2 = bag.Open(ctx, "values", nodeSize(s.x, storedNode))
	if err1 == nil {
		s.x.Shows(s.view())
	}
	return errors.Join(err1, err2)
}

// view shows the result of each key, which is the second field of its row.
func (s *grouping) view() operator.Table {
	t, row, value := operator.ByKey("results", s.groups), s.Results.Row.Make(), s.Results.Row.Field(1)
	t.Type, t.Near = operator.AsSent(value.Type), nil
	t.Split = func(of operator.Row, _ []int64) ([]byte, operator.Ref) {
		r := reader(*operator.As[[]byte](operator.Ref(of.Value)))
		r.number()
		_ = s.out.decode(r.take(r.number()), row) // the step has encoded it
		return of.Key(), operator.Field(row, value.Offset)
	}
	return t
}

func (s *grouping) apply(c *changes, first bool) error {
	if first {
		s.bags.Reset()
		for key := range s.groups.All() {
			s.groups.Delete(key)
		}
	}
	for !s.x.Failed() && c.nextKey() {
		if err := s.Key.Decode(c.key, s.key); err != nil {
			return err
		}
		if err := s.applyKey(c); err != nil {
			return fmt.Errorf("group %.200s: %w", fmt.Sprintf("%+v", valueAt(s.Key.Type, s.key)), err)
		}
	}
	return nil
}

func (s *grouping) applyKey(c *changes) (err error) {
	stored, _ := s.groups.Peek(c.key)
	r := reader(stored)
	rows := r.number()
	s.was = append(s.was[:0], r.take(r.number())...)
	for i := range s.cells {
		if s.cells[i].n = r.number(); s.cells[i].sums() {
			s.cells[i].sum.read(&r)
		}
	}
	for c.next() {
		if rows += c.n; !s.add(c) {
			return errRetracted("a value")
		}
	}
	if rows < 0 || slices.ContainsFunc(s.cells, func(c cell) bool { return c.n < 0 || rows == 0 && (c.n != 0 || c.sum.total.Sign() != 0) }) {
		return errRetracted("a row")
	}
	if s.is = s.is[:0]; rows == 0 {
		s.groups.Delete(operator.View(c.key))
	} else if err = s.store(c.key, rows); err != nil {
		return err
	}
	if bytes.Equal(s.was, s.is) {
		return nil
	}
	if len(s.was) > 0 {
		err = s.out.emitBytes(s.was, -1, c.round)
	}
	if len(s.is) > 0 && err == nil {
		err = s.out.emitBytes(s.is, 1, c.round)
	}
	return err
}

func (c *cell) sums() bool { return c.Function == Sum || c.Function == Mean }

// add adds the present change to the cells, and reports whether their bags had what it takes away.
func (s *grouping) add(c *changes) bool {
	r := reader(c.data)
	for i := range s.cells {
		size := r.number()
		if size < 0 {
			continue
		}
		measured, to := reader(r.take(size)), &s.cells[i]
		switch to.Function {
		case Sum, Mean:
			to.sum.add(to.kind, uint64(measured.number()), c.n)
			fallthrough
		case Count:
			to.n += c.n
		default:
			switch weight := s.bags.Add(tagged(&s.name, c.key, byte(i)), measured, c.n); {
			case weight < 0:
				return false
			case weight == 0:
				to.n--
			case weight == c.n:
				to.n++
			}
		}
	}
	return true
}

// store computes the row of a key, and stores its state.
func (s *grouping) store(key []byte, rows int64) (err error) {
	for i := 0; i < len(s.cells) && err == nil; i++ {
		switch c := &s.cells[i]; c.Function {
		case Count, Distinct:
			*operator.As[int64](c.Result) = c.n
		case Sum:
			err = c.sum.store(valueAt(c.Type.Type, c.Result))
		case Mean:
			*operator.As[float64](c.Result) = c.sum.quotient(c.kind, c.n, 53)
		default:
			if s.first.First(s.bags, tagged(&s.name, key, byte(i))); s.first.Valid() {
				err = c.values.decode(tail(s.first.Item), c.Result)
			} else {
				valueAt(c.Type.Type, c.Result).SetZero()
			}
		}
	}
	if err != nil {
		return err
	}
	s.result(s.out.row, s.key)
	if s.is, err = s.out.append(s.is, s.out.row); err != nil {
		return err
	}
	to := s.groups.At(key)
	*to = append(binary.AppendVarint(binary.AppendVarint((*to)[:0], rows), int64(len(s.is))), s.is...)
	for i := range s.cells {
		if *to = binary.AppendVarint(*to, s.cells[i].n); s.cells[i].sums() {
			*to = s.cells[i].sum.append(*to)
		}
	}
	return nil
}
