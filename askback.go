package askback

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/base/sizes"
	"github.com/askback/askback/internal/base/slogzap"
	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/cluster/worker"
	"github.com/askback/askback/internal/connector/localrun"
	"github.com/askback/askback/internal/executor"
	"github.com/askback/askback/internal/executor/inject"
	"github.com/askback/askback/internal/inspect"
	"github.com/askback/askback/internal/recovery/strategies"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/status/health"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/task"
	"github.com/askback/askback/internal/task/linger"
	"github.com/askback/askback/internal/task/unsaved"
	"github.com/askback/askback/internal/transport/localchan"
	"github.com/askback/askback/internal/transport/natschan"
	"github.com/askback/askback/internal/transport/natschan/embed"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/topology"
)

// Run runs a topology in this process, on an embedded NATS server or on a given one, until it ends by itself (all its
// spouts are finite), it is drained (see WithDrain), ctx ends, or a task has FAILED. The report is not nil once the topology has started, even if an
// error is returned with it; a run ended by ctx returns ctx's error. See the errors of this package for others.
func Run(ctx context.Context, t topology.Topology, options ...Option) (*Report, error) {
	r := &run{last: map[msgid.Alias]*Problem{}, opt: configured(options), linger: linger.New(), requests: make(chan *request), ending: make(chan struct{})}
	err := r.opt.check()
	if err != nil {
		return nil, err
	}
	r.zap = slogzap.New(r.opt.log.Handler())
	if r.plan, r.strategy, err = plan(t, r.opt); err != nil {
		return nil, err
	}
	if err := errors.Join(r.checkSchedule(), r.checkFile(ctx)); err != nil {
		return nil, err
	}
	if err := r.open(ctx); err != nil {
		return nil, classify(errors.Join(err, r.close()))
	}
	for _, warning := range r.plan.Warnings() {
		r.onNotice(slog.LevelWarn, "plan", warning)
	}
	err = r.run(ctx)
	report := r.report()
	return report, classify(errors.Join(err, r.close()))
}

// Plan returns the plan that Run would run with these options, or the errors of the topology. Only their strategy matters: some
// add operators of their own.
func Plan(t topology.Topology, options ...Option) (*topology.Plan, error) {
	p, _, err := plan(t, configured(options))
	return p, err
}

func plan(t topology.Topology, c *config) (*topology.Plan, *strategies.Implementation, error) {
	s, err := strategies.Of(c.strategy)
	if err != nil {
		return nil, nil, fmt.Errorf("askback: %w", err)
	}
	b, err := builderOf(t)
	if err != nil {
		return nil, nil, err
	}
	p, err := b.BuildWith(s.Extension, s.Described())
	return p, s, err
}

// builderOf returns the operators of a topology.
func builderOf(t topology.Topology) (*topology.Builder, error) {
	if t == nil {
		return nil, errors.New("askback: the topology is nil: make one with stream.New or topology.New")
	}
	b := t.Builder()
	if b == nil {
		return nil, fmt.Errorf("askback: %T has no operators: its method Builder returned nil", t)
	}
	return b, nil
}

// run is one call of Run.
type run struct {
	plan     *topology.Plan
	strategy *strategies.Implementation
	opt      *config
	zap      *zap.Logger // for the runtime, onto opt.log

	server    *embed.Server
	nats      *natschan.Transport
	transport channel.Transport // nats, or one within the process
	claim     *natschan.Claim   // of the topology's name, on a server that others use
	log       *natslog.Log      // nil: the strategy keeps none
	linger    *linger.Linger
	lent      *localrun.Run  // to the sources
	source    inspect.Source // see state; under mu

	began   time.Time
	tasks   []*executor.Executor
	trial   trial
	chaos   *inject.Chaos
	closing atomic.Bool
	failed  atomic.Bool // a task has FAILED

	room room // see large.go

	// See takeover.go.
	found, own natslog.Label // the log's at the start, and this program's
	signed     atomic.Bool   // this program has caught up with another's log, and drained it

	// See drain.go.
	quiesce atomic.Uint64 // task.Config.Quiesce
	looks   uint64
	drained bool

	// See move.go and parting.go.
	file    *savepoint.Manifest // of WithSavepoint
	stopped natslog.Stop        // how the last run has ended
	start   *savepoint.Start    // of tasks without a snapshot; nil: they begin empty
	move    *move               // nil: the run goes on from the log that it has found

	// See savepoint.go.
	requests chan *request
	ending   chan struct{} // closed when no more of them are taken

	ended time.Time                // before the tasks were stopped, which may take long
	last  map[msgid.Alias]*Problem // at that time

	mu         sync.Mutex
	recoveries []Recovery
	events     []cluster.Event // for the page: see note
	store      error           // why the store of the server in this process takes no writes just now
	storeSince time.Time       // since when it takes none
	unsaved    map[string]bool // fields of operators that are reported
}

