package worker

import (
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go"
	"go.uber.org/zap"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/executor"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/transport/natschan"
)

// publish publishes an event of this worker. It does not block.
func (w *worker) publish(e cluster.Event) {
	e.Instance, e.Slot = w.launch.Slot.Instance, &w.launch.Slot
	w.events.Publish(e)
}

// Recovered returns the event of a recovery. Line describes its cause.
func Recovered(r executor.Recovery, line func(error) string) cluster.Event {
	ms := func(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
	cause := "unknown"
	if r.Cause != nil {
		cause = line(r.Cause)
	}
	var reprocessed *uint64
	if !r.Uncounted {
		reprocessed = &r.Reprocessed
	}
	back := "is back"
	if r.Promoted {
		back += " from its standby"
	}
	return cluster.Event{
		Kind: cluster.TaskRecovered, Task: r.Alias.String(),
		Text: fmt.Sprintf("incarnation %d %s after %.0f ms: %s; missed %d, replayed %d", r.Incarnation, back, ms(r.Took), cause, r.Missed, r.Replayed),
		Recovery: &cluster.Recovery{
			Alias: r.Alias, Incarnation: r.Incarnation, Cause: cause, Asked: r.Asked.String(),
			Missed: r.Missed, Replayed: r.Replayed, Reprocessed: reprocessed, Duplicates: r.Duplicates, Promoted: r.Promoted,
			Detect: ms(r.Detect), Start: ms(r.Start), Load: ms(r.Load), Replay: ms(r.Replay), Took: ms(r.Took),
		},
	}
}

// onEvent logs events of the connections for tuples, and publishes denials.
func (w *worker) onEvent(e natschan.Event) {
	switch e.Kind {
	case natschan.Denied:
		w.denied(e.Err)
	case natschan.Closed:
	case natschan.Reconnected:
		w.log.Info("transport", zap.Stringer("event", e))
	default:
		w.log.Warn("transport", zap.Stringer("event", e))
	}
}

// asyncError is for errors of the line.
func (w *worker) asyncError(err error) {
	if errors.Is(err, nats.ErrPermissionViolation) {
		w.denied(err)
		return
	}
	w.log.Warn("line", zap.Error(err))
}

// denied reports the 1st, 2nd, 4th, 8th … time only: heartbeats are denied twice a second, and events may be too.
func (w *worker) denied(err error) {
	if n := w.denials.Add(1); n&(n-1) != 0 {
		return
	}
	w.log.Error("denied by the server's permissions", zap.Error(err))
	w.publish(cluster.Event{Kind: cluster.Denied, Text: status.MarkedLine(err)})
}
