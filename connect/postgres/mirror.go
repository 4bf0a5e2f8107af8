package postgres

import (
	"cmp"
	"context"
	"math"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/sink"
	"github.com/askback/askback/internal/operator/relation"
	"github.com/askback/askback/stream"
	tables "github.com/askback/askback/table"
)

// Mirror returns a sink that keeps Config.Table equal to a table of package table. Each transaction
// that changes the target ends with a whole round, however large that is.
//
//	table.To(sums, "out", postgres.Mirror[stream.Entry[string, int64]](postgres.Config{
//		Open: open, Table: "totals", Key: []string{"region"},
//		Columns: []postgres.Column{{Name: "region", Field: "Key"}, {Name: "cents", Field: "Value"}},
//	}))
//
// T is a struct, as for Sink. Without Config.Key rows may repeat. A column that takes a field of the
// missing side of a table.Pair gets NULL, unless it is NOT NULL. At first the target must be empty,
// unless Config.TakeOver is set. Hold, Delete and WriteAgain must not be set.
//
// If the target may differ from the job's rows, the mirror compares them and writes the difference.
// While the target refuses a row, it stays at its last good round.
func Mirror[T any](c Config) tables.Mirror[T] { return typedMirror[T]{c, new(board)} }

type typedMirror[T any] struct {
	config Config
	board  *board
}

var _ relation.Asker = typedMirror[struct{}]{}

// NewKey implements table.Mirror.
func (m typedMirror[T]) NewKey() func([]byte, T) ([]byte, error) {
	place := new(T)
	row := newMirrorRow(m.config, place)
	return func(dst []byte, v T) ([]byte, error) {
		*place = v
		return row.appendKey(dst)
	}
}

// Keyless implements relation.Asker.
func (m typedMirror[T]) Keyless() bool {
	m.board.heard.Store(true)
	return len(m.config.Key) == 0
}

// Watch implements relation.Asker.
func (m typedMirror[T]) Watch(job, step string) relation.Watch {
	return newWatch(m.config, m.board, sinkName{job, step})
}

// New implements stream.Sink.
func (m typedMirror[T]) New() stream.Writer[tables.Write[T]] {
	place := new(T)
	w := newMirrorWriter([]*mirrorRow{newMirrorRow(m.config, place)}, m.board)
	return &mirrorWriter[T]{w, w, place}
}

type (
	mirrorMethods interface {
		sink.Methods
		stream.Identifier
		bolt.Finisher
	}
	mirrorWriter[T any] struct {
		mirrorMethods
		core  *sink.Writer
		place *T
	}
)

// Write implements stream.Writer.
func (w *mirrorWriter[T]) Write(ctx context.Context, v tables.Write[T]) error {
	*w.place = v.Row
	return putWrite(ctx, w.core, write{op: v.Op, serial: v.Serial, rows: v.Rows}, v.Key)
}

// A write is a table.Write without its type.
type write struct {
	op           tables.Op
	serial, rows int64
	target       int  // its index
	foreign      bool // an earlier program has packed its row; see mirror_together.go
	key          string
	values       string // an element of an array's literal for each column, each followed by a NUL
	flaw         string // if a value cannot be encoded, two more elements: its column, and the key with the cause
}

func (w write) changes() bool { return w.op != tables.Begin && w.op != tables.Commit }

// newMirrorWriter returns the runtime of one task. Its commits set their own time limits.
func newMirrorWriter(rows []*mirrorRow, b *board) (w *sink.Writer) {
	o := sink.Options{Interval: time.Millisecond, Timeout: math.MaxInt64, MaxRecords: rows[0].most, TakeOver: true}
	var unfit error
	for _, r := range rows {
		unfit, o.TakeOver = cmp.Or(unfit, r.unfit), o.TakeOver && r.TakeOver
	}
	w = sink.NewWriter(func(task bolt.Task) (sink.Conn, error) { return newMirror(rows, w, b, task), unfit }, o)
	return w
}

// putWrite hands the value in the place of a task's mirrorRow to its runtime.
func putWrite(ctx context.Context, to *sink.Writer, w write, key []byte) error {
	conn, err := to.Ready(ctx)
	if err != nil || !to.Wanted() {
		return err
	}
	m := conn.(*mirror)
	t := m.targets[w.target]
	if w.changes() && !w.foreign && t.types != nil { // a debugger's replay has claimed nothing, and commits nothing
		t.row.encode(&w, key, t)
	}
	m.added = append(m.added, w)
	return to.Added()
}
