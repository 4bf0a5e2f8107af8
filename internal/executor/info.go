package executor

import (
	"errors"
	"slices"
	"time"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/eventtime"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/status/hotkeys"
	"github.com/askback/askback/internal/task"
	"github.com/askback/askback/msgid"
)

// Info is a task's record, with what only its own process needs to know. It is a copy, safe to keep.
type Info struct {
	status.Task

	Since      time.Time     // when it entered its state
	Resumed    bool          // the first incarnation here was restored from an earlier process's log
	ResumedAt  int64         // Done at that moment
	Core       task.Counters // of all incarnations here
	Overflowed uint64        // messages dropped by a full inbox; they are asked for again
	Quiesced   uint64        // the number of Orders.Quiesce for which it stands still; 0: it does not
	Starved    string        // the channel that recorded order waits for, if there is one
	Recovering bool          // this incarnation was restored and has not caught up, even if it has finished
	Repeats    bool          // it is Recovering, and has work that needs no further input
	LogErr     error         // whose text is LogError
	Err        error         // whose text is Error
}

// Info returns the state of the task.
func (e *Executor) Info() Info {
	e.mu.Lock()
	i, eventTime := e.info, e.eventTime
	e.mu.Unlock()
	i.Activity, i.ProcessRefusedRequests = e.activity.Uses(time.Now()), e.requests.Counts()
	if i.State != status.Failed {
		i.Problem = e.Problem()
	}
	if e.readsFirst(&i) {
		i.FirstTuple = status.FirstRunning
	}
	if s := e.standby.Load(); s != nil && e.opt.KeepStandby {
		i.Standby = new(s.Status())
	}
	if eventTime.Uses() {
		i.EventTime = &eventTime
	}
	if i.LogErr = e.refusal.err(); i.LogErr != nil {
		i.LogError = status.OneLine(i.LogErr)
	}
	return i
}

// Marked returns the record as it leaves a worker: its private texts have the marks of package withhold.
func (i *Info) Marked() status.Task {
	t := i.Task
	t.Error = status.Marked(status.OfTask(t.Alias, i.Err), t.Error)
	t.LogError = status.Marked(i.LogErr, t.LogError)
	if t.Failure != nil {
		t.Failure = status.MarkedFailure(t.Alias, i.Err)
	}
	if t.Problem != nil {
		t.Problem = new(*t.Problem)
		t.Problem.Text = t.Problem.Marked
	}
	return t
}

// fail notes the state that an error has led to; nil forgets the last error.
func (i *Info) fail(to status.State, err error) {
	i.State, i.Err, i.Error, i.Failure = to, err, "", nil
	i.Fenced = errors.Is(err, checkpoint.ErrFenced)
	if err != nil {
		i.Error = status.OneLine(err)
	}
	if to == status.Failed {
		i.Failure = status.FailureOf(i.Alias, err)
	}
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

// publish copies the state, on the task's goroutine.
func (e *Executor) publish(in *incarnation) {
	in.published = time.Now()
	proven := in.core.Proven()
	st := in.core.Status()
	e.mu.Lock()
	defer e.mu.Unlock()
	i := &e.info
	snapshots := i.Counters.Snapshots
	in.core.Measure(&i.Task)
	in.core.Count(&i.Task)
	i.AddCounts(&e.gone)
	if i.Counters.Snapshots > snapshots {
		i.Snapshot = in.published
	}
	emitted := i.Emitted
	i.Consumed, i.Emitted = items(st.Inputs), items(st.Outputs)
	if in.core.CallsSink() { // no position counts these
		i.Consumed = i.Counters.Consumed
	}
	e.passed = [2][]recovery.Position{append(e.passed[0][:0], st.Inputs...), append(e.passed[1][:0], st.Outputs...)}
	e.eventTime = progress(in, &e.eventTime, i.Emitted != emitted)
	i.Core = e.goneCore
	i.Core.Add(in.core.Counters())
	if !i.HasSnapshot && in.core.HasSnapshot() {
		i.HasSnapshot = true
		e.opt.OnChange()
	}
	i.Overflowed, i.Starved = in.inbox.lost(), ""
	if st.Starved != recovery.NoInput {
		i.Starved = in.task.In[st.Starved].ID.String()
	}
	i.Recovering = st.Recovery.Open() && !in.core.Done()
	i.Repeats = i.Recovering && in.core.HasWork()
	switch {
	case in.killed.Load(): // it is Restarting already
	case in.core.Done():
		e.setState(status.Complete)
	case st.Finished:
		e.setState(status.Finishing)
	case i.Recovering:
		e.setState(status.Restoring)
	default:
		e.setState(status.Running)
	}
	e.publishOrders(in, proven)
	e.report(in, &st.Recovery)
	e.keepStandby(in)
	e.large.Store(i.StateStoredBytes > 0)
	in.waiting, in.restoring = in.waits(i, e.opt.Config.Settings.Defaulted().HardBound), i.Recovering
	e.stall.look(in.published, in.waiting, &i.Counters)
	if e.streak.err != nil && !i.Recovering && (e.unbegun && e.streak.failures == 0 || e.further(in)) {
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

func (e *Executor) setState(to status.State) {
	if e.info.State == to {
		return
	}
	e.info.State, e.info.Since = to, time.Now()
	e.opt.OnChange()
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
