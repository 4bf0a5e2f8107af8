package askback

import (
	"log/slog"
	"time"

	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/local"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/task"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/topology"
)

// An Option sets something of a run. Run rejects a value that makes no sense with an error that names the option.
type Option func(*config)

// A Durability is what a run's log survives.
type Durability string

// The durabilities.
const (
	Process Durability = "process" // any crash of processes, the NATS server included
	Power   Durability = "power"   // a power cut as well
)

// A Transport is the way that tuples take from task to task.
type Transport string

// The transports.
const (
	Memory Transport = "memory" // within this process
	NATS   Transport = "nats"   // over the NATS server, where others can watch them
)

// config is what options set.
type config struct{ run local.Config }

// Local and Faults let packages of this module read and make options; see local.Configured and
// inject.Option. They return any, since the public API names no internal type.
func (c *config) Local() any  { return &c.run }
func (c *config) Faults() any { return &c.run.Faults }

// WithServer runs on the NATS server at a URL, which needs JetStream, instead of an embedded one. See also
// WithCredentials, WithCA and WithDomain.
func WithServer(url string) Option { return func(c *config) { c.run.Server = url } }

// WithCredentials logs in at the server of WithServer with a .creds file, which has a user's JWT and the seed of its key.
// The file is read for each connection, so it may be renewed while the topology runs. Default: none.
func WithCredentials(file string) Option { return func(c *config) { c.run.Creds = file } }

// WithCA requires TLS of the server of WithServer, and checks its certificate against the authorities in a PEM file.
// Default: TLS if the URL or the server asks for it, checked against the system's authorities.
func WithCA(file string) Option { return func(c *config) { c.run.CA = file } }

// WithDomain keeps the log in a JetStream domain that the server of WithServer reaches, such as that of the hub when the
// server is a leaf node. Default: that server's own JetStream.
func WithDomain(name string) Option { return func(c *config) { c.run.Domain = name } }

// WithDir keeps the embedded server's store in a directory, which is made if need be: the same topology run there again
// resumes where the last run ended, however it ended. Default: a temporary directory, removed at the end.
// An empty path, as from a variable that is not set, is an error.
func WithDir(dir string) Option { return func(c *config) { c.run.Dir, c.run.DirGiven = dir, true } }

// WithKeep leaves the topology's log on the server given by WithServer when the run ends, and resumes from one that is
// there. Default: the run begins empty and deletes its log at the end. It refuses to start beside a kept log.
func WithKeep() Option { return func(c *config) { c.run.Keep = true } }

// WithStateDir sets the directory for the local files of state on disk; see package state/disk. They
// are a copy of what the log has, so their loss only makes the next start slower. Default: "state" in
// the directory of the embedded server, and with WithServer a temporary one.
func WithStateDir(dir string) Option { return func(c *config) { c.run.StateDir = dir } }

// WithTaskLog is for Replay: it names a file that "askback replay" has written, with the log of a topology of a cluster.
func WithTaskLog(file string) Option { return func(c *config) { c.run.TaskLog = file } }

// WithPrefix sets the prefix of all NATS subjects and streams: names separated by dots. Default "askback".
func WithPrefix(prefix string) Option { return func(c *config) { c.run.Prefix = prefix } }

// WithStrategy sets the recovery strategy. Default strategy.Backtrack.
func WithStrategy(s strategy.Strategy) Option { return func(c *config) { c.run.Strategy = s } }

// WithDurability sets what the log survives. By default a run with WithDir has Power: it syncs its store before it
// writes, releases, answers or shows anything outside. Process leaves these syncs out. The log keeps its last ten
// seconds for Replay, and sources their input; with Power given by name both are deleted without that delay.
//
// With WithServer the log survives a power cut if that server has "sync_interval: always" in its jetstream block,
// which a client cannot find out. Power states that it has, so that the run purges its log and releases its input
// without delay. Process lets a run resume from a log that has lost its newest entries.
func WithDurability(d Durability) Option { return func(c *config) { c.run.Durability = string(d) } }

// WithTransport sets the way that tuples take from task to task. Default Memory, which is faster. Over NATS, the tuples of a
// channel travel on the subject "<prefix>.<topology>.data.<source task>.<target task>", as they do between the workers of a cluster.
func WithTransport(t Transport) Option { return func(c *config) { c.run.Transport = string(t) } }

