package timeline

import "slices"

// A Tree holds values in the order of their times, at most one for each time. It is a B+ tree, so a value costs the
// same wherever it is put or deleted. A short one is a sorted slice and no more. The zero Tree is empty.
//
// Pointers to its points are valid until the next change.
type Tree[V any] struct {
	points []Point[V]        // of a leaf
	parts  []Point[*Tree[V]] // of any other node: at least two, none empty, each with the least time in it
}

// A Point is a value at its place in a Tree.
type Point[V any] struct {
	At    int64
	Value V
}

// maxPoints is how many points or parts a node has at most.
const maxPoints = 64

// pointsUpTo returns how many points have a time up to at.
func pointsUpTo[V any](points []Point[V], at int64) int {
	low, high := 0, len(points)
	for low < high {
		if middle := int(uint(low+high) >> 1); points[middle].At <= at {
			low = middle + 1
		} else {
			high = middle
		}
	}
	return low
}

// Empty reports whether there is no value.
func (t *Tree[V]) Empty() bool { return len(t.points)+len(t.parts) == 0 }

// Least returns the first time. The tree is not empty.
func (t *Tree[V]) Least() int64 {
	if t.parts != nil {
		return t.parts[0].At
	}
	return t.points[0].At
}

// part returns the number of the part that holds a time, or would.
func (t *Tree[V]) part(at int64) int { return max(0, pointsUpTo(t.parts, at)-1) }

// UpTo returns the last point whose time is at or less; nil if there is none.
func (t *Tree[V]) UpTo(at int64) *Point[V] {
	for t.parts != nil {
		t = t.parts[t.part(at)].Value
	}
	if n := pointsUpTo(t.points, at); n > 0 {
		return &t.points[n-1]
	}
	return nil
}

// AppendRange appends the values whose times are from first to last, both included.
func (t *Tree[V]) AppendRange(to []V, first, last int64) []V {
	for i := max(0, pointsUpTo(t.points, first)-1); i < len(t.points) && t.points[i].At <= last; i++ {
		if t.points[i].At >= first {
			to = append(to, t.points[i].Value)
		}
	}
	for i := t.part(first); i < len(t.parts) && t.parts[i].At <= last; i++ {
		to = t.parts[i].Value.AppendRange(to, first, last)
	}
	return to
}

// Put adds a value.
func (t *Tree[V]) Put(at int64, value V) {
	if right := t.insert(at, value); right != nil {
		left := *t
		*t = Tree[V]{parts: []Point[*Tree[V]]{{left.Least(), &left}, {right.Least(), right}}}
	}
}

// insert is Put below the root. A node that has become too large returns its later half.
func (t *Tree[V]) insert(at int64, value V) (right *Tree[V]) {
	if t.parts == nil {
		if t.points = slices.Insert(t.points, pointsUpTo(t.points, at), Point[V]{at, value}); len(t.points) > maxPoints {
			return &Tree[V]{points: splitPoints(&t.points)}
		}
		return nil
	}
	i := t.part(at)
	t.parts[i].At = min(t.parts[i].At, at)
	if right = t.parts[i].Value.insert(at, value); right == nil {
		return nil
	}
	if t.parts = slices.Insert(t.parts, i+1, Point[*Tree[V]]{right.Least(), right}); len(t.parts) > maxPoints {
		return &Tree[V]{parts: splitPoints(&t.parts)}
	}
	return nil
}

// splitPoints removes the later half of the points and returns it.
func splitPoints[V any](points *[]Point[V]) []Point[V] {
	half := len(*points) / 2
	later := append(make([]Point[V], 0, maxPoints+1), (*points)[half:]...)
	*points = slices.Delete(*points, half, len(*points))
	return later
}

// Delete removes the value of a time that has one. Nodes are not joined: they go when they are empty.
func (t *Tree[V]) Delete(at int64) {
	if t.parts == nil {
		n := pointsUpTo(t.points, at)
		t.points = slices.Delete(t.points, n-1, n)
		return
	}
	i := t.part(at)
	part := t.parts[i].Value
	if part.Delete(at); !part.Empty() {
		t.parts[i].At = part.Least()
	} else if t.parts = slices.Delete(t.parts, i, i+1); len(t.parts) == 1 {
		*t = *t.parts[0].Value
	}
}
