package task

import (
	"slices"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/topology"
)

// skips checks that the tuples which a sink skips are those that it has written. They are, unless
// the logs have gone back or the program has changed. No snapshot is stored until that is known,
// so none of them is lost. It serves gather.Move.Expect, for any sink in the operator.
type skips struct {
	unchecked []unchecked
	used      bool // a snapshot may have waited for a check
	ended     bool // no more frames come
}

// An unchecked is a place in an input that has not come again yet.
type unchecked struct {
	gather.Check
	input   recovery.Input
	differs error
	owed    bool
}

func (u *unchecked) compare(f *channel.Frame) error {
	if upTo, err := f.Cut(f.First, u.Last.Seq); err != nil || upTo.After != u.Sum {
		return gather.Note(u.differs)
	}
	return nil
}

// expect is gather.Move.Expect.
func (d *sink) expect(k gather.Check, differs error) error {
	in := slices.IndexFunc(d.cfg.Task.In, func(ch *topology.Channel) bool { return ch.ID == k.Last.Channel })
	u, f := unchecked{Check: k, input: recovery.Input(in), differs: differs}, &d.work.Frame
	switch {
	case in < 0 || d.cfg.ReadOnly:
	case d.work.Kind == recovery.Deliver && d.work.Input == u.input && f.First <= k.Last.Seq && k.Last.Seq <= f.Last():
		return u.compare(f)
	case k.Last.Seq <= d.machine.Status().Inputs[in].Seq:
	case d.skips.ended:
		return gather.Note(differs)
	default:
		d.skips.unchecked, d.skips.used = append(d.skips.unchecked, u), true
	}
	return nil
}

// oweUnchecked makes these tuples a debt of the sources, which else might wait for a snapshot (C7).
func (d *sink) oweUnchecked() {
	for i := range d.skips.unchecked {
		if u := &d.skips.unchecked[i]; !u.owed {
			u.owed = true
			d.handle(recovery.Event{Kind: recovery.Written, Input: u.input, Value: uint64(u.Last.Seq)})
		}
	}
}

// checkFrame compares the checksums of a frame that reaches such places. It precedes the frame's
// tuples, since the sink may commit some before the frame has ended.
func (s *skips) checkFrame(in recovery.Input, f *channel.Frame) (err error) {
	s.unchecked = slices.DeleteFunc(s.unchecked, func(u unchecked) bool {
		if err != nil || u.input != in || u.Last.Seq > f.Last() {
			return false
		}
		err = u.compare(f)
		return err == nil
	})
	return err
}

// checkEnd fails the task, and reports false, if its input has ended before an unchecked place.
func (d *sink) checkEnd() bool {
	if d.skips.ended = true; len(d.skips.unchecked) > 0 {
		d.fail(gather.Note(d.skips.unchecked[0].differs))
	}
	return len(d.skips.unchecked) == 0
}
