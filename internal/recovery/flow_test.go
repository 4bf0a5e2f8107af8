package recovery

import (
	"testing"
	"time"

	"github.com/askback/askback/msgid"
)

func TestGrantsFollowTheCost(t *testing.T) {
	const us, ms = time.Microsecond, time.Millisecond
	// A phase is 40 deliveries, as large as grant and portion allow, on each of the first inputs.
	type phase struct {
		inputs         int
		item, delivery time.Duration
	}
	for name, c := range map[string]struct {
		inputs, yield int
		granted       uint64
		batches       bool
		phases        []phase
		least, most   int
	}{
		"nothing is known":  {inputs: 1, least: FirstGrant, most: FirstGrant},
		"slow":              {inputs: 1, phases: []phase{{1, 2 * ms, 0}}, least: 199, most: 200},
		"very slow":         {inputs: 1, phases: []phase{{1, time.Minute, 0}}, least: leastGrant, most: leastGrant},
		"fast":              {inputs: 1, yield: 1, phases: []phase{{1, us / 10, 0}}, least: 1 << 20, most: unlimited},
		"fast again":        {inputs: 1, phases: []phase{{1, 2 * ms, 0}, {1, us, 0}}, least: 10_000, most: 400_000},
		"slow at last":      {inputs: 1, phases: []phase{{1, us, 0}, {1, 2 * ms, 0}}, least: 199, most: 200},
		"inputs share":      {inputs: 4, phases: []phase{{4, 2 * ms, 0}}, least: 49, most: 100},
		"one input of many": {inputs: 100, phases: []phase{{1, 2 * ms, 0}}, least: 199, most: 200},
		"a slow target":     {inputs: 1, yield: 10, granted: 200, phases: []phase{{1, us, 0}}, least: 19, most: 20},
		"a round trip each": {inputs: 1, batches: true, phases: []phase{{1, 0, time.Second}}, least: 3000, most: 6000},
	} {
		f, emitted := Flow{Batches: c.batches}, 0
		f.Start(&Config{
			Inputs: make([]Port, c.inputs), Outputs: make([]Port, 1),
			Emitted: func(int) msgid.Seq { return msgid.Seq(emitted) },
		}, make([]Position, 1))
		f.SetGranted(0, c.granted)
		for _, p := range c.phases {
			for k := range 40 * p.inputs {
				in := Input(k % p.inputs)
				n := min(1000, f.Grant(in)/3, int(f.Portion(in)))
				emitted += n * c.yield
				f.Consumed(in, uint32(n), int64(p.delivery+time.Duration(n)*p.item))
			}
		}
		if got := f.Grant(0); got < c.least || got > c.most {
			t.Errorf("%s: a grant of %d, want %d to %d", name, got, c.least, c.most)
		}
	}
}
