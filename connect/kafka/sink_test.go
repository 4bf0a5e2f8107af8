//go:build unix

package kafka_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/askback/askback"
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect/connecttest"
	"github.com/askback/askback/connect/kafka"
	"github.com/askback/askback/format"
	"github.com/askback/askback/format/parquet"
	"github.com/askback/askback/internal/testkit/kafkatest"
	"github.com/askback/askback/internal/testkit/must"
	"github.com/askback/askback/internal/testkit/nightly"
	"github.com/askback/askback/internal/testkit/suite"
	"github.com/askback/askback/stream"
)

func TestSinkOnFake(t *testing.T) {
	t.Parallel()
	sinkCases(t, kafkatest.Fake)
}

func TestSinkOnKafka(t *testing.T) {
	suite.System(t)
	t.Parallel()
	sinkCases(t, kafkatest.Real)
}

func sinkCases(t *testing.T, start kafkatest.Start) {
	for name, test := range map[string]func(*sinkLab){
		"whole_records":     writesWholeRecords,
		"passed_on":         passesRecordsOn,
		"schema_id_header":  dropsStaleSchemaID,
		"partitions":        partitionsAsJava,
		"topic_per_value":   writesTopicPerValue,
		"largest_record":    writesLargestRecord,
		"null_keys":         keepsNullKeys,
		"key_formats":       formatsKeys,
		"own_partitions":    partitionsAsTold,
		"zombie":            fencesZombie,
		"behind_open":       claimsBehindOpenTransaction,
		"far_back":          findsPositionFarBack,
		"close_aborts":      abortsOnClose,
		"dead_times_out":    deadTaskTimesOut,
		"unfit_topics":      refusesUnfitTopics,
		"refused_by_broker": failsWhenBrokerRefuses,
		"recreated":         writesToRecreatedTopic,
		"recreated_between": refusesTopicRecreatedBetweenTasks,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(newSinkLab(t, start(t, kafkatest.Options{})))
		})
	}
}

// A sinkLab is a topic and a topology's name on a broker.
type sinkLab struct {
	*kafkatest.Broker
	t                      testing.TB
	topic, positions, name string
}

func newSinkLab(t testing.TB, b *kafkatest.Broker) *sinkLab {
	return &sinkLab{b, t, b.Topic(3), kafkatest.Name("positions"), kafkatest.Name("job")}
}

func (l *sinkLab) config() kafka.Config { return kafka.Config{Brokers: []string{l.Addr}} }

// sink writes all texts to one partition. Its timeout outlasts any test.
func (l *sinkLab) sink() *kafka.Producer[string] {
	return kafka.Sink(l.config(), format.Text(), l.topic).Positions(l.positions).Timeout(10 * time.Minute).Key(func(string) string { return "k" })
}

func (l *sinkLab) ok(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

func openSinkTask[T any](l *sinkLab, p *kafka.Producer[T], task int) kafka.SinkTask[T] {
	s := must.Get(kafka.OpenSinkTask(p, l.name, task))
	l.t.Cleanup(func() { _ = s.Close() })
	return s
}

// claimSinkTask claims, again after an outage as the runtime would, and expects a position.
func claimSinkTask[T any](l *sinkLab, p *kafka.Producer[T], task int, want string) kafka.SinkTask[T] {
	l.t.Helper()
	for deadline := time.Now().Add(2 * time.Minute); ; time.Sleep(20 * time.Millisecond) {
		s := openSinkTask(l, p, task)
		got, err := s.Claim(l.t.Context())
		if bolt.IsOutage(err) && time.Now().Before(deadline) {
			_ = s.Close()
			continue
		}
		if err != nil || got != want {
			l.t.Fatalf("Claim: %q, %v; want %q", got, err, want)
		}
		return s
	}
}

func (l *sinkLab) write(s kafka.SinkTask[string], position string, texts ...string) {
	l.t.Helper()
	l.ok(s.Write(l.t.Context(), position, texts...))
}

func committedTexts(b *kafkatest.Broker, topic string) (texts []string) {
	for _, r := range b.Committed(topic) {
		texts = append(texts, string(r.Value))
	}
	return texts
}

func (l *sinkLab) has(want ...string) {
	l.t.Helper()
	l.Settle(l.topic)
	if got := committedTexts(l.Broker, l.topic); !slices.Equal(got, want) {
		l.t.Errorf("the topic has %.200q, want %.200q", got, want)
	}
}

func (l *sinkLab) fails(err error, class func(error) bool, texts ...string) {
	l.t.Helper()
	if err == nil || !class(err) || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(err.Error(), text) }) {
		l.t.Errorf("error %v (outage %t, permanent %t), want one with %q", err, bolt.IsOutage(err), bolt.IsPermanent(err), texts)
	}
}

