package join

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/timeline"
)

// Forever is longer than the time between any two values.
const Forever = time.Duration(math.MaxInt64)

// Enrich makes the step of an Enrich. A version counts for the time valid. Deletes may be nil.
func Enrich[L, R any](x operator.Host, left Input[L], versions Input[R], valid time.Duration, deletes func(R) bool, emit func(l *L, r *R, at int64)) *operator.Part {
	return newTable(x, left, versions, valid, deletes, emit).part()
}

func newTable[L, R any](x operator.Host, left Input[L], versions Input[R], valid time.Duration, deletes func(R) bool, emit func(l *L, r *R, at int64)) *table[L, R] {
	j := &joining{x: x}
	t := &table[L, R]{joining: j, left: newSide(j, 0, left, 0), right: newSide(j, 1, versions, timeline.Step), valid: int64(valid), deletes: deletes, emit: emit}
	t.waiting.length, t.restore = timeline.Step, t.find
	t.indexed()
	return t
}

func (t *table[L, R]) part() *operator.Part {
	return &operator.Part{
		Ports:   []operator.Push{operator.InPlace(t.value), operator.InPlace(t.version)},
		Prepare: func(ctx bolt.Context) error { return t.open(ctx, t.left.prepare, t.right.prepare) },
		Late:    t.LateSoFar, Advance: t.advance, End: t.waitsUntil,
	}
}

// A table is the join of one task: the left values that wait, and the versions of the rows.
type table[L, R any] struct {
	*joining
	left    *side[L]
	right   *side[R]
	valid   int64 // how long a version counts
	deletes func(R) bool
	waiting agenda[mark]
	emit    func(*L, *R, int64)
}

// value takes a left value, which waits.
func (t *table[L, R]) value(v *L) {
	if t.x.Failed() {
		return
	}
	at, ok := t.left.when(v)
	if !ok {
		return
	}
	t.begin()
	if at < t.Now {
		t.left.reject(v)
		return
	}
	t.waiting.enter(t.waiting.of(at), t.left.put(at, v, false))
}

// version takes a version of a row.
func (t *table[L, R]) version(v *R) {
	if t.x.Failed() {
		return
	}
	at, ok := t.right.when(v)
	if !ok {
		return
	}
	t.begin()
	key := t.right.text(v)
	if (t.right.keyless == nil || !t.right.keyless()) && (at >= t.Now || !t.forgot(key, at)) {
		t.place(t.run(key), t.right.put(at, v, false), v)
	}
	if at < t.Now {
		t.right.reject(v)
	}
}

// forgot reports whether the row of a key may have been deleted after a time, by a version that is forgotten.
func (t *table[L, R]) forgot(key []byte, at int64) bool {
	if deleted, ok := t.Kept.Get("deleted"); !ok || at >= deleted {
		return false
	}
	r := t.runs[string(key)]
	return r == nil || r.marks[t.right.number].UpTo(t.Now) == nil
}

func (t *table[L, R]) deleted(m *mark) bool {
	return t.deletes != nil && t.deletes(t.right.get(*m).Value)
}

// place adds a version to its run, and sees to it that the run is trimmed when the version has replaced another one, or is replaced, and when it
// expires or deletes the row.
func (t *table[L, R]) place(r *run, m mark, v *R) {
	versions := &r.marks[t.right.number]
	replaces := versions.UpTo(m.At) != nil
	if replaces || t.deletes != nil && t.deletes(*v) {
		t.right.enter(t.right.of(m.At), r)
	}
	if !replaces && !versions.Empty() {
		t.right.enter(t.right.of(versions.Least()), r)
	}
	versions.Put(m.At, m.Value)
	if t.valid != int64(Forever) {
		t.right.enter(t.right.of(m.At+t.valid), r)
	}
}

// trim drops the versions that no value can meet whose time is still to come.
func (t *table[L, R]) trim(r *run) {
	versions := &r.marks[t.right.number]
	if last := versions.UpTo(t.Now); last != nil {
		current, done := *last, false
		versions.DropWhile(func(m *mark) bool {
			if done || *m == current && t.counts(m) {
				return false
			}
			done = *m == current
			t.right.values.Delete(m.Value)
			return true
		})
	}
	t.end(r)
}

// counts reports whether the newest version up to event time must be kept. It takes note of a deletion that need not.
func (t *table[L, R]) counts(m *mark) bool {
	if t.valid != int64(Forever) && m.At < t.Now-t.valid {
		return false
	}
	// A deletion goes at the end of its day, and not whenever its run is trimmed: a restored task trims at other times.
	if !t.right.over(t.right.of(m.At), t.Now) || !t.deleted(m) {
		return true
	}
	if newest, ok := t.Kept.Get("deleted"); !ok || m.At > newest {
		t.Kept.Put("deleted", m.At)
	}
	return false
}

// find finds the values and versions of a restored task.
func (t *table[L, R]) find() {
	for id, h := range t.left.values.All() {
		at := t.left.Time(h.Value).UnixNano()
		t.left.newest = id
		t.waiting.enter(t.waiting.of(at), mark{At: at, Value: id})
	}
	for id, h := range t.right.values.All() {
		t.right.newest = id
		t.place(t.run(t.right.text(&h.Value)), mark{At: t.right.Time(h.Value).UnixNano(), Value: id}, &h.Value)
	}
}

// advance emits the values that event time has passed, and drops the versions that only they could meet.
func (t *table[L, R]) advance(now int64) {
	t.progress(now)
	now = t.Now
	for !t.x.Failed() {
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
	slices.SortFunc(waiting, func(a, b mark) int { return cmp.Or(cmp.Compare(a.At, b.At), cmp.Compare(a.Value, b.Value)) })
	for ; n < len(waiting) && waiting[n].At < now && !t.x.Failed(); n++ {
		m := waiting[n]
		v := &t.left.get(m).Value
		t.left.values.Delete(m.Value)
		if r := t.runs[string(t.left.text(v))]; r != nil {
			if row := r.marks[t.right.number].UpTo(m.At); row != nil && m.At-row.At <= t.valid && !t.deleted(row) {
				t.emit(v, &t.right.get(*row).Value, m.At)
				continue
			}
		}
		if t.left.Outer {
			t.emit(v, nil, m.At)
		}
	}
	return n
}
