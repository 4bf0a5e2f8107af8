package listing

import (
	"cmp"
	"context"
	"math"
	"slices"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/base/failure"
	"github.com/askback/askback/internal/connector/source"
)

// A task inherits notes with cursors when a source that ends gets another number of tasks, and when a source that
// watches resumes from release 0.4, which kept no ledger. It lists everything. An object was read if it is behind the
// cursor of the task that had it then. The notes are dropped when all such objects are folded.

// covers reports whether an object is behind a note's cursor. A file born after all folded ones has come since.
func (n *note) covers(o *Object) bool {
	s := n.spans[find(n.spans, o.Key)]
	return !s.cursor.before(o.stamp()) && o.Born <= s.born
}

func (n *note) hasRead(o *Object, group string) bool {
	return n.covers(o) && source.Owner(group, n.tasks) == n.task
}

// ReadBefore reports whether an inherited cursor has an object of a group as read.
func (l *Lister) ReadBefore(o *Object, group string) bool {
	return slices.ContainsFunc(l.inherited, func(n *note) bool { return n.hasRead(o, group) })
}

// surelyRead is ReadBefore as far as that can be told without an object's content.
func (l *Lister) surelyRead(o *Object) bool {
	return slices.ContainsFunc(l.inherited, func(n *note) bool {
		return (l.ByKey || n.tasks == 1) && n.hasRead(o, o.Key)
	})
}

// keepInherited returns the inherited notes that the task still needs.
func (l *Lister) keepInherited() (texts []string) {
	if l.Complete() {
		l.inherited = slices.DeleteFunc(l.inherited, func(n *note) bool {
			for o := range l.Ahead() {
				if n.covers(o) {
					return false
				}
			}
			return true
		})
	}
	for _, n := range l.inherited {
		texts = append(texts, n.text)
	}
	return texts
}

// found is what an audit has seen behind one cursor.
type found struct {
	digest      digest
	count       int
	first, last string
}

func (f *found) add(o *Object) {
	f.digest.add(o.fingerprint())
	f.count++
	f.first = min(cmp.Or(f.first, o.Key), o.Key)
	f.last = max(f.last, o.Key)
}

// audit compares the store with the digests in a note of release 0.4. An object that has appeared behind a cursor
// would pass for one that was read.
func (l *Lister) audit(ctx context.Context, r Round, n *note) error {
	originals, all := make([]found, len(n.spans)), make([]found, len(n.spans))
	isCopy := true // no file is as old as the folded ones
	for page, err := range r.Store(ctx, "", "") {
		if err != nil {
			return err
		}
		for i := range page {
			o, at := &page[i], find(n.spans, page[i].Key)
			if o.Skip || n.spans[at].cursor.before(o.stamp()) {
				continue
			}
			isCopy = isCopy && !n.covers(o)
			if r.Known[o.ID] || l.ledger.recall(o) {
				continue
			}
			all[at].add(o)
			if n.covers(o) {
				originals[at].add(o)
			}
		}
	}
	if isCopy {
		originals = all
		for _, s := range n.spans {
			s.born = math.MaxInt64
		}
	}
	for i, f := range originals {
		if gained := n.spans[i].gained(f); gained > 0 && !l.SkipLate {
			late := failure.InputGone.Errorf("among the names from %s to %s, %d or more have appeared with an old "+
				"time, and the position of release 0.4 cannot tell them from those that were read",
				l.Address(f.first), l.Address(f.last), gained)
			remedy := "find each one, and " + l.Renew + "; if you have widened the patterns, resume with the earlier " +
				"ones first; or go on without these names with SkipLost"
			return bolt.Permanent(failure.WithRemedy(late, remedy))
		}
	}
	return nil
}

// gained returns at least how many of the found objects are not folded ones.
func (s *summary) gained(f found) (n int) {
	for bin := range f.digest {
		difference := f.digest[bin] - s.digest[bin]
		if more := int(int16(difference)); difference != 0 && more >= 0 {
			n += max(more, 1)
		}
	}
	return min(f.count, max(n, f.count-s.folded))
}