func isValuesFault(err error) bool { return !bolt.IsOutage(err) && !bolt.IsPermanent(err) }

// records reads with Kafka's own consumer if there is one.
func (l *sinkLab) records() []*kgo.Record {
	if l.Settle(l.topic); l.Fake == nil {
		return l.JavaCommitted(l.topic)
	}
	return l.Committed(l.topic)
}

func writesWholeRecords(l *sinkLab) {
	at := time.Date(2020, 1, 2, 3, 4, 5, 6e6, time.UTC)
	reused := []kafka.Header{{Key: "of"}, {Key: "null"}, {Key: "empty", Value: []byte{}}}
	p := l.sink().Key(func(string) string { return "" }).Tombstone(func(s string) bool { return s == "gone" }).
		Time(func(s string) time.Time {
			return map[string]time.Time{"one": at, "gone": time.Unix(0, 0), "old": time.Unix(-1, 0)}[s]
		}).
		Headers(func(s string) []kafka.Header {
			reused[0].Value = append(reused[0].Value[:0], s...)
			return reused
		})
	s, began := claimSinkTask(l, p, 0, ""), time.Now().Truncate(time.Millisecond)
	l.fails(s.Write(l.t.Context(), "0", "old"), isValuesFault, "1969", "1970")
	l.write(s, "1", "one", "", "gone")
	got := l.records()
	if len(got) != 3 {
		l.t.Fatalf("%d records", len(got))
	}
	for i, text := range []string{"one", "", "gone"} {
		r := got[i]
		if r.Key == nil || len(r.Key) > 0 || (r.Value == nil) != (text == "gone") || r.Value != nil && string(r.Value) != text ||
			len(r.Headers) != 3 || string(r.Headers[0].Value) != text || r.Headers[1].Value != nil || r.Headers[2].Value == nil {
			l.t.Errorf("the record of %q is %+v", text, r)
		}
	}
	if !got[0].Timestamp.Equal(at) || got[1].Timestamp.Before(began) || got[2].Timestamp.UnixMilli() != 0 {
		l.t.Errorf("timestamps %v, %v, %v", got[0].Timestamp, got[1].Timestamp, got[2].Timestamp)
	}
}

func partitionsAsJava(l *sinkLab) {
	l.topic = l.Topic(7)
	keys := [][]byte{{}, []byte("a"), []byte("shop-17"), []byte("größe"), {0xff, 0x80, 0, 0xfe, 0x90, 0xa0}}
	want := []int32{2, 5, 0, 4, 5} // as Java has answered
	if l.Fake == nil {
		random := rand.NewChaCha8([32]byte{})
		for n := range 200 {
			key := make([]byte, 8+n%23)
			_, _ = random.Read(key)
			keys = append(keys, key)
		}
		known := want
		if want = kafkatest.JavaPartitions(l.t, 7, keys...); !slices.Equal(want[:len(known)], known) {
			l.t.Errorf("Java chooses %v, and this test has noted %v", want[:len(known)], known)
		}
	}
	const rounds = 50
	var values []int
	for n := range rounds * len(keys) {
		values = append(values, n)
	}
	p := kafka.Sink(l.config(), format.JSON[int](), l.topic).Positions(l.positions).Timeout(10 * time.Minute).
		MaxRecordBytes(1024).Key(func(n int) string { return string(keys[n%len(keys)]) }) // many batches
	s := claimSinkTask(l, p, 0, "")
	for part := range slices.Chunk(values, len(values)/2) {
		l.ok(s.Write(l.t.Context(), "p", part...))
	}
	l.Settle(l.topic)
	got, seen := l.Committed(l.topic), map[int]int{}
	for _, r := range got {
		var n int
		l.ok(json.Unmarshal(r.Value, &n))
		k := n % len(keys)
		if r.Partition != want[k] || n/len(keys) != seen[k] {
			l.t.Fatalf("record %d of key %q comes as number %d, in partition %d; want partition %d", n/len(keys), r.Key, seen[k], r.Partition, want[k])
		}
		seen[k]++
	}
	if len(got) != len(values) {
		l.t.Errorf("%d records, want %d", len(got), len(values))
	}
}

