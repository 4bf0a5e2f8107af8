package connect

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
)

// A Place tells where a record is: a text and a number behind it, such as "orders.csv:" and 17. They
// are joined only for a record that fails.
type Place struct {
	Prefix string
	Number int64
}

// String returns the prefix and the number.
func (p Place) String() string { return p.Prefix + strconv.FormatInt(p.Number, 10) }

// AddRecord is Add with the place and the bytes of the record. Errors and dead letters have these if
// the value fails later, as for want of a valid time. Reading the record again must give the same
// place. Raw is copied if the program declares a policy.
func (b *Batch[T, P]) AddRecord(where Place, raw []byte, v T, next P) {
	o := &b.origins
	if o.keep {
		o.raw = append(o.raw, raw...)
	}
	o.all = append(o.all, origin{where, len(b.values), len(o.raw)})
	b.Add(v, next)
}

// origins are the records that the values of a batch were decoded from.
type origins struct {
	all  []origin
	raw  []byte // of one after another, if keep is set
	keep bool
}

type origin struct {
	Place
	index int // in values
	end   int // in raw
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
		o.all = append(o.all, origin{x.Place, x.index + values, x.end + len(o.raw)})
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
func (b *Batch[T, P]) record() (where string, raw []byte) {
	o := &b.origins
	if i, start, ok := o.find(b.taken); ok {
		return o.all[i].String(), o.raw[start:o.all[i].end]
	}
	raw, _ = json.Marshal(&b.values[b.taken]) // without them, the place still tells which record it is
	return fmt.Sprintf("partition %s, before offset %d", b.of.name, b.next[b.taken].At()), raw
}
