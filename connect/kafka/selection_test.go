//go:build unix

package kafka_test

import (
	"testing"

	"github.com/askback/askback/connect/kafka"
	"github.com/askback/askback/internal/testkit/kafkatest"
	"github.com/askback/askback/stream"
)

func TestAddedTopicBeginsAtItsEarliestRecord(t *testing.T) {
	t.Parallel()
	b := fakeOf(t, 1)
	one, two := b.Topic(1), b.Topic(1)
	putTexts(b, one, 0, "a")
	r := startReading(t, textsOf(b, one))
	r.has("a")
	r.stop()
	putTexts(b, two, 0, "deleted", "b")
	deleteBefore(t, b, two, 0, 1)
	r.start(textsOf(b, one, two)).has("a", "b")
}

// The task that finds the partition has had none of its topic.
func TestNewPartitionWithoutItsBeginningFails(t *testing.T) {
	t.Parallel()
	sideBySide(t, map[string]bool{"added partition": false, "matching topic": true}, func(t *testing.T, matches bool) {
		b := fakeOf(t, 1)
		topic, r := b.Topic(1), newReading[string](t)
		start := func(source *kafka.Topics[string]) *reading[string] {
			return r.run(func(top *stream.Topology) stream.Stream[string] {
				return stream.From(top, "in", source.Matching(topic+".*")).Parallel(2)
			})
		}
		putTexts(b, topic, 0, "a")
		start(textsOf(b)).has("a")
		r.until("both tasks have listed", func() bool { return r.lagging(0) == 2 })
		r.stop()
		found, partition := topic, 1
		if matches {
			found, partition = kafkatest.Name(topic), 0
			b.Create(found, 1)
		} else {
			b.Grow(topic, 2)
		}
		putTexts(b, found, partition, "deleted", "b")
		deleteBefore(t, b, found, int32(partition), 1)
		start(textsOf(b)).fails("offsets 0 to 0 were deleted", "AcceptLoss")
		start(textsOf(b).AcceptLoss()).has("a", "b")
	})
}
