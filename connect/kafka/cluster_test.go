//go:build unix

package kafka_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/kafka"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/kafkatest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
)

func fakeOf(t *testing.T, brokers int) *kafkatest.Broker {
	return kafkatest.Fake(t, kafkatest.Options{Fake: []kfake.Opt{kfake.NumBrokers(brokers)}})
}

// Two topologies copy one topic, and share the topic of positions. Meanwhile leaders and coordinators
// move, brokers come and go, and connections break.
func TestCopyWhileTheClusterChanges(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	random, b := rand.New(rand.NewPCG(seed, 0)), fakeOf(t, 3)
	in, outs := b.Topic(4), []string{b.Topic(4), b.Topic(4)}
	var runs []*reading[string]
	for _, out := range outs {
		top := stream.New(out)
		sink := kafka.Sink(kafka.Config{Brokers: []string{b.Addr}}, format.Text(), out).Key(func(s string) string { return s })
		stream.To(stream.From(top, "in", textsOf(b, in)).Parallel(2), "out", sink).Parallel(2)
		runs = append(runs, newReading[string](t).launch(top))
	}
	last := int32(2)
	changes := []func(){b.Fake.ShufflePartitionLeaders, b.Fake.RehashCoordinators, b.Restart, func() {
		added, _, err := b.Fake.AddNode(last+1, 0)
		must.Do(t, errors.Join(err, b.Fake.RemoveNode(last)))
		last = added
	}}
	var want []string
	for round := range nightly.Pick(8, 200) {
		before := len(want)
		for p := range 4 {
			want = append(want, fmt.Sprint(round, "-", p))
			putTexts(b, in, p, want[len(want)-1])
		}
		time.Sleep(time.Duration(random.IntN(10_000)) * time.Microsecond) // anywhere in a transaction
		changes[round%len(changes)]()
		runs[round%2].until("the round is copied", func() bool { return len(b.Committed(outs[round%2])) > before })
	}
	slices.Sort(want)
	for i, r := range runs {
		r.until("all is copied", func() bool { return len(b.Committed(outs[i])) >= len(want) })
		r.stop()
		if b.Settle(outs[i]); !slices.Equal(slices.Sorted(slices.Values(committedTexts(b, outs[i]))), want) {
			t.Errorf("%s has %v, want %v", outs[i], committedTexts(b, outs[i]), want)
		}
	}
}

// A leader that was deposed and does not know it answers with the log that it had then.
func TestSinkClaimsFromDeposedLeader(t *testing.T) {
	t.Parallel()
	l := newSinkLab(t, fakeOf(t, 1))
	l.write(claimSinkTask(l, l.sink(), 0, ""), "1", "one")
	asked := 0
	l.Fake.ControlKey(kmsg.ListOffsets.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		if asked++; asked < 2 { // for the first offset, and then for the end
			l.Fake.KeepControl()
		} else {
			l.Fake.DropControl()
		}
		resp := req.ResponseKind().(*kmsg.ListOffsetsResponse)
		resp.Topics = []kmsg.ListOffsetsResponseTopic{{Topic: l.positions, Partitions: []kmsg.ListOffsetsResponseTopicPartition{{}}}}
		return resp, nil, true
	})
	l.fails(claimSinkTask(l, l.sink(), 0, "").Write(t.Context(), "1", "one"), bolt.IsOutage, "out of date")
	claimSinkTask(l, l.sink(), 0, "1")
	l.has("one")
}

