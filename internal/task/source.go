package task

import (
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/topology"
	"github.com/askback/askback/tuple"
)

// A source is what a spout has asked of its task through reading.Task.
type source struct {
	woken  atomic.Bool
	pace   atomic.Int64  // see reading.Task
	rest   recovery.Tick // that the running call has asked for; 0: none
	idle   bool          // it rests, and has read all that there is
	vacant bool          // see reading.Task

	// Of a spout that is polled:
	emitted    uint64        // items, when it last had nothing
	quiet      recovery.Tick // it has had nothing since
	briskUntil recovery.Tick

	away      error
	awaySince time.Time
	awayUntil recovery.Tick // when it counts no more, unless the spout repeats it
}

// awayFor is how long a reported outage counts, in milliseconds. A spout that is held back or
// deactivated is not called, so it could not report the end.
const awayFor = 3000

// rest follows a call of the spout that had nothing to emit. Earlier calls of the poll may have had.
func (c *Core) rest(emitted bool) {
	s := &c.source
	if s.rest == 0 {
		c.pollAt = c.now + c.pollPause()
		c.polled(!emitted && c.away == nil)
		return
	}
	if c.pollAt = c.now + s.rest; len(c.cfg.Task.In) > 0 {
		c.pollAt = c.now + 1 // the strategy's frames and timeouts have their turn only with a poll
	}
	if s.idle = s.idle && c.away == nil; emitted {
		c.polled(false)
	}
	c.polled(s.idle)
}

// The pause of a spout that cannot wake its task follows its tuples. It is brisk after so many, and a
// share of the time for which there were none, up to a longest one in milliseconds.
const (
	briskItems  = 32
	quietShare  = 32
	longestPoll = 50
)

// pollPause returns the pause after a call that had nothing to emit.
func (c *Core) pollPause() recovery.Tick {
	if c.cfg.Wake == nil || len(c.cfg.Task.In) > 0 {
		return 1
	}
	s, emitted := &c.source, uint64(0)
	for i := range c.outputs.channels {
		emitted += uint64(c.outputs.channels[i].builder.Next())
	}
	if emitted-s.emitted >= briskItems {
		s.briskUntil = c.now + 2
	}
	if emitted != s.emitted { // perhaps by the very call that has returned ErrIdle
		s.emitted, s.quiet = emitted, c.now
	}
	return min(1+(c.now-s.quiet)/quietShare, longestPoll)
}

// Brisk reports whether the tuples of a resting spout come so densely that it is worth a poll within
// the millisecond. Rouse has the next Work make that.
func (c *Core) Brisk() bool {
	return c.pollAt == c.now+1 && c.now < c.source.briskUntil && c.load == Load{}
}

// Rouse ends the rest of a spout.
func (c *Core) Rouse() { c.source.woken.Store(true) }

// tellAt returns when a resting spout's targets are told next that it is idle; 0: never.
func (c *Core) tellAt() recovery.Tick {
	if !c.source.idle || c.idleness.since == 0 || c.pollAt <= c.now || c.quiesce() != 0 {
		return 0
	}
	return c.idleness.tellAt
}

// sourceTask is the reading.Task of a core.
type sourceTask struct{ c *Core }

func (t sourceTask) Waker() func() {
	woken, wake := &t.c.source.woken, t.c.cfg.Wake
	if wake == nil {
		return nil
	}
	return func() {
		woken.Store(true)
		wake()
	}
}

func (t sourceTask) Rest(d time.Duration, idle bool) {
	ms := (d + time.Millisecond - 1) / time.Millisecond
	t.c.source.rest, t.c.source.idle = recovery.Tick(max(1, ms)), idle
}

func (t sourceTask) Pace() time.Duration {
	return time.Duration(t.c.source.pace.Load()) * time.Millisecond
}

func (t sourceTask) Vacant() { t.c.source.vacant = true }

func (t sourceTask) Away(reason error) {
	s := &t.c.source
	if s.away == nil {
		s.awaySince = t.c.cfg.Now()
	}
	s.away, s.awayUntil = reason, t.c.now+awayFor
}

func (t sourceTask) Warn(what string, cause error) { t.c.cfg.Log.Warn(what, zap.Error(cause)) }

func (t sourceTask) Now() time.Duration { return time.Duration(t.c.now) * time.Millisecond }

func (t sourceTask) IdleAfter() time.Duration { return t.c.cfg.Task.Operator.IdleAfter }

// Recorded asks the machine. One that repeats nothing does not answer.
func (t sourceTask) Recorded() (read string, free bool) {
	c := t.c
	c.machine.Step(recovery.Event{Kind: recovery.ReadAsked}, &c.answers)
	defer c.answers.Reset()
	if len(c.answers.List) == 0 {
		return "", true
	}
	return c.answers.List[0].Read, false
}

func (t sourceTask) Repeated() {
	t.c.machine.Step(recovery.Event{Kind: recovery.ReadRepeated}, &t.c.answers)
}

func (t sourceTask) Record(read string) {
	t.c.machine.Step(recovery.Event{Kind: recovery.ReadMade, Reason: read}, &t.c.answers)
}

func (t sourceTask) GiveUp(raw []byte, cause error, dead bool) {
	c, g := t.c, GivenUp{Err: cause, Policy: topology.Drop}
	if dead {
		g.Policy = topology.DeadLetter
		c.lost.Dead++
	} else {
		c.lost.Dropped++
	}
	c.logGivenUp(zap.Skip(), cause)
	if c.cfg.OnLost != nil {
		_ = tuple.NewRow(RecordFields, (*operator.LastRow)(&g.Tuple)).Begin().Bytes(raw).Emit() // it has its one field
		c.cfg.OnLost(g)
	}
}

// RecordFields are those of a record that a source has given up.
var RecordFields, _ = tuple.NewFields("record")
