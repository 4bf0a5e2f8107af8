package executor

import (
	"slices"
	"time"

	"github.com/askback/askback/internal/eventtime"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/status/activity"
	"github.com/askback/askback/internal/status/hotkeys"
	"github.com/askback/askback/internal/task"
	"github.com/askback/askback/msgid"
)

// A State is a phase in the life of a task.
type State uint8

// The states of a task.
const (
	Starting   State = iota
	Running          // it consumes and emits
	Restoring        // it repeats the work of its predecessor
	Finishing        // its operator has finished; its end is not safe with its targets yet
	Complete         // it only answers peers
	Restarting       // it failed, and waits for its next start
	Failed           // it failed too often, or for a reason that a restart cannot cure
)

var stateNames = [...]string{"starting", "running", "restoring", "finishing", "complete", "restarting", "FAILED"}

func (s State) String() string { return stateNames[s] }

// Info is the state of a task. It is a copy, safe to keep.
type Info struct {
	Alias            msgid.Alias
	State            State
	Incarnation      msgid.Incarnation
	Restarts         int
	Done, Total      int64             // a spout's progress, in its own unit
	Lag              *int64            // how far a spout is behind an input without an end, in the same unit; nil: unknown, or it has an end
	Resumed          bool              // the first incarnation here was restored from an earlier process's log
	ResumedAt        int64             // Done at that moment
	Counters         recovery.Counters // of all incarnations here
	Consumed         uint64            // its position in its inputs: items consumed by all incarnations, each once
	Emitted          uint64            // its position in its outputs, likewise
	Core             task.Counters
	Lost             task.Lost // tuples given up by the operator's policy, by all incarnations, each once
	EventTime        eventtime.Progress
	Activity         []activity.Use   // of all incarnations here, and of the time between them
	Appends          activity.Latency // of determinants to the log: from the request until they are durable
	Recoveries       Recoveries       // of all incarnations here
	Snapshot         time.Time        // when the last snapshot was found durable; zero: none here yet
	Overflowed       uint64           // messages dropped by a full inbox; they are asked for again
	Retained         int              // bytes kept for resending
	Queued           int              // bytes received and not consumed
	OpenWindows      int              // see eventtime.Windower
	StateKeys        int              // entries of keyed state at the last snapshot
	StateBytes       int              // and their size
	HasSnapshot      bool             // its own log has a snapshot, so that Options.From is not needed any more
	KeepsState       task.StateKind   // the kind of its operator's state
	Quiesced         uint64           // the number of Config.Quiesce when the task was found quiescent; 0: it is not
	QuiescePositions uint64           // hash of its channel positions at that moment; see migrate.Positions

	Proven     uint64 // the last number of Config.Trial for which the task was proven; see task.Core.Proven
	Blocked    string // the channel without credit, if there is one
	Starved    string // the channel that recorded order waits for, if there is one
	Recovering bool   // the present incarnation was restored and has not caught up, even if it has finished again
	Since      time.Time
	LogError   error // why the log rejects appends just now
	Err        error // its last failure
}

// Info returns the state of the task.
func (e *Executor) Info() Info {
	uses := e.activity.Uses(time.Now())
	e.mu.Lock()
	defer e.mu.Unlock()
	i := e.info
	i.Activity, i.LogError = uses, e.refusal.err()
	return i
}

// HotKeys returns the most frequent keys of the newest tuples that came to the task by key, at most that many, and of how many tuples
// that is a sample.
func (e *Executor) HotKeys(most int) (keys []hotkeys.Key, of uint64) { return e.keys.Top(most) }

// Channels calls yield for each input and output of the task, with its position there: the items consumed or emitted, each once.
func (e *Executor) Channels(yield func(id msgid.Channel, emitted bool, items msgid.Seq)) {
	e.mu.Lock()
	in, out := slices.Clone(e.passed[0]), slices.Clone(e.passed[1])
	e.mu.Unlock()
	for i, p := range in {
		yield(e.opt.Config.Task.In[i].ID, false, p.Seq)
	}
	for i, p := range out {
		yield(e.opt.Config.Task.Out[i].ID, true, p.Seq)
	}
}

