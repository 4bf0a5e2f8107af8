package local

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/base/guest"
	"github.com/askback/askback/internal/base/routine"
	"github.com/askback/askback/internal/base/sizes"
	"github.com/askback/askback/internal/base/slogzap"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/cluster"
	"github.com/askback/askback/internal/connector/localrun"
	"github.com/askback/askback/internal/executor"
	"github.com/askback/askback/internal/executor/inject"
	"github.com/askback/askback/internal/inspect"
	"github.com/askback/askback/internal/jobdir/inventory"
	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/internal/recovery/strategies"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/task"
	"github.com/askback/askback/internal/task/demand"
	"github.com/askback/askback/internal/task/linger"
	"github.com/askback/askback/internal/transport/localchan"
	"github.com/askback/askback/internal/transport/natschan"
	"github.com/askback/askback/internal/transport/natschan/embed"
	"github.com/askback/askback/internal/transport/natscheck"
	"github.com/askback/askback/topology"
)

// Run implements askback.Run.
func Run(ctx context.Context, t topology.Topology, c *Config) (*Report, error) {
	if c.Job != nil {
		c.Job.ended.Store(false)
		defer c.Job.ended.Store(true)
	}
	ctx = guest.Enter(ctx, c.GivenLog)
	ctx, release := c.outlastForDrain(ctx)
	defer release()
	for r := (&run{opt: c}); ; {
		report, err := r.attempt(ctx, t)
		next := &run{opt: c}
		switch {
		case r.refills && r.unreplayed == nil:
			next.unreplayed = err
		case r.scrub == nil || err != nil:
			return report, err
		}
		if ctx.Err() != nil { // the next start goes on from here
			return report, context.Cause(ctx)
		}
		r = next
	}
}

// attempt opens the log, runs the topology, and closes all again.
func (r *run) attempt(ctx context.Context, t topology.Topology) (*Report, error) {
	r.linger, r.requests, r.ending = linger.New(), make(chan *request), make(chan struct{})
	r.news, r.snapshotted = make(chan struct{}, 1), make(chan struct{})
	r.source = inspect.Live(asked{r})
	r.orders.Store(new(lifecycle.Orders))
	err := r.opt.Check()
	if err != nil {
		return nil, err
	}
	r.zap = slogzap.New(r.opt.Log.Handler())
	if r.plan, r.strategy, err = Plan(t, r.opt); err != nil {
		return nil, err
	}
	steps := task.TableSteps(r.plan)
	r.deploy = deployOf(r.plan, steps, r.opt.Version)
	r.demand = demand.Of(r.plan, steps)
	r.isCache = task.IsCache(r.plan)
	if err := errors.Join(r.checkRefusal(), r.checkSchedule(), r.checkLostAgain(), r.checkFile(ctx)); err != nil {
		return nil, err
	}
	if err := r.open(ctx); err != nil {
		return nil, errors.Join(err, r.close())
	}
	for _, warning := range r.plan.Warnings() {
		r.onNotice(slog.LevelWarn, "plan", warning)
	}
	err = r.run(ctx)
	r.refills = r.mayRefill(err)
	err = cmp.Or(r.outcome(ctx, err), r.refusalAfterDrain())
	report := r.report()
	if r.scrub != nil {
		return report, r.endScrub(ctx, err)
	}
	return report, errors.Join(err, r.close())
}

// Plan returns the plan of a topology under the strategy of c.
func Plan(t topology.Topology, c *Config) (*topology.Plan, *strategies.Implementation, error) {
	s, err := strategies.Of(c.Strategy)
	if err != nil {
		return nil, nil, fmt.Errorf("askback: %w", err)
	}
	b, err := BuilderOf(t)
	if err != nil {
		return nil, nil, err
	}
	p, err := b.BuildWith(s.Extension, s.Described())
	return p, s, err
}

// BuilderOf returns the operators of a topology.
func BuilderOf(t topology.Topology) (*topology.Builder, error) {
	if t == nil {
		return nil, errors.New("askback: the topology is nil: make one with stream.New or topology.New")
	}
	b := t.Builder()
	if b == nil {
		return nil, fmt.Errorf("askback: %T has no operators: its method Builder returned nil", t)
	}
	return b, nil
}

