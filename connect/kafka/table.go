package kafka

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"unsafe"

	"github.com/askback/askback/connect"
	"github.com/askback/askback/format"
	"github.com/askback/askback/format/debezium"
	"github.com/askback/askback/internal/connector/source"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
)

// A Row is the last record of a key.
type Row[K, V any] struct {
	Key   K
	Value V
}

// KeyOf returns the key of a row, for joins and groups.
func KeyOf[K, V any](r Row[K, V]) K { return r.Key }

// A TableOption is a setting of Table, KeyedTable or Debezium.
type TableOption uint8

const (
	// Bounded ends the table when it is loaded.
	Bounded TableOption = iota + 1
	// AcceptLoss continues with a warning where the table could differ from what was written, and would otherwise
	// fail: records are gone, the topic lacks the values of a new field, partitions were added behind unread
	// records, or Debezium has taken another snapshot or writes the key in another type.
	AcceptLoss
	// DropUndecodable drops and counts the records that cannot be decoded. Their keys keep the rows that they had.
	// Without it, results stay as they are until each such key has a later record.
	DropUndecodable
)

// Table returns the table of a compacted topic: the last record of each key, unless that is a
// tombstone. No step sees it before it is loaded. The manual is docs/connect/kafka.md.
//
//	customers := kafka.Table(t, "customers", config, format.JSON[Customer](), "customers")
//	priced := table.Enrich(orders, customers, Order.Customer, kafka.KeyOf).Left("priced")
//
// Its source is the step name+"-topic". It has one task, and needs the strategy backtrack.
func Table[V any](t *stream.Topology, name string, config Config, f format.Format[V], topic string, options ...TableOption) table.Table[Row[string, V]] {
	l := keyedLoader(name, config, format.Text(), f, topic, options)
	l.textKeys = true
	return tableOf[Row[string, V]](t, name, l)
}

// KeyedTable is Table with keys in a format. As for compaction, two keys are the same if their bytes are.
func KeyedTable[K, V any](t *stream.Topology, name string, config Config, keys format.Format[K], values format.Format[V], topic string, options ...TableOption) table.Table[Row[K, V]] {
	return tableOf[Row[K, V]](t, name, keyedLoader(name, config, keys, values, topic, options))
}

func keyedLoader[K, V any](
	name string, config Config, keys format.Format[K], values format.Format[V], topic string, options []TableOption,
) *loader {
	with := func(untyped source.Decoder, _ partitionID) (decodeFunc, error) {
		if keys == nil {
			return nil, errors.New("kafka: the table has no format of keys: give one, such as format.Text")
		}
		k, err := keys.NewDecoder()
		if err != nil {
			return nil, fmt.Errorf("kafka: the table's keys: %w", err)
		}
		decodeKey, decode := withSchemaID(k, keySchemaID), withSchemaID(untyped.Of.(format.Decoder[V]), valueSchemaID)
		var copies slab
		return func(ctx context.Context, r *rawRecord, p unsafe.Pointer) error {
			e := (*event[Row[K, V]])(p)
			*e = event[Row[K, V]]{}
			if r.key == nil {
				return errors.New("it has no key, and a table has one row for each key")
			}
			if e.Edit.set(copies.clone(r.key), r.value == nil); r.value == nil {
				return nil
			}
			if err := decodeKey(ctx, r, r.key, &e.Row.Key); err != nil {
				return fmt.Errorf("its key %.100q: %w", r.key, err)
			}
			return decode(ctx, r, r.value, &e.Row.Value)
		}, nil
	}
	s := &settings{config: config, format: source.FormatOf(values), with: with}
	return newLoader(s, name, topic, reflect.TypeFor[Row[K, V]](), options)
}

// Debezium returns the table whose change events Debezium writes to a topic. The format is
// debezium.JSON or avro.Debezium. The rest is as for Table.
//
//	orders := kafka.Debezium(t, "orders", config, debezium.JSON[Order](), "shop.public.orders")
//
// The topics do not keep transactions together. So results converge to those of the database, and
// may pass through states that it never had.
func Debezium[T any](t *stream.Topology, name string, config Config, f format.Format[debezium.Change[T]], topic string, options ...TableOption) table.Table[T] {
	with := func(untyped source.Decoder, _ partitionID) (decodeFunc, error) {
		keys, ok := untyped.Of.(changeKeys)
		if !ok {
			return nil, errors.New("kafka: the format cannot read the keys of change events: give debezium.JSON or avro.Debezium")
		}
		decode, c := withSchemaID(untyped.Of.(format.Decoder[debezium.Change[T]]), valueSchemaID), new(debezium.Change[T])
		return func(ctx context.Context, r *rawRecord, p unsafe.Pointer) error {
			var err error
			*c = debezium.Change[T]{Op: debezium.Delete}
			if r.value != nil {
				err = decode(ctx, r, r.value, c)
			}
			if err != nil && badFields(err) == nil {
				return err
			}
			e := (*event[T])(p)
			*e = event[T]{Row: c.Row}
			return e.Edit.change(ctx, keys, r, c.Op, c.Unchanged, err)
		}, nil
	}
	s := &settings{config: config, format: source.FormatOf(f), with: with}
	l := newLoader(s, name, topic, reflect.TypeFor[T](), options)
	l.changes = true
	return tableOf[T](t, name, l)
}

