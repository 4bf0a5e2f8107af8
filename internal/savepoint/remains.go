package savepoint

import (
	"slices"
	"strings"
	"time"
)

// Recalling returns the choices with those that follow from the job's history: a step gets its state
// back under a former name, and goes on without what an upgrade had added to it. A cache that does not fit is dropped.
func (c Choices) Recalling(was *Manifest, now []Declared) Choices {
	c = c.withFormerNames(was, now).withExchangesUndone(was, now)
	return c.withoutStaleCaches(was, now).withoutAdditions(was, now)
}

// Remains are what one task keeps of a savepoint beside the state of its steps.
type Remains struct {
	// Manifest has dormant steps, FormerNames, NewSteps and Additions.
	Manifest Manifest
	// Names has the name of each of those steps, by the name that its entries have in the savepoint.
	Names map[string]string
}

// RemainsOf returns the remains for the first task of an operator, whose steps are those that are not Ignored.
// The job's keeper also gets the steps that no operator has. The program must not refuse the state.
func RemainsOf(was *Manifest, now []Declared, choices Choices, keeper bool) *Remains {
	c := &comparison{was: was, now: now, Choices: choices}
	c.walk(was)
	r := &Remains{Names: map[string]string{}}
	for _, s := range now {
		old := c.Was(s.Name)
		if s.Ignored || s.combines() {
			continue
		}
		r.remember(s.Name, c.additionsOf(old))
		if c.setsAside(old) {
			r.keep(c, old, c.copyName(old))
		}
	}
	if !keeper {
		return r
	}
	r.Manifest.FormerNames, r.Manifest.NewSteps = c.formerNames(), c.newSteps()
	for _, name := range c.dormant {
		r.remember(name, was.Additions[name])
		r.keep(c, name, name)
	}
	return r
}

// HasHistory reports whether there are former names, new steps or additions to remember.
func (r *Remains) HasHistory() bool {
	m := &r.Manifest
	return len(m.FormerNames)+len(m.NewSteps)+len(m.Additions) > 0
}

func (r *Remains) remember(step string, additions []string) {
	if len(additions) > 0 {
		r.Manifest.addAdditions(map[string][]string{step: additions})
	}
}

// keep keeps an old step dormant under a name, with the step that has combined values for it.
func (r *Remains) keep(c *comparison, was, name string) {
	for _, s := range c.was.Steps {
		if s.owner() != was || slices.Contains(c.Drop, s.Name) {
			continue
		}
		kept := name + strings.TrimPrefix(s.Name, was)
		r.Names[s.Name] = kept
		s.Name = kept
		if !s.IsDormant() {
			s.DormantSince = c.was.moment()
		}
		s.Dead, s.Dropped = 0, 0 // they are counted where the step has run
		r.Manifest.Steps = append(r.Manifest.Steps, s)
	}
}

// moment returns when the savepoint was taken. It is never the zero time.
func (m *Manifest) moment() time.Time {
	if m.Created.IsZero() {
		return time.Unix(0, 0).UTC()
	}
	return m.Created
}
