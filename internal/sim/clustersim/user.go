package clustersim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/nimbus/core"
	"github.com/askback/askback/internal/cluster/nimbus/loop"
	"github.com/askback/askback/internal/savepoint"
)

// request asks the leading nimbus, again and again until an answer comes, or for a while; 0 is for ever. It repeats as
// natscluster.Request does. Done is called once.
func request[A any](p *proc, limit time.Duration, ask func(*term, context.Context, func(A, error)), done func(A, error)) {
	q := &asking[A]{p: p, life: p.life, ask: ask, done: done, timeout: 500 * time.Millisecond, pause: 20 * time.Millisecond}
	if limit > 0 {
		p.after(limit, func() {
			var none A
			q.finish(none, cmp.Or(q.refused, cluster.ErrNoNimbus))
		})
	}
	q.send()
}

// An asking is a request that is repeated.
type asking[A any] struct {
	p              *proc
	life           uint64
	ask            func(*term, context.Context, func(A, error))
	done           func(A, error)
	again          timer
	timeout, pause time.Duration
	refused        error // the last refusal
	over           bool
}

func (q *asking[A]) finish(a A, err error) {
	if !q.over {
		q.over = true
		q.done(a, err)
	}
}

// send sends the request to all who lead, or believe so.
func (q *asking[A]) send() {
	if q.over {
		return
	}
	var none A
	w := q.p.w
	for _, n := range w.nimbuses {
		answer := func(a A, err error) {
			w.send(n.node, q.p.node, q.p.entryOf(q.life, func() { q.answered(a, err) }))
		}
		w.send(q.p.node, n.node, n.entry(func() {
			t := n.term
			if t == nil || !t.serving {
				return
			}
			taken := t.enqueue(func(ctx context.Context) {
				if ctx.Err() != nil && !w.bug(DeposedAnswers) {
					answer(none, loop.ErrOver)
					return
				}
				q.ask(t, ctx, answer)
			})
			if !taken {
				answer(none, loop.ErrBusy)
			}
		}))
	}
	q.again.reset(q.p, q.timeout, q.send)
	q.timeout, q.pause = min(2*q.timeout, 4*time.Second), min(2*q.pause, 500*time.Millisecond)
}

func (q *asking[A]) answered(a A, err error) {
	refused := (*cluster.RequestError)(nil)
	if errors.As(err, &refused) && refused.Code == cluster.CodeUnavailable {
		q.p.w.log(q.p.name, "later: %v", err)
		if q.refused = err; !q.over {
			q.again.reset(q.p, q.pause, q.send)
		}
		return
	}
	q.finish(a, err)
}

// A user submits and ends topologies, and changes them.
type user struct {
	proc
	asked int // requests without an answer
}

func (u *user) start() {
	u.begin()
	u.later()
}

// later has the user do something after a while, as long as faults happen.
func (u *user) later() {
	u.after(u.w.between(200*time.Millisecond, u.w.scenario.every()), func() {
		if u.w.faulty {
			u.act()
		}
	})
}

// A reply takes the answer to a user's request.
type reply = func(*cluster.Record, error)

// maxAsk is how long a user waits for an answer.
const maxAsk = time.Minute

// do makes a request for a topology.
func (u *user) do(verb, name string, ask func(*term, context.Context, reply)) {
	u.asked++
	u.w.result.Requests++
	u.w.log(u.name, "asks to %s %s", verb, name)
	request(&u.proc, maxAsk, ask, func(r *cluster.Record, err error) {
		u.asked--
		u.w.oracle.answered(verb, name, r, err)
		if err != nil {
			u.w.log(u.name, "%s %s is refused: %v", verb, name, err)
		} else {
			u.w.result.Answers++
			u.w.log(u.name, "%s %s: done", verb, name)
		}
		u.later()
	})
}

// act makes one request.
func (u *user) act() {
	w := u.w
	name := string(rune('a' + w.rand.IntN(w.scenario.Names)))
	if w.scenario.Standbys && w.chance(6) {
		u.drainHost()
		return
	}
	if w.scenario.Trouble && w.chance(6) {
		u.inspect(name)
		return
	}
	if w.scenario.Restores && w.bucket.keys[recordKey+name].record != nil && w.chance(3) {
		u.restore(name)
		return
	}
	if w.scenario.hands() && !w.chance(4) {
		u.hand(name)
		return
	}
	switch k := w.rand.IntN(100); {
	case k < 5:
		u.list()
	case k < 40:
		u.submit(name, false)
	case k < 60:
		wait := time.Duration(w.rand.IntN(3)) * time.Second
		w.oracle.killAsk[name] = true
		u.do("kill", name, func(t *term, ctx context.Context, answer reply) {
			answer(t.loop.Kill(ctx, &cluster.KillRequest{Name: name, Wait: wait}))
		})
	case k < 66:
		u.do("deactivate", name, func(t *term, ctx context.Context, answer reply) {
			answer(t.loop.Activate(ctx, name, false))
		})
	case k < 76:
		u.do("activate", name, func(t *term, ctx context.Context, answer reply) {
			answer(t.loop.Activate(ctx, name, true))
		})
	case k < 86:
		workers := 1 + w.rand.IntN(3)
		u.do("rebalance", name, func(t *term, ctx context.Context, answer reply) {
			answer(t.loop.Rebalance(ctx, &cluster.RebalanceRequest{Name: name, Workers: workers}))
		})
	case k < 92:
		u.submit(name, true)
	case k < 97:
		u.rescale(name, 1+w.rand.IntN(3))
	default:
		u.remove(w.hosts[w.rand.IntN(len(w.hosts))].name)
	}
}

