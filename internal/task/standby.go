package task

import (
	"context"
	"fmt"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/keyed/changelog"
	"github.com/askback/askback/internal/task/guard"
)

// A Standby follows the log of a task, and has the keyed state of its newest snapshot. It runs no
// operator and writes nothing, so it cannot change a result until it is promoted. Then it is an
// incarnation like any other, which reads less: what it has is used only if the history, as read
// after the fence, leads through it.
//
// State that is part of its snapshots is small, and is read at the promotion.
//
// A Standby blocks, and belongs to one goroutine at a time.
type Standby struct {
	// OnBehind is told how many bytes Follow is about to read, and whether that is the whole state.
	OnBehind func(bytes int64, whole bool)

	cfg      Config
	log      checkpoint.Log
	follower *checkpoint.Follower
	keyedState
	current bool // the state is that of the follower's chain
	loads   int
}

// NewStandby returns a standby that has read nothing yet. The strategy must have no recovery.Base.
func NewStandby(cfg Config, log checkpoint.Log, opt checkpoint.Options) *Standby {
	cfg.applyDefaults()
	return &Standby{cfg: cfg, log: log, follower: checkpoint.NewFollower(log, cfg.Task.Alias, checked(opt))}
}

// Follow reads what is new in the log. It may be called again after any error.
func (s *Standby) Follow(ctx context.Context) error {
	if s.files != nil && s.files.Err() != nil { // in the background
		s.Close()
	}
	h, changed, err := s.follower.Peek(ctx)
	if s.current = s.current && !changed && err == nil; s.current || err != nil {
		return err
	}
	err = guard.Call(s.cfg.Task.Alias, func() error { return s.restore(ctx, h) })
	if _, panicked := err.(*bolt.PanicError); panicked || s.files != nil && s.files.Err() != nil {
		s.Close()
	}
	s.current = err == nil
	return err
}

func (s *Standby) restore(ctx context.Context, h *checkpoint.History) (err error) {
	keyed := make([][]byte, len(h.Chain))
	for i, snapshot := range h.Chain {
		if _, _, keyed[i], err = cutSnapshot(snapshot); err != nil {
			return err
		}
	}
	if len(keyed) == 0 || !changelog.Is(keyed[0]) {
		s.Close()
		return nil
	}
	m, err := changelog.Read(keyed)
	if err == nil && s.files == nil {
		err = s.begin()
	}
	if err != nil {
		return err
	}
	if s.OnBehind != nil {
		s.OnBehind(s.files.Behind(m))
	}
	loaded, err := s.files.Restore(m, sourceOf(ctx, &s.cfg, h))
	if loaded && err == nil {
		s.loads++
	}
	return err
}

func (s *Standby) begin() error {
	s.keyedState = newKeyedState(&s.cfg)
	if s.cfg.Task.Operator.Disk == nil {
		if err := s.openMaps(); err != nil {
			return fmt.Errorf("prepare operator %q, to learn the types of its state: %w", s.cfg.Task.Operator.Name, err)
		}
	}
	s.useFiles(&s.cfg, changelog.Options{}, true)
	return nil
}

// openMaps has an operator open its maps, and closes it: entries in memory have Go types, which only
// the program knows. Sources and sinks are left out, since they would touch the outside.
func (s *Standby) openMaps() error {
	op, ctx := s.cfg.Task.Operator, rehearsal{store: s.store, task: s.cfg.describe(0, 0)}
	made := newOperator(op)
	defer made.discard()
	if made.declarer != nil {
		made.declarer.Rehearse(ctx) // a map that it fails to open stays opaque
	} else if made.bolt != nil && !made.hasEffects(s.cfg.Task) && !op.System {
		newCaller(s.cfg.Task, &made, s.store) // for the maps of homes
		return made.prepare(ctx)
	}
	return nil
}

// Promote is Open for the incarnation that gets the standby as Config.Standby.
func (s *Standby) Promote(ctx context.Context, opt checkpoint.Options) (*checkpoint.Writer, *checkpoint.History, error) {
	if s.current = false; s.files == nil { // the tail may have many whole snapshots
		return Open(ctx, s.log, s.cfg.Task.Alias, nil, opt)
	}
	return s.follower.Open(ctx, checked(opt))
}

// Warm reports whether the standby holds state, and how many bytes of memory that takes.
func (s *Standby) Warm() (warm bool, bytes int) {
	if s.files == nil {
		return false, 0
	}
	return true, s.store.Size()
}

// Loads returns how often it has read the whole state.
func (s *Standby) Loads() int { return s.loads }

// Close drops the state, unless a core has taken it over.
func (s *Standby) Close() {
	s.closeFiles()
	s.keyedState, s.current = keyedState{}, false
}
