package stream

import (
	"encoding/binary"
	"unsafe"

	"github.com/askback/askback/bolt"
)

// Combine has the values of each key and window combined before they travel, in the tasks where they are made. That is worth it where many values are
// of the same key within a window, and most of all for WindowAll, whose values all come to one task. The results are the same; those of one window may come in another order.
//
// The aggregation must have a Merge, and accumulators that do not grow with the number of values. Late values are combined with none; they must be
// dropped (DropLate), since their stream would be one of accumulators.
//
// Combine saves nothing behind a source that declares IdleAfter: event time would go on without the values that an idle task holds, so
// each value travels at once. That does not apply to AllTime.
func (w Windowed[K, T]) Combine() Windowed[K, T] {
	w.w.g.combine = true
	return w
}

// addCombined adds the step that combines, and the one that aggregates what it emits.
func (s *windowStep) addCombined(name string) *output {
	t := s.g.t
	switch {
	case s.windows.sessions():
		t.reject(name, "Combine: it is not known before which session a value belongs to: leave Combine out")
	case s.merge == nil && s.problem == "":
		t.reject(name, "Combine: the aggregation has no Merge: give it one, or leave Combine out")
	case s.large:
		t.reject(name, "Combine: the accumulators grow with the number of values, and nothing would be saved: leave Combine out")
	case s.early > 0:
		t.reject(name, "Combine: values are held back until their window ends, and Early would tell results without them: leave out one of the two")
	case !s.drop && !s.windows.all():
		t.reject(name, "Combine: late values have been combined when they are found out: call DropLate, or leave Combine out")
	}
	form := partialOf(s.states, true)
	first := *s
	combine := s.g.combining(name+"-combine", s.values)
	combine.timed = true
	parts := combine.output(form.valueType)
	combine.make = func(x *instance) []push {
		if first.g.route.err != nil {
			return refusing(x, combine, first.g.route.err)
		}
		f := first.task(x, combine)
		f.combiner = &sliceCombiner{
			combiner: newCombiner(f.states, f.states, 0, f.merge, form, x.push(parts).at),
			f:        f, now: minTime, next: minTime, oldest: minTime,
		}
		p := x.part(combine)
		p.writer, p.finish, p.advance = f.combiner, f.combiner.flush, f.combiner.advance
		p.prepare = func(bolt.Context) error {
			f.combiner.passes = f.when != nil && !x.rules.CombinesBehindIdleSources() && combine.mayBeIdle()
			return nil
		}
		return []push{f.take(f)}
	}
	s.g, s.values, s.when = s.g.combined(parts), form.valueType, nil
	if s.take != nil {
		s.take = func(f *windowing) push {
			return push{at: func(v unsafe.Pointer) {
				for acc := f.begin(*(*int64)(unsafe.Add(v, form.at)), v); acc != nil; acc = f.more(v) {
					if f.merge(acc, unsafe.Add(v, form.value)); !f.again {
						return
					}
				}
			}}
		}
	}
	n := t.add(name, step, s.g.port(s.values))
	s.complete(n)
	return s.finish(n)
}

// A sliceCombiner combines the values of each key and slice in one task. A slice lies between two times at which windows begin or end. What there is
// of a slice is held until event time has come to its end: no window that holds the slice is closed before.
type sliceCombiner struct {
	*combiner
	f        *windowing
	passes   bool  // it holds nothing, since its task may be taken for idle
	now      int64 // the end of the last slice that event time has left
	next     int64 // event time leaves no other slice before that
	oldest   int64 // no slice that it holds begins before that; endOfTime: it holds none
	from, to int64 // the slice of the last value
	key      []byte
}

// begin returns the state that a value is to be added to.
func (c *sliceCombiner) begin(at int64, v unsafe.Pointer) unsafe.Pointer {
	timed := c.f.when != nil
	if timed && (at < c.from || at >= c.to) {
		c.from, c.to = c.f.windows.slice(at)
	}
	c.key = c.f.key.text(v)
	var s *combined
	if c.passes {
		c.vacate()
	} else if !timed || c.from >= c.now { // else it may be late: then it is counted as one value
		s = c.slot(c.key)
	}
	if c.f.again = s == nil; c.f.again {
		c.states.set(c.own, c.none)
		return c.own
	}
	if s.used && s.at != c.from {
		c.release(s)
	}
	if !s.used {
		s.begin(c.key)
		s.at, c.oldest = c.from, min(c.oldest, c.from)
	}
	return s.value()
}

// pass emits the last value alone.
func (c *sliceCombiner) pass() { c.put(c.key, c.from, c.own) }

// vacate emits the values that a combiner which passes was restored with: it held them under earlier rules, or before IdleAfter was declared.
func (c *sliceCombiner) vacate() {
	if c.passes && c.oldest != endOfTime {
		c.flush()
		c.oldest = endOfTime
	}
}

// vacate has the combiners of a source do so before it is idle. They emit the same as they would before its next value.
func (r *reader) vacate() {
	for _, p := range r.parts {
		if c, ok := p.writer.(*sliceCombiner); ok {
			c.vacate()
		}
	}
}

// advance emits what there is of the slices that event time has left.
func (c *sliceCombiner) advance(now int64) {
	c.vacate()
	switch {
	case now == endOfTime:
		if c.flush(); c.f.when != nil {
			c.now = maxTime
		}
		return
	case c.f.when == nil || now < c.next:
		return
	}
	var from int64
	from, c.next = c.f.windows.slice(now)
	if c.now = max(c.now, from); c.oldest >= c.now {
		return
	}
	c.oldest = endOfTime
	for _, s := range c.all {
		if s.at < c.now {
			c.release(s)
		} else {
			c.oldest = min(c.oldest, s.at)
		}
	}
}

// Snapshot implements bolt.Snapshotter.
func (c *sliceCombiner) Snapshot() ([]byte, error) {
	all, err := c.combiner.Snapshot()
	return append(binary.BigEndian.AppendUint64(nil, uint64(c.now)), all...), err
}

// Restore implements bolt.Snapshotter.
func (c *sliceCombiner) Restore(data []byte) error {
	if len(data) < 8 {
		return errParts
	}
	c.now = int64(binary.BigEndian.Uint64(data))
	return c.combiner.Restore(data[8:])
}

// gcd is the greatest common divisor: the times at which windows begin or end are multiples of that of their size and distance.
func gcd(a, b int64) int64 {
	for b > 0 {
		a, b = b, a%b
	}
	return a
}
