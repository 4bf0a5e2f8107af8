package connectbench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/askback/askback/internal/testkit/kafkatest/broker"
)

// startKafka starts the broker unless it runs, and warms its transactions up.
func (b *bench) startKafka(ctx context.Context) error {
	if b.broker != nil {
		return nil
	}
	dir, err := b.mkdir("kafka")
	if err != nil {
		return err
	}
	fmt.Fprintln(b.Progress, "starting Kafka", broker.Version)
	// Retention waits for a year. Kafka Streams dates its results and its changelog by the orders, which are old.
	settings := map[string]string{"log.initial.task.delay.ms": "31536000000"}
	if b.broker, err = broker.Start(ctx, dir, broker.Options{Settings: settings}); err != nil {
		return err
	}
	b.brokerDir = dir
	_, err = b.relay(ctx, b.Duration/2)
	return err
}

func (b *bench) client(options ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append(options, kgo.SeedBrokers(b.broker.Addr()), kgo.DisableClientMetrics(),
		kgo.MetadataMinAge(100*time.Millisecond), kgo.UnknownTopicRetries(-1),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))...)
}

// topic creates a topic with a new name, and returns when all its partitions are served.
func (b *bench) topic(ctx context.Context, partitions int) (string, error) {
	c, err := b.client()
	if err != nil {
		return "", err
	}
	defer c.Close()
	create, t := kmsg.NewPtrCreateTopicsRequest(), kmsg.NewCreateTopicsRequestTopic()
	t.Topic, t.NumPartitions, t.ReplicationFactor = b.name("topic"), int32(partitions), 1
	create.Topics = append(create.Topics, t)
	created, err := create.RequestWith(ctx, c)
	if err == nil {
		err = kerr.ErrorForCode(created.Topics[0].ErrorCode)
	}
	list, ends := kmsg.NewPtrListOffsetsRequest(), kmsg.ListOffsetsRequestTopic{Topic: t.Topic}
	for p := range int32(partitions) {
		ends.Partitions = append(ends.Partitions, kmsg.ListOffsetsRequestTopicPartition{Partition: p, CurrentLeaderEpoch: -1, Timestamp: -1})
	}
	list.Topics = append(list.Topics, ends)
	for ; err == nil; err = ctx.Err() {
		got, failed := list.RequestWith(ctx, c)
		if failed == nil && len(got.Topics) == 1 && len(got.Topics[0].Partitions) == partitions &&
			!slices.ContainsFunc(got.Topics[0].Partitions, func(p kmsg.ListOffsetsResponseTopicPartition) bool { return p.ErrorCode != 0 }) {
			return t.Topic, nil
		}
		time.Sleep(100 * time.Millisecond)
	}
	return "", fmt.Errorf("create a topic: %w", err)
}

// produce writes orders to a topic, keyed by shop. It calls pace before each.
func (b *bench) produce(ctx context.Context, topic string, partitions, n int, pace func(i int), options ...kgo.Opt) error {
	c, err := b.client(options...)
	if err != nil {
		return err
	}
	defer c.Close()
	var failed atomic.Pointer[error]
	note := func(_ *kgo.Record, err error) {
		if err != nil {
			first := err
			failed.CompareAndSwap(nil, &first)
		}
	}
	for i := 0; i < n && failed.Load() == nil && ctx.Err() == nil; i++ {
		pace(i)
		shop := shopOf(i)
		data := appendOrder(append(make([]byte, 0, 208), shopNames[shop]...), i)
		key := len(shopNames[shop])
		c.Produce(ctx, &kgo.Record{Topic: topic, Partition: int32(shop % partitions), Key: data[:key], Value: data[key:]}, note)
	}
	err = c.Flush(ctx)
	if first := failed.Load(); first != nil {
		return *first
	}
	return cmp.Or(err, ctx.Err())
}

// filled returns a topic that holds n orders. Each is made once.
func (b *bench) filled(ctx context.Context, partitions, n int) (string, error) {
	if err := b.startKafka(ctx); err != nil {
		return "", err
	}
	return b.once(fmt.Sprintf("%d orders to %d partitions", n, partitions), func() (string, error) {
		topic, err := b.topic(ctx, partitions)
		if err == nil {
			err = b.produce(ctx, topic, partitions, n, func(int) {}, kgo.MaxBufferedRecords(100_000), kgo.ProducerBatchMaxBytes(256<<10))
		}
		// Else the system writes them while a job is measured.
		segments, _ := filepath.Glob(filepath.Join(b.brokerDir, "data", topic+"-*", "*.log"))
		for _, name := range segments {
			if f, failed := os.Open(name); failed == nil {
				err = errors.Join(err, f.Sync(), f.Close())
			}
		}
		return topic, err
	})
}

