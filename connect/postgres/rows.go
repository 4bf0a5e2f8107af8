package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/askback/askback/msgid"
	"github.com/askback/askback/tuple"
)

// rows are what a task has gathered for one transaction.
type rows struct {
	of     *Config
	types  []columnType
	ids    []msgid.ID
	values []any        // row after row, a value for each column
	gone   map[int]bool // the places of the rows that delete their key
	row    []any        // that was read last
	last   []any        // that the server took last; see othersPass

	deletes bool // the row that was read last does

	// grouped is set when the task says when to write, and finds a refused row itself; see package gather.
	grouped bool
}

// fields are which field of a tuple goes to each column; nil: it is not known yet.
type fields struct {
	place *tuple.Tuple  // the one that is being written
	of    *tuple.Fields // inputs may have them in different orders
	at    []int
}

// read makes the row of r the values of the tuple in place.
func (f *fields) read(r *rows) error {
	t := *f.place
	if f.of == nil || f.of != t.Fields() {
		f.of, f.at = nil, f.at[:0]
		for _, col := range r.of.Columns {
			name := cmp.Or(col.Field, col.Name)
			i := t.Fields().Index(name)
			if i < 0 {
				return fmt.Errorf("postgres: table %s: column %q takes field %q, and there is none in (%v)", r.of.Table, col.Name, name, t.Fields())
			}
			f.at = append(f.at, i)
		}
		f.of = t.Fields()
	}
	r.row, r.deletes = r.row[:0], r.of.Delete.holds != nil && r.of.Delete.holds(f.place)
	for k, i := range f.at {
		if r.ignores(k) {
			r.row = append(r.row, nil)
			continue
		}
		v, err := r.types[k].parameter(t.Any(i))
		if err != nil {
			return fmt.Errorf("postgres: table %s: column %q: %w", r.of.Table, r.of.Columns[k].Name, err)
		}
		r.row = append(r.row, v)
	}
	return t.Err()
}

// Gather implements gather.Sink.
func (r *rows) Gather() int {
	r.grouped = true
	return r.of.Batch
}

// add gathers the row that was read. It reports whether it is time to write.
func (r *rows) add(id msgid.ID) (full bool) {
	if r.deletes {
		if r.gone == nil {
			r.gone = map[int]bool{}
		}
		r.gone[len(r.ids)] = true
	}
	r.ids = append(r.ids, id)
	r.values = append(r.values, r.row...)
	return !r.grouped && len(r.ids) >= r.of.Batch
}

func (r *rows) at(i int) []any { return r.values[i*len(r.of.Columns):][:len(r.of.Columns)] }

func (r *rows) clear() {
	clear(r.values)
	clear(r.gone)
	r.ids, r.values = r.ids[:0], r.values[:0]
}

// A span is the rows from one place to before another.
type span struct{ from, to int }

func (r *rows) all() span { return span{0, len(r.ids)} }

// maxStatement is the number of bytes of values after which a statement ends. The protocol's limit is 1 GiB.
const maxStatement = 16 << 20

// statements calls f for parts of a span that each fit into one statement. With distinct no part has a key twice, as far
// as its bytes tell. All rows of a part delete, or none does.
func (r *rows) statements(s span, distinct bool, f func(span) error) error {
	keys, size := map[string]bool{}, 0
	for i := s.from; i < s.to; i++ {
		key := ""
		if distinct {
			key = r.keyOf(i)
		}
		if keys[key] || size > maxStatement || i-s.from == r.of.Batch || r.gone[i] != r.gone[s.from] {
			if err := f(span{s.from, i}); err != nil {
				return err
			}
			clear(keys)
			s.from, size = i, 0
		}
		if key != "" {
			keys[key] = true
		}
		for _, v := range r.at(i) {
			text, _ := v.(string)
			size += len(text)
		}
	}
	return f(s)
}

// keyOf returns the key of a row so that different values differ; "" if it has none, or one with a NULL, which equals no other.
func (r *rows) keyOf(i int) string {
	var key []byte
	for _, name := range r.of.Key {
		switch v := r.at(i)[r.of.column(name)].(type) {
		case nil:
			return ""
		case int64:
			key = strconv.AppendInt(append(key, 'i'), v, 10)
		case string:
			key = append(append(strconv.AppendInt(append(key, 's'), int64(len(v)), 10), ':'), v...)
		}
	}
	return string(key)
}

// latest returns the rows without those that a later one with the same key would update.
func (r *rows) latest() *rows {
	if len(r.of.Key) == 0 || len(r.of.Key) == len(r.of.Columns) {
		return r
	}
	keys, last := make([]string, len(r.ids)), make(map[string]int)
	for i := range keys {
		keys[i] = r.keyOf(i)
		last[keys[i]] = i
	}
	kept := &rows{of: r.of, types: r.types}
	for i, key := range keys {
		if key == "" || last[key] == i || r.gone[i] {
			kept.row, kept.deletes = r.at(i), r.gone[i]
			kept.add(r.ids[i])
		}
	}
	return kept
}

