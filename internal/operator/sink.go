package operator

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/bridge"
	"github.com/askback/askback/internal/connector/gather"
	"github.com/askback/askback/internal/operator/contract"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/tuple"
)

// stuck returns why the state of a writer or a bolt cannot go to another plan; "" if it can.
func (s *step) stuck() string {
	_, carries := s.User.(savepoint.Carrier)
	_, commits := s.User.(bolt.Committer)
	_, safe := s.User.(bolt.RenameSafe)
	_, typed := s.User.(Identifier)
	_, rows := s.User.(bolt.Identifier)
	_, saves := s.User.(bolt.Snapshotter)
	switch {
	case s.muted != nil && s.muted.saves:
		return "it has run with --no-output"
	case carries:
		return ""
	case s.heir && (saves || typed || rows):
		return "it wraps a sink that keeps a position outside"
	case typed || rows:
		return "it recognizes values by their message ids, which begin again in another plan"
	case commits && !safe:
		return "it is a bolt.Committer and not bolt.RenameSafe, and the topology gets another name"
	}
	return ""
}

// describeSink adds what only a sink has.
func (s *step) describeSink(d *savepoint.Step) {
	d.Stuck = s.stuck()
	if w, ok := s.User.(savepoint.Stager); ok {
		d.Leaves, d.Staged = w.Leaves()
	}
	if w, ok := s.User.(savepoint.Named); ok {
		d.Lasting, d.Connector = w.LastingName(), connectorOf(w)
	}
}

// connectorOf returns the name by which savepoints know a sink's connector: that of the package of its writer.
func connectorOf(writer any) string {
	if a, ok := writer.(bridge.Adapter); ok {
		writer = a.Writer()
	}
	name, _, _ := strings.Cut(strings.TrimPrefix(fmt.Sprintf("%T", writer), "*"), ".")
	return name
}

// stuckTable stands for the state of such a sink. So its job has savepoints, and only the user can leave it behind.
func (x *Instance) stuckTable(s *step, why string) Table {
	return x.bytesTable("stuck", func() ([]byte, error) { return nil, nil }, func([]byte) error {
		return fmt.Errorf("step %q: %w", s.Name, savepoint.StuckError(s.Name, why))
	})
}

// Adopt implements gather.Adopter.
func (c stepContext) Adopt(step string, h gather.Heir) gather.Move {
	c.step.heir = c.step.heir || c.user
	return gather.Adopt(c.Context, step, h)
}

// A muted sink is not run. Its writer is gone, and its part of a snapshot is Muted.
type muted struct{ saves bool }

// Muted is the snapshot of a sink that was not run.
const Muted = "\x00askback: no output"

// ErrMuted occurs when a sink is to go on from that.
var ErrMuted = bolt.Permanent(errors.New("the log is of a run with --no-output, whose values the sink has not written: go on with --no-output, or begin with another log"))

// mute takes the writers away, if the task asks for that.
func (x *Instance) mute() {
	if !contract.TaskOf(x.task).Muted() {
		return
	}
	for _, s := range x.steps {
		if s.Sink {
			_, saves := s.Writer.(bolt.Snapshotter)
			s.Writer, s.User, s.muted, x.ids = nil, nil, &muted{saves}, nil
		}
	}
}

// Written returns how many values have come to the sinks.
func (x *Instance) Written() uint64 { return x.written }

// Muted is called for each value of a sink, and reports whether that must not be run.
func (h Host) Muted() bool {
	if h.step.Plain && h.x.omitted() || h.x.gate != nil && !h.x.gate() {
		return true
	}
	if h.x.written++; h.x.withheld != nil {
		*h.x.withheld = true
		return true
	}
	return h.step.muted != nil
}

// Withhold has the sinks drop their values until release, which reports whether there were any.
func (x *Instance) Withhold() (release func() bool) {
	some := false
	x.withheld = &some
	return func() bool { x.withheld = nil; return some }
}

// A MutedBolt stands for a sink of package topology. It takes any tuple and any snapshot, and does nothing.
type MutedBolt struct{}

// Execute implements bolt.Bolt.
func (MutedBolt) Execute(context.Context, tuple.Tuple, bolt.Emitter) error { return nil }

// Tick implements bolt.Ticker.
func (MutedBolt) Tick(context.Context, time.Time, bolt.Emitter) error { return nil }

// HandleIdle implements bolt.IdleHandler.
func (MutedBolt) HandleIdle(context.Context, bolt.Emitter) error { return nil }

// Snapshot implements bolt.Snapshotter.
func (MutedBolt) Snapshot() ([]byte, error) { return []byte(Muted), nil }

// Restore implements bolt.Snapshotter.
func (MutedBolt) Restore([]byte) error { return nil }

// Warn implements gather.Warner.
func (c stepContext) Warn(step, text string) { gather.Warn(c.Context, step, text) }

// WriterCapabilities implements gather.Capable, for an operator that is one sink. A sink that needs message ids is
// always an operator of its own, and so is one with retries or a policy.
func (x *Instance) WriterCapabilities() gather.Capabilities {
	can := gather.CapabilitiesOf(x.steps[0].Writer)
	if x.ids != nil && can.WrittenIDs == nil { // it goes by message ids, and does not tell which it has written
		can.Unsure = func() bool { return true }
	}
	return can
}
