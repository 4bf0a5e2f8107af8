package cli

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/faults"
	"github.com/askback/askback/internal/base/sizes"
	"github.com/askback/askback/internal/web"
	"github.com/askback/askback/strategy"
)

// A usageError is a command line that is wrong.
type usageError struct{ error }

func (e *usageError) Unwrap() error { return e.error }

var errUnknownFlag = errors.New("unknown flag")

func wrong(format string, args ...any) error { return &usageError{fmt.Errorf(format, args...)} }

// A line is a command line that was read.
type line struct {
	args  []string // arguments of the program
	whole []string // as it was given

	server, dir, strategy, durability, transport, http, replay, taskLog string
	creds, ca, domain                                                   string
	keep, json, plan, dot, version, helpAll, drain, park                bool
	kills                                                               int
	seed                                                                uint64
	env                                                                 environment
	secrets                                                             secretFiles
	secretEnv                                                           secretVariables
	state                                                               stateFlags
	service                                                             serviceFlags

	given      map[string]bool // flags of every program that were given
	chosen     strategy.Strategy
	drainLimit time.Duration
	stateDir   string
	maxRecord  sizes.Bytes
	built      string // see digest
	impatient  bool   // see attempt

	ourFlags, ownFlags *flag.FlagSet // that have read it
}

// ours declares the flags that every program has. A program may not use their names for its own flags, except
// for --parallel, which it may define in its own way.
func (l *line) ours(own *flag.FlagSet) *flag.FlagSet {
	f := newFlagSet()
	f.StringVar(&l.server, "server", "", "`URL` of a NATS server with JetStream (default: one in this process)")
	f.BoolVar(&l.keep, "keep", false, "leave the log on the server, and resume from the one that is there")
	f.StringVar(&l.dir, "dir", "", "`directory` that keeps the log of the server in this process (default: a temporary one)")
	f.StringVar(&l.strategy, "strategy", "", "recovery strategy by `name`: "+strategies()+" (default backtrack, unless the program chooses another)")
	f.StringVar(&l.durability, "durability", "", "what the log survives, `power` (a power cut) or "+
		"process (only crashes of processes) (default power; with --server, as that server is set up)")
	f.StringVar(&l.transport, "transport", "", "how tuples travel from task to task: `memory` (within this process) or nats (over the server, where others can watch them) (default memory)")
	f.IntVar(&l.kills, "kill", 0,
		"kill this `number` of random tasks, spread over the input; if its size is unknown, at the start")
	f.Uint64Var(&l.seed, "seed", 0, "`number` that chooses the tasks to kill (default: the time)")
	f.Func("env", "set an environment variable, `NAME=VALUE`, or pass on NAME as it is here; also in workers, and repeatable; what main reads before cli.Main does not see it", l.env.set)
	f.Func("secret-file", "a secret, `NAME=PATH`, which the program gets by askback.Secret(NAME); repeatable. In a cluster it is a flag of submit", l.secrets.set)
	f.Func("secret-env", "set the environment variable `NAME` to the secret of that name; also in workers, and repeatable", l.secretEnv.set)
	f.StringVar(&l.http, "http", "", "`address` on loopback, such as 127.0.0.1:8080, that shows the run in a browser, "+
		"at a URL with a key that is printed (or set by "+web.KeyVariable+"); /readyz, /metrics and /livez need no key")
	f.StringVar(&l.replay, "replay", "", "execute one `task` again, such as count.1, as it was in the run whose log is in --dir: for a debugger")
	f.StringVar(&l.taskLog, "task-log", "", "with --replay, a `file` that \"askback replay\" has written, instead of --dir: for a topology of a cluster")
	f.BoolVar(&l.json, "json", false, "end with one line of JSON; progress goes to standard error")
	f.BoolVar(&l.plan, "plan", false, "print the plan, and do not run")
	f.BoolVar(&l.dot, "dot", false, "print the plan as a Graphviz graph, for \"dot -Tsvg\", and do not run")
	f.BoolVar(&l.version, "version", false,
		"print the version of Askback in this program and its format of stored data, and do not run")
	f.BoolVar(&l.drain, "drain", false,
		"go on from the log only to drain it: afterwards any function of the program may change")
	f.BoolVar(&l.park, "park", false,
		"like --drain, but save the tuples in flight instead of processing them: for a program that crashes or "+
			"hangs")
	f.DurationVar(&l.drainLimit, "drain-timeout", 20*time.Second,
		"how long a drain may take, after Ctrl-C or SIGTERM; 0: no limit, which is the default with --drain")
	f.StringVar(&l.creds, "creds", "", "with --server, a `file` with a user's JWT and seed (.creds)")
	f.StringVar(&l.ca, "ca", "",
		"with --server, a `file` with the certificate of the server's authority; TLS is required then (default: the"+
			" system's authorities)")
	f.StringVar(&l.domain, "domain", "",
		"with --server, the `name` of the JetStream domain that keeps the log, such as the hub's behind a leaf node"+
			" (default: the server's own)")
	f.StringVar(&l.stateDir, "state-dir", "",
		"`directory` for the local files of state on disk (default: in --dir, else a temporary one)")
	f.Var(&l.maxRecord, "max-record",
		"the longest record that a source accepts, in `bytes` such as 512KiB, up to 64MiB; also in workers (default"+
			" 32MiB, unless the program chooses another)")
	f.BoolVar(&l.helpAll, helpAll, false, "print the help with all flags, and do not run")
	if own.Lookup("parallel") == nil {
		f.Func("parallel", "give a step another number of tasks, `STEP=N`, for as long as the flag is given; repeatable",
			l.state.setParallel)
	}
	l.state.declare(f)
	l.service.declare(f)
	return f
}

