package listing

import "slices"

// take returns what becomes of a span that now has these objects: itself anew, or several.
func (l *Lister) take(r Round, old *span, objects []Object, now int64) (spans []*span) {
	for _, n := range pageLengths(len(objects), old.last == "") {
		s := &span{seen: true}
		s.last, s.size, s.cursor, s.listedAt = old.last, n, old.cursor, now
		if n < len(objects) {
			s.last = objects[n-1].Key
		}
		s.fill(objects[:n], func(o *Object) bool { return l.isFolded(r, old, o) })
		s.leaveOut(l.horizon, r.Known)
		if old.listedAt != 0 && s.newest > max(old.newest, old.cursor.time) {
			s.openUntil = max(s.openUntil, now+int64(openAfterNews))
			l.arrivals++
		} else if n == len(objects) {
			s.openUntil = max(s.openUntil, min(old.openUntil, now+int64(openAfterNews)))
		}
		spans = append(spans, s)
		objects = objects[n:]
	}
	return spans
}

// fill gives a new span its objects.
func (s *span) fill(objects []Object, isFolded func(*Object) bool) {
	for i := range objects {
		o := &objects[i]
		folded := isFolded(o) // also of a skipped one, which stays in the ledger
		if o.Skip {
			continue
		}
		if s.firstTime == 0 {
			s.firstTime = o.Time
		}
		s.openUntil = max(s.openUntil, openAfterStep(s.lastTime, o.Time))
		s.lastTime = o.Time
		s.newest = max(s.newest, o.Time)
		if folded {
			s.cursor = later(s.cursor, o.stamp())
		} else {
			s.ahead = append(s.ahead, new(*o)) // a copy, which does not hold the page in memory
		}
	}
	slices.SortFunc(s.ahead, Compare)
}

// isFolded reports whether the task has nothing more to do with an object that was listed in a span.
func (l *Lister) isFolded(r Round, in *span, o *Object) bool {
	switch {
	case !l.large:
		return false
	case l.Once:
		return !in.cursor.before(o.stamp()) && !r.Known[o.ID]
	case l.ByKey && !r.Mine(o.Key):
		l.ledger.supersede(o) // it may have the entry from before a rescale
		return true
	case l.ledger.recall(o):
		return true
	case r.Known[o.ID]:
		l.ledger.supersede(o)
		return false
	case !o.Skip && l.surelyRead(o):
		l.ledger.add(o, Read)
		return true
	}
	return false
}
