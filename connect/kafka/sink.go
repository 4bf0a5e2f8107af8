package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/stream"
)

// A Producer is a sink that writes one Kafka record for each value, for stream.To. Its methods set
// options and return it; call them before the topology is built. Their functions are called by all
// tasks, and must return the same for the same value.
type Producer[T any] struct {
	sinkSettings
	format    format.Format[T]
	key       func(rules.Rules) (keyEncoder[T], error) // makes that of one goroutine
	partition func(T, int) int
	headers   func(T) []Header
	time      func(T) time.Time
	tombstone func(T) bool
	topicOf   func(T) string
	ownSchema bool // a header with the id of another schema is left out
}

type sinkSettings struct {
	config                   Config
	topic, positions, prefix string
	compression              string
	maxRecord                int
	interval, timeout        time.Duration
	atLeastOnce, takeOver    bool
}

const (
	// defaultPositions is the topic in which sinks keep their positions.
	defaultPositions = "askback-positions"
	// batchOverhead bounds what a batch of one record has beside key, value and headers.
	batchOverhead = 128
	// headerOverhead bounds the lengths that precede a header's key and value.
	headerOverhead = 8
)

var compressions = map[string]kgo.CompressionCodec{
	"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
	"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
}

// Sink returns a sink that writes each value to a topic exactly once, for consumers that read
// committed records. Each transaction also holds the position up to which the task has written.
// The manual is docs/connect/kafka.md.
func Sink[T any](config Config, f format.Format[T], topic string) *Producer[T] {
	return &Producer[T]{format: f, sinkSettings: sinkSettings{
		config: config, topic: topic, positions: defaultPositions, prefix: "askback/",
		compression: "snappy", maxRecord: 1_000_000, timeout: 15 * time.Second,
	}}
}

// Key gives each record a key, which chooses its partition as in Java's producer. The string may
// hold any bytes. Without Key, records have no key and are spread over the partitions.
//
// The empty string is a key like any other. But a function that returns the Key of a Record as it is
// also passes on that the record has none. WithKey gives keys a format, and can leave any record without.
func (p *Producer[T]) Key(key func(T) string) *Producer[T] {
	if p.key = nil; key != nil {
		p.key = func(under rules.Rules) (keyEncoder[T], error) {
			return func(_ context.Context, dst []byte, v *T, _ bool) ([]byte, bool, error) {
				text := key(*v)
				return append(dst, text...), text != "" || !under.KeepsNullKeys() || !passesNull(key, v), nil
			}, nil
		}
	}
	return p
}

// Partition chooses the partition of each record, from 0 to partitions-1. Another number is the
// value's fault. Records of one key stay in order only if they get the same partition. Without
// a key all records go through one task, to keep their order, unless stream.ToKeyed divides them.
func (p *Producer[T]) Partition(of func(v T, partitions int) int) *Producer[T] {
	p.partition = of
	return p
}

// Headers gives each record headers. They are copied, so the function may reuse what it returns.
func (p *Producer[T]) Headers(headers func(T) []Header) *Producer[T] {
	p.headers = headers
	return p
}

// Time gives each record its timestamp. Without it, and for the zero time, that is when the
// record's transaction begins. The topic's retention counts from this timestamp, and a topic with
// LogAppendTime replaces it.
func (p *Producer[T]) Time(of func(T) time.Time) *Producer[T] {
	p.time = of
	return p
}

// Tombstone writes the values for which deletes is true as records without a value. It needs Key.
func (p *Producer[T]) Tombstone(deletes func(T) bool) *Producer[T] {
	p.tombstone = deletes
	return p
}

// Topic chooses the topic of each record. The empty name stands for the topic given to Sink, which
// may be empty if no value needs it.
func (p *Producer[T]) Topic(of func(T) string) *Producer[T] {
	p.topicOf = of
	return p
}

// Interval is the least time from one transaction of a task to its next. A snapshot waits for it, but
// at most for a second. The default follows the load: 10 ms, and a second while a source works off a backlog.
func (p *Producer[T]) Interval(d time.Duration) *Producer[T] {
	p.interval = d
	return p
}

// Timeout is the transaction timeout, at least a second. It bounds one commit, and how long the
// transaction of a dead task holds consumers back. No record is lost by it. The default is 15 s.
func (p *Producer[T]) Timeout(d time.Duration) *Producer[T] {
	p.timeout = d
	return p
}

// MaxRecordBytes bounds key, value and headers of a record together, before compression. A larger
// record is the value's fault. The topic's max.message.bytes must be 128 more. The default is
// 1,000,000, and the range is 1 KiB to 64 MiB.
func (p *Producer[T]) MaxRecordBytes(n int) *Producer[T] {
	p.maxRecord = n
	return p
}

// Compression is "none", "gzip", "snappy", "lz4" or "zstd". The default is "snappy".
func (p *Producer[T]) Compression(codec string) *Producer[T] {
	p.compression = codec
	return p
}

