package task

import (
	"cmp"
	"slices"
	"time"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/connector/gather"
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
	// Crowded reports whether a source may soon be out of credit.
	Crowded() bool
}

// A preview is how far a sink has seen the tuples that wait.
type preview struct {
	gather.Ledger // zero unless the sink has called Always

	// These are of the running Flush.
	begun bool
	next  []msgid.Seq // by input: the first item that was not shown
	ended bool        // an input has no more to show: it ends, or has a tuple that fails
}

func (r remote) Always(ledger gather.Ledger) {
	r.sink.gathers = true
	r.sink.preview = preview{Ledger: ledger, next: make([]msgid.Seq, len(r.cfg.Task.In))}
}

func (r remote) Policy() gather.Policy {
	op := r.cfg.Task.Operator
	return gather.Policy{
		Final:       op.OnError != topology.Fail && op.Retry.Times == 0,
		DeadLetters: op.OnError == topology.DeadLetter,
	}
}

func (r remote) Muted() bool { return r.cfg.ReadOnly }

// Finished reports that the task has taken all its input, also in an earlier incarnation.
func (r remote) Finished() bool { return r.machine.Status().Finished }

// portion returns how many items of a frame to deliver: those that the sink has written, or else one.
// The sink finds the others by Preview, and may leave them for a later write. So snapshots, which are
// taken between deliveries, keep up with a slow output.
func (r remote) portion(in recovery.Input, first, last msgid.Seq) uint64 {
	m, is := r.machine.(foreseer)
	if !is || r.sink.group.sink == nil || r.Muted() || r.unsure() || len(m.Upcoming(in)) == 0 {
		return uint64(last-first) + 1
	}
	return max(1, r.sink.preview.Answered(r.cfg.Task.In[in].ID, first, last))
}

func (r remote) Preview(more func() bool) {
	m, is := r.machine.(foreseer)
	if !is || r.blind() {
		return
	}
	p := &r.sink.preview
	if !p.begun {
		clear(p.next)
		p.begun, p.ended, p.next[r.work.Input] = true, false, r.sink.group.behind
	}
	for i := range r.cfg.Task.In {
		in := recovery.Input((int(r.work.Input) + i) % len(r.cfg.Task.In))
		if i == 0 && !r.show(in, &r.work.Frame, more) {
			continue
		}
		for _, f := range m.Upcoming(in) {
			if !r.show(in, &f, more) {
				break
			}
		}
	}
}

func (r remote) blind() bool { return r.sink.group.behind == 0 || r.unsure() }

// unsure reports whether the tuples that wait may never get their turn.
func (r remote) unsure() bool {
	return r.phase.trial != 0 || r.phase.parked || r.phase.orders().Doubt.Reshaped
}

// Hurried implements gather.Remote.
func (r remote) Hurried() bool {
	m, is := r.machine.(foreseer)
	if !is || r.blind() || !r.maySuspend() {
		return true
	}
	return r.sink.preview.ended || m.Crowded() || r.phase.drainOrdered() || r.machine.Status().Replaying
}

// Listen implements gather.Remote. An error ends the Flush.
func (r remote) Listen() error {
	if r.maySuspend() {
		r.seal()
		r.suspend()
	}
	return r.err
}

// Attend, called now and then in a long Flush, sends the dead letters of earlier tuples on, and the notes.
func (r remote) Attend() error {
	m, notes := r.machine.(recovery.Noter)
	if r.outputs.pending() || r.machine.Status().Retained > 0 || notes && m.NotesWait() {
		return r.Listen()
	}
	return r.err
}

func (r remote) Note(note []byte) {
	r.handle(recovery.Event{Kind: recovery.Noted, Reason: string(note)})
}

func (r remote) TakeNotes() [][]byte {
	if m, is := r.machine.(recovery.Noter); is {
		return m.TakeNotes()
	}
	return nil
}

func (r remote) Consumed() map[msgid.Channel]msgid.Seq { return r.sink.consumedByChannel() }

// maySuspend reports whether the task may handle messages within the running call. It may not if a
// step that is fused with the sink has emitted in this call, which a failure would take back.
func (r remote) maySuspend() bool {
	for i := range r.outputs.channels {
		if r.outputs.channels[i].call == r.outputs.call {
			return false
		}
	}
	return r.suspend != nil && r.err == nil && r.machine.Status().Patient
}

// show executes the tuples of a frame that were not shown yet, and reports whether it has come to the end.
// A tuple that fails or panics does so again in its turn, when the task can name it.
func (r remote) show(in recovery.Input, f *channel.Frame, more func() bool) (whole bool) {
	p := &r.sink.preview
	if f.Last() < p.next[in] {
		return true
	}
	var cur tuple.Cursor
	ch := r.cfg.Task.In[in]
	cur.Reset(f.Payload(), ch.Origin(f.First))
	skips := r.cfg.Skips()
	_ = guard.Call(r.cfg.Task.Alias, func() error {
		for more() {
			item, err := cur.Next()
			if whole = err == nil && item == tuple.None; whole || err != nil {
				break
			}
			p.ended = p.ended || item == tuple.End
			if item != tuple.Data || cur.Seq() < p.next[in] || p.Has(ch.ID, cur.Seq()) {
				continue
			}
			t := cur.Tuple()
			if r.mayGiveUp(t.ID(), skips) || cmp.Or(r.op.execute.Execute(r.ctx, t, r.outputs.main), t.Err()) != nil {
				break
			}
			p.next[in] = cur.Seq() + 1
		}
		return nil
	})
	if whole {
		p.next[in] = f.Last() + 1
	} else {
		p.ended = true
	}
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
