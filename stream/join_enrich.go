package stream

import (
	"cmp"
	"slices"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/stored/meaning"
)

// An Enriched is a stream that is to be joined to a table whose rows change in time.
type Enriched[K, L, R any] struct {
	sides   sides[K, L, R]
	valid   time.Duration
	deletes func(R) bool // nil: no version deletes its row
}

// Enrich joins each left value to the row of its key that was valid when the value happened. The right stream is a table: each of its values
// is a new version of the row of its key, valid from its own time until that of the next version.
//
//	priced := stream.Enrich(
//		stream.KeyBy(orders, Order.Currency),
//		stream.KeyBy(rates, Rate.Currency)).Inner("priced")
//
// A left value waits until event time has passed it, for only then all versions that it may meet have come; the values of a task leave in the order
// of their times. Event time, late values, and what does not depend on the order of input are as for Join, with two additions. Of two
// versions of the same time the one that came last counts. A late version, which is on LateRight, is not lost to the table: it counts for
// the left values that event time had not passed when it came.
//
// A task keeps the versions that a left value may still meet: of each key the last one for good, unless Expire sets a limit or
// DeleteWhen deletes the row.
func Enrich[K, L, R any](left Keyed[K, L], table Keyed[K, R]) Enriched[K, L, R] {
	return Enriched[K, L, R]{sides: sides[K, L, R]{left: left, right: table}, valid: forever}
}

// forever is longer than the time between any two values.
const forever = time.Duration(1<<63 - 1)

// Expire ends the validity of a version after a time, although no other follows. A task then keeps no key for good.
func (e Enriched[K, L, R]) Expire(after time.Duration) Enriched[K, L, R] {
	if after < time.Millisecond || after > farthest {
		e.sides.left.g.t.reject("", "Expire(%v): take 1ms to ten years, or leave it out", after)
	}
	e.valid = after
	return e
}

// DeleteWhen declares which versions delete their row. From the time of such a version until that of the next one
// the key has no row, and when event time has passed it the task forgets the key.
//
// A late version of a key without a row is left out of the table if its task has forgotten a later deletion, which may
// have been that of its row. It is on LateRight all the same.
func (e Enriched[K, L, R]) DeleteWhen(is func(version R) bool) Enriched[K, L, R] {
	if is == nil {
		declared(e.sides.left.g.t, "of DeleteWhen").reject("", "DeleteWhen: its function is nil: give one")
	}
	e.deletes = is
	return e
}

// Keyless declares which keys stand for none, as NULL does in SQL. The table has no row of such a key, so Left emits
// a value with it alone. Without Keyless the zero value is a key like any other.
func (e Enriched[K, L, R]) Keyless(is func(key K) bool) Enriched[K, L, R] {
	e.sides = e.sides.withKeyless(is)
	return e
}

// DropLate drops the late values of the left stream, and does not repeat those of the table. The report counts both.
func (e Enriched[K, L, R]) DropLate() Enriched[K, L, R] {
	e.sides.drop = true
	return e
}

// Inner emits the left values for which there is a valid version, with it. The time of a pair is that of its left value.
func (e Enriched[K, L, R]) Inner(name string) Stream[Pair[L, R]] { return e.join(name, false) }

// Left emits all left values, those without a valid version alone.
func (e Enriched[K, L, R]) Left(name string) Stream[Pair[L, R]] { return e.join(name, true) }

func (e Enriched[K, L, R]) join(name string, outer bool) Stream[Pair[L, R]] {
	n, joined := e.sides.add(name)
	n.state.Kind = meaning.Enrich
	if e.valid != forever {
		n.state.Size, n.semantics = e.valid, "versions expire after "+e.valid.String()
	}
	n.make = func(x *instance) []push {
		t, err := e.task(x, n, outer)
		if err != nil {
			return refusing(x, n, err)
		}
		return []push{inPlace(t.value), inPlace(t.version)}
	}
	return joined
}

// task makes the join of one task.
func (e Enriched[K, L, R]) task(x *instance, n *node, outer bool) (*table[L, R], error) {
	l, r, err := e.sides.make(x, n)
	if err != nil {
		return nil, err
	}
	t := &table[L, R]{joining: l.joining, left: l, right: r, outer: outer, valid: int64(e.valid), deletes: e.deletes, emit: emitPairs[L, R](x, n.outputs[0])}
	t.waiting.length, r.length = watermarkEvery, watermarkEvery
	t.restore = t.find
	p := x.part(n)
	p.late, p.advance, p.end = t.lateSoFar, t.advance, t.waitsUntil
	p.prepare = func(ctx bolt.Context) error { return t.open(ctx, l.prepare, r.prepare) }
	return t, nil
}

// A table is the join of one task: the left values that wait, and the versions of the rows.
type table[L, R any] struct {
	*joining
	left    *side[L]
	right   *side[R]
	outer   bool
	valid   int64 // how long a version counts
	deletes func(R) bool
	waiting agenda[mark]
	emit    func(*L, *R, int64)
}

