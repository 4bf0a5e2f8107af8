package task

import (
	"slices"

	"github.com/askback/askback/internal/connector/position"
	"github.com/askback/askback/internal/connector/reading"
	"github.com/askback/askback/spout"
)

// A storedPosition is the position of a spout in a snapshot that is stored.
type storedPosition struct {
	snapshot int // its number among those of this incarnation
	position []byte
}

// maxPositions bounds the positions that wait to be released. The log may keep a snapshot each second for minutes; of more than these every other one is
// dropped, so that the spout hears later of them.
const maxPositions = 256

// releasable returns the part of a spout's position that its Releaser is to get; nil if there is none.
func (c *Core) releasable(at []byte) []byte {
	if c.spout == nil || c.cfg.ReadOnly {
		return nil
	}
	source, own := position.Innermost(c.spout, at)
	if c.releaser, _ = source.(spout.Releaser); c.releaser == nil {
		return nil
	}
	return slices.Clone(own)
}

// release takes note of a stored snapshot, and tells the spout from which position on a restored task would read. Kept is how many snapshots, the newest ones, a restore may begin
// at.
func (c *Core) release(at []byte, kept int) {
	c.snapshots++
	if c.releaser == nil {
		return
	}
	if len(c.positions) == maxPositions {
		for k := range maxPositions / 2 {
			c.positions[k] = c.positions[2*k]
		}
		c.positions = slices.Delete(c.positions, maxPositions/2, maxPositions)
	}
	c.positions = append(c.positions, storedPosition{c.snapshots, at})
	if c.onProbation() {
		return
	}
	if r, ok := c.releaser.(reading.Reporter); ok {
		r.Stored(at)
	}
	oldest, n := c.snapshots-kept+1, 0
	for n < len(c.positions) && c.positions[n].snapshot <= oldest {
		n++
	}
	if n == 0 || kept == 0 {
		return
	}
	c.releaser.Release(c.positions[n-1].position)
	c.positions = slices.Delete(c.positions, 0, n)
}
