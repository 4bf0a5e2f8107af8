package task

import (
	"context"
	"fmt"

	"github.com/askback/askback/internal/base/sizes"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/connector/source/reading"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/recovery/acker/tracking"
	"github.com/askback/askback/internal/status/facts"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/task/guard"
	"github.com/askback/askback/msgid"
)

// NewCore makes the task's operator and restores it to the end of its history. If it cannot, it closes the operator. Start
// begins its work. The operator's calls get ctx, which the caller ends when the incarnation is stopped or superseded.
func NewCore(ctx context.Context, cfg Config, history *checkpoint.History, env Env) (_ *Core, err error) {
	cfg.applyDefaults()
	c := assemble(cfg)
	c.env, c.snapshots.keyedState = env, newKeyedState(&cfg)
	c.ctx = rules.NewContext(reading.WithTask(ctx, &c.source), cfg.Rules)
	c.ctx = facts.NewContext(c.ctx, &c.facts)
	if !cfg.Rules.OwnSizeLimits() {
		c.ctx = sizes.WithLimit(c.ctx, sizes.Limit(sizes.Setting(ctx)))
	}
	context.AfterFunc(ctx, c.Stop)
	restored := false
	defer func() {
		if restored {
			return
		}
		if fault := c.stateFault(); fault != nil {
			_, err = recover(), fault
		}
		_ = guard.Call(cfg.Task.Alias, c.Close) // the operator may have panicked, and may again
	}()
	if err := c.restore(history); err != nil {
		if len(history.Chain)+len(history.Determinants) == 0 { // it only begins: there is nothing to restore
			return nil, err
		}
		return nil, fmt.Errorf("restore task %v: %w", cfg.Task.Alias, err)
	}
	c.consumer.decimals = decimalKeys(&c.cfg, cfg.Task.Operator.Inputs...)
	c.consumer.inheritPoison()
	c.consumer.planUndo()
	c.source.watchSpout()
	c.watchOpening()
	c.startFlow()
	c.startPortions()
	restored = true
	return c, nil
}

// assemble returns a core without machine, operator and state. It shows which part may use which.
func assemble(cfg Config) *Core {
	c := &Core{loop: loop{cfg: cfg, lost: cfg.Lost}}
	l := &c.loop
	c.source.loop, c.sink.loop, c.clock.loop, c.timer.loop = l, l, l, l
	c.consumer = consumer{loop: l, sink: &c.sink, clock: &c.clock}
	c.snapshots = snapshots{loop: l, source: &c.source, sink: &c.sink, clock: &c.clock}
	c.savepoints = savepoints{loop: l, snapshots: &c.snapshots}
	l.phase, l.persist = newPhase(cfg.Orders), c.snapshots.act
	return c
}

// restore makes the operator, and restores it and the machine to the end of the history (R2).
func (c *Core) restore(h *checkpoint.History) error {
	c.incarnation = h.Incarnation
	m, own, keyed, err := c.restoreMachine(h)
	if err != nil {
		return err
	}
	c.machine = m
	c.outputs = newOutputs(&c.cfg, h.Incarnation, m.Status().Outputs)
	c.outputs.settle = c.settle
	c.snapshots.beginKeyed(h)
	ctx := &taskContext{loop: &c.loop, run: h.Run, snapshots: &c.snapshots, sink: &c.sink, clock: &c.clock, here: c.consumer.checkHere, remote: remote{&c.consumer}}
	if err := c.makeOperator(ctx, own); err != nil {
		return err
	}
	c.savepoints.prepared = ctx
	if err := c.snapshots.restoreDescribed(h, own, keyed); err != nil {
		return err
	}
	if len(h.Chain) > 0 {
		if err := c.snapshots.decode(own); err != nil {
			return err
		}
	} else if c.cfg.Start != nil {
		if err := c.savepoints.importStart(); err != nil {
			return err
		}
	} else if c.cfg.Seed != nil {
		if err := c.snapshots.adopt(c.cfg.Seed); err != nil {
			return err
		}
	} else if t := c.cfg.Task; c.cfg.Job != c.cfg.Instance && !t.Operator.System { // it must not begin empty
		return &checkpoint.DamagedError{Alias: t.Alias, What: "the snapshot with the state that it took over from an earlier plan is not there: begin from a savepoint"}
	}
	if err := c.savepoints.restoreRemains(); err != nil {
		return err
	}
	if names := c.snapshots.store.Unopened(); len(names) > 0 {
		return fmt.Errorf("%w: it holds keyed state %q, which operator %q does not open when it is prepared: open it under that name, or begin with another log",
			ErrSnapshot, names, c.cfg.Task.Operator.Name)
	}
	c.snapshots.restored()
	c.snapshots.measureState()
	c.snapshots.measureFiles()
	c.resumeMarks(own)
	c.clock.planTime()
	c.follow()
	c.sink.gather()
	c.consumer.startLookahead()
	c.phase.probation = c.phase.mayRollBack()
	if err := c.sink.beginBackground(); err != nil {
		return err
	}
	return c.sink.inspect()
}

