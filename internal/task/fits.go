package task

import (
	"context"
	"errors"

	"github.com/askback/askback/internal/checkpoint"
)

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
