package recovery

import "github.com/askback/askback/internal/base/warm"

// A Fetcher is a machine that can bring the ends of its channels into the processor's cache; see package warm.
// That changes nothing. Each machine with a Core is one.
type Fetcher interface {
	Fetch(inputs []Input, outputs []Output)
}

// Fetch implements Fetcher.
func (c *Core) Fetch(inputs []Input, outputs []Output) {
	c.fetchEnds(inputs, outputs)
	for _, i := range inputs {
		ready := c.inlets[i].Ready.frames
		warm.Slice(&c.warm, ready[:min(1, cap(ready))])
	}
	for _, o := range outputs {
		retained := &c.outlets[o].Retained
		warm.Slice(&c.warm, retained.frames[retained.head:min(len(retained.frames), retained.head+2)])
	}
}
