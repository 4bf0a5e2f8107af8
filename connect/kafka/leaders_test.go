//go:build unix

package kafka_test

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/askback/askback/internal/testkit/kafkatest"
	"github.com/askback/askback/internal/testkit/must"
)

func TestLeadersMove(t *testing.T) {
	t.Parallel()
	sideBySide(t, map[string]*kversion.Versions{"newest": kversion.Stable(), "2.5": kversion.V2_5_0()}, func(t *testing.T, versions *kversion.Versions) {
		b := kafkatest.Fake(t, kafkatest.Options{Fake: []kfake.Opt{kfake.NumBrokers(3), kfake.MaxVersions(versions)}})
		topic := b.Topic(6)
		r := startReading(t, textsOf(b, topic))
		var want []string
		for round := range 5 {
			for p := range 6 {
				want = append(want, fmt.Sprint(round, "-", p))
				putTexts(b, topic, p, want[len(want)-1])
			}
			r.has(want...)
			b.Fake.ShufflePartitionLeaders()
		}
	})
}

// The new leader has as many records as the old one, so only its epochs show that they are others.
func TestTruncation(t *testing.T) {
	t.Parallel()
	b := kafkatest.Fake(t, kafkatest.Options{Fake: []kfake.Opt{kfake.NumBrokers(2)}})
	topic := b.Topic(1)
	putTexts(b, topic, 0, "a", "b", "c")
	live, stopped := startReading(t, textsOf(b, topic)), startReading(t, textsOf(b, topic))
	live.has("a", "b", "c")
	stopped.has("a", "b", "c")
	stopped.stop()
	b.Fake.ControlKey(int16(kmsg.OffsetForLeaderEpoch), func(req kmsg.Request) (kmsg.Response, error, bool) {
		b.Fake.KeepControl()
		resp := req.ResponseKind().(*kmsg.OffsetForLeaderEpochResponse)
		resp.Topics = []kmsg.OffsetForLeaderEpochResponseTopic{{Topic: topic, Partitions: []kmsg.OffsetForLeaderEpochResponseTopicPartition{{EndOffset: 2}}}}
		return resp, nil, true
	})
	must.Do(t, b.Fake.MoveTopicPartition(topic, 0, 1-b.Fake.LeaderFor(topic, 0)))
	live.fails(topic+"/0", "the log was truncated", "at offset 2, declare AcceptLoss")
	stopped.start(textsOf(b, topic)).fails("the log was truncated")
	stopped.start(textsOf(b, topic).AcceptLoss()).has("a", "b", "c", "c") // what the new leader has at offset 2
}

func TestPositionBeyondTheEnd(t *testing.T) {
	t.Parallel()
	b := kafkatest.Fake(t, kafkatest.Options{})
	topic := b.Topic(1)
	putTexts(b, topic, 0, "a")
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group, req.Topics = "g", []kmsg.OffsetCommitRequestTopic{{Topic: topic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 7}}}}
	must.Get(req.RequestWith(t.Context(), b.Client(kgo.MaxVersions(kversion.V3_0_0()))))
	startReading(t, textsOf(b, topic).FromGroup("g")).fails("before offset 7", "at offset 1, declare AcceptLoss")
}

func TestCompactedLog(t *testing.T) {
	t.Parallel()
	b := kafkatest.Fake(t, kafkatest.Options{})
	topic := b.Topic(1, "cleanup.policy=compact")
	for _, batch := range [][]string{{"a1", "b1", "c1"}, {"a2"}, {"d1", "c2", "a3"}, {"a4"}, {"e1"}} {
		records := textRecords(topic, 0, batch...)
		for _, r := range records {
			r.Key = r.Value[:1]
		}
		b.Produce(records...)
	}
	b.Fake.Compact()
	var want []string
	for _, r := range b.Committed(topic) {
		want = append(want, string(r.Value))
	}
	if got := startReading(t, textsOf(b, topic).Compacted().Bounded()).ends().all(); !slices.Equal(got, want) || slices.Contains(got, "a1") {
		t.Errorf("%v, want %v without a1", got, want)
	}
}

// A source that has caught up waits in the broker, and a record needs no further request.
func TestIdleSourceWaitsInTheBroker(t *testing.T) {
	t.Parallel()
	b := kafkatest.Fake(t, kafkatest.Options{})
	topic := b.Topic(20)
	var waits atomic.Bool
	b.Fake.ControlKey(int16(kmsg.Fetch), func(req kmsg.Request) (kmsg.Response, error, bool) {
		f := req.(*kmsg.FetchRequest)
		waits.Store(f.MaxWaitMillis >= 500 && f.MinBytes == 1 && len(f.Topics[0].Partitions) == 20)
		return nil, nil, false
	})
	r := startReading(t, textsOf(b, topic))
	r.until("one long request waits for all partitions", waits.Load)
	putTexts(b, topic, 7, "a")
	r.has("a")
	r.until("it waits again", waits.Load)
}
