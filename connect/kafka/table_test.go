//go:build unix

package kafka_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/askback/askback"
	"github.com/askback/askback/connect/kafka"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/kafkatest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
)

const compact = "cleanup.policy=compact"

func configOf(b *kafkatest.Broker) kafka.Config { return kafka.Config{Brokers: []string{b.Addr}} }

// rowRecords makes records of "key=value", and tombstones of "key".
func rowRecords(topic string, partition int, rows ...string) (records []*kgo.Record) {
	for _, row := range rows {
		key, value, has := strings.Cut(row, "=")
		r := &kgo.Record{Topic: topic, Partition: int32(partition), Key: []byte(key)}
		if records = append(records, r); has {
			r.Value = []byte(value)
		}
	}
	return records
}

// putRows writes each row as a batch of its own.
func putRows(b *kafkatest.Broker, topic string, partition int, rows ...string) {
	for _, r := range rowRecords(topic, partition, rows...) {
		b.Produce(r)
	}
}

// A watched is a job that emits the changes of a table of texts.
type watched struct{ *reading[table.Change[string]] }

func newWatched(t *testing.T) watched { return watched{newReading[table.Change[string]](t)} }

func (w watched) of(declare func(*stream.Topology) table.Table[string]) watched {
	w.run(func(top *stream.Topology) stream.Stream[table.Change[string]] {
		return table.Changes(declare(top), "changes")
	})
	return w
}

func (w watched) topic(b *kafkatest.Broker, topic string, options ...kafka.TableOption) watched {
	return w.of(shownRows(b, format.Text(), topic, options...))
}

func shownRows[V any](b *kafkatest.Broker, f format.Format[V], topic string, options ...kafka.TableOption) func(*stream.Topology) table.Table[string] {
	return func(top *stream.Topology) table.Table[string] {
		return table.Map(kafka.Table(top, "rows", configOf(b), f, topic, options...), "show", func(r kafka.Row[string, V]) string { return fmt.Sprint(r.Key, "=", r.Value) })
	}
}

// rounds returns the table after each round.
func (w watched) rounds() (all []string) {
	rows := map[string]int64{}
	for _, c := range w.all() {
		if rows[c.Row] += c.N; rows[c.Row] == 0 {
			delete(rows, c.Row)
		}
		if c.Last {
			all = append(all, strings.Join(slices.Sorted(maps.Keys(rows)), " "))
		}
	}
	return all
}

func (w watched) becomes(want string) watched {
	w.t.Helper()
	w.until("the table is "+want, func() bool { all := w.rounds(); return len(all) > 0 && all[len(all)-1] == want })
	return w
}

func (w watched) was(want ...string) {
	w.t.Helper()
	if got := w.becomes(want[len(want)-1]).rounds(); !slices.Equal(got, want) {
		w.t.Fatalf("the rounds are %q, want %q", got, want)
	}
}

// moveOn drains the job, and has the next one begin from its savepoint.
func moveOn[T any](r *reading[T], job *askback.Job, options ...askback.Option) {
	file := filepath.Join(r.t.TempDir(), "savepoint")
	must.Do(r.t, job.Savepoint(r.t.Context(), file))
	r.stop()
	r.dir, r.more = r.t.TempDir(), append(options, askback.WithSavepoint(file))
}

func TestTableOfTopic(t *testing.T) {
	t.Parallel()
	sideBySide(t, map[string]func(*testing.T, *kafkatest.Broker){
		"loads": loadsFirst, "empty": loadsEmptyTopic, "bounded": endsWhenLoaded, "moved": mergesMovedKeys, "tombstones": reloadsAfterAbsence,
		"meanwhile": loadsDuringCompaction, "upgrade": reloadsForNewField, "retention": refusesExpiredRows, "undecodable": refusesUndecodable,
		"recreated": refusesRecreatedTopic,
	}, func(t *testing.T, run func(*testing.T, *kafkatest.Broker)) {
		run(t, kafkatest.Fake(t, kafkatest.Options{}))
	})
}

func TestTableOfTopicOnKafka(t *testing.T) {
	suite.System(t)
	t.Parallel()
	sideBySide(t, map[string]func(*testing.T, *kafkatest.Broker){
		"loads": loadsFirst, "empty": loadsEmptyTopic, "bounded": endsWhenLoaded, "moved": mergesMovedKeys, "retention": refusesExpiredRows,
		"start": catchesUpAtEachStart, "pointer": takesPointer, "policy": keepsRowsOfEarlierPolicy,
	}, func(t *testing.T, run func(*testing.T, *kafkatest.Broker)) {
		run(t, kafkatest.Real(t, kafkatest.Options{}))
	})
}

// One partition is empty, and one ends with the marker of a transaction that is open at the start.
func loadsFirst(t *testing.T, b *kafkatest.Broker) {
	topic := b.Topic(3, compact)
	putRows(b, topic, 1, "a=1", "b=1", "a=2", "b")
	c := transactor(b)
	must.Do(t, c.BeginTransaction())
	must.Do(t, c.ProduceSync(t.Context(), rowRecords(topic, 0, "aborted=1")...).FirstErr())
	putRows(b, topic, 0, "c=1")
	w := newWatched(t).topic(b, topic)
	w.lags(2)
	must.Do(t, c.EndTransaction(t.Context(), kgo.TryAbort))
	w.was("a=2 c=1")
	w.stop()
	putRows(b, topic, 1, "a")
	w.topic(b, topic).was("a=2 c=1", "c=1")
}

