package combine

import (
	"bytes"
	"encoding/binary"
	"unsafe"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/stored"
)

// Snapshot implements bolt.Snapshotter: for each place in use its number, its age, and the value as a tuple after its length.
func (c *Table) Snapshot() (all []byte, err error) {
	tuples, err := c.form.Tuples(c.rules)
	if err != nil {
		return nil, err
	}
	for i, s := range c.All {
		c.write(s.text(), s.At, s.Value())
		value, err := tuples.Encode(unsafe.Pointer(c.out))
		if err != nil {
			return nil, err
		}
		all = append(binary.AppendUvarint(all, i), s.age)
		all = append(binary.AppendUvarint(all, uint64(len(value))), value...)
	}
	return all, nil
}

// Restore implements bolt.Snapshotter.
func (c *Table) Restore(data []byte) error {
	tuples, err := c.form.Tuples(c.rules)
	if err != nil {
		return err
	}
	c.fill()
	for r := (stored.Reader{B: data}); len(r.B) > 0; {
		i, age, value := r.Uvarint(), r.Byte(), r.Text()
		if r.Bad || i >= combinedKeys {
			return operator.ErrSnapshot
		}
		out := c.form.Make()                                                           // a value must not share memory with the one before
		if err := tuples.Decode(bytes.Clone(value), unsafe.Pointer(out)); err != nil { // it may hold views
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
