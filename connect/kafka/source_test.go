//go:build unix

package kafka_test

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/connecttest"
	"github.com/askback/askback/connect/kafka"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/kafkatest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
)

func TestSourceOnFake(t *testing.T) {
	t.Parallel()
	sourceCases(t, kafkatest.Fake)
}

func TestSourceOnKafka(t *testing.T) {
	suite.System(t)
	t.Parallel()
	sourceCases(t, kafkatest.Real)
}

// sideBySide runs cases at once, however few the cores are: they mostly wait.
func sideBySide[C any](t *testing.T, cases map[string]C, run func(*testing.T, C)) {
	done := make(chan struct{}, len(cases))
	for name, c := range cases {
		go func() {
			defer func() { done <- struct{}{} }()
			t.Run(name, func(t *testing.T) { run(t, c) })
		}()
	}
	for range cases {
		<-done
	}
}

func sourceCases(t *testing.T, start kafkatest.Start) {
	sideBySide(t, map[string]func(*testing.T, *kafkatest.Broker){
		"records": readsWholeRecords, "tombstones": readsTombstones, "codecs": readsAllCodecs, "transactions": readsOnlyCommitted,
		"timeless": givesUpTimeless,
		"starts":   startsWhereTold, "discovery": findsNewPartitions, "deploy": followsDeploys, "report": reportsToGroup,
		"retention": noticesRetention, "recreated": noticesRecreation, "deleted": noticesDeletion, "compacted": refusesCompaction,
		"registry": waitsForDecoder, "until_time": endsAtTime, "until_offsets": endsAtOffsets,
		"ready": isReadyAfterEachStart, "ready_open": isReadyBehindTransaction,
		"ready_table": tableIsReadyAfterEachStart,
	}, func(t *testing.T, run func(*testing.T, *kafkatest.Broker)) { run(t, start(t, kafkatest.Options{})) })
}

func readsWholeRecords(t *testing.T, b *kafkatest.Broker) {
	topic, at := b.Topic(2), time.Now().Truncate(time.Millisecond).UTC()
	headers := []kgo.RecordHeader{{Key: "h", Value: []byte("1")}, {Key: "h"}}
	b.Produce(
		&kgo.Record{Topic: topic, Partition: 1, Key: []byte("k"), Value: []byte("v"), Headers: headers, Timestamp: at},
		&kgo.Record{Topic: topic, Partition: 1, Key: []byte("k"), Timestamp: at.Add(-time.Second)},
		&kgo.Record{Topic: topic, Partition: 1, Value: []byte{}, Timestamp: at.Add(time.Second)})
	want := []kafka.Record[string]{
		{Key: []byte("k"), Value: "v", Headers: []kafka.Header{{Key: "h", Value: []byte("1")}, {Key: "h"}}, Time: at, Topic: topic, Partition: 1},
		{Key: []byte("k"), Tombstone: true, Time: at.Add(-time.Second), Topic: topic, Partition: 1, Offset: 1},
		{Time: at.Add(time.Second), Topic: topic, Partition: 1, Offset: 2},
	}
	got := startReading(t, kafka.Records(kafka.Config{Brokers: []string{b.Addr}}, format.Text(), topic).Bounded()).ends().all()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got  %#v\nwant %#v", got, want)
	}
}

func readsTombstones(t *testing.T, b *kafkatest.Broker) {
	topic := b.Topic(1)
	putTexts(b, topic, 0, "a")
	b.Produce(&kgo.Record{Topic: topic, Key: []byte("gone")})
	startReading(t, textsOf(b, topic)).fails(topic+"/0@1", `tombstone for the key "gone"`, "SkipTombstones")
	startReading(t, textsOf(b, topic).SkipTombstones().Bounded()).ends().has("a")
}

