package stream

import (
	"encoding/binary"
	"reflect"
	"unsafe"

	"github.com/askback/askback/bolt"
	"github.com/askback/askback/state"
)

// A sessions is the session windows of one task. Most keys have one open session, the newest, which is found by the key. Older
// ones are open as long as values may come that belong to them. They are found in a timeline for each key.
type sessions struct {
	*windowing
	gap   int64
	open  *untyped                  // a session each, by newest and the key; or by older, the span's id and the key
	older map[string]timeline[span] // by key and start
	due   calendar
	buf   []byte // newest and the key of the last value
	other []byte // of an older session
	held  []byte // the one of the two that the last value's session is found by
	last  *session
	moved unsafe.Pointer // an accumulator on its way from one session to another

	// Where CloseIdle may close sessions early, the end of each key's last closed session is kept: a value before it has missed that session.
	// It is forgotten when every such value is late anyway: a gap later, if the key has no open session.
	closed *state.Map[string, int64] // else nil
	forget calendar                  // by the numbers of closed
}

// A session is one that is open, without its accumulator, which follows it in memory. It ends a gap after Last.
type session struct{ Start, Last int64 }

func (o *session) value() unsafe.Pointer {
	return unsafe.Add(unsafe.Pointer(o), unsafe.Sizeof(session{}))
}

// sessionOf returns the type of a session with its accumulator.
func sessionOf(acc reflect.Type) reflect.Type {
	number := reflect.TypeFor[int64]()
	return reflect.StructOf([]reflect.StructField{{Name: "Start", Type: number}, {Name: "Last", Type: number}, {Name: "Value", Type: acc}})
}

// A span is an older session. Its id is a time in it, and so no other one's.
type span struct{ id, last int64 }

const (
	newest = 0
	older  = 1
	idSize = 8
)

func newSessions(f *windowing, gap int64) *sessions {
	s := &sessions{windowing: f, gap: gap, moved: f.states.make()}
	if f.revisions != nil {
		f.revisions.open = s.revised
	}
	return s
}

func (s *sessions) prepare(ctx bolt.Context) (err error) {
	if err = s.clock.open(ctx); err != nil {
		return err
	}
	if s.open, err = openUntyped(ctx, "sessions", sessionOf(s.states.Type)); err != nil || s.spare == nil {
		return err
	}
	s.closed, err = state.Open[string, int64](ctx, "closed")
	return err
}

// find finds the open sessions of a restored task.
func (s *sessions) find() {
	if s.ready {
		return
	}
	s.ready = true
	s.clock.read()
	s.revisions.read()
	s.older, s.due = make(map[string]timeline[span]), make(calendar, 0, s.open.Len())
	for number, key, o := s.from(0); o != nil; number, key, o = s.from(number + 1) {
		s.due.add(due{o.Last + s.gap, number})
		s.revisions.found(due{o.Last + s.gap, number})
		if key[0] == older {
			s.insert([]byte(key[1+idSize:]), o.Start, span{idOf(key), o.Last})
		}
	}
	if s.closed == nil {
		return
	}
	for number, _, end := s.closed.From(0); end != nil; number, _, end = s.closed.From(number + 1) {
		s.forget.add(s.forgetting(*end, number))
	}
}

// begin returns the accumulator for a value; nil if it comes too late.
func (s *sessions) begin(at int64, v unsafe.Pointer) unsafe.Pointer {
	if !s.ready {
		s.find()
	}
	s.buf = s.key.append(append(s.buf[:0], newest), v)
	if at+s.gap <= s.now && !s.continues(at) {
		return nil
	}
	if at < s.now && s.closed != nil {
		if end, ok := s.closed.Peek(s.buf[1:]); ok && at < end {
			s.missed(v)
		}
	}
	number := s.open.NextNumber()
	o := s.at(s.buf)
	s.held = s.buf
	switch {
	case s.open.NextNumber() != number:
		o.Start, o.Last = at, at
		s.due.add(due{at + s.gap, number})
	case at >= o.Last+s.gap:
		before := *o
		s.states.set(s.moved, o.value())
		s.states.set(s.add(before).value(), s.moved)
		if s.revisions != nil {
			s.revisions.move(s.open.Number(s.buf), due{before.Last + s.gap, s.open.Number(s.held)})
		}
		o, s.held = s.at(s.buf), s.buf
		*o = session{at, at}
		s.states.set(o.value(), s.none)
	case at > o.Last:
		o.Last = at
	case at < o.Start:
		o = s.precede(o.Start, at)
	}
	s.last = o
	return o.value()
}

// at returns the session of a text, and makes one if there is none.
func (s *sessions) at(text []byte) *session { return (*session)(s.open.at(text)) }

// from returns the first session whose number is n or more, for reading; nil if there is none.
func (s *sessions) from(n uint64) (number uint64, key string, o *session) {
	number, key, p := s.open.from(n)
	return number, key, (*session)(p)
}

// revise has a revision tell that the session of the last value has changed.
func (s *sessions) revise() {
	o := s.last
	d := due{o.Last + s.gap, s.open.Number(s.held)}
	if s.revisions.begins {
		s.revisions.begins = false
		s.revisions.tell(d.number, string(s.buf[1:]), o.Start, d.at, o.value())
	} else {
		s.revisions.changed(d)
	}
}

// revised returns what a revision is made of.
func (s *sessions) revised(d due) (key string, start, end int64, acc unsafe.Pointer) {
	number, key, o := s.from(d.number)
	if o == nil || number != d.number {
		return "", 0, 0, nil
	}
	text := key[1:]
	if key[0] == older {
		text = key[1+idSize:]
	}
	return text, o.Start, o.Last + s.gap, o.value()
}