func writesTopicPerValue(l *sinkLab) {
	other, small := l.Topic(1), l.Topic(1, "max.message.bytes=5000")
	p := l.sink().Topic(func(s string) string { return strings.TrimPrefix(s, "default") })
	s := claimSinkTask(l, p, 0, "")
	l.write(s, "1", "default", other, "default")
	l.fails(s.Write(l.t.Context(), "2", "no name"), isValuesFault, `"no name" is no name`)
	l.fails(s.Write(l.t.Context(), "2", l.positions), isValuesFault, "holds the positions")
	l.fails(s.Write(l.t.Context(), "2", "default", "missing"), bolt.IsOutage, "topic missing", "create the topic")
	l.fails(claimSinkTask(l, p, 0, "1").Write(l.t.Context(), "2", small), bolt.IsPermanent, "MaxRecordBytes(4872)")
	l.has("default", "default")
	l.topic = other
	l.has(other)
}

// What Encode accepts, a topic of the least allowed size takes.
func writesLargestRecord(l *sinkLab) {
	l.topic = l.Topic(1, "max.message.bytes=100128")
	s := claimSinkTask(l, l.sink().MaxRecordBytes(100_000).Compression("none"), 0, "")
	largest := strings.Repeat("x", 100_000-len("k"))
	l.fails(s.Write(l.t.Context(), "1", largest+"x"), isValuesFault, "100001 bytes", "MaxRecordBytes")
	l.write(s, "1", "a", largest, largest)
	l.has("a", largest, largest)
}

func fencesZombie(l *sinkLab) {
	zombie := claimSinkTask(l, l.sink(), 0, "")
	l.write(zombie, "1", "one")
	second := claimSinkTask(l, l.sink(), 0, "1")
	l.ok(second.Begin(l.t.Context(), "2", "half done"))
	third := claimSinkTask(l, l.sink(), 0, "1")
	l.write(third, "3", "three")
	l.fails(zombie.Write(l.t.Context(), "4", "zombie"), bolt.IsOutage, "another producer has claimed")
	l.ok(zombie.Close())
	l.ok(second.Close())
	l.write(third, "5", "five")
	claimSinkTask(l, l.sink(), 0, "5")
	claimSinkTask(l, l.sink(), 1, "")
	claimSinkTask(l, l.sink().IDPrefix("other/"), 0, "")
	l.has("one", "three", "five")
}

// The last stable offset of the positions is before the last commit.
func claimsBehindOpenTransaction(l *sinkLab) {
	s := claimSinkTask(l, l.sink(), 0, "")
	l.write(s, "1", "one")
	l.ok(claimSinkTask(l, l.sink(), 1, "").Begin(l.t.Context(), "other", "open"))
	l.write(s, "2", "two")
	l.ok(s.Begin(l.t.Context(), "3", "three"))
	s.Die()
	claimSinkTask(l, l.sink(), 0, "2")
}