// WithSnapshotEvery sets the interval at which sinks start a wave of snapshots, or at which strategy.Barrier takes
// checkpoints. A longer one costs less, and makes a restored task repeat more. Default 1 s.
func WithSnapshotEvery(d time.Duration) Option { return func(c *config) { c.run.SnapshotEvery = d } }

// WithWindow sets how many bytes a source may be ahead of what its target has consumed, for each channel. Default 1 MiB.
// Under the default strategy a slow target lowers that by itself, to about 0.4 s of its work.
func WithWindow(bytes int) Option { return func(c *config) { c.run.Window = bytes } }

// WithRetention bounds what each task keeps in memory to send again. Above soft bytes it urges its targets to take
// snapshots, after which it may forget; above hard bytes it takes no more input until it has forgotten some. Defaults
// 1 MiB and 64 MiB, and more for a task with more than 16 and 128 targets; 0 keeps a default.
func WithRetention(soft, hard int) Option {
	return func(c *config) { c.run.RetainSoft, c.run.RetainHard = soft, hard }
}

// WithRetryEvery sets how long an ASK may remain without effect before it is repeated: first at the beginning, doubling up
// to longest. Both belong well above the time that the network and a busy machine take to answer. Defaults 1 s and 4 s;
// 0 keeps a default.
func WithRetryEvery(first, longest time.Duration) Option {
	return func(c *config) { c.run.RetryEvery, c.run.RetryMax = first, longest }
}

// WithAckWindow sets how many tuples of a channel may be on their way unacknowledged under strategy.Ack. Default 1.
func WithAckWindow(tuples int) Option { return func(c *config) { c.run.AckWindow = tuples } }

// WithMaxPending sets how many tuples of each spout task may be on their way under strategy.Acker before the spout is not
// polled any more. Default 100,000.
func WithMaxPending(tuples int) Option { return func(c *config) { c.run.MaxPending = tuples } }

// WithMessageTimeout sets how long all that comes of a spout's tuple may take to be processed under strategy.Acker before
// the spout emits the tuple again. Default 30 s.
func WithMessageTimeout(d time.Duration) Option { return func(c *config) { c.run.MessageTimeout = d } }

// WithFrameSize sets how many bytes make a full frame, which is what travels in one message. A larger one costs less for
// each tuple. Default 16 KiB.
func WithFrameSize(bytes int) Option { return func(c *config) { c.run.FrameSize = bytes } }

// WithMaxPayload sets the longest message of the embedded server in bytes. Default 1 MiB. A longer tuple
// travels in pieces; see WithMaxRecord.
func WithMaxPayload(bytes int) Option { return func(c *config) { c.run.MaxPayload = bytes } }

// WithMaxRecord sets the longest record that a source accepts, in bytes: 32 MiB by default, and 64 MiB at most. A longer
// one counts as one that cannot be decoded, so Drop and DeadLetters apply; a webhook refuses it. A limit that is given
// to one source, such as MaxRecord of files, holds in its place. It also counts in a cluster. Without it, only their
// formats limit the records of Kafka and JetStream.
//
// A task holds several copies of a value, and a snapshot may hold one for each channel. A record that hides where the
// next one begins fails the job in spite of a policy: one above 64 MiB in a binary file, an oversized JSON value that
// lacks a quote or a bracket, or a Kafka batch above 100 MiB.
func WithMaxRecord(bytes int) Option { return func(c *config) { c.run.MaxRecord = bytes } }

// WithLogger sets where the run logs, with its connectors and formats. Without it the runtime logs nowhere, but
// some warnings about data, such as a loss that AcceptLoss allows, go to the default logger of log/slog.
func WithLogger(l *slog.Logger) Option {
	return func(c *config) {
		if l != nil {
			c.run.Log, c.run.GivenLog = failure.Redacting(l), l
		}
	}
}

// OnProgress calls f with how far the run is, ten times a second, and once at its end. F must not block.
func OnProgress(f func(Progress)) Option {
	return func(c *config) { c.run.OnProgress = converting(f, progressOf) }
}

// OnRecovery calls f for each recovery, when the task has caught up. F must not block.
func OnRecovery(f func(Recovery)) Option {
	return func(c *config) { c.run.OnRecovery = converting(f, recoveryOf) }
}

// OnEvent calls f for what happens to the connections to the server, and to the store of the server in this process, and for
// what is noticed about operators; see EventKind. F must not block.
func OnEvent(f func(Event)) Option {
	return func(c *config) { c.run.OnEvent = converting(f, eventOf) }
}

