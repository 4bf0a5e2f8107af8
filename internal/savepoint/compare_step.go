package savepoint

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/askback/askback/internal/codec/shape"
	"github.com/askback/askback/internal/stored/meaning"
)

// compare notes what becomes of a step's state in the step that takes its place.
func (c *comparison) compare(old *Step, s *Declared) {
	if s.Unseen || old.Stuck != "" {
		c.used[old.Name+"."] = true
	}
	if s.Ignored || old.Stuck != "" { // see checkSinks
		return
	}
	if s.combines() { // whatever else is true of it, its owner has too
		if t := old.Table(Combined); t != nil && !s.Unseen {
			c.compareValues(old.owner(), t, s)
		}
		c.compareKeys(old, s)
		return
	}
	if old.Finished && folds(old.Settings.Kind) && !old.Settings.Expires && !old.Settings.Running && old.Entries > 0 && !slices.Contains(c.Keep, old.Name) { // of other steps only their tasks can tell
		c.note(s.Name, Refused, "it has emitted its final results, since its input had ended, and would emit them again: accept that with --keep-state %s, or give its state up with --drop-state %[1]s", old.Name)
		return
	}
	if reason := obstacle(old, s); reason != "" {
		c.used[old.Name+"."] = true
		c.note(s.Name, Refused, "%s", reason)
		return
	}
	first := len(c.all)
	if old.Name != s.Name {
		c.note(s.Name, Renamed, "from %s", old.Name)
	}
	if old.Tasks != s.Tasks {
		c.note(s.Name, Rescaled, "%d -> %d tasks", old.Tasks, s.Tasks)
	}
	if s.Settings.Running && !old.Settings.Running {
		c.note(s.Name, Added, "Running: it first emits the result of each key that it has")
	}
	if s.Settings.Kind.Derived() {
		c.note(s.Name, Kept, computedAnew)
	}
	if old.TimeEnded {
		c.checkLiveInput(old, s)
	}
	for i := range old.Tables {
		c.compareTable(old, &old.Tables[i], s)
	}
	for _, t := range s.Tables {
		if main := t.serves(s.Settings.Kind); old.Table(t.Name) == nil && old.Table(main) != nil && t.Name != "changed" {
			c.note(s.Name, Added, "expiry: %s count as written now", keysOf(s, main))
		} else if old.Table(t.Name) == nil && s.Settings.Kind == meaning.Process && !strings.Contains(t.Name, ".") {
			c.note(s.Name, Added, "%s, which begins empty", t.title())
		}
	}
	c.noteNewStates(old, s)
	if c.all[first:].Err() == nil {
		c.compareMeaning(old, s)
	}
	if c.ResetsTime(s.Clocks) && (s.Table("clock") != nil || s.Table("process.time") != nil) {
		c.note(s.Name, Dropped, "its event time, which begins anew: a window that it has closed can be emitted again")
	}
	told := slices.ContainsFunc(c.all[first:], func(ch Change) bool {
		return ch.Action != Added && ch.Action != Dropped && ch.Action != Dormant && ch.Action != Removed && ch.Action != Warning
	})
	switch {
	case told:
	case !old.holdsValues() && s.holdsValues() && len(c.all) == first:
		c.note(s.Name, Added, "%s", cmp.Or(begins(&s.Step), "its state"))
	case slices.ContainsFunc(old.Tables, func(t Table) bool { f, _ := c.fate(&s.Step, t); return f == taken || s.Unseen }):
		c.all = slices.Insert(c.all, first, Change{Step: s.Name, Action: Kept})
	}
}

