package window

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/timeline"
	"github.com/askback/askback/state"
	"github.com/askback/askback/tuple"
)

// A rolling merges the slices of hopping windows: about three merges for each slice and key, however many slices a window has. Slices are
// divided into blocks as wide as a window, so that a window is the end of one block and the beginning of the next:
//
//	blocks   ├─────────────────┼─────────────────┤
//	window              ├─────────────────┤
//	               older, merged   newer, merged
//	               as its block    as each slice
//	               was complete    is complete
//
// A merged accumulator follows from the slices alone, not from when it was merged. So a restored task has the same results, to the last bit
// of a sum of floats.
//
// Each window looks at the keys that have a roll. Where most of these have nothing in it, because their values are far ahead, they lose
// their rolls: they sleep until a window comes to one of their slices.
//
// A restored task makes its rolls when it closes its first window. A task on disk has none while it has too many keys: it
// merges each window from its slices.
type rolling struct {
	s       *slicing
	keys    *state.Map[string, int64] // the keys of open slices in the order in which they came, each with its newest slice
	rolls   []roll                    // of the keys that do not sleep, in the same order
	bare    bool                      // there are no rolls
	most    int                       // keys that may have rolls
	last    int64                     // the newest slice of the last window that was closed
	fresh   []*slice                  // those that this window has and the one before had not
	changed map[string]bool           // the keys with later changes up to last
	buf     []byte
	some    []*slice // the answer of between
	spare   []roll   // of keys that have gone, for their memory
	woken   []uint64 // the numbers of the keys that wake
}

// A roll holds the merged accumulators of a key.
type roll struct {
	number uint64   // of the key in keys
	merged pile     // the first holds the newer slices; the others each a slice with those that follow it in its block, the oldest last
	older  []*slice // the slices that these begin with; of large accumulators all slices that were merged, the oldest first
	some   bool     // there is a value in the newer ones
	idle   bool     // the last window had nothing of the key
	last   int64    // the newest slice that was merged
	from   int64    // the key has no slice before that which a window still needs
	phase  int64    // where blocks begin: at other slices for other keys, as merging a whole block takes a while
}

// A pile is accumulators side by side.
type pile struct {
	first operator.Ref
	room  int
}

func (p *pile) at(i int, t *operator.Type) operator.Ref {
	return operator.Field(p.first, uintptr(i)*t.Size())
}

// reach makes room for the i-th accumulator.
func (p *pile) reach(i int, t *operator.Type) {
	if i < p.room {
		return
	}
	room := max(2, 2*p.room)
	more := pile{operator.MakeArray(t.Type, room), room}
	for i := range p.room {
		t.Set(more.at(i, t), p.at(i, t))
	}
	*p = more
}

// add takes note that a key has a value in one more slice.
func (r *rolling) add(key []byte, index int64) {
	number := r.keys.NextNumber()
	newest := r.keys.At(key)
	if r.keys.NextNumber() != number {
		*newest = index
		if r.keys.Len() > r.most {
			r.bare, r.rolls, r.changed = true, nil, nil
		} else if !r.bare {
			o := r.begin(number, key)
			if n := len(r.spare) - 1; n >= 0 {
				o.merged, o.older = r.spare[n].merged, r.spare[n].older
				r.spare = slices.Delete(r.spare, n, n+1)
			}
			o.from = min(index, r.last+1)
			r.rolls = append(r.rolls, o)
		}
	}
	*newest = max(*newest, index)
}

// begin returns a roll in which nothing is merged.
func (r *rolling) begin(number uint64, key []byte) roll {
	return roll{number: number, last: math.MinInt64, from: math.MinInt64, phase: int64(tuple.Hash(key) % uint64(r.s.width))}
}

// change takes note that a key has a value in a slice that was merged.
func (r *rolling) change(key []byte) {
	if !r.bare && !r.changed[string(key)] {
		if r.changed == nil {
			r.changed = make(map[string]bool)
		}
		r.changed[string(key)] = true
	}
}

