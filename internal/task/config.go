package task

import (
	"cmp"
	"sync"
	"time"

	"go.uber.org/zap"

	"github.com/askback/askback/internal/base/sizes"
	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/status/hotkeys"
	"github.com/askback/askback/internal/stored/rules"
	"github.com/askback/askback/internal/task/demand"
	"github.com/askback/askback/msgid"
	"github.com/askback/askback/topology"
)

// Config describes a task to its core. NewCore applies the defaults.
type Config struct {
	Plan     *topology.Plan
	Task     *topology.Task
	Strategy recovery.Factory
	Settings recovery.Config // bounds and delays of the strategy; the task's part of the plan is filled in

	// Instance is bolt.Task.Topology; default: the plan's name. Job is bolt.Task.Job; default: Instance.
	Instance, Job string
	History       string   // see savepoint.Manifest
	Spent         []string // likewise
	// Start is what the task begins from, unless its history has a snapshot; nil: nothing. NewCore reads
	// it until it is complete, or its context ends.
	Start *savepoint.Start
	// Keep is savepoint.Choices.Keep for a task that is restored from its log.
	Keep []string
	// OnAgain is told what comes of it when a sink goes on by the user's word. Default: Log has it as a warning.
	OnAgain func(text string)
	// OnGone is told which input a source passes over. A Start with Choices.Restore needs it.
	OnGone func(text string)
	// OnWarning is told what a step runs with, but hardly as its author means it to. Default: Log has it.
	OnWarning func(step, text string)
	// OnInfo is told what a restore makes of a step's state. Default: Log has it.
	OnInfo func(step, text string)

	// Deploy returns a number that is the same for all tasks, and changes when their functions may have. Default: 0.
	Deploy func() uint64

	// Demand lets watermarks of tables rest; nil: none does. It needs all tasks in one process.
	Demand *demand.Demand
	// Shared is that of contract.Task.
	Shared *sync.Map

	// Rules are those of the topology's log. Default: the latest.
	Rules rules.Rules
	// Rested is an incarnation of the task that a drain has ended, and that reported Core.Rests; 0: none is known.
	Rested msgid.Incarnation
	// Failed is the tuple at which the last incarnation has failed; zero: none is known.
	Failed msgid.ID
	// Outage is why the sinks of a parked task begin without their output; nil: they try it.
	Outage error

	// FrameSize is the length, in bytes, at which a frame is full. Default 16 KiB.
	FrameSize int
	// Wide is the number of output channels from which those of a bolt share one open frame; see sheaf.go. Default 32.
	Wide int
	// MaxPayload is the longest message that the transport carries, in bytes. Default sizes.MaxMessage.
	MaxPayload int
	// Load is called at each tick. It is told how many frames the task has sealed before they were full, since
	// the last call. Default: the zero Load.
	Load func(sealed int) Load
	// Stopwatch returns the time since some moment, by which the operator's runs are timed; see
	// recovery.Flow. Default: they are not, and only bytes fill a window.
	Stopwatch func() time.Duration
	// SmallState is the size of a snapshot, in bytes, below which it counts as cheap. Default 64 KiB. With a
	// negative one even tiny keyed state is stored in increments.
	SmallState int
	// LargeState is the size of keyed state in memory, in bytes, from which it is stored in files: see
	// package changelog. Default 16 MiB. FileSize is changelog.Options.FileSize.
	LargeState, FileSize int
	// StateDir is the task's directory for state on disk; see keyed.Place. Default: a temporary one.
	StateDir string
	// Standby has promoted this incarnation; nil: none. NewCore takes its state, and the caller closes it.
	Standby *Standby

	// Local reports whether a task runs in the same worker, for local-or-shuffle grouping. It is called now and then, from
	// all tasks' goroutines. Default: all do.
	Local func(msgid.Alias) bool
	// LocalFor is the number of tuples of an edge for which a result of Local is used. Default 16384.
	LocalFor uint64

	// Orders returns the newest orders of the coordinator, which never change in place. It is called
	// often and from any goroutine, so it is the Load of an atomic pointer. The caller wakes the task
	// for new ones. Default: the task just runs.
	Orders func() *lifecycle.Orders

	Now  func() time.Time // the wall clock; default time.Now
	Rand func() uint64    // source of ctx.Rand's fresh values; default: a generator seeded by the system
	Log  *zap.Logger      // default: none

	// Sync has the caller put all that the log has now on the disk, and then call Core.Synced. There is one call at a
	// time, and it must not block. Default: nothing waits for the disk. See synced.go.
	Sync func()

	// Wake has the caller run Work again: an outside call of the operator is done (package lookup). It is called from any
	// goroutine, and must not block. Default: Work makes such calls itself, one at a time, so that a run is repeatable.
	Wake func()

	// Wait is called within a run that emits much, after each portion, and within one that reaches a sink on probation.
	// It drives the core as ever, but see Core.Suspended, and returns once Core.Held is false after a Work. Its error
	// stops the core. Default: a call keeps all that it emits, and steps that are fused with a sink wait with it.
	Wait func() error
	// Publish is called between two tuples of a frame when Core.ReportProbation has news. It may only read.
	// Default: it does nothing.
	Publish func()
	// Portion is how many bytes a run emits before it first waits. Default 4 MiB.
	Portion int

	// Keys takes a sample of the keys of the tuples that come to the task by key. Default: they are not looked at.
	Keys *hotkeys.Sample

	// LogRoom returns how many bytes the task log may have; 0: unknown. Nil: any number.
	LogRoom func() int64
	// ReadOnly is for debugging: the spout releases no input and reports no progress, and no sink is run.
	ReadOnly bool
	// Replay has a ReadOnly task run its sink, which a debugger may be meant for. One of package connect
	// neither claims nor commits.
	Replay bool

	Hurry  bool    // a spout that paces itself never holds back: it repeats old output
	Panics *Panics // shared by the task's incarnations, on one goroutine. Default: none has panicked

	// Skips returns the names of the tuples that the user gives up; see skip.go. Default: none.
	Skips func() []string
	// Inactive reports whether a gate keeps the calls from the spout at present. Default: never.
	Inactive func() bool

	Lost Lost  // the tuples given up by earlier incarnations of a task that keeps no log
	Seed *Seed // the state that the task begins with, unless its history has a snapshot; nil: none

	// Recycle gets the bytes of each frame that the bolt has consumed. Nothing refers to them any more, so it may overwrite them. Default: it does nothing.
	Recycle func(raw []byte)

	// OnLost is called for each tuple that is dropped or becomes a dead letter, also when a restored task repeats
	// that. It is called on the task's goroutine.
	OnLost func(GivenUp)
	// SaveFields has snapshots hold the plain fields that the operator's code changes; see package fields.
	SaveFields bool
	// OnLatency is called by a task without outputs, with the largest age of the roots of a consumed frame.
	OnLatency func(time.Duration)
}

