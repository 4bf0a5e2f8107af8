package relation

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/bag"
	"github.com/askback/askback/state"
)

// A Function is an aggregate function.
type Function uint8

// The functions. Those that count or add subtract again, and the others keep all values in a bag. Plans hold their
// numbers.
const (
	Count Function = iota
	Sum
	Mean
	Min
	Max
	Distinct
	Avg // the mean as a decimal
	Any // one of the values
)

// MaxCells bounds the functions of one group: a byte names the bag of each.
const MaxCells = 256

// A Cell is one aggregate function in one task.
type Cell struct {
	Function Function
	Type     *operator.Type                  // of the values
	Value    func(operator.Ref) operator.Ref // of a row
	Where    []func(operator.Ref) bool       // the rows that count
	Result   operator.Ref                    // an int64, of Mean a float64, of Avg a decimal, else a value
	Filled   *bool                           // is set with Result, and tells whether any value counts
	Used     *bool                           // is set by the function that reads Result
	Problem  error                           // of its declaration
}

// NewCell returns a cell in which all rows count.
func NewCell(f Function, values *operator.Type, value func(operator.Ref) operator.Ref, result operator.Ref) Cell {
	return Cell{Function: f, Type: values, Value: value, Result: result, Filled: new(bool), Used: new(bool)}
}

var errNoValues = errors.New("an aggregation has no values, so its result is NULL, which its type cannot hold: " +
	"wrap it in table.Nullable, and that in table.Then if another value is to stand for NULL")

// needsValues reports whether the function has no result without values, and the type of its result has no NULL. The
// sum of an empty table is 0.
func (c Cell) needsValues() bool {
	null := nullOf(c.Type.Type)
	switch c.Function {
	case Mean, Avg:
		return true
	case Sum:
		return len(c.Where) > 0 && !null.pointer && !null.flagged
	case Min, Max:
		return !null.pointer && !null.flagged
	}
	return false
}

// Check returns why the function cannot take its values.
func (c Cell) Check() (err error) {
	switch c.Function {
	case Sum, Mean, Avg:
		err = checkSum(c.Function, c.Type.Type)
	case Min, Max:
		if _, err = OrderOf(c.Type.Type, false); err == nil {
			err = Check(c.Type.Type)
		}
	case Any:
		err = Check(c.Type.Type)
	case Distinct:
		_, err = operator.KeyTypeFor(c.Type.Type)
	}
	return cmp.Or(c.Problem, err)
}

// measure returns the function that appends what the cell needs of a value that is not NULL.
func (c Cell) measure() func(dst []byte, v operator.Ref) ([]byte, error) {
	switch c.Function {
	case Sum, Mean, Avg:
		term, null := termOf(c.Function, c.Type.Type), nullOf(c.Type.Type)
		return func(dst []byte, v operator.Ref) ([]byte, error) { return term(dst, null.value(v)) }
	case Min, Max:
		order, _ := OrderOf(c.Type.Type, c.Function == Max)
		values := newCoder(c.Type)
		return func(dst []byte, v operator.Ref) ([]byte, error) { return values.appendTail(order(dst, v), v) }
	case Any:
		return newCoder(c.Type).appendTail
	case Distinct:
		keys, _ := operator.KeyTypeFor(c.Type.Type)
		return func(dst []byte, v operator.Ref) ([]byte, error) { return keys.Encode(dst, v), nil }
	}
	return func(dst []byte, _ operator.Ref) ([]byte, error) { return dst, nil }
}

// counted returns the function that gives the value of a row; nil if the row does not count, or the value is NULL.
func (c Cell) counted() func(row operator.Ref) operator.Ref {
	null := nullOf(c.Type.Type)
	return func(row operator.Ref) operator.Ref {
		for _, counts := range c.Where {
			if !counts(row) {
				return nil
			}
		}
		v := c.Value(row)
		if null.is(v) {
			return nil
		}
		return v
	}
}

// A Group describes one row for each key of a table.
type Group struct {
	Name    string
	Key     *operator.Keying
	Results Types
	Entries bool // a row is a key and a result
	Total   bool // all rows have one key, which has a result also without them; the step has one task
	// Cells returns those of one task, and the function that sets a row from a key and their results.
	Cells func() (_ []Cell, result func(row, key operator.Ref))
}

