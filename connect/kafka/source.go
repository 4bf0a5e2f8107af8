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
	"unsafe"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/connector/source"
	"github.com/askback/askback/internal/stored/rules"
)

// Topics is a source that reads committed records from Kafka, for stream.From. Its methods set
// options and return it; call them before the topology is built.
type Topics[T any] struct {
	*connect.Source[T]
	set *settings
}

type settings struct {
	config  Config
	format  source.Format
	with    func(source.Decoder, partitionID) (decodeFunc, error) // makes values of records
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
	orElse                                         string // a further remedy for records that are gone
	bounded, compacted, acceptLoss, skipTombstones bool
	invalid                                        error
}

// Source returns a source of the values of the topics' records, from the earliest on. A tombstone
// has no value, so it counts as a record that cannot be decoded, unless SkipTombstones is declared.
func Source[T any](config Config, f format.Format[T], topics ...string) *Topics[T] {
	return newTopics[T](config, source.FormatOf(f), topics, func(untyped source.Decoder, _ partitionID) (decodeFunc, error) {
		decode := withSchemaID(untyped.Of.(format.Decoder[T]), valueSchemaID)
		return func(ctx context.Context, r *rawRecord, v unsafe.Pointer) error {
			if r.value == nil {
				return fmt.Errorf("it is a tombstone for the key %.100q, and has no value: read the topic with kafka.Records, or declare SkipTombstones", r.key)
			}
			return decode(ctx, r, r.value, (*T)(v))
		}, nil
	})
}

// Records is as Source, but gives whole records, tombstones included.
func Records[T any](config Config, f format.Format[T], topics ...string) *Topics[Record[T]] {
	return newTopics[Record[T]](config, source.FormatOf(f), topics, func(untyped source.Decoder, of partitionID) (decodeFunc, error) {
		decode := withSchemaID(untyped.Of.(format.Decoder[T]), valueSchemaID)
		var copies slab
		return func(ctx context.Context, r *rawRecord, p unsafe.Pointer) error {
			v := (*Record[T])(p)
			v.Topic, v.Partition, v.Offset = of.topic, of.number, r.offset
			v.Key, v.Headers, v.Tombstone = copies.clone(r.key), r.cloneHeaders(&copies), r.value == nil
			if r.millis >= 0 {
				v.Time = time.UnixMilli(r.millis).UTC()
			}
			if v.Tombstone {
				return nil
			}
			return decode(ctx, r, r.value, &v.Value)
		}, nil
	})
}

// KeyedRecords is as Records, but decodes keys too. A key that cannot be decoded is its record's fault.
func KeyedRecords[K, V any](config Config, keys format.Format[K], values format.Format[V], topics ...string) *Topics[KeyedRecord[K, V]] {
	return newTopics[KeyedRecord[K, V]](config, source.FormatOf(values), topics, func(untyped source.Decoder, of partitionID) (decodeFunc, error) {
		decode := withSchemaID(untyped.Of.(format.Decoder[V]), valueSchemaID)
		if keys == nil {
			return nil, errors.New("kafka: the source has no format of keys: give one, such as format.Text")
		}
		k, err := keys.NewDecoder()
		if err != nil {
			return nil, fmt.Errorf("kafka: the source's keys: %w", err)
		}
		decodeKey := withSchemaID(k, keySchemaID)
		var copies slab
		return func(ctx context.Context, r *rawRecord, p unsafe.Pointer) error {
			v := (*KeyedRecord[K, V])(p)
			v.Topic, v.Partition, v.Offset = of.topic, of.number, r.offset
			v.NoKey, v.Headers, v.Tombstone = r.key == nil, r.cloneHeaders(&copies), r.value == nil
			if r.millis >= 0 {
				v.Time = time.UnixMilli(r.millis).UTC()
			}
			if !v.NoKey {
				if err := decodeKey(ctx, r, r.key, &v.Key); err != nil {
					return fmt.Errorf("its key %.100q: %w", r.key, err)
				}
			}
			if v.Tombstone {
				return nil
			}
			return decode(ctx, r, r.value, &v.Value)
		}, nil
	})
}

// A decodeFunc sets *v, which is the zero value, to the value of a record of one partition.
type decodeFunc func(ctx context.Context, r *rawRecord, v unsafe.Pointer) error

// newTopics returns the source of the values that with makes, which must be of type T.
func newTopics[T any](config Config, f source.Format, topics []string, with func(source.Decoder, partitionID) (decodeFunc, error)) *Topics[T] {
	s := &settings{config: config, format: f, with: with}
	return &Topics[T]{(*connect.Source[T])(unsafe.Pointer(s.source(topics))), s}
}

