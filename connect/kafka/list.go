package kafka

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
)

// listState is what List keeps from one call to the next.
type listState struct {
	first    *metadata             // the first that it saw: FromLatest is not for topics created since
	ends     map[partitionID]int64 // high watermarks
	policies map[string]time.Time  // when a topic was last seen not to be compacted
}

const (
	matchEvery  = 5 * time.Second // a pattern needs the metadata of all topics, which may be large
	policyEvery = time.Minute
	endsWithin  = 2 * time.Second
)

// List implements connect.Input.
func (c *consumer) List(ctx context.Context, known connect.Known[position]) (l connect.Listing[position], err error) {
	after := time.Now().Add(-metadataGap)
	if c.pattern != nil && !known.First {
		after = time.Now().Add(-matchEvery)
	}
	m, err := c.describe(ctx, after)
	if err != nil {
		return l, err
	}
	if c.lister.first == nil {
		c.lister = listState{m, map[partitionID]int64{}, map[string]time.Time{}}
	}
	var old, found []partitionID
	for name, at := range known.Positions {
		switch id, _ := parsePartition(name); {
		case known.Ended[name] && at.End >= 0 && !c.bounded && c.wants(id.topic):
			return l, bolt.Permanent(fmt.Errorf("kafka: partition %s has ended under Bounded, and cannot go on: declare Bounded again, or give the source another name", name))
		case known.Ended[name] && (c.bounded || !c.wants(id.topic)): // a later program may read the topic again
			l.Partitions = append(l.Partitions, connect.Partition[position]{Name: name, End: at.At()})
		case !known.Ended[name] && c.wants(id.topic):
			old = append(old, id)
		}
	}
	if known.First || !c.bounded {
		if found, err = c.discover(m, known); err != nil {
			return l, err
		}
	}
	if known.First {
		if err := c.checkEnds(m); err != nil {
			return l, err
		}
	}
	if err := c.refuseCompacted(ctx, m, slices.Concat(old, found)); err != nil {
		return l, err
	}
	starts, err := c.starts(ctx, m, found, known)
	if err != nil {
		return l, err
	}
	slices.SortFunc(old, func(a, b partitionID) int { return strings.Compare(a.topic, b.topic) })
	all := slices.Concat(old, found)
	c.updateEnds(ctx, m, all)
	for _, id := range all {
		name := id.String()
		at, ok := known.Positions[name]
		if !ok {
			at = starts[id]
		}
		end := c.lister.ends[id]
		if c.bounded && at.End >= 0 {
			end = at.End
		}
		l.Partitions = append(l.Partitions, connect.Partition[position]{Name: name, Start: at, End: end + at.Shift})
	}
	c.noteSelection(ctx)
	l.Final = c.bounded
	return l, nil
}

// discover returns the task's partitions that it does not know yet.
func (c *consumer) discover(m *metadata, known connect.Known[position]) (found []partitionID, err error) {
	topics := c.topics
	if c.pattern != nil {
		if topics = slices.Sorted(maps.Keys(m.topics)); len(topics) == 0 && known.First {
			return nil, bolt.Outage(fmt.Errorf("kafka: no topic that the user may describe matches %s: create one, or correct the pattern", c.pattern))
		}
	}
	for _, topic := range topics {
		t := m.topic(topic)
		if t.err != nil && c.wants(topic) {
			return nil, c.explainTopic(topic, t.err, !known.First)
		}
		for number := range t.leaders {
			id := partitionID{topic, int32(number)}
			name := id.String()
			if _, ok := known.Positions[name]; !ok && known.Mine(name) {
				found = append(found, id)
			}
		}
	}
	return found, nil
}

// explainTopic explains an error of a topic's metadata. A missing topic is an outage even if it has
// been read, since a broker that is catching up says the same.
func (c *consumer) explainTopic(topic string, err error, started bool) error {
	switch {
	case !started || !errors.Is(err, kerr.UnknownTopicOrPartition):
		return c.config.explain("read topic "+topic, err)
	case c.pattern != nil:
		return bolt.Outage(fmt.Errorf("kafka: topic %s is gone, or the user may no longer describe it; if it was deleted, name it in Except, or declare AcceptLoss", topic))
	}
	return bolt.Outage(fmt.Errorf("kafka: topic %s does not exist; if it was deleted, remove it from the source's topics", topic))
}

