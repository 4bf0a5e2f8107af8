package kafka

import (
	"bytes"
	"context"
	"net/url"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/askback/askback/internal/base/retry"
)

// A watch is a relation.Watch. No channel leads from a mirror back to the step that has the rows, so that step
// follows the topic of positions. A mirror in doubt writes there again and again.
type watch struct {
	settings sinkSettings
	ids      []byte // what the ids of the job's sinks begin with
	step     string

	asks    atomic.Uint64
	stop    context.CancelFunc // nil until it is first asked
	running sync.WaitGroup
}

func newWatch(s sinkSettings, job, step string) *watch {
	return &watch{settings: s, ids: []byte(s.prefix + url.PathEscape(job) + "/"), step: step}
}

// Asks implements relation.Watch.
func (w *watch) Asks() uint64 {
	if w.stop == nil {
		ctx, stop := context.WithCancel(context.Background())
		w.stop = stop
		w.running.Go(func() {
			for ctx.Err() == nil {
				w.follow(ctx)
				_ = retry.Sleep(ctx, askEvery) // the loop sees its error
			}
		})
	}
	return w.asks.Load()
}

// follow reads new positions until there is an error. The sink reports what is wrong with their topic.
func (w *watch) follow(ctx context.Context) {
	client, err := w.settings.config.client(
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{w.settings.positions: {0: kgo.NewOffset().AtEnd()}}),
		kgo.KeepRetryableFetchErrors(), kgo.DisableFetchSessions(), kgo.MetadataMinAge(time.Second))
	if err != nil {
		return
	}
	defer client.Close()
	for {
		fetches := client.PollFetches(ctx)
		fetches.EachRecord(w.see)
		if fetches.Err() != nil || retry.Sleep(ctx, askEvery/4) != nil { // one fetch takes many commits
			return
		}
	}
}

func (w *watch) see(r *kgo.Record) {
	if !bytes.HasPrefix(r.Key, w.ids) || !bytes.Contains(r.Value, []byte(`"asks":`)) {
		return
	}
	_, l := parseLedger(string(r.Value))
	if l.Step == w.step {
		w.asks.Store(l.Asks)
	}
}

// Close implements relation.Watch.
func (w *watch) Close() error {
	if w.stop != nil {
		w.stop()
	}
	w.running.Wait()
	return nil
}
