package savepoint

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/askback/askback/internal/base/withhold"
)

// Compare returns what becomes of the state that was, if a program begins from it. The changes are sorted by step.
func Compare(was *Manifest, now []Declared, choices Choices) Changes {
	c := &comparison{was: was, now: now, Choices: choices}
	c.walk(was)
	for i := range now {
		if s := &now[i]; !c.matched[s.Name] {
			c.added(s)
		}
	}
	c.checkExchanges()
	c.checkSinks()
	c.checkLoads()
	c.checkChoices()
	slices.SortStableFunc(c.all, func(a, b Change) int { return strings.Compare(a.Step, b.Step) })
	return c.all
}

// CompareSome is Compare for some of the steps that were.
func CompareSome(some *Manifest, now []Declared, choices Choices) Changes {
	c := &comparison{now: now, Choices: choices}
	c.walk(some)
	return c.all
}

type comparison struct {
	Choices
	was     *Manifest // nil if only a part is known
	now     []Declared
	all     Changes
	matched map[string]bool // the new steps that have an old one
	used    map[string]bool // the texts of Drop that name something, and "step." if that is not known for its parts

	converts map[string]bool // the new steps with a stream.Convert that applies
	dormant  []string        // the old steps whose state stays without a step

	// Texts of Drop: those that name what is new in a step, and what is gone with nothing new in its place.
	additions, gone []string

	links    map[link]bool   // of the program; see hasLink
	unlinked map[string]bool // see hasLostLink
}

func (c *comparison) walk(was *Manifest) {
	c.matched, c.used, c.converts = map[string]bool{}, map[string]bool{}, map[string]bool{}
	for i := range was.Steps {
		old := &was.Steps[i]
		heir := c.find(func(s *Step) bool { return c.from(s) == old.Name && s.combines() == old.combines() })
		if heir == nil {
			c.unclaimed(old)
			continue
		}
		c.matched[heir.Name] = true
		if old.Staleness() != "" {
			c.note(heir.Name, Warning, "%s", old.Staleness())
		}
		c.compare(old, heir)
	}
}

func (c *comparison) find(is func(*Step) bool) *Declared {
	for i := range c.now {
		if is(&c.now[i].Step) {
			return &c.now[i]
		}
	}
	return nil
}

func (c *comparison) named(name string) *Declared {
	return c.find(func(s *Step) bool { return s.Name == name })
}

// note adds a change, unless another table has had the same.
func (c *comparison) note(step string, a Action, format string, args ...any) {
	if change := (Change{step, a, fmt.Sprintf(format, args...)}); !slices.Contains(c.all, change) {
		c.all = append(c.all, change)
	}
}

// holdsValues reports whether a step has more state than a clock.
func (s *Step) holdsValues() bool {
	return slices.ContainsFunc(s.Tables, func(t Table) bool { return !t.isClock() })
}

// unclaimed notes an old step that no new one takes the place of.
func (c *comparison) unclaimed(old *Step) {
	again, dropped := c.named(old.Name), slices.Contains(c.Drop, old.Name)
	_, renamed := c.Rename[old.Name]
	leaves := old.Leaves
	if again != nil && again.Leaves == leaves { // it publishes them
		leaves = ""
	}
	switch {
	case dropped && again != nil && c.from(&again.Step) == "" && again.Err == nil:
		c.matched[old.Name] = true
		c.note(old.Name, Dropped, "%s", cmp.Or(leaves, begins(&again.Step), "it begins empty"))
	case dropped:
		c.note(old.Name, Dropped, "%s", leaves)
	case old.combines():
		c.uncombined(old)
	case renamed && c.named(c.Rename[old.Name]) == nil: // for checkChoices
	case !old.holdsValues():
		c.note(old.Name, Removed, "%s", leaves)
	default:
		c.leftOver(old, leaves)
	}
}