// starts returns where partitions are read from.
func (c *consumer) starts(ctx context.Context, m *metadata, ids []partitionID, known connect.Known[position]) (map[partitionID]position, error) {
	if len(ids) == 0 {
		return nil, nil
	}
	begins, err := c.listOffsets(ctx, m, ids, atEarliest, committed)
	if err != nil {
		return nil, err
	}
	// The ends are taken before the offsets by time, so that no record can come between the two.
	var ends, highs, chosen map[partitionID]int64
	if known.First {
		if ends, err = c.listOffsets(ctx, m, ids, atLatest, committed); err != nil {
			return nil, err
		}
		if !c.until.IsZero() || !c.since.IsZero() {
			if highs, err = c.listOffsets(ctx, m, ids, atLatest, uncommitted); err != nil {
				return nil, err
			}
		}
		if chosen, err = c.chosenOffsets(ctx, m, ids, ends); err != nil {
			return nil, err
		}
	}
	before := selectionsOf(ctx)
	starts, had := map[partitionID]position{}, map[string]bool{}
	for name := range known.Positions {
		id, _ := parsePartition(name)
		had[id.topic] = true
	}
	for _, id := range ids {
		at := position{Offset: begins[id], Epoch: -1, Topic: m.topic(id.topic).id, End: -1}
		was := c.lister.first.topic(id.topic)
		switch offset, ok := chosen[id]; {
		case ok && (!c.latest || was.err != kerr.UnknownTopicOrPartition):
			if at.Offset = offset; !c.since.IsZero() && offset < highs[id] { // an open transaction may have earlier records
				at.Since, at.SinceEnd = ceilMillis(c.since), highs[id]
			}
		case known.First || at.Offset == 0:
		case had[id.topic], was.err == nil && int(id.number) >= len(was.leaders), !c.lenient && before.has(id.topic):
			// The source has been reading the topic, so all records are due. The cursor reports those that are gone.
			at.Offset = 0
		}
		if c.bounded {
			c.bound(id, &at, ends[id], highs[id])
		}
		start := cursor{consumer: c, id: id, at: at}
		if l, err := m.topic(id.topic).leader(id.number); err == nil && at.Topic == (topicID{}) && at.Offset > begins[id] {
			start.findWitness(ctx, l) // here, so that it is stored together with the start
		}
		starts[id] = start.at
	}
	return starts, nil
}

// chosenOffsets returns the offsets of FromLatest, FromTime or FromGroup.
func (c *consumer) chosenOffsets(ctx context.Context, m *metadata, ids []partitionID, ends map[partitionID]int64) (offsets map[partitionID]int64, err error) {
	switch {
	case c.latest:
		return ends, nil
	case !c.since.IsZero():
		offsets, err = c.listOffsets(ctx, m, ids, ceilMillis(c.since), committed)
		for id, offset := range offsets {
			if offset < 0 {
				offsets[id] = ends[id]
			}
		}
	case c.fromGroup != "":
		if offsets, err = c.groupOffsets(ctx); err == nil && len(offsets) == 0 {
			err = bolt.Permanent(fmt.Errorf("kafka: group %s has no offsets for the source's topics: correct its name, or leave FromGroup out", c.fromGroup))
		}
	}
	return offsets, err
}

// updateEnds takes the high watermarks from fetches, and asks for those of partitions that are not
// being fetched. They serve only the lag, so an old one is better than an error.
func (c *consumer) updateEnds(ctx context.Context, m *metadata, ids []partitionID) {
	var stale []partitionID
	ends, recent := make(map[partitionID]int64, len(ids)), time.Now().Add(-time.Second)
	c.mu.Lock()
	for _, id := range ids {
		if f := c.feeds[id]; f != nil && f.heard.After(recent) {
			ends[id] = f.high
		} else if ends[id] = c.lister.ends[id]; !c.bounded {
			stale = append(stale, id)
		}
	}
	c.mu.Unlock()
	if c.lister.ends = ends; len(stale) > 0 {
		ctx, cancel := context.WithTimeout(ctx, endsWithin)
		defer cancel()
		fresh, _ := c.listOffsets(ctx, m, stale, atLatest, uncommitted)
		maps.Copy(ends, fresh)
	}
}

// refuseCompacted fails if a topic is compacted and that is not declared.
func (c *consumer) refuseCompacted(ctx context.Context, m *metadata, ids []partitionID) error {
	if c.compacted {
		return nil
	}
	now := time.Now()
	maps.DeleteFunc(c.lister.policies, func(_ string, seen time.Time) bool { return now.Sub(seen) > policyEvery })
	var due []string
	for _, id := range ids {
		if _, seen := c.lister.policies[id.topic]; !seen && m.topic(id.topic).err == nil {
			due, c.lister.policies[id.topic] = append(due, id.topic), now
		}
	}
	if len(due) > 0 {
		if _, err := c.askPolicies(ctx, due); err != nil {
			clear(c.lister.policies)
			return err
		}
	}
	return nil
}

// askPolicies fails if a topic is compacted, and returns those of which the brokers do not tell.
// Their readers notice compaction by the offsets that are missing.
func (c *consumer) askPolicies(ctx context.Context, topics []string) (unknown []string, _ error) {
	req := kmsg.NewPtrDescribeConfigsRequest()
	for _, topic := range topics {
		req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{
			ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic, ConfigNames: []string{"cleanup.policy"},
		})
	}
	resp, err := req.RequestWith(ctx, c.client)
	if untold(err) {
		return topics, nil
	} else if err != nil {
		return nil, c.config.explain("ask whether the topics are compacted", err)
	}
	told := map[string]bool{}
	for _, r := range resp.Resources {
		if err := kerr.ErrorForCode(r.ErrorCode); err != nil && !untold(err) {
			return nil, c.config.explain("ask whether topic "+r.ResourceName+" is compacted", err)
		}
		for _, setting := range r.Configs {
			if setting.Name != "cleanup.policy" || setting.Value == nil {
				continue
			}
			if told[r.ResourceName] = true; strings.Contains(*setting.Value, "compact") {
				return nil, bolt.Permanent(fmt.Errorf("kafka: topic %s is compacted, so a record may be removed before it is read: "+
					"declare Compacted, and if each record counts, set the topic's min.compaction.lag.ms above the longest lag and downtime", r.ResourceName))
			}
		}
	}
	return slices.DeleteFunc(topics, func(topic string) bool { return told[topic] }), nil
}