func loadsEmptyTopic(t *testing.T, b *kafkatest.Broker) {
	rows, values := b.Topic(2, compact), b.Topic(1)
	putTexts(b, values, 0, "a")
	r := newReading[string](t)
	r.run(func(top *stream.Topology) stream.Stream[string] {
		pairs := table.Enrich(stream.From(top, "values", textsOf(b, values)), kafka.Table(top, "rows", configOf(b), format.Text(), rows),
			func(v string) string { return v }, kafka.KeyOf).Left("pairs")
		return stream.Map(pairs, "show", func(p table.Pair[string, kafka.Row[string, string]]) string {
			return fmt.Sprint(p.Left, " ", p.HasRight)
		})
	}).has("a false")
}

func endsWhenLoaded(t *testing.T, b *kafkatest.Broker) {
	topic := b.Topic(2, compact)
	putRows(b, topic, 0, "a=1", "b=1", "a")
	w := newWatched(t).topic(b, topic, kafka.Bounded)
	w.ends()
	w.was("b=1")

	w = newWatched(t).topic(b, topic).becomes("b=1")
	w.stop()
	putRows(b, topic, 1, "c=1")
	w.topic(b, topic, kafka.Bounded).ends()
	w.was("b=1", "b=1 c=1")
}

func mergesMovedKeys(t *testing.T, b *kafkatest.Broker) {
	topic, now := b.Topic(2, compact), time.Now()
	put := func(partition int, row string) {
		r := rowRecords(topic, partition, row)[0]
		now = now.Add(time.Millisecond)
		r.Timestamp = now
		b.Produce(r)
	}
	put(0, "a=old")
	put(1, "b=old")
	put(1, "c=old")
	w := newWatched(t).topic(b, topic).becomes("a=old b=old c=old")
	stopped := newWatched(t).topic(b, topic).becomes("a=old b=old c=old")
	stopped.stop()
	b.Grow(topic, 3)
	put(1, "a=new")
	put(0, "b=new")
	put(2, "c")
	w.becomes("a=new b=new")
	newWatched(t).topic(b, topic).was("a=new b=new")
	stopped.topic(b, topic).fails("partitions were added", "kafka.AcceptLoss")
	stopped.topic(b, topic, kafka.AcceptLoss).becomes("a=new b=new")
}

// The brokers do not tell how long they keep a tombstone, and it is much less than their default.
func TestTableReloadsIfRetentionIsUntold(t *testing.T) {
	t.Parallel()
	b := lacking(t, map[kmsg.Key]int16{kmsg.DescribeConfigs: -1})
	topic := b.Topic(1, compact, "delete.retention.ms=1")
	putRows(b, topic, 0, "z=1", "a=1", "b=1")
	w := newWatched(t).topic(b, topic).becomes("a=1 b=1 z=1")
	w.stop()
	putRows(b, topic, 0, "a", "c=1")
	for len(b.Committed(topic)) > 3 { // until the tombstone has expired
		b.Fake.Compact()
	}
	w.topic(b, topic).was("a=1 b=1 z=1", "b=1 c=1 z=1")
}

func reloadsAfterAbsence(t *testing.T, b *kafkatest.Broker) {
	topic := b.Topic(1, compact, "delete.retention.ms=5000")
	putRows(b, topic, 0, "a=1", "b=1")
	w := newWatched(t).topic(b, topic).becomes("a=1 b=1")
	w.stop()
	putRows(b, topic, 0, "a", "c=1")
	for len(b.Committed(topic)) > 2 { // until the tombstone has expired
		time.Sleep(100 * time.Millisecond)
		b.Fake.Compact()
	}
	for { // on a busy machine the load itself may outlast the tombstones, and is rightly refused
		began := time.Now()
		w.topic(b, topic).until("it has loaded the table again, or fails", func() bool { return w.over() || len(w.rounds()) > 1 })
		if !w.over() || time.Since(began) < 5*time.Second {
			break
		}
		w.fails("has been loading for longer")
	}
	w.was("a=1 b=1", "b=1 c=1")
}

// A row is replaced and compacted after the ends were taken. The first round must not lack it.
func loadsDuringCompaction(t *testing.T, b *kafkatest.Broker) {
	topic := b.Topic(1, compact)
	putRows(b, topic, 0, "a=1", "b=1")
	var changed atomic.Bool
	b.Fake.ControlKey(kmsg.Fetch.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		if !changed.Swap(true) {
			b.Fake.SleepControl(func() {
				putRows(b, topic, 0, "c=1", "a=2", "d=1")
				b.Fake.Compact()
			})
		}
		return nil, nil, false
	})
	w := newWatched(t).topic(b, topic, kafka.Bounded)
	w.ends()
	w.was("a=2 b=1 c=1 d=1")
}

