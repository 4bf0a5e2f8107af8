package inspect

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math"
	"sync"

	"github.com/askback/askback/internal/savepoint"
)

// Saved returns the state in a savepoint. It reads the blocks several times, and yields nothing of a damaged one.
func Saved(blocks savepoint.Blocks) Source { return &saved{blocks: blocks, most: 1 << 19} }

type saved struct {
	blocks savepoint.Blocks
	most   int // revised entries that it remembers: 50 bytes each

	mu       sync.Mutex
	manifest *savepoint.Manifest
}

// Steps implements Source.
func (s *saved) Steps(ctx context.Context) ([]savepoint.Step, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.manifest == nil {
		r := savepoint.Reader{Steps: []string{}}
		if err := s.read(ctx, &r); err != nil {
			return nil, err
		}
		s.manifest = &r.Manifest
	}
	return s.manifest.Steps, nil
}

func (s *saved) read(ctx context.Context, r *savepoint.Reader) error {
	err := r.Read(ctx, s.blocks)
	if file, ok := s.blocks.(savepoint.File); ok && err != nil {
		return fmt.Errorf("read savepoint %s: %w", file, err)
	}
	return err
}

func (s *saved) find(ctx context.Context, name string, _ bool) (*home, error) {
	all, err := s.Steps(ctx)
	if err != nil {
		return nil, err
	}
	if step := (&savepoint.Manifest{Steps: all}).Step(name); step != nil {
		return &home{step: *step}, nil
	}
	return nil, &NoStepError{name, all}
}

var errEnough = errors.New("no more entries are wanted")

// entries reads the step twice: to find the last revision of each entry, and to yield those. If there are more
// than it may remember, it does so for one range of identities after another.
func (s *saved) entries(ctx context.Context, of *selection, yield func(*savepoint.Entry) bool) error {
	each := func(f func(e *savepoint.Entry, number uint64) bool) error {
		number := uint64(0)
		return s.read(ctx, &savepoint.Reader{Steps: []string{of.step.Name}, OnEntry: func(e *savepoint.Entry) error {
			if number++; of.has(e) && !f(e, number) {
				return errEnough
			}
			return nil
		}})
	}
	for r := (revisions{of: of, most: s.most}); ; r.from = r.to + 1 {
		r.to, r.last = math.MaxUint64, map[identity]uint64{}
		err := each(func(e *savepoint.Entry, number uint64) bool {
			if e.Scope == savepoint.OfStep { // it is written once
				return r.from > 0 || yield(e)
			}
			r.note(e, number)
			return true
		})
		if err == nil {
			err = each(func(e *savepoint.Entry, number uint64) bool {
				return e.Scope == savepoint.OfStep || !r.counts(e, number) || yield(e)
			})
		}
		if errors.Is(err, errEnough) {
			return nil
		} else if err != nil || r.to == math.MaxUint64 {
			return err
		}
	}
}

// An identity tells an entry from all others of its step. It is a part of a SHA-256.
type identity [2]uint64

// revisions are those of the entries whose identities begin within a range.
type revisions struct {
	of       *selection
	most     int
	from, to uint64
	last     map[identity]uint64 // the number of the entry that counts
	text     []byte
}

func (r *revisions) identity(e *savepoint.Entry) (id identity, within bool) {
	t := r.of.tables[e.Table]
	r.text = binary.LittleEndian.AppendUint64(binary.AppendUvarint(r.text[:0], uint64(t.number)), uint64(t.taskOf(e)))
	for i := 0; i < t.Identity && i < len(e.Notes); i++ {
		r.text = binary.AppendVarint(r.text, e.Notes[i])
	}
	r.text = append(r.text, e.Key...)
	sum := sha256.Sum256(r.text)
	id = identity{binary.LittleEndian.Uint64(sum[:]), binary.LittleEndian.Uint64(sum[8:])}
	return id, r.from <= id[0] && id[0] <= r.to
}

func (r *revisions) note(e *savepoint.Entry, number uint64) {
	if !e.Revises && len(r.last) == 0 {
		return
	}
	id, within := r.identity(e)
	if _, revised := r.last[id]; within && (e.Revises || revised) {
		r.last[id] = number
	}
	for len(r.last) > r.most && r.from < r.to {
		r.to = r.from + (r.to-r.from)/2
		maps.DeleteFunc(r.last, func(id identity, _ uint64) bool { return id[0] > r.to })
	}
}

// counts reports whether an entry is in the range, and is part of the state at the end.
func (r *revisions) counts(e *savepoint.Entry, number uint64) bool {
	if len(r.last) == 0 && r.from == 0 && r.to == math.MaxUint64 {
		return !e.Gone
	}
	id, within := r.identity(e)
	return within && !e.Gone && r.last[id] <= number
}

// InFlight returns how many tuples wait for a step in a savepoint that has been read; 0 for any other source.
func InFlight(from Source, step string) int64 {
	s, ok := from.(*saved)
	if !ok {
		return 0
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.manifest.InFlightTo(step)
}