func newFlagSet() *flag.FlagSet {
	f := flag.NewFlagSet("", flag.ContinueOnError)
	f.SetOutput(io.Discard)
	f.Usage = func() {}
	return f
}

// own declares the program's own flags.
func (p *Program) own() *flag.FlagSet {
	f := newFlagSet()
	if p.Flags != nil {
		p.Flags(f)
	}
	return f
}

// parse reads a command line. It returns flag.ErrHelp or errHelpAll if that asks for help.
func (p *Program) parse(args []string) (*line, error) {
	l, err := p.parseOnce(args)
	if err == nil {
		err = l.secrets.apply()
	}
	if err != nil || len(l.env.names)+len(l.secretEnv) == 0 {
		return l, err
	}
	// Defaults of the program's own flags may come from the environment, so the flags are read again with the variables of --env
	// and --secret-env.
	if err := l.env.apply(); err != nil {
		return nil, err
	}
	if err := l.secretEnv.apply(); err != nil {
		return nil, err
	}
	return p.parseOnce(args)
}

func (p *Program) parseOnce(args []string) (*line, error) {
	l := &line{given: map[string]bool{}, whole: args}
	own := p.own()
	ours := l.ours(own)
	var taken []string
	own.VisitAll(func(f *flag.Flag) {
		if ours.Lookup(f.Name) != nil || f.Name == "help" || f.Name == "h" {
			taken = append(taken, "--"+f.Name)
		}
	})
	if len(taken) > 0 {
		return nil, fmt.Errorf("cli: the program declares %s, which every topology program has: give its flag another name", strings.Join(taken, ", "))
	}
	var err error
	if l.args, err = read(args, ours, own); err != nil {
		return nil, err
	}
	if l.helpAll {
		return nil, errHelpAll
	}
	ours.Visit(func(f *flag.Flag) { l.given[f.Name] = true })
	if len(l.args) > 0 && p.Args == "" {
		return nil, wrong("unexpected argument %.80q: the program takes flags only", l.args[0])
	}
	if err := l.check(); err != nil {
		return nil, err
	}
	l.built, l.ourFlags, l.ownFlags = l.digest(own), ours, own
	// The program may ask its set for the arguments, too.
	return l, own.Parse(append([]string{"--"}, l.args...))
}

// read sets flags from a command line, and returns its arguments. Flags may stand anywhere before "--".
func read(args []string, sets ...*flag.FlagSet) (rest []string, err error) {
	for len(args) > 0 {
		arg := args[0]
		args = args[1:]
		if arg == "--" {
			return append(rest, args...), nil
		}
		if len(arg) < 2 || arg[0] != '-' {
			rest = append(rest, arg)
			continue
		}
		dashed, value, valued := strings.Cut(arg, "=")
		name := strings.TrimPrefix(dashed[1:], "-")
		set, f := lookup(name, sets)
		switch {
		case f == nil && (name == "help" || name == "h"):
			return nil, flag.ErrHelp
		case f == nil:
			return nil, wrong("%w %s: there are %s", errUnknownFlag, dashed, names(sets))
		case valued:
		case isBool(f):
			value = "true"
		case len(args) == 0:
			return nil, wrong("flag --%s needs a value", name)
		default:
			value, args = args[0], args[1:]
		}
		if err := set.Set(name, value); err != nil {
			if errors.As(err, new(*usageError)) {
				return nil, err
			}
			return nil, wrong("--%s %.80q: %w", name, value, err)
		}
	}
	return rest, nil
}

func lookup(name string, sets []*flag.FlagSet) (*flag.FlagSet, *flag.Flag) {
	for _, s := range sets {
		if f := s.Lookup(name); f != nil {
			return s, f
		}
	}
	return nil, nil
}

func isBool(f *flag.Flag) bool {
	b, ok := f.Value.(interface{ IsBoolFlag() bool })
	return ok && b.IsBoolFlag()
}

// names lists all flags.
func names(sets []*flag.FlagSet) string {
	all := []string{"--help"}
	for _, s := range sets {
		s.VisitAll(func(f *flag.Flag) { all = append(all, "--"+f.Name) })
	}
	slices.Sort(all)
	return strings.Join(all, ", ")
}

