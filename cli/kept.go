package cli

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"strings"
	"syscall"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/local"
	"github.com/askback/askback/internal/status/health"
)

// Only the program that wrote a log can replay it, and only with the settings that it had. A deploy
// replaces both, so --keep-program keeps them beside the log (kept_copy.go). After a kill the next
// program has the kept one drain the log (kept_attempt.go), and then takes over.

// These variables instruct a kept program. Releases share them. We add no flags, since the program
// may have its own of those names.
const (
	keptVariable          = "ASKBACK_KEPT"           // "drain" or "park", a space, and the directory
	keptBuiltVariable     = "ASKBACK_KEPT_BUILT"     // its record.Built, which new values must not change
	keptImpatientVariable = "ASKBACK_KEPT_IMPATIENT" // "true": see attempt.impatient
)

// errHandover ends a run whose log the kept program must first drain or park.
var errHandover = errors.New("the earlier program has yet to drain its log")

// A keeper implements --keep-program for one start.
type keeper struct {
	line  *line
	story *story
	now   record // of this program

	last     keptCopy  // of the program that has written the log; "" until it is needed
	was      record    // of that one
	attempts []attempt // that are left
	current  attempt
}

// newKeeper returns nil without --keep-program. With it the declared variables count as part of the program.
// It is called before Build, which may set variables.
func (l *line) newKeeper(s *story) *keeper {
	if !l.service.keepProgram {
		return nil
	}
	now := record{Settings: append(l.split(l.whole), l.variableSettings()...)}
	l.ownFlags.VisitAll(func(f *flag.Flag) { now.Flags = append(now.Flags, "--"+f.Name) })
	l.built += local.EnvironmentMark + environmentDigest(now.Settings)
	now.Built = l.built
	return &keeper{line: l, story: s, now: now}
}

func (l *line) split(args []string) []setting { return commandSettings(args, l.ourFlags, l.ownFlags) }

// run calls run, and again after each attempt. A signal is the end of ctx. The keeper may be nil.
func (k *keeper) run(ctx context.Context, run func(askback.Option) (*askback.Report, error)) (*askback.Report, error) {
	if k == nil {
		return run(nil)
	}
	keeps := local.Option[askback.Option](func(c *local.Config) { c.OnWriters = k.onWriters })
	for {
		report, err := run(keeps)
		if !errors.Is(err, errHandover) {
			return report, err
		}
		k.story.line("earlier", "the last run has left no savepoint, so its program first runs with %v", k.current)
		err = k.runKept(ctx)
		_ = os.Remove(k.last.note(k.current)) // the container has survived it
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if err != nil {
			k.story.line("earlier", "its --%s has failed: %v", k.current.how, err)
		}
	}
}

// onWriters returns errHandover if an attempt is due, or else keeps this program. A run that has no
// attempt left goes on as without the flag, which refuses a log that it cannot replay.
func (k *keeper) onWriters(w local.Writers) error {
	all := filepath.Join(k.line.dir, keptDir)
	last := keptCopy(filepath.Join(all, filepath.Base(w.Last)))
	if w.Needed && last != k.last {
		k.planAttempts(last)
	}
	if w.Needed && k.nextAttempt() {
		return errHandover
	}
	last.forgetAttempts()
	usable := k.was.Settings != nil
	if !w.Needed || usable {
		prune(all, w)
	}
	if w.Needed && usable && w.Last == w.Own { // this start may be refused, and the kept settings are those that can drain
		return nil
	}
	if err := keptCopy(filepath.Join(all, w.Own)).write(k.now); err != nil {
		k.story.warn("--keep-program: %v; if this run is killed, drain it with this program before you change that", err)
	}
	return nil
}

// planAttempts checks the copy of the last program, and lists the attempts with it.
func (k *keeper) planAttempts(last keptCopy) {
	k.last, k.was, k.attempts = last, record{}, nil
	was, err := last.read(k.line.split)
	if err != nil {
		k.story.warn("the last run has left no savepoint, and no usable copy of its program: %v", err)
		return
	}
	k.was, k.attempts = was, last.reorder(attemptsFor(was, k.now))
	addresses, others := was.changes(k.now)
	changed := append(others, addresses...)
	if len(changed) > 0 {
		k.story.line("earlier", "changed since the last run: %s", strings.Join(changed, ", "))
	}
}

