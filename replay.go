package askback

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/askback/askback/internal/base/sizes"
	"github.com/askback/askback/internal/base/slogzap"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/checkpoint/logfile"
	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/connector/localrun"
	"github.com/askback/askback/internal/replay"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/savepoint/natsstore"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/transport/natschan"
	"github.com/askback/askback/internal/transport/natschan/embed"
	"github.com/askback/askback/internal/transport/natscheck"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/topology"
)

// Replayed says which part of a task's work Replay has repeated: the items after number From of all that the task has consumed (of a spout:
// emitted) since the topology began, up to number To. Items are tuples, and the watermarks and ends between them.
//
// Up to number Recorded the task did exactly what it had done in the run. The log does not have the order of the items after that, nor the times
// and random numbers, since the run lost the task, or ended, before that was stored: these items are the same, in an order that is possible, too.
// Recorded is To if a run has completed.
type Replayed struct {
	From, Recorded, To uint64
}

// Replay executes one task of a topology again, such as "count.1", as in a debugger: with exactly the tuples that it consumed, in that order, the same time and the same random numbers,
// as far back as the log reaches; Replayed tells how far that is certain. The options are those of the run, which has ended: WithDir (or WithServer and WithKeep) names its log, which is not changed.
// For a topology of a cluster, "askback replay" copies the log to a file, which WithTaskLog names.
//
// Tuples are not in the log, so the tasks that this one descends from run again as well, and spouts read their input again. What these operators do
// outside, such as a request to a service, they do again. A task without output, such as a file sink, would write again all it has written, and is refused. So is a topology that did not run under
// strategy.Backtrack. Sources release no input, and a sink of package connect whose dead letters are needed writes nothing.
func Replay(ctx context.Context, t topology.Topology, name string, options ...Option) (Replayed, error) {
	c := configured(options)
	if err := c.check(); err != nil {
		return Replayed{}, err
	}
	if c.dir == "" && c.server == "" && c.taskLog == "" {
		return Replayed{}, errors.New("askback: a replay needs the log of a run: name it by WithDir, as the run did")
	}
	if c.strategy != strategy.Backtrack {
		return Replayed{}, fmt.Errorf("askback: a replay needs the strategy backtrack: %v does not record what a task consumes", c.strategy)
	}
	t, copied, err := openCopy(t, c)
	if err != nil {
		return Replayed{}, err
	}
	p, _, err := plan(t, c)
	if err != nil {
		return Replayed{}, err
	}
	alias, err := msgid.ParseAlias(name)
	if err != nil {
		return Replayed{}, fmt.Errorf("askback: replay %.80q: want a task, such as %v", name, p.Tasks[len(p.Tasks)-1].Alias)
	}
	if one := p.Task(alias); one != nil && one.Sink() && one.Operator.Bolt != nil {
		return Replayed{}, fmt.Errorf("askback: task %v has no output, so its work is outside, and a replay would do it again: replay a task before it", alias)
	}
	cfg := replay.Config{Plan: p, Task: alias, FrameSize: c.frameSize, Logger: slogzap.New(c.log.Handler())}
	lent := &localrun.Run{Prefix: c.prefix, Domain: c.domain, Replay: true}
	ctx = localrun.With(sizes.WithSetting(ctx, c.maxRecord), lent)
	if copied != nil {
		if err := copied.fits(p, alias); err != nil {
			return Replayed{}, err
		}
		cfg.Log, cfg.Continued, cfg.Rules, p.Version = copied.log, true, copied.rules(p), copied.Plan
		r, err := replay.Run(ctx, cfg)
		return Replayed(r), classify(err)
	}
	log, end, err := openRecord(ctx, p, c, lent)
	if err != nil {
		return Replayed{}, classify(err)
	}
	if cfg.Since, err = log.Since(ctx); err != nil {
		return Replayed{}, classify(errors.Join(err, end()))
	}
	life := log.Life()
	cfg.Continued, cfg.Instance, cfg.Job = life.Instance != "", life.Instance, life.Job
	if s := life.Start; s != nil {
		store, err := natsstore.Open(lent.Conn, natsstore.Name{Domain: c.domain, Prefix: c.prefix, Topology: p.Name, ID: s.Store})
		if err != nil {
			return Replayed{}, errors.Join(err, end())
		}
		cfg.Continued, cfg.Start = false, &savepoint.Start{Blocks: store.Written(), Choices: s.Choices, Incarnation: s.Incarnation}
	}
	cfg.Log, cfg.Rules, p.Version = log, rules.OfFormat(log.Label().Format), log.Label().Messages
	r, err := replay.Run(ctx, cfg)
	return Replayed(r), classify(errors.Join(err, end()))
}

// A logCopy is the log of a topology of a cluster.
type logCopy struct {
	logfile.Header
	file string
	log  checkpoint.Log
}

// openCopy reads the file of WithTaskLog, and returns the topology with as many tasks as it had in the cluster. Without a file it returns t and nil.
func openCopy(t topology.Topology, c *config) (topology.Topology, *logCopy, error) {
	if c.taskLog == "" {
		return t, nil, nil
	}
	b, err := builderOf(t)
	if err != nil {
		return nil, nil, err
	}
	file, err := os.Open(c.taskLog)
	if err != nil {
		return nil, nil, fmt.Errorf("askback: the task log: %w", err)
	}
	defer func() { _ = file.Close() }()
	h, log, err := logfile.Read(bufio.NewReader(file))
	if errors.Is(err, stored.ErrNewer) {
		return nil, nil, fmt.Errorf("askback: task log %s: %w", c.taskLog, err)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("askback: task log %s: %w; copy it again with \"askback replay\"", c.taskLog, err)
	}
	c.frameSize = cmp.Or(c.frameSize, h.FrameSize)
	return b.Override(h.Parallel).Rescale(h.Rescaled), &logCopy{h, c.taskLog, log}, nil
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

// openRecord opens the log that a run has left, and lends its connection to the sources.
func openRecord(ctx context.Context, p *topology.Plan, c *config, lent *localrun.Run) (log *natslog.Log, end func() error, err error) {
	dial := c.dial(p.Name)
	end = func() error { return nil }
	if c.server == "" {
		if _, err := os.Stat(c.dir); err != nil { // the server would make it
			return nil, nil, fmt.Errorf("askback: the log of the run: %w", err)
		}
		s, err := embed.Start(embed.Options{Dir: c.dir, SyncInterval: syncInterval})
		if err != nil {
			return nil, nil, err
		}
		dial.InProcess, end = s.InProcess(), s.Stop
	}
	transport, err := natschan.Dial(dial)
	if err != nil {
		return nil, nil, errors.Join(err, end())
	}
	lent.Conn = transport.Control()
	stop := end
	end = func() error { return errors.Join(transport.Close(), stop()) }
	log, err = natslog.Open(ctx, transport.Control(), natslog.Options{Domain: c.domain, Prefix: c.prefix, Topology: p.Name, Plan: p.Version, PlanOf: planOf(p), Attach: true})
	if errors.Is(err, checkpoint.ErrGone) {
		err = fmt.Errorf("askback: there is no log of topology %q in %s%s: only a run with a directory, or one that keeps its log on a server, leaves one", p.Name, c.dir, natscheck.Redact(c.server))
	}
	if err != nil {
		return nil, nil, errors.Join(err, end())
	}
	return log, end, nil
}
