package local

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/askback/askback/internal/base/sizes"
	"github.com/askback/askback/internal/executor"
	"github.com/askback/askback/internal/executor/inject"
	"github.com/askback/askback/internal/recovery"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/task"
	"github.com/askback/askback/internal/transport/natschan"
	"github.com/askback/askback/internal/transport/natscheck"
	"github.com/askback/askback/strategy"
	"github.com/askback/askback/topology"
)

// A Config is what the options of package askback set, which document it.
// Sizes and times are as given; 0 stands for the default.
type Config struct {
	StateDir   string
	Server     string
	Creds, CA  string // files
	Domain     string
	Dir        string
	DirGiven   bool
	Keep       bool
	TaskLog    string // file
	Prefix     string
	Version    string
	Strategy   strategy.Strategy
	Durability string // "": the default; see durability.go
	Transport  string
	Log        *slog.Logger // of the runtime; never nil
	GivenLog   *slog.Logger // by the program; nil: connectors warn through the default logger
	Health     *Handle
	Probed     *Handle     // of cli's --probes; Health may be the program's own
	Postmortem *Postmortem // filled if the tasks end with an error; may be nil
	Faults     inject.Faults
	Drain      <-chan struct{}
	DrainLimit time.Duration
	Park       bool
	Job        *Handle
	From       savepoint.File
	Choices    []string // see DropState
	Skips      []string
	NoOutput   bool
	Schedule   *savepoint.Schedule
	IfLost     string        // see LostRefuse; "": the default
	LostAgain  []string      // the sinks that may write again after LostResume; none: all
	PointEvery time.Duration // below 0: no restore points
	Flags      bool          // the user has the flags of package cli; see InGo
	DryRun     bool          // of a restore

	Window, RetainSoft, RetainHard int
	FrameSize, MaxPayload          int
	MaxRecord                      int
	AckWindow, MaxPending          int

	SnapshotEvery        time.Duration
	RetryEvery, RetryMax time.Duration
	MessageTimeout       time.Duration
	StopTimeout          time.Duration
	StuckAfter           time.Duration

	OnProgress func(Progress)
	OnRecovery func(executor.Recovery)
	OnEvent    func(Event)
	OnLost     func(*topology.Plan, *topology.Task, task.GivenUp)
	OnLatency  func(time.Duration)
	OnWriters  func(Writers) error // an error ends the run before it has changed the log
}

// The values of Config.Durability and Config.Transport.
const (
	process, power     = "process", "power"
	inMemory, overNATS = "memory", "nats"
)

// Configured returns the defaults, changed by a list of askback.Option. That package imports this
// one, so its type is a parameter.
func Configured[O ~func(P), C any, P interface {
	*C
	Local() any
}](options []O) *Config {
	p := P(new(C))
	c := p.Local().(*Config)
	*c = Config{
		Prefix: "askback", Transport: inMemory, StopTimeout: 10 * time.Second, Log: slog.New(slog.DiscardHandler),
	}
	for _, o := range options {
		if o != nil {
			o(p)
		}
	}
	return c
}

// Option makes an askback.Option of a change to the Config, for what has no public option.
func Option[O ~func(P), P interface{ Local() any }](set func(*Config)) O {
	return func(p P) { set(p.Local().(*Config)) }
}

// Keeps reports whether a log outlives the run.
func (c *Config) Keeps() bool { return c.Dir != "" || c.Keep }

