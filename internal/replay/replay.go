package replay

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/askback/askback/internal/base/sizes"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/checkpoint/memlog"
	"github.com/askback/askback/internal/executor"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/transport/localchan"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/topology"
)

// ErrNoRecord occurs when the log has nothing that the task has consumed.
var ErrNoRecord = errors.New("the log has no record of the task's work")

// Config says what to replay. The topology must have run under strategy.Backtrack: other strategies do not record what a task consumes.
type Config struct {
	Plan *topology.Plan
	Task msgid.Alias
	Log  checkpoint.Log // it is read, and not written
	// Continued reports that the tasks may have begun with the state of another instance of the topology. So the replay begins at snapshots, even if the log
	// goes back to the beginning.
	Continued bool
	// Instance, Job and Start are those of task.Config.
	Instance, Job string
	Start         *savepoint.Start
	// Since is the position before which the log was written under other rules, or with other values. The replay begins no earlier.
	Since checkpoint.Pos

	Rules     rules.Rules // of the log
	FrameSize int         // see task.Config
	Skips     []string    // likewise
	Logger    *zap.Logger // default: none
}

// A Result says what was replayed, in items of the task's inputs (for a spout, of its output), each with its number since the topology began.
// The items after From up to Recorded were consumed as in the run. The log does not hold the order of those after Recorded, up to To:
// the task was lost, or failed, before it had stored that, or the record is damaged.
type Result struct {
	From, Recorded, To uint64
}

// Run executes the task again from the oldest of its snapshots to the newest, and beyond, as far as the log knows what the task's sources had sent it. It returns the first error of any of the
// tasks, or ctx's. If the operator panics, Run returns an error with the stack, as in a run.
func Run(ctx context.Context, cfg Config) (Result, error) {
	target := cfg.Plan.Task(cfg.Task)
	if target == nil {
		var all []string
		for _, o := range cfg.Plan.Operators {
			all = append(all, fmt.Sprintf("%v to %v", o.Tasks[0].Alias, o.Tasks[len(o.Tasks)-1].Alias))
		}
		return Result{}, fmt.Errorf("the topology has no task %v: there are %s", cfg.Task, strings.Join(all, ", "))
	}
	tasks := lineage(target)
	var aliases []msgid.Alias
	for _, t := range tasks {
		aliases = append(aliases, t.Alias)
	}
	log, err := memlog.Copy(ctx, cfg.Log, aliases)
	if err != nil {
		return Result{}, fmt.Errorf("replay %v: %w", cfg.Task, err)
	}
	r := &replayed{cfg: &cfg, log: kept{log}, target: target, from: cfg.Since}
	if err := r.bound(ctx, tasks); err != nil {
		return r.Result, fmt.Errorf("replay %v: %w", cfg.Task, err)
	}
	if err := r.run(ctx, tasks); err != nil {
		return r.Result, fmt.Errorf("replay %v: %w", cfg.Task, err)
	}
	return r.Result, nil
}

// lineage returns a task and all that it descends from.
func lineage(target *topology.Task) []*topology.Task {
	known := map[*topology.Task]bool{target: true}
	tasks := []*topology.Task{target}
	for n := 0; n < len(tasks); n++ {
		for _, c := range tasks[n].In {
			if !known[c.Source] {
				known[c.Source] = true
				tasks = append(tasks, c.Source)
			}
		}
	}
	return tasks
}

// A kept log purges nothing: each incarnation here begins at the same old snapshots.
type kept struct{ *memlog.Log }

func (kept) Purge(context.Context, msgid.Alias, checkpoint.Pos) error { return nil }

type replayed struct {
	Result
	cfg    *Config
	log    checkpoint.Log
	target *topology.Task
	from   checkpoint.Pos // the cut from which all tasks begin
	until  []msgid.Seq    // where the task halts: see recovery.Config.Until
	ends   bool           // its input ends there, and its operator finishes
}

// run runs the tasks until the one to replay has come as far as it was.
func (r *replayed) run(ctx context.Context, tasks []*topology.Task) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	transport := localchan.New(sizes.MaxMessage)
	defer func() { _ = transport.Close() }()
	running := map[msgid.Alias]bool{}
	for _, t := range tasks {
		running[t.Alias] = true
	}
	var group sync.WaitGroup
	defer group.Wait()
	defer stop(nil)
	var replay *executor.Executor
	for _, t := range tasks {
		for _, c := range t.Out {
			if running[c.Target.Alias] {
				continue
			}
			running[c.Target.Alias] = true
			if err := newDrain(transport, c.Target.Alias); err != nil {
				return err
			}
		}
		e := executor.New(executor.Options{
			Config: r.config(t), Transport: transport, Log: r.log, LogOption: checkpoint.Options{Until: r.from},
			OnFailure: func(err error) { stop(fmt.Errorf("task %v: %w", t.Alias, err)) },
		})
		if t == r.target {
			replay = e
		}
		group.Go(func() {
			if err := e.Run(ctx); err != nil {
				stop(err)
			}
		})
	}
	return r.wait(ctx, replay, r.target.Operator.Spout != nil)
}

// wait returns when the task has come as far as it was, or why that will not be.
func (r *replayed) wait(ctx context.Context, e *executor.Executor, spout bool) error {
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for {
		i := e.Info()
		at := i.Consumed
		if spout {
			at = i.Emitted
		}
		// After a kill the record of a spout goes on beyond its newest snapshot, so no task catches up where it halts.
		arrived := at >= r.To && (spout || !i.Repeats)
		if arrived && !r.ends || i.State == status.Finishing || i.State == status.Complete {
			return nil
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-tick.C:
		}
	}
}
