package httpsink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/task/guard"
	"github.com/askback/askback/msgid"
)

// round sends values in their lanes, and sets their outcomes. It fails only if ctx ends, or code of the
// user or the format does. If it is wary, no value is rejected before another one is accepted.
// While it lasts it calls attend now and then, on the caller's goroutine.
func (e *endpoint) round(ctx context.Context, task msgid.Alias, values []value, wary bool, attend func() error) error {
	for i := range e.lanes {
		e.lanes[i] = e.lanes[i][:0]
	}
	for i := range values {
		values[i].place = i
		e.lanes[values[i].lane] = append(e.lanes[values[i].lane], &values[i])
	}
	e.wary.Store(wary)
	e.rejectedAt = len(values)
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	var lanes sync.WaitGroup
	for _, lane := range e.lanes {
		if len(lane) > 0 {
			lanes.Go(func() {
				if err := guard.Call(task, func() error { return e.lane(ctx, lane) }); err != nil {
					fail(err)
				}
			})
		}
	}
	for done := routine.Done(&lanes); !routine.Within(glance, done); {
		if err := attend(); err != nil {
			fail(err)
		}
	}
	return context.Cause(ctx)
}

// glance is how often those that wait in a round look for other work.
const glance = 100 * time.Millisecond

// errLater ends a lane that would keep an earlier rejected value from its policy. A later round goes on.
var errLater = errors.New("an earlier value is rejected")

// longRound is the time after which a round sends only what it must. The task stores no snapshot within one.
const longRound = time.Second

// lane sends values in their order, up to the first that is rejected.
func (e *endpoint) lane(ctx context.Context, values []*value) error {
	began := time.Now()
	for most := e.MaxValues; len(values) > 0 && (!values[0].early || time.Since(began) < longRound); {
		body, n, size, err := e.body.of(values, most, int(e.limit.Load()))
		if err != nil {
			return err
		}
		a, err := e.insist(ctx, body, values[:n])
		switch {
		case errors.Is(err, errLater):
			return nil
		case err != nil:
			return err
		case a.accepted():
			e.wary.Store(false)
			for _, v := range values[:n] {
				v.answered = true
			}
			values, most = values[n:], min(2*most, e.MaxValues)
		case n == 1:
			values[0].answered, values[0].rejected = true, a.rejection()
			e.mu.Lock()
			e.rejectedAt = min(e.rejectedAt, values[0].place)
			e.mu.Unlock()
			return nil
		case a.status == http.StatusRequestEntityTooLarge: // later batches need not find that out again
			e.limit.Store(min(e.limit.Load(), int64(size/2)))
			fallthrough
		default:
			most = n / 2
		}
	}
	return nil
}

// insist repeats a request until it is accepted or rejected. We do not restart the task for an outage:
// what it would send again could use up a rate limit each time, and it would get nowhere.
func (e *endpoint) insist(ctx context.Context, body []byte, of []*value) (answer, error) {
	pauses, failing := retry.Backoff{Min: 10 * time.Millisecond, Max: 5 * time.Second}, false
	defer e.report(&failing, nil)
	for {
		if err := e.await(ctx, of[0], &failing); err != nil {
			return answer{}, err
		}
		wary := len(of) == 1 && e.wary.Load()
		a := e.request(ctx, body, of[0].key)
		switch {
		case a.accepted(), a.rejected() && !wary:
			return a, nil
		case a.rejected():
			a.err = fmt.Errorf("%w. It has rejected the %d values before this one too, so no more are given up: "+
				"correct the endpoint or the request, or raise Config.MaxRejected", a.err, e.MaxRejected)
		}
		outage := a.outage(of[0].id)
		e.pause(a.retryAfter, outage)
		e.report(&failing, outage)
		if err := pauses.Wait(ctx); err != nil {
			return a, cmp.Or(context.Cause(ctx), err)
		}
	}
}

// await returns when a value may be sent.
func (e *endpoint) await(ctx context.Context, v *value, failing *bool) error {
	for {
		e.mu.Lock()
		pause, why, behind := time.Until(e.notBefore), e.pausedBy, e.rejectedAt < v.place
		e.mu.Unlock()
		switch {
		case behind && (*failing || pause > 0):
			return errLater
		case pause <= 0:
			return nil
		case !*failing: // the lane that got the answer may have ended
			e.report(failing, why)
		}
		if err := retry.Sleep(ctx, min(pause, glance)); err != nil {
			return err
		}
	}
}

// pause has all lanes wait for at least some time.
func (e *endpoint) pause(least time.Duration, why error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if until := time.Now().Add(least); least > 0 && until.After(e.notBefore) {
		e.notBefore, e.pausedBy = until, why
	}
}

// report tells the task of a lane's outage, and of the end of the last one.
func (e *endpoint) report(failing *bool, outage error) {
	if outage == nil && !*failing {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if outage == nil {
		e.failing--
	} else if !*failing {
		e.failing++
	}
	if *failing = outage != nil; *failing || e.failing == 0 {
		e.waits(outage)
	}
}
