package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/retry"
)

// A txnWriter commits records, and with them one record in the topic of positions. It is not used
// after an error: the task's next incarnation claims the id again, which ends any transaction that
// is open, and reads which one was the last to be committed.
type txnWriter struct {
	sinkSettings
	id      string // the transactional id, and the key of the position
	keyed   bool
	manual  bool // records name their partitions
	mirrors bool // a copyKeeper uses it, which fills a new topic itself
	lenient bool // see rules.Rules.RefusesRisks

	client   *kgo.Client     // nil before Claim
	checked  map[string]bool // topics of records
	listed   map[string]bool // see awaitListed
	targets  targetWatch
	inCommit map[string]bool // see noteTargets
	batch    []kgo.Record
	now      epoch // of the transaction that is under way
	open     bool  // the brokers may have that transaction
	blind    bool  // the brokers do not tell when a transaction is complete

	unmarked map[topicPartition]lastWrite // where a marker is yet to be made sure of; see followCommit

	facts map[string]topicFacts // only the goroutine that encodes uses them

	claimed  *claimedAt // until the first commit has confirmed it
	connects connectWatch
	ends     endWatch

	// The client calls produced for one record at a time.
	pending sync.WaitGroup
	failure error
	failed  string // its topic
	wroteAt int64  // the offset of the position
}

// A connectWatch keeps why a connection has failed last. The client retries records in silence.
type connectWatch struct{ failure atomic.Pointer[error] }

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (c *connectWatch) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if err != nil && !errors.Is(err, context.Canceled) {
		c.failure.Store(&err)
	}
}

// An epoch is a producer id and its epoch. With transaction.version 2, each transaction has its own.
type epoch struct {
	producer int64
	number   int16
}

// Claim implements connect.Output.
func (w *txnWriter) Claim(ctx context.Context) (position string, err error) {
	if w.client, err = w.config.client(w.options()...); err != nil {
		return "", bolt.Permanent(fmt.Errorf("kafka: %w", err))
	}
	w.checked, w.listed, w.facts = map[string]bool{}, map[string]bool{}, map[string]topicFacts{}
	w.inCommit, w.unmarked = map[string]bool{}, map[topicPartition]lastWrite{}
	replicas := 1
	if w.topic != "" {
		if replicas, err = w.checkTopic(ctx, w.topic); err != nil {
			return "", err
		}
	}
	if w.atLeastOnce {
		return "", nil
	}
	if err := w.preparePositions(ctx, replicas); err != nil {
		return "", err
	}
	// The coordinator answers when the last transaction of this id has its markers in all partitions.
	err = retryBriefly(ctx, func() error {
		w.now.producer, w.now.number, err = w.client.ProducerID(ctx)
		return err
	})
	if err == nil && w.now.producer < 0 {
		err = kerr.UnsupportedVersion
	}
	if err != nil {
		return "", w.explainWrite("claim the transactional id "+w.id, err)
	}
	if err := w.refuseHanging(ctx, w.topic); err != nil {
		return "", err
	}
	return w.readPosition(ctx)
}

func (w *txnWriter) options() []kgo.Opt {
	options := []kgo.Opt{
		kgo.ManualFlushing(), // one request to each broker takes all that is committed together
		kgo.WithHooks(&w.connects, &w.ends),
		kgo.MaxBufferedRecords(math.MaxInt32),
		kgo.RecordPartitioner(sinkPartitioner{w.positions, w.manual}),
		kgo.ProducerBatchCompression(compressions[w.compression]),
		kgo.ProducerBatchMaxBytesFn(func(topic string) int32 {
			if topic == w.positions {
				return 1 << 20
			}
			return int32(w.maxRecord + batchOverhead)
		}),
		// The client's own pauses are seconds, which each change of a leader would cost.
		kgo.MetadataMinAge(100 * time.Millisecond),
		kgo.RetryBackoffFn(func(tries int) time.Duration { return 10 * time.Millisecond << min(tries, 6) }),
		kgo.RetryTimeoutFn(func(key int16) time.Duration {
			if key == kmsg.EndTxn.Int16() { // the abort of Close gets one try; for commits see endWatch
				return time.Nanosecond
			}
			return time.Second // the runtime tries again, and shows the cause meanwhile
		}),
	}
	if w.atLeastOnce {
		return options
	}
	return append(options, kgo.TransactionalID(w.id), kgo.TransactionTimeout(w.timeout), kgo.ConcurrentTransactionsBackoff(5*time.Millisecond))
}

