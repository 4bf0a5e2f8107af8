package natskv

import (
	"errors"
	"fmt"
	"slices"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/format"
	"github.com/askback/askback/internal/transport/natscheck"
	"github.com/askback/askback/stream"
	"github.com/askback/askback/table"
)

// A Row is a key with its value.
type Row[V any] struct {
	Key   string
	Value V
}

// KeyOf returns the key of a row, for joins and groups.
func KeyOf[V any](r Row[V]) string { return r.Key }

// Table returns the table of a bucket: each key that has a value. If filters are given, it has only the keys that
// one of them selects; "*" stands for a token and a final ">" for the rest. No step sees the table before it is loaded.
//
//	prices := natskv.Table(t, "prices", bucket, format.JSON[Price](), "eu.>")
//
// The table follows the bucket's state, not its history: it asks for changes every 50 ms, and may skip a revision that
// is soon overwritten. A key that is deleted, purged or expires loses its row, also without a marker or while the job
// is stopped. If the bucket is recreated, the table becomes the new one. While the bucket is missing the table keeps
// its rows, and the job reports an outage.
//
// A value that f cannot decode is a bad row: results stay as they are until its key is written again or deleted.
//
// The source is the step name+"-bucket". It has one task, needs the strategy backtrack, and loads the bucket again
// at each start and after each outage. Later steps see only what has changed.
func Table[V any](
	t *stream.Topology, name string, b Bucket, f format.Format[V], filters ...string,
) table.Table[Row[V]] {
	in := &tableInput[V]{bucket: b, format: f, filters: slices.Clone(filters)}
	step := name + "-bucket"
	// No replay could repeat the reads, since the bucket forgets.
	events := stream.From(t, step, tableSource[V]{connect.NewSource(in.open), b.Name}).Parallel(1).LogAhead(true)
	log := table.Transactions(events, name+"-log", func(e event[V]) bool { return e.Op == endEvent })
	return table.From(log.Complete("start the job again"), name, event[V].apply)
}

// An event is what the source of a table emits. Logs store it.
type event[V any] struct {
	Op    uint8
	Key   string
	Value V
	Why   string // of a failEvent
}

const (
	putEvent = iota
	deleteEvent
	clearEvent
	endEvent  // of a transaction
	failEvent // the key has no valid row
)

func (e event[V]) apply(to *table.Editor[string, Row[V]]) error {
	switch e.Op {
	case putEvent:
		to.Put(e.Key, Row[V]{e.Key, e.Value})
	case deleteEvent:
		to.Delete(e.Key)
	case clearEvent:
		to.Clear()
	case failEvent:
		to.Fail(e.Key, "", errors.New(e.Why))
	}
	return nil
}

type tableSource[V any] struct {
	*connect.Source[event[V]]
	bucket string
}

// Endless reports that the source never ends; see stream.Source.
func (tableSource[V]) Endless() bool { return true }

// DisplayName names what the source reads, for the web UI.
func (s tableSource[V]) DisplayName() string { return "bucket " + s.bucket }

// open returns the input of one incarnation.
func (in *tableInput[V]) open(bolt.Task) (connect.Input[event[V], connect.Offset], error) {
	if err := in.bucket.check(); err != nil {
		return nil, err
	}
	for _, filter := range in.filters {
		if !natscheck.ValidFilter(filter) {
			return nil, fmt.Errorf("natskv: filter %.80q: want tokens between dots, * for one, > for the rest", filter)
		}
	}
	if in.format == nil {
		return nil, errNoFormat
	}
	_, err := in.format.NewDecoder()
	return &tableInput[V]{bucket: in.bucket, format: in.format, filters: in.filters}, err
}

var errNoFormat = errors.New("natskv: the format is nil: give one such as format.JSON")