// checkLiveInput refuses a new source for a step that has let go of its state when its input ended.
func (c *comparison) checkLiveInput(old *Step, s *Declared) {
	if c.was == nil {
		return
	}
	had := sourcesOf(old, c.was.Step)
	isNew := func(source *Step) bool {
		earlier := c.was.Step(c.from(source))
		return earlier == nil || old.Position.Order > 0 && !slices.Contains(had, earlier)
	}
	declared := func(name string) *Step {
		if d := c.named(name); d != nil {
			return &d.Step
		}
		return nil
	}
	reason := "its input had ended, so " + LostAtEnd(old.Settings)
	switch {
	case !slices.ContainsFunc(sourcesOf(&s.Step, declared), isNew):
	case slices.Contains(c.Keep, old.Name):
		c.note(s.Name, Kept, "although %s", reason)
	default:
		c.note(s.Name, Refused, "%s: run the history again with the live source declared from the start, "+
			"or accept that with --keep-state %s", reason, old.Name)
	}
}

// sourcesOf returns the sources before a step. Named returns a step of the same program, or nil.
func sourcesOf(s *Step, named func(string) *Step) []*Step {
	found := []*Step{s}
	for i := 0; i < len(found); i++ {
		for _, name := range found[i].Position.Reads {
			if before := named(name); before != nil && !slices.Contains(found, before) {
				found = append(found, before)
			}
		}
	}
	return slices.DeleteFunc(found, func(s *Step) bool { return s.Role != Source })
}

// LostAtEnd returns what a step lets go of when event time ends, and live input would need; "" if nothing.
func LostAtEnd(s meaning.Step) string {
	switch {
	case s.Kind == meaning.Sessions:
		return "it has emitted all sessions, and new values do not continue them"
	case s.Kind == meaning.Join:
		return "it holds no values, and new ones find no partners among the earlier ones"
	case s.Kind == meaning.Enrich && s.Size != 0:
		return "all its rows have expired"
	}
	return ""
}

func keysOf(s *Declared, table string) string {
	if s.Settings.Kind == meaning.Process {
		return fmt.Sprintf("the keys of %q", table)
	}
	return "its keys"
}

// obstacle returns why a step can take none of some state, with the remedy; "" if it can.
func obstacle(old *Step, s *Declared) string {
	switch {
	case s.Err != nil:
		return unprepared(s.Err)
	case !old.holdsValues():
		return ""
	}
	var changes []string
	if !s.Unseen {
		changes = differences(old, &s.Step)
	}
	if len(changes) == 0 && old.Semantics != s.Semantics {
		changes = append(changes, fmt.Sprintf("it had Semantics(%.200q), and has %.200q now", old.Semantics, s.Semantics))
	}
	if len(changes) > 0 {
		return fmt.Sprintf("%s: declare the step as it was, or give its state up with --drop-state %s", strings.Join(changes, ", and "), old.Name)
	}
	return ""
}

// differences lists the settings that give the state another meaning. Every, Running and ExpireAfter of a fold give it none.
func differences(old, now *Step) (all []string) {
	a, b := old.Settings, now.Settings
	differ := func(what string, was, is any) {
		if was != is {
			all = append(all, fmt.Sprintf("%s was %v and is %v now", what, was, is))
		}
	}
	// A bolt of package topology is a sink only for as long as no other reads it.
	if a.Kind != "" || b.Kind != "" || old.Role == Source || now.Role == Source {
		differ("it", old.kind(), now.kind())
	}
	if len(all) > 0 {
		return all
	}
	if a.Kind != meaning.Process {
		differ("the type of its key", keys(a.Keys), keys(b.Keys))
	} else if old.Tasks > 1 || now.Tasks > 1 { // its states have keys of their own, so those of its inputs only choose the task
		differ("the type of its key", keys(slices.Compact(slices.Sorted(slices.Values(a.Keys)))), keys(slices.Compact(slices.Sorted(slices.Values(b.Keys)))))
	}
	if slices.ContainsFunc(old.Tables, func(t Table) bool { return t.isClock() && now.Table(t.Name) != nil }) {
		times := map[bool]string{false: "event time", true: "processing time"}
		differ("its time", times[a.Clocked], times[b.Clocked])
	}
	differ(cmp.Or(sizes[a.Kind], "the size of its windows"), a.Size, b.Size)
	if a.Every != a.Size || b.Every != b.Size {
		differ("the distance between its windows", a.Every, b.Every)
	}
	differ("its Lateness", a.Lateness, b.Lateness)
	differ("its Early", a.Early, b.Early)
	differ("the Offset of its windows", a.Offset, b.Offset)
	differ("the first day of its weeks", a.Weekday, b.Weekday)
	if differ("its time zone", a.Zone, b.Zone); a.Zone == b.Zone {
		differ("the offset of its time zone", a.ZoneOffset, b.ZoneOffset)
	}
	differ("the number of values in its windows", a.Values, b.Values)
	differ("the number of values between its windows", a.Stride, b.Stride)
	differ("its lower bound", a.Lower, b.Lower)
	differ("its upper bound", a.Upper, b.Upper)
	differ("the join", joins[[2]bool{a.Left, a.Right}], joins[[2]bool{b.Left, b.Right}])
	return all
}

