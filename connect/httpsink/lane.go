package httpsink

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/askback/askback/internal/base/retry"
)

const (
	// longRound is the time after which a round sends only what it must. The task stores no snapshot within one.
	longRound = time.Second
	// The pauses before a value is sent again.
	leastPause, longestPause = 10 * time.Millisecond, 5 * time.Second
)

// A lane sends its values of a round in their order, with one request at a time.
type lane struct {
	*endpoint
	round   *round
	pending []*value // not answered yet
	batch   []*value // of the present request
	values  []Value  // the same, for the body
	payload payload

	// most is how many values a batch may have. A rejection of a whole batch halves it, and a success
	// doubles it, so it follows the distance between bad values. It outlasts the round.
	most     int
	suspects int      // so many of the first pending values include a bad one
	refused  []*value // rejected since the server has last accepted a value of the lane
}

func (l *lane) begin(r *round) {
	l.round, l.suspects = r, 0
	l.pending, l.refused = l.pending[:0], l.refused[:0]
}

// run sends batches until all values are answered, or the rest is left to a later round.
func (l *lane) run(ctx context.Context) error {
	began := time.Now()
	for len(l.pending) > 0 && (!l.pending[0].early || time.Since(began) < longRound) {
		size := l.pick()
		if err := l.payload.fill(l.body, l.values); err != nil {
			return err
		}
		if err := l.checkKeysAreUsed(l.values, l.payload.joined); err != nil {
			return err
		}
		a, err := l.insist(ctx)
		if errors.Is(err, errLater) {
			return nil
		} else if err != nil {
			return err
		}
		if a.each == nil && a.verdict == rejected && len(l.batch) > 1 {
			l.halve(a.status, size)
			continue
		}
		l.settle(&a)
		if i := a.first(again); i >= 0 && a.first(accepted) >= 0 { // the server is busy, but not down
			l.pause(a.retryAfter, a.outage(i, ""))
			if err := retry.Sleep(ctx, leastPause); err != nil {
				return cmp.Or(context.Cause(ctx), err)
			}
		}
	}
	return nil
}

// pick chooses the next batch: as many values as the limits allow, and at least one. It returns their size.
func (l *lane) pick() (size int) {
	most, limit := l.most, int(l.limit.Load())
	if l.suspects > 0 {
		most = max(1, l.suspects/2)
	}
	l.batch, l.values = l.batch[:0], l.values[:0]
	size = len(l.body.head)
	for _, v := range l.pending {
		if v.after >= 0 && l.round.values[v.after].state == waiting {
			continue
		}
		if len(l.batch) == most || len(l.batch) > 0 && size+len(v.Record) > limit {
			break
		}
		size += len(v.Record)
		l.batch, l.values = append(l.batch, v), append(l.values, v.Value)
	}
	return size
}

// halve follows the rejection of a whole batch, which blames no single value.
func (l *lane) halve(status, size int) {
	n := len(l.batch)
	if status == http.StatusRequestEntityTooLarge { // later batches need not find that out again
		l.limit.Store(min(l.limit.Load(), int64(size/2)))
		l.most, l.suspects = n/2, 0
		return
	}
	if l.suspects == 0 {
		l.most = n / 2
	}
	l.suspects = n
}

// settle notes the outcomes of the batch, and leaves pending what is still to be sent in this round.
func (l *lane) settle(a *answer) {
	end := len(l.round.values) // the place from which values wait for a later round
	for i, v := range l.batch {
		switch a.verdictOn(i) {
		case accepted:
			v.state = taken
		case rejected:
			v.state, v.err = refused, a.rejection(i)
			l.refused, l.suspects = append(l.refused, v), 0
			l.noteRejected(v)
			if !l.round.final { // nothing may overtake it
				end = min(end, v.place)
			}
		}
	}
	if a.first(accepted) >= 0 {
		l.succeed()
	}
	if len(l.refused) >= l.round.spare {
		end = min(end, l.refused[0].place)
	}
	l.pending = slices.DeleteFunc(l.pending, func(v *value) bool { return v.state != waiting || v.place > end })
}

// succeed follows an answer that has accepted a value. So the server does not reject everything.
func (l *lane) succeed() {
	l.wary.Store(false)
	for _, v := range l.refused {
		v.state = bad
	}
	l.refused = l.refused[:0]
	if l.suspects > 0 {
		l.suspects = max(0, l.suspects-len(l.batch))
	} else {
		l.most = min(2*l.most, l.MaxValues)
	}
}

// insist repeats a request until a value is accepted or rejected. We do not restart the task for an outage:
// what it would send again could use up a rate limit each time, and it would get nowhere.
func (l *lane) insist(ctx context.Context) (answer, error) {
	pauses, failing := retry.Backoff{Min: leastPause, Max: longestPause}, false
	defer l.report(&failing, nil)
	for {
		if err := l.await(ctx, l.batch[0], &failing); err != nil {
			return answer{}, err
		}
		wary := l.wary.Load()
		a := l.request(ctx, &l.payload, l.values)
		if a.fatal != nil {
			return a, a.fatal
		}
		at, remedy := a.first(rejected), l.round.wary
		blames := a.each != nil || len(l.batch) == 1
		if a.first(accepted) >= 0 || at >= 0 && !(wary && blames) {
			return a, nil
		}
		if at < 0 {
			at, remedy = 0, ""
		}
		outage := a.outage(at, remedy)
		l.pause(a.retryAfter, outage)
		l.report(&failing, outage)
		if err := pauses.Wait(ctx); err != nil {
			return a, cmp.Or(context.Cause(ctx), err)
		}
	}
}
