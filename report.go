package askback

import (
	"fmt"
	"time"

	"github.com/askback/askback/internal/eventtime"
	"github.com/askback/askback/internal/local"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// A Report is the account of a run. It is a copy, safe to keep.
type Report struct {
	Plan       *topology.Plan
	Strategy   strategy.Strategy
	Elapsed    time.Duration
	Resumed    bool       // the log of an earlier run was there, and this run went on from it
	Drained    bool       // the run ended by a drain, before the end of its input; see WithDrain
	Moved      bool       // the state has moved to this program, from a savepoint or from one with another plan
	Changes    []Change   // what has become of it then
	Kills      int        // tasks killed by package faults
	Recoveries []Recovery // in the order in which they ended
	Tasks      []TaskInfo // in the order of the plan

	// LostMessages counts messages that were lost on the way: there was no connection, writing to it failed, or a task
	// did not take them. Their tuples were asked for and sent again, unless the strategy promises less.
	LostMessages uint64
	Reconnects   uint64 // connections to the server that broke and were replaced

	ended time.Time
}

// A Change is one thing that has become of a step's state, when it moved to this program.
type Change struct {
	Step   string `json:"step"`
	Action string `json:"action"` // kept, added, removed, dormant, dropped, renamed, rescaled, converted or warning
	Detail string `json:"detail,omitempty"`
}

// Totals adds up what all tasks counted.
func (r *Report) Totals() (c Counts) {
	for i := range r.Tasks {
		c.Add(r.Tasks[i].Counts)
	}
	return c
}

// OperatorCounts is what the tasks of one operator counted together.
type OperatorCounts struct {
	Operator string
	Counts
}

// Operators adds up what the tasks of each operator counted, in the order of the plan.
func (r *Report) Operators() []OperatorCounts {
	var all []OperatorCounts
	for i := range r.Tasks {
		t := &r.Tasks[i]
		if n := len(all); n == 0 || all[n-1].Operator != t.Alias.Operator {
			all = append(all, OperatorCounts{Operator: t.Alias.Operator})
		}
		all[len(all)-1].Add(t.Counts)
	}
	return all
}

// Counts count events in a task, or in several, in all their incarnations of this process. All count tuples unless
// noted otherwise.
type Counts struct {
	Consumed    uint64
	Emitted     uint64
	Missed      uint64 // asked for by restored tasks
	Replayed    uint64 // resent to restored tasks, and received
	Resent      uint64 // sent again, for any reason
	Duplicates  uint64 // received again and dropped, before an operator saw them
	Lost        uint64 // given up on the way, which only strategies that promise at most once do
	Reemitted   uint64 // emitted again by a spout, since they were not processed in time; only under strategy.Acker
	Retries     uint64 // calls of Execute repeated after an error
	Dead        uint64 // sent to dead letters, as the operator's policy declares; each once, over all restores
	Dropped     uint64 // dropped, as the operator's policy declares; each once, over all restores
	Late        uint64 // came after their window was closed; each once, over all restores
	DroppedLate uint64 // of Late, those that were dropped, as the program declares; steps read the others
	Unmatched   uint64 // found no row in an Enrich; each once, over all restores
	Snapshots   uint64 // snapshots that became durable
}

// Add adds other to c.
func (c *Counts) Add(other Counts) {
	c.Consumed += other.Consumed
	c.Emitted += other.Emitted
	c.Missed += other.Missed
	c.Replayed += other.Replayed
	c.Resent += other.Resent
	c.Duplicates += other.Duplicates
	c.Lost += other.Lost
	c.Reemitted += other.Reemitted
	c.Retries += other.Retries
	c.Dead += other.Dead
	c.Dropped += other.Dropped
	c.Late += other.Late
	c.DroppedLate += other.DroppedLate
	c.Unmatched += other.Unmatched
	c.Snapshots += other.Snapshots
}

// A ProblemKind is a kind of problem.
type ProblemKind string

// The kinds of problem.
const (
	ProblemCall      ProblemKind = "call"      // a call of the operator does not return
	ProblemOutage    ProblemKind = "outage"    // a system outside is not available
	ProblemRestarts  ProblemKind = "restarts"  // the task fails again and again
	ProblemLog       ProblemKind = "log"       // the task log takes nothing
	ProblemCredit    ProblemKind = "credit"    // a target consumes nothing
	ProblemRetention ProblemKind = "retention" // a target stores no snapshot, so the task may forget nothing
	ProblemOrder     ProblemKind = "order"     // a source does not send again what the recorded order has next
	ProblemInput     ProblemKind = "input"     // input waits, and the task does not consume it

	// Warnings: the task still works, and the run counts as ready.
	ProblemMemory  ProblemKind = "memory"  // its state nears the memory of the process
	ProblemRoom    ProblemKind = "room"    // its state nears the room of the task log
	ProblemRefused ProblemKind = "refused" // its webhook refuses all deliveries
	// ProblemBadRows keeps the result of a table at its last good round, until the rows are corrected.
	ProblemBadRows ProblemKind = "bad_rows"
)

// A Problem keeps a task from its work, for a while or for good.
type Problem struct {
	Task  msgid.Alias
	Kind  ProblemKind
	Since time.Time
	Text  string // one line: operator, task, and what it waits for
	// WaitsFor is the task at the other end of the channel that this one waits for; nil for a problem of its own.
	WaitsFor *msgid.Alias
}

// Problems returns the problems that are not the consequence of another one, in the order of the plan.
func (p *Progress) Problems() []Problem { return causes(p.Tasks) }

// Problems returns the problems at the end of the run that were not the consequence of another one, in the order of the plan.
func (r *Report) Problems() []Problem { return causes(r.Tasks) }

// A Progress is how far a run is.
type Progress struct {
	Done, Total int64 // of all spouts, in their unit; Total is 0 if they do not know
	Resumed     int64 // how much of Done an earlier run had done
	Elapsed     time.Duration
	Tasks       []TaskInfo // in the order of the plan

	plan *topology.Plan
}

// A TaskState is what a task is doing.
type TaskState uint8

// The states of a task.
const (
	Starting   TaskState = iota
	Running              // it consumes and emits
	Restoring            // it repeats what the lost incarnation had done
	Finishing            // its operator has finished; its end is not safe with its targets yet
	Complete             // it only answers peers any more
	Restarting           // it failed, and waits for its next start
	Failed               // it failed too often, or for a reason that a restart cannot cure
)

// String returns the state in a word, such as "running".
func (s TaskState) String() string {
	if int(s) >= len(status.States) {
		return fmt.Sprintf("state(%d)", uint8(s))
	}
	return string(status.States[s])
}

// TaskInfo is how a task stands.
type TaskInfo struct {
	Alias       msgid.Alias
	State       TaskState
	Since       time.Time // when it entered the state
	Incarnation msgid.Incarnation
	Restarts    int
	Done, Total int64 // a spout's progress, in its own unit
	Resumed     bool  // its first incarnation here went on from an earlier run's log
	ResumedAt   int64 // Done at that moment
	Counts      Counts
	Retained    int      // bytes kept for resending
	OpenWindows int      // windows that have yet to be closed, one for each key; of overlapping ones their common parts
	Blocked     string   // the channel that takes nothing just now, such as "split.1>count.3"; "" if there is none
	Starved     string   // the channel that a restored task waits for; "" if there is none
	LogError    error    // why the log takes nothing just now
	Err         error    // why it failed last
	Problem     *Problem // that keeps it from its work; nil: nothing does

	eventTime *eventtime.Progress
}

// A Recovery is the account of how a task was restored. Its phases follow one another.
type Recovery struct {
	Alias       msgid.Alias
	Cause       error // why the last incarnation ended
	RolledBack  bool  // the task was restored only because another one failed
	Promoted    bool  // its standby has taken over
	Incarnation msgid.Incarnation
	Asked       msgid.Set // tuples that it asked its sources for
	Missed      uint64    // tuples asked for
	Replayed    uint64    // tuples resent for them
	Reprocessed uint64    // tuples consumed again that the lost incarnation had consumed
	Duplicates  uint64    // tuples dropped because they were there already

	Start  time.Duration // from the loss until the next incarnation was begun
	Load   time.Duration // until its log was read
	Replay time.Duration // until it had caught up
	Took   time.Duration // all together
}

// A GivenUp is a tuple that an operator could not process, and whose loss its policy declares.
type GivenUp struct {
	Task   msgid.Alias
	Policy topology.ErrorPolicy // DeadLetter or Drop
	ID     msgid.ID
	Err    error       // of the last try
	Tuple  tuple.Tuple // safe to keep
}

// An EventKind is a kind of event.
type EventKind uint8

// The kinds of event.
const (
	// Disconnected: the connection broke, for the reason in Err. It is being replaced.
	Disconnected EventKind = iota + 1
	// Reconnected: the connection was replaced. Messages were lost in between.
	Reconnected
	// SlowConsumer: a task did not take its messages, and the newest were dropped.
	SlowConsumer
	// Denied: the server's permissions forbid a subject, named in Err. Reported for the 1st, 2nd, 4th, 8th … time.
	Denied
	// Foreign: a message came that no task sent, on the subject in Err. It was dropped. Reported as Denied is.
	Foreign
	// ConnectionError is any other error that the client library or the server reports.
	ConnectionError
	// Closed: the connection has ended for good.
	Closed
	// StoreFailed: the store of the server in this process takes no writes, for the reason in Err, such as a full disk. The
	// run waits, and goes on by itself when the cause is removed.
	StoreFailed
	// StoreBack: the store takes writes again.
	StoreBack
	// Undrained: another program wrote the log, and did not drain it. This one goes on, since it has repeated all that the
	// log can check; Err says what it cannot.
	Undrained
	// Notice: a source, a sink or the run tells its user something, in Err, such as where it listens.
	Notice
	// StateMoves: the tasks begin from a savepoint, or from the state of a program with another plan. Err says from which, and
	// has a line for each Change.
	StateMoves
	// Saved: a savepoint of WithSavepointEvery is written, to the file in Err.
	Saved
	// NotSaved: such a savepoint, or the one that a drain leaves, has failed for the reason in Err.
	NotSaved
)

// String returns the kind in words.
func (k EventKind) String() string { return local.EventKind(k).String() }

// An Event is what happened to a connection to the NATS server, of which a run has two, or to the store of the server in
// this process; or something that was noticed about an operator.
type Event struct {
	Kind       EventKind
	Connection string // "data" or "control"; "store" for the store; "log" and "state" for these; for an operator its name
	Err        error  // may be nil
}

// String returns the event as a line for logs.
func (e Event) String() string {
	return local.Event{Kind: local.EventKind(e.Kind), Source: e.Connection, Err: e.Err}.String()
}

// An OperatorTime is how far event time has come in an operator: in the slowest of its tasks.
type OperatorTime struct {
	Operator string
	At       time.Time     // zero: there has been no watermark, or all input has ended
	Ended    bool          // all input has ended
	Behind   time.Duration // the task that is furthest, of all operators
	Held     string        // what holds event time back, since when and by how much; "": nothing does
	Lateness *Lateness     // of the values that the operator gives their event time; nil: it gives none
}

// Lateness tells how many values came later than the bound that stream.AssignTime declares, and which bounds would have caught them.
type Lateness struct {
	Step                        string
	Bound                       time.Duration
	Behind                      uint64
	Catch99, Catch999, CatchAll time.Duration // 99 %, 99.9 % and all of them; 0 if there are none
	Ahead                       uint64        // values too far ahead, which did not move event time
}

// EventTime returns how far event time has come in each operator, in the order of the plan; nil if no step assigns event time.
func (p *Progress) EventTime() []OperatorTime { return operatorTimes(p.plan, p.Tasks, time.Now()) }

// EventTime returns how far event time had come in each operator at the end of the run, in the order of the plan; nil if no step assigns
// event time.
func (r *Report) EventTime() []OperatorTime { return operatorTimes(r.Plan, r.Tasks, r.ended) }
