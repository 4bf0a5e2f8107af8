package task

import (
	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/status/facts"
	"github.com/askback/askback/internal/task/guard"
	"github.com/askback/askback/msgid"
)

// An Env performs a core's actions beyond the task. It must not call the core from within its methods: Append and Store are
// answered later, on the task's goroutine, by Core.Answered. A LogWriter gives these answers.
type Env interface {
	// Send sends a message; the protocol handles losses. The payload may be used again after the call.
	Send(kind channel.Kind, to msgid.Alias, payload []byte)
	// Append appends a record of determinants to the task log, in an era. There is one at a time.
	Append(era int, record []byte)
	// Store stores a snapshot in the task log, in an era. There is one at a time.
	Store(era int, parts [][]byte, full bool)
}

// A Core is a task without its goroutine: one event in, actions performed in order. The executor drives it in
// production, the simulator in tests. It is not safe for concurrent use, but for Calling.
//
// It holds the loop and the drivers, and decides whose turn it is. None of them knows the Core.
type Core struct {
	loop
	source     source
	consumer   consumer
	sink       sink
	clock      clock
	timer      timer
	snapshots  snapshots
	savepoints savepoints

	call   call
	syncs  syncQueue
	facts  facts.Set
	late   Lost // as the operator has last counted
	closed bool

	paysDebt bool // its work has begun while it was parked and owed output; see handled.go
}

// Start begins the task's work: it has joined the transport.
func (c *Core) Start() {
	c.sink.beginStandIn()
	c.gateSinks()
	if c.op.typed != nil {
		c.op.typed.OmitHandled(c.handledBefore)
	}
	c.handle(recovery.Event{Kind: recovery.Started})
	c.sink.oweUnchecked()
}

// receive is Receive for a message that need not wait for a sync.
func (c *Core) receive(m channel.Message) {
	if channel.IsSignal(m.Payload) {
		c.receiveSignal(m)
		return
	}
	f, err := channel.Decode(c.owned(m.Payload))
	if err != nil {
		c.counters.Damaged++
		return
	}
	ch := c.cfg.Plan.Channel(f.Channel)
	if m.Kind == channel.Control || f.Plan != c.cfg.Plan.Version || ch == nil || ch.Target != c.cfg.Task || ch.Source.Alias != m.From {
		c.counters.Foreign++
		return
	}
	if c.phase.probation {
		c.noteFrame(ch.In, &f)
	}
	if c.sink.outage.Occupy != nil {
		c.sink.seeFrame(ch.In, &f)
	}
	c.handle(recovery.Event{Kind: recovery.FrameReceived, Input: recovery.Input(ch.In), Frame: f, Replay: m.Kind == channel.Replay})
}

func (c *Core) receiveSignal(m channel.Message) {
	sig, err := channel.DecodeSignal(m.Payload)
	if err != nil {
		c.counters.Damaged++
		return
	}
	ev := recovery.Event{Kind: recovery.SignalReceived, Signal: sig, InBand: m.Kind == channel.Data}
	ch := c.cfg.Plan.Channel(sig.Channel)
	switch {
	case sig.Plan != c.cfg.Plan.Version || ch == nil:
		c.counters.Foreign++
		return
	case recovery.FromSource(sig.Kind) && ch.Target == c.cfg.Task && ch.Source.Alias == m.From:
		ev.Input = recovery.Input(ch.In)
	case !recovery.FromSource(sig.Kind) && ch.Source == c.cfg.Task && ch.Target.Alias == m.From:
		ev.Output = recovery.Output(ch.Out)
	default:
		c.counters.Foreign++
		return
	}
	if sig.Kind == channel.Idle {
		c.clock.sourceIdle(ch.In, sig.Seq)
		return
	}
	if c.handle(ev); sig.Kind == channel.Ack {
		c.shorten(ev.Output)
	}
}

// Tick sets the time, in milliseconds since the task began.
func (c *Core) Tick(now recovery.Tick) {
	c.now, c.outputs.now = now, now
	c.consumer.beginBackoff()
	c.handle(recovery.Event{Kind: recovery.Ticked, Now: now, Pace: c.pace()})
	c.heed()
	c.sealDue(1)
	c.source.remind()
}

