package kafka

import (
	"context"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/internal/connector/source"
	"github.com/askback/askback/spout"
)

// A consumer is one task's access to the cluster:
//
//	broker ◄─ fetcher (fetch.go) ─► feed of each partition ─► reader (reader.go) ─► connect.Batch
//
// It sends fetch requests itself. The consumer of franz-go decompresses a whole response into
// records, and has one for all partitions of a broker: its memory has no useful bound, and one
// partition that waits must be paused and fetched anew. Nor does it tell when a partition has
// caught up.
type consumer struct {
	settings
	client       *kgo.Client
	aside        *kgo.Client // for witnesses, whose fetches would wait behind those of the fetchers
	decompressor kgo.Decompressor
	tasks        int
	lenient      bool          // see rules.Rules.RefusesRisks
	news         chan struct{} // of all feeds, if one goroutine reads them; else nil

	ctx      context.Context // of the fetchers
	stop     context.CancelFunc
	fetching sync.WaitGroup

	asking   chan struct{} // full while a goroutine uses metadata
	metadata *metadata
	lister   listState
	elected  []string // the partitions in which gone has found a newer leader epoch

	mu       sync.Mutex
	fetchers map[int32]*fetcher // by broker
	feeds    map[partitionID]*feed
	buffered int // bytes in all feeds
	blocked  map[partitionID]blockage
}

const (
	// maxBatch bounds a batch of records, compressed or not.
	maxBatch = 100 << 20
	// answerWithin is how long a broker may take, beside the time that a fetch may wait.
	answerWithin = 10 * time.Second
)

func newConsumer(s settings, tasks int) (*consumer, error) {
	// Later versions name topics by id, which brokers may offer while their metadata have none.
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.OffsetCommit.Int16(), 9)
	versions.SetMaxKeyVersion(kmsg.OffsetFetch.Int16(), 9)
	// Package connect retries, and shows the error meanwhile. Two retries reach another broker.
	options := []kgo.Opt{
		kgo.RequestRetries(2), kgo.RetryBackoffFn(func(int) time.Duration { return 20 * time.Millisecond }), kgo.MaxVersions(versions),
		kgo.RequestTimeoutOverhead(answerWithin), kgo.BrokerMaxReadBytes(maxBatch + maxResponse), kgo.MaxDecompressBatchBytes(maxBatch),
	}
	client, err := s.config.client(options...)
	if err != nil {
		return nil, fmt.Errorf("kafka: %w", err)
	}
	aside, _ := s.config.client(options...) // the options are valid
	c := &consumer{
		settings: s, client: client, aside: aside, decompressor: client.OptValue(kgo.WithDecompressor).(kgo.Decompressor), tasks: max(1, tasks),
		asking: make(chan struct{}, 1), fetchers: map[int32]*fetcher{}, feeds: map[partitionID]*feed{}, blocked: map[partitionID]blockage{},
	}
	c.ctx, c.stop = context.WithCancel(context.Background())
	return c, nil
}

// Close implements io.Closer.
func (c *consumer) Close() error {
	c.stop()
	c.client.Close()
	c.aside.Close()
	c.fetching.Wait()
	return nil
}

// Open implements connect.Input.
func (c *consumer) Open(_ context.Context, name string, at position) (connect.Reader[source.InPlace, position], error) {
	id, ok := parsePartition(name)
	switch {
	case !ok:
		return nil, bolt.Permanent(fmt.Errorf("%w: it is no partition of Kafka: go on with the source that has stored it, or give this one another name", spout.ErrPosition))
	case !c.wants(id.topic): // a deploy has removed it; List keeps its position for resumes
		return nil, io.EOF
	case !c.bounded:
		at.End, at.Until = -1, 0
	}
	decode, err := c.decoder(id)
	if err != nil {
		return nil, bolt.Permanent(err)
	}
	return &reader{cursor: cursor{consumer: c, id: id, at: at}, decode: decode, prefix: fmt.Sprintf("%v@", id)}, nil
}

// resumes reports whether a partition has ended only because an earlier program did not read its topic.
func (c *consumer) resumes(name string, at any) bool {
	id, ok := parsePartition(name)
	return ok && c.wants(id.topic) && !at.(*position).atEnd()
}

// Capabilities implements source.Capable.
func (c *consumer) Capabilities() source.Capabilities {
	return source.Capabilities{Kind: "kafka", Resumes: c.resumes, Gone: c.gone, Untraced: c.untraced}
}
