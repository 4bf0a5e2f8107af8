package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/format"
)

// Topics is a source that reads committed records from Kafka, for stream.From. Its methods set
// options and return it; call them before the topology is built.
type Topics[T any] struct {
	*connect.Source[T]
	settings
}

type settings struct {
	config  Config
	topics  []string
	except  []string
	pattern *regexp.Regexp

	// At most one start is set.
	latest    bool
	since     time.Time
	fromGroup string

	// Either makes the source bounded.
	until        time.Time
	untilOffsets map[partitionID]int64

	reportTo                                       string
	bounded, compacted, acceptLoss, skipTombstones bool
	invalid                                        error
}

// Source returns a source of the values of the topics' records, from the earliest on. A tombstone
// has no value, so it counts as a record that cannot be decoded, unless SkipTombstones is declared.
func Source[T any](config Config, f format.Format[T], topics ...string) *Topics[T] {
	return newTopics(config, f, topics, func(d format.Decoder[T], _ partitionID) (decodeFunc[T], error) {
		return func(ctx context.Context, r *rawRecord, v *T) error {
			if r.value == nil {
				return fmt.Errorf("it is a tombstone for the key %.100q, and has no value: read the topic with kafka.Records, or declare SkipTombstones", r.key)
			}
			return d.Decode(ctx, r.value, v)
		}, nil
	})
}

// Records is as Source, but gives whole records, tombstones included.
func Records[T any](config Config, f format.Format[T], topics ...string) *Topics[Record[T]] {
	return newTopics(config, f, topics, func(d format.Decoder[T], of partitionID) (decodeFunc[Record[T]], error) {
		var copies slab
		return func(ctx context.Context, r *rawRecord, v *Record[T]) error {
			v.Topic, v.Partition, v.Offset = of.topic, of.number, r.offset
			v.Key, v.Headers, v.Tombstone = copies.clone(r.key), r.cloneHeaders(&copies), r.value == nil
			if r.millis >= 0 {
				v.Time = time.UnixMilli(r.millis).UTC()
			}
			if v.Tombstone {
				return nil
			}
			return d.Decode(ctx, r.value, &v.Value)
		}, nil
	})
}

// KeyedRecords is as Records, but decodes keys too. A key that cannot be decoded is its record's fault.
func KeyedRecords[K, V any](config Config, keys format.Format[K], values format.Format[V], topics ...string) *Topics[KeyedRecord[K, V]] {
	return newTopics(config, values, topics, func(d format.Decoder[V], of partitionID) (decodeFunc[KeyedRecord[K, V]], error) {
		if keys == nil {
			return nil, errors.New("kafka: the source has no format of keys: give one, such as format.Text")
		}
		k, err := keys.NewDecoder()
		if err != nil {
			return nil, fmt.Errorf("kafka: the source's keys: %w", err)
		}
		var copies slab
		return func(ctx context.Context, r *rawRecord, v *KeyedRecord[K, V]) error {
			v.Topic, v.Partition, v.Offset = of.topic, of.number, r.offset
			v.NoKey, v.Headers, v.Tombstone = r.key == nil, r.cloneHeaders(&copies), r.value == nil
			if r.millis >= 0 {
				v.Time = time.UnixMilli(r.millis).UTC()
			}
			if !v.NoKey {
				if err := k.Decode(ctx, r.key, &v.Key); err != nil {
					return fmt.Errorf("its key %.100q: %w", r.key, err)
				}
			}
			if v.Tombstone {
				return nil
			}
			return d.Decode(ctx, r.value, &v.Value)
		}, nil
	})
}

// A decodeFunc sets *v, which is the zero value, to the value of a record of one partition.
type decodeFunc[T any] func(ctx context.Context, r *rawRecord, v *T) error

func newTopics[T, V any](config Config, f format.Format[V], topics []string, with func(format.Decoder[V], partitionID) (decodeFunc[T], error)) *Topics[T] {
	t := &Topics[T]{settings: settings{config: config, topics: slices.Compact(slices.Sorted(slices.Values(topics)))}}
	decoder := func(of partitionID) (decodeFunc[T], error) {
		if f == nil {
			return nil, errors.New("kafka: the source has no format: give one, such as format.JSON")
		}
		d, err := f.NewDecoder()
		if err != nil {
			return nil, err
		}
		return with(d, of)
	}
	t.Source = connect.NewSource(func(task bolt.Task) (connect.Input[T, position], error) {
		if err := t.check(); err != nil {
			return nil, err
		}
		if _, err := decoder(partitionID{}); err != nil {
			return nil, err
		}
		c, err := newConsumer(t.settings, task.Parallel)
		if err != nil {
			return nil, err
		}
		if t.reportTo != "" {
			return reporter[T]{input[T]{c, decoder}}, nil
		}
		return input[T]{c, decoder}, nil
	})
	return t
}

