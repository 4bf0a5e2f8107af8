package task

import (
	"slices"
	"sync"

	"github.com/askback/askback/internal/status"
)

// marks counts the items of a task's channels that are no tuples: watermarks, ends of inputs, roots
// of tuple trees. Each output channel counts its own.
type marks struct {
	before tally  // at the snapshot that this incarnation began with
	in     uint64 // of this incarnation, in consumed frames
	frame  uint64 // in the frame that is being consumed
}

// A tally is the marks among the first items of a task's inputs and outputs.
type tally struct {
	items   [2]uint64 // consumed, emitted
	in, out uint64
	all     bool // else those before some snapshot are missing
}

// Tallies keeps the counts of marks at the newest snapshots of a task, for its next incarnation in
// the same process. A snapshot does not hold them. The zero value is ready, and safe for concurrent use.
type Tallies struct {
	mu     sync.Mutex
	newest []tally
}

// maxTallies bounds Tallies; the oldest goes. A task is restored from one of its last few snapshots.
const maxTallies = 16

// tallyMarks notes the counts of marks for a snapshot. All frames are sealed.
func (c *Core) tallyMarks() {
	ts := c.cfg.Tallies
	if ts == nil {
		return
	}
	t := c.marks.before
	t.items, t.in, t.out = c.items(), t.in+c.marks.in, t.out+c.outputs.sealedMarks()
	ts.mu.Lock()
	defer ts.mu.Unlock()
	ts.newest = append(slices.Delete(ts.newest, 0, max(0, len(ts.newest)+1-maxTallies)), t)
}

// resumeMarks finds the counts of marks at the snapshot that the task was restored from.
func (c *Core) resumeMarks() {
	at := c.items()
	c.marks.before.all = at == [2]uint64{}
	if ts := c.cfg.Tallies; ts != nil {
		ts.mu.Lock()
		defer ts.mu.Unlock()
		for _, t := range ts.newest {
			if t.items == at {
				c.marks.before = t
			}
		}
	}
}

// items returns how many items the task has consumed and emitted.
func (c *Core) items() (at [2]uint64) {
	for _, p := range c.machine.Status().Inputs {
		at[0] += uint64(p.Seq)
	}
	for i := range c.outputs.channels {
		at[1] += uint64(c.outputs.channels[i].builder.Next() - 1)
	}
	return at
}

// measureMarks returns the marks among all items that the task has consumed and emitted.
func (c *Core) measureMarks() status.Marks {
	m := &c.marks
	return status.Marks{ConsumedMarks: m.before.in + m.in, EmittedMarks: m.before.out + c.outputs.sealedMarks(), AllMarks: m.before.all}
}

// putMark appends a mark to the open frame of every channel.
func (o *outputs) putMark(mark []byte) {
	for i := range o.channels {
		o.put(&o.channels[i], mark)
		o.channels[i].marks++
	}
}

func (o *outputs) sealedMarks() (n uint64) {
	for i := range o.channels {
		n += o.channels[i].marksSealed
	}
	return n
}
