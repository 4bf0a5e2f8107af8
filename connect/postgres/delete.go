package postgres

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

// A Condition is a test of values, for Config.Delete. The zero one holds for none.
type Condition struct {
	of    reflect.Type
	holds func(pointer any) bool
}

// If returns the condition that f reports true. T is the type of the sink's values, or tuple.Tuple
// for Bolt. F must be deterministic.
//
//	Delete: postgres.If(func(t Total) bool { return t.N == 0 }),
func If[T any](f func(T) bool) Condition {
	if f == nil {
		return Condition{}
	}
	return Condition{reflect.TypeFor[T](), func(v any) bool { return f(*v.(*T)) }}
}

func (c Condition) takes(t reflect.Type) error {
	if c.holds != nil && c.of != t {
		return fmt.Errorf("the function of Config.Delete takes %v: have it take %v", c.of, t)
	}
	return nil
}

// ignores reports whether the row that is being read does without a column.
func (r *rows) ignores(column int) bool {
	return r.deletes && !slices.Contains(r.of.Key, r.of.Columns[column].Name)
}

func (d *database) mayDelete(ctx context.Context, c *Config) error {
	return needs(d.exec(ctx, "EXPLAIN DELETE FROM "+table(c.Table)+" WHERE ROW("+quote(c.Key...)+") IS NULL"), "SELECT and DELETE")
}

// cast returns the cast that makes a key what the column would store: rounded, but not cut.
func (c columnType) cast() string {
	if c.textual {
		return "::" + c.bare
	}
	return "::" + c.declared
}

// keys returns a list of the values of Key. Text returns the expression for the text of the k-th one.
func (r *rows) keys(text func(k int) string) string {
	list := make([]string, len(r.of.Key))
	for k, name := range r.of.Key {
		list[k] = text(k) + r.types[r.of.column(name)].cast()
	}
	return strings.Join(list, ", ")
}

// keysAt returns that list for a gathered row, whose values it appends to the parameters.
func (r *rows) keysAt(i int, values *[]any) string {
	return r.keys(func(k int) string {
		*values = append(*values, r.at(i)[r.of.column(r.of.Key[k])])
		return "$" + strconv.Itoa(len(*values))
	})
}

// delete deletes the keys of gathered rows from the target.
func (r *rows) delete(tx transaction, s span) error {
	var list []string
	var values []any
	for i := s.from; i < s.to; i++ {
		list = append(list, "("+r.keysAt(i, &values)+")")
	}
	return tx.exec(fmt.Sprintf("DELETE FROM %s WHERE (%s) IN (VALUES %s)", table(r.of.Table), quote(r.of.Key...), strings.Join(list, ", ")), values...)
}

// heldDeletes returns the name of the table of held deletes; "" if that would be too long. They
// cannot stand among the held rows, which have the target's constraints.
func (c *Config) heldDeletes() string {
	if name := c.Held + "_deletes"; len(name)-strings.LastIndex(name, ".")-1 <= maxName {
		return name
	}
	return ""
}

// findDeletes makes that table, or looks for one that an earlier program has left deletes in.
func (s *held) findDeletes(ctx context.Context) (err error) {
	name, there := table(s.heldDeletes()), s.Delete.holds != nil
	if there {
		err = s.db.create(ctx, name, fmt.Sprintf("%s text, %s text, %s bigint, %s bigint, askback_key text[], PRIMARY KEY (%s, %[4]s)",
			heldBy[0], heldBy[1], heldBy[2], heldNumber, strings.Join(heldBy, ", ")))
	} else if len(s.Key) > 0 && s.heldDeletes() != "" {
		err = s.db.row(ctx, s.db.conn, "SELECT to_regclass($1) IS NOT NULL", name).Scan(&there)
	}
	if there {
		s.deleted = name
	}
	return err
}

// holdDeletes is hold for rows that delete. The casts refuse a bad key while its tuple is known.
func (s *held) holdDeletes(tx transaction, part span) (int64, error) {
	var list []string
	values := s.owner(s.closed.Last + 1)
	for i := part.from; i < part.to; i++ {
		list = append(list, fmt.Sprintf("(%d, %s)", s.number(i), s.keysAt(i, &values)))
	}
	texts := make([]string, len(s.Key))
	for k := range texts {
		texts[k] = fmt.Sprintf("column%d::text", k+2)
	}
	return tx.count(fmt.Sprintf("INSERT INTO %s SELECT $1::text, $2::text, $3::bigint, column1, ARRAY[%s] FROM (VALUES %s) v ON CONFLICT DO NOTHING",
		s.deleted, strings.Join(texts, ", "), strings.Join(list, ", ")), values...)
}

// moveDeletes applies the held deletes before a row of a batch: to the target, and to the held rows
// that precede them. It returns how many held rows and deletes that has used up.
func (s *held) moveDeletes(tx transaction, batch, number int64) (spent int64, err error) {
	if s.deleted == "" {
		return 0, nil
	}
	place, key, who := heldBy[2]+", "+heldNumber, quote(s.Key...), s.owner(batch, number)
	deletes := fmt.Sprintf("%s d%s AND (%s) < ($3, $4)", s.deleted, s.mine("<="), place)
	keys := s.keys(func(k int) string { return fmt.Sprintf("d.askback_key[%d]", k+1) })
	n, err := tx.count(fmt.Sprintf("DELETE FROM %s h%s AND EXISTS (SELECT FROM %s AND (%s) = (%s) AND (%s) > (h.%s, h.%s))",
		s.table, s.mine("<="), deletes, key, keys, place, heldBy[2], heldNumber), who...)
	if err == nil {
		err = tx.exec(fmt.Sprintf("DELETE FROM %s WHERE (%s) IN (SELECT %s FROM %s)", table(s.Table), key, keys, deletes), who...)
	}
	if err == nil {
		spent, err = tx.count("DELETE FROM "+deletes, who...)
	}
	return n + spent, suspect(err)
}