// Check finds values that make no sense, and options that contradict each other. It returns all of them, joined.
func (c *Config) Check() error {
	var errs []error
	wrong := func(format string, args ...any) { errs = append(errs, fmt.Errorf("askback: "+format, args...)) }
	if !c.Strategy.Valid() {
		wrong("WithStrategy(%v): unknown strategy; take one of package strategy", c.Strategy)
	}
	if c.Durability != "" && c.Durability != process && c.Durability != power {
		wrong("WithDurability(%.80q): there are %q and %q", c.Durability, process, power)
	}
	if c.Transport != inMemory && c.Transport != overNATS {
		wrong("WithTransport(%.80q): there are %q and %q", c.Transport, inMemory, overNATS)
	}
	if c.Server != "" && c.Dir != "" {
		wrong("a server (%s) keeps its own store, so a directory (%s) cannot be given with it", natscheck.Redact(c.Server), c.Dir)
	}
	if c.DirGiven && c.Dir == "" {
		wrong(`WithDir(""): name a directory, or leave the option out for a run that keeps no state`)
	}
	c.checkServer(wrong)
	if c.Keep && c.Server == "" {
		wrong("WithKeep is for WithServer; the server in this process keeps its log with WithDir")
	}
	if c.NoOutput && (c.Dir != "" || c.Keep) {
		wrong("a run without output (--no-output, WithoutOutput) keeps no log, since the next run would take its output for written: leave out --dir and --keep, " +
			`and begin --from a savepoint, which "askback savepoint --dir" writes`)
	}
	if c.DryRun && (!c.Keeps() || c.Strategy == strategy.None) {
		wrong("--restore-dry-run (WithRestoreDryRun) needs the log of a run: give it the strategy and the --dir, or the --server and --keep, that the run had")
	}
	c.checkIfLost(wrong)
	for i := range c.Choices { // together they may be of several starts
		if _, err := parseChoices(c.Choices[i : i+1]); err != nil {
			wrong("%w", err)
		}
	}
	for _, name := range c.Skips {
		if err := task.CheckSkip(name); err != nil {
			wrong("WithSkip: %w", err)
		}
	}
	if c.TaskLog != "" && (c.Server != "" || c.Dir != "") {
		wrong("WithTaskLog(%q) has the whole log: leave out WithServer and WithDir", c.TaskLog)
	}
	for _, o := range []struct {
		option string
		value  int
		least  int
	}{
		{"WithWindow", c.Window, 1}, {"WithRetention: soft", c.RetainSoft, 1}, {"WithRetention: hard", c.RetainHard, 1},
		{"WithFrameSize", c.FrameSize, 1}, {"WithMaxPayload", c.MaxPayload, 1},
		{"WithAckWindow", c.AckWindow, 1}, {"WithMaxPending", c.MaxPending, 1}, {"faults.Kill", c.Faults.Kills, 0},
	} {
		if o.value != 0 && o.value < o.least {
			wrong("%s: %d: want %d or more", o.option, o.value, o.least)
		}
	}
	if c.MaxRecord < 0 || c.MaxRecord > sizes.MaxRecord {
		wrong("WithMaxRecord: %d: want 1 to %d bytes", c.MaxRecord, sizes.MaxRecord)
	}
	if c.RetainSoft > 0 && c.RetainHard > 0 && c.RetainSoft > c.RetainHard {
		wrong("WithRetention: the soft bound of %d bytes is above the hard one of %d", c.RetainSoft, c.RetainHard)
	}
	for _, o := range []struct {
		option string
		value  time.Duration
	}{
		{"WithSnapshotEvery", c.SnapshotEvery}, {"WithRetryEvery: first", c.RetryEvery}, {"WithRetryEvery: longest", c.RetryMax},
		{"WithMessageTimeout", c.MessageTimeout}, {"WithStopTimeout", c.StopTimeout}, {"WithStuckAfter", c.StuckAfter}, {"WithDrain", c.DrainLimit},
		{"WithRestorePointEvery", max(0, c.PointEvery)},
	} {
		if o.value != 0 && o.value < time.Millisecond {
			wrong("%s: %v: want 1ms or more", o.option, o.value)
		}
	}
	if c.StopTimeout == 0 {
		wrong("WithStopTimeout: 0: want 1ms or more")
	}
	return errors.Join(errs...)
}

// Settings returns what the machines of the strategy are set to.
func (c *Config) Settings() recovery.Config {
	tick := func(d time.Duration) recovery.Tick { return recovery.Tick(d.Milliseconds()) }
	s := recovery.Config{
		Window: c.Window, SoftBound: c.RetainSoft, HardBound: c.RetainHard, AckWindow: c.AckWindow, MaxPending: c.MaxPending,
		SnapshotEvery: tick(c.SnapshotEvery), RetryEvery: tick(c.RetryEvery), RetryMax: tick(c.RetryMax),
		MessageTimeout: tick(c.MessageTimeout),
	}
	// On a busy machine an answer may take some hundred milliseconds. Asking again sooner would only have the same
	// frames sent twice.
	s.RetryEvery = cmp.Or(s.RetryEvery, 1000)
	s.RetryMax = cmp.Or(s.RetryMax, max(4000, s.RetryEvery))
	return s
}

// checkServer finds what is wrong with the options about a server.
func (c *Config) checkServer(wrong func(format string, args ...any)) {
	for _, o := range [][2]string{{"WithCredentials", c.Creds}, {"WithCA", c.CA}, {"WithDomain", c.Domain}} {
		if o[1] != "" && c.Server == "" {
			wrong("%s is for WithServer; the server in this process needs none", o[0])
		}
	}
	if c.Domain != "" && !natscheck.ValidDomain(c.Domain) {
		wrong("WithDomain(%.80q): want a name without spaces, dots, * and >", c.Domain)
	}
}

// dial returns how a topology's connections reach the server of WithServer.
func (c *Config) dial(topology string) natschan.Config {
	return natschan.Config{URL: c.Server, Creds: c.Creds, CA: c.CA, Prefix: c.Prefix, Topology: topology}
}
