package askback

import (
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/worker"
	"github.com/askback/askback/internal/metrics"
	"github.com/askback/askback/internal/metrics/probe"
	"github.com/askback/askback/internal/status/health"
	"github.com/askback/askback/msgid"
)

// A Health answers HTTP requests with how a run stands, for those that watch over the process: status 200 while the run has no
// problem, else 503. The body is JSON:
//
//	{"ready": false, "topology": "wordcount", "problems": [{"task": "count.1", "kind": "call", "since_at": …, "text": …}]}
//
// Give it to a run by WithHealth, and to a server of your own as the handler of /readyz. Its methods Metrics and Page return the
// handlers of /metrics and of the page in the browser. The zero value is ready for use. Its methods may be called from any goroutine.
type Health struct{ run atomic.Pointer[run] }

// WithHealth has h answer for the run.
func WithHealth(h *Health) Option { return func(c *config) { c.health = h } }

type healthAnswer struct {
	Ready    bool            `json:"ready"`
	Topology string          `json:"topology,omitempty"`
	Reason   string          `json:"reason,omitempty"` // why it is not ready, if no task is to blame
	Problems []healthProblem `json:"problems"`
}

type healthProblem struct {
	Task     msgid.Alias  `json:"task"`
	Kind     ProblemKind  `json:"kind"`
	Since    time.Time    `json:"since_at"`
	Text     string       `json:"text"`
	WaitsFor *msgid.Alias `json:"waits_for,omitempty"`
}

// ServeHTTP implements http.Handler.
func (h *Health) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	a := healthAnswer{Problems: []healthProblem{}}
	if r := h.run.Load(); r == nil {
		a.Reason = "the topology does not run"
	} else {
		a.Topology = r.plan.Name
		p := r.progress()
		for _, x := range p.Problems() {
			a.Problems = append(a.Problems, healthProblem(x))
		}
		for i := range p.Tasks {
			if t := &p.Tasks[i]; t.State == Failed {
				a.Reason = "task " + t.Alias.String() + " has FAILED"
			}
		}
		a.Ready = a.Reason == "" && !slices.ContainsFunc(a.Problems, func(p healthProblem) bool { return !health.Kind(p.Kind).Warns() })
	}
	probe.Answer(w, a.Ready, a)
}

// Metrics returns a handler that answers scrapes of Prometheus: with the metrics of the run's tasks, of the Go runtime and of the
// process; with those of channels for /metrics?channels. docs/metrics.md lists them. They are read when a scrape comes, so that tuples pay nothing for them. Keep the handler: it
// remembers what it has answered, so that no counter goes back when a task is restored.
func (h *Health) Metrics() http.Handler {
	return metrics.Handler(metrics.Local(func() metrics.Run {
		r := h.run.Load()
		if r == nil {
			return metrics.Run{}
		}
		m := metrics.Run{Topology: r.plan.Name, Began: r.began, Ready: true, Tasks: r.reported()}
		for i := range m.Tasks {
			m.Ready = m.Ready && m.Tasks[i].Healthy()
		}
		return m
	}), metrics.Channels(func() []cluster.WorkerChannels {
		r := h.run.Load()
		if r == nil {
			return nil
		}
		all := cluster.WorkerChannels{Topology: r.plan.Name}
		for _, e := range r.tasks {
			all.Tasks, all.Channels = append(all.Tasks, e.Info().Alias), append(all.Channels, worker.ChannelsOf(e)...)
		}
		return []cluster.WorkerChannels{all}
	}))
}
