package web

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"sync"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/client"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/msgid"
)

// An operation is a change that a user may ask for: a command of askback of the same name, which sends the same request.
type operation struct {
	About string
	do    func(ctx context.Context, c *client.Client, name string, form url.Values) (*cluster.Record, error)
}

// operations are all of them, by the verb of their request.
var operations = map[string]operation{
	cluster.VerbKill: {
		"Its spouts stop at once. After the wait, in which tuples under way are processed, its workers end and its log is deleted: it cannot go on from there.",
		func(ctx context.Context, c *client.Client, name string, form url.Values) (*cluster.Record, error) {
			wait, err := strconv.ParseUint(form.Get("wait"), 10, 24)
			if err != nil {
				return nil, cluster.CodeBadRequest.Errorf("%.40q is no time to wait: want whole seconds, 0 or more", form.Get("wait"))
			}
			return c.Kill(ctx, name, time.Duration(wait)*time.Second)
		},
	},
	cluster.VerbActivate: {
		"Its spouts emit again. If it has failed, its failed tasks are restored from their logs, and try again.",
		func(ctx context.Context, c *client.Client, name string, _ url.Values) (*cluster.Record, error) {
			return c.Activate(ctx, name)
		},
	},
	cluster.VerbDeactivate: {
		"Its spouts emit nothing until it is activated again. Its tasks live on, and finish the tuples under way.",
		func(ctx context.Context, c *client.Client, name string, _ url.Values) (*cluster.Record, error) {
			return c.Deactivate(ctx, name)
		},
	},
	cluster.VerbRestart: {
		"The task ends as by a crash. It is restored from its log, and asks its sources for the tuples that it missed. No other task restarts.",
		func(ctx context.Context, c *client.Client, name string, form url.Values) (*cluster.Record, error) {
			task, err := msgid.ParseAlias(form.Get("task"))
			if err != nil {
				return nil, cluster.CodeBadRequest.Errorf("%v", err)
			}
			return c.Restart(ctx, name, task)
		},
	},
	cluster.VerbRebalance: {
		"It is spread over the supervisors as they are now. Tasks that move are restored from their logs; the others go on. For another number of tasks it pauses briefly, and its state moves.",
		rebalance,
	},
	cluster.VerbSavepoint: { // see Page.save
		About: "Your browser downloads the state of all steps, and the positions of the sources. The topology pauses briefly. Any program can begin from the file, with --from.",
	},
	cluster.VerbRollback: {
		"Its present state moves to the program that it had before its last upgrade. If that program cannot take the state, nothing changes.",
		func(ctx context.Context, c *client.Client, name string, _ url.Values) (*cluster.Record, error) {
			return nil, untilBegun(ctx, func(ctx context.Context, begun func()) (*client.Outcome, error) {
				return c.Rollback(ctx, name, savepoint.Choices{}, func(string) { begun() })
			})
		},
	},
}

// untilBegun waits only for the beginning of a change. The topology's page shows how it goes on.
func untilBegun(ctx context.Context, change func(ctx context.Context, begun func()) (*client.Outcome, error)) error {
	waiting, stop := context.WithCancel(ctx)
	defer stop()
	if _, err := change(waiting, stop); waiting.Err() == nil || ctx.Err() != nil {
		return err
	}
	return nil
}

// operation returns the one of a verb. A local run has only savepoints.
func (h *Page) operation(verb string) (op operation, there bool) {
	op, there = operations[verb]
	return op, there && (h.connect != nil || verb == cluster.VerbSavepoint)
}

// rebalance asks for other numbers of tasks, if the form has some, or else for a number of workers.
func rebalance(ctx context.Context, c *client.Client, name string, form url.Values) (*cluster.Record, error) {
	d, err := c.Describe(ctx, name)
	if err != nil {
		return nil, err
	}
	number := func(field string, now int) (int, error) {
		text := form.Get(field)
		if text == "" {
			return now, nil
		}
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 {
			return 0, cluster.CodeBadRequest.Errorf("%s: %.40q is no number: want 1 or more", field, text)
		}
		return n, nil
	}
	workers, err := number("workers", d.Record.Workers)
	if err != nil {
		return nil, err
	}
	parallel := map[string]int{}
	for _, o := range d.Record.Spec.Operators {
		n, err := number(tasksOf+o.Name, o.Parallel)
		if err != nil {
			return nil, err
		}
		if n != o.Parallel {
			parallel[o.Name] = n
		}
	}
	if len(parallel) == 0 {
		return c.Rebalance(ctx, name, workers)
	}
	if workers != d.Record.Workers {
		return nil, cluster.CodeBadRequest.Errorf("ask for other workers and for other tasks one after the other")
	}
	return nil, untilBegun(ctx, func(ctx context.Context, begun func()) (*client.Outcome, error) {
		return c.Rescaled(ctx, name, parallel, savepoint.Choices{}, begun, nil)
	})
}

