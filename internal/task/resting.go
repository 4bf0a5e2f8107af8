package task

import (
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/task/demand"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/topology"
)

const (
	// longestRest bounds how long a frame rests. Reports show the time of the last round, and sinks may go by it.
	longestRest recovery.Tick = 250
	// generations is that of package relation. The first watermark of a generation starts work, so it never rests.
	generations = 1000
)

// resting are the frames that have only watermarks of rounds, for which no task waits (package demand).
type resting struct {
	demand *demand.Demand // nil: no frame rests
	out    []*topology.Channel
	list   []*outputChannel
	until  recovery.Tick // when those in the list are due
	last   int64         // the watermark that was emitted last
}

// A rest is the part of an output channel that lets its frame rest.
type rest struct {
	afterMark msgid.Seq // the number of the item after the last watermark
	restsFrom int64     // the first watermark in its resting frame; 0: it is not in the list
}

// putWatermark appends a watermark to the open frame of every channel.
func (o *outputs) putWatermark(mark []byte, at int64) {
	r := &o.resting
	if r.demand == nil || at <= 0 || at >= overTime {
		o.putMark(mark)
		return
	}
	continues := r.last != 0 && r.last%generations == at%generations
	r.last = at
	for i := range o.channels {
		ch, to := &o.channels[i], r.out[i].Target
		if o.next(ch) != ch.afterMark {
			r.demand.Changed(to, at)
		}
		if continues && !ch.opened && !r.demand.Waits(to, at) {
			o.putResting(ch, mark, at)
		} else {
			o.put(ch, mark)
		}
		ch.marks++
		ch.afterMark = o.next(ch)
	}
}

// putResting appends a watermark, and does not open the frame. The frame gets no birth, which would count as latency.
func (o *outputs) putResting(ch *outputChannel, mark []byte, at int64) {
	birth := o.birth
	o.birth, ch.opened = 0, true
	o.put(ch, mark)
	o.birth, ch.opened, ch.appends = birth, false, 0
	o.recheck(ch)
	if ch.restsFrom != 0 {
		return
	}
	r := &o.resting
	if len(r.list) == 0 {
		r.until = o.now + longestRest
	}
	ch.restsFrom = at
	r.list = append(r.list, ch)
}

// rouse opens the resting frames that a task waits for, or all of them.
func (o *outputs) rouse(all bool) {
	r := &o.resting
	all = all || o.now >= r.until
	kept := r.list[:0]
	for _, ch := range r.list {
		if !all && !r.demand.Waits(r.out[ch.number].Target, ch.restsFrom) {
			kept = append(kept, ch)
			continue
		}
		ch.restsFrom = 0
		if !ch.opened && !o.empty(ch) {
			o.list(ch)
		}
	}
	r.list = kept
}
