package executor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/base/profile"
	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/eventtime"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/status/activity"
	"github.com/askback/askback/internal/status/hotkeys"
	"github.com/askback/askback/internal/status/refusals"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/task"
	"github.com/askback/askback/internal/task/guard"
	"github.com/askback/askback/internal/task/linger"
	"github.com/askback/askback/internal/task/migrate"
	"github.com/askback/askback/internal/transport"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/spout"
	"github.com/askback/askback/topology"
)

// Options describe a task and how to run it. New applies the defaults.
type Options struct {
	Config    task.Config
	Transport channel.Transport
	Log       checkpoint.Log     // nil: the strategy keeps no log, and a restarted task begins empty
	LogOption checkpoint.Options // how the log is written
	Base      *recovery.Base     // chooses the snapshot to restore; nil: the newest
	From      *migrate.Origin    // the log of another plan that the task continues from; nil: none
	Linger    *linger.Linger     // of all tasks of the process; nil: open frames do not wait

	// Sync returns when the entries of Log up to a position are on the disk. Nil: Log syncs each entry before it
	// answers, or no sync is wanted.
	Sync func(ctx context.Context, upTo checkpoint.Pos) error

	// Incarnations takes the begin records of a task without a Log, and so numbers its incarnations across processes. Its neighbours
	// know by that number that its sequence numbers begin anew. Nil: the task never runs in another process.
	Incarnations checkpoint.Log

	// StuckAfter is how long a task may be in one call of its operator, or wait for one channel without any progress, before
	// that is a problem. Default 10 s.
	StuckAfter time.Duration

	// Lost is the end of the task's last incarnation, if it was in another process. The first incarnation here is then a
	// recovery like any other, if it finds an earlier one in the log. Default: it is the run that resumes.
	Lost *Loss

	// Standby becomes the first incarnation; nil: none. Run closes it. With KeepStandby the executor has one
	// of its own for each later incarnation.
	Standby     *Standby
	KeepStandby bool

	// Memory returns how many bytes the process may take; 0: what its cgroup or the machine has.
	// LogRoom returns the bytes that the log has, and may have; 0: unknown. They may be nil, and must not block.
	Memory  func() int64
	LogRoom func() (used, limit int64)
	// MoreRoom tells a user how the log gets more room. Default: as on a cluster.
	MoreRoom string

	OnRecovery func(Recovery)  // called for each recovery when the task has caught up
	OnFailure  func(err error) // called for each failure that leads to a restart

	// OnReport is called when the task has done what its orders ask: it is proven, stands still, or
	// has come further on probation. OnChange is called then too, when its state changes,
	// and at its first snapshot. Both are called under the executor's lock.
	OnReport, OnChange func()
}

func (opt *Options) applyDefaults() {
	opt.StuckAfter = cmp.Or(opt.StuckAfter, 10*time.Second)
	if opt.OnChange == nil {
		opt.OnChange = func() {}
	}
	if opt.OnReport == nil {
		opt.OnReport = func() {}
	}
	opt.Config.Log = cmp.Or(opt.Config.Log, zap.NewNop()).With(zap.Stringer("task", opt.Config.Task.Alias))
}

// An Executor keeps one task running: it starts the next incarnation when one ends. Its methods may be called from any
// goroutine. Make it with New.
type Executor struct {
	opt Options

	mu        sync.Mutex
	current   *incarnation
	rules     rules.Rules       // of the next incarnation
	rested    msgid.Incarnation // its Config.Rested
	rests     msgid.Incarnation // see Rests
	info      Info
	eventTime eventtime.Progress // as last published, also before the task has met event time
	gone      status.Task        // its counts are those of the incarnations that have ended
	goneCore  task.Counters
	at        []recovery.Position // positions of the last incarnation
	unstored  uint64              // its recovery.Status.Unstored
	committed msgid.Set           // what its sink, or that of an earlier one, has committed
	position  []byte              // of a spout without a log
	lost      lost                // the last incarnation
	first     bool                // the present incarnation is the first here
	unbegun   bool                // the last one has failed before it ran
	begunAt   time.Time
	loaded    time.Time
	reported  bool
	stall     stall
	streak    streak
	warning   warning

	parking  parking
	retrying chan struct{} // holds a token while a reader waits for the task; see Read

	standby atomic.Pointer[Standby]
	large   atomic.Bool // its state is stored in files

	keys     hotkeys.Sample
	passed   [2][]recovery.Position // consumed and emitted, as last published
	panics   task.Panics
	activity activity.Account
	requests refusals.Tally // that its source has refused

	refusal     refusal      // why the log takes nothing
	silentSince atomic.Int64 // ns since 1970; when the first try of a call was left without an answer
}

