package task

import (
	"errors"
	"fmt"
	"slices"

	"github.com/askback/askback/channel"
	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/stored/meaning"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// A ChangedError is a divergence from the log that another program has written. It says so in place
// of the advice for an operator that is not deterministic.
type ChangedError struct {
	Err    error // a *recovery.DivergedError or *recovery.ReplayError
	What   string
	Remedy string
}

func (e *ChangedError) Error() string {
	return "this program differs from the one that wrote the log, which was not drained: " + e.What + "\n" + e.Remedy
}

func (e *ChangedError) Unwrap() error { return failure.WithRemedy(e.Err, e.Remedy) }

// changed explains a divergence by a change of the program, if the orders have such a Doubt.
func (l *loop) changed(err error) error {
	var diverged *recovery.DivergedError
	var replay *recovery.ReplayError
	var what string
	if errors.As(err, &diverged) && l.bySinkKey(diverged.ID.Channel.Target.Operator) {
		err = fmt.Errorf("%w. Or the key of sink %q does not follow from the value alone: make it so, or call Rebalance before the sink", err, diverged.ID.Channel.Target.Operator)
	}
	switch {
	case errors.As(err, &diverged):
		what = fmt.Sprintf("operator %q emits other tuples before %v than it did then", diverged.ID.Channel.Source.Operator, diverged.ID)
	case errors.As(err, &replay):
		what = fmt.Sprintf("while task %v repeated its recorded order, %s", replay.Alias, replay.What)
	default:
		return err
	}
	doubt := l.phase.orders().Doubt
	switch {
	case doubt.Certain:
		return &ChangedError{Err: err, What: what, Remedy: doubt.Remedy}
	case doubt.Remedy != "":
		const instead = "If instead the program, its arguments or its environment have changed since the log was written: "
		return failure.WithRemedy(err, instead+doubt.Remedy)
	}
	return err
}

// bySinkKey reports whether an operator's sources call its function to route their values.
func (l *loop) bySinkKey(operator string) bool {
	o := l.cfg.Plan.Operator(operator)
	return o != nil && slices.ContainsFunc(o.Inputs, func(e *topology.Edge) bool { return e.Routing() == meaning.BySinkKey })
}

// checkShape fails the task at a frame with a tuple while the log has another layout of values. One that it gets it would misread, and
// one that it makes the earlier program would.
func (l *loop) checkShape(ch *topology.Channel, f *channel.Frame) {
	doubt := &l.phase.orders().Doubt
	if !doubt.Reshaped {
		return
	}
	var cur tuple.Cursor
	cur.Reset(f.Payload(), ch.Origin(f.First))
	for item, err := cur.Next(); err != nil || item != tuple.None; item, err = cur.Next() {
		if err != nil || item == tuple.Data {
			what := fmt.Sprintf("tuples of %v are under way, and the values of this program have other fields", ch.ID)
			l.fail(&ChangedError{Err: &recovery.ReplayError{Alias: l.cfg.Task.Alias, What: what}, What: what, Remedy: doubt.Remedy})
			return
		}
	}
}