func (s *settings) source(topics []string) *connect.Source[source.InPlace] {
	s.topics = slices.Compact(slices.Sorted(slices.Values(topics)))
	return connect.NewSource(s.open)
}

func (s *settings) open(task bolt.Task) (connect.Input[source.InPlace, position], error) {
	if err := s.check(); err != nil {
		return nil, err
	}
	if _, err := s.decoder(partitionID{}); err != nil {
		return nil, err
	}
	c, err := newConsumer(*s, task.Parallel)
	if err != nil {
		return nil, err
	}
	c.lenient = !rules.Rules(task.Rules).RefusesRisks()
	if s.reportTo != "" {
		return reporter{c}, nil
	}
	return c, nil
}

func (s *settings) decoder(of partitionID) (decodeFunc, error) {
	if s.format.Of == nil {
		return nil, errors.New("kafka: the source has no format: give one, such as format.JSON")
	}
	d, err := s.format.NewDecoder()
	if err != nil {
		return nil, err
	}
	return s.with(d, of)
}

// Matching reads the topics whose whole name matches a regular expression, also those that are
// created later. It takes the place of a list of topics. It leaves out names that begin with two
// underscores, and "askback-positions", where sinks keep their positions.
func (t *Topics[T]) Matching(pattern string) *Topics[T] {
	_, err := regexp.Compile(pattern)
	if err == nil {
		t.set.pattern, err = regexp.Compile("^(?:" + pattern + ")$")
	}
	if err != nil {
		t.set.invalid = fmt.Errorf("kafka: Matching: %w", err)
	}
	return t
}

// Except leaves topics out.
func (t *Topics[T]) Except(topics ...string) *Topics[T] {
	t.set.except = append(t.set.except, topics...)
	return t
}

// FromLatest begins at the end of each partition. Like FromTime and FromGroup, it holds when the
// source first starts: a restored task goes on from its position, and a partition that is found
// later is read from its beginning. The ends are stored before the source emits a record or counts as
// caught up, so a job that is ready misses no record that is written afterwards.
func (t *Topics[T]) FromLatest() *Topics[T] {
	t.set.latest = true
	return t
}

// FromTime begins at the first record of each partition whose timestamp is at least since, or at
// its end if it has none.
func (t *Topics[T]) FromTime(since time.Time) *Topics[T] {
	if t.set.since = since; since.UnixMilli() < 0 {
		t.set.invalid = fmt.Errorf("kafka: FromTime: %v is before 1970: leave it out to read from the earliest record", since)
	}
	return t
}

// FromGroup begins at the offsets that a consumer group has committed, to take over from it. A
// partition for which it has none is read from its beginning.
func (t *Topics[T]) FromGroup(group string) *Topics[T] {
	if t.set.fromGroup = group; group == "" {
		t.set.invalid = errors.New("kafka: FromGroup: the group has no name")
	}
	return t
}

// Bounded ends the source at the offsets where the partitions ended when it first started.
func (t *Topics[T]) Bounded() *Topics[T] {
	t.set.bounded = true
	return t
}

// ReportTo commits the positions of snapshots to a consumer group, for tools that show lag. The
// source does not join the group, and does not resume from it.
func (t *Topics[T]) ReportTo(group string) *Topics[T] {
	if t.set.reportTo = group; group == "" {
		t.set.invalid = errors.New("kafka: ReportTo: the group has no name")
	}
	return t
}

// SkipTombstones passes over records without a value.
func (t *Topics[T]) SkipTombstones() *Topics[T] {
	t.set.skipTombstones = true
	return t
}

// Compacted allows compacted topics. The source then logs ahead (stream.Stream.LogAhead), so no replay
// needs a record that compaction has removed. One that is removed before it is read is skipped.
func (t *Topics[T]) Compacted() *Topics[T] {
	t.set.compacted = true
	return t
}

// AcceptLoss goes on where records are gone, and logs a warning: after retention at the earliest
// record, after truncation where the log was cut, and in a recreated topic at its beginning. With
// Matching, the partitions of a deleted topic end.
func (t *Topics[T]) AcceptLoss() *Topics[T] {
	t.set.acceptLoss = true
	return t
}

// Volatile reports whether Compacted is declared; see stream.Source.
func (t *Topics[T]) Volatile() bool { return t.set.compacted }

// Endless reports whether the source never ends; see stream.Source.
func (t *Topics[T]) Endless() bool { return !t.set.bounded }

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