// Commit implements connect.Output.
func (w *txnWriter) Commit(ctx context.Context, records []outgoing, position string) (err error) {
	for i, last := 0, w.topic; i < len(records); i++ {
		if topic := records[i].topic; topic != last && !w.checked[topic] {
			if _, err := w.checkTopic(ctx, topic); err != nil {
				return err
			}
			if err := w.refuseHanging(ctx, topic); err != nil {
				return err
			}
		}
		last = records[i].topic
	}
	if err := w.confirmMarkers(ctx); err != nil { // the brokers take no records before the markers anyway
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, w.timeout)
	defer cancel()
	if err := w.noteTargets(ctx, records); err != nil {
		return err
	}
	if w.atLeastOnce {
		return w.produce(ctx, records, "")
	}
	if err = w.client.BeginTransaction(); err == nil {
		w.now.producer, w.now.number, err = w.client.ProducerID(ctx)
	}
	if err != nil {
		return w.explainWrite("begin a transaction of "+w.id, err)
	}
	w.open = true
	if err := w.produce(ctx, records, position); err != nil {
		return err
	}
	if w.claimed != nil && position != "" {
		if err := w.confirmPosition(ctx); err != nil {
			return err
		}
	}
	if err := w.ends.commit(ctx, w.client.EndTransaction); err != nil {
		return w.explainWrite("commit a transaction of "+w.id, err)
	}
	w.open = false
	if err := w.followCommit(ctx, time.Second); bolt.IsPermanent(err) { // the next commit waits for a leader
		return err
	}
	return nil
}

// produce returns when the brokers have the records, and the position unless that is empty.
func (w *txnWriter) produce(ctx context.Context, records []outgoing, position string) error {
	now := time.Now()
	w.batch = slices.Grow(w.batch[:0], len(records)+1)
	for i := range records {
		r, at := &records[i], now
		if r.millis >= 0 {
			at = time.UnixMilli(r.millis)
		}
		w.batch = append(w.batch, kgo.Record{Topic: r.topic, Partition: r.partition, Key: r.key, Value: r.value, Headers: r.headers, Timestamp: at})
	}
	if position != "" {
		w.batch = append(w.batch, kgo.Record{
			Topic: w.positions, Key: []byte(w.id), Value: []byte(position), Headers: w.targets.headers(), Timestamp: now,
		})
	}
	w.connects.failure.Store(nil)
	w.pending.Add(len(w.batch))
	for i, produced := 0, w.produced; i < len(w.batch); i++ {
		w.client.Produce(ctx, &w.batch[i], produced)
	}
	if err := w.client.Flush(ctx); err != nil {
		if cause := w.connects.failure.Load(); cause != nil {
			err = *cause
		}
		return w.explainWrite("write to "+w.describeTopics(), err)
	}
	w.pending.Wait() // Flush does not wait for a record that the client refuses at once
	defer clear(w.batch)
	if w.failure != nil || w.atLeastOnce {
		return w.explainWrite("write to topic "+w.failed, w.failure)
	}
	if err := w.awaitListed(ctx); err != nil {
		return err
	}
	w.noteWrites(w.batch)
	return nil
}

// awaitListed waits until the client lists the partitions that it has written to. It sends the first records of
// a topic a moment before that. If it finds no such partition at a commit, it aborts, and reports a success.
func (w *txnWriter) awaitListed(ctx context.Context) error {
	for i := range w.batch {
		r := &w.batch[i]
		for (i == 0 || r.Topic != w.batch[i-1].Topic) && !w.listed[r.Topic] {
			if leader, _, _ := w.client.PartitionLeader(r.Topic, r.Partition); leader >= 0 {
				w.listed[r.Topic] = true
			} else if err := retry.Sleep(ctx, time.Millisecond); err != nil {
				return w.explainWrite("find the partitions of topic "+r.Topic, err)
			}
		}
	}
	return nil
}

func (w *txnWriter) describeTopics() string {
	if len(w.checked) == 1 && w.topic != "" {
		return "topic " + w.topic
	}
	return "the sink's topics"
}

// errNewEpoch reports that the client has begun anew within a transaction, as it may when a broker
// has forgotten the producer. That aborts the records before, so the rest must not be committed.
var errNewEpoch = errors.New("the producer's epoch has changed within the transaction")

func (w *txnWriter) produced(r *kgo.Record, err error) {
	if err == nil && !w.atLeastOnce && (epoch{r.ProducerID, r.ProducerEpoch}) != w.now {
		err = errNewEpoch
	}
	if err != nil && w.failure == nil {
		w.failure, w.failed = err, r.Topic
	}
	if r.Topic == w.positions {
		w.wroteAt = r.Offset
	}
	w.pending.Done()
}

// brokersKnow is false only if a broker says that it lacks a request.
func (w *txnWriter) brokersKnow(ctx context.Context, key kmsg.Key) bool {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "askback", "0"
	resp, err := req.RequestWith(ctx, w.client)
	return err != nil || resp.ErrorCode != 0 ||
		slices.ContainsFunc(resp.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == key.Int16() })
}

// Close aborts a transaction that is open, so that consumers need not wait for its timeout.
func (w *txnWriter) Close() error {
	if w.client == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	// A record that arrived behind the marker could open a transaction that no coordinator knows.
	if w.open && w.client.AbortBufferedRecords(ctx) == nil {
		// The client's own abort may claim the id again, by which a zombie would abort the transaction
		// of its successor. If this one fails, the next Claim or the timeout aborts.
		abort := &kmsg.EndTxnRequest{TransactionalID: w.id, ProducerID: w.now.producer, ProducerEpoch: w.now.number}
		_, _ = abort.RequestWith(ctx, w.client)
	}
	w.client.Close()
	return nil
}

