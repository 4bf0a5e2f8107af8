package nimbus

import (
	"context"
	"encoding/json"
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

func (t *term) rebalance(ctx context.Context, who sender, q *cluster.RebalanceRequest, r reply) error {
	if len(q.Parallel) > 0 {
		return t.rescale(ctx, who, q, r)
	}
	return byLoop(t.Rebalance)(ctx, who, q, r)
}

func (t *term) list(context.Context, sender, *struct{}) (*cluster.ListReply, error) {
	l := t.Core.List(time.Now())
	l.Leader, l.Epoch, l.Build, l.Store = t.cfg.Name, t.bucket.Epoch(), build.Current(), t.store
	l.Expiries = cluster.Earliest(l.Expiries, t.Expiries())
	return l, nil
}

func (t *term) describe(_ context.Context, _ sender, q *cluster.DescribeRequest) (*cluster.Description, error) {
	d, err := t.Core.Describe(time.Now(), q.Name)
	if err != nil {
		return nil, err
	}
	d.Build = build.Current()
	if q.History && t.histories[q.Name] != nil {
		d.History = t.histories[q.Name].History()
	}
	return d, nil
}

// explain answers with the events of a topology. A killed one can still be explained, by its instance.
func (t *term) explain(ctx context.Context, _ sender, q *cluster.ExplainRequest, r reply) error {
	of, earlier := q.Name, []cluster.Instance(nil)
	if record := t.Record(q.Name); record != nil {
		of, earlier = string(record.Instance), record.Earlier
	} else if of != "" && cluster.Instance(of).Check() != nil {
		_, err := t.Core.Describe(time.Now(), q.Name) // the error names the rule that the name breaks
		return err
	}
	lost, failure := t.Lost(q.Name)
	return t.answerLater(ctx, r, requestTimeout, func(ctx context.Context) (any, error) {
		events, err := natscluster.ReadEvents(ctx, t.nc, t.subjects, of, q.Limit)
		for i := len(earlier) - 1; i >= 0 && err == nil && (q.Limit <= 0 || len(events) < q.Limit); i-- {
			var before []cluster.Event
			before, err = natscluster.ReadEvents(ctx, t.nc, t.subjects, string(earlier[i]), max(0, q.Limit-len(events)))
			events = append(before, events...)
		}
		if err == nil {
			instances := append([]cluster.Instance{cluster.Instance(of)}, earlier...)
			events, err = natscluster.WithReads(ctx, t.nc, t.subjects, events, instances, q.Limit)
		}
		return cluster.ExplainReply{Events: events, Lost: lost, Failure: failure}, err
	})
}

// restart has the worker of a task end it as by a crash.
func (t *term) restart(ctx context.Context, who sender, q *cluster.RestartRequest, r reply) error {
	return askTask(ctx, t, q.Name, q.Task, cluster.VerbCrash, cluster.TaskRequest{Task: q.Task, Nonce: q.Nonce}, r, func(record *cluster.Record, _ any) any {
		if who.name() != "" {
			t.publish(cluster.Event{Kind: cluster.StatusChanged, Instance: record.Instance, Task: q.Task.String(), By: who.name(), Text: "restart, by " + who.name()})
		}
		return record
	})
}

// relay returns the decision that passes a request on to the worker of the task which it names.
func relay[Answer any](t *term, verb string) decision[json.RawMessage] {
	return func(ctx context.Context, _ sender, q *json.RawMessage, r reply) error {
		var to cluster.KeysRequest // the others begin with the same fields
		if err := read(*q, maxRequest, &to); err != nil {
			return err
		}
		return askTask(ctx, t, to.Name, to.Task, verb, q, r, func(_ *cluster.Record, a Answer) any { return a })
	}
}

// askTask sends a question to the worker of a task, and replies with what answer makes of the worker's.
func askTask[Answer any](ctx context.Context, t *term, name string, task msgid.Alias, verb string, question any, r reply, answer func(*cluster.Record, Answer) any) error {
	slot, record, err := t.Core.WorkerOf(name, task)
	if err != nil {
		return err
	}
	return t.answerLater(ctx, r, requestTimeout, func(ctx context.Context) (any, error) {
		a, err := askWorker[Answer](ctx, t, slot, verb, question, fmt.Sprintf(", which runs task %v, does not answer", task))
		if err != nil {
			return nil, err
		}
		return answer(record, a), nil
	})
}

// askWorker returns a worker's answer. Its silence is a refusal, in which these words follow its name.
func askWorker[Answer any](ctx context.Context, t *term, slot cluster.WorkerSlot, verb string, question any, silent string) (Answer, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	a, err := natscluster.Request[Answer](ctx, t.nc, t.subjects.Worker(slot, verb), question)
	if err != nil && cluster.CodeOf(err) == "" {
		err = cluster.CodeUnavailable.Errorf("worker %v%s", slot, silent)
	}
	return a, err
}

// answerLater answers with the result of a slow function, which runs beside the loop. After an
// error that is no refusal the request may be repeated.
func (t *term) answerLater(ctx context.Context, r reply, limit time.Duration, do func(context.Context) (any, error)) error {
	return t.runAsync(func() {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		answer, err := do(ctx)
		if cluster.CodeOf(err) == "" {
			err = unavailable(err)
		}
		r.send(answer, err)
	})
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
