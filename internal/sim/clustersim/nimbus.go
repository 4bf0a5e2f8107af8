package clustersim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/lease"
	"github.com/askback/askback/internal/cluster/nimbus/core"
	"github.com/askback/askback/internal/cluster/nimbus/loop"
	"github.com/askback/askback/msgid"
)

// Times of nimbuses and supervisors, shorter than those of production where that changes nothing but the length of a run.
const (
	leaseTTL  = 2 * time.Second
	detection = cluster.MostDetection
	stopWait  = 2 * time.Second
	grace     = stopWait + max(detection, 2*leaseTTL)
	tickEvery = 50 * time.Millisecond
	keepEvery = time.Second
	sweeping  = 10 * time.Second
)

// maxSteps bounds the requests that wait for the loop, as in package nimbus.
const maxSteps = 256

// A nimbus is one process that leads, or waits to.
type nimbus struct {
	proc
	candidate *lease.Candidate // nil while it leads
	waits     timer
	holder    *lease.Holder
	term      *term
}

func newNimbus(w *World, name string) *nimbus {
	return &nimbus{proc: proc{w: w, name: name, node: &node{name: name}}}
}

// start starts the process.
func (n *nimbus) start() {
	n.begin()
	n.w.log(n.name, "starts")
	n.campaign()
}

// crash ends the process.
func (n *nimbus) crash() {
	n.w.log(n.name, "crashes")
	n.die()
	n.candidate, n.holder = nil, nil
	if n.term != nil {
		n.term.abandon()
	}
}

// campaign begins to wait for the lease.
func (n *nimbus) campaign() {
	n.w.names++
	n.candidate = lease.NewCandidate(lease.Claim{Name: n.name, Nonce: fmt.Sprint(n.w.names), TTL: leaseTTL})
	n.candidacy()
}

// wake has a candidate read the lease, which has changed.
func (n *nimbus) wake() {
	if n.candidate != nil && n.candidate.Next(n.clock()).Request == lease.Wait {
		n.candidate.Wake()
		n.candidacy()
	}
}

// candidacy performs the next step of a candidate.
func (n *nimbus) candidacy() {
	c, s := n.candidate, n.candidate.Next(n.clock())
	b, sent := n.w.bucket, n.clock()
	n.waits.set++
	next := func() {
		if n.candidate == c {
			n.candidacy()
		}
	}
	switch s.Request {
	case lease.Over:
		n.lead(c.Holder())
	case lease.Wait:
		n.waits.reset(&n.proc, n.left(s.At), next)
	case lease.ReadLease:
		call(&n.proc, 0, b.reading(leaseKey), func(v lease.Value, err error) { c.LeaseRead(n.clock(), n.w.readLease(v), err); next() })
	case lease.WriteLease:
		call(&n.proc, 0, func() (uint64, error) { return n.putLease(s) },
			func(r uint64, err error) { c.LeaseWritten(n.clock(), sent, r, err); next() })
	case lease.ReadEpoch:
		call(&n.proc, 0, b.reading(epochKey), func(v lease.Value, err error) { c.EpochRead(n.clock(), v, err); next() })
	case lease.WriteEpoch:
		call(&n.proc, 0, func() (uint64, error) { return b.put(epochKey, entry{claim: s.Claim}, "", epochKey, s.Revision) },
			func(r uint64, err error) { c.EpochWritten(n.clock(), r, err); next() })
	}
}

// putLease writes the lease on the server.
func (n *nimbus) putLease(s lease.Step) (uint64, error) {
	ttl := (s.Claim.TTL + time.Second - 1) / time.Second * time.Second
	return n.w.bucket.put(leaseKey, entry{claim: s.Claim, expires: n.w.now + ttl}, "", leaseKey, s.Revision)
}

// lead begins a term.
func (n *nimbus) lead(h *lease.Holder) {
	n.candidate, n.holder = nil, h
	n.w.result.Terms++
	n.w.log(n.name, "leads, epoch %d", h.Epoch)
	n.term = newTerm(n, h)
	n.renew()
	n.term.resume()
}