func findsPositionFarBack(l *sinkLab) {
	s := claimSinkTask(l, l.sink(), 0, "")
	l.write(s, "1", "one")
	var others []*kgo.Record
	for n := range 70_000 {
		others = append(others, &kgo.Record{Topic: l.positions, Key: fmt.Append(nil, n%50), Value: []byte("x")})
	}
	l.Produce(others...)
	l.ok(s.Begin(l.t.Context(), "2", "two"))
	l.Grow(l.positions, 5)
	l.write(claimSinkTask(l, l.sink(), 0, "1"), "3", "three")
	if l.Fake == nil {
		claimSinkTask(l, l.sink(), 0, "3")
		return
	}
	// A recent position is found at the end, however long the topic is.
	early := l.Fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Observe: true, Count: -1, When: func(r kmsg.Request) bool {
		return r.(*kmsg.FetchRequest).Topics[0].Partitions[0].FetchOffset < 60_000
	}})
	if claimSinkTask(l, l.sink(), 0, "3"); early.Hits() > 0 {
		l.t.Error("Claim has read old records")
	}
	l.Fake.Compact()
	claimSinkTask(l, l.sink(), 0, "3")
	claimSinkTask(l, l.sink(), 1, "")
}

func abortsOnClose(l *sinkLab) {
	s := claimSinkTask(l, l.sink(), 0, "")
	l.write(s, "1", "one")
	l.ok(s.Begin(l.t.Context(), "2", "two"))
	l.ok(s.Close())
	l.Settle(l.positions)
	l.has("one")
}

func deadTaskTimesOut(l *sinkLab) {
	s := claimSinkTask(l, l.sink().Timeout(time.Second), 0, "")
	for s.Begin(l.t.Context(), "1", "one") != nil { // on a slow machine it has timed out already
		s = claimSinkTask(l, l.sink().Timeout(time.Second), 0, "")
	}
	s.Die()
	l.has()
	claimSinkTask(l, l.sink(), 0, "")
}

func refusesUnfitTopics(l *sinkLab) {
	claim := func(p *kafka.Producer[string]) error {
		_, err := openSinkTask(l, p, 0).Claim(l.t.Context())
		return err
	}
	to := func(topic string) *kafka.Producer[string] { return kafka.Sink(l.config(), format.Text(), topic) }
	l.fails(claim(to("missing")), bolt.IsOutage, "topic missing", "create the topic")
	l.fails(claim(to(l.Topic(1, "cleanup.policy=compact"))), bolt.IsPermanent, "is compacted", "Key")
	l.fails(claim(to(l.Topic(1, "max.message.bytes=1000127"))), bolt.IsPermanent, "MaxRecordBytes(999999)")
	for _, policy := range []string{"delete", "compact,delete"} {
		l.fails(claim(l.sink().Positions(l.Topic(1, "cleanup.policy="+policy))), bolt.IsPermanent, "set cleanup.policy=compact")
	}
	claimSinkTask(l, l.sink(), 0, "")
	l.fails(claim(l.sink().Timeout(time.Hour)), bolt.IsPermanent, "transaction.max.timeout.ms")
}

func failsWhenBrokerRefuses(l *sinkLab) {
	set := func(name, value string) {
		_, err := l.Admin().AlterTopicConfigs(l.t.Context(), []kadm.AlterConfig{{Name: name, Value: &value}}, l.topic)
		l.ok(err)
		for !slices.ContainsFunc(must.Get(l.Admin().DescribeTopicConfigs(l.t.Context(), l.topic))[0].Configs,
			func(c kadm.Config) bool { return c.Key == name && c.MaybeValue() == value }) {
			time.Sleep(10 * time.Millisecond)
		}
	}
	p, large := l.sink().Compression("none"), strings.Repeat("x", 10_000)
	s := claimSinkTask(l, p, 0, "")
	set("max.message.bytes", "5000")
	var want []string
	err := s.Write(l.t.Context(), "", large)
	for ; err == nil; err = s.Write(l.t.Context(), "", large) { // the partition learns of a setting later
		want = append(want, large)
	}
	l.fails(err, bolt.IsPermanent, l.topic, "max.message.bytes and segment.bytes to 1000128")
	l.ok(s.Close())
	l.has(want...)
	set("max.message.bytes", "1000128")
	for claimSinkTask(l, p, 0, "").Write(l.t.Context(), "1", large) != nil {
	}
	l.has(append(want, large)...)
}