var (
	sizes = map[meaning.Kind]string{
		meaning.Sessions: "the gap of its sessions",
		meaning.Enrich:   "the time for which a version is valid",
		meaning.Over:     "its range",
	}
	joins = map[[2]bool]string{{}: "Inner", {true, false}: "Left", {false, true}: "Right", {true, true}: "Full"}
)

func keys(layouts []string) string { return cmp.Or(strings.Join(layouts, " and "), "none") }

func (s *Step) kind() string {
	switch {
	case s.Role != "":
		return "a " + string(s.Role)
	case s.Settings.Kind == "":
		return "a step of no kind with state"
	}
	return fmt.Sprintf("of the kind %q", s.Settings.Kind)
}

// title names a table in a sentence.
func (t *Table) title() string {
	switch {
	case t.Timers:
		return fmt.Sprintf("the set of timers %q", t.Name)
	case t.isRaw():
		return "the " + t.Name
	case t.isFields():
		return t.fieldsTitle()
	case t.Name == "Leave()": // no method of the user's
		return "its position"
	case strings.HasSuffix(t.Name, "()"):
		return "the result of " + t.Name
	case t.Key == "" && t.Name == "closed":
		return "its notes of what CloseIdle has emitted"
	case t.Key == "" && t.Name == "held" || strings.HasPrefix(t.Name, "process.held"):
		return "the queue of values that wait for event time"
	}
	return fmt.Sprintf("the state %q", t.Name)
}

func (c *comparison) compareTable(old *Step, t *Table, s *Declared) {
	if t.isFields() {
		c.compareFields(old, t, s)
		return
	}
	fate, name := c.fate(&s.Step, *t)
	now, own := s.Table(t.Name), t.serves(s.Settings.Kind) == t.Name
	unseen := s.Unseen || s.Unprepared && t.isRaw() && now == nil
	if unseen && fate != givenUp {
		fate, now, c.used[old.Name+"."] = taken, t, true
	}
	if s.Settings.Kind != meaning.Process && !t.isRaw() && fate != homeless && fate != givenUp {
		name = old.Name
	}
	switch {
	case fate == obsolete:
		if main := t.serves(s.Settings.Kind); !own && t.Name != "changed" && s.Table(main) != nil {
			c.note(s.Name, Removed, "expiry: %s are kept for good", keysOf(s, main))
		}
	case fate == givenUp:
		if c.used[name] = true; own {
			c.noteDropped(s.Name, t.title(), name)
		}
	case fate == homeless && t.Name == Held && c.compareValues(old.Name, t, s):
		c.note(s.Name, Kept, "with the values that waited for event time")
	case fate == homeless:
		if newStates(old, &s.Step) == nil {
			c.gone = append(c.gone, name)
		}
		c.note(s.Name, Refused, "the step has no place for %s: %s, or give that up with --drop-state %s", t.title(), keepIt(s, t), name)
	case !own:
	case t.Key != now.Key:
		c.note(s.Name, Refused, "the keys of %s were of the type %s and are of %s now: open it as it was, or give it up with --drop-state %s", t.title(), t.Key, now.Key, name)
	case t.Timers != now.Timers:
		c.note(s.Name, Refused, "%s is %s now: take another name for the new one, or give the old one up with --drop-state %s", t.title(), now.title(), name)
	case old.Tasks != s.Tasks && !t.divides(now, s.Tasks):
		why, cure := t.undivided(now, s.Tasks)
		c.note(s.Name, Refused, "%s %s, so it cannot go from %d to %d tasks: keep their number, %sor give it up with --drop-state %s",
			t.title(), why, old.Tasks, s.Tasks, cure, name)
	case !unseen:
		c.compareValues(old.Name, t, s)
	}
}

