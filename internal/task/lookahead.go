package task

import (
	"bytes"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/operator/lookup"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// A lookahead begins the outside calls for tuples that are received and not executed; see package lookup. The task never
// blocks for an answer: it goes on taking messages, and Config.Wake tells it of one.
//
// Strategy backtrack delivers only the part of a frame that is answered, since its output waits for a snapshot, and none
// is taken within a delivery. Other strategies deliver whole frames, and the task pauses within one.
type lookahead struct {
	*loop
	calls  *lookup.Calls
	inputs []lookInput
	most   int  // tuples that are begun, of each input
	waits  bool // the consumer's cursor is on a tuple that is not answered yet
}

// A lookInput is what the machine has accepted on one input, and the operator has not executed.
//
//	executed ──┤ begun ├── cursor ──┤ frames ├── accepted
type lookInput struct {
	begun  []begun
	cursor tuple.Cursor
	frame  channel.Header // that the cursor is in; Count 0: none
	seen   msgid.Seq      // the last item that the cursor has passed
	frames recovery.Queue // copies, since the machine's are recycled; credit bounds them
}

// A begun tuple has its calls. Its number alone does not name it: under some strategies a restarted source counts anew.
type begun struct {
	source msgid.Incarnation
	seq    msgid.Seq
	ticket *lookup.Ticket
}

// startLookahead gives a task whose operator makes outside calls its lookahead.
func (c *consumer) startLookahead() {
	op := c.op.lookups
	if op == nil || op.Calls() == nil {
		return
	}
	calls, inputs := op.Calls(), len(c.cfg.Task.In)
	calls.Start(c.ctx, c.cfg.Task.Alias, c.cfg.Now, c.cfg.Wake)
	c.lookahead = &lookahead{loop: c.loop, calls: calls, inputs: make([]lookInput, inputs), most: lookup.Ahead(calls.InFlight(), inputs)}
}

// backlog returns how many items a channel's source may be ahead of its target; 0: only their bytes count.
func backlog(ch *topology.Channel) int {
	if ch.Target.Operator.Pessimism == topology.Optimistic {
		return 0
	}
	return lookup.Backlog(ch.Target.Operator.Semantics, len(ch.Target.In))
}

// frameSize returns the length at which a channel's frames are full. A source overshoots its backlog by a frame, so that is
// to hold no more items. Where loop.shorten ends frames by their items, this only bounds one whose items have suddenly shrunk.
func (cfg *Config) frameSize(ch *topology.Channel) int {
	items := backlog(ch)
	if items == 0 {
		return cfg.FrameSize
	}
	if cfg.Stopwatch != nil && cfg.Plan.Strategy.KeepsIDs() {
		items *= 8
	}
	return min(cfg.FrameSize, items)
}

// accepted implements recovery.Config.Accepted. An idle input is active from now on, and not only from its turn: until its
// answers come, the watermarks of the others would overtake its tuples. That need not be recorded, since no run of the task is repeated.
func (c *consumer) accepted(in recovery.Input, f channel.Frame) {
	if c.lookahead == nil {
		return
	}
	f.Raw = bytes.Clone(f.Raw)
	c.lookahead.inputs[in].frames.Push(f)
	if c.clock.eventTime.active(in); c.clock.hinted != nil {
		c.clock.hinted[in] = hint{}
	}
}

// runnable implements recovery.Config.Runnable.
func (c *consumer) runnable(in recovery.Input, first, last msgid.Seq) uint64 {
	if c.sink.preview.Answered != nil {
		return remote{c}.portion(in, first, last)
	}
	if c.lookahead != nil {
		p := &c.lookahead.inputs[in]
		last = min(last, p.seen)
		for i := 0; i < len(p.begun) && p.begun[i].seq <= last; i++ {
			if !p.begun[i].ticket.Done() {
				last = p.begun[i].seq - 1
			}
		}
	}
	return uint64(max(last+1, first) - first)
}

// begin begins calls as far as there is room. It reports whether it has begun any.
func (l *lookahead) begin() (some bool) {
	if (l.phase.trial != 0 || l.phase.parked) && l.work.Kind == 0 { // a trial does no more than its proofs need
		return false
	}
	l.calls.Turn()
	most := l.most
	if l.cfg.Wake == nil { // calls take no time, and a test is to see frames that are answered in part
		most = l.calls.InFlight()
	}
	for in := range l.inputs {
		for len(l.inputs[in].begun) < most && l.beginNext(in) {
			some = true
		}
	}
	return some
}

// beginNext begins the calls for the next tuple of an input. It reports whether there is one.
func (l *lookahead) beginNext(in int) bool {
	p, ch := &l.inputs[in], l.cfg.Task.In[in]
	for l.err == nil {
		if p.frame.Count == 0 {
			if p.frames.Len() == 0 {
				return false
			}
			f := p.frames.Pop()
			l.checkShape(ch, &f)
			p.frame = f.Header
			p.cursor.Reset(f.Payload(), ch.Origin(f.First))
			continue
		}
		item, err := p.cursor.Next()
		p.seen = p.cursor.Seq()
		switch {
		case err != nil, item == tuple.None: // executeFrame reports the error when it comes there
			p.seen, p.frame.Count = p.frame.Last(), 0
		case item == tuple.Data:
			p.begun = append(p.begun, begun{p.frame.Incarnation, p.seen, l.op.lookups.Begin(p.cursor.Tuple())})
			return true
		}
	}
	return false
}

// calledFor returns the calls for a tuple of the delivered frame. It drops those before it: a machine has taken their
// tuples back, or they were given up without being executed.
func (l *lookahead) calledFor(seq msgid.Seq) *lookup.Ticket {
	p := &l.inputs[l.work.Input]
	if len(p.begun) <= 1 { // it may have to begin one
		l.calls.Turn()
	}
	for len(p.begun) > 0 || l.beginNext(int(l.work.Input)) {
		if b := &p.begun[0]; b.seq == seq && b.source == l.work.Frame.Incarnation {
			return b.ticket
		}
		p.drop()
	}
	return nil
}

// drop drops the oldest tuple that is begun, if there is one.
func (p *lookInput) drop() {
	if len(p.begun) > 0 {
		p.begun[0] = begun{}
		p.begun = p.begun[1:]
	}
}

// answer passes the calls for such a tuple to the operator. If they are not done, the task waits.
func (l *lookahead) answer(seq msgid.Seq) {
	ticket := l.calledFor(seq)
	if l.waits = !ticket.Done(); !l.waits {
		l.op.lookups.Answer(ticket)
		l.inputs[l.work.Input].drop()
	}
}

// passFrame drops the tuples of the consumed frame that were given up without being executed.
func (l *lookahead) passFrame(in recovery.Input, f *channel.Frame) {
	for p := &l.inputs[in]; len(p.begun) > 0 && p.begun[0].source == f.Incarnation && p.begun[0].seq <= f.Last(); {
		p.drop()
	}
}

// outage returns the oldest outage that the next tuple of an input waits out; nil if there is none.
func (l *lookahead) outage() (oldest *lookup.Outage) {
	for in := range l.inputs {
		if p := &l.inputs[in]; len(p.begun) > 0 {
			for _, call := range p.begun[0].ticket.Calls {
				if o := call.Away(); o != nil && (oldest == nil || o.Since.Before(oldest.Since)) {
					oldest = o
				}
			}
		}
	}
	return oldest
}
