package operator

import (
	"fmt"
	"slices"

	"github.com/askback/askback/internal/keyed"
	"github.com/askback/askback/internal/savepoint"
	"github.com/askback/askback/tuple"
)

// uses returns savepoint.Table.Use.
func (t *Table) uses() keyed.Use {
	switch {
	case t.Copied:
		return keyed.Tracked | keyed.Broadcast
	case t.Homes != nil:
		return t.Homes.Uses()
	}
	return 0
}

// strays reports whether tuples have used entries of other keys than their own.
func (t *Table) strays() bool { return t.Homes != nil && t.Homes.Use.Has(keyed.Subkeys) }

// tracked reports whether the table is the one that its homes are of.
func (t *Table) tracked() bool { return t.Homes != nil && t.Rows.Homes() == t.Homes }

func (t *Table) homeOf(r Row) (home keyed.Home) {
	if t.Homes != nil {
		home = t.Homes.Of(t.Rows, r)
	}
	return home
}

// place tells which tasks import an entry. While a table is copied that must not depend on what can
// change, or a revision would miss the task that has the entry.
func (o *outlet) place(e *Entry) {
	e.Scope, e.Hash, e.Claim = o.Scope, o.home.Hash, o.home.Claim
	switch {
	case o.Copied:
		e.Claim = keyed.Copied
	case o.Homes == nil:
		e.Hash = tuple.Hash(e.Key)
	case e.Claim == keyed.Known || e.Claim == keyed.Shared || e.Claim == keyed.Unknown && o.Homes.Alike():
		e.Scope = OfKey
	}
	// A key that is not routed here shows that the state goes by other keys than the input.
	if e.Scope == OfKey && savepoint.Owner(e.Hash, o.tasks) != o.task {
		e.Scope, e.Claim = OfTask, keyed.Unknown
	}
	if e.Scope == OfTask {
		e.Hash = savepoint.TaskHash(o.task, o.tasks)
	}
}

// An arrival is what a task learns of a table from the entries of all tasks.
type arrival struct {
	unknown bool     // some are keyed.Unknown
	known   bool     // some are keyed.Known
	copies  []uint64 // the sum of the hashes of the keys that each earlier task had by a broadcast
}

// see looks at an entry, whichever task it is for.
func (t *importer) see(e *Entry, tasks int) {
	t.unknown, t.known = t.unknown || e.Claim == keyed.Unknown, t.known || e.Claim == keyed.Known
	from, of := int(uint32(e.Hash)), int(e.Hash>>32)
	if e.Claim != keyed.Copied || of == tasks || e.Revises && !e.Gone {
		return
	}
	if t.copies == nil {
		t.copies = make([]uint64, min(of, 1<<16))
	}
	sum := tuple.Hash(e.Key) | 1
	if e.Gone {
		sum = -sum
	}
	if from < len(t.copies) {
		t.copies[from] += sum
	}
}

// enter comes before an entry is imported.
func (t *importer) enter(e *Entry) {
	if t.Homes != nil {
		t.Homes.Caller().ForImport(keyed.Home{Hash: e.Hash, Claim: e.Claim})
	}
}

// leave follows it. Two tasks may each have had an entry of one key, for tuples of different keys.
func (t *importer) leave(e *Entry) error {
	if t.Homes == nil {
		return nil
	}
	if t.Homes.Caller().ForNobody(); t.tracked() && !e.Revises && !t.Homes.Made() {
		return fmt.Errorf("step %q: %s has entries that tuples of several keys share, so two tasks have had one of the same key: "+
			`give the step as many tasks as before, or use "askback edit" on a savepoint to delete these`, e.Step, e.Table)
	}
	return nil
}

// end follows the last entry.
func (t *importer) end() error {
	if t.tracked() && t.unknown {
		t.step.unknown = append(t.step.unknown, t.Name)
	}
	if t.tracked() && t.known {
		t.step.known = append(t.step.known, t.Name)
	}
	if slices.ContainsFunc(t.copies, func(sum uint64) bool { return sum != t.copies[0] }) {
		return fmt.Errorf("step %q: a broadcast has written %s, and the tasks differ in its keys: give the step as many tasks as before (%d)",
			t.step.Name, t.Name, len(t.copies))
	}
	return nil
}

// Inherit follows Import. It takes over what is known of a step's maps as a whole.
func (x *Instance) Inherit(was, now *savepoint.Step) {
	s := x.steps[slices.IndexFunc(x.steps, func(s *step) bool { return s.Name == now.Name })]
	for _, t := range x.tables(s) {
		old := was.Table(t.Name)
		if old != nil && old.Use.Has(keyed.Batched) && slices.Contains(s.known, t.Name) { // also if all have gone to other tasks
			if t.Homes.Note(keyed.Batched); now.Tasks > 1 && (was.Tasks != now.Tasks || old.Use.Has(keyed.Guessed)) {
				t.Homes.Note(keyed.Guessed)
			}
		}
		if old == nil || !t.tracked() || t.Rows.Len() == 0 && !slices.Contains(s.unknown, t.Name) {
			continue
		}
		t.Homes.Note(old.Use &^ (keyed.Tracked | keyed.Guessed | keyed.HasShared | keyed.HasUnknown))
		if old.Scope == OfTask && t.Homes.Alike() && slices.Contains(s.unknown, t.Name) { // a release tells no more
			t.Homes.Note(keyed.Subkeys)
		}
		moved := was.Tasks != now.Tasks || old.Use.Has(keyed.Guessed)
		if moved && now.Tasks > 1 && t.Homes.Alike() && slices.Contains(s.unknown, t.Name) {
			t.Homes.Note(keyed.Guessed)
		}
		if s.rerouted || regrouped(was, now) {
			t.Homes.Forget()
		}
	}
}

// regrouped reports whether a step gets its tuples by other keys, as one with a single task may.
func regrouped(was, now *savepoint.Step) bool {
	return slices.ContainsFunc(was.Settings.Keys, func(key string) bool { return key != "" && !slices.Contains(now.Settings.Keys, key) })
}