// consume reads committed records until each returns false or an error.
func (b *bench) consume(ctx context.Context, topic string, each func(records []*kgo.Record) (bool, error)) error {
	c, err := b.client(kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(500*time.Millisecond))
	if err != nil {
		return err
	}
	defer c.Close()
	for more := true; more && err == nil; {
		fetches := c.PollFetches(ctx)
		if err = cmp.Or(context.Cause(ctx), fetches.Err()); err == nil && fetches.NumRecords() > 0 {
			more, err = each(fetches.Records())
		}
	}
	return err
}

// A point says that the results until a moment cover so many orders.
type point struct{ seconds, orders float64 }

// follow checks the results in a topic until all have come, or for so long after the first. The tasks of a
// sink commit one by one, so a result may overtake an earlier one of its shop: it then waits for that one, without counting it.
func (b *bench) follow(c *child, topic string, n int, limit time.Duration) (points []point, err error) {
	t := newTally(n, true)
	var first time.Time
	var cut bool
	ctx, cancel := context.WithCancelCause(c.ctx)
	defer cancel(nil)
	err = b.consume(ctx, topic, func(records []*kgo.Record) (bool, error) {
		if first.IsZero() {
			first = time.Now()
		}
		at := time.Since(first)
		for _, r := range records {
			if err := t.add(r.Value); err != nil {
				return false, err
			}
		}
		if !cut {
			points = append(points, point{at.Seconds(), float64(t.results) * perMinute / shops})
			if cut = at >= limit; !cut {
				return !t.complete(), nil
			}
			t.cut()
			time.AfterFunc(time.Minute, func() { cancel(errors.New("waited a minute after a later result")) })
		}
		return t.gaps() != nil, nil
	})
	if cut {
		return points, errors.Join(t.gaps(), err)
	}
	return points, err
}

// lateRate returns the orders a second in the second half of a run. Results come in bursts, one for
// each commit, so it fits a line. If there are too few for that, it takes the whole run.
func lateRate(points []point) float64 {
	end := points[len(points)-1].seconds
	if late := slices.IndexFunc(points, func(p point) bool { return p.seconds >= end/2 }); end-points[late].seconds > end/4 {
		points = points[late:]
	}
	// Each step counts by its height, at its middle: how polls cut a burst up then changes nothing.
	var n, x, y, xx, xy float64
	for i := 1; i < len(points); i++ {
		w := points[i].orders - points[i-1].orders
		orders, seconds := points[i].orders-w/2-points[0].orders, points[i].seconds
		n, x, y, xx, xy = n+w, x+w*seconds, y+w*orders, xx+w*seconds*seconds, xy+w*seconds*orders
	}
	if spread := n*xx - x*x; spread > 1e-6*n*n {
		return max(0, (n*xy-x*y)/spread)
	}
	return 0
}

// relay sends orders through Askback at the rate, and returns the sorted latencies of the last two thirds.
func (b *bench) relay(ctx context.Context, d time.Duration) ([]time.Duration, error) {
	in, err1 := b.topic(ctx, b.Partitions)
	out, err2 := b.topic(ctx, b.Partitions)
	if err := cmp.Or(err1, err2); err != nil {
		return nil, err
	}
	c, err := b.start(ctx, job{Kind: "relay", Server: b.broker.Addr(), Input: in, Output: out})
	if err != nil {
		return nil, err
	}
	defer c.stop()
	n := max(2, int(d.Seconds()*float64(b.Rate)))
	due := func(i int) time.Duration { return time.Duration(i) * time.Second / time.Duration(b.Rate) }
	// The clock starts when order 0 has come through: then the job is running.
	var began time.Time
	running := make(chan struct{})
	ctx, cancel := context.WithCancelCause(c.ctx)
	var producer sync.WaitGroup
	defer producer.Wait()
	defer cancel(nil)
	producer.Go(func() {
		err := b.produce(ctx, in, b.Partitions, n, func(i int) {
			if i == 1 {
				select {
				case <-running:
				case <-ctx.Done():
				}
			}
			if i > 0 && ctx.Err() == nil {
				time.Sleep(time.Until(began.Add(due(i))))
			}
		}, kgo.ProducerLinger(5*time.Millisecond)) // the default of Java's producer
		if err != nil {
			cancel(err)
		}
	})
	latencies, left := make([]time.Duration, n), n
	var want []byte
	err = b.consume(ctx, out, func(records []*kgo.Record) (bool, error) {
		now := time.Now()
		if began.IsZero() {
			began = now
			close(running)
		}
		for _, r := range records {
			i := indexOf(r.Value)
			if want = appendOrder(want[:0], max(i, 0)); i < 0 || i >= n || string(want) != string(r.Value) {
				return false, fmt.Errorf("the result %s is no order of the input", r.Value)
			}
			if latencies[i] != 0 {
				return false, fmt.Errorf("the result %s came twice", r.Value)
			}
			latencies[i], left = max(1, now.Sub(began)-due(i)), left-1
		}
		return left > 0, nil
	})
	if err != nil {
		return nil, fmt.Errorf("with %d of %d orders to come: %w", left, n, err)
	}
	return slices.Sorted(slices.Values(latencies[n/3:])), nil
}