// insert writes rows to the target, with the effect that they would have one after another. Deferred constraints are checked
// too, so that Commit has nothing left to refuse.
func (r *rows) insert(tx transaction, s span) error {
	width := len(r.of.Columns)
	err := r.statements(s, len(r.of.Key) > 0 && len(r.of.Key) < width, func(s span) error {
		if r.gone[s.from] {
			return r.delete(tx, s)
		}
		return tx.exec(r.of.insert(s.to-s.from), r.values[s.from*width:s.to*width]...)
	})
	if err == nil {
		err = tx.exec(checkNow)
	}
	return suspect(err)
}

const checkNow = "SET CONSTRAINTS ALL IMMEDIATE"

// write moves the position in a transaction with the work of together. If that is refused, it does the work part by part,
// to find the row to blame. There may be none: the server may take keys for equal that differ as bytes. The error is a
// *RejectedError for a row, and a refusal for a group.
func (r *rows) write(ctx context.Context, d *database, from, to string, together func(transaction) error, part func(transaction, span) error) error {
	return d.retry(ctx, func(ctx context.Context) error {
		err, at := d.advance(ctx, from, to, together), 0
		if isRefusal(err) && len(r.ids) > 1 {
			if r.grouped {
				return err
			}
			err = d.advance(ctx, from, to, func(tx transaction) (err error) {
				at, err = search(tx, r.all(), part)
				return err
			})
		}
		if isRefusal(err) {
			return r.reject(ctx, d, at, err)
		}
		if err == nil {
			r.last = append(r.last[:0], r.at(len(r.ids)-1)...)
		}
		return err
	})
}

// search writes a span in halves, and in halves of those that are refused. It returns the place of a row that is refused alone.
func search(tx transaction, s span, write func(transaction, span) error) (at int, err error) {
	err = tx.attempt(true, func() error { return write(tx, s) })
	if !isRefusal(err) || s.to-s.from == 1 {
		return s.from, err
	}
	middle := (s.from + s.to) / 2
	if at, err = search(tx, span{s.from, middle}, write); err != nil {
		return at, err
	}
	return search(tx, span{middle, s.to}, write)
}

// reject returns the error of a row that is refused alone.
func (r *rows) reject(ctx context.Context, d *database, i int, refused error) error {
	if i > 0 {
		r.last = append(r.last[:0], r.at(i-1)...)
	}
	if r.gone[i] && sqlState(refused) == "23503" { // another table refers to the row
		return r.rejected(i, errors.Unwrap(refused))
	}
	if err := r.blame(ctx, d, refused); err != nil {
		return err
	}
	return r.rejected(i, errors.Unwrap(refused))
}

func (r *rows) rejected(i int, err error) *RejectedError {
	return &RejectedError{Table: r.of.Table, ID: r.ids[i], Row: summary(r.at(i)), Err: err}
}

// rehearse asks the target whether it would take the rows, and changes nothing. The position is where it is.
func (r *rows) rehearse(ctx context.Context, d *database, position string) error {
	return d.retry(ctx, func(ctx context.Context) error {
		return d.advance(ctx, position, position, func(tx transaction) error {
			return tx.attempt(false, func() error { return r.insert(tx, r.all()) })
		})
	})
}

// insert returns a statement that writes n rows: to the columns in shared the same values in each, which are
// its first parameters, and to those in each their own.
func insert(table string, shared, each []string, n int) string {
	rows, row := make([]string, n), make([]string, len(shared)+len(each))
	for i := range rows {
		for k := range row {
			if i == 0 || k >= len(shared) {
				row[k] = "$" + strconv.Itoa(1+k+i*len(each))
			}
		}
		rows[i] = "(" + strings.Join(row, ", ") + ")"
	}
	return fmt.Sprintf("INSERT INTO %s (%s) VALUES %s", table, quote(slices.Concat(shared, each)...), strings.Join(rows, ", "))
}

// maxSummary bounds a row in an error, and maxValue one value of it, in bytes.
const (
	maxSummary = 512
	maxValue   = 80
)

// summary renders a row for an error, shortened.
func summary(row []any) string {
	b := []byte{'('}
	for i, v := range row {
		if i > 0 {
			b = append(b, ", "...)
		}
		if len(b) > maxSummary {
			b = append(b, "…"...)
			break
		}
		switch v := v.(type) {
		case nil:
			b = append(b, "NULL"...)
		case string:
			b = fmt.Appendf(b, "%.*q", maxValue, v)
		default:
			b = fmt.Append(b, v)
		}
	}
	return string(append(b, ')'))
}