// find gives all keys rolls.
func (r *rolling) find() {
	r.bare = false
	for number, key, v := r.keys.From(0); v != nil; number, key, v = r.keys.From(number + 1) {
		r.rolls = append(r.rolls, r.begin(number, []byte(key)))
	}
}

// close emits the results of window k.
func (r *rolling) close(k, start, end int64) {
	s := r.s
	first, before := k*s.per, r.last
	r.last = first + s.width - 1
	r.fresh = s.appendOpen(r.fresh[:0], max(first, before+1), r.last)
	switch {
	case r.keys.Len() > r.most:
		r.closeBare(first, before, start, end)
		return
	case r.bare:
		r.find()
	case len(r.rolls) < r.keys.Len():
		r.wake()
	}
	i, kept, idle := 0, 0, 0
	for key, newest := range r.awake {
		o := &r.rolls[i]
		i++
		if len(r.changed) > 0 && r.changed[key] {
			o.last, o.from = math.MinInt64, math.MinInt64
		}
		s.States.Set(s.Acc, s.None)
		if o.idle = !r.merge(o, key, first, newest, before); o.idle {
			o.from = r.last + 1
			idle++
		} else {
			s.Put(key, start, end)
		}
		if newest < first+s.per { // no later window holds it
			r.keys.Delete(key)
			r.recycle(o)
			continue
		}
		if kept < i-1 {
			r.rolls[kept] = *o
		}
		kept++
	}
	clear(r.rolls[kept:])
	r.rolls = r.rolls[:kept]
	if idle > 2*(i-idle)+16 { // fewer cost less than wake does
		r.rolls = slices.DeleteFunc(r.rolls, func(o roll) bool { return o.idle })
	}
	if len(r.changed) > 1024 { // to clear a map takes as long as it has ever been
		r.changed = nil
	}
	clear(r.changed)
}

// mostSpare bounds the rolls that are kept for their memory.
const mostSpare = 4096

// recycle keeps the memory of a roll, and nothing that it refers to.
func (r *rolling) recycle(o *roll) {
	if len(r.spare) == mostSpare || o.merged.room > 8 {
		return
	}
	for i := range o.merged.room {
		r.s.States.Set(o.merged.at(i, r.s.States), r.s.None)
	}
	clear(o.older[:cap(o.older)])
	r.spare = append(r.spare, roll{merged: o.merged, older: o.older[:0]})
}

// closeBare is close with one roll, which begins anew for each key.
func (r *rolling) closeBare(first, before, start, end int64) {
	s := r.s
	var o roll
	for key, newest := range r.keys.All() {
		r.buf = append(r.buf[:0], key...)
		merged, older := o.merged, o.older[:0]
		o = r.begin(0, r.buf)
		o.merged, o.older = merged, older
		if s.States.Set(s.Acc, s.None); r.merge(&o, key, first, newest, before) {
			s.Put(key, start, end)
		}
		if newest < first+s.per {
			r.keys.Delete(key)
		}
	}
}

// awake yields the key of each roll, with its newest slice.
func (r *rolling) awake(yield func(key string, newest int64) bool) {
	if len(r.rolls) == r.keys.Len() {
		r.keys.All()(yield)
		return
	}
	for i := range r.rolls {
		if _, key, newest := r.keys.From(r.rolls[i].number); !yield(key, *newest) {
			return
		}
	}
}

