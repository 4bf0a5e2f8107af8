package executor

import (
	"context"
	"errors"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/msgid"
)

// parking is what an executor keeps for lifecycle.Orders.Parked.
type parking struct {
	ordered bool          // under mu
	news    chan struct{} // it has become so

	// Of the goroutine of Run.
	was    bool     // the last incarnation has ended while it was parked
	failed msgid.ID // see task.Config.Failed
	tries  int      // failures that were forgiven since
	outage error    // see task.Config.Outage
}

// errParked is the end of an incarnation whose operator would not have come to a stop.
var errParked error = restart("it is parked for a savepoint")

// hungAfter is how long a turn must have taken for that.
const hungAfter = time.Second

// park ends the waits of a task whose orders have begun to park it. The caller holds mu.
func (e *Executor) park() {
	cfg, before := &e.opt.Config, e.parking.ordered
	if e.parking.ordered = cfg.Orders != nil && cfg.Orders().Parked.Has(cfg.Task.Operator.Name); before || !e.parking.ordered {
		return
	}
	in := e.current
	if in == nil {
		routine.Wake(e.parking.news)
		return
	}
	turn := in.turn.Load()
	end := func() {
		if e.current == in && e.parking.ordered && turn != 0 && in.turn.Load() == turn {
			in.kill(errParked)
			e.setState(status.Restarting)
		}
	}
	if left := hungAfter - time.Since(time.Unix(0, turn)); left > 0 {
		time.AfterFunc(left, func() { e.mu.Lock(); defer e.mu.Unlock(); end() })
	} else {
		end()
	}
}

// backOff pauses before the next incarnation, until the task is parked.
func (e *Executor) backOff(ctx context.Context, pauses *retry.Backoff) {
	ctx, end := context.WithCancel(ctx)
	defer end()
	defer routine.Start(ctx, func(ctx context.Context) { routine.Await(ctx, e.parking.news); end() })()
	_ = pauses.Wait(ctx)
}

// blameOutput notes the end of an incarnation. After a hang or an outage the next one of a parked task
// does not wait for its output again. The one after that does, in case it cannot do without.
func (p *parking) blameOutput(err error) {
	if p.outage != nil || !p.ordered || !bolt.IsOutage(err) && !errors.Is(err, errParked) {
		err = nil
	}
	p.outage = err
}

// again notes the end of an incarnation, and reports whether that was parked and gets another try.
// It may have been within a frame when the order came. Or the tuple that it was to stop before was
// not the first bad one, as with a batch. A sink may have passed the bad one, so its last try is
// without its output.
func (p *parking) again(err error) bool {
	if !p.was {
		if at, ok := errors.AsType[*bolt.TupleError](err); ok {
			p.failed = at.ID
		}
		p.tries = 0
		return false
	}
	if p.failed = (msgid.ID{}); p.tries == 2 || isOutage(err) || ofLog(err) || errors.Is(err, bolt.ErrOutputExists) {
		return false
	}
	if p.tries++; p.tries == 2 {
		p.outage = err
	}
	return true
}
