//go:build unix

package kafka_test

import (
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/kafka"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/testkit/must"
)

// The leader of a partition goes away while a transaction ends.
func TestSinkFailsOnMissingMarker(t *testing.T) {
	t.Parallel()
	const hangs = "committed records hang"
	deny := func(l *sinkLab) {
		keys := []kmsg.Key{kmsg.DescribeProducers}
		l.Fake.Fault(kfake.Fault{Keys: keys, Err: kerr.TopicAuthorizationFailed, Count: -1})
	}
	for name, c := range map[string]struct {
		elections int // 0: the partition stays without a leader
		prepare   func(*sinkLab)
		want      string
	}{
		"another leader takes over":       {1, skipMarker, ""},
		"it is back, and has the marker":  {2, func(*sinkLab) {}, ""},
		"it is back, and lacks it":        {2, skipMarker, hangs},
		"it is back, and may not be read": {2, deny, ""},
		"it is back later":                {0, deny, ""},
		"it is back later, and lacks it":  {0, skipMarker, hangs},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l, ctx := newSinkLab(t, fakeOf(t, 1)), t.Context()
			s := claimSinkTask(l, l.sink(), 0, "")
			l.ok(s.Write(ctx, "1", "one"))
			partition := l.Committed(l.topic)[0].Partition
			c.prepare(l)
			ended := l.whenTransactionEnds(partition, c.elections)
			err := s.Write(ctx, "2", "two")
			ended.Store(false)
			if err == nil {
				err = s.Write(ctx, "3", "three")
			}
			if c.want != "" {
				l.fails(err, bolt.IsPermanent, c.want)
				l.has("one", "two")
				return
			}
			l.ok(err)
			l.has("one", "two", "three")
		})
	}
}

// whenTransactionEnds has the broker report, from the next end of a transaction on, that a partition has had some
// elections, or with 0 that it has no leader. That lasts until the result is set to false.
func (l *sinkLab) whenTransactionEnds(partition int32, elections int) *atomic.Bool {
	ended := new(atomic.Bool)
	resp := must.Get(kmsg.NewPtrMetadataRequest().RequestWith(l.t.Context(), l.Client()))
	for _, topic := range resp.Topics {
		for i := range topic.Partitions {
			if p := &topic.Partitions[i]; *topic.Topic == l.topic && p.Partition == partition {
				p.LeaderEpoch += int32(elections)
				if elections == 0 {
					p.Leader = -1
				}
			}
		}
	}
	l.Fake.ControlKey(kmsg.EndTxn.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		l.Fake.DropControl()
		ended.Store(true)
		return nil, nil, false
	})
	l.Fake.ControlKey(kmsg.Metadata.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		l.Fake.KeepControl()
		return resp, nil, ended.Load()
	})
	return ended
}

// skipMarker has the broker report, once, that the first record of the topic hangs.
func skipMarker(l *sinkLab) {
	r := l.Committed(l.topic)[0]
	l.Fake.ControlKey(kmsg.DescribeProducers.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		p := kmsg.DescribeProducersResponseTopicPartition{Partition: r.Partition}
		p.ActiveProducers = append(p.ActiveProducers, kmsg.DescribeProducersResponseTopicPartitionActiveProducer{
			ProducerID: r.ProducerID, CurrentTxnStartOffset: r.Offset,
		})
		resp := req.ResponseKind().(*kmsg.DescribeProducersResponse)
		resp.Topics = append(resp.Topics, kmsg.DescribeProducersResponseTopic{Topic: l.topic})
		resp.Topics[0].Partitions = append(resp.Topics[0].Partitions, p)
		return resp, nil, true
	})
}

func TestSinkWaitsForHangingInAChosenTopic(t *testing.T) {
	t.Parallel()
	l, ctx := newSinkLab(t, fakeOf(t, 1)), t.Context()
	sink := kafka.Sink(l.config(), format.Text(), "").Topic(func(string) string { return l.topic })
	sink.Key(func(string) string { return "k" })
	l.ok(claimSinkTask(l, sink, 0, "").Write(ctx, "1", "one"))
	l.ok(claimSinkTask(l, sink, 0, "1").Write(ctx, "2", "two"))
	skipMarker(l)
	l.fails(claimSinkTask(l, sink, 0, "2").Write(ctx, "3", "three"), bolt.IsOutage, "hangs at offset")
	l.has("one", "two")
}