// renew performs the next step of the holder of the lease.
func (n *nimbus) renew() {
	h := n.holder
	s, sent, b := h.Next(n.clock()), n.clock(), n.w.bucket
	next := func() {
		if n.holder == h {
			n.renew()
		}
	}
	deadline := n.left(s.At)
	switch s.Request {
	case lease.Over:
		if n.w.bug(RenewAfterEnd) {
			n.after(leaseTTL/3, func() { n.putUnasked(h, next) })
			return
		}
		n.holder = nil
		n.w.log(n.name, "no longer leads: %v", h.Err())
		n.term.depose(h.Err())
	case lease.Wait:
		n.after(deadline, next)
	case lease.WriteLease:
		call(&n.proc, deadline, func() (uint64, error) { return n.putLease(s) },
			func(r uint64, err error) { h.LeaseWritten(n.clock(), sent, r, err); next() })
	case lease.ReadLease:
		call(&n.proc, deadline, b.reading(leaseKey), func(v lease.Value, err error) { h.LeaseRead(n.clock(), v, err); next() })
	case lease.ReadEpoch:
		call(&n.proc, deadline, b.reading(epochKey), func(v lease.Value, err error) { h.EpochRead(n.clock(), v, err); next() })
	}
}

// putUnasked renews the lease though it has ended.
func (n *nimbus) putUnasked(h *lease.Holder, next func()) {
	call(&n.proc, 0, func() (uint64, error) {
		return n.putLease(lease.Step{Revision: h.Revision(), Claim: lease.Claim{Name: n.name, TTL: leaseTTL}})
	}, func(uint64, error) { next() })
}

// over ends a term: the lease is given up if it is still held, and after a while the process waits for it again.
func (n *nimbus) over(t *term) {
	if n.term != t {
		return
	}
	n.term = nil
	if h := n.holder; h != nil || n.w.bug(LeaseDropped) {
		n.holder = nil
		call(&n.proc, 0, func() (uint64, error) {
			revision := n.w.bucket.keys[leaseKey].revision
			if !n.w.bug(LeaseDropped) {
				revision = h.Revision()
			}
			return n.w.bucket.put(leaseKey, entry{gone: true}, "", leaseKey, revision)
		}, func(uint64, error) {})
	}
	n.after(200*time.Millisecond, n.campaign)
}

// A term is one time of leading. Its loop is a coroutine: it blocks in reads and writes of the bucket while the world goes
// on.
type term struct {
	*nimbus
	ctx    context.Context
	cancel context.CancelCauseFunc
	loop   *loop.Loop
	fence  uint64
	epoch  uint64

	next  func() (struct{}, bool) // has the coroutine go on until it blocks
	stop  func()
	block func() bool // called by the coroutine; false: it is to end
	idle  bool        // it waits for a step, and for nothing else

	serving    bool
	steps      []func(context.Context)
	heartbeats []heartbeat
	due        bool          // the loop is to look
	echoed     time.Duration // when messages were sent through the servers last
	answered   bool          // an answer of NATS waits
	heard      time.Time     // when the last one came
	preparing  int
	swept      time.Duration
}

// A heartbeat waits for the loop.
type heartbeat struct {
	subject string
	at      time.Time
	do      func(at time.Time)
}

func newTerm(n *nimbus, h *lease.Holder) *term {
	t := &term{nimbus: n, fence: h.Fence, epoch: h.Epoch, swept: -sweeping}
	t.ctx, t.cancel = context.WithCancelCause(context.Background())
	t.loop = loop.New(loop.Config{
		Core:       core.Config{MostDetection: n.w.mostDetection(), Grace: n.w.grace(), NewInstance: n.w.newInstance},
		Durability: "process", Writer: writer{t}, Now: n.clock,
		Publish: func(events ...cluster.Event) { n.publish(events) }, Depose: t.depose,
		NotWritten: func(error) {}, Prepare: t.prepare, PrepareHandover: t.prepareHandover,
	})
	t.next, t.stop = iter.Pull(func(yield func(struct{}) bool) {
		t.block = func() bool { return yield(struct{}{}) }
		t.run()
	})
	return t
}

