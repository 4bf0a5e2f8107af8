//go:build unix

// Package kafkatest gives a test a Kafka on loopback: kfake within the process, or a real broker.
// Both are a Broker, so one suite runs on both:
//
//	func TestMain(m *testing.M) { kafkatest.Main(m) }
//
//	func TestFake(t *testing.T) { run(t, kafkatest.Fake) }
//
//	func TestReal(t *testing.T) {
//		suite.System(t)
//		run(t, kafkatest.Real)
//	}
//
//	func run(t *testing.T, start kafkatest.Start) {
//		b := start(t, kafkatest.Options{})
//		topic := b.Topic(4)
//		b.Produce(&kgo.Record{Topic: topic, Partition: 2, Value: []byte("one")})
//		b.Kill()
//		b.Restart()
//		records := b.Committed(topic)
//	}
//
// The tests of a package share one real broker. So they take their topics from Topic and other
// names from Name, and one that kills or freezes the broker does not run in parallel with others.
package kafkatest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/askback/askback/internal/testkit/must"
)

// A Start is Fake or Real.
type Start func(testing.TB, Options) *Broker

// Options are the settings of a Broker. The zero value works.
type Options struct {
	// Security is what the listener at Addr asks of a client. It costs no broker of its own.
	Security Security
	// Settings are broker settings. A real broker with any is not shared.
	Settings map[string]string
	// Fake are further options of kfake. A real broker ignores them.
	Fake []kfake.Opt
}

// A Broker is a Kafka of one node, or of three: see Replicated. Its methods fail the test on an error.
type Broker struct {
	// Addr is its host:port; those of three nodes have commas between them.
	Addr string
	// Fake is the cluster of kfake, for its faults and controls; nil if the broker is real.
	Fake *kfake.Cluster

	t      testing.TB
	server server
	nodes  nodes     // of Replicated
	access []kgo.Opt // of a superuser
	client *kgo.Client
}

// A server is what kfake and the real broker do differently.
type server interface {
	Kill()
	Restart(context.Context) error
	Freeze() error
	Thaw()
}

// patience bounds each wait for the broker.
const patience = 3 * time.Minute

func (b *Broker) connect() *Broker {
	b.client = b.Client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchMaxBytes(64<<20))
	return b
}

// Kill ends the broker as kill -9 does. kfake only drops its connections and refuses new ones.
func (b *Broker) Kill() { b.server.Kill() }

// Restart starts the broker with its data, after a Kill if it runs, and returns when it serves.
func (b *Broker) Restart() {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	started(b.t, b.server.Restart(ctx))
}

// Freeze stops the broker: connections stay open, and nothing is answered.
func (b *Broker) Freeze() { b.t.Helper(); must.Do(b.t, b.server.Freeze()) }

// Thaw lets a frozen broker go on.
func (b *Broker) Thaw() { b.server.Thaw() }

// Client returns a client that may do everything, until the test ends.
func (b *Broker) Client(options ...kgo.Opt) *kgo.Client {
	b.t.Helper()
	eager := []kgo.Opt{
		kgo.MetadataMinAge(20 * time.Millisecond), kgo.DisableClientMetrics(), kgo.ProducerLinger(0),
		kgo.RetryBackoffFn(func(int) time.Duration { return 25 * time.Millisecond }), kgo.UnknownTopicRetries(-1),
	}
	c, err := kgo.NewClient(slices.Concat(b.access, eager, options)...)
	must.Do(b.t, err)
	b.t.Cleanup(c.Close)
	return c
}

// Admin returns an admin client that may do everything.
func (b *Broker) Admin() *kadm.Client { return kadm.NewClient(b.client) }

var names atomic.Int64

// Name returns a name that begins with prefix, and that no other test of the process gets.
func Name(prefix string) string { return fmt.Sprintf("%s-%04d", prefix, names.Add(1)) }

// Topic creates a topic with a new name, which it returns. Settings are like "cleanup.policy=compact".
func (b *Broker) Topic(partitions int, settings ...string) string {
	b.t.Helper()
	name := Name("topic")
	b.Create(name, partitions, settings...)
	return name
}

// Create creates a topic, and returns when its partitions are served.
func (b *Broker) Create(topic string, partitions int, settings ...string) {
	b.t.Helper()
	configs := map[string]*string{}
	for _, s := range settings {
		name, value, _ := strings.Cut(s, "=")
		configs[name] = &value
	}
	var err error
	b.until("the broker's heartbeat", func(ctx context.Context) error { // a long freeze has it fenced
		if _, err = b.Admin().CreateTopic(ctx, int32(partitions), int16(max(1, len(b.nodes))), configs, topic); errors.Is(err, kerr.InvalidReplicationFactor) {
			return err
		}
		return nil
	})
	must.Do(b.t, err)
	b.awaitPartitions(topic, partitions)
}