// value takes a left value, which waits.
func (t *table[L, R]) value(v *L) {
	if t.x.err != nil {
		return
	}
	at, ok := t.left.when(v)
	if !ok {
		return
	}
	t.begin()
	if at < t.now {
		t.left.reject(v)
		return
	}
	t.waiting.enter(t.waiting.of(at), t.left.put(at, v, false))
}

// version takes a version of a row.
func (t *table[L, R]) version(v *R) {
	if t.x.err != nil {
		return
	}
	at, ok := t.right.when(v)
	if !ok {
		return
	}
	t.begin()
	key := t.right.text(v)
	if (t.right.keyless == nil || !t.right.keyless()) && (at >= t.now || !t.forgot(key, at)) {
		t.place(t.run(key), t.right.put(at, v, false), v)
	}
	if at < t.now {
		t.right.reject(v)
	}
}

// forgot reports whether the row of a key may have been deleted after a time, by a version that is forgotten.
func (t *table[L, R]) forgot(key []byte, at int64) bool {
	if deleted, ok := t.kept.Get("deleted"); !ok || at >= deleted {
		return false
	}
	r := t.runs[string(key)]
	return r == nil || r.marks[t.right.number].upTo(t.now) == nil
}

func (t *table[L, R]) deleted(m *mark) bool {
	return t.deletes != nil && t.deletes(t.right.get(*m).Value)
}

// place adds a version to its run, and sees to it that the run is trimmed when the version has replaced another one, or is replaced, and when it
// expires or deletes the row.
func (t *table[L, R]) place(r *run, m mark, v *R) {
	versions := &r.marks[t.right.number]
	replaces := versions.upTo(m.at) != nil
	if replaces || t.deletes != nil && t.deletes(*v) {
		t.right.enter(t.right.of(m.at), r)
	}
	if !replaces && !versions.empty() {
		t.right.enter(t.right.of(versions.least()), r)
	}
	versions.put(m.at, m.value)
	if t.valid != int64(forever) {
		t.right.enter(t.right.of(m.at+t.valid), r)
	}
}

// trim drops the versions that no value can meet whose time is still to come.
func (t *table[L, R]) trim(r *run) {
	versions := &r.marks[t.right.number]
	if last := versions.upTo(t.now); last != nil {
		current, done := *last, false
		dropMarks(versions, func(m *mark) bool {
			if done || *m == current && t.counts(m) {
				return false
			}
			done = *m == current
			t.right.values.Delete(m.value)
			return true
		})
	}
	t.end(r)
}

// counts reports whether the newest version up to event time must be kept. It takes note of a deletion that need not.
func (t *table[L, R]) counts(m *mark) bool {
	if t.valid != int64(forever) && m.at < t.now-t.valid {
		return false
	}
	// A deletion goes at the end of its day, and not whenever its run is trimmed: a restored task trims at other times.
	if !t.right.over(t.right.of(m.at), t.now) || !t.deleted(m) {
		return true
	}
	if newest, ok := t.kept.Get("deleted"); !ok || m.at > newest {
		t.kept.Put("deleted", m.at)
	}
	return false
}

// find finds the values and versions of a restored task.
func (t *table[L, R]) find() {
	for id, h := range t.left.values.All() {
		at := t.left.time(h.Value).UnixNano()
		t.left.newest = id
		t.waiting.enter(t.waiting.of(at), mark{at, id})
	}
	for id, h := range t.right.values.All() {
		t.right.newest = id
		t.place(t.run(t.right.text(&h.Value)), mark{t.right.time(h.Value).UnixNano(), id}, &h.Value)
	}
}

// advance emits the values that event time has passed, and drops the versions that only they could meet.
func (t *table[L, R]) advance(now int64) {
	t.progress(now)
	now = t.now
	for t.x.err == nil {
		d := t.waiting.next(now)
		if d == nil {
			break
		}
		t.release(d.entries, now)
		t.waiting.free(d)
	}
	if d := t.waiting.days[t.waiting.of(now)]; d != nil && d.number*t.waiting.length < now { // event time is within that day
		d.entries = slices.Delete(d.entries, 0, t.release(d.entries, now))
	}
	for {
		d := t.right.next(now)
		if d == nil {
			return
		}
		for _, r := range d.entries {
			t.trim(r)
		}
		t.right.free(d)
	}
}

// release emits the values before a time, in the order of theirs, and returns how many there were.
func (t *table[L, R]) release(waiting []mark, now int64) (n int) {
	slices.SortFunc(waiting, func(a, b mark) int { return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.value, b.value)) })
	for ; n < len(waiting) && waiting[n].at < now && t.x.err == nil; n++ {
		m := waiting[n]
		v := &t.left.get(m).Value
		t.left.values.Delete(m.value)
		if r := t.runs[string(t.left.text(v))]; r != nil {
			if row := r.marks[t.right.number].upTo(m.at); row != nil && m.at-row.at <= t.valid && !t.deleted(row) {
				t.emit(v, &t.right.get(*row).Value, m.at)
				continue
			}
		}
		if t.outer {
			t.emit(v, nil, m.at)
		}
	}
	return n
}