// Itemizer returns that of one task. The data has the measure of each cell after its length; -1 if the row does not count.
func (g Group) Itemizer() Itemizer {
	keyer := g.Key.Keyer()
	cells, _ := g.Cells()
	measures := make([]func([]byte, operator.Ref) ([]byte, error), len(cells))
	values := make([]func(operator.Ref) operator.Ref, len(cells))
	for i, c := range cells {
		measures[i] = c.measure()
		values[i] = c.counted()
	}
	var measured []byte
	return func(key, data []byte, row operator.Ref) (_, _ []byte, err error) {
		for i := 0; i < len(cells) && err == nil; i++ {
			v := values[i](row)
			if v == nil {
				data = binary.AppendVarint(data, -1)
				continue
			}
			measured, err = measures[i](measured[:0], v)
			data = append(binary.AppendVarint(data, int64(len(measured))), measured...)
		}
		return keyer.Append(key, row), data, err
	}
}

// A grouping is one task of a Group. The state of a key is bytes: its number of rows, the outcome that
// was emitted, and each cell.
type grouping struct {
	Group
	step   *derived
	x      operator.Host
	out    outlet
	groups *state.Map[string, []byte]
	bags   *bag.Bags
	cells  []cell
	result func(row, key operator.Ref)
	key    operator.Ref

	was, is outcome
	name    []byte
	rest    reader // of the state that is being loaded
	first   bag.Cursor
}

// A cell is a Cell with its state for the present key.
type cell struct {
	Cell
	values *coder
	n      int64 // values; of those that keep a bag, different ones
	sum    adder // nil unless the function adds
	strict bool  // its result must not be used without values
}

// Part returns the part of one task.
func (g Group) Part(x operator.Host) *operator.Part {
	s := &grouping{Group: g, x: x, out: newOutlet(x, g.Results), key: operator.TypeFor(g.Key.Type).Make()}
	cells, result := g.Cells()
	s.cells, s.result = make([]cell, len(cells)), result
	for i, c := range cells {
		switch s.cells[i].Cell = c; c.Function {
		case Sum, Mean, Avg:
			s.cells[i].sum = adderOf(c)
		case Min, Max, Any:
			s.cells[i].values = newCoder(c.Type)
		}
	}
	s.step = &derived{name: g.Name, x: x, kernel: s}
	return s.step.part(1)
}

func (s *grouping) open(ctx bolt.Context) error {
	for i := range s.cells {
		s.cells[i].strict = s.cells[i].needsValues() && s.x.Rules().RefusesRisks()
	}
	var err1, err2 error
	s.groups, err1 = state.Open[string, []byte](ctx, "groups")
	s.bags, err2 = bag.Open(ctx, "values", nodeSize(s.x, storedNode))
	if err1 == nil {
		s.x.Shows(s.view())
	}
	return errors.Join(err1, err2)
}

// view shows the result of each key: the second field of an entry, or else the row. A key with a fault has none.
func (s *grouping) view() operator.Table {
	t, row := operator.ByKey("results", s.groups), s.Results.Row.Make()
	value := reflect.StructField{Type: s.Results.Row.Type}
	if s.Entries {
		value = s.Results.Row.Field(1)
	}
	t.Type, t.Near = operator.AsSent(value.Type), nil
	t.Past, s.step.past.Closed = &s.step.past, s.step.closed
	t.Split = func(of operator.Row, _ []int64) ([]byte, operator.Ref) {
		r := reader(*operator.As[[]byte](operator.Ref(of.Value)))
		r.number()
		var shown outcome
		shown.read(&r)
		if shown.failed {
			return of.Key(), nil
		}
		_ = s.out.decode(shown.bytes, row) // the step has encoded it
		return of.Key(), operator.Field(row, value.Offset)
	}
	return t
}

func (s *grouping) apply(c *changes, first bool) error {
	if first {
		s.bags.Reset()
		for key := range s.groups.All() {
			s.step.past.Before([]byte(key), c.round)
			s.groups.Delete(key)
		}
	}
	for !s.x.Failed() && c.nextKey() {
		if err := s.Key.Decode(c.key, s.key); err != nil {
			return err
		}
		if err := s.applyKey(c); err != nil {
			whole := fmt.Errorf("group %.200s: %w", fmt.Sprintf("%+v", valueAt(s.Key.Type, s.key)), err)
			return failure.Redacted(whole, "a group: "+err.Error())
		}
	}
	if s.Total && first && s.groups.Len() == 0 && !s.x.Failed() {
		key := s.Key.Encode(nil, s.key)
		s.step.past.Before(key, c.round)
		s.load(key)
		return s.replace(key, 0, c.round)
	}
	return nil
}

