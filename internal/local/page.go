package local

import (
	"context"
	"os"
	"time"

	"github.com/askback/askback/internal/base/build"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/worker"
	"github.com/askback/askback/internal/inspect"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/status/health"
	"github.com/askback/askback/internal/web"
)

// For the web UI, a Handle answers as nimbus does for a cluster.
var _ web.Source = (*Handle)(nil)

// List implements web.Source.
func (h *Handle) List(context.Context) (*cluster.ListReply, error) {
	all := &cluster.ListReply{}
	if r := h.run.Load(); r != nil {
		d := r.describe()
		s := cluster.Summary{
			Name: r.plan.Name, Status: d.Record.Status, Submitted: r.began, Workers: 1, Tasks: len(r.tasks), Problems: d.Problems, Lost: d.Lost, Failure: d.Record.Failure,
		}
		for _, t := range cluster.Reported(d.Workers...) {
			if t.LooksHealthy() {
				s.Healthy++
			}
		}
		all.Topologies = append(all.Topologies, s)
	}
	return all, nil
}

// Describe implements web.Source.
func (h *Handle) Describe(_ context.Context, name string) (*cluster.Description, error) {
	r, err := h.named(name)
	if err != nil {
		return nil, err
	}
	return r.describe(), nil
}

// Explain implements web.Source.
func (h *Handle) Explain(_ context.Context, name string, limit int) (*cluster.ExplainReply, error) {
	r, err := h.named(name)
	if err != nil {
		return nil, err
	}
	d := r.describe()
	r.mu.Lock()
	defer r.mu.Unlock()
	events := append([]cluster.Event{}, r.events[max(0, len(r.events)-limit):]...)
	return &cluster.ExplainReply{Events: events, Lost: d.Lost, Failure: d.Record.Failure}, nil
}

// History implements web.Source.
func (h *Handle) History(_ context.Context, name string) (*cluster.History, error) {
	_, err := h.named(name)
	if err != nil {
		return nil, err
	}
	return h.recorder().History(), nil
}

// sample adds a sample to the history of the run's page, if it may have one.
func (r *run) sample() {
	if r.opt.Health != nil {
		r.opt.Health.recorder().Add(time.Now(), r.describe())
	}
}

func (h *Handle) named(name string) (*run, error) {
	if r := h.run.Load(); r != nil && r.plan.Name == name {
		return r, nil
	}
	return nil, &cluster.RequestError{Code: cluster.CodeNotFound, Text: "topology " + name + " does not run in this process"}
}

// LocalState implements web.Local.
func (h *Handle) LocalState(name string) (inspect.Source, error) {
	r, err := h.named(name)
	if err != nil {
		return nil, err
	}
	return r.source, nil
}

// LocalSavepoint implements web.Local.
func (h *Handle) LocalSavepoint(name string) (savepoint.Blocks, error) {
	r, err := h.named(name)
	return live{run: r}, err
}

// describe returns the run as a topology with one worker, this process.
func (r *run) describe() *cluster.Description {
	d := &cluster.Description{Record: cluster.Record{
		Spec: *worker.SpecOf(r.plan, r.strategy), Status: cluster.Active, Submitted: r.began, Since: r.began,
		Workers: 1, Durability: r.opt.durability(),
	}, Build: build.Current()}
	b := &cluster.Heartbeat{PID: os.Getpid(), Started: r.began, Build: build.Current(), Tasks: r.reported()}
	w := cluster.WorkerStatus{State: "running", LastHeartbeat: time.Now(), Heartbeat: b}
	lost, complete := map[string]*cluster.LostTuples{}, true
	var problems []health.Problem
	for i := range b.Tasks {
		t := &b.Tasks[i]
		w.Tasks = append(w.Tasks, t.Alias)
		complete = complete && t.State == status.Complete
		if t.Failure != nil {
			d.Record.Status, d.Record.Failure = cluster.Failed, t.Failure
		}
		if t.Problem != nil {
			problems = append(problems, *t.Problem)
		}
		if lost[t.Alias.Operator] == nil {
			lost[t.Alias.Operator] = &cluster.LostTuples{Operator: t.Alias.Operator}
		}
		lost[t.Alias.Operator].Add(cluster.LostBy(t.Lost))
	}
	if complete {
		d.Record.Status = cluster.Completed
	}
	for _, o := range r.plan.Operators {
		if its := lost[o.Name]; its != nil && !its.None() {
			d.Lost = append(d.Lost, *its)
		}
	}
	causes := health.Causes(problems)
	d.Problems, d.Workers = causes[:min(len(causes), cluster.MaxProblems)], []cluster.WorkerStatus{w}
	return d
}

// reported returns the records of all tasks.
func (r *run) reported() []status.Task {
	all := make([]status.Task, 0, len(r.tasks))
	for _, i := range r.infos() {
		i.Shorten()
		all = append(all, i.Task)
	}
	return all
}

// maxEvents bounds the events that a run keeps for its page; the oldest go.
const maxEvents = 1000

// note keeps an event for the page of the run, if it may have one.
func (r *run) note(e cluster.Event) {
	if r.opt.Health == nil {
		return
	}
	e.At = time.Now()
	e.Shorten()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.events = append(r.events, e); len(r.events) >= 2*maxEvents {
		r.events = append([]cluster.Event{}, r.events[maxEvents:]...)
	}
}