// appended counts an append to the task log, for its logger.
func (e *Executor) appended(took time.Duration) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.info.Appends.Observe(took)
}

// Changed returns a channel that is closed when the task's state changes next, or it comes to stand still.
func (e *Executor) Changed() <-chan struct{} {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.changed
}

// publish copies the state, on the task's goroutine.
func (e *Executor) publish(in *incarnation) {
	in.published = time.Now()
	e.publishProven(in)
	st := in.core.Status()
	e.mu.Lock()
	defer e.mu.Unlock()
	i := &e.info
	snapshots := i.Counters.Snapshots
	i.Counters = e.gone
	i.Counters.Add(st.Counters)
	if i.Counters.Snapshots > snapshots {
		i.Snapshot = in.published
	}
	emitted := i.Emitted
	i.Consumed, i.Emitted = items(st.Inputs), items(st.Outputs)
	e.passed = [2][]recovery.Position{append(e.passed[0][:0], st.Inputs...), append(e.passed[1][:0], st.Outputs...)}
	i.EventTime = progress(in, &i.EventTime, i.Emitted != emitted)
	i.Core = e.goneCore
	i.Core.Add(in.core.Counters())
	i.Lost = in.core.Lost()
	i.HasSnapshot = i.HasSnapshot || st.Counters.Snapshots > 0
	i.KeepsState = in.core.KeepsState()
	i.Overflowed, i.Retained, i.Queued = in.inbox.lost(), st.Retained, st.Queued
	i.StateKeys, i.StateBytes = in.core.StateSize()
	i.OpenWindows = in.core.OpenWindows()
	i.Done, i.Total = in.progress()
	i.Lag = in.lag()
	i.Blocked, i.Starved, i.LogError = "", "", e.refusal.err()
	if st.Blocked != recovery.NoOutput {
		i.Blocked = in.task.Out[st.Blocked].ID.String()
	}
	if st.Starved != recovery.NoInput {
		i.Starved = in.task.In[st.Starved].ID.String()
	}
	i.Recovering = st.Recovery.Open() && !in.core.Done()
	switch {
	case in.killed.Load(): // it is Restarting already
	case in.core.Done():
		e.setState(Complete)
	case st.Finished:
		e.setState(Finishing)
	case i.Recovering:
		e.setState(Restoring)
	default:
		e.setState(Running)
	}
	e.publishQuiesced(in)
	e.report(in, &st.Recovery)
	in.waiting, in.restoring = in.waits(i, e.opt.Config.Settings.Defaulted().HardBound), i.Recovering
	e.stall.look(in.published, in.waiting, &i.Counters)
	if e.streak.err != nil && !i.Recovering && e.further(in) {
		e.streak = streak{}
	}
}

// progress returns how far event time has come in a task, after what was published last.
func progress(in *incarnation, last *eventtime.Progress, emitted bool) eventtime.Progress {
	p := in.core.EventTime()
	p.Since, p.Quiet = last.Since, last.Quiet
	if p.Now != last.Now || p.Since.IsZero() {
		p.Since = in.published
	}
	if emitted || p.Quiet.IsZero() {
		p.Quiet = in.published
	}
	return p
}

func (e *Executor) setState(to State) {
	if e.info.State == to {
		return
	}
	e.info.State, e.info.Since = to, time.Now()
	e.notify()
}

func (e *Executor) notify() {
	close(e.changed)
	e.changed = make(chan struct{})
}

func (e *Executor) set(f func(*Info)) {
	e.mu.Lock()
	defer e.mu.Unlock()
	was := e.info.State
	f(&e.info)
	to := e.info.State
	e.info.State = was
	e.setState(to)
}
