package task

import (
	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/tuple"
)

// seeFrame looks for the first tuple in a frame that has come; see gather.Outage.Occupy.
func (d *sink) seeFrame(in int, f *channel.Frame) {
	d.occupying = d.occupying || !d.cfg.ReadOnly && d.frameHas(in, f, tuple.Data)
}

// occupy has the sinks occupy their output, and asks for the snapshot before which the machine delivers
// nothing. It reports whether the machine must not be asked for work yet.
func (d *sink) occupy() (waits bool) {
	switch {
	case d.phase.trial != 0 || d.phase.parked || d.machine.Status().Finished: // it only repeats earlier work
		return false
	case d.phase.onProbation() || d.heirs != nil: // a frame that is delivered would keep the snapshot from being taken
		d.phase.first.withheld = true
		return true
	}
	for _, occupy := range d.outage.Occupy {
		if err := occupy(d.ctx); err != nil {
			d.failCall("write", d.superseded(err))
			return true
		}
	}
	// No snapshot is stored before the checks, or within a replay, and both need input.
	if d.outage.Occupy = nil; len(d.skips.unchecked) == 0 && !d.machine.Status().Replaying {
		d.occupying = false
		d.handle(recovery.Event{Kind: recovery.Anchor})
	}
	return false
}
