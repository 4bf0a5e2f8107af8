package operator

import "bytes"

// Find yields the entries that a step has of one encoded key. It is called between calls, and changes no result. An
// entry is valid during the call of yield.
func (x *Instance) Find(name string, key []byte, yield func(*Entry)) error {
	s, err := x.readable(name)
	if err != nil {
		return err
	}
	for _, t := range s.tables {
		if t.Scope == OfStep {
			continue
		}
		o := x.outlet(s, t, func(e *Entry) {
			if bytes.Equal(e.Key, key) {
				yield(e)
			}
		})
		if err := o.find(key); err != nil {
			return err
		}
	}
	return nil
}

// find yields the entries of a key, and those of others too if the table has no rows.
func (o *outlet) find(key []byte) error {
	switch {
	case o.Rows == nil:
		return o.all()
	case o.Find != nil:
		o.Find(key, func(r Row) {
			if r.Value != nil {
				o.row(r)
			}
		})
	default:
		for r := o.Rows.From(0); r.Value != nil; r = o.Rows.From(r.Number + 1) {
			if own, v := o.Split(r, o.notes); bytes.Equal(own, key) {
				o.put(own, v, o.notes...)
			}
		}
	}
	return o.failure()
}

// A Cursor is a place in the listing of a step's state in one task. The zero value is its beginning.
type Cursor struct {
	Table  int
	Number uint64
}

// Scan is Find for all entries from a cursor on, or about the most of them. The task may work between two calls: each
// entry that is there all the time is yielded once, as it is then. A table without rows is yielded at once.
func (x *Instance) Scan(name string, from Cursor, most int, yield func(*Entry)) (next Cursor, more bool, err error) {
	s, err := x.readable(name)
	if err != nil {
		return from, false, err
	}
	count := func(e *Entry) {
		most--
		yield(e)
	}
	for tables := x.tables(s); from.Table >= 0 && from.Table < len(tables); from = (Cursor{Table: from.Table + 1}) {
		if most <= 0 {
			return from, true, nil
		}
		o := x.outlet(s, tables[from.Table], count)
		if o.Rows == nil {
			if err := o.all(); err != nil {
				return from, false, err
			}
			continue
		}
		for r := o.Rows.From(from.Number); r.Value != nil && o.err == nil; r = o.Rows.From(r.Number + 1) {
			if most <= 0 {
				return Cursor{from.Table, r.Number}, true, nil
			}
			o.row(r)
		}
		if o.err != nil {
			return from, false, o.failure()
		}
	}
	return from, false, nil
}
