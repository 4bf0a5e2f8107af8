package nimbus

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"go.uber.org/zap"

	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/base/withhold"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/history"
	"github.com/askback/askback/internal/cluster/nimbus/core"
	"github.com/askback/askback/internal/cluster/nimbus/loop"
)

// A term is one time of leading. One goroutine, its loop, makes all decisions: so concurrent requests have one outcome.
// Other goroutines do slow operations, whose results come back as steps of the loop.
type term struct {
	*Nimbus
	nc     *nats.Conn
	js     jetstream.JetStream
	bucket cluster.Writer
	events publisher
	*loop.Loop

	steps             chan step       // requests, and results of asynchronous operations; when it is full, requests are refused
	heartbeats        *heartbeatQueue // when it is full, heartbeats are dropped and counted
	droppedHeartbeats atomic.Uint64   // heartbeats
	answers           chan struct{}   // of the NATS server; one is enough
	asyncSlots        chan struct{}   // one for each thing that may take long at a time
	ended             chan struct{}   // closed when the loop has ended
	depose            context.CancelCauseFunc
	group             sync.WaitGroup

	looks  *time.Timer // of the loop's next look, at lookAt
	lookAt time.Time
	asking atomic.Pointer[chan struct{}] // closed, and replaced, to have all NATS servers asked

	removing map[string]bool // programs that are being removed from the object store; belongs to the loop

	journals sync.Mutex // held while a journal is made or changed

	lanes   lanes
	denials denials
	reads   recentReads

	full       func() bool         // reports whether the store has refused the last renewal of the lease
	store      cluster.StoreStatus // as it was seen last; belongs to the loop
	incomplete map[string][]string // of keepLogs: the streams of which a server had no complete copy, by server

	histories map[string]*history.Recorder // by topology; belongs to the loop
}

// A step is executed by the loop.
type step func(ctx context.Context)

// A publisher publishes events.
type publisher interface{ Publish(cluster.Event) }

// Bounds of the loop's queues.
const (
	maxSteps      = 256
	maxHeartbeats = 8192 // of as many workers and supervisors
	maxAsync      = 16
)

// tick is the time between two questions to NATS, and the most from a heartbeat to its decision.
const tick = 50 * time.Millisecond

func newTerm(n *Nimbus, nc *nats.Conn, js jetstream.JetStream, bucket cluster.Writer, full func() bool, events publisher) *term {
	return &term{
		Nimbus: n, nc: nc, js: js, bucket: bucket, full: full, events: events,
		steps: make(chan step, maxSteps), heartbeats: newHeartbeatQueue(), answers: make(chan struct{}, 1), asyncSlots: make(chan struct{}, maxAsync),
		ended: make(chan struct{}), removing: map[string]bool{},
	}
}

// newLoop returns the loop of a term, whose long operations end with ctx.
func (t *term) newLoop(ctx context.Context) *loop.Loop {
	return loop.New(loop.Config{
		Core:       core.Config{Detection: t.cfg.Detection, Grace: t.cfg.grace(), Revoked: t.cfg.Trust.IsRevoked},
		Durability: string(t.cfg.Durability), Writer: writer{t.bucket, t}, Now: time.Now, Publish: t.publish,
		Depose: func(err error) { t.depose(err) },
		NotWritten: func(err error) {
			if !errors.Is(err, cluster.ErrFull) { // noteStore logs that
				t.log.Error("a decision cannot be written", zap.Error(err))
			}
		},
		Prepare:         func(s *core.Submission) bool { return t.prepareAsync(ctx, s) },
		PrepareHandover: func(r *cluster.Record) { t.group.Go(func() { t.prepareHandover(ctx, r) }) },
	})
}

// run leads until ctx ends (it returns nil), or another nimbus may lead; why returns the reason then.
func (t *term) run(ctx context.Context, over <-chan struct{}, why func() error) error {
	ctx, t.depose = context.WithCancelCause(ctx)
	t.group.Go(func() {
		if routine.Await(ctx, over) {
			t.depose(why())
		}
	})
	defer t.expiries.forgetUsers()
	defer t.group.Wait()
	defer t.depose(nil)
	defer close(t.ended)
	t.Loop = t.newLoop(ctx)
	t.asking.Store(new(make(chan struct{})))
	if err := t.Load(ctx); err != nil {
		return err
	}
	t.log.Info("leading", zap.Uint64("epoch", t.bucket.Epoch()))
	t.publish(cluster.Event{At: time.Now().UTC(), Kind: cluster.LeaderChanged, Text: fmt.Sprintf("nimbus %s leads, epoch %d", t.cfg.Name, t.bucket.Epoch())})
	for subject, hear := range map[string]nats.MsgHandler{
		t.subjects.HostHeartbeat("*"):    t.onHostHeartbeat,
		t.subjects.WorkerHeartbeats("*"): t.onWorkerHeartbeat,
	} {
		sub, err := t.nc.Subscribe(subject, hear)
		if err != nil {
			return err
		}
		defer func() { _ = sub.Unsubscribe() }()
	}
	stopServing, err := t.serve()
	if err != nil {
		return err
	}
	defer stopServing()
	t.group.Go(func() { t.keepLogs(ctx) })
	t.group.Go(func() { t.hear(ctx) })
	t.group.Go(func() { t.hearServers(ctx) })
	t.follow(ctx)
	return t.cause(ctx)
}