func readsAllCodecs(t *testing.T, b *kafkatest.Broker) {
	topic := b.Topic(1)
	var want []string
	for _, codec := range []kgo.CompressionCodec{kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression()} {
		from := len(want)
		for range 1500 {
			want = append(want, fmt.Sprintf("%0100d", len(want)))
		}
		c := b.Client(kgo.ProducerBatchCompression(codec), kgo.ProducerLinger(20*time.Millisecond))
		must.Do(t, c.ProduceSync(t.Context(), textRecords(topic, 0, want[from:]...)...).FirstErr())
	}
	if got := startReading(t, textsOf(b, topic).Bounded()).ends().all(); !slices.Equal(got, want) {
		t.Errorf("%d values, want %d in their order", len(got), len(want))
	}
}

func readsOnlyCommitted(t *testing.T, b *kafkatest.Broker) {
	topic := b.Topic(1)
	aborted, kept := beginTexts(t, b, topic, "aborted"), beginTexts(t, b, topic, "committed")
	putTexts(b, topic, 0, "plain")
	aborted(kgo.TryAbort)
	kept(kgo.TryCommit)
	beginTexts(t, b, topic, "last", "aborted")(kgo.TryAbort)
	b.Settle(topic)
	open := beginTexts(t, b, topic, "open")
	putTexts(b, topic, 0, "behind")
	startReading(t, textsOf(b, topic).Bounded()).ends().has("committed", "plain")

	r, latest := startReading(t, textsOf(b, topic)), startReading(t, textsOf(b, topic).FromLatest())
	r.lags(2)
	latest.lags(2)
	r.has("committed", "plain")
	open(kgo.TryCommit)
	r.has("committed", "plain", "open", "behind")
	latest.has("open", "behind")
	r.lags(0)
}

func startsWhereTold(t *testing.T, b *kafkatest.Broker) {
	topic, group, at := b.Topic(2), kafkatest.Name("group"), time.Now().Truncate(time.Second)
	for i, text := range []string{"a", "b", "c"} {
		b.Produce(&kgo.Record{Topic: topic, Value: []byte(text), Timestamp: at.Add(time.Duration(i) * time.Second)})
	}
	b.Produce(&kgo.Record{Topic: topic, Partition: 1, Value: []byte("old"), Timestamp: at})
	startReading(t, textsOf(b, topic).FromTime(at.Add(time.Second)).Bounded()).ends().has("b", "c")

	startReading(t, textsOf(b, topic).FromGroup(group)).fails("group " + group + " has no offsets")
	var offsets kadm.Offsets
	offsets.AddOffset(topic, 0, 2, -1)
	must.Do(t, b.Admin().CommitAllOffsets(t.Context(), group, offsets))
	startReading(t, textsOf(b, topic).FromGroup(group).Bounded()).ends().has("c", "old")

	r := startReading(t, textsOf(b, topic).FromLatest())
	r.lags(0)
	r.stop()
	putTexts(b, topic, 1, "while stopped")
	r.start(textsOf(b, topic).FromLatest()).has("while stopped")
}

func findsNewPartitions(t *testing.T, b *kafkatest.Broker) {
	prefix := kafkatest.Name("shop")
	source := func() *kafka.Topics[string] {
		return textsOf(b).Matching(prefix + "-.").Except(prefix + "-x").FromLatest()
	}
	b.Create(prefix+"-a", 1)
	putTexts(b, prefix+"-a", 0, "old")
	r := startReading(t, source())
	r.lags(0)
	r.stop()
	for _, name := range []string{"-b", "-x", "-long"} {
		b.Create(prefix+name, 1)
		putTexts(b, prefix+name, 0, name)
	}
	r.start(source()).has("-b")

	topic := kafkatest.Name("late")
	r = startReading(t, textsOf(b, topic).FromLatest())
	r.shows("read topic "+topic, "create the topic")
	b.Create(topic, 1)
	putTexts(b, topic, 0, "first")
	r.has("first")
	b.Grow(topic, 2)
	putTexts(b, topic, 1, "second")
	r.has("first", "second")
}

