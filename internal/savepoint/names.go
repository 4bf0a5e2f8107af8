package savepoint

import (
	"maps"
	"slices"
)

// A job remembers the former names of its steps, so that a rollback after a rename needs no flag.

// maxFormerNames is how many of them it remembers for one step.
const maxFormerNames = 8

// withFormerNames returns the choices with a rename for each step that the program calls by a former name.
// The user's word on either name comes first, and a name that has state of its own is never taken.
func (c Choices) withFormerNames(was *Manifest, now []Declared) Choices {
	all := &comparison{was: was, now: now, Choices: c}
	all.Rename = maps.Clone(c.Rename)
	for i := range was.Steps {
		old := &was.Steps[i]
		if all.named(old.Name) != nil || all.Was(old.Name) != old.Name || slices.Contains(c.Keep, old.Name) {
			continue
		}
		former := all.formerNamesake(old)
		if former == "" || was.Step(former) != nil || all.Was(former) != former {
			continue
		}
		all.rename(old.Name, former)
	}
	return all.Choices
}

func (c *Choices) rename(was, is string) {
	if c.Rename == nil {
		c.Rename = map[string]string{}
	}
	c.Rename[was] = is
}

// formerNamesake returns the step of the program that has a former name of an old step, and its kind; "" if none has.
func (c *comparison) formerNamesake(old *Step) string {
	if c.was == nil {
		return ""
	}
	for _, name := range c.was.FormerNames[old.Name] {
		s := c.named(name)
		if s != nil && s.Settings.Kind == old.Settings.Kind && (s.Role == Source) == (old.Role == Source) {
			return name
		}
	}
	return ""
}

// formerNames returns Manifest.FormerNames for the program; nil if no step has any.
func (c *comparison) formerNames() map[string][]string {
	var all map[string][]string
	remember := func(step, was string) {
		names := slices.Concat([]string{was}, c.was.FormerNames[was])
		names = slices.DeleteFunc(names, func(name string) bool { return name == step })
		if len(names) == 0 {
			return
		}
		if all == nil {
			all = map[string][]string{}
		}
		all[step] = names[:min(len(names), maxFormerNames)]
	}
	for _, s := range c.now {
		was := c.Was(s.Name)
		if c.was.Step(was) != nil {
			remember(s.Name, was)
		}
	}
	for _, name := range c.dormant {
		remember(name, name)
	}
	return all
}