func writesToRecreatedTopic(l *sinkLab) {
	s := claimSinkTask(l, l.sink(), 0, "")
	l.write(s, "1", "one")
	l.Delete(l.topic)
	l.Create(l.topic, 3)
	ctx, cancel := context.WithTimeout(l.t.Context(), time.Second)
	defer cancel()
	if err := s.Write(ctx, "2", "two"); err != nil { // some brokers take the record, and the sink notices later
		l.fails(err, bolt.IsOutage)
	}
	s = openSinkTask(l, l.sink(), 0)
	must.Get(s.Claim(l.t.Context()))
	l.fails(s.Write(l.t.Context(), "3", "three"), bolt.IsPermanent, "was recreated")
}

// A commit whose answer is lost is not sent again, and the next task finds out what became of it.
func TestSinkUnclearCommit(t *testing.T) {
	t.Parallel()
	for _, want := range []string{"1", "2"} {
		l := newSinkLab(t, kafkatest.Fake(t, kafkatest.Options{}))
		s := claimSinkTask(l, l.sink(), 0, "")
		l.write(s, "1", "1")
		l.Fake.ControlKey(kmsg.EndTxn.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			l.Fake.DropControl()
			if l.Restart(); want == "1" {
				return nil, io.EOF, true
			}
			return nil, nil, false
		})
		l.fails(s.Write(t.Context(), "2", "2"), bolt.IsOutage, "commit a transaction")
		l.ok(s.Close())
		claimSinkTask(l, l.sink(), 0, want)
		l.has(slices.Compact([]string{"1", want})...)
	}
}

// If a broker has forgotten the producer, the client takes a new epoch by itself and writes the
// batch again. What the transaction had in other partitions is aborted by that.
func TestSinkNewEpochWithinTransaction(t *testing.T) {
	t.Parallel()
	l := newSinkLab(t, kafkatest.Fake(t, kafkatest.Options{}))
	s := claimSinkTask(l, l.sink().MaxRecordBytes(1024), 0, "")
	l.write(s, "1", "one")
	produces := 0
	l.Fake.ControlKey(kmsg.Produce.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		if produces++; produces != 2 {
			return nil, nil, false
		}
		req := r.(*kmsg.ProduceRequest)
		resp := req.ResponseKind().(*kmsg.ProduceResponse)
		p := kmsg.NewProduceResponseTopicPartition()
		p.Partition, p.ErrorCode, p.LogStartOffset = req.Topics[0].Partitions[0].Partition, kerr.UnknownProducerID.Code, 1000
		resp.Topics = []kmsg.ProduceResponseTopic{{Topic: req.Topics[0].Topic, TopicID: req.Topics[0].TopicID, Partitions: []kmsg.ProduceResponseTopicPartition{p}}}
		return resp, nil, true
	})
	noise := func() string {
		text := make([]byte, 500)
		for i := range text {
			text[i] = byte(rand.N(256))
		}
		return fmt.Sprintf("%x", text)
	}
	l.fails(s.Write(t.Context(), "2", noise(), noise(), noise()), bolt.IsOutage)
	claimSinkTask(l, l.sink(), 0, "1")
	l.has("one")
}

func TestSinkSeesHangingTransaction(t *testing.T) {
	l := newSinkLab(t, kafkatest.Fake(t, kafkatest.Options{}))
	l.write(claimSinkTask(l, l.sink(), 0, ""), "1", "one")
	r := l.Committed(l.topic)[0]
	l.Fake.ControlKey(kmsg.DescribeProducers.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
		resp := req.ResponseKind().(*kmsg.DescribeProducersResponse)
		resp.Topics = []kmsg.DescribeProducersResponseTopic{{Topic: l.topic, Partitions: []kmsg.DescribeProducersResponseTopicPartition{{
			Partition:       2,
			ActiveProducers: []kmsg.DescribeProducersResponseTopicPartitionActiveProducer{{ProducerID: r.ProducerID, CurrentTxnStartOffset: 17}},
		}}}}
		return resp, nil, true
	})
	_, err := openSinkTask(l, l.sink(), 0).Claim(t.Context())
	l.fails(err, bolt.IsOutage, "hangs at offset 17 of "+l.topic+"/2")
}

