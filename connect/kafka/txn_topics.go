package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/askback/askback/bolt"
)

// checkTopic refuses a topic that would not take the sink's records, and returns its replication factor.
func (w *txnWriter) checkTopic(ctx context.Context, topic string) (replicas int, err error) {
	t, _, err := w.layout(ctx, topic)
	if err != nil {
		return 0, w.explainWrite("find topic "+topic, err)
	}
	if mayNotWrite(t) {
		return 0, w.explainWrite("write to topic "+topic, kerr.TopicAuthorizationFailed)
	}
	// A user who may only write is told by the broker, when it refuses a record.
	configs, err := w.topicConfigs(ctx, topic)
	if err != nil && !untold(err) {
		return 0, w.explainWrite("read the settings of topic "+topic, err)
	}
	if limit, err := strconv.Atoi(configs["max.message.bytes"]); err == nil && limit < w.maxRecord+batchOverhead {
		return 0, bolt.Permanent(fmt.Errorf("kafka: topic %s has max.message.bytes=%d, and the sink writes up to %d: raise that, or declare MaxRecordBytes(%d)",
			topic, limit, w.maxRecord+batchOverhead, limit-batchOverhead))
	}
	if !w.keyed && strings.Contains(configs["cleanup.policy"], "compact") {
		return 0, bolt.Permanent(fmt.Errorf("kafka: topic %s is compacted, so its records need keys: declare the sink's Key", topic))
	}
	w.checked[topic] = true
	w.targets.see(topic, t.TopicID)
	return len(t.Partitions[0].Replicas), nil
}

// preparePositions creates the topic of positions if there is none. It refuses one that could lose
// a position while the records, with so many replicas, stay.
func (w *txnWriter) preparePositions(ctx context.Context, replicas int) error {
	replicas = min(replicas, 3)
	byHand := fmt.Sprintf("create it with one partition, cleanup.policy=compact and a replication factor of at least %d", replicas)
	t, brokers, err := w.layout(ctx, w.positions)
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		if err = w.createPositions(ctx, max(replicas, min(brokers, 3))); is[*kerr.Error](err) || lacksRequest(err) {
			return bolt.Outage(fmt.Errorf("kafka: create topic %s for the sink's positions: %w; %s", w.positions, err, byHand))
		}
		if err == nil {
			err = retryBriefly(ctx, func() (err error) {
				t, _, err = w.layout(ctx, w.positions)
				return err
			})
		}
	}
	var configs map[string]string
	if err == nil {
		// A missing ACL can be granted. Brokers that tell nobody are trusted: a task notices a lost position.
		if configs, err = w.topicConfigs(ctx, w.positions); untold(err) && !errors.Is(err, kerr.TopicAuthorizationFailed) {
			err = nil
		}
	}
	switch policy := configs["cleanup.policy"]; {
	case err != nil:
		return w.explainPositions(err)
	case mayNotWrite(t):
		return w.explainPositions(kerr.TopicAuthorizationFailed)
	case policy != "compact" && policy != "":
		return bolt.Permanent(fmt.Errorf("kafka: topic %s has cleanup.policy=%s, so it would lose the sink's position: set cleanup.policy=compact, or name another with Positions",
			w.positions, policy))
	case len(t.Partitions[0].Replicas) < replicas:
		return bolt.Permanent(fmt.Errorf("kafka: topic %s has a replication factor of %d, so it could lose the sink's position while topic %s keeps the records: raise it to %d",
			w.positions, len(t.Partitions[0].Replicas), w.topic, replicas))
	}
	return nil
}

// mayNotWrite reports whether a broker has named the user's rights on a topic, and Write is not among them. A
// task on probation writes nothing, so it would not learn that otherwise. Who is shown a topic may describe
// it, so a broker that leaves Describe out does not tell.
func mayNotWrite(t kmsg.MetadataResponseTopic) bool {
	const describe, write = 1 << kmsg.ACLOperationDescribe, 1 << kmsg.ACLOperationWrite
	return t.AuthorizedOperations&(describe|write) == describe
}

func (w *txnWriter) explainPositions(err error) error {
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		return bolt.Outage(fmt.Errorf("kafka: keep the sink's position in topic %s: %w; grant the user the ACLs Read, Write and DescribeConfigs on that topic", w.positions, err))
	}
	return w.explainWrite("read the sink's position in topic "+w.positions, err)
}

