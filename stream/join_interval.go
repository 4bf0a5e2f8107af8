package stream

import (
	"fmt"
	"time"
	"unsafe"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/stored/meaning"
)

// join adds the step. With left or right, values of that side come without partner, too.
func (j Joined[K, L, R]) join(name string, left, right bool) Stream[Pair[L, R]] {
	n, joined := j.sides.add(name)
	// These decide which values a snapshot holds, and whether it marks those with a partner.
	n.state = meaning.Step{Kind: meaning.Join, Size: j.within.size, Lower: j.within.lower, Upper: j.within.upper, Left: left, Right: right}
	n.semantics = j.within.semantics(left, right)
	n.make = func(x *instance) []push {
		l, r, err := j.task(x, n, left, right)
		if err != nil {
			return refusing(x, n, err)
		}
		return []push{inPlace(l.take), inPlace(r.take)}
	}
	return joined
}

// semantics describes the join for the printed plan.
func (i Interval) semantics(left, right bool) string {
	kind := "inner"
	switch {
	case left && right:
		kind = "full"
	case left:
		kind = "left"
	case right:
		kind = "right"
	}
	if i.size > 0 {
		return fmt.Sprintf("%s join in windows of %v", kind, i.size)
	}
	return fmt.Sprintf("%s join from %v to %v", kind, i.lower, i.upper)
}

// task makes the join of one task.
func (j Joined[K, L, R]) task(x *instance, n *node, left, right bool) (*interval[L, R], *interval[R, L], error) {
	l, r, err := j.sides.make(x, n)
	if err != nil {
		return nil, nil, err
	}
	lower, upper, size := int64(j.within.lower), int64(j.within.upper), int64(j.within.size)
	l.length, r.length = size, size
	if size == 0 {
		l.length, r.length = watermarkEvery, watermarkEvery
	}
	emit := emitPairs[L, R](x, n.outputs[0])
	fromLeft := &interval[L, R]{side: l, other: r, outer: left, otherOuter: right, lower: lower, upper: upper, size: size, emit: emit}
	fromRight := &interval[R, L]{side: r, other: l, outer: right, otherOuter: left, lower: -upper, upper: -lower, size: size,
		emit: func(r *R, l *L, at int64) { emit(l, r, at) }}
	l.restore = func() {
		fromLeft.find()
		fromRight.find()
	}
	p := x.part(n)
	p.late = l.lateSoFar
	p.prepare = func(ctx bolt.Context) error {
		return l.open(ctx, l.prepare, r.prepare, fromLeft.openClosed, fromRight.openClosed)
	}
	p.end = func(limit int64) int64 { return max(fromLeft.waitsUntil(limit), fromRight.waitsUntil(limit)) }
	p.close = func(end int64) {
		fromLeft.close(end)
		fromRight.close(end)
	}
	p.advance = func(now int64) {
		l.progress(now)
		fromLeft.advance()
		fromRight.advance()
	}
	return fromLeft, fromRight, nil
}

// An interval is the view that one side of an interval join has of it: a value of type A is joined to those of type B that are at least
// lower and at most upper later.
type interval[A, B any] struct {
	*side[A]
	other             *side[B]
	lower, upper      int64
	size              int64 // of windows; 0: the bounds count
	outer, otherOuter bool  // values without partner are emitted
	emit              func(a *A, b *B, at int64)
}

// reach returns the first and the last time that a partner of a value may have. Both go up with the value's time.
func (i *interval[A, B]) reach(at int64) (first, last int64) {
	if i.size == 0 {
		return at + i.lower, at + i.upper
	}
	number := i.of(at)
	return number * i.size, i.last(number)
}