// tasksOf begins the name of a field for the number of an operator's tasks.
const tasksOf = "tasks of "

// An operationPage asks whether an operation is meant.
type operationPage struct {
	head
	*moment
	Verb, Task, About string
	Refused           string // why it was not done
	Remedy            string
}

// confirm shows what an operation would do, and to what.
func (h *Page) confirm(w http.ResponseWriter, r *http.Request) { h.ask(w, r, http.StatusOK, "", "") }

func (h *Page) ask(w http.ResponseWriter, r *http.Request, status int, refused, remedy string) {
	verb := r.PathValue("verb")
	op, there := h.operation(verb)
	if !there {
		h.fail(w, r, &cluster.RequestError{Code: cluster.CodeNotFound, Text: "there is no such operation"})
		return
	}
	m, err := h.watched.topology(r.Context(), r.PathValue("name"), fresh)
	if err != nil {
		h.fail(w, r, err)
		return
	}
	name := m.Topology.Name
	p := &operationPage{
		head:   head{Title: verb + " " + name, Trail: []link{{"/", "Topologies"}, {pathOf(name), name}}, Still: true},
		moment: m, Verb: verb, About: op.About, Refused: refused, Remedy: remedy,
	}
	if verb == cluster.VerbRestart {
		p.Task = r.FormValue("task")
	}
	h.show(w, r, status, "operate.html", p)
}

// Bounds of operations.
const (
	operationLimit = 8 * time.Second // the server gives up an answer after 10
	mostOperations = 30              // within operationsOver
	operationsOver = time.Minute
	longestForm    = 64 << 10 // bytes
)

// operate does what a form asks for, and leads on to the topology. A refusal is shown above the form.
func (h *Page) operate(w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, longestForm)
	if err := r.ParseForm(); err != nil {
		h.ask(w, r, http.StatusBadRequest, "the form cannot be read: "+err.Error(), "")
		return
	}
	if !h.limit.allow(time.Now()) {
		h.ask(w, r, http.StatusTooManyRequests, fmt.Sprintf("there were %d operations within a minute", mostOperations), "Wait a moment.")
		return
	}
	var err error
	verb, name := r.PathValue("verb"), r.PathValue("name")
	if verb != cluster.VerbSavepoint {
		err = h.perform(r.Context(), verb, name, r.PostForm)
	} else if err = h.save(r.Context(), w, name); err == nil {
		return
	}
	if err != nil {
		remedy := ""
		if errors.Is(err, client.ErrDenied) {
			remedy = `Your role does not allow it. Start "askback ui" with the --creds of a user whose role does.`
		}
		h.ask(w, r, statusOf(err), err.Error(), remedy)
		return
	}
	to := pathOf(name)
	if r.PostForm.Get("wait") == "0" {
		to = "/" // it is gone
	}
	redirect(w, rootOf(r)+to)
}

func (h *Page) perform(ctx context.Context, verb, name string, form url.Values) error {
	op, there := h.operation(verb)
	if !there {
		return &cluster.RequestError{Code: cluster.CodeNotFound, Text: "there is no such operation"}
	}
	ctx, cancel := context.WithTimeout(ctx, operationLimit)
	defer cancel()
	c, err := h.connect()
	if err != nil {
		return err
	}
	defer c.Close()
	_, err = op.do(ctx, c, name, form)
	return err
}

// A limiter lets a number of operations pass within a time.
type limiter struct {
	mu     sync.Mutex
	passed []time.Time
}

func (l *limiter) allow(now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(l.passed) > 0 && now.Sub(l.passed[0]) > operationsOver {
		l.passed = l.passed[1:]
	}
	if len(l.passed) >= mostOperations {
		return false
	}
	l.passed = append(l.passed, now)
	return true
}
