package changelog

import (
	"errors"
	"fmt"
	"slices"
)

// A Keeper is a Backend that also keeps checkpoints on its host. They are never uploaded, and only
// shorten a restore there.
type Keeper interface {
	// Checkpoint returns a new one, or nil. It is called as Rebase is, unless one is under way, and
	// what Rebase says of changes holds for it too.
	Checkpoint() Checkpoint
	// Kept returns the labels of the checkpoints that the host has, of any run.
	Kept() []string
	// LoadKept is Load for one of them. The base has files that the host may lack.
	LoadKept(label string, base []File, from Source) error
}

// A Checkpoint is a Base that stays on its host.
type Checkpoint interface {
	Base
	// Keep is called in place of Close, after it is complete. The label is a plain name for a file.
	Keep(label string)
}

// A span tells which changelogs a checkpoint belongs to. It has all pieces up to from, and any changes
// of those up to until. So a changelog must lead through both.
type span struct{ from, until mark }

const labelForm = "%016x-%016x-%016x-%016x"

func (s span) label() string {
	return fmt.Sprintf(labelForm, s.from.number, s.from.writer, s.until.number, s.until.writer)
}

func spanOf(label string) (s span, ok bool) {
	_, err := fmt.Sscanf(label, labelForm, &s.from.number, &s.from.writer, &s.until.number, &s.until.writer)
	return s, err == nil && s.label() == label
}

// A keeping is a checkpoint that is being written.
type keeping struct {
	Checkpoint
	from     mark
	complete bool
	covered  bool // the snapshot under way was frozen after its end
}

func (l *Log) stepCheckpoint(budget int) (worked bool, err error) {
	k := l.keeping
	if k == nil || k.complete {
		return false, nil
	}
	progress := Working
	for put := true; put && progress == Working && err == nil; { // a file is no work
		put = false
		progress, err = k.Step(budget, func(Upload) { put = true })
	}
	k.complete = progress == Complete && err == nil
	return progress != Waiting, err
}

// keepCheckpoint ends the checkpoint that a snapshot has made exact.
func (l *Log) keepCheckpoint(of *Manifest) {
	if k := l.keeping; k != nil && k.covered {
		k.Keep(span{k.from, of.head}.label())
		l.keeping = nil
	}
}

func (l *Log) beginCheckpoint() {
	if keeper, ok := l.backend.(Keeper); ok && l.keeping == nil {
		from := l.now.head
		if c := keeper.Checkpoint(); c != nil {
			l.keeping = &keeping{Checkpoint: c, from: from}
		}
	}
}

// loadKept restores a manifest from the newest checkpoint that belongs to it, and reports whether
// there was one. After an error that is not the checkpoint's, to load the base would only remove it.
func (l *Log) loadKept(m *Manifest, from Source) (found bool, err error) {
	keeper, ok := l.backend.(Keeper)
	if !ok {
		return false, nil
	}
	for _, label := range slices.Backward(slices.Sorted(slices.Values(keeper.Kept()))) {
		s, ok := spanOf(label)
		if !ok || s.from.number < m.from.number || s.until.number > m.head.number {
			continue
		}
		if l.now.head = s.from; keeper.LoadKept(label, m.base, from) != nil {
			continue
		}
		if err := l.apply(m, from, s.until); !errors.Is(err, errBroken) && !errors.Is(err, ErrLocal) {
			return true, err
		}
	}
	return false, nil
}
