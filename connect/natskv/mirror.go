package natskv

import (
	"context"
	"errors"
	"math"
	"slices"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/operator/relation"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
)

// A MirrorOption is a setting of Mirror.
type MirrorOption uint8

// TakeOver overwrites the value of another writer if a row has its key. The key is the mirror's from then on.
const TakeOver MirrorOption = 1

// Mirror keeps a copy of a table in a bucket, for table.To. Each row is the value of its key, and a deleted row
// leaves a delete marker.
//
//	table.To(totals, "out", natskv.Mirror(bucket, format.JSON[Total](), func(t Total) string { return t.Region }))
//
// The mirror's keys converge to the table, after any failure. Readers can see parts of rounds, and need not see
// each value that a key has had. They see a key go back only if the job has gone back, or if a replay lasts for more
// than ten seconds. A row whose key is invalid in a bucket is a bad row. A value that the bucket cannot take fails the
// job, and so does a bucket with a TTL.
//
// Others may write other keys of the bucket. A header of each value names the job and the step, so jobs that share a
// bucket need different names. The mirror neither deletes nor overwrites a value without its header: if a row has the
// key of such a value, the job fails, unless the mirror has the option TakeOver.
//
// At each start, and when its keys were deleted or the bucket was recreated, the mirror compares its keys with all
// rows, and writes the difference. That includes the keys of an earlier run of the same job. It asks for the rows by
// a delete marker on a key that begins with "_askback.", which only watchers see.
func Mirror[T any](b Bucket, f format.Format[T], key func(T) string, options ...MirrorOption) table.Mirror[T] {
	return &mirror[T]{bucket: b, format: f, key: key, takeOver: slices.Contains(options, TakeOver)}
}

type mirror[T any] struct {
	bucket   Bucket
	format   format.Format[T]
	key      func(T) string
	takeOver bool
}

// NewKey implements table.Mirror.
func (m *mirror[T]) NewKey() func([]byte, T) ([]byte, error) {
	return func(dst []byte, row T) ([]byte, error) {
		key := m.key(row)
		return append(dst, key...), checkKey(key)
	}
}

// New implements stream.Sink.
func (m *mirror[T]) New() stream.Writer[table.Write[T]] {
	// A call may read the whole bucket. Its requests have their own limits.
	return connect.NewSink(m.open, connect.SinkOptions{AtLeastOnce: true, Timeout: math.MaxInt64}).New()
}

// DisplayName names what the sink writes, for the web UI.
func (m *mirror[T]) DisplayName() string { return "bucket " + m.bucket.Name }

var _ relation.Asker = (*mirror[struct{}])(nil)

// Keyless implements relation.Asker.
func (*mirror[T]) Keyless() bool { return false }

// Watch implements relation.Asker.
func (m *mirror[T]) Watch(job, _ string) relation.Watch {
	return &watch{bucket: m.bucket, key: askKey(job)}
}

func (m *mirror[T]) open(task bolt.Task) (connect.Output[table.Write[T], write], error) {
	if err := m.bucket.check(); err != nil {
		return nil, err
	}
	if m.format == nil {
		return nil, errNoFormat
	}
	if m.key == nil {
		return nil, errors.New("natskv: the mirror has no function of keys: give one")
	}
	encoder, err := m.format.NewEncoder()
	if err != nil {
		return nil, err
	}
	if _, whole := encoder.(format.Packer); whole {
		return nil, errors.New("natskv: the format makes only whole files, as Parquet does, and no values: " +
			"give another, such as JSON or Avro")
	}
	return &output[T]{keeper: newKeeper(m.bucket, task, m.takeOver), encoder: encoder}, nil
}

// An output is one task of a mirror.
type output[T any] struct {
	*keeper
	encoder format.Encoder[T]
	row     T // a field, so that it is not allocated for each write
}

// Encode implements connect.Output.
func (o *output[T]) Encode(ctx context.Context, v table.Write[T]) (w write, err error) {
	w = write{op: v.Op, key: string(v.Key), serial: v.Serial, rows: v.Rows}
	if w.puts() {
		o.row = v.Row
		w.value, err = o.encoder.Append(ctx, nil, &o.row)
		o.row = *new(T)
	}
	return w, err
}
