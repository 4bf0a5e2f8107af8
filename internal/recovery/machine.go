package recovery

import (
	"cmp"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/msgid"
)

// A Tick is a moment: milliseconds since the task began, as its caller counts them.
type Tick uint64

// A Machine is the recovery strategy of one task. It is not safe for concurrent use.
type Machine interface {
	// Step takes one event and appends to do the actions that it leads to.
	Step(ev Event, do *Actions)
	// Capture appends to dst the machine's part of a snapshot: full, or as an increment to the one before.
	// It is called only on a Freeze or an Upload.
	Capture(dst []byte, full bool) []byte
	// Status returns the machine's account for its caller and observers. It is valid until the next Step.
	Status() *Status
}

// A Factory makes the machine of one task. The history is empty for a task that never ran.
type Factory func(Config, History) (Machine, error)

// A History is the machine's part of the records that a task's earlier incarnations left in the task log.
type History struct {
	Incarnation msgid.Incarnation
	Chain       [][]byte // results of Capture: a full snapshot, then its increments; empty if there is none
	// Determinants are the bodies of the Append actions that may follow the last snapshot, in order.
	Determinants [][]byte
	// Later are the results of Capture that came after the last snapshot of Chain, in order. Only a replay for a debugger has any: it begins
	// at an older snapshot than the newest.
	Later [][]byte
}

// A Port is one end of a virtual channel.
type Port struct {
	Number uint32 // the channel's number in the plan
	ID     msgid.Channel
	// Backlog is a number of items that fills the channel's window, however short they are; 0: there is none. Strategies
	// backtrack and barrier heed it.
	Backlog int
}

// A Pessimism is how much of a task is written to the log before its outputs are released.
type Pessimism uint8

const (
	Optimistic Pessimism = iota // only determinants are logged
	PerFrame                    // outputs and state change are logged frame by frame
	PerTuple                    // outputs and state change are logged tuple by tuple: the paper's experiment
)

// Config describes the task to its machine. New functions of strategies apply the defaults.
type Config struct {
	Self        msgid.Alias
	Incarnation msgid.Incarnation
	Plan        uint64 // the plan's version
	Inputs      []Port
	Outputs     []Port
	Spout       bool              // it has no inputs and is polled
	Timers      bool              // it is ticked, so its determinants must be recorded even with one input
	Held        func(in int) bool // see Turns
	Lagging     func() int        // likewise
	Pessimism   Pessimism         // Optimistic unless the operator is declared nondeterministic

	// LogAhead has a spout store its frames before it releases them. They wait for no pace longer than
	// MaxLinger, unless that is 0.
	LogAhead  bool
	MaxLinger Tick

	// Accepted is told of each frame that is queued for the operator, in the order of their delivery; nil: nobody is.
	Accepted func(in Input, f channel.Frame)
	// Runnable returns how many of the next items of an input, first to last, the operator can take without a wait for the
	// outside; nil: all. A strategy whose output waits for snapshots delivers no more than these.
	Runnable func(in Input, first, last msgid.Seq) uint64
	// Flow is started by a strategy that bounds its windows by time; nil: nothing is timed. It needs Emitted.
	Flow *Flow

	// Trial is the number of the trial on which all tasks begin when their program may have changed; 0: none. A strategy that repeats work
	// then makes nothing durable before Passed. Emitted returns the last item that the operator has emitted on an output, in an open frame too.
	Trial   uint64
	Emitted func(out int) msgid.Seq

	// Until makes a Recorder halt, in a replay for a debugger: at this position of each input, or,
	// in a spout, of each output. Nil: it does not halt.
	Until []msgid.Seq
	Bug   Bug // none, but in tests of tests

	// Window is the credit of a channel: how many bytes a source may be ahead of its target's consumed position. Default 1
	// MiB.
	Window int
	// SoftBound is how many retained bytes make a task urge its targets to take a snapshot. Default 1 MiB, or 64 KiB for each
	// output, if that is more: all of them would answer.
	SoftBound int
	// HardBound is how many retained bytes make a task stop consuming. Default 64 MiB, or four times SoftBound, or 512 KiB
	// for each of up to 512 outputs, if that is more.
	HardBound int
	// SnapshotEvery is the interval, in milliseconds, at which sinks start a wave of snapshots, or a coordinator
	// begins a checkpoint after the last one. Default 1000, or Crowd of the inputs or the outputs, if that is longer: each snapshot is
	// reported on all inputs.
	SnapshotEvery Tick
	// RetryEvery is the first delay, in milliseconds, before an ASK without effect is repeated; it doubles up to
	// RetryMax. Cheaper signals are repeated sooner. Defaults 250 and 2000.
	RetryEvery, RetryMax Tick
	// AckWindow is how many tuples of a channel may be unacknowledged. Only strategy ack waits so. Default 1.
	AckWindow int
	// MarkEvery is the first delay, in milliseconds, before a quiet channel repeats its high-water mark; it
	// doubles up to MarkMax. Defaults 20 and 1000, or, if that is longer, 4 for each output or Crowd of them, and four times that.
	MarkEvery, MarkMax Tick
	// MaxPending is how many tuples of a spout task may be on their way before it is not polled any more, by a
	// strategy that follows them. Default 100,000.
	MaxPending int
	// MessageTimeout is how long, in milliseconds, all that comes of a spout's tuple may take to be processed before
	// it is emitted again, by a strategy that follows it. Default 30,000.
	MessageTimeout Tick
}

