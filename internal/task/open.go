package task

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/msgid"
)

// Open begins a new incarnation in a task's log, and returns the history to restore it from: with the newest snapshot, or
// the one that a base decides on, if there is a base. It fails as checkpoint.Open does, and with checkpoint.ErrDamaged when
// the chosen snapshot is not there.
func Open(ctx context.Context, log checkpoint.Log, alias msgid.Alias, base *recovery.Base, opt checkpoint.Options) (*checkpoint.Writer, *checkpoint.History, error) {
	opt = checked(opt)
	if base == nil || alias.Operator == base.Coordinator {
		return checkpoint.Open(ctx, log, alias, opt)
	}
	decision, err := decided(ctx, log, alias, base, opt)
	if err != nil {
		return nil, nil, err
	}
	for {
		w, h, err := openAt(ctx, log, alias, base, decision, opt)
		if !errors.Is(err, checkpoint.ErrDamaged) {
			return w, h, err
		}
		// The last incarnation may have gone on meanwhile, and purged what the decision had named.
		newer, rerr := decided(ctx, log, alias, base, opt)
		if rerr != nil || bytes.Equal(newer, decision) {
			return w, h, err
		}
		decision = newer
	}
}

// checked returns the options with what a log must know of the records of a task.
func checked(opt checkpoint.Options) checkpoint.Options {
	opt.CheckSnapshot, opt.CheckDeterminants, opt.Needs = checkSnapshot, checkDeterminants, needsOf
	return opt
}

// openAt begins a new incarnation from the snapshot that a decision names.
func openAt(ctx context.Context, log checkpoint.Log, alias msgid.Alias, base *recovery.Base, decision []byte, opt checkpoint.Options) (
	*checkpoint.Writer, *checkpoint.History, error,
) {
	opt.Accept = func(snapshot []byte) bool {
		_, machine, _, err := cutSnapshot(snapshot)
		return err == nil && base.Accepts(decision, machine)
	}
	w, h, err := checkpoint.Open(ctx, log, alias, opt)
	if err == nil && len(h.Chain) == 0 && !base.Accepts(decision, nil) {
		err = &checkpoint.DamagedError{Alias: alias, What: "the snapshot of the checkpoint that the topology goes back to is not there"}
	}
	return w, h, err
}

// decided reads the coordinator's newest decision; nil if there is none.
func decided(ctx context.Context, log checkpoint.Log, alias msgid.Alias, base *recovery.Base, opt checkpoint.Options) ([]byte, error) {
	h, err := checkpoint.Peek(ctx, log, msgid.Alias{Operator: base.Coordinator}, opt)
	if err != nil {
		return nil, fmt.Errorf("read from which checkpoint to restore %v: %w", alias, err)
	}
	if len(h.Chain) == 0 {
		return nil, nil
	}
	_, decision, _, _ := cutSnapshot(h.Chain[len(h.Chain)-1])
	return decision, nil
}

// Outdated reports whether the coordinator has decided on a newer checkpoint since a history was read. Then the last
// incarnation may have finished that one outside, and what the history counts on is gone for good reason. It reports false
// if the log does not answer.
func Outdated(ctx context.Context, log checkpoint.Log, alias msgid.Alias, base *recovery.Base, h *checkpoint.History, opt checkpoint.Options) bool {
	if log == nil || base == nil || alias.Operator == base.Coordinator {
		return false
	}
	var machine []byte
	if n := len(h.Chain); n > 0 {
		_, machine, _, _ = cutSnapshot(h.Chain[n-1])
	}
	decision, err := decided(ctx, log, alias, base, opt)
	return err == nil && !base.Accepts(decision, machine)
}
