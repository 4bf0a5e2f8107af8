//go:build unix

package kafkatest_test

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"
	"go.uber.org/goleak"

	"github.com/askback/askback/internal/testkit/kafkatest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/internal/testkit/suite"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(kafkatest.Sharing{M: m}) }

func TestFake(t *testing.T) { testBroker(t, kafkatest.Fake) }

// The tests of connect/kafka use the real broker by day.
func TestReal(t *testing.T) {
	suite.System(t)
	if nightly.Pick(true, false) {
		t.Skip("at night only")
	}
	testBroker(t, kafkatest.Real)
}

func testBroker(t *testing.T, start kafkatest.Start) {
	answers := func(b *kafkatest.Broker, within time.Duration, options ...kgo.Opt) bool {
		c := must.Get(kgo.NewClient(append(options, kgo.SeedBrokers(b.Addr), kgo.RequestTimeoutOverhead(within))...))
		defer c.Close()
		ctx, cancel := context.WithTimeout(t.Context(), within)
		defer cancel()
		return c.Ping(ctx) == nil
	}
	login := func(password string) kgo.Opt {
		return kgo.SASL(scram.Auth{User: kafkatest.User, Pass: password}.AsSha512Mechanism())
	}
	secure := kgo.DialTLSConfig(kafkatest.ClientTLS())
	b := start(t, kafkatest.Options{Security: kafkatest.SASL})
	if !answers(b, time.Minute, secure, login(kafkatest.Password)) || answers(b, time.Minute, secure, login("wrong")) {
		t.Error("SASL does not tell the right password from a wrong one")
	}
	if !answers(start(t, kafkatest.Options{Security: kafkatest.MutualTLS}), time.Minute, secure) {
		t.Error("the client's certificate is refused")
	}

	b = start(t, kafkatest.Options{})
	topic := b.Topic(3)
	b.Produce(&kgo.Record{Topic: topic, Partition: 2, Value: []byte("kept")})
	txn := b.Client(kgo.TransactionalID(topic))
	for _, err := range []error{
		txn.BeginTransaction(),
		txn.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: []byte("aborted")}).FirstErr(),
		txn.EndTransaction(t.Context(), kgo.TryAbort),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	if b.Freeze(); answers(b, 200*time.Millisecond) {
		t.Error("a frozen broker answers")
	}
	if b.Thaw(); !answers(b, time.Minute) {
		t.Error("a thawed broker does not answer")
	}
	if b.Kill(); answers(b, 200*time.Millisecond) {
		t.Error("a dead broker answers")
	}
	b.Restart()
	b.Settle(topic)
	reads := [][]*kgo.Record{b.Committed(topic)}
	if b.Fake == nil {
		reads = append(reads, b.JavaCommitted(topic))
	}
	for _, got := range reads {
		if len(got) != 1 || string(got[0].Value) != "kept" || got[0].Partition != 2 || got[0].Key != nil {
			t.Errorf("committed: %v", got)
		}
	}
	b.Delete(topic)
	if b.Create(topic, 1); b.Committed(topic) != nil {
		t.Error("a new topic has records")
	}

	topic = b.Topic(1)
	for partition := range int32(20) {
		b.Produce(&kgo.Record{Topic: topic, Partition: partition})
		b.Grow(topic, int(partition)+2)
	}
	if got := b.Committed(topic); len(got) != 20 || got[19].Partition != 19 {
		t.Errorf("a topic that has grown has the records %v; want one in each of 20 partitions", got)
	}
}