// newInstance names a submission.
func (w *World) newInstance(name string) cluster.Instance {
	w.names++
	return cluster.Instance(fmt.Sprintf("%s-%08d", name, w.names))
}

// publish notes the events of a leader.
func (n *nimbus) publish(events []cluster.Event) {
	for _, e := range events {
		n.w.result.Events++
		n.w.log(n.name, "%s %s: %s", e.Kind, e.Instance, e.Text)
	}
}

// resume has the coroutine go on.
func (t *term) resume() {
	if _, more := t.next(); !more {
		t.over(t)
	}
}

// abandon ends the coroutine of a process that is no more.
func (t *term) abandon() {
	t.nimbus.term = nil
	t.cancel(errKilled)
	t.stop()
}

var errKilled = errors.New("clustersim: killed")

// depose ends the term.
func (t *term) depose(err error) {
	t.cancel(err)
	if t.nimbus.term == t {
		t.after(0, func() { // the coroutine may have called it
			if t.nimbus.term == t {
				t.resume()
			}
		})
	}
}

// run is the loop of the term.
func (t *term) run() {
	if err := t.loop.Load(t.ctx); err != nil {
		t.cancel(err)
		return
	}
	t.serving, t.heard = true, t.clock()
	t.hearServers(t.w.knownServers())
	t.due = true
	t.keep()
	for t.ctx.Err() == nil {
		for t.ctx.Err() == nil && len(t.steps) == 0 && len(t.heartbeats) == 0 && !t.answered && !t.due {
			t.idle = true
			if !t.block() {
				return
			}
			t.idle = false
		}
		t.turn()
	}
	t.serving = false
	t.loop.End()
	for _, do := range t.steps {
		do(t.ctx)
	}
}

// turn takes a heartbeat, a step or an answer of NATS, or looks who is late.
func (t *term) turn() {
	switch {
	case t.ctx.Err() != nil:
	case len(t.heartbeats) > 0:
		b := t.heartbeats[0]
		t.heartbeats = slices.Delete(t.heartbeats, 0, 1)
		if b.do(b.at); t.loop.Urgent() && len(t.heartbeats) == 0 {
			t.loop.Decide(t.ctx)
		}
	case len(t.steps) > 0:
		do := t.steps[0]
		t.steps = t.steps[1:]
		if !t.w.bug(DeposedAnswers) {
			t.loop.CheckLease()
		}
		do(t.ctx)
		t.loop.Decide(t.ctx)
	case t.answered:
		t.answered = false
		t.goOn()
		t.loop.Decide(t.ctx)
	case t.due:
		t.look()
	}
}

// wakeUp has an idle loop look at its queues.
func (t *term) wakeUp() {
	if t.idle {
		t.resume()
	}
}

// look decides if nobody is late, and otherwise asks NATS.
func (t *term) look() {
	rest := t.loop.Rest(t.clock())
	t.due = false
	t.after(cmp.Or(rest, tickEvery), func() {
		if t.nimbus.term == t && t.ctx.Err() == nil {
			t.due = true
			t.wakeUp()
		}
	})
	if rest == 0 || t.w.now+rest-t.echoed >= core.EchoEvery {
		t.echo(rest == 0)
	}
	if rest > 0 {
		t.heard = t.clock()
		t.loop.Decide(t.ctx)
	}
}

// echo sends a message through each server, and may ask the own one for an answer.
func (t *term) echo(ask bool) {
	t.echoed = t.w.now
	t.w.send(t.node, nil, func() {
		heard := t.w.heardServers()
		t.w.send(nil, t.node, t.entry(func() {
			t.hearServers(heard)
			t.answered = t.answered || ask
			t.wakeUp()
		}))
	})
}

