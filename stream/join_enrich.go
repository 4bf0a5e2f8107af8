package stream

import (
	"cmp"
	"slices"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/meaning"
)

// An Enriched is a stream that is to be joined to a table whose rows change in time.
type Enriched[K, L, R any] struct {
	sides sides[K, L, R]
	valid time.Duration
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
// A task keeps the versions that a left value may still meet: of each key the last one for good, unless Expire sets a limit.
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
	t := &table[L, R]{joining: l.joining, left: l, right: r, outer: outer, valid: int64(e.valid), emit: emitPairs[L, R](x, n.outputs[0])}
	t.waiting.length, r.length = watermarkEvery, watermarkEvery
	t.restore = t.find
	p := x.part(n)
	p.late, p.advance = t.lateSoFar, t.advance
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
	r := t.run(t.right.text(v))
	t.place(r, t.right.put(at, v, false))
	if at < t.now {
		t.right.reject(v)
	}
}

// place adds a version to its run, and sees to it that the run is trimmed when the version has replaced another one, or is replaced, and when it
// expires.
func (t *table[L, R]) place(r *run, m mark) {
	versions := &r.marks[t.right.number]
	i := insert(versions, m)
	if len(*versions) > 1 {
		t.right.enter(t.right.of((*versions)[max(i, 1)].at), r)
	}
	if t.valid != int64(forever) {
		t.right.enter(t.right.of(m.at+t.valid), r)
	}
}

// trim drops the versions that no value can meet whose time is still to come.
func (t *table[L, R]) trim(r *run) {
	versions := &r.marks[t.right.number]
	n := max(0, from(*versions, t.now+1)-1) // the one before counts now
	if t.valid != int64(forever) {
		n = max(n, from(*versions, t.now-t.valid))
	}
	for _, m := range (*versions)[:n] {
		t.right.values.Delete(m.id)
	}
	drop(versions, n)
	t.end(r)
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
		t.place(t.run(t.right.text(&h.Value)), mark{t.right.time(h.Value).UnixNano(), id})
	}
}

// advance emits the values that event time has passed, and drops the versions that only they could meet.
func (t *table[L, R]) advance(now int64) {
	t.begin()
	for t.x.err == nil {
		d, ok := t.waiting.next(now)
		if !ok {
			break
		}
		t.release(d.entries, now)
		t.waiting.free(d)
	}
	if days := t.waiting.days; len(days) > 0 && days[0].number*t.waiting.length < now { // event time is within that day
		days[0].entries = slices.Delete(days[0].entries, 0, t.release(days[0].entries, now))
	}
	t.progress(now)
	for {
		d, ok := t.right.next(now)
		if !ok {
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
	slices.SortFunc(waiting, func(a, b mark) int { return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.id, b.id)) })
	for ; n < len(waiting) && waiting[n].at < now && t.x.err == nil; n++ {
		m := waiting[n]
		v := &t.left.get(m).Value
		t.left.values.Delete(m.id)
		if r := t.runs[string(t.left.text(v))]; r != nil {
			versions := r.marks[t.right.number]
			if i := from(versions, m.at+1) - 1; i >= 0 && m.at-versions[i].at <= t.valid {
				t.emit(v, &t.right.get(versions[i]).Value, m.at)
				continue
			}
		}
		if t.outer {
			t.emit(v, nil, m.at)
		}
	}
	return n
}