// cause returns why the term is over: nil if nimbus is to end.
func (t *term) cause(ctx context.Context) error {
	if err := context.Cause(ctx); !errors.Is(err, context.Canceled) {
		if !t.nc.IsConnected() { // the lease could not be renewed
			err = errNotConnected
		}
		t.log.Warn("no longer leading", zap.Error(err))
		return err
	}
	return nil
}

// follow executes steps, takes heartbeats, and decides after each rest or answer of NATS, one after another.
func (t *term) follow(ctx context.Context) {
	connection := t.nc.StatusChanged(nats.CONNECTED, nats.RECONNECTING)
	defer t.nc.RemoveStatusListener(connection)
	t.looks = time.NewTimer(0)
	defer t.looks.Stop()
	samples := time.NewTicker(history.Interval)
	defer samples.Stop()
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case subject := <-t.heartbeats.subjects:
			if t.heartbeats.take(subject)(); t.Urgent() && len(t.heartbeats.subjects) == 0 {
				t.Decide(ctx)
			}
		case do := <-t.steps:
			t.CheckLease()
			do(ctx)
			t.Decide(ctx)
		case <-connection:
			t.RestartDetection()
		case <-t.looks.C:
			t.look(ctx)
		case <-t.answers:
			t.onAnswer(ctx)
		case <-samples.C:
			t.sample(time.Now())
		}
	}
	// Requests that came too late are refused, and sent again to the next leader.
	t.End()
	for len(t.steps) > 0 {
		(<-t.steps)(ctx)
	}
}

// look decides if nobody is late. Otherwise it asks NATS, and the decision waits for the answer.
func (t *term) look(ctx context.Context) {
	t.takeHeartbeats()
	if rest := t.Rest(time.Now()); rest > 0 {
		t.lookAfter(rest)
		t.Decide(ctx)
		return
	}
	t.lookAfter(tick)
	close(*t.asking.Swap(new(make(chan struct{}))))
}

func (t *term) lookAfter(d time.Duration) {
	t.lookAt = time.Now().Add(d)
	t.looks.Reset(d)
}

// lookSoon shortens a rest, since a heartbeat may have news.
func (t *term) lookSoon() {
	if time.Until(t.lookAt) > tick {
		t.lookAfter(tick)
	}
}

func (t *term) onAnswer(ctx context.Context) {
	t.takeHeartbeats()
	t.Answered(time.Now())
	t.Decide(ctx)
}

// takeHeartbeats takes all that are queued.
func (t *term) takeHeartbeats() {
	for range len(t.heartbeats.subjects) {
		t.heartbeats.take(<-t.heartbeats.subjects)()
	}
	if t.droppedHeartbeats.Swap(0) > 0 {
		t.RestartDetection()
	}
}

// publish keeps events, and logs them.
func (t *term) publish(events ...cluster.Event) {
	for _, e := range events {
		text := withhold.Values(withhold.Reveal(e.Text))
		t.log.Info(string(e.Kind), zap.String("instance", string(e.Instance)), zap.String("text", text))
		t.events.Publish(e)
	}
}

// enqueue gives the loop something to do, or returns why it will not.
func (t *term) enqueue(do step) error {
	if routine.Ready(t.ended) {
		return loop.ErrOver
	}
	if !routine.Offer(t.steps, do) {
		return loop.ErrBusy
	}
	return nil
}

// enqueueWait is enqueue for steps that must not be lost while the term goes on: it waits for room.
func (t *term) enqueueWait(ctx context.Context, do step) {
	_ = routine.Send(ctx, t.steps, do)
}

// runAsync calls a slow function on a goroutine of its own. It returns loop.ErrBusy instead when maxAsync are under way.
func (t *term) runAsync(do func()) error {
	if !routine.Offer(t.asyncSlots, struct{}{}) {
		return loop.ErrBusy
	}
	t.group.Go(func() {
		defer func() { <-t.asyncSlots }()
		do()
	})
	return nil
}
