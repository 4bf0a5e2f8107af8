package kafka

import (
	"context"
	"crypto/sha256"
	"io"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"

	"github.com/askback/askback/bolt"
)

// Holdings are the keys that a topic has, with their last records.
type holdings map[string]holding

type holding struct {
	sum       [16]byte // of the value and the headers
	millis    int64
	partition int32
	deleted   bool
}

// sumOf returns the sum of a value and of headers in Kafka's encoding.
func sumOf(value, headers []byte) [16]byte {
	a, b := sha256.Sum256(value), sha256.Sum256(headers)
	both := sha256.Sum256(append(a[:], b[:]...))
	return [16]byte(both[:16])
}

// take removes the key of a record. It reports whether the topic has that key, and whether it has just this record.
func (h holdings) take(r *outgoing) (was, same bool) {
	held, was := h[string(r.key)]
	if !was {
		return false, false
	}
	delete(h, string(r.key))
	var space [256]byte
	headers := kbin.AppendVarint(space[:0], int32(len(r.headers)))
	for _, header := range r.headers {
		headers = kbin.AppendVarintString(headers, header.Key)
		headers = kbin.AppendVarintBytes(headers, header.Value)
	}
	return true, held.sum == sumOf(r.value, headers) && (r.millis < 0 || r.millis == held.millis)
}

// see takes the next record of a partition.
func (h holdings) see(partition int32, r *rawRecord) {
	if r.key == nil {
		return
	}
	next := holding{sumOf(r.value, r.headers), r.millis, partition, r.value == nil}
	last, known := h[string(r.key)]
	if known && last.partition != partition { // the key has moved, and only timestamps tell which record is its last
		if last.millis > next.millis {
			next = last
		}
		next.sum = [16]byte{} // so its row is written again
	}
	h[string(r.key)] = next
}

// readHoldings reads the committed records of a topic, up to where it ends now.
func readHoldings(ctx context.Context, config Config, topic string) (holdings, error) {
	c, err := newConsumer(settings{config: config, topics: []string{topic}, compacted: true}, 1)
	if err != nil {
		return nil, bolt.Permanent(err)
	}
	defer c.Close()
	c.news = make(chan struct{}, 1)
	m, err := c.describe(ctx, time.Now())
	if err != nil {
		return nil, err
	}
	t := m.topic(topic)
	if t.err != nil {
		return nil, config.explain("read topic "+topic, t.err)
	}
	var ids []partitionID
	for n := range t.leaders {
		ids = append(ids, partitionID{topic, int32(n)})
	}
	firsts, ends, err := c.ranges(ctx, m, ids)
	if err != nil {
		return nil, err
	}
	h := holdings{}
	for _, id := range ids {
		from := &cursor{consumer: c, id: id, at: position{Offset: firsts[id], Epoch: -1, Topic: t.id, End: -1}}
		if err := h.read(ctx, from, ends[id]); err != nil {
			return nil, err
		}
	}
	maps.DeleteFunc(h, func(_ string, held holding) bool { return held.deleted })
	return h, nil
}

// read reads a partition up to an offset.
func (h holdings) read(ctx context.Context, from *cursor, end int64) error {
	defer from.Close()
	for from.at.Offset < end && ctx.Err() == nil {
		_, err := from.advance(ctx)
		if err == io.EOF {
			return bolt.Outage(errGone)
		}
		if err != nil {
			return err
		}
		if len(from.runs) == 0 && from.feed != nil {
			from.awaitNews(ctx)
		}
		for _, run := range from.runs {
			for len(run.records) > 0 {
				var r rawRecord
				if !run.pop(&r) {
					return damaged(from.at.Offset, errRecord)
				}
				h.see(from.id.number, &r)
			}
			from.at.Offset, from.at.Epoch = run.next, run.epoch
			from.release(from.feed, run.size)
		}
		from.runs = nil
	}
	return ctx.Err()
}