func TestSinkCreatesPositions(t *testing.T) {
	l := newSinkLab(t, kafkatest.Fake(t, kafkatest.Options{Fake: []kfake.Opt{kfake.NumBrokers(4)}}))
	claim := func(p *kafka.Producer[string]) error {
		_, err := openSinkTask(l, p, 0).Claim(t.Context())
		return err
	}
	l.Fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.CreateTopics}, Err: kerr.TopicAuthorizationFailed})
	l.fails(claim(l.sink()), bolt.IsOutage, l.positions, "create it with one partition, cleanup.policy=compact")
	l.Fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.CreateTopics}, Err: kerr.PolicyViolation})
	l.ok(claim(l.sink()))
	if got := must.Get(l.Admin().ListTopics(t.Context(), l.positions))[l.positions].Partitions; len(got) != 1 || len(got[0].Replicas) != 3 {
		t.Errorf("the topic of positions has the partitions %+v", got)
	}
	l.topic = must.Get(l.Admin().CreateTopic(t.Context(), 1, 2, nil, "replicated")).Topic
	l.fails(claim(l.sink().Positions(l.Topic(1, "cleanup.policy=compact"))), bolt.IsPermanent, "replication factor of 1", "raise it to 2")
}

// The ACLs that the manual lists are enough.
func TestSinkACLs(t *testing.T) {
	t.Parallel()
	b := kafkatest.Fake(t, kafkatest.Options{Security: kafkatest.SASL, Fake: []kfake.Opt{kfake.EnableACLs()}})
	l := newSinkLab(t, b)
	cert, _ := kafkatest.Certificate()
	config := l.config()
	config.CA = func() ([]byte, error) { return cert, nil }
	config.SASL = kafka.Plain(kafkatest.User, func() ([]byte, error) { return []byte(kafkatest.Password), nil })
	p := kafka.Sink(config, format.Text(), l.topic).Positions(l.positions).IDPrefix("team.")
	l.Create(l.positions, 1, "cleanup.policy=compact")
	for _, step := range []struct {
		remedy string
		grant  *kadm.ACLBuilder
	}{
		{"Write for a sink", kadm.NewACLs().Topics(l.topic).Operations(kadm.OpWrite).ResourcePatternType(kadm.ACLPatternLiteral)},
		{"Read, Write and DescribeConfigs", kadm.NewACLs().Topics(l.positions).Operations(kadm.OpRead, kadm.OpWrite, kadm.OpDescribeConfigs).ResourcePatternType(kadm.ACLPatternLiteral)},
		{"Write on the transactional id", kadm.NewACLs().TransactionalIDs("team.").Operations(kadm.OpWrite).ResourcePatternType(kadm.ACLPatternPrefixed)},
	} {
		_, err := openSinkTask(l, p, 0).Claim(t.Context())
		l.fails(err, bolt.IsOutage, step.remedy)
		must.Get(l.Admin().CreateACLs(t.Context(), step.grant.Allow("User:"+kafkatest.User).AllowHosts()))
	}
	l.write(claimSinkTask(l, p, 0, ""), "1", "one")
	l.has("one")
}

// Older brokers have neither an epoch for each transaction, nor DescribeTransactions.
func TestSinkOnOlderProtocols(t *testing.T) {
	t.Parallel()
	for _, versions := range []*kversion.Versions{kversion.V2_8_0(), kversion.V3_9_0()} {
		l := newSinkLab(t, kafkatest.Fake(t, kafkatest.Options{Fake: []kfake.Opt{kfake.MaxVersions(versions)}}))
		fencesZombie(l)
	}
}

