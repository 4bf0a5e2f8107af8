package worker

import (
	"sync/atomic"

	"go.uber.org/zap"

	"github.com/askback/askback/internal/executor"
	"github.com/askback/askback/msgid"
)

// A standby is one that the worker keeps.
type standby struct {
	*executor.Standby
	leaving bool
	closed  atomic.Bool
}

// Follow implements core.Env.
func (w env) Follow(alias msgid.Alias) {
	w.standbys[alias] = &standby{Standby: executor.StartStandby(w.starting, w.options(alias))}
	w.log.Info("standby begins", zap.Stringer("task", alias))
}

// Unfollow implements core.Env.
func (w env) Unfollow(alias msgid.Alias) {
	s := w.standbys[alias]
	s.leaving = true
	w.group.Go(func() {
		s.Close()
		s.closed.Store(true)
		w.wakeUp()
	})
}

// noteClosed reports the standbys that have ended. The caller holds the lock.
func (w *worker) noteClosed() {
	for alias, s := range w.standbys {
		if s.closed.Load() {
			delete(w.standbys, alias)
			w.core.Unfollowed(alias)
			w.log.Info("standby has left", zap.Stringer("task", alias))
			w.pruneState()
		}
	}
}

// closeStandbys ends all of them, after the loop has ended.
func (w *worker) closeStandbys() {
	for _, s := range w.standbys {
		w.group.Go(s.Close)
	}
}
