package savepoint

import "github.com/askback/askback/internal/keyed"

// undivided returns why a table cannot go to another number of tasks, in which it is declared as now;
// "" if it can. Cure is what the user can do about it, apart from keeping the number.
func (t *Table) undivided(now *Table, tasks int) (why, cure string) {
	const plain = "is not divided by the keys of the step's inputs"
	const load = `use "askback edit" on a savepoint to load its entries with a "group", `
	switch u := t.Use; {
	case t == now && u == 0 && t.isRaw(): // the step is Unseen
		return plain, "or, if it was stored in an earlier format behind GroupBy, " + load
	case !now.Use.Has(keyed.Tracked) && (t.Scope == OfTask || now.Scope == OfTask), u.Has(keyed.Unkeyed):
		return plain, ""
	case u.Has(keyed.Numbered):
		return "is used by the numbers of its entries, which would change", ""
	case u.Has(keyed.Keyed | keyed.Broadcast):
		return "is written by a broadcast, and also by other calls (At writes, Get does not) or after a look at keyed state", ""
	case u.Has(keyed.Guessed) && tasks == 1: // that takes a wrong guess back
	case u.Has(keyed.HasShared):
		return "has entries that tuples of several keys share",
			`or use "askback edit" on a savepoint to delete, or load with a "group", the entries that "askback state" marks so, `
	case (t.Scope == OfTask || now.Scope == OfTask) && (u.Has(keyed.HasUnknown) || !u.Has(keyed.Tracked)):
		return "has entries whose grouping key is unknown, " +
				"since they have an earlier format or a call without a key has made them",
			"or " + load
	case u.Has(keyed.Batched|keyed.Subkeys) && tasks > 1: // no task could tell a new key from one that has gone elsewhere
		return "has entries under other keys than the grouping key, and ExecuteFrame does not tell which tuples use them", "or " + load
	}
	return "", ""
}

func (t *Table) divides(now *Table, tasks int) bool {
	why, _ := t.undivided(now, tasks)
	return why == ""
}