// run is one attempt of Run.
type run struct {
	plan     *topology.Plan
	strategy *strategies.Implementation
	opt      *Config
	zap      *zap.Logger // for the runtime, onto opt.Log
	deploy   uint64      // see deployOf
	unsafe   error       // the refusal of the plan; see refusal.go

	server    *embed.Server
	nats      *natschan.Transport
	transport channel.Transport // nats, or one within the process
	claim     *natschan.Claim   // of the topology's name, on a server that others use
	log       *natslog.Log      // nil: the strategy keeps none
	logSyncer *embed.Syncer     // nil unless the run syncs its log
	linger    *linger.Linger
	demand    *demand.Demand
	common    sync.Map       // contract.Task.Shared
	lent      *localrun.Run  // to the sources
	source    inspect.Source // of the tasks' state

	began   time.Time
	tasks   []*executor.Executor
	chaos   *inject.Chaos
	closing atomic.Bool
	catchUp catchUp
	failed  atomic.Bool // a task has FAILED

	room    room    // see large.go
	backups backups // see schedule.go

	damage  inventory.Findings // that the start has accepted; see damage.go
	audited string             // the damage that the start has found in a log on the user's server; see audit.go

	coordinator
	points points
	rescue
	scrub *scrub // nil unless the run has stopped for one; set under points.noting

	// See refill.go.
	isCache    bool  // see task.IsCache
	refills    bool  // another attempt follows this one
	unreplayed error // that has ended the attempt before this one

	// See takeover.go.
	found, own natslog.Label // the log's at the start, and this program's
	resumes    bool          // some task has written to the log
	takenOver  bool          // this program has caught up with another's log, and drained it

	// See move.go and parting.go.
	file        *savepoint.Manifest // of WithSavepoint
	stopped     natslog.Stop        // how the last run has ended
	intact      bool                // the log is resumed, and stopped.Parting still has its state
	start       *savepoint.Start    // of tasks without a snapshot; nil: they begin empty
	again       []string            // spent choices that count once more; see lapsed.go
	keep        []string            // see task.Config.Keep
	changes     savepoint.Changes   // what becomes of the state that moves
	snapshotted chan struct{}       // closed when no task needs start any more

	// See savepoint.go.
	requests chan *request
	ending   chan struct{} // closed when no more of them are taken

	ended time.Time       // before the tasks were stopped, which may take long
	last  []executor.Info // at that time, for their problems
	stuck []executor.Call // of tasks that did not stop

	mu         sync.Mutex
	recoveries []executor.Recovery
	events     []cluster.Event // for the page: see note
	store      error           // why the store of the server in this process takes no writes just now
	storeSince time.Time       // since when it takes none
}