// goOn has the clock of the detection go on with an answer.
func (t *term) goOn() {
	now := t.clock()
	for t.w.bug(PauseIsSilence) && now.Sub(t.heard) > cluster.KeepaliveEvery {
		t.heard = t.heard.Add(cluster.KeepaliveEvery)
		t.loop.Answered(t.heard)
	}
	t.heard = now
	t.loop.Answered(now)
}

// enqueue gives the loop something to do, and reports whether it will.
func (t *term) enqueue(do func(context.Context)) bool {
	if t.ctx.Err() != nil || len(t.steps) >= maxSteps {
		return false
	}
	t.steps = append(t.steps, do)
	t.w.oracle.bounded("steps of the loop", len(t.steps), maxSteps)
	t.wakeUp()
	return true
}

// heartbeat enqueues one; the newest of each subject counts.
func (t *term) heartbeat(subject string, do func(now time.Time)) {
	if !t.serving || t.ctx.Err() != nil {
		return
	}
	b := heartbeat{subject, t.clock(), do}
	if i := slices.IndexFunc(t.heartbeats, func(b heartbeat) bool { return b.subject == subject }); i >= 0 {
		t.heartbeats[i] = b
	} else {
		t.heartbeats = append(t.heartbeats, b)
	}
	t.wakeUp()
}

// A writer is the bucket, as a leader writes it.
type writer struct{ *term }

var _ cluster.Writer = writer{}

// wait blocks the coroutine until wake is called, or the term is over. It returns why it is.
func (t *term) wait(begin func(wake func())) error {
	done := false
	begin(func() {
		if t.nimbus.term == t {
			done = true
			t.resume()
		}
	})
	for !done && t.ctx.Err() == nil && t.block() {
	}
	return context.Cause(t.ctx)
}

// await makes a request and blocks the coroutine until it is answered, or the term is over.
func await[A any](t *term, do func() (A, error)) (a A, err error) {
	over := t.wait(func(wake func()) {
		call(&t.proc, 0, do, func(answer A, failed error) {
			a, err = answer, failed
			wake()
		})
	})
	return a, cmp.Or(over, err)
}

func (t writer) Epoch() uint64 { return t.epoch }

func (t writer) Leads() bool {
	return t.w.bug(RenewAfterEnd) || t.ctx.Err() == nil && t.nimbus.holder != nil && t.clock().Before(t.nimbus.holder.Until())
}

func (t writer) Records(context.Context) ([]cluster.Change, error) {
	return await(t.term, func() ([]cluster.Change, error) { return t.w.readRecords(t.w.bucket.records()), nil })
}

func (t writer) Hosts(context.Context) ([]cluster.Host, error) {
	return await(t.term, func() ([]cluster.Host, error) { return t.w.bucket.hosts(), nil })
}

func (t writer) PutRecord(_ context.Context, r *cluster.Record) (uint64, error) {
	r.Epoch = t.epoch
	if t.w.bug(PlacedTwice) {
		placedTwice(r)
	}
	t.w.miswrite(r)
	return t.write(recordKey+r.Instance.Name(), entry{record: stored(r)})
}

func (t writer) DeleteRecord(_ context.Context, name string) error {
	_, err := t.write(recordKey+name, entry{gone: true})
	return err
}

func (t writer) PutHost(_ context.Context, h *cluster.Host) error {
	kept := *h
	kept.Joined, kept.Started = h.Joined.Round(0), h.Started.Round(0)
	_, err := t.write(hostKey+h.Name, entry{host: &kept})
	return err
}

func (t writer) DeleteHost(_ context.Context, name string) error {
	_, err := t.write(hostKey+name, entry{gone: true})
	return err
}

