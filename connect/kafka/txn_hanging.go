package kafka

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/retry"
)

// This file finds records that have no marker, although the coordinator has ended their transaction. Kafka 4.4.0
// leaves such records in a partition that has no leader just then. Our next marker there decides them, perhaps the
// other way, and leaves no trace of that. So we look before each transaction, and not now and then.

const hangingHelp = `see "A hanging transaction" in docs/connect/kafka.md`

// refuseHanging looks for records of an earlier incarnation that hang in a topic, before this one first writes there.
// The request needs the ACL Read, so its error is no reason to stop.
func (w *txnWriter) refuseHanging(ctx context.Context, topic string) error {
	if topic == "" || w.atLeastOnce || w.lenient && topic != w.topic {
		return nil
	}
	t, _, err := w.layout(ctx, topic)
	if err != nil {
		return w.explainWrite("find topic "+topic, err)
	}
	var partitions []int32
	for _, p := range t.Partitions {
		partitions = append(partitions, p.Partition)
		if p.Leader < 0 && w.now.number > 0 && !w.lenient { // at epoch 0 the producer has had no transaction
			return w.leaderless(topicPartition{topic, p.Partition})
		}
	}
	for _, p := range w.producersOf(ctx, topic, partitions...) {
		for _, a := range p.ActiveProducers {
			earlier := a.ProducerID == w.now.producer && a.ProducerEpoch < int32(w.now.number)
			if earlier && a.CurrentTxnStartOffset >= 0 {
				return w.hanging(topic, p.Partition, a.CurrentTxnStartOffset)
			}
		}
	}
	return nil
}

// leaderless is the outage of a partition that cannot be examined.
func (w *txnWriter) leaderless(in topicPartition) error {
	return w.explainWrite(fmt.Sprintf("look for hanging records in %s/%d", in.topic, in.partition), errNoLeader)
}

func (w *txnWriter) hanging(topic string, partition int32, offset int64) error {
	return bolt.Outage(fmt.Errorf("kafka: a transaction of %s hangs at offset %d of %s/%d: "+
		"its coordinator has ended it, but has written no marker there. If this lasts, %s",
		w.id, offset, topic, partition, hangingHelp))
}

type partitionProducers = kmsg.DescribeProducersResponseTopicPartition

// producersOf returns what the leaders of some partitions tell of their producers.
func (w *txnWriter) producersOf(ctx context.Context, topic string, partitions ...int32) []partitionProducers {
	ask := kmsg.DescribeProducersRequestTopic{Topic: topic, Partitions: partitions}
	req := kmsg.DescribeProducersRequest{Topics: []kmsg.DescribeProducersRequestTopic{ask}}
	resp, _ := req.RequestWith(ctx, w.client) // it has the answers of the leaders that gave one
	if resp == nil || len(resp.Topics) != 1 {
		return nil
	}
	return resp.Topics[0].Partitions
}

type topicPartition struct {
	topic     string
	partition int32
}

// A lastWrite is what a transaction has written to a partition.
type lastWrite struct {
	offset int64 // of its last record
	// lapse is the least leader epoch at which the partition may have been without a leader since. It takes one
	// epoch to lose the leader, and one to get another.
	lapse int32
}

// noteWrites notes the partitions of records that the brokers have taken.
func (w *txnWriter) noteWrites(records []kgo.Record) {
	for i := len(records) - 1; i >= 0; i-- {
		r := &records[i]
		to := topicPartition{r.Topic, r.Partition}
		last, noted := w.unmarked[to]
		if noted && last.offset >= r.Offset {
			continue
		}
		if leader, epoch, _ := w.client.PartitionLeader(r.Topic, r.Partition); !noted && leader >= 0 {
			last.lapse = epoch + 2
		}
		last.offset = r.Offset
		w.unmarked[to] = last
	}
}

// confirmMarkers precedes a transaction. It waits while a partition of the last commit has no leader.
func (w *txnWriter) confirmMarkers(ctx context.Context) error {
	if len(w.unmarked) == 0 {
		return nil
	}
	pauses := retry.Policy{Min: 10 * time.Millisecond, Max: longestPause, For: w.timeout, Again: bolt.IsOutage}
	return retry.Do(ctx, pauses, func() error { return w.followCommit(ctx, w.timeout) })
}