func (cfg *Config) applyDefaults() {
	cfg.Instance = cmp.Or(cfg.Instance, cfg.Plan.Name)
	cfg.Job = cmp.Or(cfg.Job, cfg.Instance)
	if cfg.Panics == nil {
		cfg.Panics = new(Panics)
	}
	if cfg.FrameSize == 0 {
		cfg.FrameSize = 16 << 10
	}
	if cfg.MaxPayload == 0 {
		cfg.MaxPayload = sizes.MaxMessage
	}
	if cfg.Load == nil {
		cfg.Load = func(int) Load { return Load{} }
	}
	if cfg.Skips == nil {
		cfg.Skips = func() []string { return nil }
	}
	if cfg.Publish == nil {
		cfg.Publish = func() {}
	}
	if cfg.Recycle == nil {
		cfg.Recycle = func([]byte) {}
	}
	if cfg.SmallState == 0 {
		cfg.SmallState = 64 << 10
	}
	cfg.Wide = cmp.Or(cfg.Wide, 32)
	cfg.Portion = cmp.Or(cfg.Portion, 4<<20)
	cfg.LargeState = cmp.Or(cfg.LargeState, 16<<20)
	if cfg.Local == nil {
		cfg.Local = func(msgid.Alias) bool { return true }
	}
	if cfg.LocalFor == 0 {
		cfg.LocalFor = 16 << 10
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Rand == nil {
		cfg.Rand = systemRand
	}
	if cfg.Log == nil {
		cfg.Log = zap.NewNop()
	}
	settings := cfg.Settings.Defaulted()
	cfg.FrameSize = min(cfg.FrameSize, cfg.MaxPayload, settings.MostQueued())
}
