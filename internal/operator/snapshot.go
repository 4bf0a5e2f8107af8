package operator

import (
	"context"
	"encoding/binary"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/internal/stored"
	"github.com/askback/askback/msgid"
)

// These add to an instance the optional interfaces of its steps' writers.
type (
	snapshotting struct{ *Instance }
	committing   struct{ snapshotting }
	renameSafe   struct{ committing }
)

// Snapshot implements bolt.Snapshotter: the states of the steps that have one, each after its length.
func (s snapshotting) Snapshot() ([]byte, error) {
	var all []byte
	for _, p := range s.steps {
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
	for _, p := range s.steps {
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
	for _, p := range c.steps {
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

// gatherer returns the writer of an operator that is one sink, if that gathers values. A sink with retries or a policy is
// always an operator of its own.
func (s snapshotting) gatherer() gather.Sink {
	g, _ := s.steps[0].Writer.(gather.Sink)
	return g
}

// Gather implements gather.Sink.
func (s snapshotting) Gather() int {
	if g := s.gatherer(); g != nil {
		return g.Gather()
	}
	return 0
}

// Flush implements gather.Sink.
func (s snapshotting) Flush(ctx context.Context) (bool, error) { return s.gatherer().Flush(ctx) }

// Stored implements gather.Sink.
func (s snapshotting) Stored() { s.gatherer().Stored() }

// Background implements gather.Hosting. Such a sink needs message ids, so it is the first step.
func (s snapshotting) Background() gather.Background {
	b, _ := s.steps[0].Writer.(gather.Background)
	return b
}

// WrittenIDs implements gather.Eager.
func (s snapshotting) WrittenIDs(ctx context.Context) (msgid.Set, error) {
	return gather.WrittenIDs(ctx, s.ids)
}