// Grow raises the number of a topic's partitions, and returns when all are served. Produce then knows them.
// A real broker learns of them some time after its controller has answered.
func (b *Broker) Grow(topic string, partitions int) {
	b.t.Helper()
	grown, err := b.Admin().UpdatePartitions(context.Background(), partitions, topic)
	must.Do(b.t, cmp.Or(err, grown.Error()))
	b.awaitPartitions(topic, partitions)
	b.connect() // a client refuses a record for a partition that it has not seen yet
}

func (b *Broker) awaitPartitions(topic string, partitions int) {
	b.t.Helper()
	b.until("topic "+topic, func(ctx context.Context) error {
		ends, err := b.Admin().ListEndOffsets(ctx, topic)
		if err == nil && len(ends[topic]) != partitions {
			err = kerr.UnknownTopicOrPartition
		}
		return cmp.Or(err, ends.Error())
	})
}

// Delete deletes a topic, and returns when the broker no longer lists it.
func (b *Broker) Delete(topic string) {
	b.t.Helper()
	_, err := b.Admin().DeleteTopic(context.Background(), topic)
	must.Do(b.t, err)
	b.until("the end of topic "+topic, func(ctx context.Context) error {
		b.client.PurgeTopicsFromClient(topic)
		topics, err := b.Admin().ListTopics(ctx, topic)
		if err == nil && topics.Has(topic) {
			err = kerr.TopicAlreadyExists
		}
		return err
	})
}

// Produce writes records, each to the partition that it names, and sets their offsets.
func (b *Broker) Produce(records ...*kgo.Record) {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	must.Do(b.t, b.client.ProduceSync(ctx, records...).FirstErr())
}

// Committed returns what a read_committed consumer sees of a topic now, by partition and offset.
func (b *Broker) Committed(topic string) (records []*kgo.Record) {
	b.t.Helper()
	from, ends := map[int32]kgo.Offset{}, map[int32]int64{}
	b.until("the offsets of "+topic, func(ctx context.Context) error {
		first, err1 := b.Admin().ListStartOffsets(ctx, topic)
		stable, err2 := b.Admin().ListCommittedOffsets(ctx, topic)
		if err := cmp.Or(err1, err2, first.Error(), stable.Error()); err != nil {
			return err
		}
		for p, end := range stable[topic] {
			if first[topic][p].Offset < end.Offset {
				from[p], ends[p] = kgo.NewOffset().AtStart(), end.Offset
			}
		}
		return nil
	})
	if len(ends) == 0 {
		return nil
	}
	c := b.Client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: from}), kgo.DisableFetchSessions(),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(), kgo.FetchMaxWait(50*time.Millisecond))
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	for len(ends) > 0 {
		fetches := c.PollFetches(ctx)
		must.Do(b.t, fetches.Err())
		for r := range fetches.RecordsAll() {
			if r.Offset < ends[r.Partition] && !r.Attrs.IsControl() {
				records = append(records, r)
			}
			if r.Offset+1 >= ends[r.Partition] {
				delete(ends, r.Partition)
			}
		}
	}
	slices.SortStableFunc(records, func(a, b *kgo.Record) int { return cmp.Compare(a.Partition, b.Partition) })
	return records
}

// Settle waits until no transaction is open in the topics. A commit returns before its markers are
// written, so Committed may not show it earlier.
func (b *Broker) Settle(topics ...string) {
	b.t.Helper()
	b.until("the end of all transactions", func(ctx context.Context) error {
		high, err1 := b.Admin().ListEndOffsets(ctx, topics...)
		stable, err2 := b.Admin().ListCommittedOffsets(ctx, topics...)
		err := cmp.Or(err1, err2, high.Error(), stable.Error())
		high.Each(func(o kadm.ListedOffset) {
			if at := stable[o.Topic][o.Partition].Offset; err == nil && at < o.Offset {
				err = fmt.Errorf("one is open at offset %d of %s/%d", at, o.Topic, o.Partition)
			}
		})
		return err
	})
}

// until repeats f until it succeeds.
func (b *Broker) until(what string, f func(context.Context) error) {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	for err := f(ctx); err != nil; err = f(ctx) {
		if time.Sleep(20 * time.Millisecond); ctx.Err() != nil {
			b.t.Fatalf("kafkatest: waiting for %s: %v", what, err)
		}
	}
}
