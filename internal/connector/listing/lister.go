package listing

import (
	"context"
	"errors"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/askback/askback/internal/connector/source"
)

// A Config describes a task's view of a store.
type Config struct {
	Task, Tasks int
	// Most is how many objects a task may know by name.
	Most int
	// Folder is how all keys begin: "", or a text that ends in a slash.
	Folder string
	// Choice describes the patterns that select objects. When it changes, all spans are checked.
	Choice string
	// Tidy says that objects are taken away once they are read. Each round then lists all, and none is folded.
	Tidy bool
	// Once says that the source ends, so it looks for no further objects.
	Once bool
	// ByKey says that the key of an object decides which task reads it.
	ByKey bool
	// SkipLate continues without the objects that have appeared behind the cursors of release 0.4.
	SkipLate bool
	// Address returns what messages call a key.
	Address func(key string) string
	// Renew tells the user how to give an object a new time, such as "touch it".
	Renew string
}

// A Lister finds the objects that one task has not dealt with.
type Lister struct {
	Config
	now func() time.Time

	spans      []*span // in the order of their keys; nil before the first round
	large      bool    // it folds
	unordered  bool    // the store does not list in the order of the keys
	horizon    stamp   // see backlog.go
	turns      float64 // how many closed pages may be listed now
	arrivals   int     // how often a span has had news
	inherited  []*note // see cursors.go
	note       string  // "" if it has to be encoded again
	ledger     ledger
	restoredAt int64
}

// New returns a lister that has not listed yet.
func New(c Config) *Lister {
	c.Tasks = max(1, c.Tasks)
	return &Lister{Config: c, now: time.Now}
}

// A Round is one call of an input's List.
type Round struct {
	Store Store
	Notes *source.Notes
	// Known has the objects that are partitions of the task.
	Known map[ID]bool
	// Mine reports whether a key is this task's. Without Config.ByKey that only decides which task logs it.
	Mine func(key string) bool
}

// List lists the spans that are due. After an error, the next call goes on with those that are left.
func (l *Lister) List(ctx context.Context, r Round) error {
	if l.spans == nil {
		if err := l.restore(ctx, r); err != nil {
			return err
		}
	}
	l.note = ""
	began := l.now().UnixNano()
	l.plan()
	err := l.listDue(ctx, r)
	if err == nil {
		err = l.takeTurns(ctx, r, began)
	}
	if err != nil {
		return err
	}
	l.spans = joinSmall(l.spans)
	if l.large && !l.Once {
		l.sweepDaily()
	}
	return nil
}

var errUnordered = errors.New("the store does not list in the order of the keys")

// listDue lists each run of neighbours that are due in one go.
func (l *Lister) listDue(ctx context.Context, r Round) error {
	if l.unordered {
		r.Store = sorted(r.Store)
	}
	for i := 0; i < len(l.spans); {
		if !l.isDue(l.spans[i]) {
			i++
			continue
		}
		next, err := l.listRun(ctx, r, i)
		if err == errUnordered {
			l.unordered = true
			l.markAllDue()
			return l.listDue(ctx, r)
		}
		if err != nil {
			return err
		}
		i = next
	}
	return nil
}

// after returns the key behind which a span begins.
func (l *Lister) after(i int) string {
	if i == 0 {
		return ""
	}
	return l.spans[i-1].last
}

// listRun lists the spans from an index on while they are due, and returns the index behind them.
func (l *Lister) listRun(ctx context.Context, r Round, i int) (int, error) {
	end := i
	for end+1 < len(l.spans) && l.isDue(l.spans[end+1]) {
		end++
	}
	last := l.spans[end].last
	began := l.now().UnixNano()
	next, stop := iter.Pull2(r.Store(ctx, l.after(i), last))
	defer stop()
	pages := pageReader{next: next, key: l.after(i)}
	for {
		s := l.spans[i]
		blank := s.listedAt == 0 && !s.cursor.isSet() // it may have millions, and can be taken in pieces
		objects, more, err := pages.upTo(s.last, blank)
		if err != nil {
			return i, err
		}
		if more {
			rest := &span{due: true}
			rest.last = s.last
			s.last = objects[len(objects)-1].Key
			l.spans = slices.Insert(l.spans, i+1, rest)
		}
		found := l.take(r, s, objects, began)
		l.spans = slices.Replace(l.spans, i, i+1, found...)
		i += len(found)
		l.boundBacklog(r.Known)
		if s.last == last || !l.isDue(l.spans[i]) {
			return i, nil
		}
	}
}

// A pageReader takes the pages of a store apart.
type pageReader struct {
	next func() ([]Object, error, bool)
	rest []Object // of the last page
	key  string   // the last one of all pages so far
}

