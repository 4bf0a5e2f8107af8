package savepoint

import (
	"slices"
	"strings"
)

// Fields is the table of the plain fields that user code has changed, with one entry for each task. A step lists it
// only once a field has changed, so a new program does not declare it. Every step takes it, and checks it in the
// import.
const Fields = "Fields()"

func (t *Table) isFields() bool { return t.Name == Fields }

// fieldsTitle names that table in a sentence.
func (t *Table) fieldsTitle() string {
	if len(t.Fields) == 0 {
		return "the state in plain fields"
	}
	return "the state in plain fields (" + strings.Join(t.Fields, ", ") + ")"
}

// addFields adds the names of the fields that have changed in another task.
func (t *Table) addFields(names []string) {
	for _, name := range names {
		if !slices.Contains(t.Fields, name) {
			t.Fields = append(slices.Clip(t.Fields), name)
		}
	}
}

// compareFields notes what becomes of that table.
func (c *comparison) compareFields(old *Step, t *Table, s *Declared) {
	switch fate, name := c.fate(&s.Step, *t); {
	case fate == givenUp:
		c.used[name] = true
		c.noteDropped(s.Name, t.title(), name)
	case old.Tasks != s.Tasks:
		c.note(s.Name, Refused, "%s is not divided by the keys of the step's inputs, "+
			"so it cannot go from %d to %d tasks: keep their number, or give it up with --drop-state %s; "+
			"keyed state can be rescaled", t.title(), old.Tasks, s.Tasks, name)
	}
}
