package listing

import (
	"context"
	"slices"

	"github.com/askback/askback/internal/connector/source"
)

// When the number of tasks changes, each new task inherits the notes of all old ones. Its first round lists everything,
// and adopts the cursors that all old tasks had passed. Whether an object beyond them was read, the note of its old
// task tells. The inherited notes are dropped when the task's own cursors have passed them.
//
// Until then an object that appears behind an inherited cursor can pass for one that was read. So the store is compared
// with the digests of the notes twice: in the first round, and in a last check before they are dropped.

// A lastCheck is the state of that check.
type lastCheck struct {
	due, done bool
	excused   map[ID]bool // objects that are read although they may be behind an inherited cursor
}

// excuse keeps an object that is read from being reported by the last check.
func (l *Lister) excuse(o *Object) {
	if len(l.inherited) > 0 {
		l.lastCheck.excused[o.ID] = true
	}
}

// found is what a check has seen behind one cursor of an inherited note.
type found struct {
	digest      digest
	count       int
	first, last string
}

func (l *Lister) inherit(notes *source.Notes) error {
	l.inherited = nil
	l.lastCheck = lastCheck{excused: map[ID]bool{}}
	for _, text := range notes.Inherited {
		n, err := decodeNote(text, l.Folder)
		if err != nil {
			return err
		}
		n.found = make([]found, len(n.spans))
		l.inherited = append(l.inherited, n)
		l.unordered = l.unordered || n.unordered
	}
	l.adopting = notes.Own == "" && len(l.inherited) > 0
	return nil
}

func (n *note) covers(o *Object) bool { return !n.spans[find(n.spans, o.Key)].cursor.before(o.stamp()) }

// ReadBefore reports whether an object of a group was read when the source had another number of tasks.
func (l *Lister) ReadBefore(o *Object, group string) bool {
	if len(l.inherited) == 0 || !l.spans[find(l.spans, o.Key)].cursor.before(o.stamp()) { // it is late, so it is new
		return false
	}
	return slices.ContainsFunc(l.inherited, func(n *note) bool {
		return n.covers(o) && source.Owner(group, n.tasks) == n.task
	})
}

// adopt returns the cursor of some keys that the first round has listed, and counts their objects for endAdoption.
func (l *Lister) adopt(r Round, after, last string, objects []Object) stamp {
	l.countCovered(r, objects)
	l.checkAdopted(r, objects)
	var cursor stamp
	for _, one := range l.inherited {
		reached := make([]stamp, one.tasks) // by each task of that number
		for _, n := range l.inherited {
			if n.tasks == one.tasks {
				reached[n.task] = later(reached[n.task], n.lowest(after, last))
			}
		}
		cursor = later(cursor, slices.MinFunc(reached, stamp.compare))
	}
	return cursor
}

// countCovered adds objects to what was found behind the inherited cursors, but for those that the task reads.
func (l *Lister) countCovered(r Round, objects []Object) {
	for i := range objects {
		o := &objects[i]
		if r.Known[o.ID] {
			l.excuse(o)
		}
		if o.Skip || l.lastCheck.excused[o.ID] {
			continue
		}
		for _, n := range l.inherited {
			if n.covers(o) {
				n.found[find(n.spans, o.Key)].add(o)
			}
		}
	}
}

// checkAdopted is checkNew for the first round, by the inherited notes.
func (l *Lister) checkAdopted(r Round, objects []Object) {
	moved := make([]bool, len(objects))
	for _, n := range l.inherited {
		reach := reachOf(n.spans)
		for i := range objects {
			o := &objects[i]
			moved[i] = moved[i] || !n.covers(o) && n.spans[find(n.spans, o.Key)].gotOldFile(o, reach)
		}
	}
	for i, o := range objects {
		if moved[i] && !o.Skip && !r.Known[o.ID] {
			l.reports.movedIn.add(r, o.Key)
		}
	}
}

func (f *found) add(o *Object) {
	if f.count == 0 || o.Key < f.first {
		f.first = o.Key
	}
	f.digest.add(o.fingerprint())
	f.count++
	f.last = max(f.last, o.Key)
}

// lowest returns the earliest cursor that a note has for some keys.
func (n *note) lowest(after, last string) stamp {
	end := len(n.spans)
	if last != "" {
		end = find(n.spans, last) + 1
	}
	spans := n.spans[find(n.spans, after+"\x00"):end]
	return slices.MinFunc(spans, func(a, b *span) int { return a.cursor.compare(b.cursor) }).cursor
}

// endAdoption follows each round that has listed all that was due.
func (l *Lister) endAdoption() {
	if l.adopting {
		l.adopting = false
		l.reportGained()
	}
}

// checkInherited makes the last check, if it is due.
func (l *Lister) checkInherited(ctx context.Context, r Round) error {
	if !l.lastCheck.due {
		return nil
	}
	for _, n := range l.inherited {
		clear(n.found)
	}
	for page, err := range r.Store(ctx, "", "") {
		if err != nil {
			return err
		}
		l.countCovered(r, page)
	}
	l.reportGained()
	l.lastCheck.due = false
	l.lastCheck.done = true
	return nil
}

// reportGained reports objects that have appeared behind the cursors of an old task.
func (l *Lister) reportGained() {
	for _, n := range l.inherited {
		var all gap
		for i, f := range n.found {
			if gained := n.spans[i].gained(f.digest, f.count); gained > 0 {
				all.add(gained, f.first, f.last)
			}
		}
		if all.count > l.reports.unnamed.count {
			l.reports.unnamed = all
		}
	}
}

// dropInherited drops the inherited notes when they say no more than the task's own, and the last check is done.
func (l *Lister) dropInherited(notes *source.Notes) {
	switch {
	case len(l.inherited) == 0:
	case l.needsInherited():
		l.lastCheck.done = false
	case l.lastCheck.done || l.Once:
		l.inherited = nil
		l.lastCheck = lastCheck{}
		notes.Inherited = nil
	default:
		l.lastCheck.due = true
		l.markAllDue() // so that the late objects which can be read are not reported
	}
}

// needsInherited reports whether an object that is not folded may be behind an inherited cursor.
func (l *Lister) needsInherited() bool {
	if !l.Complete() {
		return true
	}
	for _, n := range l.inherited {
		for o := range l.Ahead() {
			if n.covers(o) {
				return true
			}
		}
	}
	return false
}
