package timeline

import (
	"slices"
	"sort"
)

// Ranks are times in their order, for counting those up to one. They are kept in blocks, so that a change moves few of
// them. Changes to nil ranks do nothing.
type Ranks struct{ blocks [][]int64 } // none is empty

const maxBlock = 1024

// block returns the index of the first block that ends at a time or later, or else that of the last one.
func (r *Ranks) block(at int64) int {
	return sort.Search(len(r.blocks)-1, func(i int) bool { return r.blocks[i][len(r.blocks[i])-1] >= at })
}

// Add adds a time.
func (r *Ranks) Add(at int64) {
	if r == nil {
		return
	}
	if len(r.blocks) == 0 {
		r.blocks = append(r.blocks, []int64{at})
		return
	}
	i := r.block(at)
	j, _ := slices.BinarySearch(r.blocks[i], at)
	b := slices.Insert(r.blocks[i], j, at)
	if r.blocks[i] = b; len(b) > maxBlock {
		r.blocks[i] = b[:maxBlock/2]
		r.blocks = slices.Insert(r.blocks, i+1, slices.Clone(b[maxBlock/2:]))
	}
}

// Remove removes a time that was added.
func (r *Ranks) Remove(at int64) {
	if r == nil {
		return
	}
	i := r.block(at)
	j, _ := slices.BinarySearch(r.blocks[i], at)
	if r.blocks[i] = slices.Delete(r.blocks[i], j, j+1); len(r.blocks[i]) == 0 {
		r.blocks = slices.Delete(r.blocks, i, i+1)
	}
}

// UpTo returns how many times are not after one.
func (r *Ranks) UpTo(at int64) (n int) {
	for _, b := range r.blocks {
		if b[len(b)-1] > at {
			j, _ := slices.BinarySearch(b, at+1)
			return n + j
		}
		n += len(b)
	}
	return n
}
