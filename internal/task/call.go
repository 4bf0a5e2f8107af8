package task

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/task/guard"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/tuple"
)

// A call is the method of the operator that the core has called and that has not returned. The task's goroutine sets it
// once a frame; other goroutines read it, such as when the call does not return.
type call struct {
	method atomic.Uint32 // a recovery.ActionKind; 0: none
	input  atomic.Int32
	first  atomic.Uint64
	count  atomic.Uint32
}

func (c *call) begin(a *recovery.Action) {
	c.input.Store(int32(a.Input))
	c.first.Store(uint64(a.Frame.First))
	c.count.Store(uint32(a.Frame.Count))
	c.method.Store(uint32(a.Kind))
}

func (c *call) end() { c.method.Store(0) }

var methods = map[recovery.ActionKind]string{
	recovery.Deliver: "Execute", recovery.Poll: "Next", recovery.RunTimer: "Tick", recovery.Finish: "Finish",
}

// Calling returns the method of the operator that is running, Execute, Next, Tick or Finish, and for Execute the message
// ids of the frame that it processes; "" if none is running. It may be called from any goroutine.
func (c *Core) Calling() (method string, first, last msgid.ID) {
	kind := recovery.ActionKind(c.call.method.Load())
	input, seq := int(c.call.input.Load()), msgid.Seq(c.call.first.Load())
	if kind == recovery.Deliver && input < len(c.cfg.Task.In) {
		channel := c.cfg.Task.In[input].ID
		first = msgid.ID{Channel: channel, Seq: seq}
		last = msgid.ID{Channel: channel, Seq: seq + msgid.Seq(max(c.call.count.Load(), 1)) - 1}
	}
	return methods[kind], first, last
}

// called ends a call of the operator that has succeeded: its outputs stay, and the frames that it filled go to the machine.
// It reports whether there are any.
func (l *loop) called() (sealed bool) {
	if l.outputs.undo {
		l.outputs.call++
	}
	return l.outputs.volume.call > 0 && l.reportSealed()
}

// reportSealed is the rare part of called, which is inlined without it.
func (l *loop) reportSealed() bool {
	l.outputs.volume.call, l.outputs.volume.left = 0, false
	l.queueSealed()
	if l.drain(); l.rest != nil {
		l.rest()
	}
	return true
}

// handled ends a call of the operator that no tuple led to, and reports whether it has succeeded.
func (l *loop) handled(what string, err error) bool {
	if err = cmp.Or(err, l.outputs.err); err != nil {
		l.failCall(what, err)
		return false
	}
	l.called()
	l.determinants.done()
	return true
}

// consumed reports to the machine that the operator has done its work.
func (l *loop) consumed() {
	l.called()
	l.maps.Tidy()
	l.work = recovery.Action{}
	l.handle(recovery.Event{Kind: recovery.Consumed})
}

// end closes every channel with an end mark: the operator will emit no more.
func (l *loop) end() {
	l.called()
	l.work = recovery.Action{}
	l.reads.finished = true
	l.outputs.end()
	l.queueSealed()
	l.drain()
	l.handle(recovery.Event{Kind: recovery.Ended})
}

// failCall fails the task with the error of a call that concerns no tuple.
func (l *loop) failCall(call string, err error) {
	var e *bolt.TupleError
	switch {
	case l.ctx.Err() != nil:
		err = context.Cause(l.ctx)
	case errors.As(err, &e): // of a step that is fused into the operator
		named := *e
		named.Alias, named.Position = l.cfg.Task.Alias, l.position()
		named.Skip = l.offer(l.blamed)
		err = bolt.Permanent(&named)
	default:
		err = fmt.Errorf("operator %q, %s of task %v: %w", l.cfg.Task.Operator.Name, call, l.cfg.Task.Alias, err)
	}
	if l.outputs.err != nil && l.ctx.Err() == nil { // the call would emit the same again
		err = bolt.Permanent(err)
	}
	l.fail(err)
}

// position returns how far the source of a spout is, in words; "" if it does not know.
func (l *loop) position() (text string) {
	p := l.op.progress
	if p == nil || l.op.spout == nil {
		return ""
	}
	_ = guard.Call(l.cfg.Task.Alias, func() error { // the operator may have panicked, and may again
		if done, total := p.Progress(); total > 0 {
			text = fmt.Sprintf("%d of %d", done, total)
		} else if done > 0 {
			text = fmt.Sprint(done)
		}
		return nil
	})
	return text
}

// deliver begins the work on the delivered frame, with a cursor before its first item.
func (l *loop) deliver(cur *tuple.Cursor) {
	ch, f := l.cfg.Task.In[l.work.Input], &l.work.Frame
	cur.Reset(l.lent(f.Payload()), ch.Origin(f.First))
	if l.tracker != nil {
		l.tracker.Deliver(ch.Number, f.Incarnation)
	}
	l.outputs.birth = f.Birth
}
