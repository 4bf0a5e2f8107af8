package local

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/askback/askback/internal/base/withhold"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/history"
	"github.com/askback/askback/internal/cluster/worker"
	"github.com/askback/askback/internal/executor"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/status/health"
	"github.com/askback/askback/internal/transport/natschan"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/topology"
)

// A Progress is how the tasks of a run stand, in the order of the plan.
type Progress struct {
	Plan    *topology.Plan
	Elapsed time.Duration
	Tasks   []executor.Info
}

// A Report is the account of a run; see askback.Report.
type Report struct {
	Progress
	Strategy       strategy.Strategy
	Ended          time.Time
	Drained, Moved bool
	Changes        savepoint.Changes
	Kills          int
	Recoveries     []executor.Recovery
	Traffic        natschan.Stats
	Stuck          []executor.Call // of the tasks that were left behind
}

// progress returns how the tasks stand, or how they ended if a rescue has restored them since.
func (r *run) progress() Progress {
	if r.isRescuing() {
		return Progress{r.plan, time.Since(r.began), slices.Clone(r.last)}
	}
	return Progress{r.plan, time.Since(r.began), r.infos()}
}

func (r *run) isRescuing() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.rescuing
}

// infos returns how the tasks stand. A store that has failed is why their log takes nothing.
func (r *run) infos() []executor.Info {
	all, store := control{r}.Tasks(), r.storeError()
	for n := range all {
		all[n].Problem = r.problem(n, all[n].Problem, store)
		if store != nil && r.strategy.Keeps(r.plan.Tasks[n].Operator) {
			all[n].LogErr = store
		}
	}
	return all
}

func (r *run) report() *Report {
	rep := &Report{
		Progress: r.progress(), Strategy: r.strategy.Strategy, Ended: r.ended, Drained: r.drained, Moved: r.moved,
		Traffic: r.nats.Stats(), Stuck: r.stuck,
	}
	for n := range rep.Tasks {
		rep.Tasks[n].Problem = r.last[n].Problem
	}
	if r.moved {
		rep.Changes = r.changes
	}
	if r.chaos != nil {
		rep.Kills = r.chaos.Done()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	rep.Recoveries = r.recoveries
	return rep
}

// watch reports progress, ten times a second, logs problems, once a second, and samples the history.
func (r *run) watch(ctx context.Context) {
	perSecond := 10
	if r.opt.OnProgress == nil { // each tick wakes an idle process
		perSecond = 1
	}
	tick := time.NewTicker(time.Second / time.Duration(perSecond))
	defer tick.Stop()
	var known []health.Problem
	for n := 0; ; n++ {
		select {
		case <-ctx.Done():
		case <-tick.C:
		}
		ended := ctx.Err() != nil // before the call, so that one more follows if the run ends during it
		if n%perSecond == 0 {
			r.measureRoom()
			known = r.logProblems(known)
		}
		if n%(perSecond*int(history.Interval/time.Second)) == 0 {
			r.sample()
		}
		if r.opt.OnProgress != nil {
			r.opt.OnProgress(r.progress())
		}
		if ended {
			return
		}
	}
}

// logProblems logs the problems that have begun since those that are known, and those that are over. It returns the present ones.
func (r *run) logProblems(known []health.Problem) []health.Problem {
	if r.isRescuing() { // a parked task shows no problem, and still has it
		return known
	}
	var all []health.Problem
	store := r.storeError()
	for n := range r.tasks {
		if p := r.problem(n, r.tasks[n].Problem(), store); p != nil {
			all = append(all, *p)
		}
	}
	now, begun, over := health.Changes(known, all)
	for _, p := range begun {
		r.note(cluster.Event{Kind: cluster.TaskUnhealthy, Task: p.Task.String(), Text: p.Text})
		r.opt.Log.Warn("problem", "task", p.Task.String(), "kind", string(p.Kind), "text", p.Text)
	}
	for _, p := range over {
		r.note(cluster.Event{Kind: cluster.TaskHealthy, Task: p.Task.String(), Text: "the problem is over: " + p.Text})
		r.opt.Log.Info("problem over", "task", p.Task.String(), "kind", string(p.Kind), "after", time.Since(p.Since).Round(time.Millisecond))
	}
	return now
}

func (r *run) onRecovery(rec executor.Recovery) {
	r.note(worker.Recovered(rec, status.OneLine))
	r.mu.Lock()
	if r.rescuing {
		r.mu.Unlock()
		return
	}
	r.recoveries = append(r.recoveries, rec)
	r.mu.Unlock()
	if r.opt.OnRecovery != nil {
		r.opt.OnRecovery(rec)
	}
}

// storeError returns why the store of the server in this process takes no writes just now; nil if it does.
func (r *run) storeError() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.store
}

// problem returns what keeps the n-th task from its work: a store that has failed, or else p.
func (r *run) problem(n int, p *health.Problem, store error) *health.Problem {
	if t := r.plan.Tasks[n]; store != nil && r.strategy.Keeps(t.Operator) && (p == nil || p.Kind != health.Call) {
		r.mu.Lock()
		defer r.mu.Unlock()
		cause := status.Marked(store, store.Error())
		text := fmt.Sprintf("operator %q, task %v cannot write its log: %s", t.Operator.Name, t.Alias, cause)
		return &health.Problem{
			Task: t.Alias, Kind: health.Log, Since: r.storeSince, Text: withhold.Reveal(text), Marked: text,
		}
	}
	return p
}