// Idle seals the open frames that need not linger, so that no tuple waits for more input. The caller calls it when Work has reported false
// and no message waits. It reports whether there is work now.
func (c *Core) Idle() (work bool) {
	if c.heed(); c.phase.draining {
		c.load = Load{}
	}
	c.sealDue(0)
	c.handle(recovery.Event{Kind: recovery.Idle})
	c.sink.idle()
	c.clock.watchHeld()
	return !c.suspended && c.snapshots.capture != nil && !c.snapshots.capture.encoded && !c.snapshots.capture.stalled
}

// Turn is one turn for a caller that drives several cores on one goroutine: the time, if it is later, then Work, and Idle
// if that had nothing to do. It reports whether Work had, or has now.
func (c *Core) Turn(now recovery.Tick) (busy bool) {
	if now > c.now {
		c.Tick(now)
	}
	if c.err == nil {
		busy = c.Work()
	}
	if !busy && c.err == nil {
		busy = c.Idle()
	}
	return busy
}

// Wake returns the next moment at which the core needs Tick without another event; 0: none.
func (c *Core) Wake() recovery.Tick {
	wake := c.machine.Status().Wake
	sooner := func(t recovery.Tick) {
		if t != 0 && (wake == 0 || t < wake) {
			wake = t
		}
	}
	if c.paused {
		sooner(c.consumer.retry.at)
	} else if len(c.outputs.open) > 0 {
		sooner(c.sealAfter())
	} else if c.Lingers() {
		sooner(max(c.now+1, c.outputs.resting.until))
	}
	sooner(c.source.pollAt)
	sooner(c.source.tellAt())
	if c.source.away != nil && c.source.awayUntil > c.now {
		sooner(c.source.awayUntil)
	}
	if c.sink.remindAt > c.now {
		sooner(c.sink.remindAt)
	}
	if c.clock.holdUntil > c.now {
		sooner(c.clock.holdUntil)
	}
	if c.clock.watch.warnAt > c.now {
		sooner(c.clock.watch.warnAt)
	}
	if c.timer.tickEvery > 0 && !c.suspended && !c.machine.Status().Finished {
		sooner(max(c.now+1, c.timer.dueAt))
	}
	return wake
}

// Stop makes Work return before the next tuple or batch. The end of ctx does the same a moment later. It may be called from any goroutine.
func (c *Core) Stop() {
	c.consumer.stopping.Store(true)
}

// Yield ends the present poll of a spout after its next call. It may be called from any goroutine.
func (c *Core) Yield() { c.source.yielding.Store(true) }

// Err returns the error that stopped the core for good, or nil.
func (c *Core) Err() error { return c.err }

// Done reports whether all outputs of the task are safe with its targets, and its end is durable. It continues to answer
// its peers until it is stopped.
func (c *Core) Done() bool { return c.done }

// Status returns the machine's account of itself, valid until the next call.
func (c *Core) Status() *recovery.Status { return c.machine.Status() }

// Operator returns the bolt or the spout, for its owner to look at between calls.
func (c *Core) Operator() any { return c.op.made }

// answered is Answered for an answer that need not wait for a sync.
func (c *Core) answered(a Answer) {
	c.snapshots.answered(a)
	c.releaseReads()
}

