package savepoint

import (
	"fmt"
	"slices"
	"strings"

	"github.com/askback/askback/internal/stored/meaning"
)

// A job remembers which fields and states its upgrades have added to a step. A rollback removes
// them again, and can pass no flag. So the step goes on without them, and a copy of its state as it
// was stays dormant under another name. No step resumes that copy by itself.

// maxAdditions is how many of them a job remembers for one step.
const maxAdditions = 64

// withoutAdditions returns the choices with each addition set aside that the program no longer has.
func (c Choices) withoutAdditions(was *Manifest, now []Declared) Choices {
	if len(was.Additions) == 0 {
		return c
	}
	trial := &comparison{was: was, now: now, Choices: c}
	trial.walk(was)
	for _, text := range trial.gone {
		step, part, _ := strings.Cut(text, ".")
		old := was.Step(step)
		if old != nil && old.Bytes <= MaxDormant && slices.Contains(was.Additions[step], part) {
			c.Drop = append(slices.Clip(c.Drop), text)
			c.aside = append(slices.Clip(c.aside), text)
		}
	}
	return c
}

// newSteps returns Manifest.NewSteps for the program. A move that keeps all steps, such as a rescale, keeps the list.
func (c *comparison) newSteps() (added []string) {
	ran := func(s Step) bool { return !s.IsDormant() }
	if !slices.ContainsFunc(c.was.Steps, ran) { // the job begins empty
		return nil
	}
	renamed := false
	for _, s := range c.now {
		old := c.was.Step(s.Name)
		switch {
		case old != nil && ran(*old):
		case c.Was(s.Name) != s.Name && c.Was(s.Name) != "":
			renamed = true
		default:
			added = append(added, s.Name)
		}
	}
	removed := slices.ContainsFunc(c.was.Steps, func(s Step) bool { return ran(s) && c.named(s.Name) == nil })
	if added == nil && !renamed && !removed {
		return c.was.NewSteps
	}
	return added
}

// noteAddition notes a field or a state that is new in a step, by the text of Drop that names it.
func (c *comparison) noteAddition(text string) { c.additions = append(c.additions, text) }

// noteNewStates notes the states that user code has opened in a step, and not in the old one.
func (c *comparison) noteNewStates(old *Step, s *Declared) {
	for _, t := range newStates(old, &s.Step) {
		_, text := c.fate(&s.Step, t)
		c.noteAddition(text)
	}
}

func newStates(old, now *Step) (all []Table) {
	for _, t := range now.Tables {
		named := t.isRaw() || now.Settings.Kind == meaning.Process && !strings.Contains(t.Name, ".")
		if named && old.Table(t.Name) == nil {
			all = append(all, t)
		}
	}
	return all
}

// noteDropped notes a part of a step's state that the step goes on without. Texts are those of Drop that name it.
func (c *comparison) noteDropped(step, part string, texts ...string) {
	i := slices.IndexFunc(texts, func(text string) bool { return slices.Contains(c.aside, text) })
	if i < 0 {
		c.note(step, Dropped, "%s", part)
		return
	}
	was, _, _ := strings.Cut(texts[i], ".")
	c.note(step, Dormant, "%s, which an upgrade had added: the state as it was is kept as %q: "+
		"to delete that, give --drop-state %[2]s", part, c.copyName(was))
}

// setsAside reports whether a step goes on without a part of the state that it had under a name.
func (c *comparison) setsAside(was string) bool {
	return slices.ContainsFunc(c.aside, func(text string) bool { return strings.HasPrefix(text, was+".") })
}

// copyName returns the name for the dormant copy of an old step.
func (c *comparison) copyName(was string) string {
	name := was + "-old"
	for n := 2; c.was.Step(name) != nil || c.named(name) != nil; n++ {
		name = fmt.Sprintf("%s-old%d", was, n)
	}
	return name
}

// additionsOf returns Manifest.Additions for the step that takes the place of an old one.
func (c *comparison) additionsOf(was string) []string {
	all := slices.Clone(c.was.Additions[was])
	for _, text := range c.additions {
		part, own := strings.CutPrefix(text, was+".")
		if own && !slices.Contains(all, part) {
			all = append(all, part)
		}
	}
	return all[max(0, len(all)-maxAdditions):]
}
