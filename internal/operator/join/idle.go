package join

import (
	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/timeline"
	"github.com/askback/askback/state"
)

func (i *interval) openClosed(ctx bolt.Context) (err error) {
	if i.closeIdle && i.Outer {
		i.closed, err = state.Open[uint64, bool](ctx, i.name+"-closed")
		// The values have the flags. This table has no entries: it tells beforehand that the step needs its CloseIdle.
		if i.number == 0 || i.other.closed == nil {
			i.x.Exports(operator.Table{Name: "closed", Export: func(func([]byte, operator.Ref, ...int64)) {}})
		}
	}
	return err
}

// alone yields the values that an outer join is still to emit without a partner, in the order in which they came.
func (i *interval) alone(yield func(mark) bool) {
	if !i.Outer {
		return
	}
	i.begin()
	for id, h := range i.all {
		if _, closed := i.closed.Get(id); !closed && !*i.met(h) && !yield(i.markOf(id, h)) {
			return
		}
	}
}

// waitsUntil implements operator.Part.End, for close.
func (i *interval) waitsUntil(limit int64) int64 {
	end := timeline.Min
	for m := range i.alone {
		if m.At <= limit {
			end = max(end, m.At+1)
		}
	}
	return end
}

// close emits the values before a time that have no partner. They stay, so that a partner is known to be late.
// Moving event time past their interval would make all values late for that long.
func (i *interval) close(end int64) {
	for m := range i.alone {
		if m.At < end && !i.x.Failed() {
			i.closed.Put(m.Number, true)
			i.values.Revise(i.values.ByID(m.Number).Number)
			i.emit(i.get(m), nil, max(m.At, i.last(i.dayOf(m))))
		}
	}
}

// anyClosed reports whether CloseIdle has emitted one of the values from one time to another.
func (s *side) anyClosed(of timeline.Set, first, last int64) bool {
	return s.closed.Len() > 0 && !s.runs.Each(of, first, last, func(m mark) bool {
		_, closed := s.closed.Get(m.Number)
		return !closed
	})
}

// waitsUntil implements operator.Part.End.
func (t *table) waitsUntil(limit int64) int64 {
	t.begin()
	if m, ok := t.waiting.UpTo(limit); ok {
		return m.At + 1
	}
	return timeline.Min
}
