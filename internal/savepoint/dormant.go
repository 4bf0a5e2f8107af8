package savepoint

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// The state of a step that a program no longer has is dormant. It stays in the manifest under the
// step's name, and one task carries its entries from savepoint to savepoint. A later step of that
// name resumes it, with a warning: the input in between has passed it by.

// MaxDormant is how many bytes of entries one step may leave dormant. One task holds them in memory.
const MaxDormant = 256 << 20

// IsDormant reports whether the program that wrote the state did not have the step.
func (s *Step) IsDormant() bool { return !s.DormantSince.IsZero() }

// leftOver notes a step with state that no step of the program takes, and that the user has not dropped.
// Leaves tells of the output that it has staged.
func (c *comparison) leftOver(old *Step, leaves string) {
	drop := "--drop-state " + old.Name
	if leaves != "" {
		drop += "; " + leaves
	}
	if reason := c.againstDormancy(old); reason != "" {
		c.used[old.Name+"."] = true
		c.note(old.Name, Refused, "no step takes its state: %s; or give the state up with %s", reason, drop)
		return
	}
	c.dormant = append(c.dormant, old.Name)
	if old.IsDormant() {
		c.note(old.Name, Dormant, stillDormant+"%s: to delete its state, give %s", old.since(), drop)
		return
	}
	c.note(old.Name, Dormant, "the program has no such step, and its state is kept: to delete it, give %s", drop)
}

// stillDormant begins the detail of state that was dormant before, and so of no change.
const stillDormant = "since "

func (s *Step) since() string { return s.DormantSince.UTC().Format(time.DateTime + " MST") }

// againstDormancy returns why some state cannot become dormant, with the remedies that keep it; "" if it can.
func (c *comparison) againstDormancy(old *Step) string {
	renames := c.suggest(old)
	rename := "if the step has a new name, say " + strings.Join(renames, " or ")
	keep := "; if it is removed, keep the state dormant with --keep-state " + old.Name
	obstacle := c.dormancyObstacle(old)
	switch {
	case obstacle != "" && len(renames) > 0:
		return rename
	case obstacle != "":
		return obstacle
	case old.IsDormant() || old.isMirror() || slices.Contains(c.Keep, old.Name):
		return ""
	case len(renames) > 0:
		return rename + keep
	case old.Staged:
		return "it may have records that are not published: drain the job before you remove it" + keep
	}
	former := c.formerNamesake(old)
	if former == "" {
		return ""
	}
	if !c.matchesOwnState(former) {
		return fmt.Sprintf("it was called %q before: if this is that step, say --rename-state %s=%[1]s",
			former, old.Name) + keep
	}
	return fmt.Sprintf("it was called %q before, and another step has had that name since: to give the state back, "+
		"say --rename-state %s=%[1]s, and rename or drop the state of that other step", former, old.Name) + keep
}

// matchesOwnState reports whether a step of the program finds state under its own name.
func (c *comparison) matchesOwnState(step string) bool {
	return c.Was(step) == step && c.was.Step(step) != nil
}

// dormancyObstacle returns why some state cannot be dormant whatever the user says; "" if it can.
func (c *comparison) dormancyObstacle(old *Step) string {
	switch {
	case c.named(old.Name) != nil || c.named(old.Name+CombineSuffix) != nil:
		return "another step has its name now, so keep it under a new one with --rename-state " + old.Name + "=NEW"
	case old.Bytes > MaxDormant && !old.IsDormant():
		return fmt.Sprintf("it has %d MiB, and at most %d MiB can stay dormant, so keep the step",
			old.Bytes>>20, MaxDormant>>20)
	}
	return ""
}

// suggest returns the flags that give some state to a new step of the same kind. A task that does not
// know a step leaves that to the step's own tasks.
func (c *comparison) suggest(old *Step) (flags []string) {
	if c.was == nil {
		return nil
	}
	for _, s := range c.now {
		otherConnector := s.Connector != old.Connector && s.Connector != "" && old.Connector != ""
		sameKind := s.Role == old.Role && s.Settings.Kind == old.Settings.Kind
		if s.Ignored || otherConnector || !sameKind {
			continue
		}
		if c.was.Step(c.Was(s.Name)) == nil && (s.Unseen || s.holdsValues()) {
			flags = append(flags, "--rename-state "+old.Name+"="+s.Name)
		}
	}
	return flags
}

// Staleness returns the warning for a step that resumes this state; "" if the state was not dormant.
func (s *Step) Staleness() string {
	if !s.IsDormant() || s.combines() || s.isMirror() {
		return ""
	}
	resumes := "it resumes state that was dormant since " + s.since()
	switch s.Role {
	case Source:
		return resumes + ", so it now reads the input of that time, which can be late"
	case Sink:
		return resumes + ", so its output lacks the records of that time"
	}
	return resumes + ", so its results lack the input of that time: to begin empty, give --drop-state " + s.Name
}
