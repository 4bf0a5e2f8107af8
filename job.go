package askback

import (
	"context"
	"encoding/json"
	"errors"
	"iter"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/askback/askback/internal/inspect"
	"github.com/askback/askback/internal/local"
	"github.com/askback/askback/internal/metrics/probe"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/status/health"
	"github.com/askback/askback/internal/web"
	"github.com/askback/askback/msgid"
)

// A Job reaches the state of a run while it runs. Give it to the run by WithJob. The zero value is ready for use. Its
// methods may be called from any goroutine but those of the run's operators.
type Job struct{ run local.Handle }

// WithJob has j stand for the run.
func WithJob(j *Job) Option {
	return func(c *config) {
		if c.run.Job = nil; j != nil {
			c.run.Job = &j.run
		}
	}
}

// Savepoint writes the state and the positions of all steps, as of one moment, to a new file; see WithSavepoint. The run goes
// on, and reads no input only while it is drained. The file is there whole or not at all.
func (j *Job) Savepoint(ctx context.Context, file string) error { return j.run.Savepoint(ctx, file) }

// A StateEntry is one thing that a step holds, as "askback state" prints it.
type StateEntry struct {
	// Kind is value, window, slice (a part of the hopping windows that overlap it), session, timer, held (a value that
	// waits), seen (by Deduplicate), partial (of Combine), position, snapshot or time. More may be added.
	Kind string
	// State names the part of the step's state, such as the name that a processor has opened.
	State string
	// Key and Value are JSON, with the names that fields are stored under; nil if it has none.
	Key, Value json.RawMessage
	// Start and End are those of a window, a slice or a session.
	Start, End time.Time
	// At is the time of a timer, of a value that is held or was seen, or of the step.
	At time.Time
	// Note is for people. It tells when bytes are shown in place of a value.
	Note string
	// Route tells which tasks have an entry of a bolt or a Process, where that does not go without
	// saying: "key", "all" for a broadcast, or a text that only EditSavepoint needs to read.
	Route string
	// Group is for an entry to load: the grouping key of its tuples, as JSON. It replaces Route.
	Group json.RawMessage
}

// State yields what a step holds of some keys, or without keys all that it holds. A key is a text, a number in digits, a time in
// RFC 3339, or JSON for a struct. Nothing is yielded for a key that the step does not have, and nothing after an error.
//
// Reading changes no result and does not pause the run. It follows the rules of Values, but waits for at most 20 s
// before it yields an ErrUnavailable.
func (j *Job) State(ctx context.Context, step string, keys ...string) iter.Seq2[StateEntry, error] {
	return func(yield func(StateEntry, error) bool) {
		if from := j.run.State(); from != nil {
			entriesOf(ctx, from, step, keys)(func(e StateEntry, err error) bool { return yield(e, outcome(ctx, err)) })
		} else {
			yield(StateEntry{}, unavailable(errors.New("read state: the topology does not run")))
		}
	}
}

// SavedState is Job.State for the file of a savepoint, whose entries are all of one moment. It reads the file as a stream.
func SavedState(ctx context.Context, file, step string, keys ...string) iter.Seq2[StateEntry, error] {
	return entriesOf(ctx, inspect.Saved(savepoint.File(file)), step, keys)
}

func entriesOf(ctx context.Context, from inspect.Source, step string, keys []string) iter.Seq2[StateEntry, error] {
	return func(yield func(StateEntry, error) bool) {
		for i := range max(1, len(keys)) {
			q := inspect.Query{Step: step}
			if len(keys) > 0 {
				q.Key = &keys[i]
			}
			for row, err := range inspect.Rows(ctx, from, q) {
				if !yield(StateEntry(row), err) || err != nil {
					return
				}
			}
		}
	}
}

// A Health answers HTTP requests with how a run stands, for those that watch over the process: status 200 while the run has no
// problem, else 503. The body is JSON:
//
//	{"ready": false, "caught_up": true, "topology": "wordcount",
//	 "problems": [{"task": "count.1", "kind": "call", "since_at": …, "text": …}]}
//
// For /readyz?caught-up the status is also 503 until the job has caught up; see Job.Ready.
//
// A text leaves out what comes from the program, a library or an outside server, since it may quote a record.
// Progress and Report have the whole.
//
// Give it to a run by WithHealth, and to a server of your own as the handler of /readyz. Its methods Metrics and Page return the
// handlers of /metrics and of the page in the browser. The zero value is ready for use. Its methods may be called from any goroutine.
type Health struct {
	run     local.Handle
	keyOnce sync.Once
	key     string // see PageKey
}

// WithHealth has h answer for the run.
func WithHealth(h *Health) Option {
	return func(c *config) {
		if c.run.Health = nil; h != nil {
			c.run.Health = &h.run
		}
	}
}

type healthAnswer struct {
	Ready    bool            `json:"ready"`
	CaughtUp bool            `json:"caught_up"`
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
func (h *Health) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a := healthAnswer{Problems: []healthProblem{}}
	if now, runs := h.run.Progress(); !runs {
		a.Reason = "the topology does not run"
	} else {
		a.Topology = now.Plan.Name
		behind := h.run.Behind()
		a.CaughtUp = behind == ""
		if r != nil && r.URL.Query().Has("caught-up") {
			a.Reason = behind
		}
		p := progressOf(now)
		for i := range now.Tasks {
			p.Tasks[i].Problem = problemOf(now.Tasks[i].Marked().Problem) // the answer leaves out what is private
		}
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
// A program with a registry of its own takes Collector.
func (h *Health) Metrics() http.Handler { return h.run.Metrics() }

// Page returns a handler that shows the run in a browser: a live graph of its operators, each recovery with the tuples it asked for,
// event time, and the state of its steps, also as a savepoint. It is the handler of the path / and of all below it.
// For another path, wrap it in http.StripPrefix. It answers only requests that come to an address of loopback
// under a name of loopback, and whose path begins with PageKey. For authentication of your own, see PageFor.
func (h *Health) Page() http.Handler { return web.Keyed(h.PageKey(), web.New(&h.run)) }