func followsDeploys(t *testing.T, b *kafkatest.Broker) {
	one, two := b.Topic(1), b.Topic(1)
	putTexts(b, one, 0, "a")
	putTexts(b, two, 0, "b")
	r := startReading(t, textsOf(b, one))
	r.has("a")
	r.stop()
	putTexts(b, one, 0, "removed")
	r.start(textsOf(b, two)).has("a", "b")
	r.lags(0)
	r.stop()
	putTexts(b, two, 0, "c")
	r.start(textsOf(b, two).Bounded()).ends().has("a", "b", "c")
}

func reportsToGroup(t *testing.T, b *kafkatest.Broker) {
	topic, group := b.Topic(2), kafkatest.Name("group")
	putTexts(b, topic, 1, "a", "b")
	startReading(t, textsOf(b, topic).ReportTo(group)).until("the group has the offset", func() bool {
		offsets, _ := b.Admin().FetchOffsets(t.Context(), group)
		return offsets[topic][1].At == 2
	})
	startReading(t, textsOf(b, topic).ReportTo(group).Bounded()).ends().has("a", "b")
}

func deleteBefore(t *testing.T, b *kafkatest.Broker, topic string, partition int32, offset int64) {
	var offsets kadm.Offsets
	offsets.AddOffset(topic, partition, offset, -1)
	deleted, err := b.Admin().DeleteRecords(t.Context(), offsets)
	must.Do(t, errors.Join(err, deleted.Error()))
}

func noticesRetention(t *testing.T, b *kafkatest.Broker) {
	topic := b.Topic(1)
	putTexts(b, topic, 0, "before", "a")
	deleteBefore(t, b, topic, 0, 1)
	r := startReading(t, textsOf(b, topic))
	r.has("a")
	r.stop()
	putTexts(b, topic, 0, "lost", "lost", "b")
	deleteBefore(t, b, topic, 0, 4)
	r.start(textsOf(b, topic)).fails(topic+"/0", "offsets 2 to 3 were deleted", "at offset 4, declare AcceptLoss")
	r.start(textsOf(b, topic).AcceptLoss()).has("a", "b")
}

func noticesRecreation(t *testing.T, b *kafkatest.Broker) {
	topic := b.Topic(1)
	putTexts(b, topic, 0, "a", "b")
	live, stopped := startReading(t, textsOf(b, topic)), startReading(t, textsOf(b, topic))
	live.has("a", "b")
	stopped.has("a", "b")
	stopped.stop()
	b.Delete(topic)
	b.Create(topic, 1)
	putTexts(b, topic, 0, "x", "y", "z")
	live.fails("topic " + topic + " was recreated")
	stopped.start(textsOf(b, topic)).fails("topic "+topic+" was recreated", "AcceptLoss")
	stopped.start(textsOf(b, topic).AcceptLoss()).has("a", "b", "x", "y", "z")
	stopped.lags(0)
	stopped.stop()
	putTexts(b, topic, 0, "more")
	stopped.start(textsOf(b, topic)).has("a", "b", "x", "y", "z", "more")
}

func noticesDeletion(t *testing.T, b *kafkatest.Broker) {
	gone, kept := b.Topic(1), b.Topic(1)
	putTexts(b, gone, 0, "a")
	r := startReading(t, textsOf(b, gone, kept))
	r.has("a")
	b.Delete(gone)
	r.shows("topic "+gone+" does not exist", "remove it")
	putTexts(b, kept, 0, "b")
	r.has("a", "b")
	r.stop()
	// It ends only if the partition of the deleted topic does.
	r.start(textsOf(b).Matching(gone+"|"+kept).AcceptLoss().Bounded()).ends().has("a", "b")
}

func refusesCompaction(t *testing.T, b *kafkatest.Broker) {
	topic := b.Topic(1, "cleanup.policy=compact,delete")
	b.Produce(&kgo.Record{Topic: topic, Key: []byte("k"), Value: []byte("a")})
	startReading(t, textsOf(b, topic)).fails("topic "+topic+" is compacted", "declare Compacted")
	startReading(t, textsOf(b, topic).Compacted().Bounded()).ends().has("a")
}

