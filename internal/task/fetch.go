package task

import (
	"github.com/askback/askback/internal/base/warm"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/transport"
	"github.com/askback/askback/topology"
)

// A task with hundreds of channels finds nothing of a channel in the processor's cache. A small frame then costs a
// dozen waits for memory, and little else. So before the task handles many messages or sealed frames, it fetches
// what all of them will need; see package warm.
type fetcher struct {
	channels []*topology.Channel
	inputs   []recovery.Input
	outputs  []recovery.Output
	sum      warm.Sum
}

// fetchBytes is how much of a message is fetched. The processor foresees the rest.
const fetchBytes = 1 << 10

// Fetch prepares for the messages that Receive is about to get. They may be anything.
func (c *Core) Fetch(payloads [][]byte) {
	f, t := &c.fetcher, c.cfg.Task
	for _, b := range payloads {
		f.sum.Bytes(b[:min(len(b), fetchBytes)])
	}
	f.channels, f.inputs, f.outputs = f.channels[:0], f.inputs[:0], f.outputs[:0]
	for _, b := range payloads {
		if ch := c.cfg.Plan.Channel(transport.ChannelOf(b)); ch != nil {
			f.channels = append(f.channels, ch)
			warm.Value(&f.sum, ch)
		}
	}
	for _, ch := range f.channels {
		switch t {
		case ch.Target:
			f.inputs = append(f.inputs, recovery.Input(ch.In))
		case ch.Source:
			f.outputs = append(f.outputs, recovery.Output(ch.Out))
			warm.Value(&f.sum, &c.outputs.channels[ch.Out].builder)
		}
	}
	c.fetchEnds()
}

// fetchSealed prepares for the frames that the machine is about to get.
func (l *loop) fetchSealed() {
	f := &l.fetcher
	f.inputs, f.outputs = f.inputs[:0], f.outputs[:0]
	for i := range l.outputs.sealed {
		out := l.outputs.sealed[i].output
		f.outputs = append(f.outputs, out)
		warm.Value(&f.sum, l.cfg.Task.Out[out])
	}
	l.fetchEnds()
}

func (l *loop) fetchEnds() {
	if m, ok := l.machine.(recovery.Fetcher); ok {
		m.Fetch(l.fetcher.inputs, l.fetcher.outputs)
	}
}