// New returns the executor of a task. Run starts it.
func New(opt Options) *Executor {
	opt.applyDefaults()
	e := &Executor{opt: opt, first: true, rules: opt.Config.Rules, rested: opt.Config.Rested}
	e.retrying = make(chan struct{}, 1)
	e.opt.Config.Keys, e.opt.Config.Recycle = &e.keys, transport.Recycle
	if e.opt.LogOption.Pause == nil {
		e.opt.LogOption.Pause = e.pause
	}
	e.info = Info{Task: status.Task{Alias: opt.Config.Task.Alias, State: status.Starting}, Since: time.Now()}
	e.activity.Begin(e.info.Since, activity.Restoring, "")
	e.standby.Store(opt.Standby)
	e.parking.news = make(chan struct{}, 1)
	if opt.Lost != nil {
		e.lost = opt.Lost.here()
	}
	return e
}

// pause waits between tries of a call that the log does not answer. After silentTries, or silentTime, Info has the reason.
func (e *Executor) pause(ctx context.Context, attempt int) error {
	now := time.Now().UnixNano()
	if attempt <= 2 {
		e.silentSince.Store(now)
	}
	if attempt > silentTries || now-e.silentSince.Load() >= int64(silentTime) {
		e.refusal.set(errSilent)
	}
	return retry.Sleep(ctx, pauseBefore(attempt))
}

func pauseBefore(attempt int) time.Duration {
	return min(time.Second, 10*time.Millisecond<<min(attempt, 10))
}

// A try that is refused takes no time, so silentTries are about two seconds; one without an answer takes its own time limit.
const (
	silentTries = 7
	silentTime  = 2 * time.Second
)

var errSilent = errors.New("the log does not answer, or was not made yet")

// Run runs the task, incarnation after incarnation, until ctx ends (it returns nil) or the task has FAILED (it returns the
// error). All goroutines that it started have ended when it returns.
func (e *Executor) Run(ctx context.Context) (err error) {
	defer e.closeStandby()
	profile.Labelled(refusals.With(ctx, &e.requests), e.opt.Config.Task.Alias.String(), func(ctx context.Context) { err = e.run(ctx) })
	return err
}

func (e *Executor) run(ctx context.Context) error {
	policy := e.opt.Config.Task.Operator.Restart.Defaulted()
	pauses := retry.Backoff{Min: policy.Backoff, Max: policy.MaxBackoff}
	var stuck stuck
	for {
		caughtUp, err := e.incarnate(ctx)
		if ctx.Err() != nil {
			return nil
		}
		if errors.Is(err, ErrKilled) || errors.Is(err, errOutdated) || errors.Is(err, task.ErrRehearsed) || rolledBack(err) || e.parking.again(err) {
			e.set(func(i *Info) { i.State = status.Restarting; i.Restarts++ })
			continue
		}
		if errors.Is(err, task.ErrUndo) {
			e.set(func(i *Info) { i.State = status.Restarting; i.Restarts++ })
			_ = retry.Sleep(ctx, e.panics.Pause()) // the next incarnation finds that ctx has ended
			continue
		}
		poisoned := e.poisoned(err)
		outage := isOutage(err)
		failures := e.failed(err, caughtUp || poisoned, !outage && !poisoned)
		again := stuck.again(err)
		if failures = max(failures, again); (caughtUp || poisoned) && again <= 1 {
			pauses.Reset()
		}
		final := permanent(err) || e.panics.Ended(e.opt.Config.Task.Operator, err)
		if e.reemits() {
			failures = max(failures, e.panics.Again(err))
		}
		if failures >= policy.Attempts || final {
			if failures > 1 && !final {
				err = fmt.Errorf("failed %d times in a row, last: %w", failures, err)
			}
			if !is[*bolt.TupleError](err) { // that has the task's name already
				err = fmt.Errorf("task %v: %w", e.opt.Config.Task.Alias, err)
			}
			e.set(func(i *Info) { i.fail(status.Failed, err); i.Parkable = !e.unbegun && !ofLog(err) })
			e.activity.Begin(time.Now(), activity.Idle, "")
			return err
		}
		e.opt.Config.Log.Warn("task failed, will restart", zap.Duration("in", pauses.Next()), zap.Error(err))
		if e.opt.OnFailure != nil && !outage {
			e.opt.OnFailure(err)
		}
		e.set(func(i *Info) { i.fail(status.Restarting, err); i.Restarts++ })
		if e.backOff(ctx, &pauses); ctx.Err() != nil {
			return nil
		}
	}
}

