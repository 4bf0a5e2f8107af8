package stream

import (
	"cmp"
	"encoding/binary"
	"reflect"
	"slices"
	"unsafe"

	"github.com/askback/askback/bolt"
)

// A sessions is the session windows of one task. Most keys have one open session, the newest, which is found by the key. Older
// ones are open as long as values may come that belong to them. They are found in a list for each key.
type sessions struct {
	*windowing
	gap   int64
	open  *untyped          // a session each, by newest and the key; or by older, the span's id and the key
	older map[string][]span // by key; in their order in time
	due   calendar
	buf   []byte // newest and the key of the last value
	other []byte // of an older session
	held  []byte // the one of the two that the last value's session is found by
	last  *session
	moved unsafe.Pointer // an accumulator on its way from one session to another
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
type span struct{ id, start, last int64 }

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
	s.open, err = openUntyped(ctx, "sessions", sessionOf(s.states.Type))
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
	s.older, s.due = make(map[string][]span), make(calendar, 0, s.open.Len())
	for number, key, o := s.from(0); o != nil; number, key, o = s.from(number + 1) {
		s.due.add(due{o.Last + s.gap, number})
		s.revisions.found(due{o.Last + s.gap, number})
		if key[0] == older {
			s.insert([]byte(key[1+idSize:]), span{idOf(key), o.Start, o.Last})
		}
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

// around returns the older sessions of the last key, how many of them begin by a time, and whether a value of that time belongs to the one
// before it (left) and to the one after it (right), which may be the newest.
func (s *sessions) around(newest, at int64) (of []span, n int, left, right bool) {
	of = s.older[string(s.buf[1:])]
	n = after(of, at)
	next := newest
	if n < len(of) {
		next = of[n].start
	}
	return of, n, n > 0 && at < of[n-1].last+s.gap, at < next && next < at+s.gap
}

// precede returns the session for a value before the newest one, which begins then. It joins two that the value connects.
func (s *sessions) precede(newest, at int64) *session {
	of, n, left, right := s.around(newest, at)
	switch {
	case left && right:
		first := s.session(of, n-1)
		before := *first
		s.states.set(s.moved, first.value())
		earlier := uint64(0)
		if s.revisions != nil {
			earlier = s.open.Number(s.held)
		}
		s.open.Delete(string(s.other))
		of = s.remove(s.buf[1:], n-1)
		o := s.session(of, n-1)
		if s.revisions != nil {
			s.revisions.leave(s.open.Number(s.held), s.buf[1:], o.Start)
			s.revisions.move(earlier, due{o.Last + s.gap, s.open.Number(s.held)})
		}
		s.merge(s.moved, o.value())
		s.states.set(o.value(), s.moved)
		o.Start = before.Start
		if n-1 < len(of) {
			of[n-1].start = o.Start
		}
		return o
	case left:
		o := s.session(of, n-1)
		o.Last = max(o.Last, at)
		of[n-1].last = o.Last
		return o
	case right:
		o := s.session(of, n)
		if s.revisions != nil {
			s.revisions.leave(s.open.Number(s.held), s.buf[1:], o.Start)
		}
		o.Start = at
		if n < len(of) {
			of[n].start = at
		}
		return o
	}
	return s.add(session{at, at})
}

// session returns the n-th session of the last key, which has these older ones.
func (s *sessions) session(of []span, n int) *session {
	if s.held = s.buf; n < len(of) {
		s.held = s.olderKey(of[n].id)
	}
	return s.at(s.held)
}

// add adds an older session of the last key, without a value.
func (s *sessions) add(o session) *session {
	s.insert(s.buf[1:], span{o.Start, o.Start, o.Last})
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

func (s *sessions) insert(key []byte, o span) {
	of := s.older[string(key)]
	s.older[string(key)] = slices.Insert(of, after(of, o.start), o)
}

func (s *sessions) remove(key []byte, n int) []span {
	of := slices.Delete(s.older[string(key)], n, n+1)
	if len(of) == 0 {
		delete(s.older, string(key))
	} else {
		s.older[string(key)] = of
	}
	return of
}

// after returns how many sessions begin by a time.
func after(of []span, at int64) int {
	n, _ := slices.BinarySearchFunc(of, at, func(o span, at int64) int { return cmp.Compare(o.start, at+1) })
	return n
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
			s.remove([]byte(text), after(s.older[text], o.Start)-1)
		}
		start, end := o.Start, o.Last+s.gap
		s.states.set(s.acc, o.value())
		s.open.Delete(key) // before Result, which may change what a snapshot has still to encode
		s.revisions.closed(number)
		s.put(text, start, end)
	}
}

// count returns how many sessions are open.
func (s *sessions) count() int { return s.open.Len() }

// end returns when the last open session ends, if no value continues it.
func (s *sessions) end() int64 {
	end := minTime
	for number, _, o := s.from(0); o != nil; number, _, o = s.from(number + 1) {
		end = max(end, o.Last+s.gap)
	}
	return end
}
