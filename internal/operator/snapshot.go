package operator

import (
	"encoding/binary"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/stored"
)

// These add to an instance the optional interfaces of the writers of some of its steps.
type (
	snapshotting struct {
		*Instance
		saved []*step
	}
	committing struct{ snapshotting }
	renameSafe struct{ committing }
)

// saving returns the instance with the interfaces that the writers of some steps have.
func (x *Instance) saving(steps []*step) bolt.Bolt {
	var snaps, commits, safe int
	for _, p := range steps {
		if _, ok := p.Writer.(bolt.RenameSafe); ok {
			safe++
		}
		if _, ok := p.Writer.(bolt.Committer); ok {
			commits++
		}
		if _, ok := p.Writer.(bolt.Snapshotter); ok {
			snaps++
		}
	}
	switch s := (snapshotting{x, steps}); {
	case commits > 0 && commits == safe:
		return renameSafe{committing{s}}
	case commits > 0:
		return committing{s}
	case snaps > 0:
		return s
	}
	return x
}

// Snapshot implements bolt.Snapshotter: the states of the steps that have one, each after its length.
func (s snapshotting) Snapshot() ([]byte, error) {
	var all []byte
	for _, p := range s.saved {
		w, ok := p.Writer.(bolt.Snapshotter)
		if p.muted != nil && p.muted.saves {
			all = append(binary.AppendUvarint(all, uint64(len(Muted))), Muted...)
		}
		if !ok {
			continue
		}
		own, err := w.Snapshot()
		if err != nil {
			return nil, s.named(p, err)
		}
		all = append(binary.AppendUvarint(all, uint64(len(own))), own...)
	}
	return all, nil
}

// ErrSnapshot occurs when a step cannot read its part of a snapshot.
var ErrSnapshot = failure.New(failure.ProgramDiffers, "stream: the snapshot was made of other steps")

// Restore implements bolt.Snapshotter.
func (s snapshotting) Restore(data []byte) error {
	for _, p := range s.saved {
		w, ok := p.Writer.(bolt.Snapshotter)
		if !ok && (p.muted == nil || !p.muted.saves) {
			continue
		}
		var own []byte
		switch own, data, ok = stored.CutText(data); {
		case !ok:
			return ErrSnapshot
		case w == nil:
		case string(own) == Muted:
			return s.named(p, ErrMuted)
		default:
			if err := w.Restore(own); err != nil {
				return s.named(p, err)
			}
		}
	}
	if len(data) > 0 {
		return ErrSnapshot
	}
	return nil
}

// Commit implements bolt.Committer.
func (c committing) Commit() error {
	for _, p := range c.saved {
		if w, ok := p.Writer.(bolt.Committer); ok {
			if err := w.Commit(); err != nil {
				return c.named(p, err)
			}
		}
	}
	return nil
}

// RenameSafe implements bolt.RenameSafe.
func (renameSafe) RenameSafe() {}