// continues reports whether a time belongs to an open session of the last key.
func (s *sessions) continues(at int64) bool {
	o := (*session)(s.open.peek(s.buf))
	if o == nil {
		return false
	}
	_, _, left, right := s.around(o.Start, at)
	return left || right || at >= o.Start && at < o.Last+s.gap
}

// around returns the older sessions of the last key that begin last by a time, and first after it; nil if there is none. It reports whether
// a value of that time belongs to the one before it (left) and to the one after it (right), which may be the newest.
func (s *sessions) around(newest, at int64) (before, after *point[span], left, right bool) {
	of := s.older[string(s.buf[1:])]
	before, after = of.upTo(at), of.after(at)
	next := newest
	if after != nil {
		next = after.at
	}
	return before, after, before != nil && at < before.value.last+s.gap, at < next && next < at+s.gap
}

// precede returns the session for a value before the newest one, which begins then. It joins two that the value connects.
func (s *sessions) precede(newest, at int64) *session {
	before, after, left, right := s.around(newest, at)
	switch {
	case left && right:
		first := s.session(before)
		start := first.Start
		s.states.set(s.moved, first.value())
		earlier := uint64(0)
		if s.revisions != nil {
			earlier = s.open.Number(s.held)
		}
		s.open.Delete(string(s.other))
		o := s.session(after)
		if s.revisions != nil {
			s.revisions.leave(s.open.Number(s.held), s.buf[1:], o.Start)
			s.revisions.move(earlier, due{o.Last + s.gap, s.open.Number(s.held)})
		}
		s.merge(s.moved, o.value())
		s.states.set(o.value(), s.moved)
		o.Start = start
		if after == nil {
			s.remove(s.buf[1:], start)
		} else {
			before.value = after.value
			s.remove(s.buf[1:], after.at)
		}
		return o
	case left:
		o := s.session(before)
		o.Last = max(o.Last, at)
		before.value.last = o.Last
		return o
	case right:
		o := s.session(after)
		if s.revisions != nil {
			s.revisions.leave(s.open.Number(s.held), s.buf[1:], o.Start)
		}
		if after != nil {
			of := s.older[string(s.buf[1:])]
			of.move(o.Start, at)
		}
		o.Start = at
		return o
	}
	return s.add(session{at, at})
}

// session returns an older session of the last key, and for nil the newest.
func (s *sessions) session(of *point[span]) *session {
	if s.held = s.buf; of != nil {
		s.held = s.olderKey(of.value.id)
	}
	return s.at(s.held)
}

// add adds an older session of the last key, without a value.
func (s *sessions) add(o session) *session {
	s.insert(s.buf[1:], o.Start, span{o.Start, o.Last})
	d := due{o.Last + s.gap, s.open.NextNumber()}
	s.due.add(d)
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

func idOf(key string) int64 { return int64(binary.BigEndian.Uint64([]byte(key[1 : 1+idSize]))) }

func (s *sessions) insert(key []byte, start int64, o span) {
	of := s.older[string(key)]
	of.put(start, o)
	s.older[string(key)] = of
}

func (s *sessions) remove(key []byte, start int64) {
	of := s.older[string(key)]
	if of.delete(start); of.empty() {
		delete(s.older, string(key))
	} else {
		s.older[string(key)] = of
	}
}

// advance closes the sessions that end by then.
func (s *sessions) advance(now int64) {
	s.find()
	if now <= s.now {
		return
	}
	s.clock.set(now)
	for len(s.due) > 0 && s.due[0].at <= now {
		number, key, o := s.from(s.due[0].number)
		if o == nil || number != s.due[0].number { // it was joined to another one
			s.due.remove()
			continue
		}
		if end := o.Last + s.gap; end > s.due[0].at { // it has continued
			s.due.replace(due{end, number})
			continue
		}
		s.due.remove()
		text := key[1:]
		if key[0] == older {
			text = key[1+idSize:]
			s.remove([]byte(text), o.Start)
		}
		start, end := o.Start, o.Last+s.gap
		s.states.set(s.acc, o.value())
		s.open.Delete(key) // before Result, which may change what a snapshot has still to encode
		s.revisions.closed(number)
		if s.closed != nil {
			s.closed.Delete(text) // for a new number
			s.forget.add(s.forgetting(end, s.closed.NextNumber()))
			s.closed.Put(text, end)
		}
		s.put(text, start, end)
	}
	for ; len(s.forget) > 0 && s.forget[0].at <= now; s.forget.remove() {
		if number, key, end := s.closed.From(s.forget[0].number); end != nil && number == s.forget[0].number {
			if s.other = append(append(s.other[:0], newest), key...); s.open.peek(s.other) == nil {
				s.closed.Delete(key)
			}
		}
	}
}

// forgetting returns when the end of a closed session may be forgotten. No value is later than maxTime.
func (s *sessions) forgetting(end int64, number uint64) due {
	return due{min(end, maxTime) + s.gap, number}
}

// count returns how many sessions are open.
func (s *sessions) count() int { return s.open.Len() }

// end returns when the last open session ends that begins by the time limit, if no value continues it.
func (s *sessions) end(limit int64) int64 {
	end := minTime
	for number, _, o := s.from(0); o != nil; number, _, o = s.from(number + 1) {
		if o.Start <= limit {
			end = max(end, o.Last+s.gap)
		}
	}
	return end
}
