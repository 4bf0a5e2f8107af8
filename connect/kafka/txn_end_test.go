package kafka_test

import (
	"io"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/testkit/kafkatest"
	"github.com/askback/askback/internal/testkit/must"
)

// Before Kafka 4 the transactions of a claim share an epoch. A request to commit that arrives late must find another.
func TestSinkFencesDelayedCommit(t *testing.T) {
	t.Parallel()
	old := kafkatest.Options{Fake: []kfake.Opt{kfake.MaxVersions(kversion.V3_9_0())}}
	l := newSinkLab(t, kafkatest.Fake(t, old))
	s := claimSinkTask(l, l.sink(), 0, "")
	l.write(s, "1", "one")
	delayed := make(chan kmsg.EndTxnRequest, 1)
	l.Fake.ControlKey(kmsg.EndTxn.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		delayed <- *r.(*kmsg.EndTxnRequest)
		return nil, io.EOF, true
	})
	l.fails(s.Write(t.Context(), "2", "two"), bolt.IsOutage, "no answer")
	l.ok(s.Close())
	l.write(claimSinkTask(l, l.sink(), 0, "1"), "2", "two")

	network := must.Get(kgo.NewClient(kgo.SeedBrokers(l.Addr)))
	defer network.Close()
	late := <-delayed
	answer := must.Get(late.RequestWith(t.Context(), network))
	if err := kerr.ErrorForCode(answer.ErrorCode); err != kerr.ProducerFenced && err != kerr.InvalidProducerEpoch {
		t.Errorf("the late request gets %v, want it fenced", err)
	}
	l.has("one", "two")
}

// A request that the coordinator has refused is no longer on its way.
func TestSinkRepeatsRefusedCommit(t *testing.T) {
	t.Parallel()
	l := newSinkLab(t, kafkatest.Fake(t, kafkatest.Options{}))
	s := claimSinkTask(l, l.sink(), 0, "")
	busy := l.Fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.EndTxn}, Err: kerr.ConcurrentTransactions})
	l.write(s, "1", "one")
	if busy.Hits() == 0 {
		t.Error("no request was refused")
	}
	l.has("one")
}
