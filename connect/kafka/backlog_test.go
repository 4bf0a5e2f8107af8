//go:build unix

package kafka_test

import (
	"context"
	"fmt"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/kafka"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/kafkatest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
)

// fillBacklog writes so many records of a size to each partition, in batches of up to 1 MB.
func fillBacklog(t testing.TB, b *kafkatest.Broker, partitions, records, size int, codec kgo.CompressionCodec) (topic string) {
	topic = b.Topic(partitions)
	c := b.Client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(codec), kgo.ManualFlushing(), kgo.MaxBufferedRecords(1<<30))
	defer c.Close()
	value := make([]byte, size)
	for p := range int32(partitions) {
		for range records {
			c.Produce(context.Background(), &kgo.Record{Topic: topic, Partition: p, Value: value}, func(_ *kgo.Record, err error) {
				if err != nil {
					t.Error(err)
				}
			})
		}
		if c.BufferedProduceRecords() > 20_000 {
			must.Do(t, c.Flush(context.Background()))
		}
	}
	must.Do(t, c.Flush(context.Background()))
	return topic
}

var sizeFormat = format.Func(func(record []byte) (int, error) { return len(record), nil }, nil)

// passAll runs a bounded source, and calls each for its values.
func passAll[T any](t testing.TB, source *kafka.Topics[T], each func(T)) {
	top := stream.New("backlog")
	stream.Filter(stream.From(top, "in", source.Bounded()), "each", func(v T) bool { each(v); return false })
	must.Get(askback.Run(context.Background(), top))
}

// The backlog has 1,000 partitions with a batch of 400 KB each, which is small in the broker.
func TestBacklogTakesLittleMemory(t *testing.T) {
	suite.System(t)
	const partitions, records, size = 1000, 400, 1000
	b := kafkatest.Fake(t, kafkatest.Options{})
	topic := fillBacklog(t, b, partitions, records, size, kgo.ZstdCompression())
	// A collection keeps all that is allocated while it runs. So it is repeated until the fetchers have filled their
	// buffers, and stand still.
	live := func() int64 {
		var before, after runtime.MemStats
		for {
			runtime.ReadMemStats(&before)
			runtime.GC()
			runtime.ReadMemStats(&after)
			if after.TotalAlloc-before.TotalAlloc < 1<<20 {
				return int64(after.HeapAlloc + after.StackInuse)
			}
		}
	}
	before, most, next := live(), int64(0), make([]int64, partitions)
	n := 0
	passAll(t, kafka.Records(kafka.Config{Brokers: []string{b.Addr}}, sizeFormat, topic), func(r kafka.Record[int]) {
		if r.Offset != next[r.Partition] || r.Value != size {
			panic(fmt.Sprintf("%+v, want offset %d", r, next[r.Partition]))
		}
		next[r.Partition]++
		if n++; n%40_000 == 0 {
			most = max(most, live()-before)
		}
	})
	// The collector lets the heap grow to twice what is live.
	if t.Logf("%d MiB are live at most", most>>20); n != partitions*records || most > 110<<20 {
		t.Errorf("%d of %d records", n, partitions*records)
	}
}

// One partition's decoder hangs, with more input behind it than any buffer takes.
func TestStuckPartitionBlocksNoOther(t *testing.T) {
	t.Parallel()
	b := kafkatest.Fake(t, kafkatest.Options{})
	stuck, flowing := fillBacklog(t, b, 1, 400, 100_000, kgo.SnappyCompression()), b.Topic(1)
	var hangs atomic.Bool
	free := make(chan struct{})
	defer close(free)
	f := format.Func(func(record []byte) (string, error) {
		if len(record) > 1 {
			hangs.Store(true)
			<-free
			return "", nil
		}
		return string(record), nil
	}, nil)
	r := startReading(t, kafka.Source(kafka.Config{Brokers: []string{b.Addr}}, f, stuck, flowing))
	r.until("the decoder hangs", hangs.Load)
	var want []string
	for _, text := range []string{"a", "b", "c"} {
		putTexts(b, flowing, 0, text)
		want = append(want, text)
		r.has(want...)
	}
	putTexts(b, stuck, 0, "d")
	r.lags(401)
}

func BenchmarkBacklog(b *testing.B) {
	for _, partitions := range []int{1, 16, 1000} {
		b.Run(fmt.Sprint(partitions), func(b *testing.B) {
			const records = 2_000_000
			broker := kafkatest.Fake(b, kafkatest.Options{})
			topic := fillBacklog(b, broker, partitions, records/partitions, 100, kgo.SnappyCompression())
			b.ReportAllocs()
			for b.Loop() {
				passAll(b, kafka.Source(kafka.Config{Brokers: []string{broker.Addr}}, sizeFormat, topic), func(int) {})
			}
			b.ReportMetric(float64(b.Elapsed()/time.Nanosecond)/float64(b.N*records), "ns/record")
		})
	}
}
