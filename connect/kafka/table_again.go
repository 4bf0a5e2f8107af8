package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/askback/askback/bolt"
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
	// The topic's policy does not tell: it may have been another when the records were deleted.
	expired := slices.ContainsFunc(ids, func(id partitionID) bool { return firsts[id] > 0 })
	if was.Patched {
		if err := r.askRetention(ctx); err != nil {
			return err
		}
	}
	r.earlier = nil
	compacted := was.Patched && r.keeps.compacts
	if !expired && !compacted {
		return nil
	}

	if retyped && r.fields > was.Fields {
		const what = "gains a field, and its topic no longer has the values of all rows, so that field would be zero " +
			"until a row is written again"
		if err := r.risk(what, newTopic); err != nil {
			return err
		}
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

// keepDespiteGap is for a table that may have missed tombstones. If the topic has expired rows, another load would lose
// those. Then it reports true under AcceptLoss, and fails otherwise.
func (r *tableReader) keepDespiteGap(ctx context.Context, t *track) (bool, error) {
	if !r.keeps.expires {
		return false, nil
	}
	m, err := r.c.describe(ctx, time.Now().Add(-metadataGap))
	if err != nil {
		return false, err
	}
	ids := r.partitions(0, len(r.all))
	firsts, err := r.c.listOffsets(ctx, m, ids, atEarliest, uncommitted)
	if err != nil || !slices.ContainsFunc(ids, func(id partitionID) bool { return firsts[id] > 0 }) {
		return false, err
	}
	what := fmt.Sprintf("kafka: table %q has been behind in %v, as for longer than delete.retention.ms, "+
		"so it may keep rows that were deleted, and the topic no longer has all rows", r.name, t.id)
	if !r.c.acceptLoss {
		return false, bolt.Permanent(errors.New(what + ": " + newTopic + ", or declare kafka.AcceptLoss"))
	}
	r.run.Warn(what + "; AcceptLoss goes on")
	t.Fresh = time.Now().UnixMilli()
	return true, nil
}

// rewind goes back to the first offset of a partition. A place outside the log stays: its cursor reports the loss.
func (p *place) rewind(first, end int64) {
	if p.Offset <= first || p.Offset > end {
		return
	}
	p.Seen = max(p.Seen, p.Offset)
	p.Goal = end
	p.position = position{Offset: first, Epoch: -1, Topic: p.Topic, End: -1}
}
