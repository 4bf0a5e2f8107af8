package core

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/status/health"
)

// List returns the cluster at a glance.
func (c *Core) List(now time.Time) *cluster.ListReply {
	r := &cluster.ListReply{Topologies: []cluster.Summary{}, Hosts: []cluster.HostSummary{}}
	used := map[string]int{}
	for _, name := range slices.Sorted(maps.Keys(c.topologies)) {
		t := c.topologies[name]
		r.Topologies = append(r.Topologies, c.summarise(now, t))
		for i := range t.record.Placement {
			used[t.record.Placement[i].Supervisor]++
		}
		for i := 0; t.next != nil && i < len(t.next.record.Placement); i++ {
			if p := &t.next.record.Placement[i]; t.workers[slot(p)] == nil {
				used[p.Supervisor]++
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.hosts)) {
		h := c.hosts[name]
		s := cluster.HostSummary{Host: h.Host, State: "silent", LastHeartbeat: h.lastHeartbeat, Used: used[name]}
		if c.up(h) {
			s.State = "up"
		}
		if h.heartbeat != nil {
			s.Workers = h.heartbeat.Workers
			r.Expiries = append(r.Expiries, h.heartbeat.Expiries...)
		}
		r.Hosts = append(r.Hosts, s)
	}
	return r
}

func (c *Core) summarise(now time.Time, t *topology) cluster.Summary {
	r := t.record.Shown()
	standbys, ready := c.countStandbys(t)
	return cluster.Summary{
		Name: r.Spec.Name, Instance: r.Instance, Status: r.Status, Reason: r.Reason, Submitted: r.Submitted,
		Workers: len(r.Placement), Tasks: len(r.Spec.Tasks()), Healthy: c.healthy(now, t), Shortage: r.Shortage,
		Problems: c.problems(now, t), Backup: r.Backup,
		Lost: t.lostTuples(), Failure: r.Failure, Log: t.log, Standbys: standbys, ReadyStandbys: ready,
	}
}

// healthy returns how many tasks run in workers that send heartbeats and do not end again and again, have not failed, and have
// no problem.
func (c *Core) healthy(now time.Time, t *topology) (n int) {
	for p, w := range t.placed {
		if !c.responsive(w) || c.workerProblem(now, p, w) != nil {
			continue
		}
		for _, its := range w.heartbeat.Tasks {
			if its.LooksHealthy() && slices.Contains(p.Tasks, its.Alias) {
				n++
			}
		}
	}
	return n
}

// problems returns what keeps the topology's tasks from their work, without what follows from another problem.
func (c *Core) problems(now time.Time, t *topology) []health.Problem {
	var all []health.Problem
	for p, w := range t.placed {
		if of := c.workerProblem(now, p, w); of != nil {
			all = append(all, *of)
			continue
		}
		for _, its := range w.tasks() {
			if its.Problem != nil && its.Problem.Task == its.Alias && slices.Contains(p.Tasks, its.Alias) {
				all = append(all, *its.Problem)
			}
		}
	}
	// Warnings come last, so that they hide nothing which stops a task.
	causes := health.Causes(all)
	warnings := without(causes, func(p health.Problem) bool { return p.Hinders() })
	causes = without(causes, func(p health.Problem) bool { return !p.Hinders() })
	causes = slices.Concat(causes, c.keyProblems(t.record), warnings)
	return causes[:min(len(causes), cluster.MaxProblems)]
}

// A worker process that has ended that often, the last time not long ago, ends again and again.
const (
	manyExits  = 3
	recentExit = 30 * time.Second
)

// A worker may take long to fill its memory. After that has happened twice in a row, the next process has to live twice as long
// as the last one to count as well, and recentOOM at most.
const (
	manyOOMs  = 2
	recentOOM = time.Hour
)

func endsAgain(now time.Time, p *cluster.Process) bool {
	recent := recentExit
	if p.OOM.Times >= manyOOMs {
		recent = max(recent, min(2*p.OOM.After, recentOOM))
	} else if p.Restarts < manyExits {
		return false
	}
	return p.Error != "" && (p.State != cluster.ProcessRunning || now.Sub(p.Started) < recent)
}

// slowStart is how long a worker may take for its program and its first heartbeat before that is a problem.
const slowStart = 30 * time.Second

// starting reports whether a supervisor that is up is about to start a worker that has not been heard yet, without an error.
func (c *Core) starting(p *cluster.Placement, w *worker) bool {
	h := c.hosts[p.Supervisor]
	return w.heartbeat == nil && w.process != nil && w.process.Error == "" && w.process.State != cluster.ProcessRunning && h != nil && c.up(h)
}

// workerProblem returns what keeps all tasks of a worker from their work; nil if nothing does.
func (c *Core) workerProblem(now time.Time, place *cluster.Placement, w *worker) *health.Problem {
	name := slot(place).String()
	p := &health.Problem{Worker: name, Since: w.lastHeartbeat}
	if p.Since.IsZero() {
		p.Since = w.since
	}
	its := w.process
	switch {
	case its != nil && its.State == cluster.ProcessFailed:
		p.Kind, p.Text = health.Exits, fmt.Sprintf("worker %s is not started again: %s", name, its.Error)
	case its != nil && endsAgain(now, its):
		p.Since = w.endsSince
		p.Kind, p.Text = health.Exits, fmt.Sprintf("worker %s has ended %d times, last: %s", name, its.Restarts, its.Error)
		if its.Remedy != "" {
			p.Text += "; " + its.Remedy
		}
	case c.starting(place, w):
		if c.silence(w.placed, &w.signs) < slowStart {
			return nil
		}
		p.Kind, p.Text = health.Silent, fmt.Sprintf("worker %s has not started yet: it is %s", name, its.State)
	case !c.responsive(w) && c.silence(w.placed, &w.signs) >= c.cfg.MostDetection:
		p.Kind, p.Text = health.Silent, fmt.Sprintf("worker %s sends no heartbeats", name)
		if its != nil && its.State != cluster.ProcessRunning && its.Error != "" {
			p.Text = fmt.Sprintf("worker %s has not started yet: %s", name, its.Error)
		}
	default:
		return nil
	}
	return p
}

// responsive reports whether a worker has sent a heartbeat lately.
func (c *Core) responsive(w *worker) bool {
	return w.heartbeat != nil && c.silence(0, &w.signs) < c.cfg.MostDetection
}

// Describe returns how a topology and its workers stand.
func (c *Core) Describe(now time.Time, name string) (*cluster.Description, error) {
	t, err := c.find(name)
	if err != nil {
		return nil, err
	}
	d := &cluster.Description{Record: *t.record.Shown(), Workers: []cluster.WorkerStatus{}, Problems: c.problems(now, t), Lost: t.lostTuples(), Log: t.log}
	d.Record.Handovers = t.results(now)
	d.Standbys = c.describeStandbys(now, t)
	for p, w := range t.all {
		d.Workers = append(d.Workers, cluster.WorkerStatus{
			Slot: t.record.WorkerSlot(p), Tasks: p.Tasks, Standbys: p.Followed(), State: c.workerState(w), LastHeartbeat: w.lastHeartbeat, Heartbeat: w.heartbeat, Process: w.process,
		})
	}
	return d, nil
}

// workerState returns the state in the worker's own heartbeat, else the one in its supervisor's.
func (c *Core) workerState(w *worker) string {
	switch {
	case c.responsive(w) && (w.process == nil || w.process.State == "running"):
		return "running"
	case w.process != nil && w.process.State != "running":
		return string(w.process.State)
	case c.silence(w.placed, &w.signs) < c.cfg.MostDetection:
		return "starting"
	}
	return "silent"
}