// Matching reads the topics whose whole name matches a regular expression, also those that are
// created later. It takes the place of a list of topics. It leaves out names that begin with two
// underscores, and "askback-positions", where sinks keep their positions.
func (t *Topics[T]) Matching(pattern string) *Topics[T] {
	_, err := regexp.Compile(pattern)
	if err == nil {
		t.pattern, err = regexp.Compile("^(?:" + pattern + ")$")
	}
	if err != nil {
		t.invalid = fmt.Errorf("kafka: Matching: %w", err)
	}
	return t
}

// Except leaves topics out.
func (t *Topics[T]) Except(topics ...string) *Topics[T] {
	t.except = append(t.except, topics...)
	return t
}

// FromLatest begins at the end of each partition. Like FromTime and FromGroup, it holds when the
// source first starts: a restored task goes on from its position, and a partition that is found
// later is read from its beginning.
func (t *Topics[T]) FromLatest() *Topics[T] {
	t.latest = true
	return t
}

// FromTime begins at the first record of each partition whose timestamp is at least since, or at
// its end if it has none.
func (t *Topics[T]) FromTime(since time.Time) *Topics[T] {
	if t.since = since; since.UnixMilli() < 0 {
		t.invalid = fmt.Errorf("kafka: FromTime: %v is before 1970: leave it out to read from the earliest record", since)
	}
	return t
}

// FromGroup begins at the offsets that a consumer group has committed, to take over from it. A
// partition for which it has none is read from its beginning.
func (t *Topics[T]) FromGroup(group string) *Topics[T] {
	if t.fromGroup = group; group == "" {
		t.invalid = errors.New("kafka: FromGroup: the group has no name")
	}
	return t
}

// Bounded ends the source at the offsets where the partitions ended when it first started.
func (t *Topics[T]) Bounded() *Topics[T] {
	t.bounded = true
	return t
}

// ReportTo commits the positions of snapshots to a consumer group, for tools that show lag. The
// source does not join the group, and does not resume from it.
func (t *Topics[T]) ReportTo(group string) *Topics[T] {
	if t.reportTo = group; group == "" {
		t.invalid = errors.New("kafka: ReportTo: the group has no name")
	}
	return t
}

// SkipTombstones passes over records without a value.
func (t *Topics[T]) SkipTombstones() *Topics[T] {
	t.skipTombstones = true
	return t
}

// Compacted allows compacted topics. If compaction removes a record that a restored task must emit
// again, the topology fails.
func (t *Topics[T]) Compacted() *Topics[T] {
	t.compacted = true
	return t
}

// AcceptLoss goes on where records are gone, and logs a warning: after retention at the earliest
// record, after truncation where the log was cut, and in a recreated topic at its beginning. With
// Matching, the partitions of a deleted topic end.
func (t *Topics[T]) AcceptLoss() *Topics[T] {
	t.acceptLoss = true
	return t
}

// Endless reports whether the source never ends; see stream.Source.
func (t *Topics[T]) Endless() bool { return !t.bounded }

func (s *settings) check() error {
	for _, topic := range slices.Concat(s.topics, s.except) {
		if !isTopicName(topic) {
			return fmt.Errorf("kafka: %q is no topic: %s; give each topic as an argument of its own, and a pattern to Matching", topic, topicRule)
		}
	}
	switch {
	case s.invalid != nil:
		return s.invalid
	case s.pattern == nil && !slices.ContainsFunc(s.topics, s.wants):
		return errors.New("kafka: the source has no topic: name one, or call Matching")
	case s.pattern != nil && len(s.topics) > 0:
		return errors.New("kafka: the source has both topics and Matching: choose one")
	case s.latest && !s.since.IsZero(), s.fromGroup != "" && (s.latest || !s.since.IsZero()):
		return errors.New("kafka: the source has more than one of FromLatest, FromTime and FromGroup: choose one")
	case s.latest && s.bounded && s.until.IsZero() && len(s.untilOffsets) == 0:
		return errors.New("kafka: a source with FromLatest and Bounded would read nothing: leave one out")
	}
	return cmp.Or(s.checkUntil(), s.config.check())
}

// wants reports whether the source reads a topic.
func (s *settings) wants(topic string) bool {
	switch {
	case slices.Contains(s.except, topic):
		return false
	case s.pattern == nil:
		_, found := slices.BinarySearch(s.topics, topic)
		return found
	}
	return !strings.HasPrefix(topic, "__") && topic != defaultPositions && s.pattern.MatchString(topic)
}
