package source

import (
	"encoding/json"
	"fmt"
	"slices"
)

// From notes the place and the bytes of the record that is added next.
func (b *Batch) From(prefix string, number int64, raw []byte) {
	o := &b.origins
	if o.keep {
		o.raw = append(o.raw, raw...)
	}
	o.all = append(o.all, origin{prefix, number, b.Len, len(o.raw)})
}

// origins are the records that the values of a batch were decoded from.
type origins struct {
	all  []origin
	raw  []byte // of one after another, if keep is set
	keep bool
}

type origin struct {
	prefix string // and number: a connect.Place
	number int64
	index  int // in values
	end    int // in raw
}

// emptied returns no origins, in the same memory unless that is far more than a batch has room for.
func (o *origins) emptied(records, bytes int) origins {
	if cap(o.all) > 4*records || cap(o.raw) > 4*bytes {
		return origins{keep: o.keep}
	}
	return origins{o.all[:0], o.raw[:0], o.keep}
}

// join follows Batch.join, for a batch of so many values.
func (o *origins) join(next *origins, values, taken int) {
	for _, x := range next.all {
		o.all = append(o.all, origin{x.prefix, x.number, x.index + values, x.end + len(o.raw)})
	}
	o.raw = append(o.raw, next.raw...)
	first, start, _ := o.find(taken)
	o.all, o.raw = slices.Delete(o.all, 0, first), slices.Delete(o.raw, 0, start)
	for i := range o.all {
		o.all[i].index -= taken
		o.all[i].end -= start
	}
}

// find returns the origin of a value, or else the next one, and where its bytes begin.
func (o *origins) find(index int) (i, start int, found bool) {
	i, found = slices.BinarySearchFunc(o.all, index, func(x origin, index int) int { return x.index - index })
	if i > 0 {
		start = o.all[i-1].end
	}
	return i, start, found
}

// record returns the place and the bytes of the record that is taken next.
func (b *Batch) record() (where string, raw []byte) {
	o := &b.origins
	if i, start, ok := o.find(b.taken); ok {
		return fmt.Sprint(o.all[i].prefix, o.all[i].number), o.raw[start:o.all[i].end]
	}
	raw, _ = json.Marshal(b.values.Index(b.taken).Addr().Interface()) // without them, the place still tells which record it is
	return fmt.Sprintf("partition %s, before offset %d", b.of.name, b.offset(b.taken)), raw
}
