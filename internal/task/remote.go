package task

import (
	"cmp"
	"slices"
	"time"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/task/guard"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// remote implements gather.Remote.
type remote struct{ *consumer }

// A foreseer is a machine that will deliver each frame that it has accepted, whatever fails.
type foreseer interface {
	// Upcoming returns the frames that wait on an input, unless some of their tuples may be given up already.
	Upcoming(recovery.Input) []channel.Frame
}

func (r remote) Always()     { r.sink.gathers = true }
func (r remote) Muted() bool { return r.cfg.ReadOnly }

// Finished reports that the task has taken all its input, also in an earlier incarnation.
func (r remote) Finished() bool { return r.machine.Status().Finished }

func (r remote) Preview(more func() bool) {
	m, is := r.machine.(foreseer)
	if !is || r.blind() {
		return
	}
	for i := range r.cfg.Task.In {
		in := (int(r.work.Input) + i) % len(r.cfg.Task.In)
		ch := r.cfg.Task.In[in]
		if i == 0 && !r.show(ch, &r.work.Frame, r.sink.group.behind, more) {
			continue
		}
		for _, f := range m.Upcoming(recovery.Input(in)) {
			if !r.show(ch, &f, f.First, more) {
				break
			}
		}
	}
}

func (r remote) blind() bool {
	return r.sink.group.behind == 0 || r.phase.trial != 0 || r.phase.parked || r.phase.orders().Doubt.Reshaped
}

// Hurried implements gather.Remote.
func (r remote) Hurried() bool { return r.blind() || r.machine.Status().Replaying }

// Attend, called now and then in a long Flush, sends the dead letters of earlier tuples on. It does not if a
// step that is fused with the sink has emitted in this call, which a failure would take back. An error ends the Flush.
func (r remote) Attend() error {
	for i := range r.outputs.channels {
		if r.outputs.channels[i].call == r.outputs.call {
			return r.err
		}
	}
	if s := r.machine.Status(); r.suspend != nil && r.err == nil && s.Patient && (r.outputs.pending() || s.Retained > 0) {
		r.seal()
		r.suspend()
	}
	return r.err
}

// show executes the tuples of a frame from one on, and reports whether it has come to the end.
// A tuple that fails or panics does so again in its turn, when the task can name it.
func (r remote) show(ch *topology.Channel, f *channel.Frame, from msgid.Seq, more func() bool) (whole bool) {
	var cur tuple.Cursor
	cur.Reset(f.Payload(), originOf(ch, f.First))
	skips := r.cfg.Skips()
	_ = guard.Call(r.cfg.Task.Alias, func() error {
		for more() {
			item, err := cur.Next()
			if whole = err == nil && item == tuple.None; whole || err != nil {
				break
			}
			if item != tuple.Data || cur.Seq() < from {
				continue
			}
			t := cur.Tuple()
			if r.mayGiveUp(t.ID(), skips) || cmp.Or(r.op.execute.Execute(r.ctx, t, r.outputs.main), t.Err()) != nil {
				break
			}
		}
		return nil
	})
	return whole
}

// mayGiveUp reports whether a tuple may not be executed in its turn.
func (r remote) mayGiveUp(id msgid.ID, skips []string) bool {
	return id.Channel == r.cfg.Task.In[r.work.Input].ID && r.givenUp(id.Seq) ||
		slices.ContainsFunc(skips, func(name string) bool { return skippedSeq(name) == id.Seq }) ||
		slices.ContainsFunc(r.poison, func(x poison) bool { return x.id == id })
}

// A waited is an outage that a call waits out.
type waited struct {
	err   error
	since time.Time
}

func (r remote) Waits(outage error) {
	now, _ := r.waited.Load().(waited)
	if now.err == nil {
		now.since = r.cfg.Now()
	}
	now.err = outage
	r.waited.Store(now)
}

// CallAway returns the outage that the running call waits out, if it has told one. It may be called from any goroutine.
func (c *Core) CallAway() (since time.Time, err error) {
	now, _ := c.consumer.waited.Load().(waited)
	return now.since, now.err
}
