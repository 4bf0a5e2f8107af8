package stream

import "slices"

// A mark is a value's place in time. Its value is the id in the side's state, with the flag met.
type mark = point[uint64]

// met is the flag of a mark whose value has had a partner.
const met = 1 << 63

// marks are a timeline in which several may have one time. These are in the order of their arrival, and are dropped
// from the front.
type marks = timeline[uint64]

// eachMark yields the marks from one time to another, both included. It reports false if yield did.
func eachMark(t *marks, first, last int64, yield func(*mark) bool) bool {
	for i := pointsUpTo(t.points, first-1); i < len(t.points) && t.points[i].at <= last; i++ {
		if !yield(&t.points[i]) {
			return false
		}
	}
	for i := t.part(first - 1); i < len(t.parts) && t.parts[i].at <= last; i++ {
		if !eachMark(t.parts[i].value, first, last, yield) {
			return false
		}
	}
	return true
}

// dropMarks drops marks from the front as long as drop reports true.
func dropMarks(t *marks, drop func(*mark) bool) {
	for t.parts != nil {
		first := t.parts[0].value
		if dropMarks(first, drop); !first.empty() {
			t.parts[0].at = first.least()
			return
		}
		if t.parts = slices.Delete(t.parts, 0, 1); len(t.parts) == 1 {
			*t = *t.parts[0].value
		}
	}
	n := 0
	for n < len(t.points) && drop(&t.points[n]) {
		n++
	}
	t.points = slices.Delete(t.points, 0, n)
}
