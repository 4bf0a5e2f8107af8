package local

import (
	"regexp"
	"slices"
	"strings"
)

// Errors name the flags of package cli. A program that calls Run itself has options in their place.

// optionOf has the option of each flag that a remedy may name.
var optionOf = map[string]string{
	DropState:               "WithDropState",
	KeepState:               "WithKeepState",
	RenameState:             "WithRenameState",
	WriteAgain:              "WithWriteAgain",
	Restore:                 "WithRestore",
	"--restore-dry-run":     "WithRestoreDryRun",
	"--restore-point-every": "WithRestorePointEvery",
	"--from":                "WithSavepoint",
	"--if-lost":             "WithIfLost",
	"--max-record":          "WithMaxRecord",
	"--skip":                "WithSkip",
	"--no-output":           "WithoutOutput",
	"--dir":                 "WithDir",
	"--server":              "WithServer",
	"--creds":               "WithCredentials",
	"--ca":                  "WithCA",
	"--durability":          "WithDurability",
}

var flagName = regexp.MustCompile(`--[a-z][a-z-]*`)

// aDrain is how a program drains.
const aDrain = "askback.WithDrain(ctx.Done(), limit) until ctx ends"

// ofStops rewords the remedies of a stop that was no drain. Longer phrases come first.
var ofStops = strings.NewReplacer(
	"with --drain (askback.WithDrain)", "with "+aDrain,
	"with --drain", "with "+aDrain,
	"take --park (askback.WithPark) in place of --drain", "give it askback.WithPark",
	"(without --drain)", "(before any drain)",
	"(--drain-timeout, askback.WithDrain)", "(askback.WithDrain)",
	"(--plan prints", "(askback.Plan has",
	"--restore (askback.WithRestore)", "askback.WithRestore",
	"--restore-dry-run prints", "askback.WithRestoreDryRun reports",
)

// InGo returns the error of a run in the words of a program without the flags of package cli. A flag with a value does
// not read as a call, so a last line names its option.
func (c *Config) InGo(err error) error {
	if err == nil || c.Flags {
		return err
	}
	text := ofStops.Replace(err.Error())
	var legend []string
	for _, flag := range flagName.FindAllString(text, -1) {
		option := optionOf[flag]
		entry := flag + " is askback." + option
		if option != "" && !strings.Contains(text, option) && !slices.Contains(legend, entry) {
			legend = append(legend, entry)
		}
	}
	if len(legend) > 0 {
		text += "\nin Go, " + strings.Join(legend, ", ")
	}
	if text == err.Error() {
		return err
	}
	return reworded{err, text}
}

type reworded struct {
	error
	text string
}

func (e reworded) Error() string { return e.text }
func (e reworded) Unwrap() error { return e.error }