func TestSinkWithoutTransactions(t *testing.T) {
	versions := kversion.Stable()
	for _, key := range []kmsg.Key{kmsg.InitProducerID, kmsg.AddPartitionsToTxn, kmsg.EndTxn} {
		versions.SetMaxKeyVersion(key.Int16(), -1)
	}
	b := kafkatest.Fake(t, kafkatest.Options{Fake: []kfake.Opt{kfake.MaxVersions(versions)}})
	l := newSinkLab(t, b)
	_, err := openSinkTask(l, l.sink(), 0).Claim(t.Context())
	l.fails(err, bolt.IsPermanent, "AtLeastOnce")
	l.write(claimSinkTask(l, l.sink().AtLeastOnce(), 0, ""), "", "one", "two")
	l.has("one", "two")
}

func TestSinkDeadLetters(t *testing.T) {
	t.Parallel()
	l := newSinkLab(t, kafkatest.Fake(t, kafkatest.Options{}))
	dead, top := l.Topic(1), stream.New(l.name)
	texts := stream.From(top, "in", stream.Slice("one", strings.Repeat("x", 2000), "three"))
	letters := stream.To(texts, "out", l.sink().MaxRecordBytes(1024)).DeadLetters()
	stream.To(letters, "dead", kafka.Sink(l.config(), format.JSON[stream.Dead[string]](), dead))
	_, err := askback.Run(t.Context(), top)
	l.ok(err)
	l.has("one", "three")
	if got := committedTexts(l.Broker, dead); len(got) != 1 || !strings.Contains(got[0], "2001 bytes") {
		t.Errorf("dead letters: %.300q", got)
	}
}

func TestSinkRefusedWhenBuilt(t *testing.T) {
	to := func(topic string) *kafka.Producer[string] {
		return kafka.Sink(kafka.Config{Brokers: []string{"127.0.0.1:1"}}, format.Text(), topic)
	}
	for want, sink := range map[string]*kafka.Producer[string]{
		"Brokers is empty":    kafka.Sink(kafka.Config{}, format.Text(), "a"),
		"has no format":       kafka.Sink[string](kafka.Config{Brokers: []string{"127.0.0.1:1"}}, nil, "a"),
		`"" is no name`:       to(""),
		`"a,b" is no name`:    to("a,b"),
		"holds the positions": to("askback-positions"),
		"Positions: ":         to("a").Positions(""),
		"Compression is":      to("a").Compression("zip"),
		"MaxRecordBytes is":   to("a").MaxRecordBytes(0),
		"Timeout is":          to("a").Timeout(time.Millisecond),
		"Interval":            to("a").Interval(-1),
		"declare Key":         to("a").Tombstone(func(string) bool { return true }),
	} {
		top := stream.New("t")
		stream.To(stream.From(top, "in", stream.Slice("")), "out", sink)
		if _, err := askback.Plan(top); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v, want %q", err, want)
		}
	}
}

func TestSinkRefusesParquet(t *testing.T) {
	type row struct{ N int }
	config := kafka.Config{Brokers: []string{"127.0.0.1:1"}}
	keyed := kafka.WithKey(kafka.Sink(config, format.JSON[row](), "a"), parquet.Format[row](), func(r row) row { return r })
	for _, sink := range []*kafka.Producer[row]{kafka.Sink(config, parquet.Format[row](), "a"), keyed} {
		top := stream.New("t")
		stream.To(stream.From(top, "in", stream.Slice(row{})), "out", sink)
		if _, err := askback.Plan(top); err == nil || !strings.Contains(err.Error(), "only whole files") {
			t.Errorf("the error is %v", err)
		}
	}
}

func TestSinkConformsOnFake(t *testing.T) {
	t.Parallel()
	c := sinkConformance(kafkatest.Fake, false)
	c.Skip = nightly.Pick(map[string]string{"down_too_old": "at night only"}, nil)
	c.Test(t)
}

func TestAtLeastOnceSinkConformsOnFake(t *testing.T) {
	t.Parallel()
	c := sinkConformance(kafkatest.Fake, true)
	c.Skip = map[string]string{"damage": "it keeps no position"}
	for _, name := range nightly.Pick([]string{"plain", "pair_kills", "no_snapshot", "tasks", "process_kills", "outage", "bad_login", "failed_step", "bad_value", "down_moves"}, nil) {
		c.Skip[name] = "at night only"
	}
	c.Test(t)
}