// submit submits a topology, or has one go on with another program.
func (u *user) submit(name string, resume bool) {
	q, verb := u.program(name, resume), "submit"
	if resume {
		verb = "resume"
	}
	u.do(verb, name, func(t *term, _ context.Context, answer reply) { t.loop.Submit(q, answer) })
}

// program returns the submission of a new program.
func (u *user) program(name string, resume bool) *cluster.SubmitRequest {
	w := u.w
	w.names++
	q := &cluster.SubmitRequest{
		Spec: specOf(name, 1+w.rand.IntN(2)), Workers: 1 + w.rand.IntN(3), Nonce: fmt.Sprintf("n%d", w.names), Resume: resume, Inactive: w.chance(8),
		Artefact: cluster.Artefact{SHA256: fmt.Sprintf("%064x", w.names), Size: 1},
	}
	q.NoDrain = resume && w.chance(4)
	w.withStandbys(&q.Spec)
	switch w.rand.IntN(8) {
	case 0:
		q.Args = []string{"complete"}
	case 1:
		q.Args = []string{"fail"}
	}
	w.withTrouble(q)
	w.withPoints(&q.Spec)
	return q
}

// hand asks for a handover that may suit the topology.
func (u *user) hand(name string) {
	w := u.w
	r, q := w.bucket.keys[recordKey+name].record, u.program(name, false)
	var ask func(*term, context.Context, reply)
	verb, submit := "", func(t *term, _ context.Context, answer reply) { t.loop.Submit(q, answer) }
	switch k := w.rand.IntN(10); {
	case r == nil && k < 7:
		u.submit(name, false)
		return
	case r == nil:
		verb, ask, q.From = "start from a savepoint", submit, &savepoint.Manifest{ID: "upload-" + q.Nonce, Job: "elsewhere"}
		s := w.makeStore(core.Store{Topology: name, ID: q.From.ID})
		if s.uploaded = true; w.scenario.Trouble {
			s.flight, q.From.Flights = true, []savepoint.Flight{{Tuples: 1}}
		}
		if w.chance(4) {
			q.Args = []string{some(w, []string{flunks, refuses})}
		}
	case k < 1 || k < 5 && r.Previous != nil:
		verb, ask = "roll back", func(t *term, ctx context.Context, answer reply) {
			answer(t.loop.Rollback(ctx, &cluster.RollbackRequest{Name: name, Nonce: q.Nonce}))
		}
	case k < 6:
		verb, ask, q.Resume, q.Upgrade = "upgrade", submit, true, true
		if w.chance(4) {
			q.Args = []string{some(w, []string{flunks, flunks, refuses, refuses, crashes, crashes, absent, absent, hangs})}
		}
	case k < 8:
		if tasks := 1 + w.rand.IntN(3); k == 7 || tasks != r.Spec.Operator("count").Parallel {
			u.rescale(name, tasks)
			return
		}
		verb, ask = "scrub", func(t *term, ctx context.Context, answer reply) {
			answer(t.loop.Scrub(ctx, &cluster.ScrubRequest{Name: name, Nonce: q.Nonce}))
		}
	default:
		verb, ask = "save", func(t *term, ctx context.Context, answer reply) {
			answer(t.loop.Savepoint(ctx, &cluster.SavepointRequest{Name: name, Nonce: q.Nonce, Stop: k == 9}))
		}
	}
	u.do(verb, name, func(t *term, ctx context.Context, answer reply) {
		ask(t, ctx, func(r *cluster.Record, err error) {
			w.oracle.handoverGranted(verb, q.Nonce, r, err)
			answer(r, err)
		})
	})
}

// rescale gives a topology other numbers of tasks.
func (u *user) rescale(name string, tasks int) {
	u.w.names++
	q := &cluster.RebalanceRequest{Name: name, Parallel: map[string]int{"count": tasks}, Nonce: fmt.Sprintf("n%d", u.w.names)}
	u.do("rescale", name, func(t *term, _ context.Context, answer reply) {
		_, _, r, err := t.loop.CheckRescale(t.clock(), q)
		if err != nil || r != nil {
			answer(r, err)
			return
		}
		of, spec := t.loop.Record(name), specOf(name, tasks)
		t.after(t.w.between(time.Millisecond, 50*time.Millisecond), func() {
			t.w.withStandbys(&spec)
			t.enqueue(func(ctx context.Context) {
				if is := t.loop.Record(name); is != nil && (is.Instance != of.Instance || is.Nonce != of.Nonce) {
					answer(nil, cluster.CodeUnavailable.Errorf("%s has changed meanwhile", name))
					return
				}
				answer(t.loop.StartRescale(ctx, q, &spec))
			})
		})
	})
}

// list asks for the cluster at a glance.
func (u *user) list() {
	u.do("list", "", func(t *term, _ context.Context, answer reply) {
		u.w.oracle.listed(t, t.loop.List(t.clock()))
		answer(nil, nil)
	})
}

// remove forgets a host that is gone.
func (u *user) remove(host string) {
	u.do("remove", host, func(t *term, ctx context.Context, answer reply) {
		_, err := t.loop.Remove(ctx, host)
		answer(nil, err)
	})
}

// specOf is a pipeline of a spout with two tasks and a bolt.
func specOf(name string, counts int) cluster.Spec {
	plan := uint64(100 + counts)
	return cluster.Spec{
		Name: name, Runtime: cluster.Runtime, Plan: plan, Strategy: "backtrack",
		Versions:  []cluster.Version{{Format: 9, Plan: plan}},
		Operators: []cluster.Operator{{Name: "lines", Spout: true, Parallel: 2, Log: true}, {Name: "count", Parallel: counts, Log: true}},
		Edges:     []cluster.Edge{{From: "lines", To: "count", Grouping: "group by", Targets: counts}},
	}
}
