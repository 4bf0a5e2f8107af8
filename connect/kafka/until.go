package kafka

import (
	"errors"
	"fmt"
	"time"

	"github.com/askback/askback/bolt"
)

// UntilTime is Bounded, but ends each partition before its first committed record whose timestamp is
// at least until: there FromTime begins. It waits for transactions that were open at the first start.
// The time must have passed by then. Like Bounded, it holds as it was when the source first started.
func (t *Topics[T]) UntilTime(until time.Time) *Topics[T] {
	if t.set.until, t.set.bounded = until, true; until.UnixMilli() <= 0 {
		t.set.invalid = fmt.Errorf("kafka: UntilTime: %v is not after the start of 1970, so the source would read nothing: give a later time", until)
	}
	return t
}

// UntilOffsets is Bounded, but ends partitions of a topic before the given offsets, and waits for
// those that are yet to be written. Call it once for each topic. Like Bounded, it holds as it was
// when the source first started.
func (t *Topics[T]) UntilOffsets(topic string, ends map[int32]int64) *Topics[T] {
	if t.set.bounded = true; t.set.untilOffsets == nil {
		t.set.untilOffsets = map[partitionID]int64{}
	}
	for number, end := range ends {
		t.set.untilOffsets[partitionID{topic, number}] = end
	}
	return t
}

func (s *settings) checkUntil() error {
	for id, end := range s.untilOffsets {
		if !s.wants(id.topic) {
			return fmt.Errorf("kafka: UntilOffsets: the source does not read topic %q: name one of its topics", id.topic)
		} else if id.number < 0 || end < 0 {
			return fmt.Errorf("kafka: UntilOffsets: offset %d of partition %v: neither may be negative", end, id)
		}
	}
	if !s.until.IsZero() && (s.latest || s.since.After(s.until)) {
		return errors.New("kafka: the source would begin after its UntilTime, and read nothing: begin earlier")
	}
	return nil
}

// checkEnds refuses, at the first start, ends that would cut the input elsewhere than was asked for.
func (s *settings) checkEnds(m *metadata) error {
	for id := range s.untilOffsets {
		if int(id.number) >= len(m.topic(id.topic).leaders) {
			return bolt.Permanent(fmt.Errorf("kafka: UntilOffsets: there is no partition %v: leave it out", id))
		}
	}
	return s.checkPassed()
}

func (s *settings) checkPassed() error {
	if s.until.After(time.Now()) {
		return bolt.Permanent(fmt.Errorf("kafka: UntilTime: %v has not come, so records before it may still be written: start after that time, or declare Bounded instead", s.until.UTC()))
	}
	return nil
}

// bound gives a position its end, given the partition's last stable offset and its high watermark.
//
// The reader looks for a time itself. A broker would also find aborted records, and markers, which
// have the time of their commit however old their records are.
func (s *settings) bound(id partitionID, at *position, stable, high int64) {
	if at.End = stable; !s.until.IsZero() {
		at.End, at.Until = max(high, at.Offset), ceilMillis(s.until)
	}
	if end, given := s.untilOffsets[id]; given {
		at.End = max(end, at.Offset)
	}
}

func ceilMillis(t time.Time) int64 { return t.Add(time.Millisecond - 1).UnixMilli() }
