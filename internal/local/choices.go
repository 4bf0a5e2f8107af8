package local

import (
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"strings"

	"github.com/askback/askback/internal/savepoint"
)

// A choice is kept as it stands on a command line, also in the log.
const (
	DropState   = "--drop-state"
	KeepState   = "--keep-state"
	RenameState = "--rename-state"
	WriteAgain  = "--write-again"
	Restore     = "--restore"
)

// numbered matches the end of a choice that tells it from an earlier one, as in "--drop-state count:2".
var numbered = regexp.MustCompile(`:[0-9]+$`)

// splitChoice returns the flag of a choice, and its value without a number.
func splitChoice(text string) (flag, value string) {
	flag, value, _ = strings.Cut(text, " ")
	return flag, numbered.ReplaceAllString(value, "")
}

// renewed returns what a user types to apply a spent choice again.
func renewed(text string, spent []string) string {
	flag, value := splitChoice(text)
	separator := " "
	if flag == Restore {
		separator, value = "=", PointSource
	}
	for n := 2; ; n++ {
		next := fmt.Sprintf("%s:%d", value, n)
		if !slices.Contains(spent, flag+" "+next) {
			return flag + separator + next
		}
	}
}

func parseChoices(all []string) (savepoint.Choices, error) {
	of := map[string][]string{}
	for _, text := range all {
		flag, value := splitChoice(text)
		of[flag] = append(of[flag], value)
	}
	c, err := savepoint.ParseChoices(of[DropState], of[RenameState], of[WriteAgain])
	c.Restore = of[Restore] != nil
	c.Keep = of[KeepState]
	return c, err
}

// unspent returns the choices that have yet to have their effect.
func (r *run) unspent(spent []string) (savepoint.Choices, error) {
	return parseChoices(append(without(r.opt.Choices, spent), r.again...))
}

// spend adds the run's choices to those that are spent. None is ever forgotten: a start without a flag, such as one with
// --drain, would else let the next one drop what the step has gathered since.
func (r *run) spend(spent []string) []string { return append(spent, without(r.opt.Choices, spent)...) }

// leftOver tells of the choices that are given and have no effect; "" if there are none.
func (r *run) leftOver(spent []string) string {
	const passedOver = "was for an earlier start, and is passed over"
	var all []string
	fresh := append(without(r.opt.Choices, spent), r.again...)
	for _, text := range slices.Compact(slices.Sorted(slices.Values(r.opt.Choices))) {
		source := sourceOf([]string{text})
		switch {
		case slices.Contains(fresh, text):
		case source != "":
			all = append(all, fmt.Sprintf("%s=%s %s", Restore, savepoint.File(source), passedOver))
		default:
			typed := strings.Replace(text, Restore+" ", Restore+"=", 1)
			again := renewed(text, spent)
			all = append(all, fmt.Sprintf("%s %s (to apply it again, write %s)", typed, passedOver, again))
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
