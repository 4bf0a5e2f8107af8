package stream

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"
	"unsafe"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/state"
)

// A lane is one edge into a Process. Each of several merged streams has its own function for the time.
type lane struct {
	port  int
	typ   *valueType
	call  func(v unsafe.Pointer) error
	timed bool                             // watermarks come with the values
	when  func(v unsafe.Pointer) time.Time // nil: the times of the values are not known
	hold  *hold                            // of its port
}

// connect makes the lanes of a port, and returns its push.
func (p *processing) connect(number int, call func(unsafe.Pointer) error, timeBy func(any) func(unsafe.Pointer) time.Time) push {
	in := p.node.ports[number]
	first, merged := len(p.lanes), len(in.edges) > 1
	for _, e := range in.edges {
		l := lane{port: number, typ: in.typ, call: call, timed: !p.node.clocked && e.from.node.emitsEventTime()}
		if when, _ := commonTime(port{edges: []edge{e}, typ: in.typ}); l.timed && when != nil {
			l.when = timeBy(when)
		}
		p.lanes = append(p.lanes, l)
	}
	x := p.x
	return push{at: func(v unsafe.Pointer) {
		var err error
		switch {
		case x.err != nil:
		case !p.active:
			err = call(v)
		case merged:
			err = p.take(&p.lanes[first+p.edge], v)
		default:
			err = p.take(&p.lanes[first], v)
		}
		if err != nil {
			x.fail(p.node, err, in.typ, v)
		}
	}}
}

// openHolds decides whether values wait, and opens their holds.
func (p *processing) openHolds(own state.Opener) (err error) {
	// The holds are opened even if nothing waits: values may be left from a run with more tasks before this one.
	p.alone = !p.x.op.interleaves()
	p.waits = !p.alone && !p.unknown && !p.node.hasPolicy() && (p.node.closeIdle || !p.node.overtaken)
	for i := range p.lanes {
		l := &p.lanes[i]
		if !l.timed {
			continue
		}
		if n := len(p.holding); n > 0 && p.holding[n-1].port == l.port { // a deploy may merge other streams
			l.hold = p.holding[n-1].hold
			continue
		}
		l.hold, err = openHold(own, "held"+strconv.Itoa(l.port), l.typ)
		switch {
		case errors.Is(err, state.ErrValue): // values that come by a call may be of any type
			p.waits = false
		case err != nil:
			return err
		default:
			p.holding = append(p.holding, l)
		}
	}
	// A step with state before this one may emit at a watermark, which comes from no channel.
	p.origin = new(origin)
	if first := slices.IndexFunc(p.x.op.nodes, func(n *node) bool { return n.keeps }); p.waits && p.x.op.nodes[first] == p.node {
		p.x.origin = p.origin
	}
	return nil
}

// nextHeld returns the lane of the earliest value that waits, and its time; nil and endOfTime if none does.
func (p *processing) nextHeld() (first *lane, due int64) {
	due = endOfTime
	for _, l := range p.holding {
		if at, ok := l.hold.next(); ok && at < due {
			first, due = l, at
		}
	}
	return first, due
}

// release gives the next value of a lane to the processor. The runtime is at another tuple, so an error names this one.
func (p *processing) release(l *lane) {
	at, v := l.hold.take()
	if !p.once {
		p.expire(at)
		p.now = max(p.now, at)
	}
	p.call = callTime{at, atHeld}
	switch err := l.call(v); {
	case err == nil:
	case bolt.IsOutage(err):
		p.x.setErr(p.x.named(p.part, err))
	default:
		if p.node.hasPolicy() { // a deploy has added it
			err = fmt.Errorf("%w; the value waited before the step had an error policy, which cannot apply to it: let the method accept it", err)
		}
		p.x.setErr(bolt.Permanent(&bolt.TupleError{Step: p.node.name, Tuple: l.typ.summary(v), Err: err}))
	}
}
