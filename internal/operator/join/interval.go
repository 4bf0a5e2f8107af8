package join

import (
	"cmp"
	"time"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/timeline"
)

// Bounds tell which values are joined: a right value is at least Lower and at most Upper later than a
// left one; or, if Size is not 0, both are in one tumbling window.
type Bounds struct {
	Lower, Upper, Size time.Duration
	CloseIdle          bool
}

// Interval makes the step of a Join. A missing value of a pair is nil.
func Interval(x operator.Host, left, right Input, b Bounds, emit Emitter) *operator.Part {
	return partOf(newIntervals(x, left, right, b, emit))
}

func partOf(l, r *interval) *operator.Part {
	return &operator.Part{
		Ports: []operator.Push{{At: l.take}, {At: r.take}},
		Late:  l.LateSoFar, ByIndex: true,
		Prepare: func(ctx bolt.Context) error {
			return l.open(ctx, l.prepare, r.prepare, l.openClosed, r.openClosed)
		},
		End: func(limit int64) int64 { return max(l.waitsUntil(limit), r.waitsUntil(limit)) },
		Close: func(end int64) {
			l.close(end)
			r.close(end)
		},
		Advance: func(now int64) {
			if l.progress(now); l.panes != nil {
				l.panes.drop(l.of(l.Now), [2]*side{l.side, r.side})
				return
			}
			l.advance()
			r.advance()
		},
	}
}

func newIntervals(x operator.Host, left, right Input, b Bounds, emit Emitter) (*interval, *interval) {
	j, lower, upper, size := &joining{x: x, runs: x.Index()}, int64(b.Lower), int64(b.Upper), int64(b.Size)
	l := &interval{side: newSide(j, 0, left, cmp.Or(size, timeline.Step)), lower: lower, upper: upper, size: size, closeIdle: b.CloseIdle, emit: emit}
	r := &interval{side: newSide(j, 1, right, l.length), lower: -upper, upper: -lower, size: size, closeIdle: b.CloseIdle,
		emit: func(r, l operator.Ref, at int64) { emit(l, r, at) }}
	l.other, r.other = r.side, l.side
	l.indexed()
	r.indexed()
	j.find = func() {
		l.placeAll()
		r.placeAll()
	}
	j.restore = func() {
		if l.loaded() && r.loaded() {
			return
		}
		if j.runs.Clear(); size > 0 && !left.Outer && !right.Outer && j.runs.Small() {
			j.panes = &panes{byDay: map[int64]*pane{}}
		}
		j.find()
	}
	return l, r
}

// An interval is the view that one side of an interval join has of it: a value is joined to those of the other side that are at least
// lower and at most upper later.
type interval struct {
	*side
	other        *side
	lower, upper int64
	size         int64 // of windows; 0: the bounds count
	closeIdle    bool
	emit         Emitter
}

// reach returns the first and the last time that a partner of a value may have. Both go up with the value's time.
func (i *interval) reach(at int64) (first, last int64) {
	if i.size == 0 {
		return at + i.lower, at + i.upper
	}
	number := i.of(at)
	return number * i.size, i.last(number)
}

// take joins a value to those that came before it, and keeps it for those that may come.
func (i *interval) take(v operator.Ref) {
	at, ok := i.arrive(v)
	if !ok {
		return
	}
	first, last := i.reach(at)
	if at < i.Now && (i.size == 0 || last < i.Now) {
		i.reject(v)
		return
	}
	key := i.keyer.Text(v)
	if i.Keyless != nil && i.Keyless(i.keyer.Key) {
		if i.Outer {
			i.emit(v, nil, i.pairTime(at, last))
		}
		return
	}
	if i.panes != nil {
		i.meet(key, v, at, last)
		return
	}
	paired := false
	if partners := i.runs.Of(key)[i.other.number]; !partners.Empty() {
		if i.other.closed != nil && i.other.anyClosed(partners, first, last) {
			i.reject(v)
			return
		}
		i.runs.Each(partners, first, last, func(m mark) bool {
			h := i.other.get(m)
			if i.other.Outer && !*i.other.met(h) {
				*i.other.met(i.other.entry(m.Number)) = true
			}
			i.emit(v, h, i.pairTime(max(at, m.At), last))
			paired = true
			return !i.x.Failed()
		})
	}
	if day := i.of(last); !i.over(day, i.Now) {
		i.place(key, i.put(at, v, paired), day)
	} else if i.Outer && !paired { // all partners would have come by now
		i.emit(v, nil, max(at, i.last(day)))
	}
}

// pairTime returns the time of a pair whose later value is of the time at, and whose window, if it has one, ends with last.
func (i *interval) pairTime(at, last int64) int64 {
	if i.size > 0 {
		return last
	}
	return at
}

// place adds a mark to a run, and sees to it that it is dropped at the end of its day.
func (i *interval) place(key []byte, m mark, day int64) {
	marks := &i.runs.Edit(key)[i.number]
	on := func(m mark, ok bool) bool { return ok && i.dayOf(m) == day }
	listed := !marks.Empty() && (on(i.runs.UpTo(*marks, m.At)) || on(i.runs.From(*marks, m.At)))
	if i.runs.Put(marks, m); !listed {
		i.enter(key, m, day)
	}
}

// enter lists a run on a day. The runs of a day are in the order in which their first values came.
func (i *interval) enter(key []byte, m mark, day int64) {
	i.due.Put(timeline.Item{At: day, Number: m.Number, Value: i.runs.Number(key)})
}

// dayOf returns the day with whose end no partner of a value can come any more.
func (i *interval) dayOf(m mark) int64 {
	_, last := i.reach(m.At)
	return i.of(last)
}

// placeAll finds the runs of a restored task. The values come in the order in which they were put there, so runs and agenda are as they were.
func (i *interval) placeAll() {
	for id, h := range i.all {
		if m, key := i.markOf(id, h), i.keyer.Text(h); i.panes == nil {
			i.place(key, m, i.dayOf(m))
		} else {
			w, ends := i.panes.ends(i.dayOf(m), key)
			w.add(&ends[i.number], i.number, m)
		}
	}
}

// advance drops the values to which no partner can come any more.
func (i *interval) advance() {
	for today := i.of(i.Now); !i.x.Failed(); {
		it, ok := i.next(today)
		if !ok {
			return
		}
		if key, r := i.runs.Numbered(it.Value); r != nil {
			i.drop(r, it.At)
			i.runs.Release(key, r)
		}
	}
}

func (i *interval) drop(r *run, day int64) {
	i.runs.DropWhile(&r[i.number], func(m mark) bool {
		if i.dayOf(m) > day {
			return false
		}
		if i.Outer {
			if h := i.get(m); !*i.met(h) && (i.closed == nil || !i.closed.Delete(m.Number)) {
				i.emit(h, nil, max(m.At, i.last(day)))
			}
		}
		i.delete(m.Number)
		return true
	})
}