// An event is what the source of a table emits. Code that does not know R sees its first field.
type event[R any] struct {
	Edit edit
	Row  R
}

type edit struct {
	Op   uint8
	Key  string
	Keep []string // the fields that a put leaves as they are; see also fail
}

const (
	opPut = iota
	opDelete
	opClear
	opEnd     // of a transaction
	opFail    // the key has no valid row
	opPutFail // a put of the fields that are valid, and then opFail
)

// set keeps the key.
func (e *edit) set(key []byte, deletes bool) {
	if e.Key = unsafe.String(unsafe.SliceData(key), len(key)); deletes {
		e.Op = opDelete
	}
}

// changeKeys is a decoder of change events. The bytes of their keys hold a schema or its id, which
// may change while the row stays.
type changeKeys interface {
	// Identity returns the values of a key's columns. The id is that of a header, or nil.
	Identity(ctx context.Context, id, key []byte) ([]byte, error)
}

// change sets the edit of a change event. Bad is nil, or the error of some of its fields.
func (e *edit) change(ctx context.Context, keys changeKeys, r *rawRecord, op debezium.Op, unchanged []string,
	bad error) error {
	switch {
	case op == debezium.Truncate:
		e.Op = opClear
		return nil
	case r.key == nil:
		return errors.New("it has no key: give the table a primary key, or set the connector's message.key.columns")
	case op != debezium.Update && len(unchanged) > 0:
		err := fmt.Errorf("it adds a row, as for a changed primary key, without the large values of the fields %v: %s",
			unchanged, sendLarge)
		bad = fieldsError{err, slices.Concat(unchanged, badFields(bad))}
		unchanged = nil
	}
	key, err := keys.Identity(ctx, r.header(keySchemaID), r.key)
	if err != nil {
		return fmt.Errorf("its key %.100q: %w", r.key, err)
	}
	e.set(key, op == debezium.Delete)
	e.Keep = unchanged
	return bad
}

const sendLarge = "leave them out of the row, or give the table REPLICA IDENTITY FULL and have Debezium take a snapshot into a new topic"

type tableSource[E any] struct {
	*connect.Source[E]
	bounded  bool
	topic    string
	isRecord func(E) bool
	textKeys bool
}

// EncodesKeys implements operator.KeyEncoder.
func (s tableSource[E]) EncodesKeys() bool { return !s.textKeys }

// Endless reports whether the source never ends; see stream.Source.
func (s tableSource[E]) Endless() bool { return !s.bounded }

// tableOf returns the table of the events of a loader, which must be of type event[R].
func tableOf[R any](t *stream.Topology, name string, l *loader) table.Table[R] {
	isRecord := func(e event[R]) bool { return e.Edit.Op != opEnd }
	typed := (*connect.Source[event[R]])(unsafe.Pointer(l.source()))
	from := tableSource[event[R]]{typed, l.ends, l.topic, isRecord, l.textKeys}
	// No replay could repeat the reads: compaction changes the topic, and ends follow the clock.
	events := stream.From(t, l.step, from).Parallel(1).LogAhead(true)
	if l.drops {
		events.Drop()
	}
	log := table.Transactions(events, name+"-log", func(e event[R]) bool { return e.Edit.Op == opEnd }).Complete("start with --drop-state " + l.step)
	return table.From(log, name, func(e event[R], to *table.Editor[string, R]) error {
		switch e.Edit.Op {
		case opPut:
			to.Patch(e.Edit.Key, e.Row, e.Edit.Keep)
		case opDelete:
			to.Delete(e.Edit.Key)
		case opClear:
			to.Clear()
		case opFail, opPutFail:
			why, fields, keep := e.Edit.failure()
			if e.Edit.Op == opPutFail {
				to.Patch(e.Edit.Key, e.Row, keep)
			}
			for _, field := range fields {
				to.Fail(e.Edit.Key, field, errors.New(why))
			}
		}
		return nil
	})
}
