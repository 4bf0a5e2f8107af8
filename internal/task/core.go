package task

import (
	"context"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/base/sizes"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/internal/connector/position"
	"github.com/askback/askback/internal/connector/reading"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/recovery/acker/tracking"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/task/unsaved"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/tuple"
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
type Core struct {
	cfg         Config
	ctx         context.Context // of the operator's calls; ends when the incarnation is stopped or superseded
	env         Env
	machine     recovery.Machine
	incarnation msgid.Incarnation
	run         uint64 // see checkpoint.History
	trial       uint64 // see Proven; 0: none, or it is over
	probation   probation
	away        error // see Away
	now         recovery.Tick

	bolt    bolt.Bolt
	watches []*unsaved.Watch // over the fields of the bolt that no snapshot holds
	spout   spout.Spout
	moves   portable // nil until it is needed
	outputs *outputs

	keyedState
	fileEnv  FileEnv // nil unless env is one
	writer   uint64  // see checkpoint.History
	promoted bool

	// The event loop; see handle.
	events  []recovery.Event // that the machine is still to handle
	scratch []byte           // for signals

	// The operator's work; see Work.
	work       recovery.Action // Deliver, Poll, RunTimer or Finish, until it is done
	call       call
	cursor     tuple.Cursor // over the frame of a Deliver
	skipped    int          // bytes of that frame before the payload of the cursor; see seek
	batch      tuple.Batch  // of the call of ExecuteFrame that runs or has failed
	group      group
	background gather.Background // nil unless the operator is such a sink
	unchecked  []unchecked
	heirs      []gather.Heir // until they have taken over
	adopted    []string      // their steps
	source     source
	lookahead  *lookahead // nil unless the operator makes outside calls
	retry      struct {
		waits bool // the cursor is on a tuple that is to be tried again
		tries int
		at    recovery.Tick
		pause recovery.Tick // the backoff, until a Tick has begun it
	}
	keyAt        recovery.Tick // see sampleKey
	sampled      tuple.Cursor  // over the frame of a sampled tuple
	determinants determinants
	eventTime    eventTime
	idleness     idleness
	holdUntil    recovery.Tick    // inputs that are ahead wait until then; see align.go
	origins      []int            // by input, once it is asked for
	answers      recovery.Actions // to requests for determinants
	local        []uint64         // an answer to a router

	load         Load
	appendedAt   recovery.Tick // when the last append began
	lastSnapshot int           // its bytes, with those of files since the one before
	filed        int           // bytes of files since then

	dueAt     recovery.Tick // of the operator's timer
	tickEvery recovery.Tick // the timer's interval; 0: there is none
	pollAt    recovery.Tick // an idle spout is asked again
	hurried   bool          // the spout was asked to hurry
	unhurried bool          // it need not hurry any more
	draining  bool          // as the machine knows it; see heed

	spared, sealAt int // polls of a quiescent spout; see spare

	tracker   *tracking.Tracker // nil unless the strategy follows tuples
	capture   *capture          // the snapshot under way
	era       int               // of the log; see LogWriter
	releaser  spout.Releaser    // the spout, or the source in it, if it is one; see release.go
	positions []storedPosition  // in snapshots that a restore may begin at
	snapshots int               // stored by this incarnation
	exports   int               // how many are under way
	chain     int               // snapshots since the last full one, that one included

	stateKeys, stateBytes int                // of keyed state, at the last snapshot
	storedBytes           int64              // of its files
	steps                 []status.StepState // the same by step; never changed, only replaced
	marks                 marks
	durable               status.Snapshots // of this incarnation

	stopping atomic.Bool // ctx has ended
	hailed   atomic.Bool // by Stop or Between, since the last look
	yielding atomic.Bool // see Yield
	looks    chan func() // see Between
	counters Counters
	lost     Lost
	late     Lost // as the operator has last counted
	closed   bool
	done     bool
	err      error

	poison []poison // see inheritPoison
	from   uint64
}

// Lost counts the tuples that an operator could not process and gave up by its declared policy, and those that came late. The counts are
// part of the task's snapshots, so that a restored task counts no tuple twice.
type Lost struct {
	Dead        uint64 // emitted on the stream of dead letters
	Dropped     uint64
	Late        uint64 // came too late, as the operator counts them: a bolt.LateCounter
	DroppedLate uint64 // of Late, those that the operator dropped; others read the rest
}

// Counters count the messages and calls that a core dropped or repeated. Dropped messages are sent again.
type Counters struct {
	Damaged  uint64 // messages with a wrong checksum, cut short, of another version
	Foreign  uint64 // messages of another plan, of a channel that is not ours, or of a sender that is not its end
	Retries  uint64 // calls of Execute, or outside calls, repeated after an error
	Replayed uint64 // tuples that a spout emitted again, since they were not processed in time
	Idle     uint64 // how often event time went on without an input
	Aligned  uint64 // how often an input that was ahead in event time began to wait for the others
}

// Add adds the counts of another incarnation.
func (c *Counters) Add(d Counters) {
	c.Damaged += d.Damaged
	c.Foreign += d.Foreign
	c.Retries += d.Retries
	c.Replayed += d.Replayed
	c.Idle += d.Idle
	c.Aligned += d.Aligned
}

// NewCore makes the task's operator and restores it to the end of its history. If it cannot, it closes the operator. Start
// begins its work. The operator's calls get ctx, which the caller ends when the incarnation is stopped or superseded.
func NewCore(ctx context.Context, cfg Config, history *checkpoint.History, env Env) (_ *Core, err error) {
	cfg.applyDefaults()
	c := &Core{cfg: cfg, env: env, lost: cfg.Lost, keyedState: newKeyedState(&cfg)}
	c.looks = make(chan func(), mostLooks)
	c.ctx = reading.WithTask(position.WithYield(ctx, &c.yielding), sourceTask{c})
	if !cfg.Rules.OwnSizeLimits() {
		c.ctx = sizes.WithLimit(c.ctx, sizes.Limit(sizes.Setting(ctx)))
	}
	context.AfterFunc(ctx, c.Stop)
	restored := false
	defer func() {
		if restored {
			return
		}
		if fault := c.stateFault(); fault != nil {
			_, err = recover(), fault
		}
		_ = Guard(cfg.Task.Alias, c.Close) // the operator may have panicked, and may again
	}()
	if err := c.restore(history); err != nil {
		if len(history.Chain)+len(history.Determinants) == 0 { // it only begins: there is nothing to restore
			return nil, err
		}
		return nil, fmt.Errorf("restore task %v: %w", cfg.Task.Alias, err)
	}
	c.inheritPoison()
	restored = true
	return c, nil
}

// machineConfig returns the machine's configuration, with the task's part of the plan.
func (c *Core) machineConfig(inc msgid.Incarnation) recovery.Config {
	m := c.cfg.Settings
	t := c.cfg.Task
	m.Self, m.Incarnation, m.Plan = t.Alias, inc, c.cfg.Plan.Version
	if c.cfg.Trial != nil {
		c.trial = c.cfg.Trial()
	}
	m.Trial, m.Emitted = c.trial, c.emitted
	m.Spout = t.Operator.Spout != nil
	m.Timers = t.Operator.TimedUnder(int(c.cfg.Rules))
	if c.cfg.Plan.MaxDrift > 0 && len(t.In) > 1 {
		m.Held = c.held
	}
	if len(t.In) > 1 {
		m.Lagging = c.lagging
	}
	m.Pessimism = recovery.Pessimism(t.Operator.Pessimism)
	if m.Pessimism != recovery.Optimistic { // an operator that makes outside calls is
		m.Accepted, m.Runnable = c.accepted, c.runnable
	}
	for _, ch := range t.In {
		m.Inputs = append(m.Inputs, recovery.Port{Number: ch.Number, ID: ch.ID, Backlog: backlog(ch)})
	}
	for _, ch := range t.Out {
		m.Outputs = append(m.Outputs, recovery.Port{Number: ch.Number, ID: ch.ID, Backlog: backlog(ch)})
	}
	return m
}

// Start begins the task's work: it has joined the transport.
func (c *Core) Start() {
	c.handle(recovery.Event{Kind: recovery.Started})
	c.oweUnchecked()
}

// Receive takes a message that came for the task. A damaged, foreign or forged one is counted and dropped.
func (c *Core) Receive(m channel.Message) {
	if channel.IsSignal(m.Payload) {
		c.receiveSignal(m)
		return
	}
	f, err := channel.Decode(m.Payload)
	if err != nil {
		c.counters.Damaged++
		return
	}
	ch := c.cfg.Plan.Channel(f.Channel)
	if m.Kind == channel.Control || f.Plan != c.cfg.Plan.Version || ch == nil || ch.Target != c.cfg.Task || ch.Source.Alias != m.From {
		c.counters.Foreign++
		return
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
		c.sourceIdle(ch.In, sig.Seq)
		return
	}
	c.handle(ev)
}

// Answered takes an answer of the log writer. An answer of an era that is over is void.
func (c *Core) Answered(a Answer) {
	switch {
	case a.Kind == LogLost:
		c.era = a.Era
		c.logLost()
	case a.Era != c.era:
	case a.Kind == RecordAppended:
		c.handle(recovery.Event{Kind: recovery.Appended})
	case a.Kind == FileStored:
		size := c.files.Stored()
		c.durable.Bytes += uint64(size)
		c.filed += int(size)
	case a.Kind == SnapshotStored:
		c.stored(a.Kept)
	}
}

// stored reports that the snapshot is durable. A sink may make its effects visible only now.
func (c *Core) stored(kept int) {
	if c.capture == nil {
		return
	}
	tentative := c.capture.tentative
	c.durable.Bytes += uint64(c.capture.size)
	c.durable.Took += time.Duration(c.now-c.capture.began) * time.Millisecond
	c.chain++
	c.lastSnapshot, c.filed = c.capture.size+c.filed, 0
	c.measureFiles()
	c.release(c.capture.position, kept)
	c.capture = nil
	if !tentative {
		c.commit()
	}
	c.handle(recovery.Event{Kind: recovery.Uploaded})
}

// logLost reports that the log has vanished or gone back, and that this incarnation has begun in it again. It replaces the
// outstanding answers.
func (c *Core) logLost() {
	if c.files != nil {
		c.files.Reset()
	} else if c.capture != nil {
		c.store.Abort()
	}
	c.capture, c.chain, c.positions = nil, 0, nil
	c.handle(recovery.Event{Kind: recovery.LogLost})
}

// Tick sets the time, in milliseconds since the task began.
func (c *Core) Tick(now recovery.Tick) {
	c.now, c.outputs.now = now, now
	if c.retry.pause > 0 {
		c.retry.at, c.retry.pause = now+c.retry.pause, 0
	}
	c.handle(recovery.Event{Kind: recovery.Ticked, Now: now, Pace: c.pace()})
	c.heed()
	c.sealDue(1)
	if at := c.tellAt(); at != 0 && now >= at && !c.source.woken.Load() {
		c.polled(true)
	}
}

// Idle seals the open frames that need not linger, so that no tuple waits for more input. The caller calls it when Work has reported false
// and no message waits. It reports whether there is work now.
func (c *Core) Idle() (work bool) {
	if c.heed(); c.draining {
		c.load = Load{}
	}
	c.sealDue(0)
	c.handle(recovery.Event{Kind: recovery.Idle})
	return c.capture != nil && !c.capture.encoded && !c.capture.stalled
}

// Turn is one turn for a caller that drives several cores on one goroutine: the time, if it is later, then Work, and Idle
// if that had nothing to do. It reports whether Work had.
func (c *Core) Turn(now recovery.Tick) (busy bool) {
	if now > c.now {
		c.Tick(now)
	}
	if c.err == nil {
		busy = c.Work()
	}
	if !busy && c.err == nil {
		c.Idle()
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
	if c.retry.waits {
		sooner(c.retry.at)
	} else if c.Lingers() {
		sooner(c.sealAfter())
	}
	sooner(c.pollAt)
	sooner(c.tellAt())
	if s := &c.source; s.away != nil && s.awayUntil > c.now {
		sooner(s.awayUntil)
	}
	if c.holdUntil > c.now {
		sooner(c.holdUntil)
	}
	if c.tickEvery > 0 && !c.machine.Status().Finished {
		sooner(max(c.now+1, c.dueAt))
	}
	return wake
}

// Stop makes Work return before the next tuple or batch. The end of ctx does the same a moment later. It may be called from any goroutine.
func (c *Core) Stop() {
	c.stopping.Store(true)
	c.hailed.Store(true)
}

// Yield ends the present poll of a spout after its next call. It may be called from any goroutine.
func (c *Core) Yield() { c.yielding.Store(true) }

// Err returns the error that stopped the core for good, or nil.
func (c *Core) Err() error { return c.err }

// Done reports whether all outputs of the task are safe with its targets, and its end is durable. It continues to answer
// its peers until it is stopped.
func (c *Core) Done() bool { return c.done }

// Status returns the machine's account of itself, valid until the next call.
func (c *Core) Status() *recovery.Status { return c.machine.Status() }

// Counters returns the counts of this incarnation.
func (c *Core) Counters() Counters {
	n := c.counters
	if c.lookahead != nil {
		n.Retries += c.lookahead.calls.Retries()
	}
	return n
}

// Lost returns the counts of all incarnations, as far as this one was restored.
func (c *Core) Lost() Lost {
	if op, ok := c.Operator().(bolt.LateCounter); ok && !(c.disk && c.closed) && c.stateFault() == nil { // its state holds the counts
		c.late.Late, c.late.DroppedLate = op.Late()
	}
	l := c.lost
	l.Late, l.DroppedLate = l.Late+c.late.Late, l.DroppedLate+c.late.DroppedLate
	return l
}

// Operator returns the bolt or the spout, for its owner to look at between calls.
func (c *Core) Operator() any {
	if c.spout != nil {
		return c.spout
	}
	return c.bolt
}

// Close closes the operator if it is an io.Closer, to release its outside resources, and then its state on disk.
func (c *Core) Close() error {
	if c.files != nil && !c.closed {
		_ = Guard(c.cfg.Task.Alias, func() error { c.Lost(); return nil })
		c.closed = true
		defer c.closeFiles()
	}
	if cl, ok := c.Operator().(io.Closer); ok {
		return cl.Close()
	}
	return nil
}
