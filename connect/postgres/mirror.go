package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/internal/connector/sink"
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
// T is a struct, as for Sink. Config.Key is required. Nobody else may insert or delete rows of the
// target, and at first it must be empty, unless Config.TakeOver is set. Hold, Delete and WriteAgain
// must not be set.
func Mirror[T any](c Config) tables.Mirror[T] { return typedMirror[T]{c} }

type typedMirror[T any] struct{ config Config }

// NewKey implements table.Mirror.
func (m typedMirror[T]) NewKey() func([]byte, T) ([]byte, error) {
	place := new(T)
	row := newMirrorRow(m.config, place)
	return func(dst []byte, v T) ([]byte, error) {
		*place = v
		return row.appendKey(dst)
	}
}

// New implements stream.Sink.
func (m typedMirror[T]) New() stream.Writer[tables.Write[T]] {
	place := new(T)
	w := newMirrorRow(m.config, place).writer()
	return &mirrorWriter[T]{w, w, place}
}

type (
	mirrorMethods interface {
		sink.Methods
		stream.Identifier
		bolt.Finisher
		gather.Background
		gather.Eager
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
	key          string
	values       string // an element of an array's literal for each column, each followed by a NUL
}

func (w write) changes() bool { return w.op != tables.Begin && w.op != tables.Commit }

// A mirrorRow reads the value in one place. Its columns are sorted by name.
type mirrorRow struct {
	Config
	values
	unfit error
	most  int // Config.Batch as it was given
	key   []reflect.Value
	plain []bool // for each field of the key: it has no form of its own
	text  []byte
}

func newMirrorRow(c Config, place any) *mirrorRow {
	c.Held = cmp.Or(c.Held, c.Table+"_round")
	r := &mirrorRow{Config: c, most: c.Batch, values: values{place: reflect.ValueOf(place).Elem()}}
	switch r.unfit = cmp.Or(r.derive(&r.Config), r.normalize()); {
	case r.unfit != nil:
	case len(c.Key) == 0:
		r.unfit = fmt.Errorf("postgres: table %s: a mirror needs Config.Key: name the columns of the primary key", c.Table)
	case c.Hold || c.WriteAgain || c.Delete.holds != nil:
		r.unfit = fmt.Errorf("postgres: table %s: Config.Hold, Delete and WriteAgain are not for a mirror: remove them", c.Table)
	case len(c.Table)-strings.LastIndex(c.Table, ".") > maxName && c.Held == c.Table+"_round":
		r.unfit = fmt.Errorf("postgres: table %s: PostgreSQL would cut the name %s back to it: set Config.Held", c.Table, c.Held)
	default:
		slices.SortFunc(r.Columns, func(a, b Column) int { return strings.Compare(a.Name, b.Name) })
		r.columns = nil
		r.unfit = r.derive(&r.Config)
		for _, name := range c.Key {
			field := r.columns[r.column(name)]
			r.key, r.plain = append(r.key, field), append(r.plain, !hasForm(field))
		}
	}
	return r
}

// appendKey appends bytes that differ for different keys. If the table takes two for one, the
// second insert fails.
func (r *mirrorRow) appendKey(dst []byte) ([]byte, error) {
	for k, field := range r.key {
		switch {
		case r.plain[k] && field.CanInt():
			dst = append(strconv.AppendInt(dst, field.Int(), 10), 0)
		case r.plain[k] && field.Kind() == reflect.String:
			dst = appendElement(dst, field.String())
		default:
			v, err := columnType{textual: true, location: time.UTC}.value(field)
			if err == nil && v == nil {
				err = errors.New("it is NULL, which finds no row: filter such rows out, or map NULL to a value")
			}
			if err != nil {
				return dst, fmt.Errorf("postgres: table %s: key %q: %w", r.Table, r.Key[k], err)
			}
			dst = appendElement(dst, fmt.Sprint(v))
		}
		if dst = dst[:len(dst)-1]; k < len(r.key)-1 { // without NUL, "askback state" shows it as text
			dst = append(dst, ',')
		}
	}
	return dst, r.unfit
}

func appendElement(dst []byte, text string) []byte {
	return append(append(append(dst, '"'), arrayEscapes.Replace(text)...), '"', 0)
}

// writer returns the runtime of one task. Its commits set their own time limits.
func (r *mirrorRow) writer() (w *sink.Writer) {
	w = sink.NewWriter(func(task bolt.Task) (sink.Conn, error) { return newMirror(r, w, task), r.unfit },
		sink.Options{Interval: time.Millisecond, Timeout: math.MaxInt64, MaxRecords: r.most, TakeOver: r.TakeOver})
	w.Advise(func(step string) sink.Remedies {
		remedy := rebuild(step) + " --restore"
		return sink.Remedies{Lost: remedy, Diverged: remedy}
	})
	w.Again = func() (string, string) {
		return " " + dropRows(w.Step()), "without its state the mirror writes all rows anew"
	}
	return w
}

// rebuild is the remedy that makes the next Write a Begin. A failed job keeps its Writes in flight.
func rebuild(step string) string {
	return "To have all rows written anew, start with " + dropRows(step)
}

func dropRows(step string) string {
	return fmt.Sprintf("--drop-state %s-rows --drop-state %[1]s.in-flight", step)
}

// putWrite hands the value in the place of a task's mirrorRow to its runtime.
func putWrite(ctx context.Context, to *sink.Writer, w write, key []byte) error {
	conn, err := to.Ready(ctx)
	if err != nil || !to.Wanted() {
		return err
	}
	m := conn.(*mirror)
	if w.changes() && m.types != nil { // a debugger's replay has claimed nothing, and commits nothing
		if err := m.row.encode(&w, key, m.types); err != nil {
			return bolt.Permanent(fmt.Errorf("postgres: table %s: %w: correct the program. %s", m.of.Table, err, rebuild(to.Step())))
		}
	}
	m.added = append(m.added, w)
	return to.Added()
}

func (r *mirrorRow) encode(w *write, key []byte, types []columnType) error {
	r.text = append(r.text[:0], key...)
	for i, field := range r.columns {
		var v any
		var err error
		if w.op != tables.Delete || slices.Contains(r.Key, r.Columns[i].Name) {
			v, err = types[i].field(field)
		}
		switch v := v.(type) {
		case int64:
			r.text = append(strconv.AppendInt(r.text, v, 10), 0)
		case string:
			if r.text = appendElement(r.text, v); strings.Contains(v, "\x00") {
				err = fmt.Errorf("the text %.80q has a NUL, which only bytea can hold", v)
			}
		default:
			r.text = append(r.text, "NULL\x00"...)
		}
		if err != nil {
			return fmt.Errorf("column %q: %w", r.Columns[i].Name, err)
		}
	}
	both := string(r.text)
	w.key, w.values = both[:len(key)], both[len(key):]
	return nil
}
