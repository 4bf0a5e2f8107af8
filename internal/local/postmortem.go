package local

import (
	"cmp"
	"context"
	"net/http"
	"time"

	"github.com/askback/askback/internal/base/build"
	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/metrics"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/web"
)

// A Postmortem is how a run stood when it failed. It serves the web UI and the metrics of a process
// that stays up afterwards, and holds neither the run's state nor its directory.
// The run fills it, and then its caller calls Conclude. From then on any goroutine may read it.
type Postmortem struct {
	description cluster.Description
	events      []cluster.Event
	metrics     metrics.Run
	history     *cluster.History // nil: the run had no page
}

// record notes the tasks of a run that has ended. P may be nil.
func (p *Postmortem) record(r *run) {
	if p == nil {
		return
	}
	p.description = *r.describe()
	var tasks []status.Task
	for _, info := range r.last { // a rescue has started the failed ones again since
		info.Problem = nil
		tasks = append(tasks, info.Task)
		p.description.Record.Failure = cmp.Or(p.description.Record.Failure, info.Failure)
	}
	p.description.Workers[0].Heartbeat.Tasks = tasks
	p.description.Problems = nil // they have ended with the run
	p.metrics = metrics.Run{Topology: r.plan.Name, Began: r.began, Tasks: tasks, Backup: r.backup()}
	if r.opt.Health != nil {
		p.history = r.opt.Health.recorder().History()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	p.events = r.events
}

// Conclude adds the error of the run. Name is for a job that has failed before its tasks began.
func (p *Postmortem) Conclude(name string, err error) {
	record, now := &p.description.Record, time.Now()
	if record.Spec.Name == "" {
		record.Spec.Name, record.Submitted = name, now
		p.description.Build = build.Current()
		p.metrics = metrics.Run{Topology: name, Began: now}
	}
	record.Status, record.Since, record.Reason = cluster.Failed, now, failure.Line(err)
	// The page shows a task's failure in place of the reason, so the remedy goes among the events.
	p.events = append(p.events, cluster.Event{At: now, Kind: cluster.StatusChanged, Text: "failed: " + record.Reason})
}

// Page returns the web UI.
func (p *Postmortem) Page() http.Handler { return web.New(&postmortemSource{postmortem: p}) }

// Metrics returns the last metrics of the tasks.
func (p *Postmortem) Metrics() http.Handler {
	return metrics.Handler(
		metrics.Local(func() metrics.Run { return p.metrics }),
		metrics.Channels(func() []cluster.WorkerChannels { return nil }))
}

// postmortemSource answers for the web UI. Its Handle has no run, and so refuses requests for state.
type postmortemSource struct {
	Handle
	postmortem *Postmortem
}

// List implements web.Source.
func (s *postmortemSource) List(context.Context) (*cluster.ListReply, error) {
	d := &s.postmortem.description
	summary := cluster.Summary{
		Name: d.Record.Spec.Name, Status: d.Record.Status, Reason: d.Record.Reason, Submitted: d.Record.Submitted,
		Tasks: len(s.postmortem.metrics.Tasks), Lost: d.Lost, Failure: d.Record.Failure,
	}
	return &cluster.ListReply{Topologies: []cluster.Summary{summary}}, nil
}

// Describe implements web.Source.
func (s *postmortemSource) Describe(ctx context.Context, name string) (*cluster.Description, error) {
	d := s.postmortem.description
	if name != d.Record.Spec.Name {
		return s.Handle.Describe(ctx, name)
	}
	return &d, nil
}

// Explain implements web.Source.
func (s *postmortemSource) Explain(ctx context.Context, name string, limit int) (*cluster.ExplainReply, error) {
	d, err := s.Describe(ctx, name)
	if err != nil {
		return nil, err
	}
	events := s.postmortem.events
	events = append([]cluster.Event{}, events[max(0, len(events)-limit):]...)
	return &cluster.ExplainReply{Events: events, Lost: d.Lost, Failure: d.Record.Failure}, nil
}

// History implements web.Source.
func (s *postmortemSource) History(context.Context, string) (*cluster.History, error) {
	return s.postmortem.history, nil
}
