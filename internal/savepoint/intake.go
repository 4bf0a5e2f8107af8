package savepoint

import (
	"maps"
	"slices"
	"strings"

	"github.com/askback/askback/internal/codec/shape"
	"github.com/askback/askback/internal/stored/meaning"
)

// A Declared is a step of the program that is to begin from some state.
type Declared struct {
	Step
	// Unseen marks a step that is not prepared here, so that its tables are unknown. Its own tasks compare them.
	Unseen bool
	// Ignored marks one that is Unseen, and only claims its state: it is another task's, or a sink that is not run.
	Ignored bool
	// Unprepared marks one whose writer is not prepared, so that the maps of package state which that opens are unknown.
	Unprepared bool
	// Err is why it cannot be prepared.
	Err error
	// Fit matches stored values to those of one of its tables, or to Combined; nil if it takes none of that name.
	Fit func(table string, stored shape.Form, drops func(path string) bool) *shape.Fit
	// Keys computes the keys of samples again; nil if the step has no input by key.
	Keys func(Samples) Verdict
	// Clocks are the steps that assign its event time.
	Clocks []string
}

// A step that combines values has the name of the step that it does so for, and CombineSuffix. It holds them in
// the table Combined. That step takes the table itself if the program combines no more.
const (
	CombineSuffix = "-combine"
	Combined      = "combined"
)

// Held is the table of the values that wait for event time. A fold that has lost ExpireAfter adds them at once.
const Held = "held"

// owner returns the name of the step that the user has declared for this one.
func (s *Step) owner() string {
	if s.combines() {
		return strings.TrimSuffix(s.Name, CombineSuffix)
	}
	return s.Name
}

func (s *Step) combines() bool { return s.Settings.Kind == meaning.Combine }

// from is Was, but a step that combines follows its owner.
func (c *Choices) from(s *Step) string {
	if !s.combines() {
		return c.Was(s.Name)
	}
	was := c.Was(s.owner())
	if is, renamed := c.Rename[was+CombineSuffix]; was == "" || renamed && is != s.Name || slices.Contains(c.Drop, was+CombineSuffix) {
		return ""
	}
	return was + CombineSuffix
}

// Inherits reports whether a step takes the place of an old one. One that combines counts as its owner.
func (c *Choices) Inherits(step string, combines bool, old *Step) bool {
	if combines {
		step = strings.TrimSuffix(step, CombineSuffix)
	}
	return c.Was(step) == old.owner()
}

// ResetsTime reports whether the event time that some steps assign begins anew.
func (c *Choices) ResetsTime(clocks []string) bool {
	return slices.ContainsFunc(clocks, func(name string) bool { return slices.Contains(c.Drop, name) })
}

// absorbed returns the name of the step whose combined values a step takes, if there was such a step.
func (c *Choices) absorbed(s *Step, all []Declared) string {
	combiner := Step{Name: s.Name + CombineSuffix, Settings: meaning.Step{Kind: meaning.Combine}}
	if s.combines() || slices.ContainsFunc(all, func(d Declared) bool { return d.Name == combiner.Name && d.combines() }) {
		return ""
	}
	return c.from(&combiner)
}

// fieldNames returns the texts of Drop that name a field in a table of a step.
func (c *Choices) fieldNames(s *Step, table, path string) []string {
	was := c.Was(s.owner())
	return []string{was + path, was + "." + table + path}
}

// DropsField returns the function that reports whether the user gives up a field in a table of a step.
func (c *Choices) DropsField(s *Step, table string) func(path string) bool {
	return func(path string) bool {
		return slices.ContainsFunc(c.fieldNames(s, table, path), func(name string) bool { return slices.Contains(c.Drop, name) })
	}
}

// A fate is what becomes of a stored table.
type fate uint8

const (
	taken    fate = iota
	givenUp       // by the user's word
	obsolete      // it holds no values, and the step has no use for it
	homeless
)

// fate tells what a step does with a stored table, and returns the text of Drop that names it.
func (c *Choices) fate(s *Step, t Table) (fate, string) {
	main, placed := t.serves(s.Settings.Kind), s.Table(t.Name) != nil
	name := c.from(s) + "." + strings.TrimSuffix(main[strings.LastIndex(main, " ")+1:], "()")
	// The tables of other steps than a Process depend on each other.
	switch alone := s.Settings.Kind == meaning.Process || t.isRaw() || t.isFields() || !placed && main == t.Name; {
	case alone && !t.isClock() && slices.Contains(c.Drop, name):
		return givenUp, name
	case placed, t.isFields():
		return taken, name
	case t.isClock() || main != t.Name:
		return obsolete, name
	}
	return homeless, name
}

// isClock reports whether a table holds only times of its step. What user code keeps by itself has the name of a method.
func (t *Table) isClock() bool { return t.Scope == OfStep && !strings.HasSuffix(t.Name, "()") }

// isRaw reports whether user code has opened the table's map by package state. The last word of its name is the map's.
func (t *Table) isRaw() bool { return strings.HasPrefix(t.Name, "state.Map[") }

// serves returns the table whose keys this one only notes times or changes of; else its own name.
func (t *Table) serves(kind meaning.Kind) string {
	state, note, _ := strings.Cut(t.Name, ".")
	switch {
	case t.isRaw():
		return strings.TrimSuffix(t.Name, " NextNumber()")
	case kind == meaning.Process && (note == "written" || note == "unstamped" || note == "fallback"):
		return state
	case folds(kind) && (t.Name == "changed" || t.Name == "spans"):
		return "results"
	}
	return t.Name
}

func folds(k meaning.Kind) bool {
	return k == meaning.Count || k == meaning.Reduce || k == meaning.Aggregate
}

// An Intake picks the entries for the steps of one task.
type Intake struct {
	choices         Choices
	steps, combined map[string]*Step // by the names that entries have
	takes           map[[2]string]bool
}

// NewIntake returns the intake of those steps of a program that are not Unseen.
func NewIntake(all []Declared, c Choices) *Intake {
	in := &Intake{choices: c, steps: map[string]*Step{}, combined: map[string]*Step{}, takes: map[[2]string]bool{}}
	for i := range all {
		if s := &all[i]; !s.Unseen {
			in.steps[c.from(&s.Step)], in.combined[c.absorbed(&s.Step, all)] = &s.Step, &s.Step
		}
	}
	delete(in.steps, "")
	delete(in.combined, "")
	return in
}

// Steps returns the names under which their entries are found, for a Reader.
func (in *Intake) Steps() []string {
	all := slices.AppendSeq(slices.AppendSeq([]string{}, maps.Keys(in.steps)), maps.Keys(in.combined))
	slices.Sort(all)
	return slices.Compact(all)
}

// Take reports whether an entry is for one of the steps, and gives it that step's name. One without a place is, too: Import
// refuses it.
func (in *Intake) Take(e *Entry) bool {
	s := in.steps[e.Step]
	if e.Scope == OfAny && e.Table == Combined && (s == nil || !s.combines()) {
		s = in.combined[e.Step]
	}
	if s == nil {
		return false
	}
	takes, known := in.takes[[2]string{e.Step, e.Table}]
	if !known {
		f, _ := in.choices.fate(s, Table{Name: e.Table, Scope: e.Scope})
		takes = f == taken || f == homeless
		in.takes[[2]string{e.Step, e.Table}] = takes
	}
	e.Step = s.Name
	return takes
}
