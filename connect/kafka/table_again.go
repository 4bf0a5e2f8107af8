package kafka

import (
	"context"
	"log/slog"
	"slices"
	"time"
)

// readAgain decides what becomes of the earlier load, whose records this program may decode to other rows.
//
// If the topic still has all rows, the load is given up, and discover begins another. If not, the table keeps its
// rows, and the records that are left are applied to it once more.
func (r *tableReader) readAgain(ctx context.Context) error {
	was := r.earlier
	m, err := r.c.describe(ctx, time.Now().Add(-metadataGap))
	if err != nil {
		return err
	}
	topic := m.topic(r.topic)
	if topic.err != nil {
		return r.c.config.explain("read topic "+r.topic, topic.err)
	}
	retyped := was.Layout != r.layout
	recreated := len(topic.leaders) < len(was.Places) ||
		slices.ContainsFunc(was.Places, func(p place) bool { return topic.id.differs(p.Topic) })
	if recreated && retyped {
		r.earlier = nil
		return nil
	}
	if recreated { // the cursors report it
		r.earlier = nil
		return r.resume(was)
	}

	ids := r.partitions(0, len(was.Places))
	firsts, ends, err := r.c.ranges(ctx, m, ids)
	if err != nil {
		return err
	}
	expired := slices.ContainsFunc(ids, func(id partitionID) bool { return firsts[id] > 0 })
	if expired || was.Patched {
		if err := r.askRetention(ctx); err != nil {
			return err
		}
	}
	r.earlier = nil
	expired = expired && r.keeps.expires
	compacted := was.Patched && r.keeps.compacts
	if !expired && !compacted {
		return nil
	}

	if retyped {
		slog.Warn("kafka: the type of the table's rows has changed, and the topic may no longer have all their values, "+
			"so the stored rows are kept. A new field is zero where the topic lacks its value, "+
			"until that row is written again, as by a snapshot of Debezium", "topic", r.topic)
	}
	was.Layout = r.layout
	if expired && was.Grown { // what is left of a key that has moved may be older than its row
		return r.resume(was)
	}
	was.Bad = false // the records that are left tell
	for i, id := range ids {
		was.Places[i].rewind(firsts[id], ends[id])
	}
	return r.resume(was)
}

// rewind goes back to the first offset of a partition. A place outside the log stays, for its cursor to report the loss.
func (p *place) rewind(first, end int64) {
	if p.Offset <= first || p.Offset > end {
		return
	}
	p.Seen = max(p.Seen, p.Offset)
	p.Goal = end
	p.position = position{Offset: first, Epoch: -1, Topic: p.Topic, End: -1}
}