func TestSinkConformsOnKafka(t *testing.T) {
	suite.System(t)
	c := sinkConformance(kafkatest.Real, false)
	if !nightly.Long() {
		t.Parallel()
		const why = "at night only: TestOrdersUnderKills restarts the broker by day"
		c.Skip = map[string]string{"outage": why, "crash": why, "down_moves": why, "down_too_old": why, "bad_value": "at night only", "failed_step": "at night only"}
	}
	c.Test(t)
}

func sinkConformance(start kafkatest.Start, atLeastOnce bool) connecttest.Sink[string] {
	return connecttest.Sink[string]{
		New: func(t *testing.T) connecttest.Outside {
			l := newSinkLab(t, start(t, kafkatest.Options{}))
			address := func(b *kafkatest.Broker, topic string, login ...string) string {
				return strings.Join(append([]string{b.Addr, topic, l.positions}, login...), " ")
			}
			return connecttest.Outside{
				Address: address(l.Broker, l.topic),
				Read:    func() []string { return committedTexts(l.Broker, l.topic) },
				Down:    l.Kill, Up: l.Restart, Crash: l.Restart,
				BadLogin: func() (string, string) {
					b := start(t, kafkatest.Options{Security: kafkatest.SASL})
					return address(b, b.Topic(1), "wrong-password"), "wrong-password"
				},
				Damage: map[string]func(){"positions_deleted": func() { l.Delete(l.positions) }},
			}
		},
		Open: func(t *testing.T, address string) stream.Sink[string] {
			words := strings.Fields(address)
			config := kafka.Config{Brokers: words[:1]}
			if len(words) > 3 {
				cert, _ := kafkatest.Certificate()
				config.CA = func() ([]byte, error) { return cert, nil }
				config.SASL = kafka.Plain(kafkatest.User, func() ([]byte, error) { return []byte(words[3]), nil })
			}
			p := kafka.Sink(config, format.Text(), words[1]).Positions(words[2]).IDPrefix(words[1] + "/").Key(func(string) string { return "k" })
			if strings.HasSuffix(t.Name(), "/outage") || strings.Contains(t.Name(), "/down_") {
				p.Timeout(time.Second) // after which the outage is reported
			}
			if atLeastOnce {
				p.AtLeastOnce()
			}
			return p
		},
		Value:   func(record string) string { return record },
		Bad:     func() string { return strings.Repeat("x", 2<<20) },
		Ordered: true, AtLeastOnce: atLeastOnce,
	}
}

func TestSinkAllocations(t *testing.T) {
	l := newSinkLab(t, kafkatest.Fake(t, kafkatest.Options{Fake: []kfake.Opt{kfake.BlackholeProduce()}}))
	s, texts := claimSinkTask(l, l.sink(), 0, ""), slices.Repeat([]string{"a text of some length"}, 20_000)
	if each := testing.AllocsPerRun(3, func() { l.write(s, "p", texts...) }) / float64(len(texts)); each > 0.2 {
		t.Errorf("%.2f allocations for each record, those of kfake included", each)
	}
}

// BenchmarkSinkCommit commits 100 records at a time, without a pause, to the real broker.
func BenchmarkSinkCommit(b *testing.B) {
	l := newSinkLab(b, kafkatest.Real(b, kafkatest.Options{}))
	s, texts := claimSinkTask(l, l.sink(), 0, ""), slices.Repeat([]string{"a text of some length"}, 100)
	var took []time.Duration
	for b.Loop() {
		began := time.Now()
		l.write(s, "p", texts...)
		took = append(took, time.Since(began))
	}
	slices.Sort(took)
	b.ReportMetric(took[len(took)/2].Seconds()*1000, "p50-ms")
	b.ReportMetric(took[len(took)*99/100].Seconds()*1000, "p99-ms")
}
