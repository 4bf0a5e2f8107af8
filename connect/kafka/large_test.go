//go:build unix

package kafka_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/kafka"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/kafkatest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
)

// A record of 2 MiB stands between two small ones. Compressed, it is within a broker's default limit.
func TestLargeRecord(t *testing.T) {
	type payment struct{ Account string }
	for name, c := range map[string]struct {
		tail  string
		limit int
		want  string
	}{
		"too large for the sink": {`"}`, 0, "MaxRecordBytes"},
		"bad":                    {``, 0, "/0@1: "},
		"above the limit":        {`"}`, 1 << 20, "/0@1: the record has more than 1048576 bytes: raise --max-record"},
	} {
		t.Run(name, func(t *testing.T) {
			b, top := kafkatest.Fake(t, kafkatest.Options{}), stream.New("large")
			from, to, dead, config := b.Topic(1), b.Topic(1), b.Topic(1), kafka.Config{Brokers: []string{b.Addr}}
			putTexts(b, from, 0, `{"Account":"a"}`, `{"Account":"`+strings.Repeat("x", 2<<20)+c.tail, `{"Account":"b"}`)
			in := stream.From(top, "in", kafka.Source(config, format.JSON[payment](), from).Bounded())
			out := stream.To(in, "out", kafka.Sink(config, format.JSON[payment](), to))
			stream.To(stream.Merge(
				stream.Map(stream.DeadLetters[[]byte](in), "unread", func(d stream.Dead[[]byte]) string { return d.Reason }),
				stream.Map(out.DeadLetters(), "unwritten", func(d stream.Dead[payment]) string { return d.Reason }),
			), "dead", kafka.Sink(config, format.Text(), dead))
			if _, err := askback.Run(t.Context(), top, askback.WithMaxRecord(c.limit)); err != nil {
				t.Fatal(err)
			}
			var reasons []string
			for _, r := range b.Committed(dead) {
				reasons = append(reasons, string(r.Value))
			}
			if n := len(b.Committed(to)); n != 2 || len(reasons) != 1 || !strings.Contains(fmt.Sprint(reasons), c.want) {
				t.Errorf("%d records, and the dead letters %q", n, reasons)
			}
		})
	}
}

func TestNoLimitUnlessGiven(t *testing.T) {
	b := kafkatest.Fake(t, kafkatest.Options{})
	topic := b.Topic(1, "max.message.bytes=50000000")
	client := must.Get(kgo.NewClient(kgo.SeedBrokers(b.Addr), kgo.ProducerBatchMaxBytes(40<<20)))
	defer client.Close()
	if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: make([]byte, 33<<20)}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	newReading[string](t).run(func(top *stream.Topology) stream.Stream[string] {
		return stream.Map(stream.From(top, "in", textsOf(b, topic)), "size", func(s string) string { return fmt.Sprint(len(s) >> 20) })
	}).has("33")
}
