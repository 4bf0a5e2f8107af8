package listing

import (
	"slices"
)

// take returns what becomes of a span that now has these objects: itself anew, or several.
func (l *Lister) take(r Round, after string, old *span, objects []Object, now int64) (spans []*span) {
	if l.adopting && !old.seen {
		old.cursor = l.adopt(r, after, old.last, objects)
	}
	folded := l.sift(r, old, objects)
	for _, n := range pageLengths(len(objects), old.last == "") {
		s := &span{seen: true}
		s.last, s.size, s.cursor, s.born, s.listedAt = old.last, n, old.cursor, old.born, now
		if n < len(objects) {
			s.last = objects[n-1].Key
		}
		s.fill(objects[:n], folded[:n])
		s.leaveOut(l.horizon, r.Known)
		if old.listedAt != 0 && s.newest > max(old.newest, old.cursor.time) {
			s.openUntil = max(s.openUntil, now+int64(openAfterNews))
			l.reports.arrivals++
		} else if n == len(objects) {
			s.openUntil = max(s.openUntil, min(old.openUntil, now+int64(openAfterNews)))
		}
		spans = append(spans, s)
		objects, folded = objects[n:], folded[n:]
	}
	l.vanished.add(old, spans, now)
	return spans
}

// fill gives a new span its objects.
func (s *span) fill(objects []Object, folded []bool) {
	for i := range objects {
		o := &objects[i]
		if o.Skip {
			continue
		}
		if s.firstTime == 0 {
			s.firstTime = o.Time
		}
		s.openUntil = max(s.openUntil, openAfterStep(s.lastTime, o.Time))
		s.lastTime = o.Time
		s.newest = max(s.newest, o.Time)
		if folded[i] {
			s.fold(o)
		} else {
			s.ahead = append(s.ahead, new(*o)) // a copy, which does not hold the page in memory
		}
	}
	slices.Sort(s.prints)
	slices.SortFunc(s.ahead, Compare)
}

// sift tells which objects of a span count as folded. One that has arrived behind the cursor does not, unless it is
// reported instead.
func (l *Lister) sift(r Round, old *span, objects []Object) (folded []bool) {
	folded = make([]bool, len(objects))
	if !l.large {
		return folded
	}
	reach := reachOf(l.spans)
	var unsure []int
	for i := range objects {
		o := &objects[i]
		switch {
		case o.Skip:
		case old.cursor.before(o.stamp()):
			l.checkNew(r, old, o, reach)
		case old.hasFolded(o.fingerprint()):
			folded[i] = true
		case r.Known[o.ID] || old.hasAhead(o):
		case o.Born <= old.born && l.vanished.has(o.fingerprint()):
			folded[i] = true
		case old.seen:
			folded[i] = !l.readsLate(r, old, o)
		case l.adopting:
			folded[i] = true
		default:
			folded[i] = true
			unsure = append(unsure, i)
		}
	}
	for _, i := range l.audit(old, objects, unsure) {
		folded[i] = !l.readsLate(r, old, &objects[i])
	}
	return folded
}

// reachOf returns the latest cursor and birth of some spans.
func reachOf(spans []*span) (all summary) {
	for _, s := range spans {
		all.cursor = later(all.cursor, s.cursor)
		all.born = max(all.born, s.born)
	}
	return all
}

// checkNew reports an object beyond the cursor that may be a folded one: under its old key, or a file under a new one.
func (l *Lister) checkNew(r Round, old *span, o *Object, reach summary) {
	if old.hasFoldedKey(o.fingerprint()) {
		l.reports.rewritten.add(r, o.Key)
		return
	}
	if !r.Known[o.ID] && old.gotOldFile(o, reach) {
		l.reports.movedIn.add(r, o.Key)
	}
}

// gotOldFile reports whether a file beyond the cursor is as old as folded ones, and has come since the last listing.
func (s *span) gotOldFile(o *Object, reach summary) bool {
	isOld := o.Born != 0 && o.Born <= reach.born && o.Born < s.listedAt && o.Time <= reach.cursor.time
	return isOld && !s.mayHaveHad(o)
}

// readsLate reports whether an object is read that has arrived behind the cursor. A file that is as old as folded
// ones may be one of them under a new name, so it is reported.
func (l *Lister) readsLate(r Round, old *span, o *Object) bool {
	if o.Born != 0 && o.Born <= old.born {
		l.reports.stray.add(r, o.Key)
		return false
	}
	if old.hasFoldedKey(o.fingerprint()) {
		l.reports.rewritten.add(r, o.Key)
	}
	l.excuse(o)
	return true
}

// audit compares some objects, which are behind the cursor of a restored span, with its digest. It returns those that
// have arrived since, and reports the number of any that it cannot name.
func (l *Lister) audit(old *span, objects []Object, behind []int) (late []int) {
	// If all files are younger than the folded ones, the folder is a copy.
	hasOriginal := slices.ContainsFunc(behind, func(i int) bool { return objects[i].Born <= old.born })
	var found digest
	var others []int
	for _, i := range behind {
		if hasOriginal && objects[i].Born > old.born {
			late = append(late, i)
		} else {
			found.add(objects[i].fingerprint())
			others = append(others, i)
		}
	}
	count := len(others)
	for _, i := range others {
		f := objects[i].fingerprint()
		if found[f.bin()]-old.digest[f.bin()] == f.term() {
			found[f.bin()] -= f.term()
			late = append(late, i)
			count--
		}
	}
	gained := old.gained(found, count)
	if gained == 0 && count > 0 && found != old.digest && l.choice != l.Choice {
		gained = 1 // the objects that the new choice leaves out may hide those that it adds
	}
	if gained > 0 {
		l.reports.unnamed.add(gained, objects[others[0]].Key, objects[others[len(others)-1]].Key)
	}
	return late
}

// gained returns at least how many of some objects, which have a digest and a count, are not folded ones.
func (s *summary) gained(found digest, count int) (n int) {
	for bin := range found {
		difference := found[bin] - s.digest[bin]
		if more := int(int16(difference)); difference != 0 && more >= 0 {
			n += max(more, 1)
		}
	}
	return min(count, max(n, count-s.folded))
}