// write stores an entry if the term's epoch is still the newest.
func (t writer) write(key string, e entry) (uint64, error) {
	t.w.names++
	id, b := fmt.Sprint(t.w.names), t.w.bucket
	e.by = t.epoch
	for w := lease.NewWrite(t.fence); ; {
		switch s := w.Next(t.clock()); s.Request {
		case lease.Over:
			revision, err := w.Outcome()
			if errors.Is(err, cluster.ErrDeposed) {
				t.cancel(err)
			}
			return revision, err
		case lease.Wait:
			_ = t.wait(func(wake func()) { t.after(t.left(s.At), wake) })
		case lease.Store:
			revision, err := await(t.term, func() (uint64, error) { return b.put(key, e, id, epochKey, s.Revision) })
			if w.Stored(t.clock(), revision, err); err != nil && t.ctx.Err() == nil && t.w.bug(UnknownIsDone) {
				return b.revision, nil
			}
		case lease.ReadEpoch:
			v, err := await(t.term, b.reading(epochKey))
			w.EpochRead(t.clock(), v, err)
		}
		if t.ctx.Err() != nil {
			return 0, fmt.Errorf("%w: %w", cluster.ErrUnknown, context.Cause(t.ctx))
		}
	}
}

// prepare verifies a program, and makes a log unless the topology has one.
func (t *term) prepare(s *core.Submission) bool {
	if t.preparing >= 16 {
		return false
	}
	t.preparing++
	done := func(err error) {
		t.preparing--
		t.enqueue(func(ctx context.Context) { t.loop.Submitted(ctx, s, "user", err) })
	}
	t.after(t.w.between(time.Millisecond, 300*time.Millisecond), func() {
		if s.Request.Resume {
			done(nil)
			return
		}
		t.makeLog(s.Instance, done)
	})
	return true
}

// makeLog makes the log of an instance.
func (t *term) makeLog(i cluster.Instance, done func(error)) {
	call(&t.proc, 0, func() (struct{}, error) {
		if t.w.logs[i] == nil {
			t.w.logs[i] = &taskLog{tasks: map[msgid.Alias]*taskState{}}
		}
		return struct{}{}, nil
	}, func(_ struct{}, err error) {
		if err != nil {
			err = &cluster.RequestError{Code: cluster.CodeUnavailable, Text: err.Error()}
		}
		done(err)
	})
}

// keep looks after the logs, as nimbus's keepLogs does.
func (t *term) keep() {
	t.after(keepEvery, func() {
		if t.nimbus.term != t || t.ctx.Err() != nil {
			return
		}
		t.keep()
		if t.w.now-t.swept >= sweeping && !t.w.bug(LogLeft) {
			t.sweep()
			t.sweepStores()
		}
		t.enqueue(func(context.Context) {
			for _, r := range t.loop.Logs() {
				t.restoreLog(r.Instance)
			}
			for _, i := range t.loop.DeletableLogs() {
				t.deleteLog(i)
			}
			for _, name := range t.loop.DeletableStores() {
				t.deleteStore(name)
			}
			t.prunePoints()
			t.deletePoints()
		})
	})
}

func (t *term) restoreLog(i cluster.Instance) {
	if t.w.logs[i] == nil && !t.w.bug(LogNotRemade) {
		t.makeLog(i, func(error) {})
	}
}

// sweep passes the list of existing logs to the loop.
func (t *term) sweep() {
	call(&t.proc, 0, func() ([]cluster.Instance, error) {
		return slices.Sorted(maps.Keys(t.w.logs)), nil
	}, func(found []cluster.Instance, err error) {
		if err == nil {
			t.swept = t.w.now
			t.enqueue(func(context.Context) { t.loop.LogsFound(found) })
		}
	})
}

func (t *term) deleteLog(i cluster.Instance) {
	call(&t.proc, 0, func() (struct{}, error) {
		if t.w.logs[i] != nil {
			t.w.log(t.name, "deletes the log of %s", i)
			t.w.oracle.deleted(i)
			delete(t.w.logs, i)
		}
		return struct{}{}, nil
	}, func(_ struct{}, err error) {
		if err == nil {
			t.enqueue(func(context.Context) { t.loop.LogDeleted(i) })
		}
	})
}
