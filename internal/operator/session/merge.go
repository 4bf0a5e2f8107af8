package session

import (
	"encoding/binary"

	"github.com/askback/askback/internal/operator"
	"github.com/askback/askback/internal/operator/timeline"
)

// continues reports whether a time belongs to an open session of the last key.
func (s *sessions) continues(at int64) bool {
	o := operator.As[session](s.open.Find(s.buf))
	if o == nil {
		return false
	}
	_, _, left, right := s.around(o.Start, at)
	return left || right || at >= o.Start && at < o.Last+s.gap
}

// around returns the older sessions of the last key that begin last by a time, and first after it; nil if there is none. It reports whether
// a value of that time belongs to the one before it (left) and to the one after it (right), which may be the newest.
func (s *sessions) around(newest, at int64) (before, after *timeline.Point[span], left, right bool) {
	of := s.older[string(s.buf[1:])]
	before, after = of.UpTo(at), of.After(at)
	next := newest
	if after != nil {
		next = after.At
	}
	return before, after, before != nil && at < before.Value.last+s.gap, at < next && next < at+s.gap
}

// merge returns the session for a value before the newest one, which begins then. It merges two that the value connects.
func (s *sessions) merge(newest, at int64) *session {
	before, after, left, right := s.around(newest, at)
	switch {
	case left && right:
		first := s.session(before)
		start := first.Start
		s.States.Set(s.moved, first.value())
		earlier := uint64(0)
		if s.Revisions != nil {
			earlier = s.open.Number(s.held)
		}
		s.open.Delete(string(s.other))
		o := s.session(after)
		if s.Revisions != nil {
			s.Revisions.Leave(s.open.Number(s.held), s.buf[1:], o.Start)
			s.Revisions.Move(earlier, timeline.Due{At: o.Last + s.gap, Number: s.open.Number(s.held)})
		}
		s.Merge(s.moved, o.value())
		s.States.Set(o.value(), s.moved)
		o.Start = start
		if after == nil {
			s.remove(s.buf[1:], start)
		} else {
			before.Value = after.Value
			s.remove(s.buf[1:], after.At)
		}
		return o
	case left:
		o := s.session(before)
		o.Last = max(o.Last, at)
		before.Value.last = o.Last
		return o
	case right:
		o := s.session(after)
		if s.Revisions != nil {
			s.Revisions.Leave(s.open.Number(s.held), s.buf[1:], o.Start)
		}
		if after != nil {
			of := s.older[string(s.buf[1:])]
			of.Move(o.Start, at)
		}
		o.Start = at
		return o
	}
	return s.add(session{at, at})
}

// session returns an older session of the last key, and for nil the newest.
func (s *sessions) session(of *timeline.Point[span]) *session {
	if s.held = s.buf; of != nil {
		s.held = s.olderKey(of.Value.id)
	}
	return s.at(s.held)
}

// add adds an older session of the last key, without a value.
func (s *sessions) add(o session) *session {
	s.insert(s.buf[1:], o.Start, span{o.Start, o.Last})
	s.due.Add(o.Last+s.gap, s.open.NextNumber())
	s.held = s.olderKey(o.Start)
	e := s.at(s.held)
	*e = o
	return e
}

func (s *sessions) olderKey(id int64) []byte {
	s.other = binary.BigEndian.AppendUint64(append(s.other[:0], older), uint64(id))
	s.other = append(s.other, s.buf[1:]...)
	return s.other
}

// textOf returns the user's key within that of a session.
func textOf(key string) string {
	if key[0] == older {
		return key[1+idSize:]
	}
	return key[1:]
}

func idOf(key string) int64 { return int64(binary.BigEndian.Uint64([]byte(key[1 : 1+idSize]))) }

func (s *sessions) insert(key []byte, start int64, o span) {
	of := s.older[string(key)]
	of.Put(start, o)
	s.older[string(key)] = of
}

func (s *sessions) remove(key []byte, start int64) {
	of := s.older[string(key)]
	if of.Delete(start); of.Empty() {
		delete(s.older, string(key))
	} else {
		s.older[string(key)] = of
	}
}
