package askback

import (
	"context"
	"errors"

	"github.com/askback/askback/internal/local"
	"github.com/askback/askback/topology"
)

// Run runs a topology in this process, on an embedded NATS server or on a given one, until it ends by itself (all its
// spouts are finite), it is drained (see WithDrain), ctx ends, or a task has FAILED. The report is not nil once the topology has started, even if an
// error is returned with it; a run ended by ctx returns ctx's error. See the errors of this package for others.
func Run(ctx context.Context, t topology.Topology, options ...Option) (*Report, error) {
	c := local.Configured(options)
	r, err := local.Run(ctx, t, c)
	err = c.InGo(err)
	if r == nil {
		return nil, classify(err)
	}
	return reportOf(r), classify(errors.Join(err, stuckError(r.Stuck, c.StopTimeout)))
}

// Plan returns the plan that Run would run with these options, or the errors of the topology. Only their strategy matters: some
// add operators of their own.
func Plan(t topology.Topology, options ...Option) (*topology.Plan, error) {
	p, _, err := local.Plan(t, local.Configured(options))
	if err != nil {
		return nil, err
	}
	if err := p.Refusal(); err != nil {
		return nil, err
	}
	return p, nil
}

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
	r, err := local.Replay(ctx, t, name, local.Configured(options))
	return Replayed(r), classify(err)
}
