package kafka

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A witness is a record that was read or passed over in a topic without an id. While the partition has that
// record at its offset, the topic has not been recreated.
type witness struct {
	Next int64  `json:"next"` // the offset behind it; 0: there is no witness
	Sum  uint32 `json:"sum"`  // of its timestamp, key and value
}

func witnessOf(r *rawRecord) witness {
	return witness{r.offset + 1, crc32.Update(crc32.Update(uint32(r.millis), castagnoli, r.key), castagnoli, r.value)}
}

// witnessEvery is how often a partition that gets records is asked for its witness. A topic may be
// recreated between two fetches, and then no request fails.
const witnessEvery = time.Second

// hearWitness checks that a leader still has the record that was the last one at the previous check.
// A newer one could be of a new topic already. It reports whether AcceptLoss has moved the position.
func (c *cursor) hearWitness(ctx context.Context, l leader) (moved bool, err error) {
	if c.witness.Next == 0 {
		c.witness = c.at.Witness
	}
	if c.at.Topic != (topicID{}) || c.witness.Next == 0 || c.witness.Next > c.at.Offset { // "askback edit" has gone back
		c.witness = witness{}
		return false, nil
	}
	w := c.witness
	same, err := c.has(ctx, l, w)
	if e := c.at.Earlier; same && err == nil && 0 < e.Next && e.Next < w.Next { // the task was restored
		w = e
		same, err = c.has(ctx, l, w)
	}
	switch {
	case err != nil:
		return false, err
	case same:
		c.witness, c.at.Earlier, c.witnessedAt = c.at.Witness, c.at.Witness, time.Now()
		return false, nil
	}
	m, err := c.describe(ctx, time.Now())
	if err != nil {
		return false, err
	}
	return true, c.beginAnew(ctx, m, fmt.Sprintf("topic %s was recreated or truncated, or this is another cluster: "+
		"offset %d of partition %d no longer has the record that was seen there", c.id.topic, w.Next-1, c.id.number))
}

// findWitness gives a position that was not reached by reading a record before it, which may be behind any number of
// markers of transactions. An error of the brokers comes again with the next fetch.
func (c *cursor) findWitness(ctx context.Context, l leader) {
	// After eight, the steps double.
	for back := int64(1); c.witness.Next == 0 && back <= c.at.Offset; back += max(1, back-7) {
		w, _, err := c.witnessAt(ctx, l, c.at.Offset-back)
		if err != nil {
			return
		}
		c.witness, c.at.Witness, c.at.Earlier = w, w, w
	}
}

// has is false only if the partition has something else in the place of a witness. An offset outside
// the log is left to the next fetch.
func (c *cursor) has(ctx context.Context, l leader, w witness) (bool, error) {
	found, excused, err := c.witnessAt(ctx, l, w.Next-1)
	if errors.Is(err, kerr.OffsetOutOfRange) {
		return true, nil
	}
	return found == w || excused, err
}

// witnessAt returns the record at an offset. If there is none, excused reports that compaction or the like explains that.
func (c *cursor) witnessAt(ctx context.Context, l leader, offset int64) (_ witness, excused bool, _ error) {
	f, err := c.fetchOne(ctx, l, offset)
	if err != nil || len(f.runs) == 0 {
		return witness{}, err == nil, err
	}
	var r rawRecord
	if first := f.runs[0]; !first.pop(&r) || r.offset != offset {
		return witness{}, first.sparse || c.compacted, nil
	}
	return witnessOf(&r), false, nil
}

// A firstBatch is what a partition has from an offset on: one run at most.
type firstBatch struct {
	runs []run
	high int64 // the high watermark
}

// fetchOne fetches it beside the fetchers.
func (c *cursor) fetchOne(ctx context.Context, l leader, offset int64) (firstBatch, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*answerWithin)
	defer cancel()
	req, p := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.CurrentLeaderEpoch, p.FetchOffset, p.PartitionMaxBytes = c.id.number, l.epoch, offset, 1 // the first batch comes whole
	req.Topics = []kmsg.FetchRequestTopic{{Topic: c.id.topic, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	resp, err := fetch(ctx, c.aside.Broker(int(l.broker)), req)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	t, err := theOne(err, func() []kmsg.FetchResponseTopic { return resp.Topics })
	got, err := theOne(err, func() []kmsg.FetchResponseTopicPartition { return t.Partitions })
	if err == nil {
		err = kerr.ErrorForCode(got.ErrorCode)
	}
	if err != nil {
		return firstBatch{}, err
	}
	u, err := unpack(&got, offset, 1, len(got.RecordBatches), c.decompressor)
	return firstBatch{u.runs, got.HighWatermark}, err
}
