package kafka

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/base/routine"
)

// A metadata is what the cluster has said of the source's topics. It does not change.
type metadata struct {
	asked  time.Time
	topics map[string]topicInfo
	err    error
}

type topicInfo struct {
	id      topicID
	leaders []leader // by partition
	err     error
}

// A leader is the broker that serves a partition; -1 if there is none.
type leader struct{ broker, epoch int32 }

// metadataGap is the least time between two requests, however many readers want one.
const metadataGap = 100 * time.Millisecond

// describe returns metadata that were asked for after a time.
func (c *consumer) describe(ctx context.Context, after time.Time) (*metadata, error) {
	if routine.Send(ctx, c.asking, struct{}{}) != nil {
		return nil, ctx.Err()
	}
	defer func() { <-c.asking }()
	if m := c.metadata; m != nil {
		if m.asked.After(after) {
			return m, m.err
		}
		if err := retry.Sleep(ctx, time.Until(m.asked.Add(metadataGap))); err != nil {
			return nil, err
		}
	}
	m := c.askMetadata(ctx, c.client, slices.DeleteFunc(slices.Clone(c.topics), func(topic string) bool { return !c.wants(topic) }))
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	c.metadata = m
	c.followLeaders(m)
	return m, m.err
}

// askMetadata asks for some topics; nil is all.
func (c *consumer) askMetadata(ctx context.Context, whom kmsg.Requestor, topics []string) *metadata {
	m := &metadata{asked: time.Now(), topics: map[string]topicInfo{}}
	req := kmsg.NewPtrMetadataRequest()
	for _, topic := range topics {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &topic})
	}
	resp, err := req.RequestWith(ctx, whom)
	if err != nil {
		m.err = c.config.explain("ask for the topics", err)
		return m
	}
	for _, t := range resp.Topics {
		if t.Topic == nil || !c.wants(*t.Topic) {
			continue
		}
		info := topicInfo{id: t.TopicID, err: kerr.ErrorForCode(t.ErrorCode), leaders: slices.Repeat([]leader{{-1, -1}}, len(t.Partitions))}
		for _, p := range t.Partitions {
			if p.Partition >= 0 && int(p.Partition) < len(info.leaders) {
				info.leaders[p.Partition] = leader{p.Leader, p.LeaderEpoch}
			}
		}
		m.topics[*t.Topic] = info
	}
	return m
}

func (m *metadata) topic(name string) topicInfo {
	if t, ok := m.topics[name]; ok {
		return t
	}
	return topicInfo{err: kerr.UnknownTopicOrPartition}
}

var errNoLeader = fmt.Errorf("it has no leader, so start a broker that has a replica of it: %w", kerr.LeaderNotAvailable)

// leader returns the leader of a partition of the topic.
func (t topicInfo) leader(partition int32) (leader, error) {
	switch {
	case t.err != nil:
		return leader{}, t.err
	case int(partition) >= len(t.leaders):
		return leader{}, kerr.UnknownTopicOrPartition
	case t.leaders[partition].broker < 0:
		return leader{}, errNoLeader
	}
	return t.leaders[partition], nil
}

// followLeaders ends the feeds that metadata show to be outdated. A frozen broker would not tell,
// and one before Kafka 3.1 fetches by the topic's name.
func (c *consumer) followLeaders(m *metadata) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for id, f := range c.feeds {
		t := m.topic(id.topic)
		if now, err := t.leader(id.number); t.id.differs(f.topic) || err == nil && now.epoch > f.leader.epoch {
			f.fail(kerr.FencedLeaderEpoch)
		}
	}
}
