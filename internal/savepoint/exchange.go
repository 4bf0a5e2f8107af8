package savepoint

import (
	"maps"
	"slices"
	"strings"
)

// After two steps have exchanged their names, the earlier program and the later one have the same names.
// They are told apart by where those steps stand.

// A Position is where a step stands in its program. Releases 0.1 to 0.3 stored none.
type Position struct {
	// Order grows with each step that the program declares. It is at least 1.
	Order int      `json:"order"`
	Reads []string `json:"reads,omitempty"` // the steps before it
}

// After returns the position of a step that is fused with the named one, which has the position p.
func (p Position) After(step string) Position { return Position{Order: p.Order, Reads: []string{step}} }

// A link leads from a step to one that reads it.
type link struct{ from, to string }

// links returns those into a step. A step that combines values counts as the step that it does so for.
func (s *Step) links() (all []link) {
	for _, from := range s.Position.Reads {
		from = strings.TrimSuffix(from, CombineSuffix)
		if from != s.owner() {
			all = append(all, link{from, s.owner()})
		}
	}
	return all
}

// signs tell whether a program has exchanged the names of two steps.
type signs struct {
	swapped   bool // it has a link of one step under the name of the other
	kept      bool // it has a link of one step under that step's name alone
	reordered bool // it declares the two names in the other order
}

func (s signs) any() bool     { return s.swapped || s.reordered }
func (s signs) certain() bool { return s.swapped && !s.kept }

// signsOfExchange compares the positions of two steps that both the state and the program have.
func (c *comparison) signsOfExchange(a, b *Step) (found signs) {
	same := func(name string) string {
		if c.named(name) == nil {
			return c.Rename[name]
		}
		return name
	}
	exchanged := func(name string) string {
		switch name {
		case a.Name:
			return b.Name
		case b.Name:
			return a.Name
		}
		return same(name)
	}
	for i := range c.was.Steps {
		for _, l := range c.was.Steps[i].links() {
			kept := c.hasLink(link{same(l.from), same(l.to)})
			swapped := c.hasLink(link{exchanged(l.from), exchanged(l.to)})
			found.kept = found.kept || kept && !swapped
			found.swapped = found.swapped || swapped && !kept
		}
	}
	before := a.Position.Order - b.Position.Order
	now := c.named(a.Name).Position.Order - c.named(b.Name).Position.Order
	found.reordered = before*now < 0
	return found
}

func (c *comparison) hasLink(l link) bool {
	if c.links == nil {
		c.links = map[link]bool{}
		for i := range c.now {
			for _, own := range c.now[i].links() {
				c.links[own] = true
			}
		}
	}
	return c.links[l]
}

// rival returns the old step of a name if the program has both names, and that one could take the state of old.
func (c *comparison) rival(old *Step, name string) *Step {
	other, heir := c.was.Step(name), c.named(name)
	if other == nil || other == old || heir == nil || c.named(old.Name) == nil {
		return nil
	}
	known := old.Position.Order > 0 && other.Position.Order > 0
	if !known || heir.Role != old.Role || heir.Settings.Kind != old.Settings.Kind || old.combines() {
		return nil
	}
	return other
}

// undecided reports whether the user has said nothing of two steps.
func (c *comparison) undecided(a, b *Step) bool {
	kept := slices.Contains(c.Keep, a.Name) || slices.Contains(c.Keep, b.Name)
	return !kept && c.matchesOwnState(a.Name) && c.matchesOwnState(b.Name)
}

// hadName reports whether a step was called like another one before.
func (m *Manifest) hadName(s, other *Step) bool {
	return slices.Contains(m.FormerNames[s.Name], other.Name)
}

// withExchangesUndone returns the choices with the renames of each two steps that had each other's names,
// and clearly have them again.
func (c Choices) withExchangesUndone(was *Manifest, now []Declared) Choices {
	all := &comparison{was: was, now: now, Choices: c}
	all.Rename = maps.Clone(c.Rename)
	for i := range was.Steps {
		old := &was.Steps[i]
		for _, name := range was.FormerNames[old.Name] {
			other := all.rival(old, name)
			if other == nil || !was.hadName(other, old) || !all.undecided(old, other) {
				continue
			}
			if all.signsOfExchange(old, other).certain() {
				all.rename(old.Name, other.Name)
				all.rename(other.Name, old.Name)
			}
		}
	}
	return all.Choices
}

// checkExchanges notes the steps that may get the state of another one.
func (c *comparison) checkExchanges() {
	for i := range c.was.Steps {
		old := &c.was.Steps[i]
		if !old.holdsValues() {
			continue
		}
		c.checkFormerNames(old)
		c.checkWayBack(old)
		c.checkNewExchange(old)
	}
}

// checkFormerNames refuses a step that may have its former name again, which another step has had since.
func (c *comparison) checkFormerNames(old *Step) {
	for _, name := range c.was.FormerNames[old.Name] {
		other := c.rival(old, name)
		if other != nil && c.undecided(old, other) && c.signsOfExchange(old, other).any() {
			c.note(old.Name, Refused, "it was called %q before, and the two names have changed places: "+
				"if this program calls it %[1]q again, say --rename-state %[2]s=%[1]s; "+
				"if only the code has moved, say --keep-state %[2]s", name, old.Name)
		}
	}
}

// checkWayBack warns of a rename that a rollback would not show.
func (c *comparison) checkWayBack(old *Step) {
	other := c.rival(old, c.Rename[old.Name])
	if other != nil && !c.signsOfExchange(old, other).any() {
		c.note(other.Name, Warning, "the earlier program has the same names in the same places, so a rollback "+
			"cannot be recognized: give it --rename-state %s=%s", other.Name, old.Name)
	}
}

// checkNewExchange refuses two steps that seem to have exchanged their names for the first time.
func (c *comparison) checkNewExchange(old *Step) {
	if !c.hasLostLink(old.Name) {
		return
	}
	for i := range c.was.Steps {
		other := c.rival(old, c.was.Steps[i].Name)
		if other == nil || c.was.hadName(old, other) || !c.undecided(old, other) {
			continue
		}
		if c.signsOfExchange(old, other).certain() {
			c.note(old.Name, Refused, "it has changed places with %q, and would keep its state by name: "+
				"if the two have exchanged their names, say --rename-state %[2]s=%[1]s; "+
				"if only the code has moved, say --keep-state %[2]s", other.Name, old.Name)
		}
	}
}

// hasLostLink reports whether the program lacks a link that led to or from a step.
func (c *comparison) hasLostLink(step string) bool {
	if c.unlinked == nil {
		c.unlinked = map[string]bool{}
		for i := range c.was.Steps {
			for _, l := range slices.DeleteFunc(c.was.Steps[i].links(), c.hasLink) {
				c.unlinked[l.from], c.unlinked[l.to] = true, true
			}
		}
	}
	return c.unlinked[step]
}