// Defaulted returns c with every zero setting replaced by its default.
func (c Config) Defaulted() Config {
	c.Window = cmp.Or(c.Window, 1<<20)
	c.SoftBound = cmp.Or(c.SoftBound, max(1<<20, 64<<10*len(c.Outputs)))
	c.HardBound = cmp.Or(c.HardBound, max(64<<20, 4*c.SoftBound, 512<<10*min(len(c.Outputs), 512)))
	c.AckWindow = cmp.Or(c.AckWindow, 1)
	c.SnapshotEvery = cmp.Or(c.SnapshotEvery, max(1000, Crowd(len(c.Inputs)), Crowd(len(c.Outputs))))
	c.RetryEvery = cmp.Or(c.RetryEvery, 250)
	c.RetryMax = cmp.Or(c.RetryMax, 2000)
	c.MarkEvery = cmp.Or(c.MarkEvery, max(20, 4*Tick(len(c.Outputs)), Crowd(len(c.Outputs))))
	c.MarkMax = cmp.Or(c.MarkMax, max(1000, 4*c.MarkEvery))
	c.MaxPending = cmp.Or(c.MaxPending, 100_000)
	c.MessageTimeout = cmp.Or(c.MessageTimeout, 30_000)
	return c
}

// MostQueued returns how many bytes a target may queue on one channel. That is more than credits
// allow, since a task that was replaced receives the frames for which its successor gives credit.
func (c *Config) MostQueued() int { return c.HardBound + 4*c.Window }

// Crowd returns how often, in milliseconds, a task may send a signal on each of its channels: a task with n targets is one of about n, so together they send
// at most 16,000 signals a second however many there are.
func Crowd(channels int) Tick { return Tick(channels) * Tick(channels) / 16 }

// A Position is a position in a channel: how many items have passed, and their running checksum.
type Position struct {
	Seq msgid.Seq
	Sum uint32
}

// Status is a machine's account of itself.
type Status struct {
	Wake       Tick       // the next moment at which the machine needs Ticked; 0: none
	Replaying  bool       // it repeats recorded determinants
	Blocked    Output     // the output without credit (or the fullest one at the hard bound), or NoOutput
	Patient    bool       // a run may wait while an output is Blocked: that ends without the end of the run
	Starved    Input      // the input that the determinant log waits for, or NoInput
	Unlogged   bool       // the operator may not run, and only since the log has not made a record durable yet
	ReplayDebt bool       // it regenerates tuples that its targets have consumed before, beyond its bounds if need be
	Behind     bool       // a target has heard of more output than this incarnation has emitted
	Finished   bool       // the operator has finished
	Clean      bool       // it has no work, a durable snapshot covers all that it has done, and its targets' cover its output; only strategies with snapshots of bolts report it
	Unproven   bool       // it is on trial, and has not yet repeated all that the log holds of its work
	Inputs     []Position // consumed, for each input
	Outputs    []Position // emitted, for each output
	Tentative  bool       // its work since the last checkpoint may be rolled back, by a strategy that does so
	Fresh      bool       // it has yet to learn that its snapshot is of the last checkpoint, under such a strategy
	Retained   int        // bytes kept for resending
	Queued     int        // bytes received and not consumed
	Waiting    uint64     // tuples asked for that have not come yet
	Counters   Counters
	Recovery   Recovery

	// Unstored is how many tuples a spout has emitted behind its stored position, if Followed. Outputs do not
	// tell that: they begin anew with each incarnation, and count the reports to the ledger too.
	Unstored uint64
	Followed bool // the task is a spout whose tuples are followed to their ends

	// Unconsumed has, while the task is parked, the frames that wait on each input.
	Unconsumed [][]channel.Frame
	// Seen has, while the task is parked, the last item of each output that its target has or needs.
	Seen []msgid.Seq
	// Holders has, for each output, the incarnation of the parked target on whose word alone its
	// frames count as saved, or 0. It is nil if no target is parked.
	Holders []msgid.Incarnation
}

