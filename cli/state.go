package cli

import (
	"errors"
	"flag"
	"strconv"
	"strings"
	"time"

	"github.com/askback/askback"
	"github.com/askback/askback/internal/local"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/internal/task"
)

// stateFlags say where a run's state comes from, and where it is saved.
type stateFlags struct {
	from, saveDir string
	ifLost        string
	lostAgain     []string
	noOutput      bool
	dryRun        bool
	points        askback.Option
	saveEvery     time.Duration
	saveKeep      int
	parallel      map[string]int
	choices       []askback.Option
}

func (s *stateFlags) declare(f *flag.FlagSet) {
	f.StringVar(&s.from, "from", "", "begin with the state and positions of this savepoint `file` or s3:// address; a log that has begun from it is resumed")
	f.BoolVar(&s.noOutput, "no-output", false, "for debugging: sinks write nothing and sources release nothing; not with --dir or --keep")
	f.StringVar(&s.saveDir, "savepoint-dir", "",
		"write savepoints into this `directory` or s3://bucket/prefix while the job runs")
	f.DurationVar(&s.saveEvery, "savepoint-every", time.Hour, "with --savepoint-dir, the interval")
	f.IntVar(&s.saveKeep, "savepoint-keep", 0, "with --savepoint-dir, the `number` of files to keep (default: all)")
	f.StringVar(&s.ifLost, "if-lost", "", "`what` to do if there is no log, but --savepoint-dir has backups: "+
		"refuse, resume (from the newest) or empty; it has no effect with a log (default: refuse)")
	f.Func("if-lost-write-again", "let only this `SINK` repeat its output since the backup that --if-lost resume begins from; repeatable (default: all sinks)", func(name string) error {
		if name == "" {
			return errors.New("want the name of a sink")
		}
		s.lostAgain = append(s.lostAgain, name)
		return nil
	})
	f.Func("drop-state", "give up the state of a `STEP`, or of STEP.Field; repeatable. It counts once: to repeat it, write STEP:2", func(name string) error {
		return s.choose(askback.WithDropState(name), []string{name}, nil, nil)
	})
	f.Func("keep-state", "keep the state of a `STEP` that has another key function, grouping or aggregation; repeatable, and counts once", func(name string) error {
		return s.choose(askback.WithKeepState(name), nil, nil, nil)
	})
	f.Func("rename-state", "give the state of a step to the one with its new name, `OLD=NEW`; repeatable, and counts once", func(names string) error {
		was, is, _ := strings.Cut(names, "=")
		return s.choose(askback.WithRenameState(was, is), nil, []string{names}, nil)
	})
	f.BoolFunc("restore", "go on from the restore point, not from the log: output since then comes again, "+
		"and input that is gone is lost; counts once. --restore=FILE takes a savepoint, and --restore=empty no state", s.setRestore)
	f.BoolVar(&s.dryRun, "restore-dry-run", false, "print what --restore would lose and repeat, and change nothing")
	f.Func("restore-point-every", "the `interval` of restore points; 0: keep none (default: a minute, and longer with large state)", func(text string) error {
		every, err := time.ParseDuration(text)
		if err != nil || every < 0 {
			return errors.New("want an interval such as 10m, or 0")
		}
		s.points = askback.WithRestorePointEvery(every)
		return nil
	})
	f.Func("skip", "give up the `TUPLE` that a failure has named, and no other; repeatable", func(name string) error {
		s.choices = append(s.choices, askback.WithSkip(name))
		if err := task.CheckSkip(name); err != nil {
			return &usageError{err}
		}
		return nil
	})
	f.Func("write-again", "let a `SINK` go on although its output is not as the savepoint has left it; repeatable, and counts once", func(name string) error {
		return s.choose(askback.WithWriteAgain(name), nil, nil, []string{name})
	})
}

func (s *stateFlags) choose(o askback.Option, drop, rename, again []string) error {
	if _, err := savepoint.ParseChoices(drop, rename, again); err != nil {
		return &usageError{err}
	}
	s.choices = append(s.choices, o)
	return nil
}

// setRestore takes a truth value, or what to restore from.
func (s *stateFlags) setRestore(text string) error {
	on, notBool := strconv.ParseBool(text)
	switch {
	case text == "":
		return errors.New("want a savepoint, or empty")
	case notBool != nil:
		add := func(c *local.Config) { c.Choices = append(c.Choices, local.Restore+" "+text) }
		s.choices = append(s.choices, local.Option[askback.Option](add))
	case on:
		s.choices = append(s.choices, askback.WithRestore())
	}
	return nil
}

func (s *stateFlags) setParallel(text string) error {
	step, number, _ := strings.Cut(text, "=")
	tasks, err := strconv.Atoi(number)
	if step == "" || err != nil || tasks < 1 {
		return errors.New("want STEP=N, such as count=3")
	}
	if s.parallel == nil {
		s.parallel = map[string]int{}
	}
	s.parallel[step] = tasks
	return nil
}

func (s *stateFlags) check(given map[string]bool) error {
	switch {
	case given["from"] && s.from == "":
		return wrong("--from is empty: name a savepoint, or leave the flag out")
	case s.saveDir == "" && (given["savepoint-dir"] || given["savepoint-every"] || given["savepoint-keep"]):
		return wrong("savepoints on a schedule need a directory: name it by --savepoint-dir")
	case given["if-lost"] && !local.ValidIfLost(s.ifLost):
		return wrong("--if-lost %.80q: there are refuse, resume and empty", s.ifLost)
	case len(s.lostAgain) > 0 && s.ifLost != local.LostResume:
		return wrong("--if-lost-write-again needs --if-lost resume: give that too, or leave the flag out")
	case given["savepoint-every"] && s.saveEvery <= 0:
		return wrong("--savepoint-every %v: want more than 0, such as 1h", s.saveEvery)
	case given["if-lost"] && s.saveDir == "":
		return wrong("--if-lost needs to know where the backups are: give --savepoint-dir")
	case s.saveKeep < 0:
		return wrong("--savepoint-keep %d: want 1 or more, or 0 for all", s.saveKeep)
	}
	return nil
}

func (s *stateFlags) options() (all []askback.Option) {
	if s.from != "" {
		all = append(all, askback.WithSavepoint(s.from))
	}
	if s.ifLost != "" {
		all = append(all, askback.WithIfLost(askback.IfLost(s.ifLost), s.lostAgain...))
	}
	if s.dryRun {
		all = append(all, askback.WithRestoreDryRun())
	}
	if s.noOutput {
		all = append(all, askback.WithoutOutput())
	}
	if s.saveDir != "" {
		all = append(all, askback.WithSavepointEvery(s.saveDir, s.saveEvery, s.saveKeep))
	}
	return append(all, s.choices...)
}
