//go:build unix

package kafka_test

import (
	"strconv"
	"testing"
	"time"

	"github.com/askback/askback/internal/testkit/kafkatest"
	"github.com/askback/askback/stream"
)

func givesUpTimeless(t *testing.T, b *kafkatest.Broker) {
	topic := b.Topic(1)
	putTexts(b, topic, 0, "2026", "1", "2027")
	newReading[string](t).run(func(top *stream.Topology) stream.Stream[string] {
		in := stream.From(top, "in", textsOf(b, topic))
		timed := stream.AssignTime(in, "time", func(text string) time.Time {
			year, _ := strconv.Atoi(text)
			return time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC)
		}, 0)
		return stream.Merge(timed, stream.Map(stream.DeadLetters[[]byte](in), "dead", func(d stream.Dead[[]byte]) string { return d.ID + " " + string(d.Value) }))
	}).has("2026", topic+"/0@1 1", "2027")
}
