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

// covers reports whether an open session of the last key begins by a time. A value of that time has then missed no
// closed session.
func (s *sessions) covers(at int64) bool {
	o := operator.As[session](s.open.Find(s.buf))
	if o == nil {
		return false
	}
	before, _, _, _ := s.around(o.Start, at)
	return o.Start <= at || before.id != noID
}

// around returns the older sessions of the last key that begin last by a time, and first after it; with noID if there is none. It reports whether
// a value of that time belongs to the one before it (left) and to the one after it (right), which may be the newest.
func (s *sessions) around(newest, at int64) (before, after span, left, right bool) {
	of := s.older.Of(s.buf[1:])[0]
	before, after = span{id: noID}, span{start: newest, id: noID}
	if it, ok := s.older.UpTo(of, at); ok {
		before = spanOf(it)
	}
	if it, ok := s.older.From(of, at+1); ok {
		after = spanOf(it)
	}
	return before, after, before.id != noID && at < before.last+s.gap, at < after.start && after.start < at+s.gap
}

// merge returns the session for a value before the newest one, which begins then. It merges two that the value connects.
func (s *sessions) merge(newest, at int64) *session {
	before, after, left, right := s.around(newest, at)
	switch {
	case left && right:
		s.States.Set(s.moved, s.session(before).value())
		earlier := s.open.Number(s.held)
		s.open.Delete(operator.View(s.held))
		s.remove(s.buf[1:], before)
		o := s.extend(after, before.start)
		s.Merge(s.moved, o.value())
		s.States.Set(o.value(), s.moved)
		if end := o.Last + s.gap; s.Revisions != nil {
			s.Revisions.Move(earlier, timeline.Item{At: end, Number: s.open.Number(s.held)})
			return s.at(s.held)
		}
		return o
	case left:
		o := s.session(before)
		if at > o.Last {
			o.Last, before.last = at, at
			s.insert(s.buf[1:], before)
		}
		return o
	case right:
		return s.extend(after, at)
	}
	return s.add(session{at, at})
}

// extend gives a session of the last key an earlier start, and returns it.
func (s *sessions) extend(of span, start int64) *session {
	if of.id != noID {
		s.insert(s.buf[1:], span{start, of.id, of.last})
		s.remove(s.buf[1:], of)
	}
	o := s.session(of)
	if o.Start = start; s.Revisions == nil {
		return o
	}
	s.Revisions.Leave(s.open.Number(s.held), s.buf[1:], of.start)
	return s.at(s.held)
}

// session returns an older session of the last key, and for noID the newest.
func (s *sessions) session(of span) *session {
	if s.held = s.buf; of.id != noID {
		s.held = s.olderKey(of.id)
	}
	return s.at(s.held)
}

// add adds an older session of the last key, without a value.
func (s *sessions) add(o session) *session {
	s.insert(s.buf[1:], span{o.Start, o.Start, o.Last})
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

func (s *sessions) insert(key []byte, o span) { s.older.Put(&s.older.Edit(key)[0], o.item()) }

func (s *sessions) remove(key []byte, o span) {
	of := s.older.Edit(key)
	s.older.Delete(&of[0], o.item())
	s.older.Release(operator.View(key), of)
}
