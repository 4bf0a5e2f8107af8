package local

import (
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

// ifLost applies the default. It returns "" for a run that only warns: programs of release 0.2 may begin
// anew beside a directory of backups, as a daily batch does, and must not be refused.
func (c *Config) ifLost() string {
	if c.IfLost == "" && c.Schedule != nil && c.Keeps() && savepoint.Remote(c.Schedule.Dir) {
		return LostRefuse
	}
	return c.IfLost
}

// lostWords has the meaning of each value of Config.IfLost.
var lostWords = map[string]lifecycle.IfLost{LostRefuse: lifecycle.LostRefuse, LostResume: lifecycle.LostResume}

// beginFromFile begins a job without a log from the savepoint that the user has named.
func (r *run) beginFromFile(ctx context.Context, files []savepoint.File) error {
	if len(files) > 0 && r.schedule().TakenAt(files[len(files)-1]).After(r.file.Created) {
		text := fmt.Sprintf("backup %s is newer than savepoint %s", files[len(files)-1], r.opt.From)
		if r.opt.ifLost() == LostResume { // either flag may be left over
			return fmt.Errorf("askback: topology %q has no log, and %s: leave out --from (WithSavepoint) to resume "+
				"from the backup, or give --if-lost refuse (WithIfLost) to begin from the savepoint", r.plan.Name, text)
		}
		r.onNotice(slog.LevelWarn, "state", text+", which the job begins from")
	}
	return r.moveFromFile(ctx, natslog.Life{From: r.file.ID}, nil)
}

func (r *run) lostRefusal(files []savepoint.File) error {
	return fmt.Errorf("askback: topology %q has no log, but %s, up to %s: its directory may be lost, or not mounted\n"+
		"--if-lost resume (askback.WithIfLost) goes on from that backup: output since then is repeated, "+
		"and input that is gone is lost; --if-lost empty begins afresh",
		r.plan.Name, numeral.Plural(len(files), "backup"), files[len(files)-1])
}

// warnOfBackups tells the user if a job that starts empty has some.
func (r *run) warnOfBackups(files []savepoint.File) {
	if len(files) == 0 {
		return
	}
	r.backups.warned = true
	r.onNotice(slog.LevelWarn, "state", "the job starts empty, though it has backups: to restore one, stop the job, "+
		"and start it with --from FILE (WithSavepoint) and a new --dir or name; "+
		"--if-lost refuse (WithIfLost) prevents such a start; "+savepoint.OthersText(files))
}

// listWithin ends the wait for a store that hangs before Kubernetes would kill a pod that is to stop.
const listWithin = 20 * time.Second

// findBackups lists them. A place that cannot be listed may have some, so that is an error if they would count.
func (r *run) findBackups(ctx context.Context) ([]savepoint.File, error) {
	if r.opt.Schedule == nil {
		return nil, nil
	}
	within, cancel := context.WithTimeout(ctx, listWithin)
	defer cancel()
	files, err := r.schedule().Files(within)
	if err != nil && within.Err() != nil && ctx.Err() == nil {
		err = fmt.Errorf("%s was not listed within %v: %v", r.opt.Schedule.Dir, listWithin, err)
	}
	switch word := r.opt.ifLost(); {
	case err != nil && (word == LostResume || word == LostRefuse && r.file == nil):
		return nil, fmt.Errorf("askback: topology %q has no log, and cannot tell whether it has backups: %w\n"+
			"remove the cause and start again, or begin afresh with --if-lost empty (askback.WithIfLost)", r.plan.Name, err)
	case err != nil:
		r.onNotice(slog.LevelWarn, "state", "the job has no log, and starts though it cannot tell whether it has backups: "+err.Error())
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
			"remove the cause, or choose a backup with --from FILE and --if-lost refuse", r.plan.Name, err)
	}
	r.opt.From = files[len(files)-1]
	r.onNotice(slog.LevelWarn, "state", fmt.Sprintf("the job has no log, and resumes from its newest backup, %s", r.opt.From))
	if len(r.opt.LostAgain) == 0 {
		r.again = []string{Restore}
	}
	return r.moveFromFile(ctx, natslog.Life{From: r.file.ID, Spent: slices.Clone(r.file.Spent)}, r.opt.LostAgain)
}
