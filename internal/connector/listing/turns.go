package listing

import (
	"context"
	"time"
)

// New keys mostly come where the last ones came: at the end of a series, or among random names. Both show in a
// listing, as an object that is followed by a much older one. A span is open for as long as such a step back in time
// is, and each round lists it. The closed spans take turns.
const (
	longestOpen   = 40 * 24 * time.Hour // a series may grow only once a month
	openAfterNews = 2 * time.Minute
	longestWait   = 24 * time.Hour // of a closed span
	roundsPerTurn = 8
)

// openAfterStep returns until when a place is open where an object of one time is followed by one of another.
func openAfterStep(first, next int64) int64 {
	if first == 0 || next >= first {
		return 0
	}
	return first + min(first-next, int64(longestOpen))
}

func (l *Lister) markAllDue() {
	for _, s := range l.spans {
		s.due = true
	}
}

// plan marks the spans that this round lists in any case.
func (l *Lister) plan() {
	if l.Tidy || l.RunsLow() {
		l.horizon = stamp{}
	}
	if l.Once {
		return
	}
	size := 0
	for _, s := range l.spans {
		size += s.size
	}
	if l.Tidy || l.unordered || size <= l.Most*l.Tasks {
		l.markAllDue()
		return
	}
	now := l.now().UnixNano()
	before := -1 // the last span with an object that is not skipped
	for i, s := range l.spans {
		s.due = s.due || now < s.openUntil || now-s.listedAt > int64(longestWait)
		if s.lastTime == 0 {
			continue
		}
		if before >= 0 && now < openAfterStep(l.spans[before].lastTime, s.firstTime) {
			l.markEnd(before)
		}
		before = i
	}
	l.markEnd(before)
	l.spans[len(l.spans)-1].due = true
	l.turns = min(l.turns+1.0/roundsPerTurn, 1)
}

// markEnd marks the spans in which a series goes on that ends in one of them.
func (l *Lister) markEnd(i int) {
	for _, s := range l.spans[max(i, 0):min(i+2, len(l.spans))] {
		s.due = true
	}
}

// takeTurns lists a closed span if one has its turn. It goes on to the next while they have news. Now is when the round
// began, so that a span which it has listed has not waited.
func (l *Lister) takeTurns(ctx context.Context, r Round, now int64) error {
	for l.turns >= 1 {
		s := l.nextTurn(now)
		if s == nil {
			return nil
		}
		s.due = true
		news := l.arrivals
		if err := l.listDue(ctx, r); err != nil {
			return err
		}
		if l.arrivals == news {
			l.turns -= max(1, float64(s.size)/float64(pageSize))
		}
	}
	return nil
}

// nextTurn returns the span that has waited longest, compared with the age of its newest object.
func (l *Lister) nextTurn(now int64) (next *span) {
	most := 0.0
	for _, s := range l.spans {
		age := now - max(s.newest, s.cursor.time)
		waited := float64(now-s.listedAt) / float64(min(max(age, int64(time.Minute)), int64(longestWait)))
		if waited > most && !s.leftOut.isSet() {
			next, most = s, waited
		}
	}
	return next
}
