package follow

import (
	"context"
	"time"
)

// A Tie is set if a stream of the source meets its tables in the order of their commits; see operator.Tier.
type Tie struct {
	Present bool // the first round after a start is of the present all the same
}

// tying is the part of a reader that gives a tied stream its rounds.
type tying struct {
	roundOpen bool  // the next event has the time of the last one
	hasValues bool  // the open round has an event for a stream
	unchecked []int // the ends in the queue before which the catalog was not compared
}

// RoundTime returns the time of the event's round, if the source is tied.
func (e *Event) RoundTime() time.Time { return time.UnixMicro(e.round) }

// timeRound gives an event the time of its round.
func (r *reader) timeRound(q *queued) {
	e := &q.Event
	r.lastRound = max(r.lastRound, r.at.Round) // a position may have begun anew
	opens := e.Op != 0 && (e.Op != End || !r.caughtUp)
	if opens && !r.roundOpen {
		at := e.micros
		if at == 0 || !r.caughtUp {
			at = max(at, time.Now().UnixMicro())
		}
		r.lastRound, r.roundOpen = max(r.lastRound+2, at), true
	}
	r.at.Round, q.Round, e.round = r.lastRound, r.lastRound, r.lastRound
	if e.Op == End {
		r.roundOpen, r.hasValues = false, false
	}
	for ; e != nil && e.Op != 0 && e.Op != End; e = e.next {
		r.hasValues = r.hasValues || r.Targets[e.target].Stream
	}
}

// endForValues ends a round after a transaction that has had values for a stream, and reports whether it has.
// The catalog is compared once for all such ends of a batch.
func (r *reader) endForValues() bool {
	if !r.hasValues || !r.mayEnd() {
		return false
	}
	r.unchecked = append(r.unchecked, len(r.queue))
	r.emit(Event{Op: End})
	r.pending, r.endedAt, r.overdue = 0, time.Now(), false
	return true
}

// checkEnds takes those ends back unless the catalog is as it was. Err is that of the batch.
func (r *reader) checkEnds(ctx context.Context, err error) error {
	ends := r.unchecked
	r.unchecked = r.unchecked[:0]
	if len(ends) == 0 {
		return err
	}
	if err == nil && r.wire != nil {
		err = r.awaitCommits(ctx)
	}
	if err == nil && r.wire != nil {
		err = r.review(ctx)
	}
	if err != nil || r.wire == nil {
		for _, i := range ends {
			r.queue[i].Op = 0
		}
	}
	return err
}

// firstRoundIsPresent reports whether the first round after a start waits until the source has caught up.
func (c *Config) firstRoundIsPresent() bool { return c.Tie == nil || c.Tie.Present }

// announceCopy precedes another copy of a table. No round ends meanwhile, so a tied stream loses its commit order.
func (r *reader) announceCopy(ctx context.Context, t *source, why string) error {
	const late = "Enrich joins the values until then to the tables as they are after the copy"
	switch {
	case r.Tie == nil || !r.refusesRisks():
	case r.AcceptLoss:
		why += ". " + late
	default:
		return refuse("table %s must be copied again: %s. %s: to accept that, resume once with FollowConfig.AcceptLoss",
			t.Name, why, late)
	}
	warn(ctx, "table %s is copied again: %s", t.Name, why)
	return nil
}
