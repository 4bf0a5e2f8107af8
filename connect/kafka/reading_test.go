//go:build unix

package kafka_test

import (
	"context"
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/connect/kafka"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/testkit/kafkatest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/stream"
)

// A reading is a topology that copies a source into memory exactly once. Each run resumes the last.
type reading[T any] struct {
	t      *testing.T
	dir    string
	more   []askback.Option
	health *askback.Health
	drain  func()
	ended  chan struct{}
	err    error

	mu       sync.Mutex
	values   []T
	position string
	progress askback.Progress
}

func newReading[T any](t *testing.T) *reading[T] { return &reading[T]{t: t, dir: t.TempDir()} }

func startReading[T any](t *testing.T, source *kafka.Topics[T]) *reading[T] {
	return newReading[T](t).start(source)
}

func (r *reading[T]) start(source *kafka.Topics[T]) *reading[T] {
	return r.run(func(top *stream.Topology) stream.Stream[T] { return stream.From(top, "in", source) })
}

func (r *reading[T]) run(declare func(*stream.Topology) stream.Stream[T]) *reading[T] {
	top := stream.New("reading")
	sink := connect.NewSink(func(task bolt.Task) (connect.Output[T, T], error) {
		if task.Alias.Index > 0 { // a start from a savepoint looks there too
			return new(reading[T]), nil
		}
		return r, nil
	}, connect.SinkOptions{})
	stream.To(declare(top), "out", sink).Parallel(1)
	return r.launch(top)
}

// launch runs a topology that has its own sink.
func (r *reading[T]) launch(top *stream.Topology) *reading[T] {
	ctx, stop := context.WithCancel(context.Background())
	drain, ended := make(chan struct{}), make(chan struct{})
	r.drain, r.ended, r.health, r.progress = func() { close(drain) }, ended, new(askback.Health), askback.Progress{}
	go func() {
		defer close(ended)
		_, r.err = askback.Run(ctx, top, append(r.more, askback.WithDir(r.dir), askback.WithDrain(drain, time.Minute), askback.WithHealth(r.health),
			askback.WithSnapshotEvery(50*time.Millisecond), askback.OnProgress(func(p askback.Progress) {
				r.mu.Lock()
				defer r.mu.Unlock()
				r.progress = p
			}))...)
	}()
	r.t.Cleanup(func() { stop(); <-ended })
	return r
}

func (r *reading[T]) Encode(_ context.Context, v T) (T, error) { return v, nil }

func (r *reading[T]) Claim(context.Context) (string, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.position, nil
}

func (r *reading[T]) Commit(_ context.Context, values []T, position string) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.values, r.position = append(r.values, values...), position
	return nil
}

func (r *reading[T]) all() []T {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.values)
}

func (r *reading[T]) problems() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	var texts []string
	if len(r.progress.Tasks) > 0 {
		for _, p := range r.progress.Problems() {
			texts = append(texts, p.Text)
		}
	}
	return strings.Join(texts, "\n")
}

func (r *reading[T]) over() bool {
	select {
	case <-r.ended:
		return true
	default:
		return false
	}
}

func (r *reading[T]) until(what string, holds func() bool) {
	r.t.Helper()
	for deadline := time.Now().Add(2 * time.Minute); ; time.Sleep(5 * time.Millisecond) {
		switch over := r.over(); {
		case holds():
			return
		case over:
			r.t.Fatalf("the run has ended before %s: %v; it has read %v", what, r.err, r.all())
		case time.Now().After(deadline):
			r.t.Fatalf("waited in vain until %s; problems: %s; it has read %v", what, r.problems(), r.all())
		}
	}
}

// has waits for the values of all runs so far, in any order.
func (r *reading[T]) has(want ...string) {
	r.t.Helper()
	r.until(fmt.Sprint("it has read ", want), func() bool { return len(r.all()) >= len(want) })
	var got []string
	for _, v := range r.all() {
		got = append(got, fmt.Sprint(v))
	}
	if slices.Sort(got); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		r.t.Fatalf("it has read %v, want %v", got, want)
	}
}

func (r *reading[T]) lags(records int) {
	r.t.Helper()
	r.until(fmt.Sprint("the lag is ", records), func() bool { return r.lagging(records) > 0 })
}

// lagging returns how many tasks have a lag.
func (r *reading[T]) lagging(records int) (tasks int) {
	page := httptest.NewRecorder()
	r.health.Metrics().ServeHTTP(page, httptest.NewRequest("GET", "/metrics", nil))
	for line := range strings.SplitSeq(page.Body.String(), "\n") {
		if strings.HasPrefix(line, "askback_task_source_lag") && strings.HasSuffix(line, fmt.Sprint("} ", records)) {
			tasks++
		}
	}
	return tasks
}

func (r *reading[T]) shows(texts ...string) {
	r.t.Helper()
	r.until(fmt.Sprintf("a problem says %q", texts), func() bool { return hasAll(r.problems(), texts) })
}

func (r *reading[T]) ends() *reading[T] {
	r.t.Helper()
	r.until("it ends", r.over)
	must.Do(r.t, r.err)
	return r
}

func (r *reading[T]) fails(texts ...string) {
	r.t.Helper()
	if r.until("it fails", r.over); r.err == nil || !hasAll(failure.Reveal(r.err).Error(), texts) {
		r.t.Fatalf("the run ends with %v, want %q", r.err, texts)
	}
}

// stop drains the run, as a deploy does.
func (r *reading[T]) stop() {
	r.t.Helper()
	r.drain()
	r.ends()
}

func hasAll(text string, parts []string) bool {
	return !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(text, part) })
}

func textsOf(b *kafkatest.Broker, topics ...string) *kafka.Topics[string] {
	return kafka.Source(kafka.Config{Brokers: []string{b.Addr}}, format.Text(), topics...)
}

func textRecords(topic string, partition int, texts ...string) (records []*kgo.Record) {
	for _, text := range texts {
		records = append(records, &kgo.Record{Topic: topic, Partition: int32(partition), Value: []byte(text)})
	}
	return records
}

func putTexts(b *kafkatest.Broker, topic string, partition int, texts ...string) {
	b.Produce(textRecords(topic, partition, texts...)...)
}

// transactor returns a client whose transactions stay open for as long as a test may wait.
func transactor(b *kafkatest.Broker) *kgo.Client {
	return b.Client(kgo.TransactionalID(kafkatest.Name("producer")), kgo.TransactionTimeout(10*time.Minute),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))
}

// beginTexts writes records in a transaction, and returns the function that ends it.
func beginTexts(t *testing.T, b *kafkatest.Broker, topic string, texts ...string) (end func(kgo.TransactionEndTry)) {
	c := transactor(b)
	must.Do(t, c.BeginTransaction())
	must.Do(t, c.ProduceSync(t.Context(), textRecords(topic, 0, texts...)...).FirstErr())
	return func(how kgo.TransactionEndTry) { must.Do(t, c.EndTransaction(t.Context(), how)) }
}
