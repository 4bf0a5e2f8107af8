package natskv

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/base/withhold"
	"github.com/askback/askback/internal/connector/source"
	"github.com/askback/askback/internal/transport/jsapi"
)

const (
	// pollEvery is how often a table that has caught up asks for news.
	pollEvery = 50 * time.Millisecond
	// endEvery is the longest time between two transactions of a table that is loaded.
	endEvery = time.Second
)

// A tableInput is a task's access to a bucket. That is one partition, whose offset counts events.
type tableInput[V any] struct {
	bucket  Bucket
	format  format.Format[V]
	filters []string

	// firstEnd is the offset behind the end of the first transaction since the start; 0 before that.
	firstEnd atomic.Int64
}

// List implements connect.Input.
func (*tableInput[V]) List(context.Context, connect.Known[connect.Offset]) (connect.Listing[connect.Offset], error) {
	return connect.Listing[connect.Offset]{Partitions: []connect.Partition[connect.Offset]{{Name: "bucket"}}}, nil
}

// Open implements connect.Input. Each reader loads the table anew.
func (in *tableInput[V]) Open(
	_ context.Context, _ string, at connect.Offset,
) (connect.Reader[event[V], connect.Offset], error) {
	decoder, err := in.format.NewDecoder()
	r := &tableReader[V]{tableInput: in, decoder: decoder, at: at}
	r.follower = follower{bucket: in.bucket, to: r}
	return r, bolt.Permanent(err)
}

// Capabilities implements source.Capable.
func (in *tableInput[V]) Capabilities() source.Capabilities {
	return source.Capabilities{
		Kind: "natskv table",
		StartEnd: func() (int64, bool) {
			behind := in.firstEnd.Load()
			return behind - 1, behind > 0
		},
		// A reader needs nothing that the bucket has had.
		Gone: func(context.Context, source.Known) (map[string]source.Loss, error) { return nil, nil },
	}
}

// A tableReader makes the events of a table:
//
//	clear  all keys  end  changes  end  end …
type tableReader[V any] struct {
	*tableInput[V]
	follower follower
	decoder  format.Decoder[V]
	at       connect.Offset
	into     eventBatch[V] // of the running Read

	loaded  bool // a transaction has ended since the last clear
	open    bool // there are events since the last end
	endedAt time.Time
}

// An eventBatch is a connect.Batch, or in a test one that shows its events.
type eventBatch[V any] interface {
	Room() (records, bytes int)
	Add(e event[V], next connect.Offset)
	Skip(next connect.Offset)
}

// Read implements connect.Reader.
func (r *tableReader[V]) Read(ctx context.Context, into *connect.Batch[event[V], connect.Offset]) error {
	return r.read(ctx, into)
}

func (r *tableReader[V]) read(ctx context.Context, into eventBatch[V]) error {
	r.into = into
	messages, bytes := into.Room()
	current, err := r.follower.advance(ctx, messages, bytes)
	if err != nil {
		return r.bucket.explain(err)
	}
	if current && r.open || r.loaded && time.Since(r.endedAt) >= endEvery {
		r.add(event[V]{Op: endEvent})
		r.loaded, r.open, r.endedAt = true, false, time.Now()
		r.firstEnd.CompareAndSwap(0, int64(r.at))
	}
	if !current { // also if the filters have left out all that was read
		r.at++
		into.Skip(r.at)
	}
	return nil
}

// Wait implements connect.Waiter.
func (*tableReader[V]) Wait(ctx context.Context) error { return retry.Sleep(ctx, pollEvery) }

func (r *tableReader[V]) add(e event[V]) {
	r.at++
	r.open = true
	r.into.Add(e, r.at)
}

func (r *tableReader[V]) has(key string) bool {
	return len(r.filters) == 0 || slices.ContainsFunc(r.filters, func(f string) bool { return selects(f, key) })
}

func (r *tableReader[V]) reset() {
	r.loaded = false
	r.add(event[V]{Op: clearEvent})
}

func (r *tableReader[V]) vanish(key string) {
	if r.has(key) {
		r.add(event[V]{Op: deleteEvent, Key: key})
	}
}

func (r *tableReader[V]) see(ctx context.Context, key string, m *jsapi.Message) error {
	if isMarker(m) || !r.has(key) {
		r.vanish(key)
		return nil
	}
	e := event[V]{Op: putEvent, Key: key}
	err := r.decoder.Decode(ctx, m.Data, &e.Value)
	if bolt.IsOutage(err) || bolt.IsPermanent(err) || err != nil && ctx.Err() != nil {
		return fmt.Errorf("decode revision %d: %w", m.Seq, err)
	}
	if err != nil {
		e = event[V]{Op: failEvent, Key: key, Why: r.describeBad(key, m.Seq, err)}
	}
	r.add(e)
	return nil
}

// describeBad returns what is wrong with the value of a key. Users' data follows the mark of package withhold.
func (r *tableReader[V]) describeBad(key string, revision uint64, cause error) string {
	const bad = "natskv: bucket %s: revision %d gives no valid row: write its key again, change the row type, " +
		"or leave the key out by a filter; %s of key %.100q: %.1000s"
	text := strings.ReplaceAll(cause.Error(), "\n", "; ")
	return fmt.Sprintf(bad, r.bucket.Name, revision, withhold.AtTuple, key, text)
}
