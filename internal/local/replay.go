package local

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/askback/askback/internal/base/guest"
	"github.com/askback/askback/internal/base/sizes"
	"github.com/askback/askback/internal/base/slogzap"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/checkpoint/logfile"
	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/connector/localrun"
	"github.com/askback/askback/internal/jobdir/inventory"
	"github.com/askback/askback/internal/replay"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/transport/natschan"
	"github.com/askback/askback/internal/transport/natschan/embed"
	"github.com/askback/askback/internal/transport/natscheck"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/topology"
)

// Replay implements askback.Replay.
func Replay(ctx context.Context, t topology.Topology, name string, c *Config) (_ replay.Result, err error) {
	if err := c.Check(); err != nil {
		return replay.Result{}, err
	}
	if c.Dir == "" && c.Server == "" && c.TaskLog == "" {
		return replay.Result{}, errors.New("askback: a replay needs the log of a run: name it by WithDir, as the run did")
	}
	if c.Strategy != strategy.Backtrack {
		return replay.Result{}, fmt.Errorf("askback: a replay needs the strategy backtrack: %v does not record what a task consumes", c.Strategy)
	}
	t, copied, err := openCopy(t, c)
	if err != nil {
		return replay.Result{}, err
	}
	p, s, err := Plan(t, c)
	if err != nil {
		return replay.Result{}, err
	}
	alias, err := msgid.ParseAlias(name)
	if err != nil {
		return replay.Result{}, fmt.Errorf("askback: replay %.80q: want a task, such as %v", name, p.Tasks[len(p.Tasks)-1].Alias)
	}
	if one := p.Task(alias); one != nil && one.Sink() && one.Operator.Bolt != nil {
		return replay.Result{}, fmt.Errorf("askback: task %v has no output, so its work is outside, and a replay would do it again: replay a task before it", alias)
	}
	if one := p.Task(alias); one != nil && len(one.Out) == 0 {
		return replay.Result{}, fmt.Errorf("askback: task %v sends nothing to other tasks, "+
			"so its log does not say how far to replay it; "+
			"if it is fused with a sink, a run with that apart (Isolate, or no Fuse) can be replayed", alias)
	}
	cfg := replay.Config{Plan: p, Task: alias, Skips: c.Skips, FrameSize: c.FrameSize, Logger: slogzap.New(c.Log.Handler())}
	ctx = guest.Enter(ctx, c.GivenLog)
	lent := &localrun.Run{Prefix: c.Prefix, Domain: c.Domain, Replay: true}
	ctx = localrun.With(sizes.WithSetting(ctx, c.MaxRecord), lent)
	if copied != nil {
		if err := copied.fits(p, alias); err != nil {
			return replay.Result{}, err
		}
		cfg.Log, cfg.Continued, cfg.Rules, p.Version = copied.log, true, copied.rules(p), copied.Plan
		return replay.Run(ctx, cfg)
	}
	r := &run{opt: c, plan: p, strategy: s}
	defer func() { err = errors.Join(err, r.close()) }()
	log, err := r.openRecord(ctx)
	if err != nil {
		return replay.Result{}, err
	}
	lent.Conn = r.nats.Control()
	if cfg.Since, err = log.Since(ctx); err != nil {
		return replay.Result{}, err
	}
	life := log.Life()
	cfg.Continued, cfg.Instance, cfg.Job = life.Instance != "" && life.Start == nil, life.Instance, life.Job
	if cfg.Start, err = r.startOf(life); err != nil {
		return replay.Result{}, err
	}
	cfg.Log, cfg.Rules, p.Version = log, rules.OfFormat(log.Label().Format), log.Label().Messages
	return replay.Run(ctx, cfg)
}

// A logCopy is the log of a topology of a cluster.
type logCopy struct {
	logfile.Header
	file string
	log  checkpoint.Log
}

// openCopy reads the file of WithTaskLog, and returns the topology with as many tasks as it had in the cluster. Without a file it returns t and nil.
func openCopy(t topology.Topology, c *Config) (topology.Topology, *logCopy, error) {
	if c.TaskLog == "" {
		return t, nil, nil
	}
	b, err := BuilderOf(t)
	if err != nil {
		return nil, nil, err
	}
	file, err := os.Open(c.TaskLog)
	if err != nil {
		return nil, nil, fmt.Errorf("askback: the task log: %w", err)
	}
	defer func() { _ = file.Close() }()
	h, log, err := logfile.Read(bufio.NewReader(file))
	if errors.Is(err, stored.ErrNewer) {
		return nil, nil, fmt.Errorf("askback: task log %s: %w", c.TaskLog, err)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("askback: task log %s: %w; copy it again with \"askback replay\"", c.TaskLog, err)
	}
	c.FrameSize = cmp.Or(c.FrameSize, h.FrameSize)
	return b.Override(h.Parallel).Rescale(h.Rescaled), &logCopy{h, c.TaskLog, log}, nil
}

// rules returns those that the log was written under. If the header does not name them, its plan tells.
func (l *logCopy) rules(p *topology.Plan) rules.Rules {
	if l.Rules == 0 && l.Plan == p.Version {
		return rules.Latest
	}
	return rules.OfFormat(l.Rules)
}

// fits returns an error unless the file is the log of this plan, and has what the task needs.
func (l *logCopy) fits(p *topology.Plan, task msgid.Alias) error {
	if cmp.Or(l.Written, l.Plan) != p.VersionUnder(int(l.rules(p))) {
		return fmt.Errorf("askback: task log %s is that of another program, or of one with other arguments: take those with which topology %s was submitted", l.file, l.Topology)
	}
	if task.String() != l.Task {
		return fmt.Errorf("askback: task log %s was copied for task %s, and %v may need others: \"askback replay %s %v\" copies them", l.file, l.Task, task, l.Topology, task)
	}
	return nil
}

// openRecord opens the log that an earlier run has left. It does not become r.log, which close may delete.
func (r *run) openRecord(ctx context.Context) (log *natslog.Log, err error) {
	c, p := r.opt, r.plan
	dial := c.dial(p.Name)
	if c.Server == "" {
		if _, err := os.Stat(c.Dir); err != nil { // the server would make it
			return nil, fmt.Errorf("askback: the log of the run: %w", err)
		}
		guard := inventory.New(inventory.Options{})
		r.server, err = embed.Start(embed.Options{Dir: c.Dir, KeepStamp: true, SyncInterval: syncInterval, Inventory: guard})
		if err != nil {
			return nil, err
		}
		dial.InProcess = r.server.InProcess()
	}
	if r.nats, err = natschan.Dial(dial); err != nil {
		return nil, err
	}
	log, err = natslog.Open(ctx, r.nats.Control(), natslog.Options{Domain: c.Domain, Prefix: c.Prefix, Topology: p.Name, Plan: p.Version, PlanOf: planOf(p), Attach: true})
	if errors.Is(err, checkpoint.ErrGone) {
		err = fmt.Errorf("askback: there is no log of topology %q in %s%s: only a run with a directory, or one that keeps its log on a server, leaves one", p.Name, c.Dir, natscheck.Redact(c.Server))
	}
	if err == nil && log.Life().Damage != "" {
		err = fmt.Errorf("askback: %w: %s", checkpoint.ErrDamaged, log.Life().Damage)
	}
	return log, err
}