// Revive prepares the executor of a task that has FAILED for another Run. The time for which it was left failed does not
// count as part of its recovery, and neither do its failures in a row.
func (e *Executor) Revive() {
	e.set(func(i *Info) {
		i.fail(status.Restarting, nil)
		i.Restarts++
		e.streak = streak{}
		if !e.lost.at.IsZero() {
			e.lost.detect, e.lost.at = 0, time.Now()
		}
	})
	e.activity.Begin(time.Now(), activity.Restoring, "")
}

// failed notes a failure, after progress or not, which counts or not. It returns how many count in a row.
func (e *Executor) failed(err error, progress, counts bool) int {
	e.mu.Lock()
	defer e.mu.Unlock()
	if progress {
		e.streak = streak{}
	}
	e.streak.add(err, counts)
	return e.streak.failures
}

// incarnate runs one incarnation. It returns the error that ended it, and whether it had made progress beyond the last one.
func (e *Executor) incarnate(ctx context.Context) (caughtUp bool, err error) {
	e.set(func(*Info) { e.begunAt = time.Now() })
	standby := e.takeStandby(ctx)
	if standby != nil {
		defer standby.Close()
	} else if e.large.Swap(false) && e.opt.Config.Task.Operator.Disk == nil {
		var collector sync.WaitGroup // the state is restored into the memory of the lost one, not beside it
		collector.Go(runtime.GC)
		defer collector.Wait()
	}
	cfg, writer, history, err := e.open(ctx, standby)
	if err != nil {
		return false, e.ended(nil, err)
	}
	calls, end := context.WithCancelCause(ctx)
	defer end(nil)
	in := &incarnation{task: cfg.Task, inbox: newInbox(), publish: e.publish, appended: e.appended, refusal: &e.refusal, activity: &e.activity, end: end, over: calls.Done()}
	in.stuckAfter = e.opt.StuckAfter
	in.gauge.linger, in.gauge.most = e.opt.Linger, cfg.Plan.MaxLinger
	in.gauge.depth = depth(cfg.Task.Operator, map[*topology.Operator]int64{})
	cfg.Wake, cfg.Load = in.inbox.wake, in.gauge.load
	if cfg.Demand != nil {
		cfg.Demand.Join(cfg.Task, cfg.Wake)
	}
	cfg.Wait = func() error { return in.wait(calls) }
	cfg.Publish = func() { e.publish(in) }
	if e.opt.Sync != nil {
		in.sync, in.syncs = e.opt.Sync, make(chan struct{}, 1)
		cfg.Sync = func() { routine.Wake(in.syncs) }
	}
	cfg.Stopwatch = func() time.Duration { return time.Since(in.began) }
	err = guard.Call(cfg.Task.Alias, func() (err error) {
		in.core, err = task.NewCore(calls, cfg, history, in)
		if err == nil && e.position != nil {
			err = in.core.Operator().(spout.Spout).Seek(e.position)
		}
		return err
	})
	if err != nil {
		in.closeOperator()
		if cfg.Rested != 0 && history.Incarnation == cfg.Rested+1 { // it has processed nothing either
			e.set(func(*Info) { e.rested++ })
		}
		return false, e.ended(nil, e.excuse(ctx, history, err))
	}
	if standby != nil {
		standby.Close() // the core may have had no use for its state
	}
	e.begun(in, history, cfg.Rules)
	if err = in.start(ctx, e.opt.Transport, writer); err == nil {
		err = guard.Call(cfg.Task.Alias, func() error { return in.run(calls) })
		if panicked, ok := err.(*bolt.PanicError); ok {
			err = in.core.Panicked(panicked)
		}
	}
	e.activity.Begin(time.Now(), activity.Restoring, "")
	in.stop()
	in.closeOperator()
	if stale(err) {
		err = e.excuse(ctx, history, err)
	}
	e.set(func(*Info) { caughtUp = e.further(in) })
	return caughtUp, e.ended(in, err)
}

// excuse marks the error of an incarnation with errOutdated if the coordinator has decided on a newer checkpoint than the
// one that it began with.
func (e *Executor) excuse(ctx context.Context, h *checkpoint.History, err error) error {
	if task.Outdated(ctx, e.opt.Log, e.opt.Config.Task.Alias, e.opt.Base, h, e.opt.LogOption) {
		return fmt.Errorf("%w: %v", errOutdated, err)
	}
	return err
}