// The client retries a produce request in silence, whatever keeps it from the leader.
func TestSinkNamesWhyItCannotConnect(t *testing.T) {
	t.Parallel()
	l := newSinkLab(t, fakeOf(t, 1))
	var refused atomic.Bool
	config := l.config()
	config.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		if refused.Load() {
			return nil, &net.OpError{Op: "dial", Net: network, Err: os.NewSyscallError("the proxy", errors.New("it refuses"))}
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	s := claimSinkTask(l, kafka.Sink(config, format.Text(), l.topic).AtLeastOnce().Timeout(10*time.Minute), 0, "")
	l.write(s, "", "one")
	refused.Store(true)
	l.Restart()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	go func() {
		defer cancel()
		for ctx.Err() == nil && !s.Unreachable() {
			time.Sleep(5 * time.Millisecond)
		}
	}()
	l.fails(s.Write(ctx, "", "two"), bolt.IsOutage, "the proxy: it refuses")
}

// After a power cut the runtime's remedy is one run with AtLeastOnce. The position outside is then
// ahead of the log, and stands for other values.
func TestSinkToAtLeastOnceAndBack(t *testing.T) {
	t.Parallel()
	l := newSinkLab(t, fakeOf(t, 1))
	in, r, earlier := l.Topic(1), newReading[string](t), t.TempDir()
	copying := func(sink *kafka.Producer[string], skip string) *reading[string] {
		top := stream.New(l.name)
		texts := stream.Filter(stream.From(top, "in", textsOf(l.Broker, in)), "kept", func(s string) bool { return s[:1] != skip })
		stream.To(texts.Rebalance(), "out", sink)
		return r.launch(top)
	}
	copies := func(sink *kafka.Producer[string], skip, last string) {
		t.Helper()
		copying(sink, skip).until("it has written "+last, func() bool { return slices.Contains(committedTexts(l.Broker, l.topic), last) })
		r.stop()
	}
	putTexts(l.Broker, in, 0, "a")
	copies(l.sink(), "b", "a")
	must.Do(t, os.CopyFS(earlier, os.DirFS(r.dir)))
	putTexts(l.Broker, in, 0, "b", "c1", "c2", "c3")
	copies(l.sink(), "b", "c3")

	r.dir = earlier
	copies(l.sink().AtLeastOnce(), "c", "b")
	putTexts(l.Broker, in, 0, "d")
	copies(l.sink(), "c", "d")
	putTexts(l.Broker, in, 0, "e")
	copies(l.sink(), "c", "e")
	l.has("a", "c1", "c2", "c3", "b", "d", "e")
}

// Topics keep these for years.
func TestStoredSinkPosition(t *testing.T) {
	t.Parallel()
	l := newSinkLab(t, fakeOf(t, 1))
	top := stream.New("shop")
	stream.To(stream.From(top, "in", stream.Slice("x", "y")).Rebalance(), "out", kafka.Sink(l.config(), format.Text(), l.topic))
	must.Get(askback.Run(t.Context(), top))
	l.Settle("askback-positions")
	all := l.Committed("askback-positions")
	if r := all[len(all)-1]; r.Partition != 0 || string(r.Key) != "askback/shop/out.0" ||
		!hasAll(string(r.Value), []string{`{"version":1,"run":"`, `","incarnation":1,"written":"in.0>out.0#1-2","sums":{"in.0>out.0#`}) {
		t.Errorf("partition %d, %s: %s", r.Partition, r.Key, r.Value)
	}

	const stored = `{"version":1,"run":"7","incarnation":2,"written":"in.0>out.3#1-9"}`
	l.Produce(&kgo.Record{Topic: "askback-positions", Key: []byte("askback/a%2Fb/out.3"), Value: []byte(stored)})
	l.name = "a/b"
	claimSinkTask(l, kafka.Sink(l.config(), format.Text(), l.topic), 3, stored)
}

func TestStoredSourcePositionResumes(t *testing.T) {
	t.Parallel()
	b := fakeOf(t, 1)
	b.Create("shop.orders-1", 4)
	putTexts(b, "shop.orders-1", 3, "a", "b", "c")
	stored := fmt.Sprintf(`{"offset":2,"epoch":0,"topic":%q,"end":-1}`, kafka.TopicID(b.Fake.TopicInfo("shop.orders-1").TopicID))
	name, offset, err := kafka.Resume(t.Context(), textsOf(b, "shop.orders-1"), "shop.orders-1/3", stored)
	if err != nil || name != "shop.orders-1/3" || offset != 2 {
		t.Errorf("%s goes on at %d: %v", name, offset, err)
	}
}

// A task without partitions goes idle, and does not begin at the latest when it gets one.
func TestTaskWithoutPartitions(t *testing.T) {
	t.Parallel()
	b := fakeOf(t, 1)
	topic := b.Topic(1)
	counting := func(top *stream.Topology) stream.Stream[int64] {
		texts := stream.From(top, "in", textsOf(b, topic).FromLatest()).Parallel(2).IdleAfter(200 * time.Millisecond)
		timed := stream.AssignTime(texts, "time", func(seconds string) time.Time {
			return time.Unix(1767225600+int64(must.Get(strconv.Atoi(seconds))), 0)
		}, 0)
		counts := stream.WindowAll(timed, stream.Tumbling(time.Minute)).DropLate().Count("count")
		return stream.Map(counts, "value", func(r stream.Result[struct{}, int64]) int64 { return r.Value })
	}
	r := newReading[int64](t).run(counting)
	r.until("both tasks have listed", func() bool { return r.lagging(0) == 2 })
	putTexts(b, topic, 0, "1", "2", "61")
	r.has("2")
	r.stop()
	b.Grow(topic, 2)
	putTexts(b, topic, 1, "62", "63", "125")
	r.run(counting).has("2", "3")
}

// answerMetadata has the brokers for which stale is true describe a topic with another id.
func answerMetadata(t *testing.T, b *kafkatest.Broker, id [16]byte, stale func(node int32) bool) {
	resp := must.Get(kmsg.NewPtrMetadataRequest().RequestWith(t.Context(), b.Client()))
	resp.Topics[0].TopicID = id
	b.Fake.ControlKey(kmsg.Metadata.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		b.Fake.KeepControl()
		return resp, nil, stale(b.Fake.CurrentNode())
	})
}

