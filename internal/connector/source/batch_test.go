package source

import (
	"context"
	"fmt"
	"io"
	"slices"
	"testing"
)

// An ints is a batch as package connect makes it, and its own reader.
type ints struct {
	Batch
	Slots
	got  []int
	ends []offset
	end  offset
}

func newInts(read func(*ints) error) *ints {
	b := new(ints)
	b.Bind(&b.got, &b.ends, &b.end, func(context.Context, any) error { return read(b) })
	b.of, b.origins.keep = new(partition), true
	return b
}

func (b *ints) add(end int) {
	b.end, b.ends = offset(end), append(b.ends, offset(end))
	b.Len, b.Moved = len(b.ends), true
}

// A replay joins batches of which a part is emitted.
func TestJoinedBatchesKeepTheirRecords(t *testing.T) {
	for taken := range 5 {
		batches := [2]*ints{newInts(nil), newInts(nil)}
		for i := range 8 {
			b := batches[i/4]
			if i%3 == 0 {
				b.Reject("", nil, io.EOF)
			} else {
				b.From("a:", int64(i), fmt.Append(nil, i*i))
			}
			b.got = append(b.got, i)
			b.add(i)
		}
		b := batches[0]
		b.taken = taken
		if b.join(&batches[1].Batch); b.Len != 8-taken {
			t.Errorf("after %d, %d records are left", taken, b.Len)
		}
		for ; b.taken < b.Len; b.taken++ {
			i := b.got[b.taken]
			if i != taken+b.taken || b.offset(b.taken) != int64(i) {
				t.Errorf("after %d, the values are %v, and their positions %v", taken, b.got, b.ends)
			}
			if where, raw := b.record(); i%3 > 0 && (where != fmt.Sprint("a:", i) || string(raw) != fmt.Sprint(i*i)) {
				t.Errorf("after %d, value %d is from %s: %q", taken, i, where, raw)
			}
		}
	}
}

// A decoder sets only the fields that its record has, so what a Read has left in a slot would show in
// a later value.
func TestSlotsAreZero(t *testing.T) {
	var want []int
	b := newInts(func(b *ints) error {
		for _, v := range append(want, -1) {
			b.Reserve(1)
			if *(*int)(b.Slot(0)) += v; v > 0 {
				b.add(v)
			}
		}
		return io.ErrNoProgress // an outage, in the midst of the last value
	})
	for _, n := range []int{0, 3, 100, 2, 101} {
		want = want[:0]
		for i := range n {
			want = append(want, i+1)
		}
		b.reset(1)
		if err := b.fill(t.Context(), b); err != io.ErrNoProgress || !slices.Equal(b.got, want) {
			t.Errorf("%v, %v; want %v", b.got, err, want)
		}
	}
}
