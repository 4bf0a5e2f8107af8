package tuple

import (
	"fmt"

	"github.com/askback/askback/internal/codec/loan"
)

// loans are the tuples that a cursor has lent. They outlive a Reset.
type loans struct {
	lender   *loan.Lender // nil: the cursor lends plain views
	returned uint64       // how many have ended
	spare    []byte       // room for the copies of rows
}

// Watch has the task of a sink fail if a tuple of Lend is read after Return. It is for the runtime, and does nothing
// for other sinks.
func (c *Cursor) Watch(s Sink) {
	if g := loan.Of(s); g != nil && !g.Lender.Lenient {
		c.loans.lender = g.Lender
	}
}

// Lend is Tuple for a call of a bolt: in a cursor that is watched, the tuple expires at Return.
func (c *Cursor) Lend() Tuple {
	if c.loans.lender == nil {
		return Tuple{c: c}
	}
	return Tuple{c: c, loan: c.loans.returned + 1}
}

// Return follows the call that has got the tuple of Lend.
func (c *Cursor) Return() { c.loans.returned++ }

// returned reports whether the tuple's loan has ended. A view has the number 0, which wraps to the largest.
func (t Tuple) returned() bool { return t.loan-1 < t.c.loans.returned }

// expired is returned for a reader: it also reports the misuse. It makes no call, so that its callers can be inlined.
func (t Tuple) expired() bool {
	if t.returned() {
		t.c.loans.lender.Misuse = loan.KeptTuple
		return true
	}
	return false
}

// field returns the bytes of the tuple from field i on; nil if there is no such field, or if the tuple has expired.
func (t Tuple) field(i int) []byte {
	if t.expired() {
		return nil
	}
	return t.c.field(i)
}

// rowsAtOnce is how many bytes are allocated at a time for the copies of rows.
const rowsAtOnce = 16 << 10

// Detach follows View, and moves the tuple to memory that is never used again. So the bytes read from it stay valid.
func (c *Cursor) Detach() {
	l := &c.loans
	if len(l.spare) < len(c.b) {
		l.spare = make([]byte, max(len(c.b), rowsAtOnce))
	}
	n := copy(l.spare, c.b)
	c.b, l.spare = l.spare[:n:n], l.spare[n:]
}

// guardOf returns the guard of the rows of a sink.
func guardOf(s Sink) *loan.Guard {
	if g := loan.Of(s); g != nil {
		return g
	}
	return &loan.Guard{Lender: loan.Nobody}
}

// check is the rare part of Emit. It returns nil if the row may go to its sink after all.
func (r *Row) check() error {
	begun, whole := r.begun, r.n == len(r.at)
	r.begun = 0
	if err := r.guard.Check(); err != nil {
		return err
	}
	// A row may be abandoned for the next one, and may be emitted again To another task.
	mixed := begun == 0 && r.has&hasTask == 0 || begun > 1 && !whole
	if lender := r.guard.Lender; mixed && r.broken == nil && !lender.Lenient {
		return lender.Report(loan.ConcurrentEmit)
	}
	if whole && r.err == nil {
		return nil
	}
	r.fail(fmt.Errorf("%w: %d for %d fields (%s)", ErrValueCount, r.n, len(r.at), r.fields))
	if s, ok := r.sink.(Refuser); ok {
		s.Refuse(r.err)
	}
	return r.err
}