// OnLost calls f for each tuple that an operator could not process and whose loss its policy declares (DeadLetter or
// Drop), also when a restored task repeats that. F must not block.
func OnLost(f func(GivenUp)) Option {
	return func(c *config) {
		if c.run.OnLost = nil; f != nil {
			c.run.OnLost = func(p *topology.Plan, t *topology.Task, g task.GivenUp) { f(givenUp(p, t, g)) }
		}
	}
}

// WithVersion spares a restart the recomputation of derived tables (package table). It declares that the functions
// of the tables give the same results while the version, the executable and its arguments stay the same. So the
// version must cover all else that they depend on, such as a file or the environment; if there is nothing, take "1".
//
// A job with table.Enrich recomputes at each start all the same. A cluster does so only at an upgrade or a rescale.
func WithVersion(version string) Option { return func(c *config) { c.run.Version = version } }

// WithStopTimeout sets how long Run waits, after the run was stopped, for operators to return from their calls. Operators
// that have not returned by then are named by a *StuckError. Default 10 s.
func WithStopTimeout(d time.Duration) Option { return func(c *config) { c.run.StopTimeout = d } }

// WithStuckAfter sets how long a task may be in one call of its operator, or wait without having consumed or emitted anything,
// before that is a Problem. Default 10 s. A longer time also raises the limits of a Next that blocks; see spout.Spout.
func WithStuckAfter(d time.Duration) Option { return func(c *config) { c.run.StuckAfter = d } }

// OnLatency calls f, from the goroutines of sinks, with the age of the oldest root of each frame that they consumed. F
// must not block.
func OnLatency(f func(time.Duration)) Option { return func(c *config) { c.run.OnLatency = f } }

// WithDrain drains the run when start is closed, and then ends it: sources stop, the tuples on their
// way are processed, every task takes a snapshot, and sinks commit. Windows stay open. The log then
// holds nothing to replay, so the next run may have other functions. A run that keeps its log also
// leaves a savepoint beside it, so the next one may have another plan too. Run returns nil, and
// Report.Drained tells this end from that of the input.
//
// Give it the channel of the very context that Run gets. The end of that context then drains the run:
//
//	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
//	defer stop()
//	report, err := askback.Run(ctx, t, askback.WithDir(dir), askback.WithDrain(ctx.Done(), 20*time.Second))
//
// If the drain takes longer than limit (0: no limit), the run stops at once with ErrNotDrained. With any
// other channel, so it does when Run's context ends during the drain. Nothing is lost: the same program
// goes on from the log. With a start that is closed already it does so only to drain it, and reads
// little more than it must repeat.
//
// The strategies none and acker take no snapshots of bolts and cannot drain: their runs stop at once
// with ErrNotDrained. They repeat nothing from a log, so their functions may change at any stop.
func WithDrain(start <-chan struct{}, limit time.Duration) Option {
	return func(c *config) { c.run.Drain, c.run.DrainLimit = start, limit }
}

// WithPark ends the run at once, as WithDrain does with a start that is closed. But it does not
// process the tuples in flight: it saves them with the state, and another program can go on from that.
// Some changes of plan, such as other numbers of tasks, may have to wait for the next start (docs/lifecycle.md).
// It is for a log whose program crashes or hangs at a tuple. A run that fails does the same by itself.
// With another strategy than backtrack, or the log of an earlier release, it drains.
func WithPark() Option {
	now := make(chan struct{})
	close(now)
	return func(c *config) { c.run.Park, c.run.Drain = true, now }
}

// WithSavepoint begins with the state and the positions of a savepoint file, whichever program, machine or cluster has
// written it. If the log of WithDir or WithKeep has begun from this savepoint, the run resumes from the log. Any other log
// is refused.
//
// Wherever a savepoint or a directory of them is named, s3://bucket/key is valid in a program that imports connect/s3.
func WithSavepoint(file string) Option { return func(c *config) { c.run.From = savepoint.File(file) } }

// WithoutOutput is for debugging: no sink is run, and sources release no input. Since its state
// would tell of output that was never written, such a run keeps no log and takes no savepoint.
func WithoutOutput() Option { return func(c *config) { c.run.NoOutput = true } }

