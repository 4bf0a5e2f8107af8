package relation

import (
	"errors"
	"fmt"
	"hash/fnv"
	"runtime/debug"
	"strings"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/base/stack"
	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/operator"
)

// A Fault stands for a row that could not be decoded or computed. It has a weight like a row, and is
// taken back with its row. So one that exists only within a transaction cancels out.
type Fault struct {
	ID   [faultID]byte // equal for the fault that takes it back; the text need not be
	Text string
}

const (
	faultID   = 16
	faultText = 2048 // bytes at most
)

// newFault returns that of a step at whatever the parts identify.
func newFault(why error, step string, parts ...[]byte) *Fault {
	hash := fnv.New128a()
	fmt.Fprintf(hash, "%q %q", step, parts)
	f := &Fault{Text: failure.Reveal(why).Error()}
	hash.Sum(f.ID[:0])
	if len(f.Text) > faultText {
		f.Text = strings.ToValidUTF8(f.Text[:faultText], "") + "…"
	}
	return f
}

// faultAt returns that of a step whose function has failed at a row.
func faultAt(step string, t *operator.Type, row operator.Ref, why error) *Fault {
	encoded, summary := describe(t, row)
	return newFault(&bolt.TupleError{Step: step, Tuple: summary, Err: why}, step, encoded)
}

// describe returns the encoding of a row and its summary. Without an encoding, the faults of a step count as one.
func describe(t *operator.Type, row operator.Ref) (encoded []byte, summary string) {
	defer func() { _ = recover() }() // the fault may be that a method of the row panics
	summary = "of type " + t.String()
	if form, err := codec.Exact(t.Type); err == nil {
		encoded, _ = (&coder{Type: t, form: form}).append(nil, row)
	}
	return encoded, t.Summary(row)
}

// caught turns a panic of a user's function into an error. It must be deferred. Under rules
// without faults the panic goes on.
func caught(x operator.Host, err *error) {
	if !x.Rules().KeepsBadRows() {
		return
	}
	cause := recover()
	if cause == nil {
		return
	}
	text := fmt.Sprint("panic: ", cause)
	place, _, _ := strings.Cut(stack.UserFirst(debug.Stack()), "\n")
	if strings.HasPrefix(place, stack.UserPrefix) {
		text += ", " + place
	}
	*err = errors.New(text)
}

// A Guard calls the function of a step without state, and passes faults on.
type Guard struct {
	x   operator.Host
	in  *operator.Type
	out outlet
}

// NewGuard returns that of one task of a step from rows of one type to rows of another.
func NewGuard(x operator.Host, in, out Types) *Guard {
	return &Guard{x: x, in: in.Row, out: outlet{change: out.Change.Make(), next: x.Output(0).At}}
}

// Next passes a change on.
func (g *Guard) Next(change operator.Ref) { g.out.next(change) }

// Call calls f with a change, and reports whether it has returned. Otherwise, or if the change is
// a fault, it has passed a fault on. F must pass nothing on.
func (g *Guard) Call(change operator.Ref, f func(change operator.Ref)) bool {
	head := operator.As[Head](change)
	fault := head.Fault
	if fault == nil {
		err := g.try(change, f)
		if err == nil {
			return true
		}
		fault = faultAt(g.x.StepName(), g.in, RowOf(change), err)
	}
	g.out.emitFault(fault, head.N, head.Round)
	return false
}

func (g *Guard) try(change operator.Ref, f func(operator.Ref)) (err error) {
	defer caught(g.x, &err)
	f(change)
	return nil
}