// open connects to a server, or starts one, and opens the topology's log.
func (r *run) open(ctx context.Context) (err error) {
	dial := r.opt.dial(r.plan.Name)
	dial.OnEvent = r.onEvent
	if r.opt.Server == "" {
		r.server, err = embed.Start(embed.Options{
			Dir: r.opt.Dir, SyncOnRequest: r.opt.syncsOnRequest(), SyncInterval: syncInterval,
			MaxPayload: r.opt.MaxPayload,
			OnStore:    r.onStore,
			KeepStamp:  r.strategy.Log != nil, // see stamp
			Inventory:  inventory.New(inventory.Options{Accept: r.onDamage}),
		})
		if err != nil {
			return err
		}
		dial.InProcess = r.server.InProcess()
	}
	if r.nats, err = natschan.Dial(dial); err != nil {
		return err
	}
	if err := natscheck.Bypass(r.nats.Control()); err != nil {
		r.opt.Log.Warn("the NATS server has a known hole", "error", err)
	}
	if r.transport = r.nats; r.opt.Transport == inMemory {
		r.transport = localchan.New(r.nats.MaxPayload())
	}
	if r.server == nil {
		if r.claim, err = natschan.NewClaim(dial); err != nil {
			return err
		}
	}
	r.lent = &localrun.Run{
		Conn: r.nats.Control(), Prefix: r.opt.Prefix, Domain: r.opt.Domain, Notice: r.onNotice,
		Temporary: r.server != nil && r.opt.Dir == "",
	}
	r.lent.Unkept = !r.opt.Keeps()
	if r.opt.syncsOnRequest() {
		r.lent.Syncer = r.journalSyncer
	}
	if r.strategy.Log == nil {
		return r.checkNoLog(ctx)
	}
	opt := natslog.Options{Prefix: r.opt.Prefix, Topology: r.plan.Name, Plan: r.plan.Version}
	opt.Domain, opt.Probe, opt.AnyPlan = r.opt.Domain, true, true
	opt.PlanOf, opt.Layout, opt.Program = planOf(r.plan), r.plan.Layout(), r.program()
	r.setDurability(&opt)
	if r.shared() {
		if err := r.deleteLeftover(ctx); err != nil {
			return err
		}
	}
	log, err := natslog.Open(ctx, r.nats.Control(), opt)
	if err == nil {
		r.log = log
		r.findRoom(ctx)
		err = r.noteDamage(ctx)
	}
	if err == nil {
		err = r.log.Note(ctx, func(life *natslog.Life) { life.Temporary = r.shared() })
	}
	if err == nil {
		err = r.auditAtStart(ctx)
	}
	if err == nil {
		err = r.nameHistory(ctx)
	}
	if err == nil {
		err = r.tellWriters(ctx)
	}
	if err == nil {
		err = r.choose(ctx)
	}
	if err == nil {
		r.lent.Restored = r.log.Life().Restored
		var logged []string
		logged, err = r.log.Tasks(ctx)
		r.resumes = len(logged) > 0
	}
	if err == nil {
		return r.follow(ctx)
	}
	if r.server != nil {
		if store := r.server.Check(); store != nil { // a better reason than the server's answer
			return fmt.Errorf("askback: %w; make room there or remove the cause, and start again (%w)", store, err)
		}
	}
	if errors.Is(err, checkpoint.ErrUnknown) && ctx.Err() == nil {
		return fmt.Errorf("%w; nothing is lost: start again, and if this repeats, check the load and the disk of the log's host, "+
			"and with --server the connection and its permissions", err)
	}
	return err
}

