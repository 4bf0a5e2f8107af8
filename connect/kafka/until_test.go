//go:build unix

package kafka_test

import (
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/askback/askback/connect/kafka"
	"github.com/askback/askback/internal/testkit/kafkatest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
)

// The records are an hour old, so each marker is later than all of them.
func endsAtTime(t *testing.T, b *kafkatest.Broker) {
	topic, began := b.Topic(2), time.Now().Add(-time.Hour).Truncate(time.Second)
	at := func(second int) time.Time { return began.Add(time.Duration(second) * time.Second) }
	c := transactor(b)
	write := func(seconds ...int) {
		must.Do(t, c.BeginTransaction())
		for _, s := range seconds {
			must.Do(t, c.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: []byte(strconv.Itoa(s)), Timestamp: at(s)}).FirstErr())
		}
	}
	write(1)
	must.Do(t, c.EndTransaction(t.Context(), kgo.TryCommit))
	write(9)
	must.Do(t, c.EndTransaction(t.Context(), kgo.TryAbort))
	write(2, 3, 5, 4)
	r := startReading(t, textsOf(b, topic).UntilTime(at(5)))
	r.has("1")
	r.stop()
	rest := startReading(t, textsOf(b, topic).FromTime(at(5))) // the time lies within the open transaction
	rest.lags(4)
	must.Do(t, c.EndTransaction(t.Context(), kgo.TryCommit))
	rest.has("5", "4")
	r.run(func(top *stream.Topology) stream.Stream[string] { // a restart computes another time
		return stream.From(top, "in", textsOf(b, topic).UntilTime(at(60))).Parallel(2)
	}).ends().has("1", "2", "3")

	startReading(t, textsOf(b, topic).FromTime(at(5)).UntilTime(at(60))).ends().has("5", "4")
	startReading(t, textsOf(b, topic).UntilTime(at(7200))).fails("UntilTime", "has not come")
	startReading(t, textsOf(b, topic).FromTime(at(2)).UntilTime(at(1))).fails("after its UntilTime")
}

func endsAtOffsets(t *testing.T, b *kafkatest.Broker) {
	topic := b.Topic(3)
	until := func(ends map[int32]int64) *kafka.Topics[string] { return textsOf(b, topic).UntilOffsets(topic, ends) }
	beginTexts(t, b, topic, "a0")(kgo.TryCommit)
	beginTexts(t, b, topic, "a2", "a3")(kgo.TryAbort) // the end is at no committed record
	putTexts(b, topic, 0, "a5")
	putTexts(b, topic, 1, "b0")
	putTexts(b, topic, 2, "c0")
	ends := map[int32]int64{0: 3, 1: 2}
	r := startReading(t, until(ends))
	r.has("a0", "b0", "c0")
	r.stop()
	putTexts(b, topic, 1, "b1", "b2")
	putTexts(b, topic, 2, "c1")
	r.run(func(top *stream.Topology) stream.Stream[string] {
		return stream.From(top, "in", until(ends)).Parallel(2)
	}).ends().has("a0", "b0", "b1", "c0")

	startReading(t, until(map[int32]int64{3: 1})).fails("no partition " + topic + "/3")
	startReading(t, textsOf(b, topic).UntilOffsets("other", ends)).fails(`does not read topic "other"`)
}
