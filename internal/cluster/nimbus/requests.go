package nimbus

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/askback/askback/internal/base/build"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/natscluster"
	"github.com/askback/askback/msgid"
)

func (t *term) activate(ctx context.Context, _ sender, q *cluster.NameRequest) (*cluster.Record, error) {
	return t.Activate(ctx, q.Name, true)
}

func (t *term) deactivate(ctx context.Context, _ sender, q *cluster.NameRequest) (*cluster.Record, error) {
	return t.Activate(ctx, q.Name, false)
}

func (t *term) rebalance(ctx context.Context, who sender, q *cluster.RebalanceRequest, r reply) {
	if len(q.Parallel) > 0 {
		t.rescale(ctx, who, q, r)
		return
	}
	r.send(t.Rebalance(ctx, q))
}

func (t *term) list(context.Context, sender, *struct{}) (*cluster.ListReply, error) {
	l := t.Core.List(time.Now())
	l.Leader, l.Epoch, l.Build, l.Store = t.cfg.Name, t.bucket.Epoch(), build.Current(), t.store
	return l, nil
}

func (t *term) describe(_ context.Context, _ sender, q *cluster.NameRequest) (*cluster.Description, error) {
	d, err := t.Core.Describe(time.Now(), q.Name)
	if err == nil {
		d.Build = build.Current()
	}
	return d, err
}

// explain answers with the events of a topology. A killed one can still be explained, by its instance.
func (t *term) explain(ctx context.Context, _ sender, q *cluster.ExplainRequest, r reply) {
	of, earlier := q.Name, []cluster.Instance(nil)
	if record := t.Record(q.Name); record != nil {
		of, earlier = string(record.Instance), record.Earlier
	} else if of != "" && cluster.Instance(of).Check() != nil {
		_, err := t.Core.Describe(time.Now(), q.Name) // the error names the rule that the name breaks
		r.send(nil, err)
		return
	}
	lost, failure := t.Lost(q.Name)
	t.runAsyncFor(r, func() {
		ctx, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		events, err := natscluster.ReadEvents(ctx, t.nc, t.subjects, of, q.Limit)
		for i := len(earlier) - 1; i >= 0 && err == nil && (q.Limit <= 0 || len(events) < q.Limit); i-- {
			var before []cluster.Event
			before, err = natscluster.ReadEvents(ctx, t.nc, t.subjects, string(earlier[i]), max(0, q.Limit-len(events)))
			events = append(before, events...)
		}
		r.send(cluster.ExplainReply{Events: events, Lost: lost, Failure: failure}, unavailable(err))
	})
}

// restart has the worker of a task end it as by a crash.
func (t *term) restart(ctx context.Context, who sender, q *cluster.RestartRequest, r reply) {
	askWorker(ctx, t, q.Name, q.Task, cluster.VerbCrash, cluster.TaskRequest{Task: q.Task, Nonce: q.Nonce}, r, func(record *cluster.Record, _ any) any {
		if who.name() != "" {
			t.publish(cluster.Event{Kind: cluster.StatusChanged, Instance: record.Instance, Task: q.Task.String(), By: who.name(), Text: "restart, by " + who.name()})
		}
		return record
	})
}

// profile passes the request for a profile on to the worker of a task, which answers at once.
func (t *term) profile(ctx context.Context, _ sender, q *cluster.ProfileRequest, r reply) {
	askWorker(ctx, t, q.Name, q.Task, cluster.VerbProfile, q, r, func(_ *cluster.Record, p cluster.ProfileReply) any { return p })
}

// keys passes the request for a task's most frequent keys on to its worker.
func (t *term) keys(ctx context.Context, _ sender, q *cluster.KeysRequest, r reply) {
	askWorker(ctx, t, q.Name, q.Task, cluster.VerbKeys, q, r, func(_ *cluster.Record, k cluster.KeysReply) any { return k })
}

// state passes a question about a task's state on to its worker.
func (t *term) state(ctx context.Context, _ sender, q *cluster.StateRequest, r reply) {
	askWorker(ctx, t, q.Name, q.Task, cluster.VerbState, q, r, func(_ *cluster.Record, a json.RawMessage) any { return a })
}

// mirror passes the request of a tap on to the worker of a task.
func (t *term) mirror(ctx context.Context, _ sender, q *cluster.MirrorRequest, r reply) {
	askWorker(ctx, t, q.Name, q.Task, cluster.VerbMirror, q, r, func(_ *cluster.Record, done struct{}) any { return done })
}

// askWorker sends a question to the worker of a task, and replies with what answer makes of the worker's answer. A worker that does not
// answer is a refusal.
func askWorker[Answer any](ctx context.Context, t *term, name string, task msgid.Alias, verb string, question any, r reply, answer func(*cluster.Record, Answer) any) {
	slot, record, err := t.Core.WorkerOf(name, task)
	if err != nil {
		r.send(nil, err)
		return
	}
	t.runAsyncFor(r, func() {
		ctx, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		a, err := natscluster.Request[Answer](ctx, t.nc, t.subjects.Worker(slot, verb), question)
		if refused := (*cluster.RequestError)(nil); err != nil && !errors.As(err, &refused) {
			err = &cluster.RequestError{Code: cluster.CodeUnavailable, Text: fmt.Sprintf("worker %v, which runs task %v, does not answer", slot, task)}
		}
		if err != nil {
			r.send(nil, err)
			return
		}
		r.send(answer(record, a), nil)
	})
}

// runAsyncFor is runAsync for a request, which is refused when too many operations are under way.
func (t *term) runAsyncFor(r reply, do func()) {
	if !t.runAsync(do) {
		r.send(nil, errBusy)
	}
}

// join adds a supervisor to the cluster.
func (t *term) join(ctx context.Context, who sender, h *cluster.Host) (*cluster.JoinReply, error) {
	if h.Name != who[0] {
		return nil, t.denied("supervisor "+who[0], fmt.Sprintf("supervisor %s asked to join as %.80q", who[0], h.Name))
	}
	if err := t.Join(ctx, h); err != nil {
		return nil, err
	}
	return &cluster.JoinReply{Detection: max(t.cfg.Detection, cluster.MostDetection)}, nil
}

// offer takes a supervisor's word that one of its own workers has died.
func (t *term) offer(ctx context.Context, who sender, q *cluster.Offer) (*cluster.OfferReply, error) {
	if q.Slot.Supervisor != who[0] {
		return nil, t.denied("supervisor "+who[0], fmt.Sprintf("supervisor %s offered the tasks of %.200q", who[0], q.Slot.String()))
	}
	return t.Offer(ctx, q)
}

// remove forgets a supervisor that is gone.
func (t *term) remove(ctx context.Context, who sender, q *cluster.NameRequest) (*cluster.Host, error) {
	h, err := t.Remove(ctx, q.Name)
	if err == nil {
		text := "supervisor " + q.Name + " was removed"
		if who.name() != "" {
			text += ", by " + who.name()
		}
		t.publish(cluster.Event{Kind: cluster.HostLost, By: who.name(), Text: text})
	}
	return h, err
}

// denied publishes that a client has sent a request in another's name, and returns the refusal. Of one client it publishes the
// 1st, 2nd, 4th, 8th … time, so that it pushes out no other events.
func (t *term) denied(who, text string) error {
	if n := t.denials.add(who); n&(n-1) == 0 {
		t.publish(cluster.Event{Kind: cluster.Denied, Text: fmt.Sprintf("%s (%d times)", text, n)})
	}
	return &cluster.RequestError{Code: cluster.CodeConflict, Text: text + ": each asks for itself"}
}