func (r *run) close() error {
	var errs []error
	if r.lent != nil {
		r.lent.Close()
	}
	r.closing.Store(true)
	if r.nats != nil {
		if r.shared() && r.log != nil {
			ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
			errs = append(errs, r.deleteLog(ctx, r.log))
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
	ctx, stop := context.WithCancelCause(localrun.With(sizes.WithSetting(ctx, r.opt.MaxRecord), r.lent))
	defer stop(nil)
	if r.opt.Faults.Kills > 0 {
		r.chaos = inject.NewChaos(r.opt.Faults)
		r.chaos.Gate(r.plan)
	}
	r.enter(r.parkAll(r.firstState())) // before any spout reads
	r.dropLocalState()
	var tasks, group sync.WaitGroup
	for _, t := range r.plan.Tasks {
		r.tasks = append(r.tasks, executor.New(r.options(t)))
	}
	for _, h := range []*Handle{r.opt.Health, r.opt.Job, r.opt.Probed} {
		if h != nil {
			r.attach(h)
			defer h.run.CompareAndSwap(r, nil)
		}
	}
	defer r.listen()()
	for _, started := range r.opt.Faults.Started {
		started(control{r})
	}
	leading, fail := context.WithCancelCause(ctx) // the tasks outlive it, for a rescue
	defer fail(nil)
	if r.claim != nil {
		r.claim.Watch(func(rival natschan.Claimant) { stop(rivalError(r.plan.Name, rival)) })
	}
	running := make([]atomic.Int32, len(r.tasks))
	start := func(n int) {
		running[n].Add(1)
		tasks.Go(func() {
			defer running[n].Add(-1)
			if err := r.tasks[n].Run(ctx); err != nil {
				r.failed.Store(true)
				fail(fmt.Errorf("topology %q: %w", r.plan.Name, err))
			}
		})
	}
	r.revived, r.revive = map[int]bool{}, func(n int) { r.tasks[n].Revive(); start(n) }
	for n := range r.tasks {
		start(n)
	}
	group.Go(func() { r.watch(ctx) })
	if r.opt.Health != nil || r.opt.Job != nil {
		group.Go(func() { r.watchCatchUp(ctx) })
	}
	if r.audits() {
		log := r.log
		group.Go(func() { r.keepAuditing(ctx, log) })
	}
	if r.chaos != nil {
		group.Go(func() { r.chaos.Loop(ctx, control{r}) })
	}
	stopped, err := r.lead(leading)
	r.ended, r.last = time.Now(), r.infos()
	if err == nil {
		err = r.syncLog(context.WithoutCancel(ctx), checkpoint.End)
	}
	if err != nil && ctx.Err() == nil && r.rescuable(err) {
		stopped = r.saveAround(ctx)
	}
	stop(errComplete)
	group.Wait()
	routine.Within(max(r.opt.StopTimeout/2, r.opt.StopTimeout-time.Since(r.ended)), routine.Done(&tasks))
	for n, s := range r.tasks {
		if running[n].Load() > 0 { // its goroutine is left behind
			r.stuck = append(r.stuck, s.Calling())
		}
	}
	if err == nil {
		r.rest(context.WithoutCancel(ctx), stopped)
		r.auditAtEnd(context.WithoutCancel(ctx))
		return nil
	}
	if stopped.Parting != "" {
		r.rest(context.WithoutCancel(ctx), stopped)
		return Classify(err, ErrSaved)
	}
	return r.fail(context.WithoutCancel(ctx), err)
}

var errComplete = errors.New("askback: complete")

// options describes one task to its supervisor.
func (r *run) options(t *topology.Task) executor.Options {
	o := executor.Options{
		Config: task.Config{
			Plan: r.plan, Task: t, Settings: r.opt.Settings(),
			FrameSize: r.opt.FrameSize, MaxPayload: r.transport.MaxPayload(), Log: r.zap,
			OnLatency: r.opt.OnLatency,
			Strategy:  r.strategy.New,
			Orders:    r.orders.Load, Start: r.start, ReadOnly: r.opt.NoOutput,
			Deploy: func() uint64 { return r.deploy }, Demand: r.demand, Shared: &r.common,
		},
		Transport:  r.transport,
		Linger:     r.linger,
		OnChange:   r.wake,
		StuckAfter: r.opt.StuckAfter,
		Base:       r.strategy.Base,
		OnRecovery: r.onRecovery,
	}
	o.Config.Keep = r.keep
	skips := r.skips()
	o.Config.Skips = func() []string { return skips }
	o.Config.OnAgain = func(text string) { r.onNotice(slog.LevelWarn, "output", text) }
	o.Config.OnGone = r.tellGone
	o.Config.OnWarning = func(step, text string) { r.onNotice(slog.LevelWarn, step, text) }
	o.Config.OnInfo = func(step, text string) { r.onNotice(slog.LevelInfo, step, text) }
	o.Config.SaveFields = true
	if r.opt.OnLost != nil {
		o.Config.OnLost = func(g task.GivenUp) { r.opt.OnLost(r.plan, t, g) }
	}
	if r.log != nil {
		o.Config.LogRoom = r.logRoom(r.log.Limit())
		life := r.log.Life()
		o.Config.Instance, o.Config.Job, o.Config.Spent = life.Instance, life.Job, life.Spent
	}
	o.Config.History = r.backups.history
	r.keepState(t, &o)
	if r.strategy.Keeps(t.Operator) {
		o.Log, o.Config.Rules = r.log, rules.OfFormat(r.found.Format)
		o.Config.Rested = r.log.Rested(t.Alias)
		if r.logSyncer != nil {
			o.Sync = r.syncLog
		}
	}
	return o
}
