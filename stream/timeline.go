package stream

import "slices"

// A timeline holds values in the order of their times, at most one for each time. It is a B+ tree, so a value costs
// the same wherever it is put or deleted. A short one is a sorted slice and no more. The zero timeline is empty.
//
// Pointers to its points are valid until the next put or delete.
type timeline[V any] struct {
	points []point[V]            // of a leaf
	parts  []point[*timeline[V]] // of any other node: at least two, none empty, each with the least time in it
}

// A point is a value at its place in a timeline.
type point[V any] struct {
	at    int64
	value V
}

// maxPoints is how many points or parts a node has at most.
const maxPoints = 64

// pointsUpTo returns how many points have a time up to at.
func pointsUpTo[V any](points []point[V], at int64) int {
	low, high := 0, len(points)
	for low < high {
		if middle := int(uint(low+high) >> 1); points[middle].at <= at {
			low = middle + 1
		} else {
			high = middle
		}
	}
	return low
}

func (t *timeline[V]) empty() bool { return len(t.points)+len(t.parts) == 0 }

// least returns the first time. The timeline is not empty.
func (t *timeline[V]) least() int64 {
	if t.parts != nil {
		return t.parts[0].at
	}
	return t.points[0].at
}

// part returns the number of the part that holds a time, or would.
func (t *timeline[V]) part(at int64) int { return max(0, pointsUpTo(t.parts, at)-1) }

// upTo returns the last point whose time is at or less; nil if there is none.
func (t *timeline[V]) upTo(at int64) *point[V] {
	for t.parts != nil {
		t = t.parts[t.part(at)].value
	}
	if n := pointsUpTo(t.points, at); n > 0 {
		return &t.points[n-1]
	}
	return nil
}

// after returns the first point whose time is more than at; nil if there is none.
func (t *timeline[V]) after(at int64) *point[V] {
	if n := pointsUpTo(t.points, at); n < len(t.points) {
		return &t.points[n]
	}
	for _, p := range t.parts[t.part(at):] {
		if found := p.value.after(at); found != nil {
			return found
		}
	}
	return nil
}

// appendRange appends the values whose times are from first to last, both included.
func (t *timeline[V]) appendRange(to []V, first, last int64) []V {
	for i := max(0, pointsUpTo(t.points, first)-1); i < len(t.points) && t.points[i].at <= last; i++ {
		if t.points[i].at >= first {
			to = append(to, t.points[i].value)
		}
	}
	for i := t.part(first); i < len(t.parts) && t.parts[i].at <= last; i++ {
		to = t.parts[i].value.appendRange(to, first, last)
	}
	return to
}

// put adds a value at a time that has none.
func (t *timeline[V]) put(at int64, value V) {
	if right := t.insert(at, value); right != nil {
		left := *t
		*t = timeline[V]{parts: []point[*timeline[V]]{{left.least(), &left}, {right.least(), right}}}
	}
}

// insert is put below the root. A node that has become too large returns its later half.
func (t *timeline[V]) insert(at int64, value V) (right *timeline[V]) {
	if t.parts == nil {
		if t.points = slices.Insert(t.points, pointsUpTo(t.points, at), point[V]{at, value}); len(t.points) > maxPoints {
			return &timeline[V]{points: splitPoints(&t.points)}
		}
		return nil
	}
	i := t.part(at)
	t.parts[i].at = min(t.parts[i].at, at)
	if right = t.parts[i].value.insert(at, value); right == nil {
		return nil
	}
	if t.parts = slices.Insert(t.parts, i+1, point[*timeline[V]]{right.least(), right}); len(t.parts) > maxPoints {
		return &timeline[V]{parts: splitPoints(&t.parts)}
	}
	return nil
}

// splitPoints removes the later half of the points and returns it.
func splitPoints[V any](points *[]point[V]) []point[V] {
	half := len(*points) / 2
	later := append(make([]point[V], 0, maxPoints+1), (*points)[half:]...)
	*points = slices.Delete(*points, half, len(*points))
	return later
}

// move gives the value of one time another. No other value lies between the two.
func (t *timeline[V]) move(from, to int64) {
	for t.parts != nil {
		p := &t.parts[t.part(from)]
		if t = p.value; p.at == from {
			p.at = to
		}
	}
	t.upTo(from).at = to
}

// delete removes the value of a time that has one. Nodes are not joined: they go when they are empty.
func (t *timeline[V]) delete(at int64) {
	if t.parts == nil {
		n := pointsUpTo(t.points, at)
		t.points = slices.Delete(t.points, n-1, n)
		return
	}
	i := t.part(at)
	part := t.parts[i].value
	if part.delete(at); !part.empty() {
		t.parts[i].at = part.least()
	} else if t.parts = slices.Delete(t.parts, i, i+1); len(t.parts) == 1 {
		*t = *t.parts[0].value
	}
}
