package stream

import (
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/state"
)

// CloseIdle has Left, Right and Full emit the values that are still without a partner when every source before them is
// idle. Each of these sources must declare IdleAfter. A partner that comes afterwards is late. Other values are
// joined as before, for event time does not move: windows behind the join need a CloseIdle of their own.
func (j Joined[K, L, R]) CloseIdle() Joined[K, L, R] {
	j.sides.idle = true
	return j
}

// CloseIdle emits the left values that wait when every source before them is idle. Each of these sources must
// declare IdleAfter. Event time moves past the last of these values, so earlier ones that come afterwards are late.
func (e Enriched[K, L, R]) CloseIdle() Enriched[K, L, R] {
	e.sides.idle = true
	return e
}

func (i *interval[A, B]) openClosed(ctx bolt.Context) (err error) {
	if i.node.closeIdle && i.outer {
		i.closed, err = state.Open[uint64, bool](ctx, i.name+"-closed")
	}
	return err
}

// alone yields the values that an outer join is still to emit without a partner, in the order in which they came.
func (i *interval[A, B]) alone(yield func(mark) bool) {
	if !i.outer {
		return
	}
	i.begin()
	for id, h := range i.values.All() {
		if _, closed := i.closed.Get(id); !closed && !h.Met && !yield(mark{i.time(h.Value).UnixNano(), id}) {
			return
		}
	}
}

// waitsUntil implements part.end, for close.
func (i *interval[A, B]) waitsUntil(limit int64) int64 {
	end := minTime
	for m := range i.alone {
		if m.at <= limit {
			end = max(end, m.at+1)
		}
	}
	return end
}

// close emits the values before a time that have no partner. They stay, so that a partner is known to be late.
// Moving event time past their interval would make all values late for that long.
func (i *interval[A, B]) close(end int64) {
	for m := range i.alone {
		if m.at < end && i.x.err == nil {
			i.closed.Put(m.value, true)
			i.emit(&i.get(m).Value, nil, max(m.at, i.last(i.dayOf(m))))
		}
	}
}

// anyClosed reports whether CloseIdle has emitted one of the values from one time to another.
func (s *side[T]) anyClosed(of *marks, first, last int64) bool {
	return s.closed.Len() > 0 && !eachMark(of, first, last, func(m *mark) bool {
		_, closed := s.closed.Get(m.value &^ met)
		return !closed
	})
}

// waitsUntil implements part.end.
func (t *table[L, R]) waitsUntil(limit int64) int64 {
	t.begin()
	end := minTime
	for _, d := range t.waiting.days {
		for _, m := range d.entries {
			if m.at <= limit {
				end = max(end, m.at+1)
			}
		}
	}
	return end
}
