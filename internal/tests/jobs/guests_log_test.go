package jobs

import (
	"context"
	"log"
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

// expired returns a table of a topic that has lost its records.
func expired(t *testing.T) *stream.Topology {
	b := kafkatest.Fake(t, kafkatest.Options{})
	topic := b.Topic(1)
	b.Produce(&kgo.Record{Topic: topic, Key: []byte("a"), Value: []byte("1")})
	ends := must.Get(b.Admin().ListEndOffsets(t.Context(), topic))
	must.Get(b.Admin().DeleteRecords(t.Context(), ends.Offsets()))
	top := stream.New("view")
	config := kafka.Config{Brokers: []string{b.Addr}}
	kafka.Table(top, "users", config, format.Text(), topic, kafka.Bounded, kafka.AcceptLoss)
	return top
}

// A warning reaches the logger of its own run and no other. Without one it reaches the default logger.
func TestWarningsReachTheGivenLogger(t *testing.T) {
	for want, build := range map[string]func(*testing.T) *stream.Topology{
		"AcceptLoss goes on": expired,
	} {
		t.Run(want, func(t *testing.T) {
			var process lines
			defer log.SetOutput(log.Writer())
			log.SetOutput(&process)
			neighbour := startGuest(t, guestCounting("neighbour", "k", 1))
			neighbour.counts("k", 0)

			r := startGuest(t, build(t))
			must.Do(t, r.wait())
			if strings.Count(r.log.String(), want) != 1 || process.String() != "" {
				t.Errorf("the given logger has %q, and the default one %q", &r.log, &process)
			}

			ctx, cancel := context.WithTimeout(t.Context(), guestPatience)
			defer cancel()
			must.Get(askback.Run(ctx, build(t)))
			if strings.Count(process.String(), want) != 1 {
				t.Errorf("without WithLogger the default logger has %q", &process)
			}
			if neighbour.log.String() != "" {
				t.Errorf("another job has logged %q", &neighbour.log)
			}
		})
	}
}
