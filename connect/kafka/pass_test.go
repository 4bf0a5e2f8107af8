//go:build unix

package kafka_test

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr/srfake"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/kafka"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/format"
	"github.com/askback/askback/format/avro"
	"github.com/askback/askback/format/parquet"
	"github.com/askback/askback/internal/testkit/kafkatest"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
)

// oddRecords returns records with all that is null, empty or repeated. Their keys are not where Java puts them.
func oddRecords(random *rand.Rand, topic string, n int) (all []*kgo.Record) {
	keys := [][]byte{nil, {}, []byte("a"), []byte("shop-17"), {0xff, 0x80, 0, 0xfe, 0x90, 0xa0}}
	headers := []kgo.RecordHeader{
		{Key: "b", Value: []byte("1")}, {Key: "b"}, {Key: "a", Value: []byte{}}, {Value: []byte{0}},
		{Key: "__value_schema_id", Value: []byte{0, 0, 0, 0, 1}},
	}
	for i := range n {
		key := random.IntN(len(keys))
		r := &kgo.Record{Topic: topic, Partition: int32(key % 3), Key: keys[key]}
		r.Value = [][]byte{nil, {}, []byte("skip"), fmt.Append(nil, "v", i), fmt.Append(nil, "w", i)}[random.IntN(5)]
		r.Timestamp = time.Now().Add(-time.Duration(random.Int64N(int64(24 * time.Hour))))
		for range random.IntN(5) {
			r.Headers = append(r.Headers, headers[random.IntN(len(headers))])
		}
		all = append(all, r)
	}
	return all
}

// textsByKey shows the records of each key in their order. Those without a key have none.
func textsByKey(records []*kgo.Record) map[string][]string {
	all := map[string][]string{}
	for _, r := range records {
		text := fmt.Sprintf("%#v %d", r.Value, r.Timestamp.UnixMilli())
		for _, h := range r.Headers {
			text += fmt.Sprintf(" %q=%#v", h.Key, h.Value)
		}
		key := fmt.Sprintf("%#v", r.Key)
		all[key] = append(all[key], text)
	}
	slices.Sort(all["[]byte(nil)"])
	return all
}

func passesRecordsOn(l *sinkLab) {
	seed := rand.Uint64()
	l.t.Logf("seed %d", seed)
	random, in := rand.New(rand.NewPCG(seed, 0)), l.topic
	l.topic = l.Topic(7)

	top := stream.New(l.name)
	records := stream.From(top, "in", kafka.Records(l.config(), format.Text(), in)).Parallel(2)
	kept := stream.Filter(records, "keep", func(r kafka.Record[string]) bool { return r.Value != "skip" })
	twice := kafka.MapValues(kept, "twice", func(s string) []byte { return []byte(s + s) })
	stream.To(twice, "out", kafka.RecordSink(l.config(), format.Bytes(), l.topic).Positions(l.positions)).Parallel(3)
	run, controls := newReading[string](l.t.(*testing.T)), make(chan *faults.Controller, 1)
	run.more = []askback.Option{faults.Control(func(c *faults.Controller) { controls <- c })}
	run.launch(top)
	run.until("the job runs", func() bool { return len(controls) > 0 })
	control := <-controls

	var want []*kgo.Record
	for _, task := range control.Plan().Tasks {
		before, sent := len(want), oddRecords(random, in, 100)
		l.Produce(sent...)
		for _, r := range sent {
			if string(r.Value) == "skip" {
				continue
			}
			mapped := *r
			mapped.Value = append(slices.Clone(r.Value), r.Value...)
			want = append(want, &mapped)
		}
		run.until("some are copied", func() bool { return len(l.Committed(l.topic)) > before })
		control.Kill(task.Alias)
	}
	run.until("all are copied", func() bool { return len(l.Committed(l.topic)) >= len(want) })
	run.stop()

	got := l.records()
	if !maps.EqualFunc(textsByKey(got), textsByKey(want), slices.Equal) {
		l.t.Errorf("the topic has\n%q\nwant\n%q", textsByKey(got), textsByKey(want))
	}
	java := map[string]int32{"": 2, "a": 5, "shop-17": 0, "\xff\x80\x00\xfe\x90\xa0": 5} // see partitionsAsJava
	for _, r := range got {
		if r.Key != nil && r.Partition != java[string(r.Key)] {
			l.t.Fatalf("key %q is in partition %d", r.Key, r.Partition)
		}
	}
}

// A consumer prefers the id in a header to that before the value.
func dropsStaleSchemaID(l *sinkLab) {
	type Shop struct{ Name string }
	registry := srfake.New()
	defer registry.Close()
	subject := format.Registry{URL: registry.URL(), Subject: l.topic + "-value", Register: true}
	shops := avro.Registered[Shop](subject, "")
	stale := []byte{0, 0, 0, 0, 99}
	record := kafka.Record[Shop]{Value: Shop{"a"}, Headers: []kafka.Header{
		{Key: "__value_schema_id", Value: stale}, {Key: "__key_schema_id", Value: stale},
	}}
	sink := kafka.RecordSink(l.config(), shops, l.topic).Positions(l.positions)
	l.ok(claimSinkTask(l, sink, 0, "").Write(l.t.Context(), "1", record))
	l.Settle(l.topic)
	got := startReading(l.t.(*testing.T), kafka.Records(l.config(), shops, l.topic).Bounded()).ends().all()
	if len(got) != 1 || got[0].Value != record.Value || fmt.Sprint(got[0].Headers) != fmt.Sprint(record.Headers[1:]) {
		l.t.Errorf("read %+v", got)
	}
}

func TestMapValuesPassesTombstones(t *testing.T) {
	top := stream.New("values")
	in := stream.From(top, "in", stream.Slice(kafka.Record[*int]{Tombstone: true}, kafka.Record[*int]{Value: new(7)}))
	var got []string
	numbers := kafka.MapValues(in, "number", func(n *int) int { return *n })
	stream.ForEach(numbers, "out", func(_ context.Context, r kafka.Record[int]) error {
		got = append(got, fmt.Sprint(r.Value, r.Tombstone))
		return nil
	})
	if _, err := askback.Run(t.Context(), top); err != nil || !slices.Equal(got, []string{"0 true", "7 false"}) {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestRecordSinkRefusesFormats(t *testing.T) {
	type row struct{ N int }
	formats := map[string]format.Format[row]{"has no format": nil, "only whole files": parquet.Format[row]()}
	for want, f := range formats {
		sink := kafka.RecordSink(kafka.Config{Brokers: []string{"127.0.0.1:1"}}, f, "out")
		_, err := kafka.OpenSinkTask(sink, "job", 0) // it connects only when it claims
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v, want one with %q", err, want)
		}
	}
}

// The fake takes any timestamp.
func TestTimestampsOnKafka(t *testing.T) {
	suite.System(t)
	t.Parallel()
	l := newSinkLab(t, kafkatest.Real(t, kafkatest.Options{}))
	topic := l.Topic(1, "message.timestamp.before.max.ms=60000")
	sink := kafka.RecordSink(l.config(), format.Text(), topic).Positions(l.positions)
	old := kafka.Record[string]{Time: time.Now().Add(-time.Hour)}
	err := claimSinkTask(l, sink, 0, "").Write(t.Context(), "1", old)
	l.fails(err, bolt.IsPermanent, topic, "raise the topic's message.timestamp.before.max.ms")
}
