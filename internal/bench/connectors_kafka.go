package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/askback/askback/internal/bench/retail"
	"github.com/askback/askback/internal/testkit/kafkatest/broker"
)

// startKafka starts the broker unless it runs, and warms its transactions up.
func (t ordersTrial) startKafka() {
	if t.broker != nil {
		return
	}
	t.say("starting Kafka %s", broker.Version)
	t.brokerDir = t.tempDir(&t.atEnd)
	// Retention waits for a year. Kafka Streams dates its results and its changelog by the orders, which are old.
	settings := map[string]string{"log.initial.task.delay.ms": "31536000000"}
	b, err := broker.Start(t.ctx, t.brokerDir, broker.Options{Settings: settings})
	if t.broker = b; err == nil {
		t.atEnd.add(func() error { b.Kill(); return nil })
		err = t.try(measurement{name: t.name, limit: ordersLimit + t.Duration, script: func(warmup *trial) {
			ordersTrial{warmup, t.connectorsSuite, t.connectorsOptions}.relay()
		}})
	}
	t.check(err)
}

func (t ordersTrial) client(options ...kgo.Opt) *kgo.Client {
	c, err := kgo.NewClient(append(options, kgo.SeedBrokers(t.broker.Addr()), kgo.DisableClientMetrics(),
		kgo.MetadataMinAge(100*time.Millisecond), kgo.UnknownTopicRetries(-1),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	t.expect(err == nil, "connect to Kafka: %v", err)
	return c
}

// topic creates a topic with a new name, and returns when all its partitions are served.
func (t ordersTrial) topic(partitions int) string {
	c := t.client()
	defer c.Close()
	t.topics++
	create, topic := kmsg.NewPtrCreateTopicsRequest(), kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = fmt.Sprint("topic-", t.topics), int32(partitions), 1
	create.Topics = append(create.Topics, topic)
	created, err := create.RequestWith(t.ctx, c)
	if err == nil {
		err = kerr.ErrorForCode(created.Topics[0].ErrorCode)
	}
	t.expect(err == nil, "create a topic: %v", err)
	list, ends := kmsg.NewPtrListOffsetsRequest(), kmsg.ListOffsetsRequestTopic{Topic: topic.Topic}
	for p := range int32(partitions) {
		ends.Partitions = append(ends.Partitions, kmsg.ListOffsetsRequestTopicPartition{Partition: p, CurrentLeaderEpoch: -1, Timestamp: -1})
	}
	list.Topics = append(list.Topics, ends)
	t.await("the partitions of a new topic", func() bool {
		got, err := list.RequestWith(t.ctx, c)
		return err == nil && len(got.Topics) == 1 && len(got.Topics[0].Partitions) == partitions &&
			!slices.ContainsFunc(got.Topics[0].Partitions, func(p kmsg.ListOffsetsResponseTopicPartition) bool { return p.ErrorCode != 0 })
	})
	return topic.Topic
}

// produce writes orders to a topic, keyed by shop. It calls pace before each.
func (t ordersTrial) produce(topic string, partitions, n int, pace func(i int), options ...kgo.Opt) {
	c := t.client(options...)
	defer c.Close()
	note := func(_ *kgo.Record, err error) {
		if err != nil {
			t.fail(err) // not check: this goroutine is the client's
		}
	}
	for i := 0; i < n && t.ctx.Err() == nil; i++ {
		pace(i)
		shop := retail.ShopOf(i)
		data := retail.AppendOrder(append(make([]byte, 0, 208), retail.ShopNames[shop]...), i)
		key := len(retail.ShopNames[shop])
		c.Produce(t.ctx, &kgo.Record{Topic: topic, Partition: int32(shop % partitions), Key: data[:key], Value: data[key:]}, note)
	}
	t.check(c.Flush(t.ctx))
}

// filled returns a topic that holds n orders.
func (t ordersTrial) filled(partitions, n int) string {
	return t.shared(fmt.Sprintf("%d orders in %d partitions", n, partitions), func(string) string {
		topic := t.topic(partitions)
		t.produce(topic, partitions, n, func(int) {}, kgo.MaxBufferedRecords(100_000), kgo.ProducerBatchMaxBytes(256<<10))
		// Else the system writes them while a job is measured.
		segments, _ := filepath.Glob(filepath.Join(t.brokerDir, "data", topic+"-*", "*.log"))
		for _, name := range segments {
			if f, err := os.Open(name); err == nil {
				t.check(errors.Join(f.Sync(), f.Close()))
			}
		}
		return topic
	})
}

// consume reads committed records until each returns false.
func (t ordersTrial) consume(topic string, each func(records []*kgo.Record) bool) {
	c := t.client(kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(500*time.Millisecond))
	defer c.Close()
	for more := true; more; {
		fetches := c.PollFetches(t.ctx)
		t.check(fetches.Err())
		more = fetches.NumRecords() == 0 || each(fetches.Records())
	}
}

// A point says that the results until a moment cover so many orders.
type point struct{ seconds, orders float64 }

// follow checks the results in a topic until all have come, or for so long after the first. The tasks of a
// sink commit one by one, so a result may overtake an earlier one of its shop: it then waits for that one, without counting it.
func (t ordersTrial) follow(topic string, n int, limit time.Duration) (points []point) {
	sums := retail.NewTally(n, true)
	var first time.Time
	var cut *time.Timer
	t.consume(topic, func(records []*kgo.Record) bool {
		first = cmp.Or(first, time.Now())
		at := time.Since(first)
		for _, r := range records {
			t.check(sums.Add(r.Value))
		}
		if cut == nil {
			if points = append(points, point{at.Seconds(), float64(sums.Results) * retail.PerMinute / retail.Shops}); at < limit {
				return !sums.Complete()
			}
			sums.Cut()
			cut = time.AfterFunc(time.Minute, func() { t.fail(errors.New("waited a minute after a later result")) })
		}
		if missing := sums.Gaps(); missing != nil {
			t.doing = missing.Error()
			return true
		}
		cut.Stop()
		return false
	})
	t.doing = ""
	return points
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

// relay sends orders through Askback at the rate, and returns the latencies of the last two thirds.
func (t ordersTrial) relay() []time.Duration {
	in, out := t.topic(t.Partitions), t.topic(t.Partitions)
	t.launch(job{Kind: "relay", Server: t.broker.Addr(), Input: in, Output: out})
	n := max(2, int(t.Duration.Seconds()/2*float64(t.Rate)))
	due := func(i int) time.Duration { return time.Duration(i) * time.Second / time.Duration(t.Rate) }
	// The clock starts when order 0 has come through: then the job is running.
	var began time.Time
	starting, started := context.WithCancel(t.ctx)
	defer started()
	t.running.Go(func() {
		t.produce(in, t.Partitions, n, func(i int) {
			if i > 0 {
				<-starting.Done()
				t.check(nil)
				time.Sleep(time.Until(began.Add(due(i))))
			}
		}, kgo.ProducerLinger(5*time.Millisecond)) // the default of Java's producer
	})
	latencies, open := make([]time.Duration, n), n
	var want []byte
	t.consume(out, func(records []*kgo.Record) bool {
		now := time.Now()
		if began.IsZero() {
			began = now
			started()
		}
		for _, r := range records {
			i := retail.IndexOf(r.Value)
			if want = retail.AppendOrder(want[:0], max(i, 0)); i < 0 || i >= n || string(want) != string(r.Value) {
				t.check(fmt.Errorf("the result %s is no order of the input", r.Value))
			}
			if latencies[i] != 0 {
				t.check(fmt.Errorf("the result %s came twice", r.Value))
			}
			latencies[i], open = max(1, now.Sub(began)-due(i)), open-1
		}
		t.doing = fmt.Sprintf("with %d of %d orders to come", open, n)
		return open > 0
	})
	return latencies[n/3:]
}