// open connects to a server, or starts one, and opens the topology's log.
func (r *run) open(ctx context.Context) (err error) {
	dial := r.opt.dial(r.plan.Name)
	dial.OnEvent = r.onEvent
	if r.opt.server == "" {
		r.server, err = embed.Start(embed.Options{
			Dir: r.opt.dir, SyncAlways: r.opt.durability == Power, SyncInterval: syncInterval, MaxPayload: r.opt.maxPayload,
			OnStore: r.onStore,
		})
		if err != nil {
			return err
		}
		dial.InProcess = r.server.InProcess()
	}
	if r.nats, err = natschan.Dial(dial); err != nil {
		return err
	}
	if r.transport = r.nats; r.opt.transport == Memory {
		r.transport = localchan.New(r.nats.MaxPayload())
	}
	if r.server == nil {
		if r.claim, err = natschan.NewClaim(dial); err != nil {
			return err
		}
	}
	r.lent = &localrun.Run{
		Conn: r.nats.Control(), Prefix: r.opt.prefix, Domain: r.opt.domain, Notice: r.onNotice,
		Temporary: r.server != nil && r.opt.dir == "",
	}
	if r.strategy.Log == nil {
		return nil
	}
	opt := natslog.Options{Prefix: r.opt.prefix, Topology: r.plan.Name, Plan: r.plan.Version, Durability: natslog.Durability(r.opt.durability)}
	opt.Domain, opt.Probe, opt.AnyPlan = r.opt.domain, true, true
	opt.PlanOf, opt.Layout, opt.Program = planOf(r.plan), r.plan.Layout(), r.program()
	if r.server != nil {
		opt.SyncInterval = syncInterval
	}
	if r.shared() {
		if err := r.deleteLog(ctx); err != nil {
			return err
		}
	}
	log, err := natslog.Open(ctx, r.nats.Control(), opt)
	if err == nil {
		r.log = log
		err = r.choose(ctx)
	}
	if err == nil {
		err = r.beginTrial(ctx, r.log)
	}
	if err == nil {
		return r.follow(ctx)
	}
	if r.server != nil {
		if store := r.server.Check(); store != nil { // a better reason than the server's answer
			return fmt.Errorf("askback: %w; make room there or remove the cause, and start again (%w)", store, err)
		}
	}
	return err
}

// shared reports whether the run must leave nothing behind, and must not find anything left, on a server that
// others use.
func (r *run) shared() bool { return r.server == nil && !r.opt.keep && r.strategy.Log != nil }

// syncInterval is how often the embedded server syncs its store under process durability. It bounds what the log
// keeps for the case of a power cut.
const syncInterval = 5 * time.Second

func (r *run) close() error {
	var errs []error
	if r.lent != nil {
		r.lent.Close()
	}
	r.closing.Store(true)
	if r.nats != nil {
		if r.shared() && r.log != nil {
			ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
			errs = append(errs, r.deleteLog(ctx))
			cancel()
		}
		if r.transport != nil {
			errs = append(errs, r.transport.Close())
		}
		errs = append(errs, r.nats.Close())
	}
	if r.claim != nil {
		r.claim.Close()
	}
	if r.server != nil {
		errs = append(errs, r.server.Stop())
	}
	return errors.Join(errs...)
}