func reloadsForNewField(t *testing.T, b *kafkatest.Broker) {
	topic := b.Topic(1, compact)
	putRows(b, topic, 0, `a={"X":1,"Y":2}`)
	var job askback.Job
	w := newWatched(t)
	w.more = []askback.Option{askback.WithJob(&job)}
	{
		type point struct{ X int }
		w.of(shownRows(b, format.JSON[point](), topic)).becomes("a={1}")
	}
	moveOn(w.reading, &job)
	type point struct{ X, Y int }
	w.of(shownRows(b, format.JSON[point](), topic)).was("a={1}", "a={1 2}")
}

func refusesExpiredRows(t *testing.T, b *kafkatest.Broker) {
	topic := b.Topic(1, "cleanup.policy=delete")
	putRows(b, topic, 0, "a=1", "b=1")
	deleteBefore(t, b, topic, 0, 1)
	newWatched(t).topic(b, topic).fails("offsets 0 to 0", "may lack rows", "kafka.AcceptLoss")
	newWatched(t).topic(b, topic, kafka.AcceptLoss).was("b=1")
}

func refusesUndecodable(t *testing.T, b *kafkatest.Broker) {
	topic := b.Topic(1)
	putRows(b, topic, 0, "a=1", "a=x", "b=2")
	putTexts(b, topic, 0, "3")
	w := newWatched(t).of(shownRows(b, format.JSON[int](), topic))
	w.fails(topic+"/0@3", "kafka.DropUndecodable")
	w.of(shownRows(b, format.JSON[int](), topic, kafka.DropUndecodable)).was("a=1 b=2")
	newWatched(t).topic(b, topic).fails(topic+"/0@3", "it has no key")
}

func refusesRecreatedTopic(t *testing.T, b *kafkatest.Broker) {
	topic := b.Topic(1, compact)
	putRows(b, topic, 0, "a=1")
	w := newWatched(t).topic(b, topic).becomes("a=1")
	w.stop()
	b.Delete(topic)
	b.Create(topic, 1, compact)
	putRows(b, topic, 0, "b=1")
	w.topic(b, topic).fails("was recreated", "--drop-state rows-topic")
	w.more = []askback.Option{askback.WithDropState("rows-topic")}
	w.topic(b, topic).was("a=1", "b=1")
}

// Customers were written before the orders, and one in four again, unchanged, an hour later.
func TestTableCompactedBeforeBackfill(t *testing.T) {
	t.Parallel()
	type order struct {
		Customer string
		Time     time.Time
	}
	type sale = table.Pair[order, kafka.Row[string, string]]
	seed := rand.Uint64()
	t.Log("seed", seed)
	sideBySide(t, map[string]bool{"whole": false, "compacted": true}, func(t *testing.T, compacted bool) {
		b, t0 := kafkatest.Fake(t, kafkatest.Options{}), time.Now().Add(-2*time.Hour).Truncate(time.Hour)
		customers, orders := b.Topic(3, compact), b.Topic(3)
		var records []*kgo.Record
		for i := range 1250 {
			id, at := i, t0.Add(time.Duration(i-1000)*time.Minute)
			if i >= 1000 {
				id, at = i-250, t0.Add(time.Hour)
			}
			records = append(records, &kgo.Record{Topic: customers, Partition: int32(id % 3), Key: fmt.Append(nil, id), Value: fmt.Append(nil, "land", id%5), Timestamp: at})
		}
		for i := range 6300 { // the last 300 close the ten minutes
			at := t0.Add(time.Duration(i) * 100 * time.Millisecond).Format(time.RFC3339Nano)
			records = append(records, &kgo.Record{Topic: orders, Partition: int32(i % 3), Value: fmt.Appendf(nil, `{"Customer":"%d","Time":%q}`, i*7919%1000, at)})
		}
		if b.Produce(records...); compacted {
			for partition := range 3 { // the last batch is not compacted
				putRows(b, customers, partition, fmt.Sprint("new", partition, "=land0"))
			}
			b.Fake.Compact()
		}
		r := newReading[stream.Result[string, int64]](t)
		r.more = []askback.Option{faults.Kill(6, seed)}
		r.run(func(top *stream.Topology) stream.Stream[stream.Result[string, int64]] {
			in := stream.AssignTime(stream.From(top, "orders", kafka.Source(configOf(b), format.JSON[order](), orders)), "ordered", func(o order) time.Time { return o.Time }, 0)
			sales := table.Enrich(in, kafka.Table(top, "customers", configOf(b), format.Text(), customers), func(o order) string { return o.Customer }, kafka.KeyOf).Inner("sales").Parallel(2)
			minutes := stream.Window(stream.KeyBy(sales, func(s sale) string { return s.Right.Value }), stream.Tumbling(time.Minute)).DropLate()
			return stream.AggregateWindow(minutes, "sum", stream.Sum(func(sale) int64 { return 1 }))
		})
		r.until("ten minutes of five countries", func() bool { return len(r.all()) >= 50 })
		for _, result := range r.all() {
			if result.Value != 120 {
				t.Errorf("%+v, want 120 orders", result)
			}
		}
	})
}
