package jobs

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/kafka"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/jobdir"
	"github.com/askback/askback/stream"
)

// scrub asks the job that runs for a scrub.
func (j *job) scrub() error {
	running, err := jobdir.Open(j.Context(), j.dir)
	if err != nil {
		return err
	}
	return errors.Join(running.Scrub(j.Context()), running.Close())
}

// A scrub that finds a sink down is refused, and the job goes on. A later one repeats no output to Kafka.
func TestScrubInAnOutage(t *testing.T) {
	t.Parallel()
	j := newKafkaJob(t)
	j.Create("in", 1)
	j.Create("out", 1)
	var down, refused atomic.Bool
	var calls atomic.Int64
	top := stream.New("scrubbed")
	sales := stream.KeyBy(stream.From(top, "in", j.topics("in")), sale.shop)
	counts := keep(sales, 0, countUnder(sale.shop))
	stream.To(counts, "out", kafka.Sink(kafka.Config{Brokers: []string{j.Addr}}, format.Text(), "out"))
	stream.ForEach(counts.Global(), "call", func(context.Context, string) error {
		if down.Load() {
			refused.Store(true)
			return bolt.Outage(errors.New("the service is down"))
		}
		calls.Add(1)
		return nil
	})
	await := func(holds func() bool) {
		for deadline := time.Now().Add(30 * time.Second); !holds() && time.Now().Before(deadline); {
			time.Sleep(2 * time.Millisecond)
		}
	}
	j.until = func() bool {
		j.sell("a", "in", 1)
		await(func() bool { return calls.Load() >= 1 })
		down.Store(true)
		j.sell("a", "in", 1)
		await(refused.Load)
		if err := j.scrub(); err == nil || !strings.Contains(err.Error(), "is not scrubbed") {
			t.Errorf("a scrub in the outage: %v", err)
		}
		down.Store(false)
		await(func() bool { return calls.Load() >= 2 })
		for range 2 {
			if err := j.scrub(); err != nil {
				t.Error(err)
			}
			before := calls.Load()
			j.sell("a", "in", 1)
			await(func() bool { return calls.Load() > before })
		}
		return true
	}
	j.must(top)
	var got []string
	for _, record := range j.Committed("out") {
		got = append(got, string(record.Value))
	}
	if want := []string{"a 1", "a 2", "a 3", "a 4"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
