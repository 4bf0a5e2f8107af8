package cli

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"hash/fnv"
	"os"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/base/interrupt"
	"github.com/askback/askback/internal/local"
	"github.com/askback/askback/topology"
)

// digest names what a topology is built from, besides the program: its own flags, its arguments, and --env.
func (l *line) digest(own *flag.FlagSet) string {
	h := fnv.New32a()
	own.Visit(func(f *flag.Flag) { _, _ = fmt.Fprintf(h, "%q%q", f.Name, f.Value) })
	_, _ = fmt.Fprintf(h, "%q%q%q", l.args, l.env.names, l.env.values)
	if l.given["max-record"] {
		_, _ = fmt.Fprint(h, l.maxRecord)
	}
	return fmt.Sprintf("-%08x", h.Sum32())
}

// A stop is how a run ends before its input does.
type stop struct {
	keeps  bool // its log outlives it
	drains bool // at the first signal
	ctx    context.Context
	option askback.Option
}

// stopOf decides how a run stops. One that keeps its log is drained at the end of ctx, or at once with
// --drain; any other ends with ctx.
func (l *line) stopOf(ctx context.Context, t topology.Topology, options []askback.Option) (stop, error) {
	c := local.Configured(options)
	s, dir := stop{ctx: ctx, keeps: c.Keeps()}, c.Dir
	plan, _, err := local.Plan(t, c) // the run decides what a refused plan may do
	if err != nil {
		return s, err
	}
	l.drain = l.drain || l.park
	s.drains = s.keeps && plan.Strategy.Snapshots
	switch {
	case !l.drain && s.drains:
		s.ctx, s.option = interrupt.Insisted(ctx), askback.WithDrain(ctx.Done(), l.drainLimit)
	case !l.drain:
	case !s.keeps:
		return s, wrong("--drain needs the log of a run: give it the --dir, or the --server and --keep, that the run had")
	case !s.drains:
		return s, wrong("--drain: the strategy %s repeats nothing from a log, so its functions may change without a drain", plan.Strategy.Name)
	default:
		if _, err := os.Stat(dir); dir != "" && err != nil && l.state.from == "" { // the run would make it
			return s, fmt.Errorf("--drain finds no log: %w", err)
		}
		now := make(chan struct{})
		close(now)
		if !l.given["drain-timeout"] {
			l.drainLimit = 0
		}
		if s.option = askback.WithDrain(now, l.drainLimit); l.park {
			s.option = askback.WithPark()
		}
	}
	return s, nil
}

// ended tells how a run has ended that was drained, or should have been. It returns the program's error.
func (l *line) ended(s *story, name string, r *askback.Report, err error) error {
	switch {
	case errors.Is(err, askback.ErrNotDrained):
		next := "run the same program again to go on, or with --drain before you change it"
		if errors.Is(err, local.ErrSaved) {
			next = "the state and the tuples in flight are saved, so the next run may be a changed program"
		}
		err = fmt.Errorf("%w; nothing is lost: %s", err, next)
		if l.drain && !errors.Is(err, context.Canceled) {
			return err
		}
		return fmt.Errorf("%w; %w", errInterrupted, err)
	case l.drain && !r.Resumed && !r.Moved:
		return fmt.Errorf("--drain has found no log of topology %q: give it the --dir, or the --server and --keep, that the run had", name)
	}
	next := "be a changed program"
	if s.unsaved.Load() {
		next = "have other functions, but needs the same plan"
	}
	if l.park {
		s.line("parked", "%s · the next run may %s", name, next)
		return nil
	}
	s.line("drained", "%s · nothing is left to replay, so the next run may %s", name, next)
	s.lost(r)
	if l.drain || l.service.exitZero {
		return nil
	}
	return fmt.Errorf("%w; run the same command again to go on from here", errInterrupted)
}