// followCommit waits for the markers of the last commit. Its error is permanent if one is missing, and an outage if a
// partition has no leader to ask. After an outage, or if the brokers do not answer in time, the next call continues.
//
// It asks for the leaders, which needs no ACL and costs one request. Only a partition that may have had none is
// examined.
func (w *txnWriter) followCommit(ctx context.Context, patience time.Duration) (outage error) {
	if len(w.unmarked) == 0 {
		return nil
	}
	within, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	coordinator := w.awaitMarkers(within)
	if w.blind || w.lenient { // brokers that do not tell are older than the defect
		clear(w.unmarked)
		return nil
	}
	if coordinator == nil {
		return nil
	}
	topics, err := w.unmarkedTopics(within, coordinator)
	if err != nil {
		return nil
	}
	waiting := map[topicPartition]lastWrite{}
	for _, t := range topics {
		for _, p := range t.Partitions {
			to := topicPartition{*t.Topic, p.Partition}
			switch last, written := w.unmarked[to]; {
			case !written:
			case p.Leader < 0:
				waiting[to], outage = lastWrite{offset: last.offset}, w.leaderless(to)
			case p.LeaderEpoch >= last.lapse:
				w.client.ForceMetadataRefresh() // its epoch may only be old
				if err := w.examine(ctx, to, last.offset); err != nil {
					return err
				}
			}
		}
	}
	clear(w.unmarked)
	maps.Copy(w.unmarked, waiting)
	return outage
}

// awaitMarkers waits until the coordinator has written the markers of the commit, which takes a few milliseconds. It
// returns the coordinator, or nil if it gives up. A broker that gets the next records earlier holds them for 20 ms
// (add.partitions.to.txn.retry.backoff.ms).
func (w *txnWriter) awaitMarkers(ctx context.Context) *kgo.Broker {
	pause := time.Millisecond
	for ; !w.blind && retry.Sleep(ctx, pause) == nil; pause = min(pause+pause/4, longestPause) {
		shards := w.client.RequestSharded(ctx, &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{w.id}})
		shard, err := theOne(nil, func() []kgo.ResponseShard { return shards })
		resp, _ := shard.Resp.(*kmsg.DescribeTransactionsResponse)
		if err != nil || shard.Err != nil || len(resp.TransactionStates) != 1 {
			w.blind = !w.brokersKnow(ctx, kmsg.DescribeTransactions)
			return nil
		}
		if resp.TransactionStates[0].State != "PrepareCommit" {
			return w.client.Broker(int(shard.Meta.NodeID))
		}
	}
	return nil
}

// longestPause is that between two questions to the coordinator.
const longestPause = 200 * time.Millisecond

// unmarkedTopics returns the topics of the last commit as the coordinator knows them. Another broker may be yet to
// learn that a leader is gone.
func (w *txnWriter) unmarkedTopics(ctx context.Context, coordinator *kgo.Broker) ([]kmsg.MetadataResponseTopic, error) {
	req := kmsg.NewPtrMetadataRequest()
	asked := map[string]bool{}
	for to := range w.unmarked {
		if !asked[to.topic] {
			asked[to.topic] = true
			req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &to.topic})
		}
	}
	resp, err := req.RequestWith(ctx, coordinator)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(resp.Topics, func(t kmsg.MetadataResponseTopic) bool { return t.Topic == nil }), nil
}

// examine fails the job unless a committed record at an offset has its marker. A restart would not do: without the ACL
// Read the next incarnation could not see the record, and its first abort would take it along.
func (w *txnWriter) examine(ctx context.Context, to topicPartition, offset int64) error {
	ctx, cancel := context.WithTimeout(ctx, w.timeout)
	defer cancel()
	told := w.producersOf(ctx, to.topic, to.partition)
	if len(told) != 1 || told[0].ErrorCode != 0 {
		if w.stabilizes(ctx, to, offset) {
			return nil
		}
		return bolt.Permanent(fmt.Errorf("kafka: %s/%d may have had no leader when a transaction of %s ended, "+
			"and consumers cannot read past offset %d: grant the user the ACL Read on the topic, "+
			"so that the sink can look for its marker, and resume", to.topic, to.partition, w.id, offset))
	}
	for _, a := range told[0].ActiveProducers {
		if start := a.CurrentTxnStartOffset; a.ProducerID == w.now.producer && 0 <= start && start <= offset {
			return bolt.Permanent(fmt.Errorf("kafka: committed records hang at offset %d of %s/%d, since the "+
				"coordinator has written no marker: %s", start, to.topic, to.partition, hangingHelp))
		}
	}
	return nil
}

// stabilizes reports whether consumers of committed records can soon read past an offset. That needs no ACL Read,
// but the open transaction of any producer holds them back.
func (w *txnWriter) stabilizes(ctx context.Context, to topicPartition, offset int64) bool {
	err := retryBriefly(ctx, func() error {
		stable, err := w.listOffset(ctx, to, -1, committedOnly)
		if err == nil && stable <= offset {
			err = kerr.OffsetNotAvailable
		}
		return err
	})
	return err == nil
}