// explainWrite is Config.explain for a sink. What it does not know is an outage, since a new
// incarnation finds out what was committed.
func (w *txnWriter) explainWrite(doing string, err error) error {
	if err == nil {
		return nil
	}
	class, remedy := bolt.Outage, ""
	switch code, _ := errors.AsType[*kerr.Error](err); code {
	case kerr.ProducerFenced, kerr.InvalidProducerEpoch:
		remedy = fmt.Sprintf("the transaction took longer than the sink's Timeout of %v, or another producer has claimed the id %s. "+
			"If this repeats, raise Timeout, or give one of the two topologies another name or IDPrefix", w.timeout, w.id)
	case kerr.InvalidProducerIDMapping:
		remedy = fmt.Sprintf("the brokers have forgotten the id %s, which was idle for transactional.id.expiration.ms, or another producer has claimed it. "+
			"The task claims it again. If this repeats, give one of the two topologies another name or IDPrefix", w.id)
	case kerr.InvalidTransactionTimeout:
		class, remedy = bolt.Permanent, fmt.Sprintf("the sink's Timeout is %v: lower it, or raise the brokers' transaction.max.timeout.ms", w.timeout)
	case kerr.UnsupportedVersion, kerr.UnsupportedForMessageFormat, kerr.UnsupportedCompressionType:
		class, remedy = bolt.Permanent, w.unsupported(code)
	case kerr.MessageTooLarge, kerr.RecordListTooLarge:
		class, remedy = bolt.Permanent, fmt.Sprintf("raise the topic's max.message.bytes and segment.bytes to %d, or lower the sink's MaxRecordBytes, and start the topology again",
			w.maxRecord+batchOverhead)
	case kerr.InvalidTimestamp:
		class, remedy = bolt.Permanent, "raise the topic's message.timestamp.before.max.ms or message.timestamp.after.max.ms, or correct the sink's Time, and start the topology again"
	case kerr.InvalidRecord:
		class, remedy = bolt.Permanent, "a compacted topic needs the sink's Key, and the broker's log names any other cause; correct that, and start the topology again"
	case kerr.CoordinatorNotAvailable:
		remedy = "if this lasts, check that the cluster has as many brokers as its transaction.state.log.replication.factor"
	case kerr.UnknownTopicID:
		remedy = "the topic was deleted"
	case nil:
		if lacksRequest(err) {
			class, remedy = bolt.Permanent, w.unsupported(kerr.UnsupportedVersion)
		} else if errors.Is(err, context.DeadlineExceeded) {
			remedy = "a broker does not answer, or a partition has no leader or fewer replicas in sync than its min.insync.replicas; " +
				"if the network or a quota is too slow for a commit, raise the sink's Timeout"
		}
	}
	if remedy != "" {
		return class(fmt.Errorf("kafka: %s: %w; %s", doing, err, remedy))
	}
	if err = w.config.explain(doing, err); !bolt.IsPermanent(err) && !bolt.IsOutage(err) {
		return bolt.Outage(err)
	}
	return err
}

// unsupported returns the remedy for brokers that do not take what the sink sends. Hosted ones
// answer a compression and a transaction with the same code.
func (w *txnWriter) unsupported(code *kerr.Error) string {
	var all []string
	if w.compression != "none" && code != kerr.UnsupportedVersion {
		all = append(all, fmt.Sprintf(`if the brokers do not take %s, declare the sink's Compression("none")`, w.compression))
	}
	if !w.atLeastOnce && code != kerr.UnsupportedCompressionType {
		all = append(all, "if the brokers have no transactions, declare the sink AtLeastOnce")
	}
	return cmp.Or(strings.Join(all, "; "), "the sink needs brokers and a message.format.version of Kafka 0.11 or newer")
}

// retryBriefly repeats f for some seconds while the brokers ask for that, as they do for a topic
// or a coordinator that is new.
func retryBriefly(ctx context.Context, f func() error) error {
	return retry.Do(ctx, retry.Policy{Min: 10 * time.Millisecond, Max: 500 * time.Millisecond, For: 3 * time.Second, Again: kerr.IsRetriable}, f)
}

// codeOf returns the error of a response with the broker's own words, if there are any.
func codeOf(code int16, message *string) error {
	err := kerr.ErrorForCode(code)
	if text := *cmp.Or(message, new("")); err != nil && text != "" {
		return fmt.Errorf("%w (%s)", err, text)
	}
	return err
}

// A sinkPartitioner partitions as Java's producer does: by murmur2 of the key, and without a key
// one partition for each 16 KiB. Positions go to partition 0, so that partitions may be added.
type sinkPartitioner struct {
	positions string
	manual    bool // the sink has a Partition of its own
}

func (p sinkPartitioner) ForTopic(topic string) kgo.TopicPartitioner {
	if p.manual || topic == p.positions {
		return kgo.ManualPartitioner().ForTopic(topic)
	}
	return kgo.UniformBytesPartitioner(16<<10, false, true, nil).ForTopic(topic)
}