// check finds values that make no sense.
func (l *line) check() (err error) {
	for _, f := range [][2]string{{"creds", l.creds}, {"ca", l.ca}, {"domain", l.domain}} {
		switch {
		case l.given[f[0]] && f[1] == "":
			return wrong("--%s is empty: give it a value, or leave the flag out", f[0])
		case l.given[f[0]] && !l.given["server"]:
			return wrong("--%s is for --server; the server in this process needs none", f[0])
		}
	}
	if err := l.state.check(l.given); err != nil {
		return err
	}
	d := askback.Durability(l.durability)
	switch {
	case l.given["durability"] && d != askback.Process && d != askback.Power:
		return wrong("--durability %.80q: there are %s and %s", l.durability, askback.Process, askback.Power)
	case l.given["transport"] && l.transport != string(askback.Memory) && l.transport != string(askback.NATS):
		return wrong("--transport %.80q: there are %s and %s", l.transport, askback.Memory, askback.NATS)
	case l.given["dir"] && l.dir == "":
		return wrong("--dir is empty, so nothing would be there to resume from: name a directory, or leave the flag out")
	case l.given["server"] && l.server == "":
		return wrong("--server is empty: name a server, or leave the flag out")
	case l.given["dir"] && l.given["server"]:
		return wrong("--dir is for the server in this process: with --server, --keep keeps the log there")
	case l.given["replay"] && l.dir == "" && l.server == "" && l.taskLog == "":
		return wrong("--replay needs the log of a run: --dir names the directory that the run had, --task-log a file that \"askback replay\" has written")
	case l.taskLog != "" && !l.given["replay"]:
		return wrong("--task-log is for --replay")
	case l.drainLimit < 0:
		return wrong("--drain-timeout %v: want 0 or more", l.drainLimit)
	case l.given["max-record"] && (l.maxRecord < 1 || l.maxRecord > sizes.MaxRecord):
		return wrong("--max-record %v: want 1 to 64MiB", &l.maxRecord)
	case l.service.keepProgram && l.dir == "":
		return wrong("--keep-program keeps the program beside its log: name the directory by --dir")
	case l.service.stayUp < 0:
		return wrong("--stay-up %v: want 0 or more", l.service.stayUp)
	case l.kills < 0:
		return wrong("--kill %d: want 0 or more", l.kills)
	case l.given["strategy"]:
		if l.chosen, err = strategy.Named(l.strategy); err != nil {
			return wrong("--strategy: %w", err)
		}
	}
	return nil
}

// checkInCluster finds flags that are of no use to a worker, and what must not be recorded.
func (l *line) checkInCluster() error {
	for name := range l.given {
		if name != "strategy" && name != "max-record" && name != "restore-point-every" && name != "env" && name != "secret-env" {
			return wrong("--%s does not count in a cluster: of the flags that every program has only --strategy, --max-record, --restore-point-every, --env and --secret-env do", name)
		}
	}
	return l.env.checkSecrets()
}

// clusterOptions are the options that the flags set in a cluster.
func (l *line) clusterOptions() (options []askback.Option) {
	if l.given["strategy"] {
		options = append(options, askback.WithStrategy(l.chosen))
	}
	if l.state.points != nil {
		options = append(options, l.state.points)
	}
	if l.given["max-record"] {
		options = append(options, askback.WithMaxRecord(int(l.maxRecord)))
	}
	return options
}

// options are the options that the flags set for a local run.
func (l *line) options() []askback.Option {
	options := l.clusterOptions()
	for _, o := range []struct {
		flag   string
		option askback.Option
	}{
		{"server", askback.WithServer(l.server)}, {"dir", askback.WithDir(l.dir)}, {"state-dir", askback.WithStateDir(l.stateDir)}, {"task-log", askback.WithTaskLog(l.taskLog)},
		{"durability", askback.WithDurability(askback.Durability(l.durability))}, {"kill", faults.Kill(l.kills, l.seed)},
		{"creds", askback.WithCredentials(l.creds)}, {"ca", askback.WithCA(l.ca)}, {"domain", askback.WithDomain(l.domain)},
		{"transport", askback.WithTransport(askback.Transport(l.transport))},
	} {
		if l.given[o.flag] {
			options = append(options, o.option)
		}
	}
	if l.keep {
		options = append(options, askback.WithKeep())
	}
	return append(options, l.state.options()...)
}

// strategies lists the strategies with what they promise.
func strategies() string {
	var all []string
	for _, s := range strategy.All() {
		promise := s.Guarantee().String()
		if s == strategy.None {
			promise = "no guarantee" // it loses tuples in flight, and a failed source repeats some
		}
		all = append(all, fmt.Sprintf("%v (%s)", s, promise))
	}
	return strings.Join(all, ", ")
}