// restoreMachine makes the machine of a history. It also returns the newest core's part of its snapshots, and the keyed state of all of them.
func (c *Core) restoreMachine(h *checkpoint.History) (m recovery.Machine, own []byte, keyed [][]byte, err error) {
	if err := checkHistory(h); err != nil { // a replay and a migration read it without Open
		return nil, nil, nil, err
	}
	mh := recovery.History{Incarnation: h.Incarnation, Determinants: h.Determinants}
	for _, snapshot := range h.Chain {
		part, machine, state, err := cutSnapshot(snapshot)
		if err != nil {
			return nil, nil, nil, err
		}
		if own, err = ownAfter(own, part); err != nil {
			return nil, nil, nil, err
		}
		mh.Chain, keyed = append(mh.Chain, machine), append(keyed, state)
	}
	for _, snapshot := range h.Later {
		_, machine, _, err := cutSnapshot(snapshot)
		if err != nil {
			return nil, nil, nil, err
		}
		mh.Later = append(mh.Later, machine)
	}
	m, err = c.cfg.Strategy(c.machineConfig(h.Incarnation), mh)
	return m, own, keyed, err
}

// machineConfig returns the machine's configuration, with the task's part of the plan.
func (c *Core) machineConfig(inc msgid.Incarnation) recovery.Config {
	m := c.cfg.Settings
	t := c.cfg.Task
	m.Self, m.Incarnation, m.Plan = t.Alias, inc, c.cfg.Plan.Version
	c.phase.trial = c.phase.orders().Trial
	m.Trial, m.Emitted = c.phase.trial, c.emitted
	if c.cfg.Stopwatch != nil {
		m.Flow = &c.flow
	}
	m.Spout = t.Operator.Spout != nil
	m.LogAhead, m.MaxLinger = t.Operator.LogAhead && !c.cfg.Replay, recovery.Tick(c.cfg.Plan.MaxLinger.Milliseconds())
	m.Timers = t.Operator.TimedUnder(int(c.cfg.Rules))
	if len(t.In) > 1 {
		m.Held, m.Lagging = c.clock.held, c.clock.lagging
	}
	m.Pessimism = recovery.Pessimism(t.Operator.Pessimism)
	m.Runnable = c.consumer.runnable
	if m.Pessimism != recovery.Optimistic { // an operator that makes outside calls is
		m.Accepted = c.consumer.accepted
	}
	for _, ch := range t.In {
		m.Inputs = append(m.Inputs, recovery.Port{Number: ch.Number, ID: ch.ID, Backlog: backlog(ch)})
	}
	for _, ch := range t.Out {
		m.Outputs = append(m.Outputs, recovery.Port{Number: ch.Number, ID: ch.ID, Backlog: backlog(ch)})
	}
	return m
}

// makeOperator makes the bolt or the spout, and has it prepare itself.
func (c *Core) makeOperator(ctx *taskContext, own []byte) error {
	op := c.cfg.Task.Operator
	if c.op = newOperator(op); c.op.made == nil {
		return fmt.Errorf("the factory of operator %q returned nil", op.Name)
	}
	if err := c.inspectOperator(); err != nil {
		return err
	}
	if ctx.Muted() {
		if err := c.op.mute(c.cfg.Task); err != nil {
			return err
		}
	}
	if c.op.system != nil && op.System {
		c.timer.tickEvery = c.op.system.Join(c.cfg.Plan, c.cfg.Settings.Defaulted())
	} else if op.Tick > 0 && op.TimedUnder(int(c.cfg.Rules)) {
		c.timer.tickEvery = max(1, recovery.Tick(op.Tick.Milliseconds()))
	}
	c.aimAtReaders(ctx)
	c.findShared()
	if err := c.prepare(ctx, own); err != nil {
		return err
	}
	c.recordFields(ctx.Muted())
	return nil
}

// follow starts the tracker, if the strategy follows tuples and the task takes part in that.
func (l *loop) follow() {
	m, ok := l.machine.(tracking.Machine)
	t := l.cfg.Task
	if !ok || t.Operator.Stream(tracking.Stream) == nil {
		return
	}
	var position []byte
	if l.op.spout != nil {
		position = l.op.spout.Position(nil)
	}
	l.tracker = m.Tracker()
	l.tracker.Start(t.Number, l.incarnation, l.outputs.on(tracking.Stream).row, position)
	l.outputs.follow(t, l.incarnation, l.tracker)
}
