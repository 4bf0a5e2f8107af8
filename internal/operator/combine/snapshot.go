package combine

import (
	"bytes"
	"encoding/binary"
	"unsafe"

	"github.com/askback/askback/internal/codec"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/tuple"
)

// Snapshot implements bolt.Snapshotter: for each place in use its number, its age, and the value as a tuple after its length.
func (c *Table) Snapshot() (all []byte, err error) {
	form, f, err := c.tuples()
	if err != nil {
		return nil, err
	}
	var value operator.LastRow
	row := tuple.NewRow(f, &value)
	for i, s := range c.All {
		c.write(s.text(), s.At, s.Value())
		row.Begin()
		form.Append(row, unsafe.Pointer(c.out))
		if err := row.Emit(); err != nil {
			return nil, err
		}
		all = append(binary.AppendUvarint(all, i), s.age)
		all = append(binary.AppendUvarint(all, uint64(len(value))), value...)
	}
	return all, nil
}

// Restore implements bolt.Snapshotter.
func (c *Table) Restore(data []byte) error {
	form, f, err := c.tuples()
	if err != nil {
		return err
	}
	read, err := form.Bind(f)
	if err != nil {
		return err
	}
	c.fill()
	for r := (stored.Reader{B: data}); len(r.B) > 0; {
		i, age, value := r.Uvarint(), r.Byte(), r.Text()
		if r.Bad || i >= combinedKeys {
			return operator.ErrSnapshot
		}
		t, err := tuple.Parse(f, bytes.Clone(value)) // a value may hold views of it
		if err != nil {
			return err
		}
		out := c.form.Make() // a value must not share memory with the one before
		if err := read.Decode(t, unsafe.Pointer(out)); err != nil {
			return err
		}
		key := *operator.As[[]byte](out)
		if len(key) > combinedKey {
			return operator.ErrSnapshot
		}
		s := c.place(i)
		s.Begin(key)
		if s.age = age; c.form.At > 0 {
			s.At = *operator.As[int64](operator.Field(out, c.form.At))
		}
		c.join(s.Value(), operator.Field(out, c.form.Value))
	}
	return nil
}

// tuples returns how combined values are written as tuples.
func (c *Table) tuples() (*codec.Form, *tuple.Fields, error) {
	form, err := operator.FormUnder(c.rules, c.form.Type.Type, false)
	if err != nil {
		return nil, nil, err
	}
	f, err := tuple.NewFields(form.Fields()...)
	return form, f, err
}

// table exports the combined values. The task that imports one emits it.
func (c *Table) table() operator.Table {
	return operator.Table{Name: "combined", Scope: operator.OfAny, Type: c.states.Type, Notes: 1,
		Export: func(yield func([]byte, operator.Ref, ...int64)) {
			for _, s := range c.All {
				yield(s.text(), s.Value(), s.At)
			}
		},
		Import: func(key []byte, state operator.Ref, at []int64) { c.Put(append([]byte{}, key...), at[0], state) },
	}
}