// These keep the topic of positions small. Kafka does not compact the newest segment, by default
// 1 GiB, and keeps the marker of each transaction for delete.retention.ms, by default a day.
var (
	compaction    = kmsg.CreateTopicsRequestTopicConfig{Name: "cleanup.policy", Value: new("compact")}
	smallSegments = kmsg.CreateTopicsRequestTopicConfig{Name: "segment.bytes", Value: new("16777216")}
	briefMarkers  = kmsg.CreateTopicsRequestTopicConfig{Name: "delete.retention.ms", Value: new("600000")}
)

func (w *txnWriter) createPositions(ctx context.Context, replicas int) (err error) {
	create := func(configs []kmsg.CreateTopicsRequestTopicConfig) error {
		req := kmsg.NewPtrCreateTopicsRequest()
		req.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: w.positions, NumPartitions: 1, ReplicationFactor: int16(replicas), Configs: configs}}
		resp, err := req.RequestWith(ctx, w.client)
		t, err := theOne(err, func() []kmsg.CreateTopicsResponseTopic { return resp.Topics })
		if err != nil || t.ErrorCode == kerr.TopicAlreadyExists.Code { // another task was faster
			return err
		}
		return codeOf(t.ErrorCode, t.ErrorMessage)
	}
	// Hosted clusters bound these settings, and only the text of their answer says which.
	for _, configs := range [][]kmsg.CreateTopicsRequestTopicConfig{
		{compaction, smallSegments, briefMarkers}, {compaction, briefMarkers}, {compaction, smallSegments}, {compaction},
	} {
		if err = create(configs); !errors.Is(err, kerr.PolicyViolation) && !errors.Is(err, kerr.InvalidConfig) {
			break
		}
	}
	return err
}

// layout returns a topic with its partitions in order, at least one, and how many brokers are alive.
func (w *txnWriter) layout(ctx context.Context, topic string) (t kmsg.MetadataResponseTopic, brokers int, err error) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics, req.IncludeTopicAuthorizedOperations = []kmsg.MetadataRequestTopic{{Topic: &topic}}, true
	resp, err := req.RequestWith(ctx, w.client)
	if t, err = theOne(err, func() []kmsg.MetadataResponseTopic { return resp.Topics }); err != nil {
		return t, 0, err
	}
	if err = kerr.ErrorForCode(t.ErrorCode); err == nil && len(t.Partitions) == 0 {
		err = kerr.LeaderNotAvailable
	}
	t.Partitions = slices.SortedFunc(slices.Values(t.Partitions), func(a, b kmsg.MetadataResponseTopicPartition) int { return int(a.Partition - b.Partition) })
	return t, len(resp.Brokers), err
}

// topicConfigs returns the settings of a topic that matter to a sink.
func (w *txnWriter) topicConfigs(ctx context.Context, topic string) (map[string]string, error) {
	return topicConfigs(ctx, w.client, topic, "cleanup.policy", "max.message.bytes")
}

func topicConfigs(ctx context.Context, client kmsg.Requestor, topic string, names ...string) (map[string]string, error) {
	configs := map[string]string{}
	return configs, retryBriefly(ctx, func() error {
		req := kmsg.NewPtrDescribeConfigsRequest()
		req.Resources = []kmsg.DescribeConfigsRequestResource{{
			ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic, ConfigNames: names,
		}}
		resp, err := req.RequestWith(ctx, client)
		r, err := theOne(err, func() []kmsg.DescribeConfigsResponseResource { return resp.Resources })
		if err != nil {
			return err
		}
		for _, c := range r.Configs {
			if c.Value != nil {
				configs[c.Name] = *c.Value
			}
		}
		return kerr.ErrorForCode(r.ErrorCode)
	})
}

// theOne returns the answer to a request that has asked one thing, unless the request has failed.
func theOne[A any](err error, answers func() []A) (one A, _ error) {
	if err != nil {
		return one, err
	}
	all := answers()
	if len(all) != 1 {
		return one, fmt.Errorf("the broker has given %d answers to one question", len(all))
	}
	return all[0], nil
}