// upTo returns the next objects up to a key, or all if that is "". With onePage it may stop early, and reports that.
func (p *pageReader) upTo(last string, onePage bool) (objects []Object, more bool, err error) {
	for {
		if len(p.rest) == 0 {
			ok, err := p.fill()
			if !ok {
				return objects, false, err
			}
			continue
		}
		key := p.rest[0].Key
		if last != "" && key > last {
			return objects, false, nil
		}
		if onePage && len(objects) == pageSize {
			return objects, true, nil
		}
		objects = append(objects, p.rest[0])
		p.rest = p.rest[1:]
		if key == last {
			return objects, false, nil
		}
	}
}

func (p *pageReader) fill() (ok bool, err error) {
	p.rest, err, ok = p.next()
	if !ok || err != nil {
		return false, err
	}
	for i := range p.rest {
		if p.rest[i].Key <= p.key {
			return false, errUnordered
		}
		p.key = p.rest[i].Key
	}
	return true, nil
}

// sorted mends a store such as SeaweedFS, which lists a/b before a.txt. It has to list everything for that.
func sorted(store Store) Store {
	return func(ctx context.Context, after, _ string) iter.Seq2[[]Object, error] {
		return func(yield func([]Object, error) bool) {
			var all []Object
			for page, err := range store(ctx, "", "") {
				if err != nil {
					yield(nil, err)
					return
				}
				all = append(all, page...)
			}
			all = slices.DeleteFunc(all, func(o Object) bool { return o.Key <= after })
			slices.SortStableFunc(all, func(a, b Object) int { return strings.Compare(a.Key, b.Key) })
			yield(slices.CompactFunc(all, func(a, b Object) bool { return a.Key == b.Key }), nil)
		}
	}
}

// Ahead yields the objects that are not folded, of all tasks, in no order.
func (l *Lister) Ahead() iter.Seq[*Object] {
	return func(yield func(*Object) bool) {
		for _, s := range l.spans {
			for _, o := range s.ahead {
				if !yield(o) {
					return
				}
			}
		}
	}
}

// Recheck has the next round list the span of a key.
func (l *Lister) Recheck(key string) { l.spans[find(l.spans, key)].due = true }

// ListedSince reports whether all spans have been listed since a time. If not, the next round lists the others.
func (l *Lister) ListedSince(t time.Time) bool {
	all := true
	for _, s := range l.spans {
		if s.listedAt < t.UnixNano() {
			s.due, all = true, false
		}
	}
	return all
}

// find returns the index of the span that holds a key.
func find(spans []*span, key string) int {
	i, _ := slices.BinarySearchFunc(spans[:len(spans)-1], key, func(s *span, key string) int {
		return strings.Compare(s.last, key)
	})
	return i
}

// keepNames is how long an object stays known by name, if there is room. Its content is compared in that time.
const keepNames = time.Hour

// Fold ends a round: it folds the objects whose fate is settled, and sets the task's note. Full reports that the
// task has no room for a new object; before that, nothing is folded. The caller leaves the folded objects out of this
// listing, so that a snapshot has either them or the note.
func (l *Lister) Fold(r Round, full bool, fate func(*Object) Fate) (folded []*Object) {
	l.large = l.large || !l.Tidy && (full || l.horizon.isSet())
	if !l.large {
		return nil
	}
	if !l.Tidy {
		folded = l.foldDone(fate)
	}
	r.Notes.Inherited = l.keepInherited()
	if l.note == "" || len(folded) > 0 {
		l.note = l.encode()
	}
	r.Notes.Own = l.note
	return folded
}

func (l *Lister) foldDone(fate func(*Object) Fate) (folded []*Object) {
	ready := make([]int, len(l.spans)) // how many at the front of each span are done
	var times []int64
	for i, s := range l.spans {
		for _, o := range s.ahead {
			if !s.precedesLeftOut(o) || fate(o) == Pending {
				break
			}
			times = append(times, o.Time)
			ready[i]++
		}
	}
	until := l.foldsUntil(times)
	for i, s := range l.spans {
		n := 0
		for n < ready[i] && s.ahead[n].Time <= until {
			o := s.ahead[n]
			s.cursor = later(s.cursor, o.stamp())
			if !l.Once {
				l.ledger.add(o, fate(o))
			}
			n++
		}
		if n == 0 {
			continue
		}
		folded = append(folded, s.ahead[:n]...)
		s.ahead = append([]*Object(nil), s.ahead[n:]...)
	}
	return folded
}

// foldsUntil returns the time up to which objects are folded, given the times of those that could be.
func (l *Lister) foldsUntil(times []int64) int64 {
	now := l.now().UnixNano()
	until := now - int64(keepNames)
	excess := len(times) - l.Most/10
	if excess <= 0 {
		return until
	}
	slices.Sort(times)
	return min(max(until, times[excess-1]), now)
}