func (s *grouping) applyKey(c *changes) error {
	s.step.past.Before(c.key, c.round)
	rows := s.load(c.key)
	for c.next() {
		if rows += c.n; !s.add(c) {
			return errRetracted("a value")
		}
	}
	if rows < 0 || slices.ContainsFunc(s.cells, func(c cell) bool { return c.n < 0 || rows == 0 && !c.empty() }) {
		return errRetracted("a row")
	}
	return s.replace(c.key, rows, c.round)
}

// load reads the state of a key, and returns its number of rows.
func (s *grouping) load(key []byte) (rows int64) {
	stored, _ := s.groups.Peek(key)
	s.rest = stored
	rows = s.rest.number()
	s.was.read(&s.rest)
	for i := range s.cells {
		c := &s.cells[i]
		c.n = s.rest.number()
		if c.sum != nil {
			c.sum.read(&s.rest)
		}
	}
	return rows
}

// replace stores the state of the key that is loaded, and emits how its row has changed.
func (s *grouping) replace(key []byte, rows, round int64) error {
	s.is = outcome{bytes: s.is.bytes[:0]}
	if rows == 0 && !s.Total {
		s.groups.Delete(operator.View(key))
	} else if err := s.store(key, rows); err != nil {
		return err
	}
	if s.was.equals(s.is) {
		return nil
	}
	if err := s.emit(s.was, -1, round); err != nil {
		return err
	}
	return s.emit(s.is, 1, round)
}

func (s *grouping) emit(o outcome, n, round int64) error {
	switch {
	case o.failed:
		s.step.fault(faultFrom(o.bytes), n, round)
	case len(o.bytes) > 0:
		return s.out.emitBytes(o.bytes, n, round)
	}
	return nil
}

func (c *cell) empty() bool { return c.n == 0 && (c.sum == nil || c.sum.isZero()) }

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
		case Sum, Mean, Avg:
			to.sum.addTerm(measured, c.n)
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

// compute encodes the row of a key from its cells. Here a sum may overflow, and the user's functions of results run.
func (s *grouping) compute(key []byte) (err error) {
	defer caught(s.x, &err)
	for i := 0; i < len(s.cells) && err == nil; i++ {
		c := &s.cells[i]
		*c.Filled, *c.Used = c.n > 0, false
		switch c.Function {
		case Count, Distinct:
			*operator.As[int64](c.Result) = c.n
		case Sum, Mean, Avg:
			err = c.sum.setResult(c.n)
			if err == errInfinite && !s.x.Rules().KeepsBadRows() { // release 0.3 has emitted the infinity
				err = nil
			}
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
	for i := range s.cells {
		if c := &s.cells[i]; c.n == 0 && *c.Used && c.strict {
			return errNoValues
		}
	}
	s.is.bytes, err = s.out.append(s.is.bytes, s.out.row)
	return err
}

// faultOf returns the fault that stands for the row of the present key.
func (s *grouping) faultOf(key []byte, why error) *Fault {
	if s.Total {
		return newFault(fmt.Errorf("step %q: %w", s.Name, why), s.Name)
	}
	return newFault(&bolt.TupleError{
		Step:  s.Name,
		Tuple: operator.TypeFor(s.Key.Type).Summary(s.key),
		Err:   fmt.Errorf("in the group of this key: %w", why),
	}, s.Name, key)
}

// store computes the outcome of a key, and stores its state.
func (s *grouping) store(key []byte, rows int64) error {
	why := s.compute(key)
	if why != nil && !s.x.Rules().KeepsBadRows() {
		return why
	}
	if why != nil {
		s.is.fail(s.faultOf(key, why))
	}
	to := s.groups.At(key)
	*to = s.is.append(binary.AppendVarint((*to)[:0], rows))
	for i := range s.cells {
		if *to = binary.AppendVarint(*to, s.cells[i].n); s.cells[i].sum != nil {
			*to = s.cells[i].sum.append(*to)
		}
	}
	return nil
}
