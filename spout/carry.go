package spout

import (
	"bytes"
	"math"

	"github.com/askback/askback/internal/connector/source/position"
	"github.com/askback/askback/internal/connector/source/reading"
)

const leftForm = "generate "

// Leave implements savepoint.Carrier.
func (g *generated) Leave() ([]byte, error) { return g.Position([]byte(leftForm)), nil }

// Enter implements savepoint.Carrier. Each task goes on where the slowest earlier one was, and leaves out
// the calls that the others have made.
func (g *generated) Enter(left [][]byte, _ bool) error {
	var all position.Handover
	for _, data := range left {
		data, ok := bytes.CutPrefix(data, []byte(leftForm))
		tasks, next, earlier, valid := readPosition(data)
		if !ok || !valid || tasks != int64(len(left)) {
			return reading.ErrOtherSource
		}
		all.Add(position.Mark{Next: uint64(next)}, earlier)
	}
	earlier, least := all.Passed()
	if len(left) == int(g.parallel) { // there is nothing to leave out
		least = earlier[len(earlier)-1][g.index].Next
	}
	g.next = int64(min(position.First(min(least, uint64(g.end)), int(g.index), int(g.parallel)), math.MaxInt64))
	g.earlier = earlier
	return nil
}

// madeEarlier reports whether an earlier task has made the next call.
func (g *generated) madeEarlier() bool {
	g.earlier = g.earlier.From(uint64(g.next))
	done, _ := g.earlier.Of(uint64(g.next), uint64(g.next))
	return done
}
