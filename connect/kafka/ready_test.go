//go:build unix

package kafka_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/kafka"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/kafkatest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
)

// A tally is a job that counts the texts of a topic.
type tally struct {
	*reading[string]
	job askback.Job
}

func (y *tally) begin(b *kafkatest.Broker, topic string, tasks int) {
	top := stream.New("tally")
	texts := stream.From(top, "in", textsOf(b, topic)).Parallel(tasks)
	stream.KeyBy(texts, func(s string) string { return s }).Count("count")
	y.more = []askback.Option{askback.WithJob(&y.job)}
	y.launch(top)
}

func (y *tally) readyWithin(d time.Duration) error {
	ctx, cancel := context.WithTimeout(y.t.Context(), d)
	defer cancel()
	return y.job.Ready(ctx)
}

// readyWith checks the count of a text at the moment when the job is ready.
func (y *tally) readyWith(text string, want int64) {
	y.t.Helper()
	must.Do(y.t, y.readyWithin(time.Minute))
	got, _, err := askback.Values[string, int64](&y.job, "count").Get(y.t.Context(), text)
	if err != nil || got != want {
		y.t.Errorf("the job is ready with %d times %q (%v), want %d", got, text, err, want)
	}
}

func (y *tally) notReady() {
	y.t.Helper()
	if err := y.readyWithin(300 * time.Millisecond); !errors.Is(err, askback.ErrUnavailable) {
		y.t.Errorf("Ready returns %v, want ErrUnavailable", err)
	}
}

func newTally(t *testing.T, dir string) *tally {
	return &tally{reading: &reading[string]{t: t, dir: dir}}
}

// An empty topic, and then one that ends with the markers of transactions. Some tasks have no partition.
func isReadyAfterEachStart(t *testing.T, b *kafkatest.Broker) {
	topic, dir := b.Topic(2), t.TempDir()
	for start := range int64(3) {
		y := newTally(t, dir)
		y.begin(b, topic, 3)
		y.readyWith("a", 2001*start)
		y.stop()
		putTexts(b, topic, 1, slices.Repeat([]string{"a"}, 2000)...)
		beginTexts(t, b, topic, "a")(kgo.TryCommit)
		beginTexts(t, b, topic, "a")(kgo.TryAbort)
	}
}

// An open transaction hides a committed record (KAFKA-10167). New records of another partition do not make up for it.
func isReadyBehindTransaction(t *testing.T, b *kafkatest.Broker) {
	topic := b.Topic(2)
	end := beginTexts(t, b, topic, "open")
	putTexts(b, topic, 0, "hidden")
	y := newTally(t, t.TempDir())
	y.begin(b, topic, 1)
	y.lags(2)
	y.notReady()
	putTexts(b, topic, 1, "new", "new", "new")
	y.notReady()
	end(kgo.TryAbort)
	y.readyWith("hidden", 1)
}

func tableIsReadyAfterEachStart(t *testing.T, b *kafkatest.Broker) {
	topic, dir := b.Topic(2, "cleanup.policy=compact"), t.TempDir()
	for start := range 3 {
		top := stream.New("rows")
		kafka.Table(top, "rows", kafka.Config{Brokers: []string{b.Addr}}, format.Text(), topic)
		y := newTally(t, dir)
		y.more = []askback.Option{askback.WithJob(&y.job)}
		y.launch(top)
		must.Do(t, y.readyWithin(time.Minute))
		rows := 0
		for _, err := range askback.Values[string, kafka.Row[string, string]](&y.job, "rows").All(t.Context()) {
			must.Do(t, err)
			rows++
		}
		if rows != 2000*start {
			t.Errorf("start %d: the job is ready with %d rows", start, rows)
		}
		y.stop()
		var records []*kgo.Record
		for i := range int32(2000) {
			key := fmt.Append(nil, start, "-", i)
			records = append(records, &kgo.Record{Topic: topic, Partition: i % 2, Key: key, Value: key})
		}
		b.Produce(records...)
	}
}

// While a partition has no leader, the source learns of no end, and has no lag.
func TestReadyWithoutEnds(t *testing.T) {
	t.Parallel()
	b := kafkatest.Fake(t, kafkatest.Options{})
	topic, dir := b.Topic(2), t.TempDir()
	y := newTally(t, dir)
	y.begin(b, topic, 1)
	y.readyWith("a", 0)
	y.stop()

	putTexts(b, topic, 0, slices.Repeat([]string{"a"}, 5000)...)
	b.Fake.ControlKey(int16(kmsg.ListOffsets), func(r kmsg.Request) (kmsg.Response, error, bool) {
		b.Fake.KeepControl()
		resp := r.ResponseKind().(*kmsg.ListOffsetsResponse)
		failed := kmsg.ListOffsetsResponseTopicPartition{ErrorCode: kerr.LeaderNotAvailable.Code}
		resp.Topics = []kmsg.ListOffsetsResponseTopic{
			{Topic: topic, Partitions: []kmsg.ListOffsetsResponseTopicPartition{failed}},
		}
		return resp, nil, true
	})
	elected := make(chan struct{})
	b.Fake.ControlKey(int16(kmsg.Fetch), func(kmsg.Request) (kmsg.Response, error, bool) {
		b.Fake.SleepControl(func() { <-elected })
		return nil, nil, false
	})
	y = newTally(t, dir)
	y.begin(b, topic, 1)
	y.lags(0)
	y.notReady()
	close(elected)
	y.readyWith("a", 5000)
}

// A table's reader ends a transaction each second. So with slow brokers, none of its reads is empty.
func TestTableIsReadyWithSlowBrokers(t *testing.T) {
	t.Parallel()
	b := kafkatest.Fake(t, kafkatest.Options{})
	topic := b.Topic(1, compact)
	b.Fake.ControlKey(int16(kmsg.Metadata), func(kmsg.Request) (kmsg.Response, error, bool) {
		b.Fake.SleepControl(func() { time.Sleep(1100 * time.Millisecond) })
		return nil, nil, false
	})
	top := stream.New("rows")
	kafka.Table(top, "rows", configOf(b), format.Text(), topic)
	y := newTally(t, t.TempDir())
	y.more = []askback.Option{askback.WithJob(&y.job)}
	y.launch(top)
	must.Do(t, y.readyWithin(time.Minute))
}