// nextAttempt makes the next attempt the current one, and reports whether there is one.
func (k *keeper) nextAttempt() bool {
	for len(k.attempts) > 0 {
		k.current, k.attempts = k.attempts[0], k.attempts[1:]
		err := k.last.begin(k.current)
		if err == nil {
			return true
		}
		k.story.line("earlier", "its program cannot be run with %v: %v", k.current, err)
	}
	return false
}

// prune removes the copies of all programs but these two.
func prune(all string, w local.Writers) {
	entries, _ := os.ReadDir(all)
	for _, e := range entries {
		if e.Name() != w.Last && e.Name() != w.Own {
			_ = os.RemoveAll(filepath.Join(all, e.Name())) // else it only takes room
		}
	}
}

// runKept makes the current attempt.
func (k *keeper) runKept(ctx context.Context) error {
	a := k.current
	debug.FreeOSMemory() // the two share one limit
	cmd := exec.CommandContext(ctx, k.last.path(keptProgram), k.was.arguments(k.now, a.fresh)...)
	cmd.Args[0] = os.Args[0]
	cmd.Env = k.was.environment(k.now, a.fresh)
	cmd.Env = append(cmd.Env, keptVariable+"="+a.how+" "+k.line.dir, keptBuiltVariable+"="+k.was.Built)
	if a.impatient {
		cmd.Env = append(cmd.Env, keptImpatientVariable+"=true")
	}
	cmd.Stdout, cmd.Stderr = k.story.out, k.story.err
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	return cmd.Run()
}

// asKept changes the command line of a kept program, which only drains or parks the log. Its
// successor has the addresses and takes the backups. The place of its own backups may be gone, and so
// may the savepoint that it began from.
func (l *line) asKept() {
	how, dir, kept := strings.Cut(os.Getenv(keptVariable), " ")
	if !kept || !l.service.keepProgram {
		return
	}
	l.dir, l.drain, l.park, l.given["drain-timeout"] = dir, true, how == "park", true
	l.service, l.http, l.json, l.kills, l.state.from = serviceFlags{}, "", false, 0, ""
	l.state.choices = append(l.state.choices, local.Option[askback.Option](withoutBackups))
	l.built = cmp.Or(os.Getenv(keptBuiltVariable), l.built)
	l.impatient = os.Getenv(keptImpatientVariable) == "true"
}

func withoutBackups(c *local.Config) {
	c.Schedule, c.IfLost, c.LostAgain = nil, "", nil
}

// patience is how long an impatient program waits for the outside, unless --drain-timeout is shorter.
const patience = 10 * time.Second

// errGaveUp ends an impatient program. It has no remedy, since the next attempt follows by itself.
var errGaveUp = errors.New("the earlier program gives up")

// giveUpInBuild ends the process of an impatient program after its --drain-timeout, unless built is called
// before. Build has no context, and may wait for ever for a service at its recorded address.
func (l *line) giveUpInBuild(s *story) (built func()) {
	if !l.impatient || l.drainLimit == 0 {
		return func() {}
	}
	timer := time.AfterFunc(l.drainLimit, func() {
		s.line("earlier", "its Build has not returned within %v (--drain-timeout)", l.drainLimit)
		os.Exit(exitFailed)
	})
	return func() { timer.Stop() }
}

// giveUpAtOutage returns the option that makes a kept program impatient; nil if it is not.
func (l *line) giveUpAtOutage(giveUp context.CancelCauseFunc) askback.Option {
	if !l.impatient {
		return nil
	}
	limit := min(patience, cmp.Or(l.drainLimit, patience))
	return local.Option[askback.Option](func(c *local.Config) {
		report := c.OnProgress
		c.OnProgress = func(p local.Progress) {
			if report != nil {
				report(p)
			}
			for i := range p.Tasks {
				problem := p.Tasks[i].Problem
				if problem != nil && problem.Kind == health.Outage && time.Since(problem.Since) >= limit {
					giveUp(fmt.Errorf("%w after an outage of %v in task %v", errGaveUp, limit, problem.Task))
					return
				}
			}
		}
	})
}
