package worker

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/cluster/beat"
)

// roomEvery is how often the size of the log is read, while some task wants to know it.
const roomEvery = 2 * time.Second

// A logRoom is the size and the limit of the task log, in bytes, as they were read last.
type logRoom struct {
	wanted      atomic.Bool
	used, limit atomic.Int64
}

// get implements executor.Options.LogRoom.
func (r *logRoom) get() (used, limit int64) {
	r.wanted.Store(true)
	return r.used.Load(), r.limit.Load()
}

// limitOfLog implements task.Config.LogRoom.
func (w *worker) limitOfLog() int64 {
	if used, limit := w.room.get(); used > 0 {
		return limit
	}
	return w.logLimit // it has not been read since the start
}

// watchRoom keeps the worker's logRoom current until ctx ends.
func (w *worker) watchRoom(ctx context.Context) {
	name := natslog.StreamName(string(w.subjects), string(w.launch.Slot.Instance))
	js, err := jetstream.New(w.network.Control())
	for err == nil && retry.Sleep(ctx, beat.Within(roomEvery)) == nil {
		if !w.room.wanted.Swap(false) {
			continue
		}
		limited, cancel := context.WithTimeout(ctx, roomEvery)
		if s, err := js.Stream(limited, name); err == nil { // the tasks report a log that is away
			w.room.used.Store(int64(s.CachedInfo().State.Bytes))
			w.room.limit.Store(max(0, s.CachedInfo().Config.MaxBytes))
		}
		cancel()
	}
}
