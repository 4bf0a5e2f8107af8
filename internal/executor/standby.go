package executor

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/askback/askback/internal/base/profile"
	"github.com/askback/askback/internal/base/retry"
	"github.com/askback/askback/internal/base/withhold"
	"github.com/askback/askback/internal/checkpoint"
	"github.com/askback/askback/internal/status"
	"github.com/askback/askback/internal/task"
)

// A Standby owns the goroutine that drives a task.Standby. Its methods may be called from any goroutine.
type Standby struct {
	halt   context.CancelFunc // ends the goroutine after its present step
	cancel context.CancelFunc // and within it
	done   chan struct{}

	mu      sync.Mutex
	core    *task.Standby // nil: it is taken, or the strategy has no use for one
	status  status.Standby
	current time.Time // when the log had no more than the standby has
}

// How often a standby looks at the log: with state to keep warm, without, and at least after errors.
const (
	followWarm   = 25 * time.Millisecond
	followCold   = 500 * time.Millisecond
	followFailed = 10 * time.Second
)

// loadDelay is how long a new standby waits before it reads a state of so many bytes. The takeover
// that it follows may still need the same servers. That adds about a tenth to a long load.
func loadDelay(bytes int64) time.Duration {
	return min(time.Second/2+time.Duration(bytes>>20)*time.Millisecond, 10*time.Second)
}

// StartStandby starts the standby of the task that the options describe. It runs until ctx ends, it
// is closed, or an executor takes it: see Options.Standby. It must be closed or taken.
func StartStandby(ctx context.Context, opt Options) *Standby {
	s := &Standby{done: make(chan struct{}), status: status.Standby{Alias: opt.Config.Task.Alias}, current: time.Now()}
	ctx, s.cancel = context.WithCancel(ctx)
	var going context.Context
	going, s.halt = context.WithCancel(ctx)
	if opt.Log == nil || opt.Base != nil || opt.From != nil {
		s.status.Ready, s.current = true, time.Time{}
		close(s.done)
		return s
	}
	opt.Config.Wake, opt.LogOption.Pause = func() {}, s.pause
	core := task.NewStandby(opt.Config, opt.Log, opt.LogOption)
	yields := !opt.KeepStandby // else the task has caught up already
	s.core, core.OnBehind = core, func(bytes int64, whole bool) {
		s.set(func(st *status.Standby) { st.Behind, st.Ready = bytes, st.Ready && !whole })
		if yields && whole {
			yields = false
			_ = retry.Sleep(going, loadDelay(bytes)) // a promotion ends it
		}
	}
	go profile.Labelled(ctx, "standby of "+opt.Config.Task.Alias.String(), func(ctx context.Context) {
		defer close(s.done)
		for pause := time.Duration(0); retry.Sleep(going, pause) == nil && going.Err() == nil; {
			pause = s.follow(ctx, core, pause)
		}
	})
	return s
}

// follow takes one step, and returns the pause that follows the last one.
func (s *Standby) follow(ctx context.Context, core *task.Standby, last time.Duration) time.Duration {
	began := time.Now()
	err := core.Follow(ctx)
	warm, bytes := core.Warm()
	s.mu.Lock()
	defer s.mu.Unlock()
	st := &s.status
	st.StateBytes, st.Loads = bytes, core.Loads()
	if err != nil {
		st.Ready, st.Error = st.Ready && warm, status.MarkedLine(err)
		if errors.Is(err, checkpoint.ErrDamaged) && last < followCold { // the task may have purged a file, and nothing is damaged
			st.Error = "the log no longer has what it was reading; it tries the newest snapshot"
		}
		return min(max(2*last, followWarm), followFailed)
	}
	if st.Ready, st.Behind, st.Error, s.current = true, 0, "", began; warm {
		return followWarm
	}
	return followCold
}

func (s *Standby) pause(ctx context.Context, attempt int) error {
	if attempt > silentTries {
		s.set(func(st *status.Standby) { st.Error = errSilent.Error() })
	}
	return retry.Sleep(ctx, pauseBefore(attempt))
}

func (s *Standby) set(f func(*status.Standby)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f(&s.status)
}

// Status returns how the standby stands. It does not block.
func (s *Standby) Status() status.Standby {
	st := s.Marked()
	st.Error = withhold.Reveal(st.Error)
	return st
}

// Marked is Status with the marks of package withhold.
func (s *Standby) Marked() status.Standby {
	s.mu.Lock()
	defer s.mu.Unlock()
	st := s.status
	if !s.current.IsZero() {
		st.Lag = time.Since(s.current)
	}
	return st
}

// Close ends the standby and drops its state, unless an executor has taken it. It may be repeated.
func (s *Standby) Close() {
	s.cancel()
	if core := s.take(context.Background()); core != nil {
		core.Close()
	}
}

// take ends the goroutine, and hands the state to the first caller. It lets a step end, for the
// successor would have to read the same.
func (s *Standby) take(ctx context.Context) *task.Standby {
	defer s.cancel()
	defer context.AfterFunc(ctx, s.cancel)()
	s.halt()
	<-s.done
	s.mu.Lock()
	defer s.mu.Unlock()
	core := s.core
	s.core = nil
	return core
}

// takeStandby returns the standby for the next incarnation, or nil. The caller closes it.
func (e *Executor) takeStandby(ctx context.Context) *task.Standby {
	if s := e.standby.Swap(nil); s != nil {
		return s.take(ctx)
	}
	return nil
}

// keepStandby starts the next standby in this process when the task has caught up: earlier it would
// delay that. The caller holds mu.
func (e *Executor) keepStandby(in *incarnation) {
	if e.opt.KeepStandby && !e.info.Recovering && in.core.HasKeyedState() && !in.core.Done() && e.standby.Load() == nil {
		opt := e.opt
		opt.Config.Rules = e.rules
		e.standby.Store(StartStandby(context.Background(), opt))
	}
}

func (e *Executor) closeStandby() {
	if s := e.standby.Swap(nil); s != nil {
		s.Close()
	}
}
