package task

import (
	"context"
	"errors"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/stored/rules"
)

// core0 is the version of the core's part of a snapshot in format 0.
const core0 = 1

// fromFormat0 returns the core's part of a snapshot in the present form. Format 0 had no counts of
// lost tuples and no event time: each becomes a zero.
func fromFormat0(own []byte) []byte {
	if versionAt(own, 0) != core0 {
		return own
	}
	return append([]byte{rules.First.Core(), 0, 0, 0}, own[1:]...)
}

// Fits reports whether a task's newest snapshot can be one of its plan and strategy. It is for a
// log of an earlier format, which does not name these, and writes nothing. A snapshot holds the numbers
// of the task's channels, and the frames that it retains hold the plan's hash.
func Fits(ctx context.Context, log checkpoint.Log, cfg Config) (bool, error) {
	h, err := checkpoint.Peek(ctx, log, cfg.Task.Alias, checkpoint.Options{})
	if err == nil {
		err = checkHistory(h)
	}
	if err != nil || len(h.Chain) == 0 {
		return err == nil, err
	}
	// The checksums of the chain are right, so what its machine calls damage is another plan.
	_, err = ReadMachine(cfg, &checkpoint.History{Incarnation: h.Incarnation + 1, Chain: h.Chain})
	if errors.Is(err, checkpoint.ErrDamaged) {
		return false, nil
	}
	return err == nil, err
}
