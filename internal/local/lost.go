package local

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/askback/askback/internal/base/numeral"
	"github.com/askback/askback/internal/checkpoint/natslog"
	"github.com/askback/askback/internal/lifecycle"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/task"
)

// A run without a log is a new job, or one whose directory is lost. Its backups tell which. A resume
// is a move from a file, so a kill before its commit leaves no log, and the next start decides again.

// The values of Config.IfLost.
const (
	LostRefuse = "refuse"
	LostResume = "resume"
	LostEmpty  = "empty"
)

// ValidIfLost reports whether a text is one of them.
func ValidIfLost(text string) bool {
	return text == LostRefuse || text == LostResume || text == LostEmpty
}

func (c *Config) checkIfLost(wrong func(format string, args ...any)) {
	switch {
	case len(c.LostAgain) > 0 && (c.IfLost != LostResume || slices.Contains(c.LostAgain, "")):
		wrong("WithIfLost(%.80q, %.80q): only LostResume takes sinks, and each needs a name", c.IfLost, c.LostAgain)
	case c.IfLost == "":
	case !ValidIfLost(c.IfLost):
		wrong("WithIfLost(%.80q): there are %q, %q and %q", c.IfLost, LostRefuse, LostResume, LostEmpty)
	case c.Schedule == nil:
		wrong("WithIfLost needs to know where the backups are: give WithSavepointEvery")
	}
}

// checkLostAgain refuses a wrong name at each start, and not only on the day that the log is lost.
func (r *run) checkLostAgain() error {
	for _, name := range r.opt.LostAgain {
		if !task.MayWrite(r.plan, name) {
			return fmt.Errorf("askback: --if-lost-write-again %.80s (WithIfLost): the program has no sink %.80[1]q: correct the flag, or leave it out", name)
		}
	}
	return nil
}

// ifLost applies the default.
func (c *Config) ifLost() string { return cmp.Or(c.IfLost, LostRefuse) }

// lostWords has the meaning of each value of Config.IfLost.
var lostWords = map[string]lifecycle.IfLost{LostRefuse: lifecycle.LostRefuse, LostResume: lifecycle.LostResume}

// beginFromFile begins a job without a log from the savepoint that the user has named.
func (r *run) beginFromFile(ctx context.Context, files []savepoint.File) error {
	newer := len(files) > 0 && r.schedule().TakenAt(files[len(files)-1]).After(r.file.Created)
	if newer && r.opt.ifLost() != LostEmpty { // the flag may be left over from the job's first start
		return fmt.Errorf("askback: topology %q has no log, and backup %s is newer than savepoint %s: give --if-lost "+
			"resume (WithIfLost) without --from (WithSavepoint) to resume from the backup, or --if-lost empty "+
			"to begin from the savepoint", r.plan.Name, files[len(files)-1], r.opt.From)
	}
	return r.moveFromFile(ctx, natslog.Life{From: r.file.ID}, nil)
}

func (r *run) lostRefusal(files []savepoint.File) error {
	return fmt.Errorf("askback: topology %q has no log, but %s, up to %s: its directory may be lost, or not mounted\n"+
		"--if-lost resume (askback.WithIfLost) goes on from that backup: output since then is repeated, "+
		"and input that is gone is lost; --if-lost empty begins afresh",
		r.plan.Name, numeral.Plural(len(files), "backup"), files[len(files)-1])
}

// listWithin ends the wait for a store that hangs before Kubernetes would kill a pod that is to stop.
const listWithin = 20 * time.Second

// findBackups lists them. A place that cannot be listed may have some, so that is an error if they would count.
func (r *run) findBackups(ctx context.Context) ([]savepoint.File, error) {
	if r.opt.Schedule == nil || r.opt.ifLost() == LostEmpty && sourceOf(r.opt.Choices) == "" {
		return nil, nil
	}
	within, cancel := context.WithTimeout(ctx, listWithin)
	defer cancel()
	files, err := r.schedule().Files(within)
	if err != nil && within.Err() != nil && ctx.Err() == nil {
		err = fmt.Errorf("%s was not listed within %v: %v", r.opt.Schedule.Dir, listWithin, err)
	}
	switch word := r.opt.ifLost(); {
	case err != nil && word != LostEmpty:
		return nil, fmt.Errorf("askback: topology %q has no log, and cannot tell whether it has backups: %w\n"+
			"remove the cause and start again, or begin afresh with --if-lost empty (askback.WithIfLost)", r.plan.Name, err)
	case len(files) == 0 && r.file == nil && word == LostResume:
		r.onNotice(slog.LevelInfo, "state", fmt.Sprintf("there is no log, and no backup in %s: the job starts as a new one", r.opt.Schedule.Dir))
	}
	return files, nil
}

// resumeLost begins from the newest backup, as the lost log would have gone on from that moment: choices
// that were spent by then stay spent. It is a restore, unless LostAgain allows less.
func (r *run) resumeLost(ctx context.Context, files []savepoint.File) (err error) {
	if r.file, err = r.schedule().Newest(ctx, files); err != nil {
		return fmt.Errorf("askback: topology %q has no log, and cannot resume from its newest backup: %w\n"+
			"remove the cause, or choose a backup with --from FILE and --if-lost empty", r.plan.Name, err)
	}
	r.opt.From = files[len(files)-1]
	r.onNotice(slog.LevelWarn, "state", fmt.Sprintf("the job has no log, and resumes from its newest backup, %s", r.opt.From))
	if len(r.opt.LostAgain) == 0 {
		r.again = []string{Restore}
	}
	return r.moveFromFile(ctx, natslog.Life{From: r.file.ID, Spent: slices.Clone(r.file.Spent)}, r.opt.LostAgain)
}
