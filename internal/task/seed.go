package task

import (
	"fmt"

	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/internal/stored/upgrade"
)

// A Seed is the state of an operator, taken out of the log of another plan, that a task begins with: the operator's own
// state or its position, its keyed state, and its counts of lost tuples. Channels and routing begin anew. See package
// migrate.
type Seed struct {
	lost Lost
	eventTime
	own   []byte // the operator's part of the result of encode
	plain []byte // its plain fields
	keyed [][]byte

	history *checkpoint.History // for the files of keyed
}

// ReadSeed returns the seed in the history of a task, and its machine's status at the end of that history. The
// configuration is that of the old plan's task. It fails with ErrSnapshot if the history has no snapshot, or one that
// cannot be read.
func ReadSeed(cfg Config, h *checkpoint.History) (*Seed, *recovery.Status, error) {
	m, own, keyed, err := assemble(cfg).restoreMachine(h)
	if err != nil {
		return nil, nil, err
	}
	seed := &Seed{keyed: keyed, history: h}
	if seed.plain, own, err = seed.lost.decode(upgrade.Core(own)); err == nil {
		own, err = seed.eventTime.decode(own)
	}
	if err != nil {
		return nil, nil, err
	}
	seed.eventTime.inputs, seed.idles = nil, 0 // the other plan's
	for _, stream := range cfg.Task.Operator.Streams {
		for range stream.Edges {
			_, rest, ok := stored.CutText(own)
			if !ok {
				return nil, nil, fmt.Errorf("%w: routing state is cut short", ErrSnapshot)
			}
			own = rest
		}
	}
	seed.own = own
	return seed, m.Status(), nil
}

// ReadMachine returns the machine of a task as it is restored from a history.
func ReadMachine(cfg Config, h *checkpoint.History) (recovery.Machine, error) {
	m, _, _, err := assemble(cfg).restoreMachine(h)
	return m, err
}

// adopt begins with a seed.
func (d *snapshots) adopt(s *Seed) error {
	if err := d.restoreKeyed(s.history, s.keyed); err != nil {
		return err
	}
	if d.files != nil {
		d.files.Reset() // they are in the other log
	}
	d.lost, d.clock.eventTime = s.lost, s.eventTime
	if err := d.restoreFields(s.plain); err != nil {
		return err
	}
	return d.resume(s.own)
}