// wake gives rolls to the sleeping keys that have something in the next window: in its fresh slices, or by a later change.
func (r *rolling) wake() {
	r.woken = r.woken[:0]
	look := func(key string) {
		r.buf = append(r.buf[:0], key...)
		number := r.keys.Number(r.buf)
		if _, awake := slices.BinarySearchFunc(r.rolls, number, func(o roll, n uint64) int { return cmp.Compare(o.number, n) }); !awake {
			r.woken = append(r.woken, number)
		}
	}
	for _, o := range r.fresh {
		r.s.each(o, func(_ uint64, key string, _ operator.Ref) {
			_, head := slotOf(key)
			look(key[head:])
		})
	}
	for key := range r.changed {
		look(key)
	}
	slices.Sort(r.woken)
	r.woken = slices.Compact(r.woken)
	old := len(r.rolls) // the two lists are merged from their ends
	r.rolls = append(r.rolls, make([]roll, len(r.woken))...)
	for i, number := range slices.Backward(r.woken) {
		for ; old > 0 && r.rolls[old-1].number > number; old-- {
			r.rolls[old+i] = r.rolls[old-1]
		}
		_, key, _ := r.keys.From(number)
		r.buf = append(r.buf[:0], key...)
		r.rolls[old+i] = r.begin(number, r.buf)
	}
}

// between returns the open slices from one to another. They are valid until its next call.
func (r *rolling) between(from, to int64) []*slice {
	r.some = r.s.appendOpen(r.some[:0], from, to)
	return r.some
}

// merge merges what a key has in the window that begins with slice first to s.Acc. It reports whether there is anything. Newest is the key's
// newest slice, and before the last slice of the window before.
func (r *rolling) merge(o *roll, key string, first, newest, before int64) bool {
	s := r.s
	if s.Large { // what is merged before would take more memory than it saves time
		return r.mergeAnew(o, key, first, before)
	}
	o.merged.reach(0, s.States)
	begin := r.last - timeline.FloorMod(r.last+o.phase, s.width) // of the block that the window ends in
	if o.last < begin {
		s.States.Set(o.merged.first, s.None)
		o.older, o.some, o.last = o.older[:0], false, begin-1
		open := r.between(max(first, o.from), min(begin-1, newest))
		for i := len(open) - 1; i >= 0; i-- {
			acc := r.read(open[i], key)
			if acc == nil {
				continue
			}
			o.older = append(o.older, open[i])
			n := len(o.older)
			o.merged.reach(n, s.States)
			to := o.merged.at(n, s.States)
			s.States.Set(to, s.None)
			s.Merge(to, acc)
			if n > 1 {
				s.Merge(to, o.merged.at(n-1, s.States))
			}
		}
	}
	if newest > o.last {
		fresh := r.fresh
		if o.last != before {
			fresh = r.between(max(o.last+1, o.from), min(r.last, newest))
		}
		if r.fold(o.merged.first, key, fresh) {
			o.some = true
		}
	}
	o.last = r.last
	n := len(o.older)
	for ; n > 0 && o.older[n-1].index < first; n-- {
		s.States.Set(o.merged.at(n, s.States), s.None)
	}
	if o.older = o.older[:n]; n > 0 {
		s.Merge(s.Acc, o.merged.at(n, s.States))
	}
	if o.some {
		s.Merge(s.Acc, o.merged.first)
	}
	return n > 0 || o.some
}

// mergeAnew is merge for large accumulators. The roll keeps only which slices the key has.
func (r *rolling) mergeAnew(o *roll, key string, first, before int64) bool {
	fresh := r.fresh
	if o.last != before {
		o.older, fresh = o.older[:0], r.between(first, r.last)
	}
	o.last = r.last
	o.older = slices.DeleteFunc(o.older, func(of *slice) bool { return of.index < first })
	r.fold(r.s.Acc, key, o.older)
	for _, of := range fresh {
		if acc := r.read(of, key); acc != nil {
			r.s.Merge(r.s.Acc, acc)
			o.older = append(o.older, of)
		}
	}
	return len(o.older) > 0
}

// fold merges what a key has in some slices into an accumulator. It reports whether there is anything.
func (r *rolling) fold(into operator.Ref, key string, of []*slice) (some bool) {
	for _, o := range of {
		if acc := r.read(o, key); acc != nil {
			r.s.Merge(into, acc)
			some = true
		}
	}
	return some
}

// read returns what a key has in a slice, or nil.
func (r *rolling) read(o *slice, key string) operator.Ref {
	r.buf = append(binary.AppendUvarint(r.buf[:0], o.slot), key...)
	return r.s.values.Find(r.buf)
}