func waitsForDecoder(t *testing.T, b *kafkatest.Broker) {
	topic := b.Topic(1)
	putTexts(b, topic, 0, "a", "b", "c")
	var up atomic.Bool
	f := format.Func(func(record []byte) (string, error) {
		if string(record) == "b" && !up.Load() {
			return "", bolt.Outage(errors.New("the registry is away"))
		}
		return string(record), nil
	}, nil)
	r := startReading(t, kafka.Source(kafka.Config{Brokers: []string{b.Addr}}, f, topic).Bounded())
	r.shows(topic + "/0@1: the registry is away")
	up.Store(true)
	r.ends().has("a", "b", "c")
}

func TestSourceIdlenessOnFake(t *testing.T) {
	t.Parallel()
	sideBySide(t, map[string]bool{"transaction": false, "frozen": true}, func(t *testing.T, freeze bool) {
		holdsEventTime(t, kafkatest.Fake(t, kafkatest.Options{}), freeze)
	})
}

func TestSourceIdlenessOnKafka(t *testing.T) {
	suite.System(t)
	holdsEventTime(t, kafkatest.Real(t, kafkatest.Options{}), true)
}

// holdsEventTime hides an early record of one partition for longer than IdleAfter. Its window must
// wait for it, while an empty partition goes idle.
func holdsEventTime(t *testing.T, b *kafkatest.Broker, freeze bool) {
	const idleAfter = 200 * time.Millisecond
	topic := b.Topic(3)
	end := beginTexts(t, b, topic, "2", "130")
	putTexts(b, topic, 1, "1", "61", "125")
	r := newReading[int64](t).run(func(top *stream.Topology) stream.Stream[int64] {
		timed := stream.AssignTime(stream.From(top, "in", textsOf(b, topic)).IdleAfter(idleAfter), "time", func(seconds string) time.Time {
			n, _ := strconv.ParseInt(seconds, 10, 64)
			return time.Unix(1767225600+n, 0)
		}, 0)
		counts := stream.WindowAll(timed, stream.Tumbling(time.Minute)).DropLate().Count("count")
		return stream.Map(counts, "value", func(r stream.Result[struct{}, int64]) int64 { return r.Value })
	})
	r.lags(2)
	if freeze {
		b.Freeze()
		defer b.Thaw()
	}
	since := time.Now()
	r.until("it could have gone idle", func() bool { return time.Since(since) > 8*idleAfter })
	if freeze && b.Fake == nil && nightly.Long() { // it takes 10 s
		r.shows("answer")
	}
	b.Thaw()
	end(kgo.TryCommit)
	r.has("2", "1")
}

func TestSourceConformsOnFake(t *testing.T) {
	t.Parallel()
	sourceConformance(kafkatest.Fake, true).Test(t)
}

func TestBoundedSourceConformsOnFake(t *testing.T) {
	t.Parallel()
	s := sourceConformance(kafkatest.Fake, false)
	s.Skip = map[string]string{}
	for _, name := range []string{"process_kills", "outage", "crash", "bad_login", "damage"} {
		s.Skip[name] = "as for an endless source"
	}
	s.Test(t)
}

func TestSourceConformsOnKafka(t *testing.T) {
	suite.System(t)
	s := sourceConformance(kafkatest.Real, true)
	s.Skip = map[string]string{"crash": "case outage kills the broker too, and each start takes seconds"}
	if !nightly.Long() {
		t.Parallel()
		s.Skip["outage"] = "at night only: TestOrdersUnderKills restarts the broker by day"
	}
	s.Test(t)
}

