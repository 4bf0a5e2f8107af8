package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/internal/connector/sink"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
)

// Mirror keeps a copy of a table in the topic of a sink, for table.To: a record for each new or
// changed row, and a tombstone for each deleted one, exactly once. The sink needs a key. The manual
// is docs/connect/kafka-tables.md.
//
//	table.To(sums, "out", kafka.Mirror(kafka.Sink(config, format.JSON[Total](), "totals").Key(region)))
//
// Readers can see parts of rounds.
func Mirror[T any](sink *Producer[T]) table.Mirror[T] { return mirror[T]{sink} }

type mirror[T any] struct{ of *Producer[T] }

// NewKey implements table.Mirror. A key is that of the record, with the id of its schema if it has one.
func (m mirror[T]) NewKey() func([]byte, T) ([]byte, error) {
	var keys keyEncoder[T]
	err := errMirrorKey
	if m.of.key != nil {
		keys, err = m.of.key(rules.Latest)
	}
	value := new(T)
	ctx := reading.Logging()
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

// New implements stream.Sink.
func (m mirror[T]) New() stream.Writer[table.Write[T]] {
	p := m.of
	w := connect.NewSink(func(task bolt.Task) (connect.Output[table.Write[T], written], error) {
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
		if err == nil {
			o.rows = out.(*output[T])
			o.copyKeeper = copyKeeper{txn: &o.rows.txn, step: task.Alias.Operator}
		}
		return o, err
	}, p.sinkOptions()).New()
	w.(sink.Adviser).Advise(mirrorRemedies)
	return w
}

// mirrorRemedies replaces the advice to declare the sink AtLeastOnce, which a mirror rejects.
func mirrorRemedies(step string) sink.Remedies {
	remedy := "To write all rows again, start with --restore --drop-state " + step + "-rows, " +
		"or with --restore alone if the restore point is the job's start. " +
		"Keys that the table no longer has stay in the topic"
	return sink.Remedies{Lost: remedy, Diverged: remedy}
}

type mirrorOutput[T any] struct {
	copyKeeper
	rows  *output[T]
	write table.Write[T] // that is being encoded
}

// A written is a Write that waits for its transaction.
type written struct {
	op     table.Op
	rows   int64
	record outgoing
}

// Encode implements connect.Output.
func (o *mirrorOutput[T]) Encode(ctx context.Context, w table.Write[T]) (r written, err error) {
	if r = (written{op: w.Op, rows: w.Rows}); w.Op != table.Begin && w.Op != table.Commit {
		o.write = w
		r.record, err = o.rows.Encode(ctx, w.Row)
	}
	return r, err
}

// A copyKeeper commits the writes of a mirror. With each position it stores which topic has how many
// of the table's rows, so it notices one that lacks the rows of earlier rounds.
type copyKeeper struct {
	txn     *txnWriter
	step    string
	topic   string // the name and the id of the sink's
	holder  string // those of the topic that has had a Begin
	count   int64
	claimed time.Time
	records []outgoing
}

const (
	copyMark = "\nmirror " // follows the position of a mirror
	noHolder = "-"         // the mirror has failed for want of earlier rows
	// After that failure each start lets writes pass for a while. The remedy moves the job's state,
	// and the writes that are under way must be committed first.
	passesFor = 30 * time.Second
)

// Claim implements connect.Output.
func (k *copyKeeper) Claim(ctx context.Context) (string, error) {
	stored, err := k.txn.Claim(ctx)
	if err != nil {
		return "", err
	}
	t, _, err := k.txn.layout(ctx, k.txn.topic)
	if err != nil {
		return "", k.txn.explainWrite("find topic "+k.txn.topic, err)
	}
	k.topic, k.claimed = k.txn.topic+"/"+topicID(t.TopicID).String(), time.Now()
	position, note, _ := strings.Cut(stored, copyMark)
	if _, err := fmt.Sscan(note, &k.holder, &k.count); err == nil && !k.holds() {
		slog.Warn(k.lacks().Error())
	}
	return position, nil
}

// holds reports whether the sink's topic is the one that has the rows. Brokers may gain ids.
func (k *copyKeeper) holds() bool {
	return k.holder == k.topic || k.holder == k.txn.topic+"/"+topicID{}.String()
}

func (k *copyKeeper) lacks() error {
	return bolt.Permanent(fmt.Errorf("kafka: topic %s does not have the rows of earlier rounds, since it is another topic, or the mirror's state was dropped or set back: "+
		"to write all rows, start with --drop-state %s-rows", k.txn.topic, k.step))
}

// Commit implements connect.Output.
func (k *copyKeeper) Commit(ctx context.Context, writes []written, position string) error {
	k.records = slices.Grow(k.records[:0], len(writes))
	defer clear(k.records[:len(writes)])
	var lacks error
	for i := range writes {
		w := &writes[i]
		switch w.op {
		case table.Begin:
			if k.holds() && k.count > 0 {
				slog.Warn("kafka: the mirror begins anew, so keys that the table no longer has stay in the topic", "topic", k.txn.topic)
			}
			k.holder, k.count, lacks = k.topic, 0, nil
		case table.Insert:
			k.count++
		case table.Delete:
			k.count--
		}
		if w.op != table.Begin && w.op != table.Commit {
			k.records = append(k.records, w.record)
		}
		if w.op == table.Commit && (!k.holds() || w.rows != k.count) && (k.holder != noHolder || time.Since(k.claimed) > passesFor) {
			k.holder, lacks = noHolder, k.lacks()
		}
	}
	if k.holder != "" && position != "" {
		position += fmt.Sprint(copyMark, k.holder, " ", k.count)
	}
	return cmp.Or(k.txn.Commit(ctx, k.records, position), lacks)
}

// Close implements io.Closer.
func (k *copyKeeper) Close() error { return k.txn.Close() }
