package operator

import (
	"unsafe"

	"github.com/askback/askback/internal/codec/loan"
)

// An Outlet is the flag of the function out that a step lends to user code. It fails the task if out is called between
// the step's calls, or by two goroutines at once; see package loan. The zero Outlet is open and reports to nobody.
type Outlet struct {
	state uint8 // 0: out may be called
	x     *Instance
}

// The bits of Outlet.state.
const (
	outletBusy = 1 << iota // a call of out is running
	outletShut             // no call of the user's code is
)

// NewOutlet returns an outlet that is shut.
func (h Host) NewOutlet() *Outlet { return &Outlet{state: outletShut, x: h.x} }

// Open precedes a call of user code that may emit. It also forgets what a panic has left.
func (o *Outlet) Open() { o.state = 0 }

// Shut follows that call.
func (o *Outlet) Shut() { o.state = outletShut }

// Enter reports whether a value may pass. If so, Leave follows when it has.
func (o *Outlet) Enter() bool {
	if o.state != 0 {
		return o.tolerates()
	}
	o.state = outletBusy
	return true
}

// Leave follows Enter.
func (o *Outlet) Leave() { o.state &^= outletBusy }

// tolerates reports a misuse to the task, unless that checks nothing.
func (o *Outlet) tolerates() bool {
	if o.x == nil {
		return true
	}
	task := loan.Of(o.x.task)
	if task == nil || task.Lender.Lenient {
		return true
	}
	misuse := loan.ConcurrentEmit
	if o.state&outletShut != 0 {
		misuse = loan.LateEmit
	}
	_ = task.Lender.Report(misuse) // out returns no error, and the task finds this one by itself
	return false
}

// Lend is ByValue for user code: the values pass an outlet.
func Lend[T any](o *Outlet, p Push) func(T) {
	if p.Lent != nil {
		of := p.Lent(o)
		return *(*func(T))(unsafe.Pointer(&of))
	}
	if p.Of == nil { // as ByValue, so that the check costs no call
		own, at := new(T), p.At
		return func(v T) {
			if o.Enter() {
				*own = v
				at(RefTo(own))
				o.Leave()
			}
		}
	}
	next := ByValue[T](p)
	return func(v T) {
		if o.Enter() {
			next(v)
			o.Leave()
		}
	}
}