// An address is the broker, the topic and maybe a password. The records are compressed, and a part of
// them is in transactions, beside aborted ones.
func sourceConformance(start kafkatest.Start, live bool) connecttest.Source[string] {
	return connecttest.Source[string]{
		Live: live,
		Text: func(text string) string { return text },
		New: func(t *testing.T) connecttest.Outside {
			b := start(t, kafkatest.Options{})
			topic := b.Topic(connecttest.Partitions)
			c := transactor(b)
			transact := func(how kgo.TransactionEndTry, texts ...string) {
				must.Do(t, c.BeginTransaction())
				must.Do(t, c.ProduceSync(context.Background(), textRecords(topic, 0, texts...)...).FirstErr())
				must.Do(t, c.EndTransaction(context.Background(), how))
				b.Settle(topic)
			}
			return connecttest.Outside{
				Address: b.Addr + " " + topic,
				Append: func(partition int, records []string) {
					if partition == 0 {
						transact(kgo.TryCommit, records...)
						transact(kgo.TryAbort, "aborted")
					} else {
						putTexts(b, topic, partition, records...)
					}
				},
				AppendBad: func(partition int) { b.Produce(&kgo.Record{Topic: topic, Partition: int32(partition)}) },
				Down:      b.Kill, Up: b.Restart, Crash: b.Restart,
				BadLogin: func() (address, secret string) {
					return start(t, kafkatest.Options{Security: kafkatest.SASL}).Addr + " " + topic + " wrong-password", "wrong-password"
				},
				Damage: map[string]func(){
					"deleted":   func() { b.Delete(topic) },
					"recreated": func() { b.Delete(topic); b.Create(topic, connecttest.Partitions) },
					"retention": func() {
						for p := range int32(connecttest.Partitions) {
							deleteBefore(t, b, topic, p, -1)
						}
					},
				},
			}
		},
		Open: func(_ *testing.T, address string) stream.Source[string] {
			parts := strings.Fields(address)
			config := kafka.Config{Brokers: parts[:1]}
			if len(parts) > 2 {
				cert, _ := kafkatest.Certificate()
				config.CA, config.SASL = constant(string(cert)), kafka.Plain(kafkatest.User, constant(parts[2]))
			}
			if live {
				return kafka.Source(config, format.Text(), parts[1])
			}
			return kafka.Source(config, format.Text(), parts[1]).Bounded()
		},
	}
}

func constant(text string) func() ([]byte, error) {
	return func() ([]byte, error) { return []byte(text), nil }
}

func TestSourceRefusedWhenBuilt(t *testing.T) {
	local := []string{"127.0.0.1:9092"}
	with := func(c kafka.Config, topics ...string) *kafka.Topics[string] {
		return kafka.Source(c, format.Text(), topics...)
	}
	of := func(topics ...string) *kafka.Topics[string] { return with(kafka.Config{Brokers: local}, topics...) }
	for want, source := range map[string]*kafka.Topics[string]{
		"Brokers is empty":           with(kafka.Config{}, "a"),
		"one broker in each element": with(kafka.Config{Brokers: []string{"localhost:1,localhost:2"}}, "a"),
		"has an @":                   with(kafka.Config{Brokers: []string{"me:hunter2@localhost:1"}}, "a"),
		"Plaintext is set together":  with(kafka.Config{Brokers: local, Plaintext: true, TLS: true}, "a"),
		"are needed together":        with(kafka.Config{Brokers: local, Key: constant("")}, "a"),
		"PLAIN needs a user":         with(kafka.Config{Brokers: local, SASL: kafka.Plain("me", nil)}, "a"),
		"has no format":              kafka.Source[string](kafka.Config{Brokers: local}, nil, "a"),
		"has no topic":               of("a").Except("a"),
		`"a,b" is no topic`:          of("a,b"),
		"both topics and Matching":   of("a").Matching("b"),
		"Matching: error parsing":    of().Matching("a)|(b"),
		"more than one of":           of("a").FromLatest().FromGroup("g"),
		"before 1970":                of("a").FromTime(time.Time{}),
		"would read nothing":         of("a").FromLatest().Bounded(),
		"the group has no name":      of("a").ReportTo(""),
	} {
		top := stream.New("refused")
		stream.From(top, "in", source)
		if _, err := askback.Plan(top); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%v, want %q", err, want)
		}
	}
}