// run runs every task until all are complete or drained, one has failed, or ctx ends.
func (r *run) run(ctx context.Context) error {
	r.began = time.Now()
	ctx, stop := context.WithCancelCause(localrun.With(sizes.WithSetting(ctx, r.opt.maxRecord), r.lent))
	defer stop(nil)
	if r.opt.faults.Kills > 0 {
		r.chaos = inject.NewChaos(r.opt.faults)
		r.chaos.Gate(r.plan)
	}
	if r.drains() && (r.draining() || r.found != r.own) { // before any spout reads
		r.looks++
		r.quiesce.Store(r.looks)
	}
	r.dropLocalState()
	var tasks crew
	var group sync.WaitGroup
	for _, t := range r.plan.Tasks {
		r.tasks = append(r.tasks, executor.New(r.options(t)))
	}
	if h := r.opt.health; h != nil {
		h.run.Store(r)
		defer h.run.CompareAndSwap(r, nil)
	}
	if j := r.opt.job; j != nil {
		j.run.Store(r)
		defer j.run.CompareAndSwap(r, nil)
	}
	defer r.listen()()
	for _, started := range r.opt.faults.Started {
		started(control{r})
	}
	for _, s := range r.tasks {
		tasks.begin(s, func() {
			if err := s.Run(ctx); err != nil {
				r.failed.Store(true)
				stop(fmt.Errorf("topology %q: %w", r.plan.Name, err))
			}
		})
	}
	group.Go(func() { r.watch(ctx) })
	if r.chaos != nil {
		group.Go(func() { r.chaos.Loop(ctx, control{r}) })
	}
	stopped, err := r.lead(ctx)
	r.keepProblems()
	stop(errComplete)
	group.Wait()
	stuck := tasks.wait(r.opt.stopTimeout)
	if err == nil {
		r.rest(context.WithoutCancel(ctx), stopped)
	}
	return errors.Join(err, stuck)
}

var errComplete = errors.New("askback: complete")

// keepProblems notes the problems at the end of the run, for the report.
func (r *run) keepProblems() {
	r.ended = time.Now()
	store := r.storeError()
	for n, t := range r.plan.Tasks {
		r.last[t.Alias] = problemOf(r.problem(n, r.tasks[n].Problem(), store))
	}
}

// options describes one task to its supervisor.
func (r *run) options(t *topology.Task) executor.Options {
	o := executor.Options{
		Config: task.Config{
			Plan: r.plan, Task: t, Settings: r.opt.settings(),
			FrameSize: r.opt.frameSize, MaxPayload: r.transport.MaxPayload(), Log: r.zap,
			Trial:     r.trial.number,
			OnLatency: r.opt.onLatency,
			Strategy:  r.strategy.New,
			Quiesce:   r.quiesce.Load, Changed: r.changed, Reshaped: r.reshaped,
			Start: r.start, ReadOnly: r.opt.noOutput,
		},
		Transport:  r.transport,
		Linger:     r.linger,
		OnProven:   r.proven,
		StuckAfter: r.opt.stuckAfter,
		Base:       r.strategy.Base,
		OnRecovery: r.onRecovery,
	}
	o.Config.OnAgain = func(text string) { r.onNotice(slog.LevelWarn, "output", text) }
	o.Config.OnWarning = func(step, text string) { r.onNotice(slog.LevelWarn, step, text) }
	o.Config.OnUnsaved = func(f unsaved.Finding) { r.onUnsaved(t.Operator.Name, f) }
	if r.opt.onLost != nil {
		o.Config.OnLost = func(g task.GivenUp) { r.opt.onLost(givenUp(r.plan, t, g)) }
	}
	if r.log != nil {
		life := r.log.Life()
		o.Config.Instance, o.Config.Job = life.Instance, life.Job
	}
	r.keepState(t, &o)
	if r.move != nil {
		r.move.describe(&o)
	}
	if r.strategy.Keeps(t.Operator) {
		o.Log, o.Config.Rules = r.log, rules.OfFormat(r.found.Format)
		o.Config.Rested = r.log.Rested(t.Alias)
	}
	return o
}

// watch reports progress, ten times a second, and logs problems, once a second.
func (r *run) watch(ctx context.Context) {
	perSecond := 10
	if r.opt.onProgress == nil { // each tick wakes an idle process
		perSecond = 1
	}
	tick := time.NewTicker(time.Second / time.Duration(perSecond))
	defer tick.Stop()
	var known []health.Problem
	for n := 0; ; n++ {
		select {
		case <-ctx.Done():
		case <-tick.C:
		}
		ended := ctx.Err() != nil // before the call, so that one more follows if the run ends during it
		if n%perSecond == 0 {
			r.measureRoom()
			known = r.logProblems(known)
		}
		if r.opt.onProgress != nil {
			r.opt.onProgress(r.progress())
		}
		if ended {
			return
		}
	}
}

