package timeline

// A Heap holds entries by the time at which they are due, and by their numbers where that is the same. The first is the next.
type Heap []Due

// A Due is when the entry of a number must be looked at.
type Due struct {
	At     int64
	Number uint64
}

func (d Due) before(other Due) bool {
	return d.At < other.At || d.At == other.At && d.Number < other.Number
}

// Add adds an entry.
func (c *Heap) Add(at int64, number uint64) {
	d := Due{at, number}
	*c = append(*c, d)
	h := *c
	i := len(h) - 1
	for i > 0 {
		above := (i - 1) / 4
		if !d.before(h[above]) {
			break
		}
		h[i], i = h[above], above
	}
	h[i] = d
}

// Remove removes the first.
func (c *Heap) Remove() {
	h := *c
	last := h[len(h)-1]
	if *c = h[:len(h)-1]; len(*c) > 0 {
		c.Replace(last.At, last.Number)
	}
}

// Replace puts another in the place of the first.
func (c Heap) Replace(at int64, number uint64) {
	d, i := Due{at, number}, 0
	for {
		least := i
		below := 4*i + 1
		for j := below; j < min(below+4, len(c)); j++ {
			if least == i && c[j].before(d) || least != i && c[j].before(c[least]) {
				least = j
			}
		}
		if least == i {
			break
		}
		c[i], i = c[least], least
	}
	c[i] = d
}
