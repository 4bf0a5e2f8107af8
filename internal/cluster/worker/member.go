package worker

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/askback/askback/internal/base/build"
	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/connector/localrun"
	"github.com/askback/askback/internal/executor"
	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/task"
	"github.com/askback/askback/internal/task/migrate"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/tuple"
)

// A member is one task that the worker runs.
type member struct {
	*executor.Executor
	alias  msgid.Alias
	cancel context.CancelFunc
	noted  bool // the core knows that it is over

	done   chan struct{} // closed when it has ended; the fields below are set then
	overAt time.Time
	err    error
}

// over reports whether the member has ended.
func (m *member) over() bool { return routine.Ready(m.done) }

// fenced reports whether the member has ended since its next incarnation runs elsewhere.
func (m *member) fenced() bool { return m.over() && errors.Is(m.err, checkpoint.ErrFenced) }

// stuckText names the call of the operator from which the member has not returned.
func (m *member) stuckText() string {
	c := m.Calling()
	return fmt.Sprintf("operator %q, task %v %s", m.alias.Operator, m.alias, c.Stuck())
}

// start starts a member. The assignment says how its last incarnation was lost.
func (w *worker) start(ctx context.Context, alias msgid.Alias) *member {
	o := w.options(alias)
	if s := w.standbys[alias]; s != nil {
		o.Standby = s.Standby
		delete(w.standbys, alias)
	}
	return w.runMember(ctx, alias, executor.New(o))
}

// runMember runs an executor on a goroutine of the worker.
func (w *worker) runMember(ctx context.Context, alias msgid.Alias, e *executor.Executor) *member {
	m := &member{Executor: e, alias: alias, done: make(chan struct{})}
	ctx, m.cancel = context.WithCancel(ctx)
	w.group.Go(func() {
		run := &localrun.Run{Journal: w.lendJournal}
		m.err = m.Run(localrun.With(ctx, run))
		run.Close()
		m.overAt = time.Now()
		m.cancel()
		close(m.done)
		w.wakeUp()
	})
	return m
}

// settings returns those of the strategy.
func (w *worker) settings() recovery.Config {
	c := configOf(&w.launch.Spec.Settings)
	if w.logLimit > 0 && w.strategy.Retains {
		return fit(c, w.logLimit, len(w.plan.Tasks))
	}
	return c
}

// deploy is task.Config.Deploy. All workers of a topology have the same program and arguments.
var deploy = sync.OnceValue(func() uint64 {
	return tuple.Hash(fmt.Appendf(nil, "%s %q", build.Program(), os.Args[1:]))
})

func (w *worker) options(alias msgid.Alias) executor.Options {
	t := w.plan.Task(alias)
	o := executor.Options{
		Config: task.Config{
			Plan: w.plan, Task: t, Job: w.launch.Job, History: w.launch.History, Settings: w.settings(), FrameSize: w.launch.Spec.FrameSize,
			LogRoom: w.limitOfLog, Deploy: deploy,
			MaxPayload: w.transport.MaxPayload(), Log: w.log.Logger, Strategy: w.strategy.New,
			Local:  func(other msgid.Alias) bool { return (*w.local.Load())[other] },
			Orders: w.orders.Load, Rules: rulesOf(w.core.Assignment()),
			Skips:      func() []string { return *w.skips.Load() },
			Inactive:   func() bool { return w.inactive(alias) },
			StateDir:   filepath.Join(w.launch.StateDir, alias.String()),
			OnWarning:  func(step, text string) { w.warn(alias, step, text) },
			SaveFields: true,
		},
		Transport:    w.transport,
		Incarnations: w.tasklog,
		Linger:       w.linger,
		Base:         w.strategy.Base,
		Lost:         w.loss(alias),
		Memory:       w.memory.Load,
		LogRoom:      w.room.get,
		MoreRoom:     fmt.Sprintf("give it more with \"askback task-log %s SIZE\"", w.launch.Slot.Instance.Name()),
		OnRecovery:   w.onRecovery,
		OnReport:     env{w}.Heartbeat,
		OnChange:     w.watchProbation,
		OnFailure: func(err error) {
			text := "failed, and is restarted: " + status.MarkedLine(status.OfTask(alias, err))
			w.publish(cluster.Event{Kind: cluster.TaskFailed, Task: alias.String(), Text: text})
		},
	}
	if start := w.core.Assignment().Start; start != nil && w.importer != nil {
		if start.Choices.Restore {
			o.Config.OnAgain, o.Config.OnGone = w.found, w.found
		}
		o.Config.Start = &savepoint.Start{Blocks: w.importer.blocksOf(alias), Choices: start.Choices, Incarnation: start.Incarnation}
		o.Config.Start.Exact = start.Tasks > 0 // the earlier tasks write it as they stop
	}
	if w.strategy.Keeps(t.Operator) {
		o.Log = w.tasklog
		if w.before != nil {
			o.From = &migrate.Origin{Log: w.origin, Plan: w.before, QuiescePositions: w.launch.From.QuiescePositions[alias.String()]}
		}
	}
	return o
}