func keepIt(s *Declared, t *Table) string {
	if s.Settings.Kind == meaning.Process && !strings.ContainsAny(t.Name, ".(") {
		return "open it in the processor's method Open"
	}
	return "declare the step as it was"
}

// compareValues notes what becomes of the fields of a table, and reports whether the step has a place for the table.
// Forms that are no shapes are checked when their values are read.
func (c *comparison) compareValues(was string, t *Table, s *Declared) bool {
	form, known := shape.Parse(t.Form)
	if !known || s.Fit == nil {
		return s.Table(t.Name) != nil
	}
	fit := s.Fit(t.Name, form.Tagged(t.Tags), c.DropsField(&s.Step, t.Name))
	if fit == nil {
		return false
	}
	step, whole, in := s.owner(), was, ""
	if s.Settings.Kind == meaning.Process && !strings.Contains(t.Name, ".") {
		whole, in = was+"."+t.Name, fmt.Sprintf(" of %q", t.Name)
	} else if s.Settings.Kind == meaning.Join || s.Settings.Kind == meaning.Enrich {
		in = " on the " + t.Name
	}
	for _, by := range fit.Converted {
		c.converts[step] = true
		c.note(step, Converted, "%v -> %v", by.Old, by.New)
	}
	for _, w := range fit.Widened {
		c.note(step, Converted, "%s: %v -> %v", part(w.Path)+in, w.Was, w.Now)
	}
	for _, n := range fit.Narrowed {
		c.note(step, Converted, "%s: %v -> %v, if all values fit", part(n.Path)+in, n.Was, n.Now)
	}
	for _, paths := range fit.Renamed {
		c.note(step, Renamed, "%s to %s", part(paths[0])+in, paths[1][1:])
	}
	for _, path := range fit.Added {
		c.noteAddition(whole + path)
		c.note(step, Added, "field %s%s, which begins at zero", path[1:], in)
	}
	for _, path := range fit.Dropped {
		for _, name := range c.fieldNames(&s.Step, t.Name, path) {
			c.used[name] = true
		}
		c.noteDropped(step, "field "+path[1:]+in, c.fieldNames(&s.Step, t.Name, path)...)
	}
	for _, m := range fit.Misfits {
		what, drop := part(m.Path)+in, "all values up with --drop-state "+whole
		if m.Droppable {
			drop = "the field up with --drop-state " + whole + m.Path
		}
		switch {
		case m.Alike != nil:
			c.note(step, Refused, "stream.Convert cannot tell %v from %v, since both are stored as %v, and would convert its own results: "+
				"give the new type a field of another name, or leave Convert out", m.Alike.Old, m.Alike.New, m.Was)
		case m.Now == nil:
			if m.Droppable && len(fit.Added) == 0 {
				c.gone = append(c.gone, whole+m.Path)
			}
			c.note(step, Refused, "%s is gone from the type: keep it, convert the type with stream.Convert, or give %s", what, drop)
		default:
			c.note(step, Refused, "%s was stored as %.200s and is %.200s now: convert it with stream.Convert, or give %s", what, plain(m.Was), plain(m.Now), drop)
		}
	}
	return true
}

// part names what a path leads to.
func part(path string) string {
	if path == "" {
		return "each value"
	}
	return "field " + path[1:]
}

func plain(s *shape.Shape) string { return strings.ReplaceAll(s.String(), "~", "") }
