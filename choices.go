package askback

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/askback/askback/internal/savepoint"
)

// WithDropState gives up the state of a step, or one field of it, "step.Field", at a start from a savepoint or after a
// drain. Without it, state that the program cannot take stops the start.
//
// Like WithRenameState and WithWriteAgain it has its effect once: the log notes it, and later starts pass over it. To
// have the effect a second time, give the option twice.
func WithDropState(name string) Option { return choice(dropState, name) }

// WithRenameState gives the state of the step that was called was to the one that is called is. See WithDropState.
func WithRenameState(was, is string) Option { return choice(renameState, was+"="+is) }

// WithWriteAgain lets a sink go on although its output is not as the savepoint has left it, so it may write some of it
// again. See WithDropState.
func WithWriteAgain(sink string) Option { return choice(writeAgain, sink) }

// A choice is kept as it stands on a command line, also in the log.
const (
	dropState   = "--drop-state"
	renameState = "--rename-state"
	writeAgain  = "--write-again"
)

func choice(flag, value string) Option {
	return func(c *config) { c.choices = append(c.choices, flag+" "+value) }
}

func parseChoices(all []string) (savepoint.Choices, error) {
	of := map[string][]string{}
	for _, text := range all {
		flag, value, _ := strings.Cut(text, " ")
		of[flag] = append(of[flag], value)
	}
	return savepoint.ParseChoices(of[dropState], of[renameState], of[writeAgain])
}

// unspent returns the choices that have yet to have their effect.
func (r *run) unspent(spent []string) (savepoint.Choices, error) {
	return parseChoices(without(r.opt.choices, spent))
}

// spend adds the run's choices to those that are spent. None is ever forgotten: a start without a flag, such as one with
// --drain, would else let the next one drop what the step has gathered since.
func (r *run) spend(spent []string) []string { return append(spent, without(r.opt.choices, spent)...) }

// leftOver tells of the choices that are given and have no effect; "" if there are none.
func (r *run) leftOver(spent []string) string {
	var all []string
	fresh := without(r.opt.choices, spent)
	for _, text := range slices.Compact(slices.Sorted(slices.Values(r.opt.choices))) {
		if !slices.Contains(fresh, text) {
			times := 1 + len(spent) - len(slices.DeleteFunc(slices.Clone(spent), func(s string) bool { return s == text }))
			all = append(all, fmt.Sprintf("%s was for an earlier start, and is passed over (to apply it again, give it %d times)", text, times))
		}
	}
	return strings.Join(all, "; ")
}

func (r *run) tellLeftOver(spent []string) {
	if text := r.leftOver(spent); text != "" {
		r.onNotice(slog.LevelInfo, "state", text)
	}
}

// without returns all, less one of its texts for each equal one in some.
func without(all, some []string) []string {
	all = slices.Clone(all)
	for _, text := range some {
		if i := slices.Index(all, text); i >= 0 {
			all = slices.Delete(all, i, i+1)
		}
	}
	return all
}
