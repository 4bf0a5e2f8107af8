package kafka

import (
	"context"
	"encoding/json"
	"fmt"
	"hash/fnv"
	"io"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/connect"
	"github.com/askback/askback/internal/base/guest"
	"github.com/askback/askback/internal/connector/source"
	"github.com/askback/askback/internal/row"
	"github.com/askback/askback/internal/stored/rules"
)

// A loader is the source of a table. To package connect the whole topic is one partition, since a
// clear and the end of a transaction concern all of Kafka's.
type loader struct {
	set         *settings
	name        string // of the table
	step, topic string
	layout      uint32 // of the rows
	fields      int    // how many they have, at any depth
	ends, drops bool
	changes     bool // the records are Debezium's
	textKeys    bool // the key of a row is the bytes of its record's key
}

// wholeTopic names that partition.
const wholeTopic = "topic"

func newLoader(s *settings, name, topic string, rows reflect.Type, options []TableOption) *loader {
	step := name + "-topic"
	s.topics, s.compacted, s.acceptLoss = []string{topic}, true, slices.Contains(options, AcceptLoss)
	s.orElse = "; to load the table from what the topic has now, start with --drop-state " + step
	sum := fnv.New32a()
	fields := describeType(sum, rows, nil)
	l := &loader{set: s, name: name, step: step, topic: topic, layout: sum.Sum32(), fields: fields}
	l.ends, l.drops = slices.Contains(options, Bounded), slices.Contains(options, DropUndecodable)
	return l
}

// describeType writes what decides how records become values of a type, so not its name. It returns the number of
// its fields.
func describeType(w io.Writer, t reflect.Type, above []reflect.Type) (fields int) {
	if fmt.Fprint(w, t.Kind(), "("); slices.Contains(above, t) {
		return 0
	}
	switch t.Kind() {
	case reflect.Struct:
		for f := range t.Fields() {
			if f.IsExported() || f.Anonymous {
				fmt.Fprintf(w, "%s %q ", f.Name, f.Tag)
				fields += 1 + describeType(w, f.Type, append(above, t))
			}
		}
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		fields = describeType(w, t.Elem(), append(above, t))
	}
	fmt.Fprint(w, ")")
	if row.KindOf(t) == row.Null { // it stands for one value
		return 0
	}
	return fields
}

func (l *loader) source() *connect.Source[source.InPlace] {
	return connect.NewSource(func(task bolt.Task) (connect.Input[source.InPlace, tablePosition], error) {
		if err := l.set.check(); err != nil {
			return nil, err
		}
		if _, err := l.set.decoder(partitionID{}); err != nil {
			return nil, err
		}
		c, err := newConsumer(*l.set, 1)
		if err != nil {
			return nil, err
		}
		c.news, c.lister.ends = make(chan struct{}, 1), map[partitionID]int64{}
		c.lenient = !rules.Rules(task.Rules).RefusesRisks()
		return &tableInput{loader: l, c: c}, nil
	})
}

// A tablePosition is a place in the events of a table. Snapshots hold it as JSON.
type tablePosition struct {
	Count int64 // of the offsets that were passed, and the events that are no record
	Load  *load // nil before the first clear
	// Moves are the places of partitions since Load was made. Each record has a position, so they
	// share one list, of which each has a prefix.
	Moves []move `json:"-"`
}

// A load is one reading of a topic from its beginning. One that a position has never changes.
type load struct {
	Topic  string  `json:"topic"`
	Layout uint32  `json:"layout"`
	Fields int     `json:"fields,omitempty"` // see loader; 0 if their number is unknown
	Loaded bool    `json:"loaded"`           // a transaction has ended
	Places []place `json:"partitions"`

	Bad     bool  `json:"bad,omitempty"`     // the last record of some key gives no row
	Patched bool  `json:"patched,omitempty"` // a record has left large values as they were
	Grown   bool  `json:"grown,omitempty"`   // partitions were added, so keys may have moved
	Shape   shape `json:"shape,omitzero"`
}