// uncombined notes a step that has combined values, and has no successor.
func (c *comparison) uncombined(old *Step) {
	owner := c.find(func(s *Step) bool { return c.Was(s.Name) == old.owner() })
	if owner == nil || owner.Err != nil { // it shares the fate of its owner
		return
	}
	t := old.Table(Combined)
	if c.absorbed(&owner.Step, c.now) == old.Name && (owner.Unseen || t == nil || c.compareValues(old.owner(), t, owner)) {
		c.note(owner.Name, Kept, "with the values that Combine held")
		c.compareKeys(old, owner)
		return
	}
	c.note(owner.Name, Refused, "Combine has held values back, which the step cannot take now: remove Combine before other changes to the step, "+
		"or give these values up with --drop-state %s", old.Name)
}

// unprepared words why a step cannot be prepared. The error is the user's own.
func unprepared(err error) string {
	return "it cannot be prepared: " + withhold.Passwords(strings.TrimSpace(err.Error()))
}

func (c *comparison) added(s *Declared) {
	switch {
	case s.Err != nil:
		c.note(s.Name, Refused, "%s", unprepared(s.Err))
	case s.combines():
		if c.matched[s.owner()] && c.was.Step(c.Was(s.owner())) != nil {
			c.note(s.owner(), Added, "Combine")
		}
	default:
		c.note(s.Name, Added, "%s", begins(&s.Step))
	}
}

// begins tells how a step begins without state.
func begins(s *Step) string {
	switch {
	case s.Role == Source:
		return "it reads its input from the start"
	case s.Role != Sink && s.holdsValues():
		return "it begins empty"
	}
	return ""
}

func (c *comparison) checkSinks() {
	var steps []Step
	for _, s := range c.now {
		steps = append(steps, s.Step)
	}
	c.all = append(c.all, slices.DeleteFunc(c.RefusedSinks(c.was, steps), func(ch Change) bool { return c.named(ch.Step).Ignored })...)
}

// checkLoads refuses to part a loaded table from its sources. It would stay empty, or mix two inputs.
func (c *comparison) checkLoads() {
	for _, s := range c.now {
		var flags []string
		for _, name := range append([]string{s.Name}, s.Settings.Loads...) {
			if old := c.was.Step(c.Was(name)); old != nil && !slices.Contains(c.Drop, old.Name) {
				flags = append(flags, "--drop-state "+old.Name)
			}
		}
		if len(flags) > 0 && len(flags) <= len(s.Settings.Loads) {
			c.note(s.Name, Refused, "a loaded table and its sources begin anew only together: to load it again, add %s", strings.Join(flags, " "))
		}
	}
}

// checkChoices refuses those that name nothing: they may be mistyped.
func (c *comparison) checkChoices() {
	var renames []string
	for _, was := range slices.Sorted(maps.Keys(c.Rename)) {
		is := c.Rename[was]
		if renames = append(renames, was+"="+is); c.was.Step(was) == nil {
			c.note(was, Refused, "--rename-state %s=%s: the state has no step %q: correct the flag, or leave it out", was, is, was)
		} else if c.named(is) == nil {
			c.note(was, Refused, "--rename-state %s=%s: the program has no step %q: correct the flag", was, is, is)
		}
	}
	if _, err := ParseChoices(c.Drop, renames, c.Again); err != nil {
		c.note("", Refused, "%s", strings.ReplaceAll(err.Error(), "\n", "; "))
	}
	for _, name := range c.Drop {
		switch step, part, _ := strings.Cut(name, "."); {
		case c.was.Step(step) == nil:
			c.note(step, Refused, "--drop-state %s: the state has no step %q: correct the flag, or leave it out", name, step)
		case name != step && name != step+FlightSuffix && !c.used[name] && !c.used[step+"."] && !slices.Contains(c.Drop, step):
			c.note(step, Refused, "--drop-state %s: nothing of the name %q would be lost: correct the flag, or leave it out", name, part)
		}
	}
	for _, name := range c.Keep {
		if c.was.Step(name) == nil {
			c.note(name, Refused, "--keep-state %s: the state has no step %[1]q: correct the flag, or leave it out", name)
		} else if slices.Contains(c.Drop, name) {
			c.note(name, Refused, "its state is both kept and dropped: leave one flag out")
		}
	}
	for _, name := range c.Again {
		if s := c.named(name); s == nil || s.Role == Source || s.Role != Sink && !s.Unseen {
			c.note(name, Refused, "--write-again %s: the program has no sink %q: correct the flag, or leave it out", name, name)
		}
	}
}
