package kafka

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"math"
	"reflect"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/sink"
	"github.com/askback/askback/internal/operator/relation"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
)

// Mirror keeps a copy of a table in the topic of a sink, for table.To: a record for each new or
// changed row, and a tombstone for each deleted one, exactly once. The sink needs a key. The manual
// is docs/connect/kafka.md.
//
//	table.To(sums, "out", kafka.Mirror(kafka.Sink(config, format.JSON[Total](), "totals").Key(region)))
//
// Readers can see parts of rounds. If the topic may differ from the job's rows, the mirror compares
// them and writes the difference.
func Mirror[T any](sink *Producer[T]) table.Mirror[T] { return mirror[T]{sink} }

type mirror[T any] struct{ of *Producer[T] }

// NewKey implements table.Mirror. A key is that of the record, with the id of its schema if it has one.
func (m mirror[T]) NewKey() func([]byte, T) ([]byte, error) { return m.NewKeyUnder(rules.Latest) }

var _ relation.Ruled[struct{}] = mirror[struct{}]{}

// NewKeyUnder implements relation.Ruled.
func (m mirror[T]) NewKeyUnder(under rules.Rules) func([]byte, T) ([]byte, error) {
	var keys keyEncoder[T]
	err := errMirrorKey
	if m.of.key != nil {
		keys, err = m.of.key(under)
	}
	value := new(T)
	ctx := rules.NewContext(context.Background(), under)
	return func(dst []byte, row T) ([]byte, error) {
		if *value = row; err != nil {
			return dst, err
		}
		dst, keyed, err := keys(ctx, dst, value, false)
		if err == nil && !keyed {
			err = errors.New("kafka: the key of a row is nil: give each row of a mirror a key")
		}
		return dst, err
	}
}

var errMirrorKey = errors.New("kafka: a mirror has one record for each key, and its sink has none: declare Key")

var _ relation.Asker = mirror[struct{}]{}

// Keyless implements relation.Asker.
func (mirror[T]) Keyless() bool { return false }

// Watch implements relation.Asker.
func (m mirror[T]) Watch(job, step string) relation.Watch {
	return newWatch(m.of.sinkSettings, job, step)
}

// New implements stream.Sink.
func (m mirror[T]) New() stream.Writer[table.Write[T]] {
	w := new(mirrorWriter[T])
	options := sink.Options(m.of.sinkOptions())
	options.Timeout = math.MaxInt64 // a commit may read the whole topic; its parts have their own limits
	w.core = sink.NewWriter(func(task bolt.Task) (sink.Conn, error) { return m.open(task, w.core) }, options)
	w.mirrorMethods = w.core
	return w
}

func (m mirror[T]) open(task bolt.Task, core *sink.Writer) (sink.Conn, error) {
	p := m.of
	switch {
	case p.key == nil:
		return nil, errMirrorKey
	case p.topicOf != nil || p.partition != nil || p.tombstone != nil || p.atLeastOnce:
		return nil, errors.New("kafka: the sink of a mirror cannot have Topic, Partition, Tombstone or AtLeastOnce: leave them out")
	}
	rows := *p
	o := new(mirrorOutput[T])
	rows.tombstone = func(T) bool { return o.write.Op == table.Delete }
	rows.key = func(under rules.Rules) (keyEncoder[T], error) {
		_, err := p.key(under)
		return func(_ context.Context, dst []byte, _ *T, _ bool) ([]byte, bool, error) {
			return append(dst, o.write.Key...), true, nil
		}, err
	}
	out, err := rows.open(task)
	if err != nil {
		return nil, err
	}
	o.rows = out.(*output[T])
	o.rows.txn.mirrors = true
	o.copyKeeper = &copyKeeper{txn: &o.rows.txn, writer: core, task: task, form: m.form()}
	return o, nil
}

// form returns a sum of what is known about how a row becomes a record. The sum does not see into functions.
func (m mirror[T]) form() uint32 {
	sum := fnv.New32a()
	describeType(sum, reflect.TypeFor[T](), nil)
	fmt.Fprintf(sum, "%T %v %v", m.of.format, m.of.headers != nil, m.of.time != nil)
	return sum.Sum32() | 1
}

type mirrorOutput[T any] struct {
	*copyKeeper
	rows  *output[T]
	write table.Write[T] // that is being encoded
}

type mirrorMethods interface {
	sink.Methods
	stream.Identifier
	bolt.Finisher
}

// A mirrorWriter is one task of a mirror.
type mirrorWriter[T any] struct {
	mirrorMethods
	core *sink.Writer
}

// Write implements stream.Writer.
func (w *mirrorWriter[T]) Write(ctx context.Context, v table.Write[T]) error {
	conn, err := w.core.Ready(ctx)
	if err != nil {
		return err
	}
	o := conn.(*mirrorOutput[T])
	next := written{op: v.Op, rows: v.Rows, serial: v.Serial}
	if v.Op != table.Begin && v.Op != table.Commit {
		o.write = v
		next.record, err = o.rows.Encode(ctx, v.Row)
	}
	if err != nil || !w.core.Wanted() {
		return err
	}
	o.added = append(o.added, next)
	return w.core.Added()
}