// open begins an incarnation in the log, and returns the history of its core: without a log, the one that the last
// incarnation here has left.
func (e *Executor) open(ctx context.Context, standby *task.Standby) (cfg task.Config, w *checkpoint.Writer, h *checkpoint.History, err error) {
	cfg = e.opt.Config
	e.mu.Lock()
	cfg.Rules, cfg.Rested = e.rules, e.rested
	e.mu.Unlock()
	cfg.Panics, cfg.Failed, cfg.Outage = &e.panics, e.parking.failed, e.parking.outage
	info := e.Info()
	opt := e.opt.LogOption
	opt.AtLeast = max(opt.AtLeast, info.Incarnation+1) // a log that went back has lost some
	if cfg.Start != nil {
		opt.AtLeast = max(opt.AtLeast, cfg.Start.Incarnation+1)
	}
	switch {
	case standby != nil:
		cfg.Standby = standby
		w, h, err = standby.Promote(ctx, opt)
	case e.opt.Log != nil:
		w, h, cfg.Seed, err = migrate.Open(ctx, e.opt.Log, cfg, e.opt.Base, e.opt.From, opt)
	case e.opt.Incarnations != nil:
		if _, h, err = checkpoint.Open(ctx, e.opt.Incarnations, cfg.Task.Alias, opt); err == nil {
			cfg.Lost, h = task.Lost(info.Lost), &checkpoint.History{Incarnation: h.Incarnation}
		}
	default:
		cfg.Lost, h = task.Lost(info.Lost), &checkpoint.History{Incarnation: msgid.Incarnation(info.Restarts + 1)}
	}
	if err == nil { // sinks claim their output under the number of the incarnation
		err = e.syncLog(ctx, checkpoint.End)
	}
	if err == nil {
		e.refusal.clear()
	}
	return cfg, w, h, err
}

// begun notes a new incarnation, and how much of the last one's work it will do again.
func (e *Executor) begun(in *incarnation, h *checkpoint.History, under rules.Rules) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.current, e.loaded, e.reported = in, time.Now(), false
	e.info.Incarnation = h.Incarnation
	e.info.HasSnapshot = e.info.HasSnapshot || len(h.Chain) > 0
	e.info.KeepsState, e.info.Quiesced = in.core.KeepsState(), 0
	e.info.Done, e.info.Total = in.core.Progress()
	if e.first {
		e.info.Resumed, e.info.ResumedAt = h.Restarted, 0
		if h.Restarted {
			e.info.ResumedAt = e.info.Done
		} else {
			e.lost = lost{} // there was none
		}
	}
	e.setState(status.Running)
	if e.info.Recovering = h.Incarnation > 1 && (h.Restarted || e.opt.Config.Start == nil); e.info.Recovering {
		e.info.Repeats = true
		e.setState(status.Restoring)
	}
	if under != e.rules { // they have changed while it was restored
		in.kill(errRules)
		e.setState(status.Restarting)
	}
}

// ended records the end of an incarnation; in is nil if it has never run.
func (e *Executor) ended(in *incarnation, err error) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.current, e.begunAt = nil, time.Time{}
	e.parking.was = in != nil && in.core.Parked()
	e.parking.blameOutput(err)
	if e.unbegun = in == nil; e.unbegun {
		return err
	}
	e.lost, e.first = lost{cause: err, at: time.Now()}, false
	i := &e.info
	in.core.Count(&i.Task)
	i.Counters.Missed -= min(i.Counters.Missed, in.core.Status().Waiting) // its successor asks again
	i.AddCounts(&e.gone)
	i.Lost = status.Lost(in.core.Lost())
	e.goneCore.Add(in.core.Counters())
	e.gone, i.Core = i.Task, e.goneCore
	e.at, e.unstored = in.positions(), in.core.Status().Unstored
	committed, _ := in.core.Committed()
	e.committed = e.committed.Union(committed)
	if s, ok := in.core.Operator().(spout.Spout); ok && e.opt.Log == nil {
		e.position = s.Position(nil)
	}
	return err
}

// further reports whether an incarnation got further than the last one. One that only repeats
// earlier work and then fails as before, such as in Finish, has not. The caller holds mu.
func (e *Executor) further(in *incarnation) bool {
	rec := in.core.Status().Recovery
	if !rec.Restored {
		return true
	}
	// A sink that commits in the background consumes values before it fails at them.
	if committed, all := in.core.Committed(); !committed.Minus(e.committed).Empty() {
		return true
	} else if !all {
		return false
	}
	if e.reemits() && in.core.Status().Counters.Consumed == 0 { // its positions went up by what its predecessor had lost
		return false
	}
	for i, p := range in.positions() {
		if i >= len(e.at) || p.Seq > e.at[i].Seq {
			return rec.CaughtUp
		}
	}
	return false
}

// reemits reports whether a tuple that the task does not process comes again with another message id.
func (e *Executor) reemits() bool { return e.opt.Config.Plan.Strategy.Reemits }

// Kill ends the running incarnation as a crash would: its state, its buffers and its inbox are dropped. The next
// one starts at once. It reports whether there was one to kill.
func (e *Executor) Kill() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	in := e.current
	if in == nil || in.killed.Load() {
		return false
	}
	in.kill(ErrKilled)
	e.setState(status.Restarting)
	return true
}
