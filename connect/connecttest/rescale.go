package connecttest

import (
	"fmt"
	"math/bits"

	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/task/guard"
)

// sourceName returns the name of the source's step after so many renames.
func sourceName(renames int) string {
	if renames == 0 {
		return "source"
	}
	return fmt.Sprint("source-", renames)
}

// divisible reports whether the source's input can go to another number of tasks.
func (s Source[T]) divisible(c *trial) bool {
	r := s.Open(c.t, c.Address).New()
	defer guard.Close(r)
	_, is := r.(savepoint.Carrier)
	return is
}

// rescale drains a run three times. The next program has another name for the source, and another number
// of tasks if the source can have that. For that, all tasks of the first run must have listed their partitions.
func (s Source[T]) rescale(c *trial) {
	c.connect()
	c.fill()
	numbers := []int{2, 3, 1, 5}
	if !s.divisible(c) {
		numbers = []int{2, 2, 2, 2}
	}
	for renames, tasks := range numbers {
		set := settings{Tasks: c.several(tasks), Renames: renames, Listing: renames == 0}
		r := c.start(set)
		if set.Listing {
			c.await(r, "all tasks to list their partitions", func(status) bool { return bits.OnesCount64(r.listed.Load()) == set.Tasks })
		}
		c.advance(r)
		if c.kill(r, true, renames == 1); renames == len(numbers)-1 {
			c.finish(r)
			return
		}
		close(r.drain)
		c.await(r, "the run to drain", func(status) bool { return false })
		if !r.drained { // the input has ended first
			c.check()
			return
		}
		c.got.beginIDs()
	}
}

// Leave and Enter make the recorder a savepoint.Carrier: it keeps no ids, and the suite calls beginIDs.
func (*recorder) Leave() ([]byte, error)     { return nil, nil }
func (*recorder) Enter([][]byte, bool) error { return nil }

// beginIDs notes that the state has moved to another plan, whose message ids begin again.
func (g *received) beginIDs() {
	g.mu.Lock()
	defer g.mu.Unlock()
	clear(g.byID)
	clear(g.last)
	g.spread.Store(true)
}