// A place is how far a load has come in a partition.
type place struct {
	position
	Goal  int64 `json:"goal"`            // the table is loaded at this offset
	Fresh int64 `json:"fresh"`           // when it had last read all that there was, in Unix milliseconds
	Doubt int64 `json:"doubt,omitempty"` // a record before this offset may follow one of its key that was missed
	Seen  int64 `json:"seen,omitempty"`  // the table has had the records before this offset, which are read again
	// Origin tells what has given the last row: a snapshot, by its number, or fromLog. It is 0 before the first.
	Origin uint32 `json:"origin,omitempty"`
}

type move struct {
	partition int
	to        place
}

// At implements connect.Position.
func (p tablePosition) At() int64 { return p.Count }

// now returns a copy of the load with the moves.
func (p tablePosition) now() *load {
	if p.Load == nil {
		return nil
	}
	l := *p.Load
	l.Places = slices.Clone(l.Places)
	for _, m := range p.Moves {
		l.Places[m.partition] = m.to
	}
	return &l
}

func (p tablePosition) MarshalJSON() ([]byte, error) {
	return json.Marshal(map[string]any{"count": p.Count, "load": p.now()})
}

// A tableInput is the task's access to the topic.
type tableInput struct {
	*loader
	c *consumer
	// firstEnd is the offset behind the end of the first transaction since the start; 0 before that.
	firstEnd atomic.Int64
}

// startEnd is the capability StartEnd. The first transaction has all records that were there at the start.
func (in *tableInput) startEnd() (offset int64, known bool) {
	behind := in.firstEnd.Load()
	return behind - 1, behind > 0
}

// List implements connect.Input.
func (in *tableInput) List(ctx context.Context, known connect.Known[tablePosition]) (connect.Listing[tablePosition], error) {
	at := known.Positions[wholeTopic]
	end := at.Count
	if l := at.now(); l != nil && l.Topic == in.topic {
		if m, err := in.c.describe(ctx, time.Now().Add(-time.Second)); err == nil { // the reader shows an outage
			ids := in.partitions(0, len(l.Places))
			in.c.updateEnds(ctx, m, ids)
			for i, id := range ids {
				end += max(0, in.c.lister.ends[id]-l.Places[i].Offset)
			}
		}
	}
	return connect.Listing[tablePosition]{Partitions: []connect.Partition[tablePosition]{{Name: wholeTopic, End: end}}, Final: in.ends}, nil
}

func (l *loader) partitions(from, to int) (ids []partitionID) {
	for n := from; n < to; n++ {
		ids = append(ids, partitionID{l.topic, int32(n)})
	}
	return ids
}

// Open implements connect.Input.
func (in *tableInput) Open(
	ctx context.Context, _ string, at tablePosition,
) (connect.Reader[source.InPlace, tablePosition], error) {
	r := &tableReader{tableInput: in, run: guest.Of(ctx), count: at.Count, starting: true}
	if in.continues(at.Load) {
		return r, r.resume(at.now())
	}
	if at.Load != nil && at.Load.Topic == in.topic {
		r.earlier = at.now()
	}
	return r, nil
}

// continues reports whether a load goes on as it is. It does not if this program may make other rows of its records.
func (l *loader) continues(was *load) bool {
	return was != nil && was.Topic == l.topic && was.Layout == l.layout && !was.Bad
}

// Capabilities implements source.Capable.
func (in *tableInput) Capabilities() source.Capabilities {
	return source.Capabilities{
		Kind:     "kafka table",
		StartEnd: in.startEnd,
		Resumes:  func(_ string, at any) bool { return !in.ends || !in.continues(at.(*tablePosition).Load) },
		// The reader finds each loss itself, and mends it or fails.
		Gone: func(context.Context, source.Known) (map[string]source.Loss, error) { return nil, nil },
	}
}

// Close implements io.Closer.
func (in *tableInput) Close() error { return in.c.Close() }