// IDPrefix is what each transactional id begins with, for ACLs and for topologies of the same name.
// The default is "askback/". Positions are kept by id, so a running topology must keep its prefix.
func (p *Producer[T]) IDPrefix(prefix string) *Producer[T] {
	p.prefix = prefix
	return p
}

// Positions names the compacted topic that holds the positions. The default is "askback-positions".
// Any number of sinks may share one. A running topology must keep its topic.
func (p *Producer[T]) Positions(topic string) *Producer[T] {
	p.positions = topic
	return p
}

// AtLeastOnce writes without transactions and positions. After a failure, the records since the
// task's last snapshot are written again.
func (p *Producer[T]) AtLeastOnce() *Producer[T] {
	p.atLeastOnce = true
	return p
}

// TakeOver lets a run that begins afresh follow an earlier run of the topology's name. It writes all its
// own values, and the earlier run cannot be resumed. Without it such a run fails with bolt.ErrOutputExists.
//
// A Mirror with TakeOver also continues where it cannot tell its own stale keys from those of other writers. They stay.
func (p *Producer[T]) TakeOver() *Producer[T] {
	p.takeOver = true
	return p
}

// New implements stream.Sink.
func (p *Producer[T]) New() stream.Writer[T] { return connect.NewSink(p.open, p.sinkOptions()).New() }

func (s *sinkSettings) sinkOptions() connect.SinkOptions {
	return connect.SinkOptions{Interval: s.interval, Timeout: max(time.Minute, 2*s.timeout), AtLeastOnce: s.atLeastOnce, TakeOver: s.takeOver}
}

func (p *Producer[T]) open(task bolt.Task) (connect.Output[T, outgoing], error) {
	if err := cmp.Or(p.config.check(), p.check()); err != nil {
		return nil, err
	}
	encoder, err := p.format.NewEncoder()
	if err != nil {
		return nil, err
	} else if _, whole := encoder.(format.Packer); whole {
		return nil, fmt.Errorf("kafka: the sink's format: %w", errWholeFiles)
	}
	// The id is also the key of the position, so its form must never change.
	id := p.prefix + url.PathEscape(task.Topology) + "/" + url.PathEscape(task.Alias.String())
	o := &output[T]{of: p, encoder: encoder, txn: txnWriter{sinkSettings: p.sinkSettings, id: id, keyed: p.key != nil, manual: p.partition != nil}}
	o.txn.lenient = !rules.Rules(task.Rules).RefusesRisks()
	o.txn.targets.lenient = o.txn.lenient
	if p.key != nil {
		if o.keys, err = p.key(rules.Rules(task.Rules)); err != nil {
			return nil, fmt.Errorf("kafka: the sink's key: %w", err)
		}
	}
	return o, nil
}

var errWholeFiles = errors.New("it makes only whole files, as Parquet does, and no messages: give another, such as JSON or Avro")

func (p *Producer[T]) check() error {
	if p.topic != "" || p.topicOf == nil {
		if err := p.checkName(p.topic); err != nil {
			return err
		}
	}
	switch _, known := compressions[p.compression]; {
	case p.format == nil:
		return errors.New("kafka: the sink has no format: give one, such as format.JSON")
	case !isTopicName(p.positions):
		return fmt.Errorf("kafka: Positions: %q is no name of a topic: %s", p.positions, topicRule)
	case !known:
		return fmt.Errorf("kafka: Compression is %q: choose none, gzip, snappy, lz4 or zstd", p.compression)
	case p.maxRecord < 1<<10 || p.maxRecord > 64<<20:
		return fmt.Errorf("kafka: MaxRecordBytes is %d: choose from 1 KiB to 64 MiB", p.maxRecord)
	case p.timeout < time.Second || p.timeout > 24*time.Hour:
		return fmt.Errorf("kafka: Timeout is %v: choose from a second to a day", p.timeout)
	case p.interval < 0:
		return fmt.Errorf("kafka: Interval is %v: it may not be negative", p.interval)
	case len(p.prefix) > 1<<10:
		return fmt.Errorf("kafka: IDPrefix has %d bytes: choose at most 1,024", len(p.prefix))
	case p.tombstone != nil && p.key == nil:
		return errors.New("kafka: a tombstone deletes its key, and the sink has none: declare Key")
	}
	return nil
}

// checkName refuses a name to which no record can be written.
func (s *sinkSettings) checkName(topic string) error {
	switch {
	case !isTopicName(topic):
		return fmt.Errorf("kafka: %.300q is no name of a topic: %s", topic, topicRule)
	case topic == s.positions:
		return fmt.Errorf("kafka: topic %s holds the positions of sinks: write to another", topic)
	}
	return nil
}

const topicRule = "give 1 to 249 ASCII letters, digits, dots, hyphens and underscores"

// isTopicName is no regular expression, since it may run for each record.
func isTopicName(name string) bool {
	for _, c := range []byte(name) {
		if letter := c | 0x20; (letter < 'a' || letter > 'z') && (c < '0' || c > '9') && c != '.' && c != '-' && c != '_' {
			return false
		}
	}
	return name != "" && name != "." && name != ".." && len(name) <= 249
}