// WithSavepointEvery writes a savepoint into a directory at each interval, and keeps the newest files (0: all). The first
// one is due an interval after the newest that is there, so restarts do not push older ones out. The events Saved and NotSaved
// tell of each; one that fails is tried again within a minute. Files from before a start that was empty,
// or from a savepoint, are never removed. WithIfLost decides about a start without a log beside them.
func WithSavepointEvery(dir string, interval time.Duration, keep int) Option {
	return func(c *config) { c.run.Schedule = &savepoint.Schedule{Dir: dir, Every: interval, Keep: keep} }
}

// An IfLost is what a run does that has no log, though its job has backups; see WithIfLost.
type IfLost string

// The values of IfLost.
const (
	LostRefuse IfLost = local.LostRefuse // Run returns an error that names the newest backup
	LostResume IfLost = local.LostResume // the run begins from the newest backup
	LostEmpty  IfLost = local.LostEmpty  // the run starts empty
)

// WithIfLost decides what a run does that finds no log, but backups where WithSavepointEvery writes them. With a log it has
// no effect, so it may be given at every start. LostRefuse and LostResume also fail if the backups cannot be listed.
//
// LostResume fails if the newest backup is damaged, or if two jobs of one name write backups there. It acts as
// WithRestore does: sinks repeat their output since the backup, and sources pass over input that is gone. If writeAgain
// names sinks, it only lets those repeat their output; each start refuses a name that is no sink.
// Choices such as WithDropState and WithWriteAgain count only if the job had not applied them before that backup.
//
// The default is LostRefuse. Only LostEmpty lets WithSavepoint name a file that is older than the newest backup.
// A job that has begun anew or moved its state takes a backup at once.
func WithIfLost(what IfLost, writeAgain ...string) Option {
	return func(c *config) { c.run.IfLost, c.run.LostAgain = string(what), writeAgain }
}

// WithDropState gives up the state of a step, or one field of it, "step.Field", at a start from a savepoint or after a
// drain. Without it, the state of a removed step stays dormant, and other state that the program cannot take stops
// the start. For a step of stream.AssignTime it resets event time, also in the steps that go by it.
//
// Like WithRenameState and WithWriteAgain it has its effect once: the log notes it, and later starts pass over it.
// After a start without it, it counts again at a start that needs it. To force the effect, add a colon and a
// number that is new, as in "step:2". Giving the option twice does the same.
func WithDropState(name string) Option { return choice(local.DropState, name) }

// WithKeepState keeps the state of a step although the program gives it another meaning: the step has
// another key function, grouping or aggregation. The entries stay as they are. For a removed step it
// confirms that no new step is to take the state, which stays dormant. See WithDropState.
func WithKeepState(step string) Option { return choice(local.KeepState, step) }

// WithRenameState gives the state of the step that was called was to the one that is called is. See WithDropState.
func WithRenameState(was, is string) Option { return choice(local.RenameState, was+"="+is) }

// WithWriteAgain lets a sink go on although its output is not as the savepoint has left it, so it may write some of it
// again. See WithDropState.
func WithWriteAgain(sink string) Option { return choice(local.WriteAgain, sink) }

// WithRestore goes on from the job's restore point instead of its log, with any plan. It is the way
// out when the input or the program that a replay needs is gone. Sinks write again what they have
// written since, and sources pass over the input that is gone; events of kind Notice tell of both
// before any output is written. It has its effect once: see WithDropState.
func WithRestore() Option {
	return func(c *config) { c.run.Choices = append(c.run.Choices, local.Restore) }
}

// WithRestoreDryRun reports the events of WithRestore, and has Run return without a change to the job.
func WithRestoreDryRun() Option { return func(c *config) { c.run.DryRun = true } }

// WithRestorePointEvery sets how often a job that keeps its log takes a restore point; 0: it keeps
// none. The default is a minute, or longer so that they take half a percent of a busy job's time.
func WithRestorePointEvery(interval time.Duration) Option {
	if interval == 0 {
		interval = -1
	}
	return func(c *config) { c.run.PointEvery = interval }
}

// WithSkip gives up the one tuple at which an earlier run has failed. Its name is the Skip of that
// run's bolt.TupleError. The tuple is logged, and counts as dropped. The name fits no other tuple, so
// the option may stay. Keep it at least until a run has been drained.
func WithSkip(name string) Option {
	return func(c *config) { c.run.Skips = append(c.run.Skips, name) }
}

func choice(flag, value string) Option {
	return func(c *config) { c.run.Choices = append(c.run.Choices, flag+" "+value) }
}
