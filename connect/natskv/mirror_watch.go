package natskv

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/operator/relation"
	"github.com/askback/askback/internal/transport/jsapi"
	"github.com/askback/askback/tuple"
)

// askPrefix begins the keys on which mirrors ask for all rows.
const askPrefix = "_askback."

// askKey returns the key of a job's mirrors. They share it, since a watch does not know the first name of its sink.
func askKey(job string) string { return fmt.Sprintf("%s%016x", askPrefix, tuple.Hash([]byte(job))) }

// A watch is a relation.Watch. No channel leads from a mirror back to the step that has the rows, so that step
// looks at a key of the bucket.
type watch struct {
	bucket Bucket
	key    string

	asks atomic.Uint64
	stop func() // nil until it is first asked
}

// Asks implements relation.Watch. The number is the time of the last ask, which differs in a recreated bucket too.
func (w *watch) Asks() uint64 {
	if w.stop == nil {
		w.stop = routine.Start(context.Background(), w.poll)
	}
	return w.asks.Load()
}

func (w *watch) poll(ctx context.Context) {
	for ctx.Err() == nil {
		m, err := w.bucket.stream().Get(ctx, jsapi.Query{LastFor: w.bucket.subject(w.key)})
		if err == nil && m.Seq != 0 { // the sink reports what is wrong with the bucket
			w.asks.Store(uint64(m.Time.UnixNano()))
		}
		_ = retry.Sleep(ctx, relation.WatchEvery/2) // the loop looks at ctx
	}
}

// Close implements relation.Watch.
func (w *watch) Close() error {
	if w.stop != nil {
		w.stop()
	}
	return nil
}
