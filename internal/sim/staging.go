package sim

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/msgid"
)

// staging keeps the effects of a transactional sink outside until they count, in files that outlive its tasks, as package
// connect/files does. A batch consists of segments that earlier incarnations have staged, as far as the snapshot covers them,
// and of the file of this incarnation. A batch that is long enough is closed by a snapshot and becomes visible with Commit.
type staging struct {
	world *World // nil: the operator stages nothing
	alias msgid.Alias
	inc   msgid.Incarnation
	ready bool // leftovers are removed
	ended bool // the input has ended: the next snapshot closes the batch

	batch     uint64
	segments  []piece
	own       *stagedFile // nil: nothing is staged
	closed    []piece     // what an abandoned snapshot has closed is closed again by the next
	committed bool        // what is closed is visible
	garbage   []*stagedFile
}

// A stagedFile is what an incarnation has staged.
type stagedFile struct {
	id          uint64
	incarnation msgid.Incarnation
	items       history
	visible     bool
	removed     bool // items are kept nevertheless, for a log that a power cut takes back
}

// A piece is the beginning of a staged file.
type piece struct{ id, size uint64 }

var (
	errStagedLost = errors.New("sim: staged effects are lost")
	errVisible    = errors.New("sim: effects of a later batch are visible already")
)

// open says whose effects are staged.
func (s *staging) open(w *World, task bolt.Task) {
	s.world, s.alias, s.inc = w, task.Alias, task.Incarnation
}

// stage adds an effect.
func (s *staging) stage(m moment) error {
	if err := s.begin(); err != nil {
		return err
	}
	if s.own == nil {
		s.own = s.create()
	}
	s.own.items = append(s.own.items, m)
	return nil
}

func (s *staging) create() *stagedFile {
	f := &stagedFile{id: uint64(len(s.world.files)), incarnation: s.inc}
	s.world.files = append(s.world.files, f)
	s.world.staged[s.alias] = append(s.world.staged[s.alias], f)
	return f
}

// waiting returns how many effects wait for the batch to be closed.
func (s *staging) waiting() (n int) {
	for _, p := range s.segments {
		n += int(p.size)
	}
	if s.own != nil {
		n += len(s.own.items)
	}
	return n
}

// roll is how many effects a batch has at least.
func (s *staging) roll() int {
	if s.world.shape.endless {
		return 1
	}
	return 1 + 4*int(s.world.scenario.Seed%3)
}

// snapshot closes the batch if it is time, and appends the state to a snapshot.
func (s *staging) snapshot(b []byte) ([]byte, error) {
	if s.world == nil {
		return b, nil
	}
	if err := s.begin(); err != nil {
		return nil, err
	}
	if s.committed {
		s.closed, s.committed = nil, false
		s.batch++
	}
	segments := s.segments
	if s.own != nil {
		segments = append(segments[:len(segments):len(segments)], piece{s.own.id, uint64(len(s.own.items))})
	}
	if n := s.waiting(); n > 0 && (s.ended || n >= s.roll()) {
		if err := s.close(segments); err != nil {
			return nil, err
		}
		segments = nil
	}
	b = binary.AppendUvarint(b, s.batch)
	for _, pieces := range [][]piece{segments, s.closed} {
		b = binary.AppendUvarint(b, uint64(len(pieces)))
		for _, p := range pieces {
			b = binary.AppendUvarint(binary.AppendUvarint(b, p.id), p.size)
		}
	}
	return b, nil
}

// close closes the batch. Segments of earlier incarnations are joined into a new file.
func (s *staging) close(segments []piece) error {
	whole := segments[0]
	if len(s.segments) > 0 {
		f := s.create()
		for _, p := range segments {
			from, err := s.find(p)
			if err != nil {
				return err
			}
			f.items = append(f.items, from.items[:p.size]...)
			s.garbage = append(s.garbage, from)
		}
		whole = piece{f.id, uint64(len(f.items))}
	}
	s.closed, s.segments, s.own = append(s.closed, whole), nil, nil
	return nil
}

// commit makes what is closed visible.
func (s *staging) commit() error {
	var items history
	for _, p := range s.closed {
		f, err := s.find(p)
		if err != nil {
			return err
		}
		f.visible = true
		items = append(items, f.items[:p.size]...)
	}
	s.committed = true
	s.world.effect(s.alias, s.batch, items)
	for _, f := range s.garbage {
		f.removed = true
	}
	s.garbage = nil
	return nil
}

// restore goes on from a snapshot.
func (s *staging) restore(d *recovery.Decoder) error {
	if s.world == nil {
		return nil
	}
	pieces := func() (all []piece) {
		for n := d.Uvarint(); n > 0 && !d.Bad; n-- {
			all = append(all, piece{d.Uvarint(), d.Uvarint()})
		}
		return all
	}
	s.batch = d.Uvarint()
	s.segments, s.closed = pieces(), pieces()
	if d.Bad {
		return d.Err()
	}
	for _, p := range s.segments {
		if _, err := s.find(p); err != nil {
			return err
		}
	}
	if s.world.scenario.Bug == EagerRemoval {
		return s.begin()
	}
	return nil
}

// begin removes, once, what earlier incarnations have staged and the snapshot does not cover.
func (s *staging) begin() error {
	if s.ready {
		return nil
	}
	for batch, items := range s.world.effects[s.alias] {
		if batch > s.batch && len(items) > 0 && !s.world.cutsExcuse() {
			return bolt.Permanent(fmt.Errorf("%w: batch %d of %v, which is at %d", errVisible, batch, s.alias, s.batch))
		}
	}
	keep := map[uint64]bool{}
	for _, p := range append(s.closed[:len(s.closed):len(s.closed)], s.segments...) {
		keep[p.id] = true
	}
	for _, f := range s.world.staged[s.alias] {
		if !keep[f.id] && !f.visible && f.incarnation <= s.inc {
			f.removed = true
		}
	}
	s.ready = true
	return nil
}

// find returns the file of a piece.
func (s *staging) find(p piece) (*stagedFile, error) {
	if p.id >= uint64(len(s.world.files)) || p.size > uint64(len(s.world.files[p.id].items)) {
		return nil, bolt.Permanent(fmt.Errorf("%w: file %d with %d items of %v", errStagedLost, p.id, p.size, s.alias))
	}
	f := s.world.files[p.id]
	if f.removed && !f.visible && !s.world.cutsExcuse() {
		return nil, bolt.Permanent(fmt.Errorf("%w: file %d of %v/%d was removed", errStagedLost, p.id, s.alias, f.incarnation))
	}
	return f, nil
}