// A broker that lags behind still has the id of a topic that was recreated before the source began.
func TestStaleTopicID(t *testing.T) {
	t.Parallel()
	b := fakeOf(t, 6)
	topic := b.Topic(1)
	putTexts(b, topic, 0, "a")
	r, leader := startReading(t, textsOf(b, topic)), b.Fake.LeaderFor(topic, 0)
	r.has("a")
	var stale atomic.Int32
	answerMetadata(t, b, [16]byte{1}, func(node int32) bool { return node != leader && stale.Add(1) <= 8 })
	r.until("it has had stale answers", func() bool { return stale.Load() > 8 })
	putTexts(b, topic, 0, "b")
	r.has("a", "b")
}

// A cluster that was upgraded in place offers new requests before its topics have ids
// (inter.broker.protocol.version below 2.8).
func TestTopicsWithoutIDs(t *testing.T) {
	t.Parallel()
	b := fakeOf(t, 1)
	topic := b.Topic(1)
	putTexts(b, topic, 0, "a")
	answerMetadata(t, b, [16]byte{}, func(int32) bool { return true })
	startReading(t, textsOf(b, topic).Bounded()).ends().has("a")
}

// Errors that pass, as while a leader moves, must show if they do not.
func TestLastingFetchErrorsShow(t *testing.T) {
	t.Parallel()
	codes := map[string]*kerr.Error{}
	for _, code := range []*kerr.Error{kerr.NotLeaderForPartition, kerr.FencedLeaderEpoch, kerr.UnknownTopicID, kerr.KafkaStorageError, kerr.OffsetOutOfRange} {
		codes[code.Message] = code
	}
	sideBySide(t, codes, func(t *testing.T, code *kerr.Error) {
		b := fakeOf(t, 1)
		topic := b.Topic(1)
		putTexts(b, topic, 0, "a")
		fault := b.Fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Err: code, Count: -1})
		r := startReading(t, textsOf(b, topic).Bounded())
		r.shows(code.Message)
		fault.Remove()
		r.ends().has("a")
	})
}

// The broker loses the end of a log, as in a power cut, and takes other records at those offsets.
func TestTruncationOnKafka(t *testing.T) {
	suite.System(t)
	if !nightly.Long() {
		t.Skip("at night only: it restarts the broker")
	}
	b := kafkatest.Real(t, kafkatest.Options{})
	topic := b.Topic(1)
	putTexts(b, topic, 0, "a")
	putTexts(b, topic, 0, "b", "c")
	live, stopped := startReading(t, textsOf(b, topic)), startReading(t, textsOf(b, topic))
	live.has("a", "b", "c")
	stopped.has("a", "b", "c")
	stopped.stop()
	b.Truncate(topic, 0)
	live.fails(topic+"/0", "the log was truncated", "at offset 1, declare AcceptLoss")
	must.Do(t, b.Client().ProduceSync(t.Context(), textRecords(topic, 0, "x", "y", "z")...).FirstErr())
	stopped.start(textsOf(b, topic)).fails("the log was truncated", "at offset 1, declare AcceptLoss")
	stopped.start(textsOf(b, topic).AcceptLoss()).has("a", "b", "c", "x", "y", "z")
}