// Work runs the operator once: over one frame, or for one poll of the spout. It reports whether there was work.
// While a run is suspended it only passes files to the log.
func (c *Core) Work() (busy bool) {
	if c.toPark() {
		c.heed()
	} else if c.snapshots.rekeyed != nil {
		c.fail(c.snapshots.rekeyed)
		return false
	}
	if c.phase.passed() {
		c.handle(recovery.Event{Kind: recovery.Passed})
	}
	if c.suspended {
		return c.snapshots.storeFile()
	}
	c.openEmitters()
	defer c.shutEmitters()
	if c.sink.heirs != nil && !c.phase.onProbation() {
		c.takeOver()
		if c.err != nil {
			return false
		}
	}
	busy = c.snapshots.encodeSome()
	if c.sink.background != nil || c.sink.skips.used {
		if c.sink.oweUnchecked(); c.sink.covered() {
			c.snapshots.storeCapture()
		}
	}
	if l := c.consumer.lookahead; l != nil {
		if busy = l.begin() || busy; l.waits && !l.calledFor(c.consumer.cursor.Seq()).Done() {
			return busy
		}
		c.paused, l.waits = c.paused || l.waits, false // the frame goes on at the cursor's tuple
	}
	switch {
	case c.sink.waits():
		return busy
	case c.work.Kind == 0:
		c.nextWork()
		if c.work.Kind == 0 && c.cfg.Task.Operator.TimedUnder(int(c.cfg.Rules)) {
			c.nextWork() // a restored task may have come to the end of its record, and its timer is due before the next input
		}
	case c.consumer.retry.at > c.now:
		return busy
	}
	if c.err != nil {
		return false
	}
	if c.work.Kind == 0 || c.phase.probation && c.sink.withheld() || c.sink.outage.Away != nil && !c.sink.repeatAway() {
		return busy
	}
	c.outputs.volume.run, c.outputs.volume.next = 0, 0
	c.reads.runs++
	c.call.begin(&c.work)
	defer c.call.end()
	c.loans.Open()
	defer c.loans.Close()
	switch {
	case c.work.Kind == recovery.Deliver && c.op.spout != nil:
		c.source.takeAnswers()
	case c.work.Kind == recovery.Deliver:
		c.consumer.executeFrame()
	case c.work.Kind == recovery.Poll && c.tracker != nil:
		return c.source.pollFollowed() || busy
	case c.work.Kind == recovery.Poll:
		return c.source.poll() || busy
	case c.work.Kind == recovery.RunTimer && c.work.Value == 0:
		c.clock.decideIdle()
	case c.work.Kind == recovery.RunTimer && c.work.Value == Greeting:
		c.timer.greet()
	case c.work.Kind == recovery.RunTimer:
		c.timer.runTimer()
	case c.work.Kind == recovery.Finish:
		if c.sink.checkEnd() {
			c.consumer.finish()
		}
	}
	c.sink.catchUp()
	return true
}

// takeOver has the sinks take their output over when the probation has ended.
func (c *Core) takeOver() {
	c.sink.takeOver(c.snapshots.count, c.snapshots.capture != nil)
	if c.err == nil && c.sink.changed {
		c.handle(recovery.Event{Kind: recovery.Voided})
	}
}

// nextWork asks the machine for the operator's next run: its timer, if that is due, else a ready input.
func (c *Core) nextWork() {
	c.paysDebt = c.phase.parked && c.owes()
	if c.sink.occupying && (c.err != nil || c.sink.occupy()) {
		return
	}
	if c.op.typed != nil && c.op.typed.Ungreeted() {
		c.handle(recovery.Event{Kind: recovery.TimerDue, Value: Greeting})
	}
	if c.timer.tickEvery > 0 && c.now >= c.timer.dueAt && (c.phase.quiesce() == 0 || c.machine.Status().ReplayDebt) { // a debt may be one of ticks
		c.handle(recovery.Event{Kind: recovery.TimerDue, Value: uint64(c.cfg.Now().UnixNano())})
	}
	if (c.clock.due || c.clock.eventTime.overdue) && c.work.Kind == 0 && !c.phase.draining {
		c.clock.due = false
		c.handle(recovery.Event{Kind: recovery.TimerDue}) // refused, it comes again with the next hint
	}
	if c.work.Kind == 0 && !c.source.resting() {
		c.handle(recovery.Event{Kind: recovery.Ready})
	}
}

// pace takes the load of the moment, and returns the machine's part.
func (c *Core) pace() recovery.Pace {
	c.load, c.outputs.early = c.cfg.Load(c.outputs.early), 0
	if c.phase.quiesce() != 0 {
		c.load = Load{}
	}
	c.source.pace.Store(int64(c.load.Append))
	cost := c.snapshots.lastSnapshot + channelCost*(len(c.cfg.Task.In)+len(c.cfg.Task.Out))
	return recovery.Pace{Append: c.load.Append, Phase: c.load.Phase, Pressed: c.load.Pressed, Costly: cost >= c.cfg.SmallState}
}

// channelCost is about how many bytes of a snapshot cost as much as one channel does: its frame is
// sealed early, and it carries an urge and an ACK.
const channelCost = 2 << 10

// Rouse ends the rest of a spout.
func (c *Core) Rouse() { c.source.woken.Store(true) }

// Close closes the operator if it is an io.Closer, to release its outside resources, and then its state on disk.
func (c *Core) Close() error {
	if c.snapshots.files != nil && !c.closed {
		_ = guard.Call(c.cfg.Task.Alias, func() error { c.Lost(); return nil })
		c.closed = true
		defer c.snapshots.closeFiles()
	}
	if c.op.closer != nil {
		return c.op.closer.Close()
	}
	return nil
}
