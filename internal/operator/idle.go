package operator

import (
	"context"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/eventtime"
	"github.com/askback/askback/internal/operator/timeline"
)

// HandleIdle implements bolt.IdleHandler: event time goes on until the step that begins the operator has closed what waits for it.
// A step with Part.Idle does without that.
func (x *Instance) HandleIdle(ctx context.Context, out bolt.Emitter) error {
	p := x.steps[0]
	if p.End == nil {
		return nil
	}
	x.begin(ctx, out)
	if p.Idle != nil {
		x.at = &place{step: p.Name}
		p.Idle()
		return x.err
	}
	end := p.End(timeline.Max)
	if end > timeline.Min && !x.rules.ClosesAllWhenIdle() {
		end = x.op.Trust.end(p.End, eventtime.WatermarksOf(ctx), x.task.Now)
		if end > timeline.Min && p.Settle != nil {
			p.Settle(end)
			end = max(end, x.op.Trust.end(p.End, eventtime.WatermarksOf(ctx), x.task.Now))
		}
	}
	if end > timeline.Min && p.Close != nil {
		p.Close(end)
	} else if end > timeline.Min {
		x.advance(time.Unix(0, min(end, int64(eventtime.Over)-1)))
	}
	return x.err
}

// A Trust decides which of the waiting values of a step CloseIdle believes. The step cannot ask AssignTime, which runs in other
// tasks. It has their watermarks, their settings, and the machine's clock.
type Trust struct {
	Slack  int64 // a value that has moved event time is at most that far ahead of the newest watermark
	Ahead  int64 // the longest MaxAhead
	Idle   int64 // the longest IdleAfter
	Direct bool  // the inputs are those of AssignTime, with its times and its watermarks
}

// Bound returns how far a value can be ahead of the watermark that follows it, but for the rounding of that.
func (t Trust) Bound() int64 { return max(0, t.Slack-timeline.Step) }

// unsetPresent is the present by a clock that was never set: the future begins in 2100.
const unsetPresent = 4102444800*int64(time.Second) - 1

// end returns how far event time must come to close what waits because of the values that are believed. Of is Part.End.
func (t Trust) end(of func(limit int64) int64, w eventtime.Watermarks, clock func() time.Time) int64 {
	// Values that AssignTime has believed.
	sure, end := timeline.Min, timeline.Min
	if w.Newest.Known() {
		sure = timeline.Plus(int64(w.Newest), t.Slack)
		if end = of(sure); end == of(timeline.Max) {
			return end
		}
	} else {
		sure = earliest(of)
	}

	// Values that were alone in their task of AssignTime, are near those of other tasks, and are not in the future. Up to doubted
	// a value cannot have been alone: lower ones followed it, or it would have moved event time.
	now := clock().UnixNano()
	present := timeline.Plus(now, min(t.Ahead, int64(time.Minute)))
	limit, doubted := min(timeline.Plus(sure, t.Ahead), present), timeline.Min
	if now < eventtime.ClockSet {
		limit = min(timeline.Plus(sure, t.Ahead), unsetPresent)
	}
	if t.Direct && w.Least.Known() {
		doubted = timeline.Plus(timeline.Plus(int64(w.Least), t.Slack), t.Ahead)
	}
	if near := of(limit); near > of(doubted) {
		end = max(end, near)
	}

	// Values that have just happened, after a silence of any length.
	if recent := of(present); timeline.Plus(timeline.Plus(timeline.Plus(recent, t.Slack), t.Idle), max(t.Ahead, int64(time.Hour))) >= now {
		end = max(end, recent)
	}
	return end
}

// earliest returns about the time of the earliest value that waits.
func earliest(of func(limit int64) int64) int64 {
	low, high := timeline.Min/timeline.Step, timeline.Max/timeline.Step
	for low < high {
		if middle := low + (high-low)/2; of(middle*timeline.Step) > timeline.Min {
			high = middle
		} else {
			low = middle + 1
		}
	}
	return low * timeline.Step
}