// logProblems logs the problems that have begun since those that are known, and those that are over. It returns the present ones.
func (r *run) logProblems(known []health.Problem) []health.Problem {
	var all []health.Problem
	store := r.storeError()
	for n := range r.tasks {
		if p := r.problem(n, r.tasks[n].Problem(), store); p != nil {
			all = append(all, *p)
		}
	}
	now, begun, over := health.Changes(known, all)
	for _, p := range begun {
		r.note(cluster.Event{Kind: cluster.TaskUnhealthy, Task: p.Task.String(), Text: p.Text})
		r.opt.log.Warn("problem", "task", p.Task.String(), "kind", string(p.Kind), "text", p.Text)
	}
	for _, p := range over {
		r.note(cluster.Event{Kind: cluster.TaskHealthy, Task: p.Task.String(), Text: "the problem is over: " + p.Text})
		r.opt.log.Info("problem over", "task", p.Task.String(), "kind", string(p.Kind), "after", time.Since(p.Since).Round(time.Millisecond))
	}
	return now
}

func (r *run) progress() Progress {
	p := Progress{Elapsed: time.Since(r.began), plan: r.plan}
	store := r.storeError()
	for n, s := range r.tasks {
		i := s.Info()
		p.Done += i.Done
		p.Resumed += i.ResumedAt
		p.Total += i.Total
		t := r.taskInfo(n, &i, store)
		t.Problem = problemOf(r.problem(n, i.Problem, store))
		p.Tasks = append(p.Tasks, t)
	}
	return p
}

func (r *run) onRecovery(t executor.Recovery) {
	rec := recoveryOf(&t)
	r.note(worker.Recovered(t))
	r.mu.Lock()
	r.recoveries = append(r.recoveries, rec)
	r.mu.Unlock()
	if r.opt.onRecovery != nil {
		r.opt.onRecovery(rec)
	}
}

// storeError returns why the store of the server in this process takes no writes just now; nil if it does.
func (r *run) storeError() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.store
}

// taskInfo returns the public copy of the state of the n-th task. A store that has failed is why its log takes nothing.
func (r *run) taskInfo(n int, i *executor.Info, store error) TaskInfo {
	t := taskInfo(i)
	if store != nil && r.strategy.Keeps(r.plan.Tasks[n].Operator) {
		t.LogError = store
	}
	return t
}

// problem returns what keeps the n-th task from its work: a store that has failed, or else p.
func (r *run) problem(n int, p *health.Problem, store error) *health.Problem {
	if t := r.plan.Tasks[n]; store != nil && r.strategy.Keeps(t.Operator) && (p == nil || p.Kind != health.Call) {
		r.mu.Lock()
		defer r.mu.Unlock()
		text := fmt.Sprintf("operator %q, task %v cannot write its log: %v", t.Operator.Name, t.Alias, store)
		return &health.Problem{Task: t.Alias, Kind: health.Log, Since: r.storeSince, Text: text}
	}
	return p
}

func (r *run) report() *Report {
	r.mu.Lock()
	defer r.mu.Unlock()
	traffic := r.nats.Stats()
	rep := &Report{
		Plan: r.plan, Strategy: r.strategy.Strategy, Elapsed: time.Since(r.began), Recoveries: r.recoveries, Drained: r.drained, ended: r.ended,
		LostMessages: traffic.Lost + traffic.Dropped, Reconnects: traffic.Reconnects,
	}
	rep.Changes, rep.Moved = r.moved()
	for n, s := range r.tasks {
		i := s.Info()
		rep.Resumed = rep.Resumed || i.Resumed
		t := r.taskInfo(n, &i, r.store)
		t.Problem = r.last[i.Alias]
		rep.Tasks = append(rep.Tasks, t)
		rep.LostMessages += i.Overflowed
	}
	if r.chaos != nil {
		rep.Kills = r.chaos.Done()
	}
	return rep
}
