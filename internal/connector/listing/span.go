package listing

import (
	"math"
	"slices"
)

var pageSize = 1000 // objects in one answer of S3; tests lower it

// A summary is what a note holds of the keys from the last one of the summary before it up to its own.
type summary struct {
	last   string // "" in the last one, which has no end
	size   int    // objects at the last listing, also skipped ones
	cursor stamp  // of the latest folded object; in a source that ends, all objects up to it are folded
	unread bool   // it had objects that are not folded

	// Only release 0.4 has stored these, of its folded objects.
	folded int
	digest digest
	born   int64 // the latest birth

	// Times in nanoseconds since 1970; 0 if there is none.
	listedAt            int64
	openUntil           int64 // see turns.go
	firstTime, lastTime int64 // of its first and last object that is not skipped
}

// A span is a summary with what the lister has seen there.
type span struct {
	summary
	seen    bool      // it was listed since the task began; else the following fields are empty
	ahead   []*Object // the objects that are not folded, in the order of Compare
	leftOut stamp     // the first of those that did not fit into ahead; see backlog.go
	newest  int64     // the latest Time
	due     bool      // the next round lists it
}

// firstUnread returns the stamp of the oldest object that is not folded, if there is one.
func (s *span) firstUnread() stamp {
	if len(s.ahead) > 0 && s.precedesLeftOut(s.ahead[0]) {
		return s.ahead[0].stamp()
	}
	return s.leftOut
}

// limit returns the first stamp that the cursor may not reach: an object there is not folded, or may not be listed yet.
func (s *span) limit() stamp {
	limit := stamp{s.listedAt - int64(keepNames), "\x00"}
	if first := s.firstUnread(); first.isSet() {
		return earlier(first, limit)
	}
	return limit
}

// shareCursor reports whether two neighbours, whose cursors have these limits, can both take the later cursor.
func shareCursor(a, b *summary, limitA, limitB stamp) bool {
	cursor := later(a.cursor, b.cursor)
	return (a.cursor == cursor || cursor.before(limitA)) && (b.cursor == cursor || cursor.before(limitB))
}

// join extends a summary by the next one.
func (s *summary) join(next *summary) {
	s.last = next.last
	s.size += next.size
	s.cursor = later(s.cursor, next.cursor)
	s.unread = s.unread || next.unread
	s.listedAt = min(s.listedAt, next.listedAt)
	s.openUntil = max(s.openUntil, next.openUntil)
	if next.firstTime == 0 {
		return
	}
	s.openUntil = max(s.openUntil, openAfterStep(s.lastTime, next.firstTime))
	if s.firstTime == 0 {
		s.firstTime = next.firstTime
	}
	s.lastTime = next.lastTime
}

// joinSmall joins neighbours that one page can list, as after old objects have been removed.
func joinSmall(spans []*span) []*span {
	joined := spans[:1]
	for _, next := range spans[1:] {
		s := joined[len(joined)-1]
		small := s.size+next.size < pageSize && s.seen && next.seen && !s.leftOut.isSet() && !next.leftOut.isSet()
		// The objects ahead in one would take the cursor past any that the other has got since an earlier listing.
		inStep := s.listedAt == next.listedAt || len(s.ahead)+len(next.ahead) == 0
		if !small || !inStep || !shareCursor(&s.summary, &next.summary, s.limit(), next.limit()) {
			joined = append(joined, next)
			continue
		}
		s.join(&next.summary)
		s.ahead = append(s.ahead, next.ahead...)
		slices.SortFunc(s.ahead, Compare)
		s.newest = max(s.newest, next.newest)
		s.due = s.due || next.due
	}
	clear(spans[len(joined):])
	return joined
}

// pageLengths divides so many objects among spans. The last span grows at its end, so its pages are filled.
func pageLengths(objects int, isLast bool) []int {
	pages := max(1, int(math.Ceil(float64(objects)/float64(pageSize))))
	lengths := make([]int, pages)
	for i := range lengths {
		lengths[i] = objects / (pages - i)
		if isLast {
			lengths[i] = min(objects, pageSize)
		}
		objects -= lengths[i]
	}
	return lengths
}