// Counters count this incarnation's tuples (and marks in the stream), unless a field is documented otherwise.
type Counters struct {
	Consumed   uint64 `json:"consumed"`
	Emitted    uint64 `json:"emitted"`
	Duplicates uint64 `json:"duplicates"` // dropped: already received (T1)
	Rejected   uint64 `json:"rejected"`   // frames and signals of an older incarnation, of another plan, or out of bounds (T4)
	Lost       uint64 `json:"lost"`       // given up, by a strategy that does
	Missed     uint64 `json:"missed"`     // asked for, for the first time
	Replayed   uint64 `json:"replayed"`   // received on the replay subject
	Resent     uint64 `json:"resent"`     // sent on the replay subject
	Asks       uint64 `json:"asks"`       // ASK signals sent
	Overflow   uint64 `json:"overflow"`   // frames dropped because the bounded buffer of frames that came out of order was full
	Snapshots  uint64 `json:"snapshots"`
	Appends    uint64 `json:"appends"`
}

// Add adds other to c.
func (c *Counters) Add(other Counters) {
	c.Consumed += other.Consumed
	c.Emitted += other.Emitted
	c.Duplicates += other.Duplicates
	c.Rejected += other.Rejected
	c.Lost += other.Lost
	c.Missed += other.Missed
	c.Replayed += other.Replayed
	c.Resent += other.Resent
	c.Asks += other.Asks
	c.Overflow += other.Overflow
	c.Snapshots += other.Snapshots
	c.Appends += other.Appends
}

// A Recovery is the account of how a restored task caught up with the lost incarnation.
type Recovery struct {
	Restored    bool      // this incarnation was restored from a log
	CaughtUp    bool      // it has consumed all that its sources had released when it greeted them
	Asked       msgid.Set // the tuples that it asked for until then
	Missed      uint64    // tuples in Asked
	Replayed    uint64    // tuples resent for them
	Reprocessed uint64    // tuples consumed again in the recorded turns
	Duplicates  uint64
}

// Open reports whether the account is open: the task is restored, and has not caught up yet.
func (r *Recovery) Open() bool { return r.Restored && !r.CaughtUp }

// CountReplayed counts tuples that were received on the replay subject.
func (s *Status) CountReplayed(n uint64) {
	s.Counters.Replayed += n
	if s.Recovery.Open() {
		s.Recovery.Replayed += n
	}
}

// CountDuplicates counts tuples that were received before.
func (s *Status) CountDuplicates(n uint64) {
	s.Counters.Duplicates += n
	if s.Recovery.Open() {
		s.Recovery.Duplicates += n
	}
}

// Trim cuts off and counts the duplicates of a frame that straddles a channel's accepted position.
// It rejects a frame whose items do not add up to its count, and reports false: it is as good as lost.
func (s *Status) Trim(f *channel.Frame, accepted msgid.Seq) bool {
	s.CountDuplicates(uint64(accepted + 1 - f.First))
	cut, err := f.Cut(accepted+1, f.Last())
	if err != nil {
		s.Counters.Rejected += uint64(f.Count)
		return false
	}
	*f = cut
	return true
}

// LargePosition is the size of a spout's position above which an increment holds only its changes.
const LargePosition = 32 << 10