// take joins a value to those that came before it, and keeps it for those that may come.
func (i *interval[A, B]) take(v *A) {
	if i.x.err != nil {
		return
	}
	at, ok := i.when(v)
	if !ok {
		return
	}
	i.begin()
	first, last := i.reach(at)
	if at < i.now && (i.size == 0 || last < i.now) {
		i.reject(v)
		return
	}
	key := i.text(v)
	if i.keyless != nil && i.keyless() {
		if i.outer {
			i.emit(v, nil, i.pairTime(at, last))
		}
		return
	}
	r, paired := i.runs[string(key)], false
	if r != nil {
		partners := &r.marks[i.other.number]
		if i.other.closed != nil && i.other.anyClosed(partners, first, last) {
			i.reject(v)
			return
		}
		eachMark(partners, first, last, func(m *mark) bool {
			if i.otherOuter && m.value&met == 0 {
				i.other.values.Entry(m.value).Met = true
				m.value |= met
			}
			i.emit(v, &i.other.get(*m).Value, i.pairTime(max(at, m.at), last))
			paired = true
			return i.x.err == nil
		})
	}
	if day := i.of(last); !i.over(day, i.now) {
		if r == nil {
			r = i.add(key)
		}
		i.place(r, i.put(at, v, paired))
	} else if i.outer && !paired { // all partners would have come by now
		i.emit(v, nil, max(at, i.last(day)))
	}
}

// pairTime returns the time of a pair whose later value is of the time at, and whose window, if it has one, ends with last.
func (i *interval[A, B]) pairTime(at, last int64) int64 {
	if i.size > 0 {
		return last
	}
	return at
}

// place adds a mark to a run, and sees to it that it is dropped.
func (i *interval[A, B]) place(r *run, m mark) {
	marks, day := &r.marks[i.number], i.dayOf(m)
	on := func(m *mark) bool { return m != nil && i.dayOf(*m) == day }
	if marks.empty() || !on(marks.upTo(m.at)) && !on(marks.after(m.at)) { // else the run is listed there
		i.enter(day, r)
	}
	marks.put(m.at, m.value)
}

// dayOf returns the day with whose end no partner of a value can come any more.
func (i *interval[A, B]) dayOf(m mark) int64 {
	_, last := i.reach(m.at)
	return i.of(last)
}

// find finds the runs of a restored task. The values come in the order in which they were put there, so runs and agenda are as they were.
func (i *interval[A, B]) find() {
	for id, h := range i.values.All() {
		i.newest = id
		i.place(i.run(i.text(&h.Value)), markOf(i.time(h.Value).UnixNano(), id, h.Met))
	}
}

// advance drops the values to which no partner can come any more.
func (i *interval[A, B]) advance() {
	for i.x.err == nil {
		d := i.next(i.now)
		if d == nil {
			return
		}
		for _, r := range d.entries {
			i.drop(r, d.number)
		}
		i.free(d)
	}
}

func (i *interval[A, B]) drop(r *run, day int64) {
	dropMarks(&r.marks[i.number], func(m *mark) bool {
		if i.dayOf(*m) > day {
			return false
		}
		if i.outer && m.value&met == 0 && (i.closed == nil || !i.closed.Delete(m.value)) {
			i.emit(&i.get(*m).Value, nil, max(m.at, i.last(day)))
		}
		i.values.Delete(m.value &^ met)
		return true
	})
	i.end(r)
}

// emitPairs returns the function that emits pairs. A missing value is nil.
func emitPairs[L, R any](x *instance, out *output) func(l *L, r *R, at int64) {
	next, p := byAddress[Pair[L, R]](x.push(out)), new(Pair[L, R])
	return func(l *L, r *R, at int64) {
		*p = Pair[L, R]{HasLeft: l != nil, HasRight: r != nil, At: time.Unix(0, at).UTC()}
		if l != nil {
			p.Left = *l
		}
		if r != nil {
			p.Right = *r
		}
		next(p)
	}
}

// make makes the two sides in one task.
func (s sides[K, L, R]) make(x *instance, n *node) (*side[L], *side[R], error) {
	if err := n.ports[0].key.err; err != nil {
		return nil, nil, err
	}
	j := &joining{x: x, node: n}
	return makeSide[L](j, 0, "left", s.keyless), makeSide[R](j, 1, "right", s.keyless), nil
}

func makeSide[T, K any](j *joining, number int, name string, keyless func(K) bool) *side[T] {
	at, _ := j.node.late[number].when.(func(T) time.Time)
	port := j.node.ports[number]
	key := port.key.keyer()
	s := &side[T]{joining: j, number: number, name: name, time: at, late: byAddress[T](j.x.push(j.node.late[number])),
		text: func(v *T) []byte { return key.text(unsafe.Pointer(v)) }, detach: port.typ.detach()}
	if keyless != nil {
		s.keyless = func() bool { return keyless(*(*K)(key.key)) }
	}
	return s
}
