package kafka

import (
	"context"
	"encoding/json"
	"errors"
	"time"
)

func init() { deletedAfter = 500 * time.Millisecond }

func TopicID(id [16]byte) string { return topicID(id).String() }

// Resume opens a partition at a stored position. It returns the name under which the source lists
// the partition, and the offset of the next record.
func Resume(ctx context.Context, t *Topics[string], name, stored string) (string, int64, error) {
	c, err := newConsumer(*t.set, 1)
	if err != nil {
		return "", 0, err
	}
	defer c.Close()
	var at position
	if err := json.Unmarshal([]byte(stored), &at); err != nil {
		return "", 0, err
	}
	opened, err := c.Open(ctx, name, at)
	r, _ := opened.(*reader)
	for err == nil && len(r.runs) == 0 {
		_, err = r.advance(ctx)
		time.Sleep(time.Millisecond)
	}
	if err != nil || !r.runs[0].pop(&r.record) {
		return "", 0, errors.Join(err, errRecord)
	}
	return r.id.String(), r.record.offset, nil
}