// inactive reports whether the spout of a task is not to be called.
func (w *worker) inactive(alias msgid.Alias) bool { return !w.active.Load() && !w.repeats(alias) }

// repeats reports whether the spout of an inactive topology must emit again what its targets have, or miss: no drain ends without that.
func (w *worker) repeats(alias msgid.Alias) bool {
	switch o := w.orders.Load(); {
	case o.Quiesce == 0:
		return false
	case o.Parked != "" || o.Flush: // a parked target may ask for more at any time
		return true
	}
	w.mu.Lock()
	m := w.members[alias]
	w.mu.Unlock()
	return m != nil && (w.orders.Load().Trial != 0 || m.Info().Recovering)
}

// ordersOf returns the part of an assignment that comes from package lifecycle.
func ordersOf(a *cluster.Assignment) *lifecycle.Orders {
	o := &lifecycle.Orders{Trial: a.Trial, Probation: a.Start != nil && a.Start.Probation, Parked: a.Parked, Flush: a.Start.Flushes(), Routine: a.Routine}
	if a.Quiesce {
		o.Quiesce = a.Revision
	}
	if a.Changed {
		o.Doubt = lifecycle.Doubt{Certain: true, Remedy: "nothing is lost: submit the earlier program with --resume, and then this one, without --no-drain"}
	}
	return o
}

func (w *worker) onProbation() bool { return w.orders.Load().Probation }

// loss returns how the last incarnation of a task that is started now was lost, as far as the assignment has it. A loss
// from before this process began is not of a task that a later assignment brings, unless it was held back.
func (w *worker) loss(alias msgid.Alias) *executor.Loss {
	l := w.core.Assignment().Lost
	switch {
	case w.revision.Load() == 0 && l == nil: // such as after everything was stopped
		return &executor.Loss{Cause: lossCause("started again")}
	case l == nil || w.revision.Load() > 0 && l.DetectedAt.Before(w.started) && !slices.Contains(w.launch.Assignment.Standbys, alias):
		return &executor.Loss{Cause: lossCause("moved here")}
	}
	return &executor.Loss{Cause: lossCause(l.Cause), Last: l.LastSeen, Noted: l.DetectedAt}
}

// A lossCause is why a task was lost with its process. Its author has marked what is private in it.
type lossCause string

func (c lossCause) Error() string { return string(c) }

// markedCause describes the cause of a recovery.
func markedCause(err error) string {
	if cause, is := err.(lossCause); is {
		return string(cause)
	}
	return status.MarkedLine(err)
}

func (w *worker) onRecovery(r executor.Recovery) {
	e := Recovered(r, markedCause)
	w.log.Info("task recovered", zap.Stringer("task", r.Alias), zap.Any("recovery", e.Recovery))
	w.publish(e)
}
