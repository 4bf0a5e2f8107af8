package relation

import (
	"encoding/binary"
	"fmt"
	"reflect"

	"github.com/askback/askback/decimal"
	"github.com/askback/askback/internal/operator"
)

// An adder is the state of a cell of Sum, Mean or Avg.
type adder interface {
	// addTerm adds n times what the function of termOf has appended.
	addTerm(term reader, n int64)
	isZero() bool
	// setResult sets that of the cell, which has n values.
	setResult(n int64) error
	append(dst []byte) []byte
	// read reads what append has written. No bytes are the sum of nothing.
	read(*reader)
}

// checkSum returns why Sum, Mean or Avg cannot take values of a type.
func checkSum(f Function, values reflect.Type) error {
	t := nullOf(values).of
	zero := reflect.Zero(t)
	switch {
	case f == Mean && t == decimalType:
		return fmt.Errorf("the Mean of values of type %v would not be exact: take Avg", values)
	case f == Avg && zero.CanFloat():
		return fmt.Errorf("values of type %v have no exact Avg: take Mean", values)
	case t == decimalType || zero.CanInt() || zero.CanUint() || zero.CanFloat():
		return nil
	}
	return fmt.Errorf("values of type %v cannot be added: take integers, floats or decimal.Decimal", values)
}

// termOf returns the function that appends a number for an adder: the text of a decimal, or else the bits.
func termOf(f Function, values reflect.Type) func(dst []byte, number operator.Ref) []byte {
	t := nullOf(values).of
	if t == decimalType {
		return func(dst []byte, v operator.Ref) []byte { return appendDecimal(dst, *operator.As[decimal.Decimal](v)) }
	}
	bits := numberAt(t)
	switch {
	case f != Avg:
		return func(dst []byte, v operator.Ref) []byte { return binary.AppendVarint(dst, int64(bits(v))) }
	case kindOf(t) == unsigned:
		return func(dst []byte, v operator.Ref) []byte { return appendDecimal(dst, decimal.FromInt(bits(v))) }
	}
	return func(dst []byte, v operator.Ref) []byte { return appendDecimal(dst, decimal.FromInt(int64(bits(v)))) }
}

func adderOf(c Cell) adder {
	to := sumCell{Cell: c, null: nullOf(c.Type.Type)}
	to.room = operator.TypeFor(to.null.of).Make()
	if c.Function == Avg || to.null.of == decimalType {
		return &decimalAdder{to: to}
	}
	return &binaryAdder{to: to, kind: kindOf(to.null.of)}
}

// A sumCell is the cell whose result an adder sets.
type sumCell struct {
	Cell
	null null
	room operator.Ref // what a result that is a pointer points to
}

// sumOf returns where the sum of n values belongs, after it has made the sum of none NULL if it can be.
func (t *sumCell) sumOf(n int64) operator.Ref { return t.null.mark(t.Result, t.room, n > 0) }

// A binaryAdder adds integers or floats.
type binaryAdder struct {
	sum
	to   sumCell
	kind numberKind
}

func (a *binaryAdder) addTerm(term reader, n int64) { a.add(a.kind, uint64(term.number()), n) }

func (a *binaryAdder) isZero() bool { return a.total.Sign() == 0 }

func (a *binaryAdder) setResult(n int64) error {
	if a.to.Function == Sum {
		return a.store(valueAt(a.to.null.of, a.to.sumOf(n)))
	}
	*operator.As[float64](a.to.Result) = a.quotient(a.kind, n, 53)
	return nil
}

// A decimalAdder adds decimals.
type decimalAdder struct {
	decimalSum
	to sumCell
}

func (a *decimalAdder) addTerm(term reader, n int64) { a.add(readDecimal(&term), n) }

func (a *decimalAdder) isZero() bool { return a.total.Sign() == 0 && len(a.scales) == 0 }

func (a *decimalAdder) setResult(n int64) error {
	if a.to.Function == Sum {
		*operator.As[decimal.Decimal](a.to.sumOf(n)) = a.value()
		return nil
	}
	var mean decimal.Decimal
	if n > 0 {
		mean = a.value().Div(decimal.FromInt(n))
	}
	*operator.As[decimal.Decimal](a.to.Result) = mean
	return nil
}
